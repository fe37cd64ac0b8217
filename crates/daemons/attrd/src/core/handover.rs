// SPDX-License-Identifier: GPL-2.0-or-later
//! Who has no CIB manager leaves the writing to another node.
//!
//! Pacemaker's attribute manager ends with its CIB manager, and so makes room. This one waits for the next, and keeps the values;
//! but if none comes, no node's failures would be counted, and no node could ask to be shut down.

use super::Attrd;
use election::ElectionState;
use messages::core::Level;
use model::{Instant, Now};
use std::time::Duration;

/// A CIB manager that is started anew answers sooner than this.
const ABSENCE: Duration = Duration::from_secs(10);

/// The CIB manager is gone, or has not been there yet, and none has answered since.
#[derive(Clone, Copy, Debug)]
pub(super) struct Missed {
    /// When to see to it that another node writes.
    pub by: Instant,
    has_yielded: bool,
}

impl Attrd {
    pub(super) fn miss_cib(&mut self, now: Now) {
        if !self.config.stand_alone && !self.cib.is_up() {
            self.missed.get_or_insert(Missed { by: now.instant + ABSENCE, has_yielded: false });
        }
    }

    /// Again and again: those who have just lost an election do not stand for the next.
    pub(super) fn yield_if_due(&mut self, now: Now) {
        let Some(missed) = self.missed.as_mut().filter(|missed| missed.by <= now.instant) else { return };
        *missed = Missed { by: now.instant + ABSENCE, has_yielded: true };
        if self.is_writer() {
            self.log(
                Level::Warning,
                "Letting another node write attributes, as there is no CIB manager here".into(),
            );
        }
        self.vote_if_vacant(now, true);
    }

    /// A connection is not enough: there is one for a moment to a manager that dies whenever it is started.
    pub(super) fn cib_has_answered(&mut self, now: Now) {
        if self.missed.take().is_some_and(|missed| missed.has_yielded) {
            self.vote_if_vacant(now, false);
        }
    }

    /// Calls for an election unless another node writes.
    fn vote_if_vacant(&mut self, now: Now, is_reluctant: bool) {
        let is_vacant = self.writer.as_ref().is_none_or(|writer| self.is_local(writer));
        let Some(election) = &mut self.election else { return };
        election.set_ineligible(is_reluctant);
        if is_vacant || matches!(election.state(), ElectionState::InProgress | ElectionState::Won) {
            election.start(now);
            self.drain_election(now);
        }
    }
}
