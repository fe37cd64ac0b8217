// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects the replies to the query, and asks the best peer for each step.

use super::{Attempt, Driver, Flow, Step, with_margin};
use crate::core::operation::FenceAction;
use crate::core::operation::plan::Phase;
use crate::core::timers::Deadline;
use messages::core::Level;
use messages::fencer::{ActionResult, Fence, PeerDevice, Request};
use model::ExecStatus;
use std::ops::ControlFlow::{Break, Continue};

impl Driver<'_> {
    pub(super) fn query_answered(&mut self, from: &str, devices: Vec<PeerDevice>) -> Flow {
        let (Attempt { plan, survey, .. }, count) = (&mut *self.attempt, devices.len());
        plan.note_automatic(&devices);
        survey.add(self.order, from, devices);
        let (replied, expected) = survey.counts();
        let subject = format!("{}/{} ({count} devices) {}", self.order.target, plan.action(), self.order.id);
        self.around
            .io
            .log(Level::Info, format!("Query result {replied} of {expected} from {from} for {subject}"));
        self.act_on_replies()
    }

    /// Whether a missing reply may still change the choice for the next step.
    fn expects_better_peer(&self) -> bool {
        let Attempt { plan, survey, .. } = &*self.attempt;
        let needs_target = self.is_before(Deadline::TargetReply) || survey.any_peer(plan).is_none();
        survey.awaited(self.around.nodes).any(|peer| needs_target || !self.order.targets(peer))
    }

    /// Whether this is an unfencing that lacks the reply of its active target. Only the target reports the devices that
    /// have to run there.
    fn awaits_target(&self) -> bool {
        self.order.action == FenceAction::On
            && self.attempt.survey.awaited(self.around.nodes).any(|peer| self.order.targets(peer))
    }

    /// Delegates the next step once the replies suffice to choose a peer.
    pub(super) fn act_on_replies(&mut self) -> Flow {
        let Attempt { step, plan, survey, .. } = &*self.attempt;
        let suffice = match step {
            Step::Delegated { .. } | Step::Watchdog(_) | Step::BeyondMsgwait { .. } => false,
            Step::Choosing => true,
            Step::Querying if !self.expects_better_peer() => true,
            Step::Querying if plan.has_levels() => self
                .around
                .topology
                .levels_for(&self.order.target)
                .is_some_and(|levels| survey.covers(levels, plan)),
            Step::Querying => survey.verified_peer(plan).is_some(),
        };
        if suffice && !self.awaits_target() { self.delegate() } else { Continue(()) }
    }

    pub(super) fn query_timed_out(&mut self) -> Flow {
        if self.awaits_target() {
            self.timed_out("Target did not report its unfencing devices within timeout")
        } else if self.is_left_to_watchdog() {
            self.await_watchdog(None)
        } else if self.attempt.survey.has_capable_peer() {
            self.delegate()
        } else {
            self.timed_out("No capable peers replied to device query within timeout")
        }
    }

    /// Requests the next step from the best remaining peer.
    pub(super) fn delegate(&mut self) -> Flow {
        let Attempt { plan, survey, has_delegated, .. } = &mut *self.attempt;
        if !*has_delegated && !survey.all_peers_have(plan.required()) {
            plan.use_each_required();
        }
        loop {
            let may_wait = self.is_before(Deadline::Query) && self.expects_better_peer();
            let (Attempt { plan, survey, .. }, target) = (&*self.attempt, &self.order.target);
            let turning_on = plan.device().filter(|_| plan.phase() == Phase::On);
            let peer = survey.verified_peer(plan).or_else(|| survey.any_peer(plan).filter(|_| !may_wait));
            if let Some(device) = turning_on
                && let Some(why) = self.around.devices.reason_to_stay_off(device)
            {
                self.around
                    .io
                    .log(Level::Info, format!("Not turning {target} back on using {device} because {why}"));
                self.device_done()?;
            } else if let Some(peer) = peer.map(str::to_owned) {
                return if self.uses_watchdog(&peer) {
                    self.await_watchdog(Some(&peer))
                } else {
                    self.ask(peer)
                };
            } else if may_wait {
                self.enter(Step::Choosing);
                return Continue(());
            } else if let Some(device) = turning_on {
                let failure = format!("{device} 'on' failure (no capable peers) targeting {target}");
                self.around.io.log(Level::Warning, format!("Ignoring {failure} after successful 'off'"));
                self.device_done()?;
            } else if self.is_left_to_watchdog() {
                return self.await_watchdog(None);
            } else if !(plan.has_levels() && self.next_level()) {
                return Break(self.failure_without_peer());
            }
        }
    }

    fn ask(&mut self, peer: String) -> Flow {
        let (Attempt { plan, survey, .. }, order) = (&*self.attempt, self.order);
        let (step_s, delay_s) =
            (survey.step_s(&peer, order, plan), u32::try_from(plan.delay_s()).unwrap_or(0));
        let whole_s = match self.around.topology.levels_for(&order.target) {
            _ if !plan.has_levels() => step_s,
            Some(levels) => survey.levels_s(levels, order, plan),
            None => order.timeout_s,
        };
        let timeout_s = survey.device_timeout_s(&peer, plan).unwrap_or(order.timeout_s);
        let device = plan.device().map(str::to_owned);
        if !self.attempt.has_delegated {
            let (total_s, target) = (with_margin(whole_s.saturating_add(delay_s)), &order.target);
            let client = order.client_name();
            self.log(
                Level::Info,
                format!("Total timeout set to {total_s}s for peer's fencing targeting {target} for {client}"),
            );
            self.set_total(total_s, total_s);
        }
        let wait_s = with_margin(delay_s).saturating_add(with_margin(step_s));
        if self.attempt.has_delegated && !self.attempt.plan.has_levels() && self.uses_leases() {
            // The watchdog's turn comes only after the last peer, so that gets its time too (rule F1).
            let age_s = self.age_s();
            let left_s = wait_s.saturating_add(1);
            self.set_total(age_s.saturating_add(left_s), left_s);
        }
        self.attempt.survey.mark_tried(&peer, &self.attempt.plan);
        self.send_request(&peer, device, timeout_s, wait_s);
        self.enter(Step::Delegated { peer });
        self.set_deadline(Deadline::Peer, wait_s);
        Continue(())
    }

    pub(super) fn set_total(&mut self, total_s: u32, left_s: u32) {
        *self.total_timeout_s = Some(total_s);
        self.set_deadline(Deadline::Total, left_s);
        if !self.attempt.is_overtaken {
            self.order.notify_timeout(self.around.io, self.around.nodes, total_s);
        }
    }

    pub(super) fn send_request(&mut self, peer: &str, device: Option<String>, timeout_s: u32, wait_s: u32) {
        self.attempt.has_delegated = true;
        self.attempt.open_ons += usize::from(self.attempt.plan.phase() == Phase::On);
        let (target, action) = (self.order.target.clone(), self.attempt.action().to_string());
        let using = device.as_ref().map(|device| format!(" using {device}")).unwrap_or_default();
        let details = format!("for client {} ({wait_s}s)", self.order.client_name());
        let text =
            format!("Requesting that {peer} perform '{action}' action targeting {target}{using} | {details}");
        self.around.io.log(Level::Notice, text);
        let fence = Fence {
            target: target.to_string(),
            action,
            device,
            tolerance_s: 0,
            delay_s: self.attempt.plan.delay_s(),
        };
        self.around.io.send(Some(peer), self.command(Request::Fence(fence), timeout_s).to_peer_xml());
    }

    /// Returns the last peer's failure. If no peer was tried, none had a capable device.
    fn failure_without_peer(&mut self) -> ActionResult {
        let Attempt { plan, result, has_delegated, .. } = &*self.attempt;
        let (action, target, using) =
            (plan.action(), &self.order.target, plan.device().unwrap_or("any device"));
        self.around
            .io
            .log(Level::Notice, format!("Couldn't find anyone to fence ({action}) {target} using {using}"));
        let is_in_time = self.is_before(Deadline::Query);
        if !result.is_ok() && is_in_time {
            result.clone()
        } else if result.is_ok() && (is_in_time || !has_delegated) {
            ActionResult::not_done(
                ExecStatus::NoFenceDevice,
                format!("No fence device can {action} {target}"),
            )
        } else {
            let last = result.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            ActionResult::not_done(
                ExecStatus::Timeout,
                format!("All nodes failed, or are unable, to fence target{last}"),
            )
        }
    }

    pub(super) fn peer_timed_out(&mut self, peer: String) -> Flow {
        self.attempt.result =
            ActionResult::not_done(ExecStatus::Timeout, "Peer did not return fence result within timeout");
        self.attempt.plan.drop_delay();
        self.attempt.overdue.push(peer);
        let (action, target, client) = (self.attempt.action(), &self.order.target, self.order.client_name());
        self.log(
            Level::Notice,
            format!("Peer's '{action}' action targeting {target} for client {client} timed out"),
        );
        if self.attempt.plan.phase() == Phase::On {
            // A second `on` could outlive this operation, and undo the `off` of the next (rule F1).
            self.device_done()?;
        }
        self.delegate()
    }

    pub(super) fn peer_left(&mut self, peer: String) -> Flow {
        let reason = format!("{peer} left before it returned a fence result");
        self.around.io.log(Level::Notice, format!("{reason}, trying another peer"));
        self.attempt.result = ActionResult::not_done(ExecStatus::Error, reason);
        self.delegate()
    }
}
