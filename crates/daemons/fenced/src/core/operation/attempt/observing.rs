// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects what the fencer knows of an attempt's target, for [`evidence`].

use super::{Driver, Surroundings};
use crate::core::evidence::{Missing, Observations, Occasion, Presence, evidence};
use crate::core::timers::Timer;
use model::{Flaw, NodeName, OffEvidence, flaw};
use std::time::Duration;

impl Driver<'_> {
    pub(super) fn judge(&self, occasion: Occasion) -> Result<OffEvidence, Missing> {
        evidence(occasion, &self.observations())
    }

    fn observations(&self) -> Observations {
        let (Surroundings { nodes, watchdog, io, .. }, target) = (&self.around, &self.order.target);
        Observations {
            requester: self.order.requester(),
            quorum: nodes.quorum(),
            presence: nodes.presence(target),
            watchdog: watchdog.of(target),
            hearsay: self.hearsay(),
            has_booted: self.has_target_booted(),
            uses_leases: self.uses_leases(),
            absent_for: self.attempt.absent_since.map(|since| io.now.instant.since(since)),
        }
    }

    /// Whether `fencing-watchdog-lease` applies: the target is a cluster node, and this partition has quorum (rules F1 and F11).
    pub(super) fn uses_leases(&self) -> bool {
        let (Surroundings { nodes, watchdog, .. }, target) = (&self.around, &self.order.target);
        watchdog.uses_leases()
            && watchdog.is_for(target)
            && self.order.action.is_fencing()
            && !self.attempt.is_overtaken
            && nodes.presence(target) != Presence::Remote
            && nodes.is_quorate()
    }

    pub(super) fn has_target_booted(&self) -> bool {
        let boots = self.attempt.target_boot.zip(self.around.watchdog.boot_of(&self.order.target));
        boots.is_some_and(|(before, now)| before != now)
    }

    /// Returns why this partition may have missed the target's withdrawal (rule F4).
    fn hearsay(&self) -> Option<Missing> {
        let (Surroundings { nodes, watchdog, .. }, target) = (&self.around, &self.order.target);
        // A node that has never had a fencer, and only votes, knows of no withdrawal.
        let is_silent =
            |node: &NodeName| nodes.presence(node) == Presence::WithoutFencer && watchdog.is_announced(node);
        if !(nodes.is_quorate() && nodes.is_unobserved(target) && watchdog.is_announced(target)) {
            None
        } else if nodes.listed().any(is_silent) {
            Some(Missing::Fencers)
        } else if nodes.is_minority() {
            Some(Missing::Votes)
        } else {
            None
        }
    }

    /// Notes the target's absence in a new membership. Its return, or a loss of quorum, discards the time so far (rule F1).
    pub(super) fn note_membership(&mut self) {
        let seen = self.observations();
        if seen.presence == Presence::Absent {
            self.attempt.has_target_left = true;
            if seen.uses_leases {
                self.around.io.set_timer(Timer::InspectLeases, Duration::ZERO);
            }
        }
        if seen.may_wait_beside() {
            self.attempt.absent_since.get_or_insert(self.around.io.now.instant);
        } else if !flaw::has(Flaw::WaitOutlivesReturn) {
            self.attempt.absent_since = None;
        }
    }
}
