// SPDX-License-Identifier: GPL-2.0-or-later
//! With `fencing-watchdog-lease`, an expired lease or the target's return overtakes a device (rule F11).
//!
//! The operation then has its result, but the attempt goes on: a device may be halfway through a reboot. When the target is back, it only
//! switches on the outlets that it has switched off.

use super::{Driver, FenceAction, Flow, Phase, Step};
use crate::core::evidence::Occasion;
use messages::core::Level;
use messages::fencer::{ActionResult, WATCHDOG_ID};
use model::{ExecStatus, OffEvidence};
use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

impl Driver<'_> {
    pub(super) fn target_announced(&mut self, stood_down: Option<Duration>) -> Flow {
        let has_stood_down = stood_down.is_some_and(|ago| ago < self.order.age(self.around.io.now));
        match self.judge(Occasion::TargetAnnounced { has_stood_down }) {
            Ok(evidence) => self.was_reset(evidence),
            Err(_) => self.spare_returned_target(),
        }
    }

    /// Fails an attempt whose device would reset a target that is back. A new DC knows nothing of it, and may give that node resources.
    fn spare_returned_target(&mut self) -> Flow {
        let is_back = self.attempt.has_target_left && self.around.nodes.is_active(&self.order.target);
        if !(is_back
            && matches!(self.attempt.step, Step::Delegated { .. })
            && self.uses_leases()
            && self.may_overtake())
        {
            return Continue(());
        }
        self.attempt.is_overtaken = true;
        Break(ActionResult::not_done(ExecStatus::Cancelled, "Target returned before a device had acted"))
    }

    pub(super) fn lease_expired(&mut self) -> Flow {
        self.judge(Occasion::LeaseExpired).map_or(Continue(()), |evidence| self.was_reset(evidence))
    }

    fn was_reset(&mut self, evidence: OffEvidence) -> Flow {
        if matches!(self.attempt.step, Step::Watchdog(_)) {
            self.complete_by_watchdog(evidence)
        } else if self.may_overtake() {
            self.record_self_fencing(evidence);
            self.attempt.is_overtaken = true;
            self.attempt.evidence = Some(evidence);
            Break(ActionResult::ok())
        } else {
            Continue(())
        }
    }

    /// Whether the watchdog alone is one of the target's methods, and the devices can be kept from resetting a node that has returned.
    fn may_overtake(&self) -> bool {
        let levels = self.around.topology.levels_for(&self.order.target);
        // A node that is to be off gets no resources before its devices have been tried.
        self.order.action != FenceAction::Off
            && levels.is_none_or(|levels| levels.values().any(|devices| *devices == [WATCHDOG_ID]))
            && self.around.watchdog.can_overtake(self.around.nodes)
    }

    pub(super) fn must_abort(&self) -> bool {
        self.attempt.is_overtaken
            && self.attempt.plan.phase() != Phase::On
            && self.around.nodes.may_have_returned(&self.order.target)
    }

    /// Ends an overtaken attempt. Outlets that it may have switched off are switched on again.
    pub(super) fn abort(&mut self) -> Flow {
        let (action, target) = (&self.order.action, &self.order.target);
        self.log(
            Level::Notice,
            format!("Giving up '{action}' of {target} by its devices: it may have returned"),
        );
        self.attempt.overdue.clear();
        if self.attempt.plan.skip_offs() { self.delegate() } else { Break(ActionResult::ok()) }
    }
}
