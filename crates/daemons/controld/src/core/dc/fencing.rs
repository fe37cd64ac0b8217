// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's fencing actions: the request to the fencer, and its result.

use super::{Dc, parking};
use crate::core::context::{Dispatcher, NodeRecorder};
use crate::core::daemons::Fencer;
use crate::core::daemons::{Attribute, FenceCall, describe};
use crate::core::liveness::{JoinPhase, NodeId, Peer};
use crate::core::timer::FENCER_TIMEOUT_MARGIN;
use crate::core::{Io, View};
use graph::Action;
use graph::walk::{Next, Outcome};
use messages::core::Level;
use messages::fencer::{ActionResult, Command, Fence, Request, options};
use model::options::cluster::FENCING_TIMEOUT;
use model::{ExecStatus, Instant, Interval, Score, TransitionKey};
use std::time::Duration;

impl Dc {
    /// Requests a fencing action. Returns false if it names no target or no operation.
    pub(super) fn run_fencing(
        &mut self,
        cx: &mut Dispatcher<'_>,
        key: &TransitionKey,
        action: &Action,
    ) -> bool {
        let (Some(node), Some(operation)) = (&action.identity.node, action.meta("stonith_action")) else {
            return false;
        };
        let id = key.action;
        let timeout = self
            .transitions
            .walk(key)
            .and_then(|walk| walk.graph().options.fencing_timeout.parse::<Interval>().ok());
        let timeout_s = timeout.unwrap_or_else(|| FENCING_TIMEOUT.default_value()).as_ms().div_ceil(1000);
        let delay_s = action.meta("priority-fencing-delay").and_then(|text| text.parse().ok()).unwrap_or(0);
        let text = format!(
            "Requesting fencing ({operation}) targeting node {} | action={id} timeout={timeout_s}",
            node.name
        );
        cx.io.log(Level::Notice, text);
        let failure = parking::count_fencing(&mut cx.cib(), &node.id, action)
            .map(|series| format!("{} failed there", series.resource));
        let verdict = self.fence_reasons.get(&NodeId::from(&*node.id)).filter(|_| operation != "on");
        let reason = verdict.map(ToString::to_string).or(failure);
        if let Some(reason) = &reason {
            cx.io.log(Level::Notice, format!("Node {} needs fencing because {reason}", node.name));
        }
        let is_alone = cx.view.peers.count(JoinPhase::Confirmed) == 1;
        let flags = options::TIMEOUT_UPDATES | if is_alone { options::ALLOW_SELF_FENCING } else { 0 };
        let fence =
            Fence { target: node.name.clone(), action: operation.to_owned(), delay_s, ..Fence::default() };
        let mut command = Command::new(
            Request::Fence(fence),
            cx.io.next_call(),
            flags,
            u32::try_from(timeout_s).unwrap_or(u32::MAX),
        );
        command.reason = reason;
        // Only a backstop. The fencer's real timeout depends on its devices and levels, and it may report a longer one.
        let limit_s = timeout_s.saturating_mul(3).saturating_add(u64::try_from(delay_s).unwrap_or(0));
        command.reason =
            command.reason.or_else(|| action.meta(scheduler::FENCE_REASON_META).map(str::to_owned));
        let now = cx.io.now.instant;
        let call = FenceCall {
            key: key.clone(),
            target: node.name.clone(),
            requested_at: now,
            deadline: now + Duration::from_secs(limit_s) + FENCER_TIMEOUT_MARGIN,
            is_notified: false,
        };
        cx.fencer.request(cx.io, command, call);
        true
    }

    /// Handles the fencer's reply to the call with this ID.
    pub fn fencing_answered(
        &mut self,
        cx: &mut NodeRecorder<'_>,
        id: i32,
        call: &FenceCall,
        result: &ActionResult,
    ) {
        let (key, target) = (&call.key, call.target.as_str());
        if self.transitions.walk(key).is_none() {
            let text = format!("Ignoring fence operation {id} result: Not from current transition");
            return cx.io.log(Level::Info, text);
        }
        cx.count_fencing_result(target, result);
        if result.is_ok() {
            cx.io.log(Level::Info, format!("Fence operation {id} for {target} succeeded"));
            return self.fencing_succeeded(cx, call);
        }
        let failure = format!("Fence operation {id} for {target} failed: {}", describe(result));
        // Without a device an immediate retry is pointless.
        let next = if result.status == ExecStatus::NoFenceDevice {
            let retries = cx.fencer.failures.of(target).map_or(0, |series| series.count.saturating_sub(1));
            let then = match self.fencing_retry.schedule(cx.io, cx.view, call.requested_at, retries) {
                Some(pause) => retrying(pause),
                None => "giving up for now".to_owned(),
            };
            cx.io.log(Level::Warning, format!("{failure} (aborting transition and {then})"));
            Next::Wait
        } else {
            cx.io.log(Level::Notice, format!("{failure} (aborting transition)"));
            let next = self.next_after_failure(cx.io, cx.view, cx.fencer, Some(target), call.requested_at);
            if next == Next::Wait
                && self.fencing_retry.deadline().is_some()
                && self.may_be_booting(cx.view, call)
            {
                self.device_checks.begin(cx.io, cx.fencer, target);
            }
            next
        };
        self.abort_for_fencing_failure(cx.io, next);
        self.confirm(key, Outcome::Incomplete);
    }

    /// Whether a call of a current transition has asked for this action.
    pub fn is_action(&self, call: &FenceCall, name: &str) -> bool {
        let action = self.transitions.walk(&call.key).and_then(|walk| walk.action(call.key.action));
        action.is_some_and(|action| action.meta("stonith_action") == Some(name))
    }

    /// Whether a failed call was a reboot, and its target is not known to be up.
    fn may_be_booting(&self, view: &View, call: &FenceCall) -> bool {
        self.is_action(call, "reboot") && !view.peers.by_name(&call.target).is_some_and(Peer::is_member)
    }

    /// Fails the calls that were open when the fencer exited.
    pub fn fencer_lost(&mut self, io: &mut Io, view: &View, fencer: &Fencer, mut calls: Vec<FenceCall>) {
        self.device_checks.fencer_lost();
        calls.retain(|call| self.transitions.walk(&call.key).is_some());
        for FenceCall { key, target, .. } in &calls {
            let text = format!("Failing action {} (fencing of {target}): fencer terminated", key.action);
            io.log(Level::Notice, text);
            self.confirm(key, Outcome::Incomplete);
        }
        if !calls.is_empty() {
            let next = self.next_after_failure(io, view, fencer, None, io.now.instant);
            self.abort_for_fencing_failure(io, next);
        }
    }

    fn fencing_succeeded(&mut self, cx: &mut NodeRecorder<'_>, call: &FenceCall) {
        let action = self.transitions.walk(&call.key).and_then(|walk| walk.action(call.key.action));
        let Some(action) = action.cloned() else { return };
        if !self.confirm(&call.key, Outcome::Done) {
            return;
        }
        if self.replans_after_fencing {
            self.restart(cx.io, "A member has not been probed", None);
        }
        if action.meta("stonith_action").is_some_and(|operation| operation.eq_ignore_ascii_case("on")) {
            let mut updates =
                vec![Attribute::set(&call.target, "#node-unfenced", &cx.io.now.wall.to_string())];
            for (name, meta) in [("#digests-all", "digests-all"), ("#digests-secure", "digests-secure")] {
                updates.extend(action.meta(meta).map(|value| Attribute::set(&call.target, name, value)));
            }
            cx.attrd().set(&updates);
        } else if cx.has_restarted(&call.target, call.requested_at) {
            cx.park_restarted(&call.target);
        } else if !call.is_notified {
            cx.fencer.mark_recorded(&call.target);
            let id = action.identity.node.as_ref().map_or("", |node| &node.id);
            cx.record_fenced(&call.target, id, super::Unplanned::Unprobed);
        }
    }

    /// Decides whether an attempt that began at `began` is repeated at once. After `fencing-max-attempts` failures it is not.
    fn next_after_failure(
        &mut self,
        io: &mut Io,
        view: &View,
        fencer: &Fencer,
        target: Option<&str>,
        began: Instant,
    ) -> Next {
        let limit = view.options.fencing_max_attempts;
        let Some((name, count)) = fencer.failures.exhausted(target, limit) else { return Next::Restart };
        let then = self
            .fencing_retry
            .schedule(io, view, began, count - limit)
            .map_or("giving up".to_owned(), retrying);
        io.log(Level::Warning, format!("Too many failures ({count}) to fence {name}, {then}"));
        Next::Wait
    }

    fn abort_for_fencing_failure(&mut self, io: &mut Io, next: Next) {
        self.abort(io, Score::INFINITY.value(), next, "Stonith failed", None);
    }
}

fn retrying(pause: Duration) -> String {
    format!("retrying in {:.0}s", pause.as_secs_f64())
}
