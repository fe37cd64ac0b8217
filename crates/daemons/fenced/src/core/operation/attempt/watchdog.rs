// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps in which an attempt waits for its target's SBD: the watchdog's turn (rule F4), and the time beyond `msgwait` after a message
//! on its disks (rule F9). The evidence is judged before and after a wait, since the target may withdraw it meanwhile.

use super::{Attempt, Driver, Flow, Step, with_margin};
use crate::core::evidence::{Missing, Occasion, Turn};
use crate::core::nodes::Sighting;
use crate::core::timers::Deadline;
use messages::core::Level;
use messages::fencer::{ActionResult, WATCHDOG_ID};
use model::{ExecStatus, Instant, OffEvidence};
use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

/// The time between checks of a target that is still a member when the wait has ended. It adds to the recovery time.
const LINGER_CHECK_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wait {
    since: Instant,
    /// The target was asked to reset itself. It cannot report success, so the wait decides all the same.
    was_target_asked: bool,
    /// The target, for as long as the membership shows that it has not been reset since the wait began.
    lingering: Option<Sighting>,
    /// The target has become a member during the wait, which may have fed its watchdog.
    is_back: bool,
}

impl Wait {
    pub fn was_target_asked(self) -> bool {
        self.was_target_asked
    }
}

fn whole_seconds(span: Duration) -> u32 {
    u32::try_from(span.as_millis().div_ceil(1000)).unwrap_or(u32::MAX)
}

impl Driver<'_> {
    /// Whether the chosen peer is the target, and is to use its watchdog.
    pub(super) fn uses_watchdog(&self, peer: &str) -> bool {
        self.order.targets(peer)
            && self.is_turn_of_watchdog()
            && self.attempt.survey.has_device(peer, WATCHDOG_ID)
    }

    /// Whether the watchdog is the next method for a target that no peer can fence, and that has not replied itself.
    pub(super) fn is_left_to_watchdog(&self) -> bool {
        let (Attempt { plan, survey, .. }, target) = (&*self.attempt, &self.order.target);
        self.is_turn_of_watchdog()
            && plan.action().is_fencing()
            && !(survey.has_replied(target) && self.around.nodes.is_active(target))
    }

    fn is_turn_of_watchdog(&self) -> bool {
        let plan = &self.attempt.plan;
        self.around.watchdog.is_for(&self.order.target)
            && (!plan.has_levels() || plan.device() == Some(WATCHDOG_ID))
    }

    fn judge_turn(&self, wait: Wait) -> Result<OffEvidence, Missing> {
        self.judge(Occasion::WatchdogTurn(Turn {
            lasted: self.around.io.now.instant.since(wait.since),
            was_target_asked: wait.was_target_asked,
            has_target_stayed: wait.lingering.is_some(),
        }))
    }

    /// Begins the watchdog's turn. `reachable_as` is the name of the target's fencer, if that is to reset its node at once.
    pub(super) fn await_watchdog(&mut self, reachable_as: Option<&str>) -> Flow {
        if self.attempt.is_overtaken {
            return Break(ActionResult::ok());
        }
        if let Some(peer) = reachable_as {
            self.attempt.survey.mark_tried(peer, &self.attempt.plan);
        }
        let wait = Wait {
            since: self.around.io.now.instant,
            was_target_asked: reachable_as.is_some(),
            lingering: self.around.nodes.sighting(&self.order.target),
            is_back: false,
        };
        let left = match self.judge_turn(wait) {
            Ok(evidence) => return self.complete_by_watchdog(evidence),
            Err(Missing::Time(left)) => left,
            Err(missing) => return self.fail_without_evidence(missing),
        };
        let wait_s = whole_seconds(left);
        let (action, target, client) = (self.attempt.action(), &self.order.target, self.order.client_name());
        self.log(
            Level::Notice,
            format!("Waiting {wait_s}s for {target} to self-fence ({action}) for client {client}"),
        );
        self.enter(Step::Watchdog(wait));
        self.around.io.set_timer(self.timer(Deadline::Watchdog), left);
        let age_s = self.age_s();
        // Later levels keep their time.
        let left_s = with_margin(wait_s)
            .saturating_add(1)
            .max(self.total_timeout_s.unwrap_or(0).saturating_sub(age_s));
        // Corosync may need longer than the wait to report the reset.
        let left_s = left_s.max(reachable_as.map_or(0, |_| self.order.timeout_s));
        self.set_total(age_s.saturating_add(left_s), left_s);
        if let Some(peer) = reachable_as {
            self.send_request(peer, Some(WATCHDOG_ID.to_owned()), self.order.timeout_s, wait_s);
        }
        Continue(())
    }

    pub(super) fn observe_target(&mut self, mut wait: Wait) -> Flow {
        let sighting = self.around.nodes.sighting(&self.order.target);
        wait.lingering =
            wait.lingering.and_then(|before| sighting.filter(|now| !now.may_follow_boot(before)));
        if wait.is_back && sighting.is_none() {
            wait.since = self.around.io.now.instant;
        }
        wait.is_back = sighting.is_some() && wait.lingering.is_none();
        self.attempt.step = Step::Watchdog(wait);
        Continue(())
    }

    /// Asks a target to self-fence that is back without having been reset: its SBD feeds the watchdog again.
    pub(super) fn reset_survivor(&mut self, peer: &str, wait: Wait) -> Flow {
        if wait.was_target_asked {
            return Continue(());
        }
        self.around.io.log(Level::Notice, format!("Node {peer} has returned before its watchdog fired"));
        self.await_watchdog(Some(peer))
    }

    pub(super) fn wait_ended(&mut self, wait: Wait) -> Flow {
        match self.judge_turn(wait) {
            Ok(evidence) => return self.complete_by_watchdog(evidence),
            // Corosync's timeouts may have been raised just before the wait.
            Err(Missing::Time(left)) => self.prolong(left),
            // Corosync may only be late to report the reset. Otherwise the operation times out.
            Err(Missing::Departure) => {
                self.around.io.set_timer(self.timer(Deadline::Watchdog), LINGER_CHECK_INTERVAL);
            }
            Err(missing) => return self.fail_without_evidence(missing),
        }
        Continue(())
    }

    /// Ends the watchdog's turn with success.
    pub(super) fn complete_by_watchdog(&mut self, evidence: OffEvidence) -> Flow {
        self.record_self_fencing(evidence);
        self.step_ended(ActionResult::fenced(evidence))
    }

    /// Logs the result in Pacemaker's words, if it rests on a wait.
    pub(super) fn record_self_fencing(&mut self, evidence: OffEvidence) {
        let (action, target, client) = (self.attempt.action(), &self.order.target, self.order.client_name());
        let outcome = match evidence {
            OffEvidence::WatchdogWaited | OffEvidence::StoppedIdle => "assumed complete".to_owned(),
            _ => format!("is complete: {evidence}"),
        };
        self.log(Level::Notice, format!("Self-fencing ({action}) by {target} for {client} {outcome}"));
        self.attempt.delegate = Some(target.to_string());
    }

    fn fail_without_evidence(&mut self, missing: Missing) -> Flow {
        let target = &self.order.target;
        let text = format!(
            "Cannot fence {target} by watchdog: {missing}. Start the cluster there, or power it off and run \
             'stonith_admin --confirm {target}'"
        );
        self.around.io.log(Level::Warning, text);
        let earlier =
            self.attempt.result.reason.as_ref().map(|reason| format!("{reason}; ")).unwrap_or_default();
        let reason = format!("{earlier}The watchdog of {target} may not fire: {missing}");
        let result = ActionResult::not_done(ExecStatus::Error, reason);
        if self.attempt.plan.has_levels() { self.step_ended(result) } else { Break(result) }
    }

    /// Goes on after a device has reported a message on the target's disks at that time, and again whenever the answer may have changed.
    pub(super) fn await_reset(&mut self, since: Instant) -> Flow {
        let target = &self.order.target;
        let left = match self.judge(Occasion::MessageWritten(self.around.io.now.instant.since(since))) {
            Ok(evidence) => return self.step_ended(ActionResult::fenced(evidence)),
            Err(Missing::Time(left)) => left,
            Err(missing) => {
                let reason = format!("The watchdog of {target} may not fire: {missing}");
                return self.step_ended(ActionResult::not_done(ExecStatus::Error, reason));
            }
        };
        let left_s = whole_seconds(left);
        self.log(Level::Notice, format!("Waiting {left_s}s beyond msgwait for the watchdog of {target}"));
        // No other peer's late reply may end the step.
        self.attempt.overdue.clear();
        self.enter(Step::BeyondMsgwait { since });
        self.prolong(left);
        Continue(())
    }

    /// Waits so much longer for the target's watchdog. Later levels keep their time.
    fn prolong(&mut self, left: Duration) {
        self.around.io.set_timer(self.timer(Deadline::Watchdog), left);
        let age_s = self.age_s();
        let others_s = self.total_timeout_s.unwrap_or(0).saturating_sub(age_s).max(1);
        let total_left_s = others_s.saturating_add(with_margin(whole_seconds(left)));
        self.set_total(age_s.saturating_add(total_left_s), total_left_s);
    }
}
