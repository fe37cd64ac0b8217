// SPDX-License-Identifier: GPL-2.0-or-later
//! The start of an operation: whether it may run, its parameters, and its pending entry.

use super::{ActiveOp, Call, QuietProbe, Site, history, is_recordable, locks, readable_action};
use crate::core::context::Operations;
use crate::core::daemons::Purpose;
use crate::core::remote::is_connection;
use messages::core::Level;
use messages::execd::{self, Agent, Command, Exec, OpResult, ParameterLists, Parameters, Request};
use model::status::brings_up;
use model::{ExecStatus, Interval, OcfCode, OpKey, WallTime};
use xml::Element;

impl Operations<'_> {
    pub(super) fn run_operation(&mut self, id: &str, agent: Agent, operation: &str, action: &Element) {
        let operation = if operation == "reload" { "reload-agent" } else { operation };
        let op = self.new_operation(action, id, operation);
        if self.reason_to_refuse(id, operation).is_some() || !self.hold_for_admission(&op, &agent, action) {
            self.run_admitted(op, agent, action);
        }
    }

    pub(super) fn run_admitted(&mut self, op: OpResult, agent: Agent, action: &Element) {
        let (id, operation) = (&*op.resource, &*op.action);
        // The history may have changed while the operation was held.
        let mut op = self.new_operation(action, id, operation);
        let agent = self.executor.agent_for(&op, agent);
        // A connection's monitor must still notice a loss during the migration.
        let keeps_monitors =
            matches!(operation, "monitor" | "notify") || (operation == "migrate_to" && is_connection(&agent));
        if op.interval.is_zero() && !keeps_monitors {
            // The resource's state will change, and its monitors must not report that as a failure.
            self.cancel_recurring(|known| known.result.resource == id);
        }
        if let Some(reason) = self.reason_to_refuse(id, operation) {
            return self.refuse_operation(op, reason);
        }
        // A new DC plans again while a migration runs. A second one would fail, and its result would hide where the first has
        // taken the resource (rule L9). If it were refused now, it would be requested again at once.
        let is_rival = |it: &&mut ActiveOp| it.result.resource == id && it.result.action == "migrate_to";
        if operation == "migrate_to"
            && let Some(first) = self.executor.ops.iter_mut().find(is_rival)
        {
            return first.rivals.push(op);
        }
        let readable = readable_action(&op);
        if self.executor.cannot_stop(&op) {
            self.synthesize(
                &mut op,
                ExecStatus::Done,
                OcfCode::UNKNOWN_ERROR,
                model::status::PARAMETERS_LOST_REASON,
            );
            return self.report(&agent, op);
        }
        let transition = op.user_data.as_deref().unwrap_or_default();
        let text = format!(
            "Requesting local execution of {readable} operation for {id} on {} | transition {transition}",
            self.executor.site.name
        );
        self.io.log(Level::Notice, text);
        self.begin(&agent, op, locks::of_action(action));
    }

    /// Sends an operation to the executor. A recurring one replaces any with the same key.
    pub(super) fn begin(&mut self, agent: &Agent, mut op: OpResult, lock: Option<i64>) {
        op.run_time = WallTime::from_secs(self.io.now.wall.secs);
        op.rc_change_time = op.run_time;
        if QuietProbe::of(&op).is_none() {
            let is_probe = op.action == "monitor" && op.interval.is_zero();
            self.executor.has_run_operations |= is_probe || brings_up(&op.action);
            self.record_pending(agent, &op);
            self.track_activity(agent, &op);
        }
        if !op.interval.is_zero() {
            let key = OpKey::new(&op.resource, &op.action, op.interval).to_string();
            self.cancel_recurring(|known| known.key() == key);
        }
        self.register_resource(&op.resource, agent);
        let exec = Exec {
            resource: op.resource.clone(),
            action: op.action.clone(),
            interval: op.interval,
            timeout_ms: op.timeout_ms,
            start_delay_ms: op.start_delay_ms,
            user_data: op.user_data.clone(),
            parameters: op.parameters.clone(),
        };
        let command =
            Command { options: execd::OPT_NOTIFY_CHANGES_ONLY, ..Command::new(Request::Exec(exec)) };
        let call = self.call(command, Call::Exec);
        let agent = agent.clone();
        let op = ActiveOp {
            call,
            call_id: None,
            agent,
            result: op,
            cancelled: false,
            remove: false,
            lock,
            rivals: Vec::new(),
        };
        self.executor.ops.push(op);
    }

    pub(super) fn register_resource(&mut self, id: &str, agent: &Agent) {
        let unregisters = |call: &Call| matches!(call, Call::Unregister(deletion) if deletion.resource == id);
        if self.executor.registered.get(id) == Some(agent) && !self.executor.calls.values().any(unregisters) {
            return;
        }
        self.executor.registered.insert(id.to_owned(), agent.clone());
        let request = Request::RegisterResource { resource: id.to_owned(), agent: agent.clone() };
        let command = Command { options: execd::OPT_DROP_RECURRING, ..Command::new(request) };
        self.call(command, Call::Resource { resource: id.to_owned() });
    }

    pub(super) fn refuse_operation(&mut self, mut op: OpResult, reason: &str) {
        let text = format!(
            "Not requesting local execution of {} operation for {} on {} in state {}: {reason}",
            readable_action(&op),
            op.resource,
            self.executor.site.name,
            self.view.state
        );
        self.io.log(Level::Notice, text);
        (op.status, op.rc, op.exit_reason) =
            (ExecStatus::Invalid, OcfCode::UNKNOWN_ERROR, Some(reason.to_owned()));
        self.acknowledge(None, "tengine", &op);
    }

    /// Returns why the operation must not run now.
    fn reason_to_refuse(&self, id: &str, operation: &str) -> Option<&'static str> {
        let last = self.executor.history.get(id).and_then(|known| known.last.as_ref());
        if operation == "migrate_to" && last.is_some_and(|last| last.action == operation) {
            return Some("The resource has migrated away already");
        }
        if self.view.shutting_down && operation == "start" {
            return Some("Not attempting start due to shutdown in progress");
        }
        // A fenced node may reboot into a frozen minority. The majority treats it as down, and would not fence it again (rule
        // T4).
        if operation == "start"
            && !(self.view.peers.is_quorate() || self.view.peers.is_witness() && !self.may_be_misjudged())
            && self.view.options.freezes_without_quorum
        {
            return Some(
                "Not attempting start without quorum on a node that other partitions may count as down",
            );
        }
        // A controller without an executor has not joined, so the request was meant for its predecessor.
        // A stop is always accepted, and so is the notification that has to precede it.
        let is_able = self.executor.connected
            && (self.view.state.allows_operations() || matches!(operation, "stop" | "notify"));
        (!is_able).then_some("Controller cannot attempt actions at this time")
    }

    /// Returns a pending result for a graph action.
    pub(super) fn new_operation(&self, action: &Element, id: &str, operation: &str) -> OpResult {
        let mut parameters = Parameters::new();
        if let Some(attributes) = action.child("attributes") {
            for attribute in attributes.attributes() {
                parameters.insert(attribute.name().to_string(), attribute.value().to_owned());
            }
        }
        parameters.remove("CRM_meta_op_target_rc");
        let number = |name: &str| parameters.get(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
        let mut interval_ms = number("CRM_meta_interval");
        if matches!(operation, "start" | "stop") {
            interval_ms = 0;
        }
        let timeout_ms = Some(number("CRM_meta_timeout")).filter(|&ms| ms > 0).unwrap_or(interval_ms);
        let start_delay_ms = number("CRM_meta_start_delay");
        if operation == "stop" {
            self.executor.choose_stop_parameters(id, &mut parameters);
        }
        // The last known lists apply until the agent reports new ones.
        let known_lists = self.executor.history.get(id).map(|known| known.lists.clone()).unwrap_or_default();
        OpResult {
            call_id: 0,
            resource: id.to_owned(),
            action: operation.to_owned(),
            interval: Interval::from_ms(interval_ms),
            timeout_ms,
            start_delay_ms,
            user_data: action.attr("transition-key").map(str::to_owned),
            rc: OcfCode::UNKNOWN,
            status: ExecStatus::Pending,
            exit_reason: None,
            output: None,
            resource_deleted: false,
            run_time: WallTime::default(),
            rc_change_time: WallTime::default(),
            exec_time_ms: 0,
            queue_time_ms: 0,
            parameters,
            lists: if ParameterLists::belong_to(operation) { known_lists } else { ParameterLists::default() },
        }
    }

    fn record_pending(&mut self, agent: &Agent, op: &OpResult) {
        let wanted = op.parameters.get("CRM_meta_record_pending").and_then(|text| model::parse_bool(text));
        if !is_recordable(&op.action) || wanted == Some(false) || self.ends_at_once(agent, op) {
            return;
        }
        self.record(agent, &OpResult { call_id: -1, ..op.clone() }, None);
    }

    /// Whether an operation has its result before the controller handles another input: a monitor of an unused connection.
    fn ends_at_once(&self, agent: &Agent, op: &OpResult) -> bool {
        is_connection(agent)
            && op.action == "monitor"
            && op.start_delay_ms == 0
            && self.view.is_local(&self.executor.site.name)
            && !self.remotes.is_connection_in_use(&op.resource)
    }

    /// Writes a result to the CIB, and returns the call's number. `lock` is the time of the resource's shutdown lock so far.
    pub(super) fn record(&mut self, agent: &Agent, result: &OpResult, lock: Option<i64>) -> i32 {
        self.note_since_history(result);
        self.write_results(agent, result, None, lock)
    }

    /// Writes a result and perhaps a later one in one update, so that the DC sees no state in between.
    pub(super) fn write_results(
        &mut self,
        agent: &Agent,
        result: &OpResult,
        later: Option<&OpResult>,
        lock: Option<i64>,
    ) -> i32 {
        let (Site { id, name }, version) = (self.executor.site.clone(), self.view.feature_set());
        let origin = "controld_update_resource_history";
        let lock = lock
            .map(|since| if locks::outlives(result) && self.view.options.shutdown_lock { since } else { 0 });
        let update =
            history::status_update(&id.to_string(), &name, agent, (result, later), lock, version, origin);
        let operation = OpKey::new(&result.resource, &result.action, result.interval).to_string();
        self.cib().modify("status", update, Purpose::History { operation })
    }
}
