// SPDX-License-Identifier: GPL-2.0-or-later
//! The executor's responses and results, and their way to the CIB or the requester.

use super::{
    ActiveOp, Call, Deletion, QuietProbe, Requested, Site, history, inspection, is_recordable,
    readable_action,
};
use crate::core::context::Operations;
use crate::core::daemons::Purpose;
use crate::core::liveness::Fields;
use crate::core::signal::Signal;
use messages::controller::{Direction, Envelope};
use messages::core::Level;
use messages::execd::{self, Agent, Command, OpResult, ReplyBody, Request};
use model::{ExecStatus, LegacyRc, OcfCode, OpKey};
use xml::Element;

/// A `start-delay` beyond which the first result of a recurring operation is not waited for.
const LONG_DELAY_MS: u64 = 5 * 60 * 1000;

impl Operations<'_> {
    /// Sends a result directly, bypassing the CIB.
    pub(super) fn acknowledge(&mut self, host: Option<&str>, system: &str, result: &OpResult) {
        let (Site { id, name }, version) = (self.executor.site.clone(), self.view.feature_set());
        let mut resource = Element::new("lrm_resource").with_attr("id", &result.resource);
        history::add_operation(&mut resource, result, &name, "controld_ack_event_directly", version);
        let lrm = Element::new("lrm")
            .with_attr("id", &id)
            .with_child(Element::new("lrm_resources").with_child(resource));
        let Some(state) = self.view.node_state(&name, Fields::NONE, "controld_ack_event_directly") else {
            return;
        };
        let mut message = Envelope::request("lrm_invoke", "direct-ack".into(), system, "lrmd");
        message.direction = Direction::Response;
        message.host_to = host.map(str::to_owned);
        message.payload = Some(state.with_child(lrm));
        self.io.relay(message);
    }

    /// Handles the response to a call.
    pub fn response(&mut self, call: i32, message: &Element) {
        let Some(purpose) = self.executor.calls.remove(&call) else { return };
        let rc = match execd::Reply::from_xml(message) {
            Ok(reply) => LegacyRc::new(reply.rc),
            Err(_) => LegacyRc::EPROTO,
        };
        match purpose {
            Call::Register if rc.is_ok() => {
                self.executor.connected = true;
                self.io.log(Level::Info, "Connection to the local executor established");
                self.executor.note_abilities(message);
                self.offer_watch_policy(message);
            }
            Call::Register => {
                self.io.raise(Signal::Error(format!(
                    "The executor rejected the controller's registration: {}",
                    rc.text()
                )));
            }
            Call::Resource { resource } if !rc.is_ok() && rc != LegacyRc::EEXIST => {
                self.executor.registered.remove(&resource);
                let text = format!("Could not register resource {resource} with the executor: {}", rc.text());
                self.io.log(Level::Error, text);
            }
            Call::Alert { id } if !rc.is_ok() => {
                self.io.log(Level::Error, format!("Could not execute alert {id}: {}", rc.text()));
            }
            Call::WatchPolicy if !rc.is_ok() => {
                let node = &self.executor.site.name;
                self.io.log(
                    Level::Warning,
                    format!("The executor on {node} rejected the watch policy: {}", rc.text()),
                );
            }
            Call::Inspection if rc.value() < 0 => self.answer_inspection(Err(rc.text().to_string())),
            Call::Resource { .. }
            | Call::Alert { .. }
            | Call::Release
            | Call::Withdraw
            | Call::WatchPolicy
            | Call::Inspection => {}
            Call::Adopt(result) => self.adopt(*result, message),
            Call::Exec => self.exec_accepted(call, rc),
            Call::Cancel { op, request } => self.cancel_answered(op, rc, request),
            Call::Unregister(deletion) => self.unregistered(call, rc, deletion),
        }
    }

    fn unregistered(&mut self, call: i32, rc: LegacyRc, deletion: Deletion) {
        const EINPROGRESS: LegacyRc = LegacyRc::new(-115);
        let id = &deletion.resource;
        // After a refresh the DC's probe can be requested before a slow executor has answered. It must not be forgotten with the rest.
        let registers = |open: &Call| matches!(open, Call::Resource { resource } if resource == id);
        let is_back = self.executor.calls.range(call..).any(|(_, open)| registers(open));
        if rc == EINPROGRESS {
            if !is_back {
                self.executor.registered.remove(id);
            }
            return self.executor.deletions.push(deletion);
        }
        let rc = if rc == LegacyRc::ENODEV { LegacyRc::OK } else { rc };
        if is_back && rc.is_ok() {
            self.executor.ops.retain(|op| op.result.resource != *id || op.call > call);
            self.forget_history(id);
            self.acknowledge_deletion(id, rc, deletion.request);
        } else {
            self.deleted(id, rc, deletion.request);
        }
    }

    fn exec_accepted(&mut self, call: i32, rc: LegacyRc) {
        let Some(place) = self.executor.ops.iter().position(|op| op.call == call) else { return };
        if rc.value() > 0 {
            self.executor.ops[place].call_id = Some(rc.value());
            let op = self.executor.ops[place].clone();
            if op.recurs() && op.result.start_delay_ms > LONG_DELAY_MS {
                self.confirm_postponed(&op);
            }
            return;
        }
        let mut op = self.executor.ops.remove(place).result;
        if QuietProbe::of(&op) == Some(QuietProbe::Lookout) {
            return;
        }
        let text = format!(
            "Could not initiate {} action for resource {} locally: {}",
            op.action,
            op.resource,
            rc.text()
        );
        self.io.log(Level::Error, text);
        self.synthesize(&mut op, ExecStatus::NotConnected, OcfCode::UNKNOWN_ERROR, &rc.text());
        match self.executor.registered.get(&op.resource).cloned() {
            Some(agent) => self.report(&agent, op),
            None => {
                op.exit_reason = Some("Could not register resource with executor".into());
                op.rc = OcfCode::INVALID_PARAM;
                op.status = ExecStatus::Error;
                self.acknowledge(None, "tengine", &op);
            }
        }
    }

    /// Processes a result from a remote executor, whose operations outlive the connection that requested them.
    pub fn remote_operation_ended(&mut self, result: OpResult) {
        let is_inherited = super::is_recordable(&result.action)
            && result.status != ExecStatus::Cancelled
            && !result.resource_deleted
            && !self.executor.registered.contains_key(&result.resource);
        if is_inherited {
            let request = Request::ResourceInfo { resource: result.resource.clone() };
            self.call(Command::new(request), Call::Adopt(Box::new(result)));
        } else {
            self.operation_ended(result);
        }
    }

    /// Records the result of an inherited operation. Without the agent it could only be acknowledged, and the next plan would not know
    /// of a failure, or of a resource that has arrived (rule T2).
    fn adopt(&mut self, result: OpResult, reply: &Element) {
        if let Ok(execd::Reply { body: ReplyBody::Resource { agent, .. }, .. }) =
            execd::Reply::from_xml(reply)
        {
            self.executor.registered.entry(result.resource.clone()).or_insert(agent);
        }
        self.operation_ended(result);
    }

    /// Confirms a monitor with a long `start-delay` at once, since it would block the transition until then.
    fn confirm_postponed(&mut self, op: &ActiveOp) {
        let text = format!("Faking confirmation of {}: execution postponed for over 5 minutes", op.key());
        self.io.log(Level::Info, text);
        let rc = history::target_rc(&op.result);
        self.acknowledge(None, "tengine", &OpResult { rc, status: ExecStatus::Done, ..op.result.clone() });
    }

    pub(super) fn cancel_answered(&mut self, call: i32, rc: LegacyRc, request: Option<Requested>) {
        if rc.is_ok() {
            return;
        }
        let Some(place) = self.executor.ops.iter().position(|op| op.call == call) else { return };
        let op = self.executor.ops.remove(place);
        if let Some((requester, action)) = request {
            let (key, result) = (op.key(), op.result);
            self.nothing_to_cancel(&result.resource, &result.action, &key, op.call_id, requester, &action);
        }
    }

    /// Handles a result: the end of an operation, or a change in a recurring one.
    pub fn operation_ended(&mut self, mut result: OpResult) {
        if result.resource == inspection::RESOURCE {
            return self.inspection_ended(result);
        }
        let place = self.executor.ops.iter().position(|op| match op.call_id {
            Some(call_id) => call_id == result.call_id && op.result.resource == result.resource,
            // The event has overtaken the response.
            None => {
                op.key() == OpKey::new(&result.resource, &result.action, result.interval).to_string()
                    && op.result.user_data == result.user_data
            }
        });
        let known = place.map(|place| self.executor.ops[place].clone());
        if let Some(place) = place {
            self.executor.ops[place].call_id = Some(result.call_id);
        }
        if result.status == ExecStatus::Error
            && matches!(
                result.rc,
                OcfCode::NOT_RUNNING
                    | OcfCode::RUNNING_PROMOTED
                    | OcfCode::DEGRADED
                    | OcfCode::DEGRADED_PROMOTED
            )
        {
            // The DC decides whether that is a failure.
            result.status = ExecStatus::Done;
        }
        if result.parameters.is_empty()
            && let Some(op) = &known
        {
            result.parameters = op.result.parameters.clone();
        }
        if result.lists.is_empty()
            && let Some(op) = &known
        {
            result.lists = op.result.lists.clone();
        }
        if self.ends_quietly(&result) {
            self.executor.ops.retain(|op| known.as_ref().is_none_or(|known| known.call != op.call));
            if result.resource_deleted {
                self.deletion_complete(&result.resource);
            }
            return;
        }
        let agent = self.executor.agent_of_result(&result, known.as_ref());
        // A deleted resource may be registered again, and then its result counts.
        let ends_deletion = result.resource_deleted;
        result.resource_deleted &= agent.is_none();
        if self.wants_direct_ack(&result, known.as_ref(), agent.as_ref()) {
            self.acknowledge(None, "tengine", &result);
        }
        let cancelled = result.status == ExecStatus::Cancelled;
        let over = result.interval.is_zero() || cancelled;
        if let Some(place) = place.filter(|_| over) {
            for rival in self.executor.ops.remove(place).rivals {
                self.refuse_operation(rival, "Another migration has just ended");
            }
        }
        if !self.executor.history.get(&result.resource).is_some_and(|it| it.is_repetition(&result)) {
            self.log_result(&result, over && known.is_some());
            self.alerter().operation(&result);
        }
        if ends_deletion {
            // During a shutdown the deletion writes the last result back, which has to be this one (rule L2).
            if let Some(op) = &known {
                self.track_activity(&op.agent, &result);
            }
            self.deletion_complete(&result.resource);
        }
        if let Some(agent) = agent {
            self.remember(&agent, &result);
        } else if let Some(op) = known {
            self.ended_unprobed(&op.agent, &result);
        }
    }

    fn deletion_complete(&mut self, id: &str) {
        let (done, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut self.executor.deletions)
            .into_iter()
            .partition(|deletion| deletion.resource == id);
        self.executor.deletions = rest;
        // The resource may have been registered again meanwhile, and its new history must stay.
        let is_back = self.executor.registered.contains_key(id);
        if !is_back {
            self.deleted(id, LegacyRc::OK, None);
        }
        for Deletion { resource, request } in done {
            if is_back {
                self.acknowledge_deletion(&resource, LegacyRc::OK, request);
            } else {
                self.deleted(&resource, LegacyRc::OK, request);
            }
        }
    }

    /// Records a result where that applies. Returns whether the DC needs a direct acknowledgement.
    fn wants_direct_ack(&mut self, result: &OpResult, op: Option<&ActiveOp>, agent: Option<&Agent>) -> bool {
        if result.status != ExecStatus::Cancelled {
            return match agent {
                Some(agent) if is_recordable(&result.action) && !result.resource_deleted => {
                    !self.record_result(agent, result, op.and_then(|op| op.lock))
                }
                _ => true,
            };
        }
        if result.interval.is_zero() {
            return true;
        }
        match op {
            Some(op) if op.remove => {
                self.erase_operation(result);
                let known = self.executor.history.get(&result.resource);
                let has_failed = known.is_some_and(|known| known.failed_as(&result.action, result.interval));
                if has_failed {
                    self.mark_cancelled(&op.agent, result);
                }
                has_failed
            }
            Some(_) => result.resource_deleted,
            None => false,
        }
    }

    /// Records a result, unless that would hide a queued start or promotion, which another DC may have requested (rule J2).
    /// Returns whether it was recorded.
    fn record_result(&mut self, agent: &Agent, result: &OpResult, lock: Option<i64>) -> bool {
        let mut waiting = self.executor.ops.iter().map(|op| &op.result);
        let hidden = waiting.rfind(|next| history::would_hide(result, next)).cloned();
        // A failure has an entry of its own.
        let is_recorded = hidden.is_none() || history::is_failure(result);
        if is_recorded {
            self.record(agent, result, lock);
        }
        if let Some(next) = hidden {
            self.record(agent, &OpResult { call_id: -1, ..next }, None);
        }
        is_recorded
    }

    pub(super) fn erase_operation(&mut self, result: &OpResult) {
        self.note_since_history(result);
        let key = OpKey::new(&result.resource, &result.action, result.interval).to_string();
        let mut entry = Element::new("lrm_rsc_op").with_attr("call-id", result.call_id);
        entry.set_attr_opt("transition-key", result.user_data.as_ref());
        if !result.interval.is_zero() {
            entry.set_attr("id", &key);
        }
        self.cib().delete("status", entry, Purpose::Erase { what: key });
    }

    pub(super) fn log_result(&mut self, result: &OpResult, confirmed: bool) {
        let mut level = Level::Error;
        let outcome = match result.status {
            ExecStatus::Done => {
                level = Level::Notice;
                result.rc.to_string()
            }
            ExecStatus::Timeout => format!("{} after {}ms", result.status, result.timeout_ms),
            ExecStatus::Cancelled => {
                level = Level::Info;
                result.status.to_string()
            }
            _ => result.status.to_string(),
        };
        let fine = result.status == ExecStatus::Done && result.rc == OcfCode::OK;
        let reason = result.exit_reason.as_deref().filter(|reason| !fine && !reason.is_empty());
        let key = OpKey::new(&result.resource, &result.action, result.interval);
        let mut text = format!(
            "Result of {} operation for {} on {}: {outcome}",
            readable_action(result),
            result.resource,
            self.executor.site.name
        );
        if let Some(reason) = reason {
            text += &format!(" ({reason})");
        }
        text += &format!(
            " | graph action {}confirmed; call={} key={key}",
            if confirmed { "" } else { "un" },
            result.call_id
        );
        if result.status == ExecStatus::Done {
            text += &format!(" rc={}", result.rc.value());
        }
        self.io.log(level, text);
        if let Some(output) = result.output.as_deref().filter(|_| result.rc != OcfCode::OK) {
            let prefix = format!("{key}@{} output", self.executor.site.name);
            for line in output.lines().filter(|line| !line.trim().is_empty()).take(50) {
                self.io.log(Level::Notice, format!("{prefix} [ {line} ]"));
            }
        }
    }
}
