// SPDX-License-Identifier: GPL-2.0-or-later
//! The first evidence wins (rule F11): with `fencing-watchdog-lease`, a lost target's watchdog counts beside its devices.
//!
//! If the watchdog comes first, the operation has its result, but the attempt goes on: a device may be halfway through a reboot, or
//! have to keep the node off. That ends when the target returns.

use super::{Driver, FenceAction, Flow, Phase, Step};
use crate::core::timers::{Deadline, Timer};
use messages::core::Level;
use messages::fencer::{ActionResult, WATCHDOG_ID};
use model::ExecStatus;
use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

impl Driver<'_> {
    /// Whether the target is a cluster node whose watchdog may decide the operation from outside its turn.
    fn is_watched(&self) -> bool {
        let (nodes, watchdog, target) = (self.around.nodes, self.around.watchdog, &self.order.target);
        watchdog.uses_leases()
            && watchdog.is_for(target)
            && self.order.action.is_fencing()
            && !self.attempt.is_overtaken
            && nodes.listed().any(|node| node == target)
            && nodes.is_quorate()
    }

    /// Starts the times that count beside the devices, or ends them if the target is back.
    pub(super) fn watch_beside(&mut self) {
        let (nodes, target) = (self.around.nodes, &self.order.target);
        let is_absent = nodes.sighting(target).is_none();
        self.attempt.is_target_gone = (self.attempt.is_target_gone || is_absent) && !nodes.is_active(target);
        self.attempt.has_target_left |= is_absent;
        if self.is_watched() && self.attempt.is_target_gone {
            self.around.io.set_timer(Timer::InspectLeases, Duration::ZERO);
        }
        match self.evidence(false) {
            Ok(wait_s) if self.is_watched() && is_absent => {
                if !self.is_before(Deadline::WatchdogBeside) {
                    self.set_deadline(Deadline::WatchdogBeside, wait_s);
                }
            }
            _ => self.around.io.timers.clear(&self.timer(Deadline::WatchdogBeside)),
        }
    }

    pub(super) fn lease_expired(&mut self) -> Flow {
        let counts = self.attempt.is_target_gone && self.around.watchdog.is_armed(&self.order.target);
        if counts && self.doubt(false).is_none() {
            self.was_reset("its lease has expired")
        } else {
            Continue(())
        }
    }

    pub(super) fn wait_beside_ended(&mut self) -> Flow {
        if self.doubt(false).is_none() {
            self.was_reset("its watchdog has had its time")
        } else {
            Continue(())
        }
    }

    /// A machine may be back before its lease has expired, and then makes new promises.
    pub(super) fn target_announced(&mut self) -> Flow {
        let boots = self.attempt.target_boot.zip(self.around.watchdog.boot_of(&self.order.target));
        if boots.is_some_and(|(before, now)| before != now) {
            self.was_reset("it has booted")
        } else {
            self.spare_returned_target()
        }
    }

    /// Fails an attempt whose device would reset a target that is back. A new DC knows nothing of it, and may give that node resources.
    fn spare_returned_target(&mut self) -> Flow {
        let is_back = self.attempt.has_target_left && self.around.nodes.is_active(&self.order.target);
        if !(is_back
            && matches!(self.attempt.step, Step::Delegated { .. })
            && self.is_watched()
            && self.may_overtake())
        {
            return Continue(());
        }
        self.attempt.is_overtaken = true;
        Break(ActionResult::not_done(ExecStatus::Cancelled, "Target returned before a device had acted"))
    }

    fn was_reset(&mut self, evidence: &str) -> Flow {
        let is_its_turn = matches!(self.attempt.step, Step::Watchdog(_));
        if !self.is_watched() || !(is_its_turn || self.may_overtake()) {
            return Continue(());
        }
        let (action, target, client) = (&self.order.action, &self.order.target, self.order.client_name());
        self.log(
            Level::Notice,
            format!("Self-fencing ({action}) by {target} for {client} is complete: {evidence}"),
        );
        self.attempt.delegate = Some(target.to_string());
        if is_its_turn {
            return self.step_ended(ActionResult::ok());
        }
        self.attempt.is_overtaken = true;
        Break(ActionResult::ok())
    }

    /// Whether the watchdog alone is one of the target's methods, and the devices can be kept from resetting a node that has returned.
    fn may_overtake(&self) -> bool {
        let levels = self.around.topology.levels_for(&self.order.target);
        // A node that is to be off gets no resources before its devices have been tried.
        !(self.order.action == FenceAction::Off && self.around.nodes.may_have_returned(&self.order.target))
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
