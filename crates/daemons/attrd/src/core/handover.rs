// SPDX-License-Identifier: GPL-2.0-or-later
//! A node without a CIB manager is ineligible as the writer (rule E4).
//!
//! Pacemaker's attribute manager exits with its CIB manager. This one keeps its values and waits for the respawn. But
//! if it stayed the writer for good, no node's failures would be counted, and no node could request shutdown.

use super::handlers::Voter;
use election::ElectionState;
use messages::core::Level;
use model::{Instant, Now};
use std::time::Duration;

/// A respawned CIB manager answers sooner than this.
const RESPAWN_TIMEOUT: Duration = Duration::from_secs(10);

/// The time from the start, or from the loss of the CIB manager, until one answers.
#[derive(Clone, Copy, Debug)]
pub(super) struct CibOutage {
    /// The time at which to make sure that another node writes.
    pub yield_at: Instant,
    has_yielded: bool,
}

impl Voter<'_> {
    pub(super) fn begin_cib_outage(&mut self, now: Now) {
        if !self.view.config.stand_alone && !self.cib.is_up() {
            self.writership
                .cib_outage
                .get_or_insert(CibOutage { yield_at: now.instant + RESPAWN_TIMEOUT, has_yielded: false });
        }
    }

    /// Repeats while the outage lasts: a Pacemaker node that has just lost an election does not stand in the next.
    pub(super) fn yield_if_due(&mut self, now: Now) {
        let Some(outage) =
            self.writership.cib_outage.as_mut().filter(|outage| outage.yield_at <= now.instant)
        else {
            return;
        };
        *outage = CibOutage { yield_at: now.instant + RESPAWN_TIMEOUT, has_yielded: true };
        if self.writership.is_writer() {
            self.outbox.log(
                Level::Warning,
                "Yielding the attribute writer role because the local CIB manager is down".into(),
            );
        }
        self.set_ineligible(now, true);
    }

    /// Ends the outage. A connection is not enough: a CIB manager that crashes at each start accepts one for a moment.
    pub(super) fn cib_has_answered(&mut self, now: Now) {
        if self.writership.cib_outage.take().is_some_and(|outage| outage.has_yielded) {
            self.set_ineligible(now, false);
        }
    }

    /// Changes the eligibility, and calls an election unless another node writes.
    fn set_ineligible(&mut self, now: Now, is_ineligible: bool) {
        // A writer that is only presumed may be ineligible itself.
        let is_unconfirmed = !is_ineligible && self.writership.presumed_until.is_some();
        let is_vacant =
            is_unconfirmed || self.writership.writer.as_ref().is_none_or(|writer| self.view.is_local(writer));
        let Some(election) = &mut self.writership.election else { return };
        election.set_ineligible(is_ineligible);
        if is_vacant || matches!(election.state(), ElectionState::InProgress | ElectionState::Won) {
            election.start(now);
            self.drain_election(now);
        }
    }
}
