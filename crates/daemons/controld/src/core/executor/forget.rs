// SPDX-License-Identifier: GPL-2.0-or-later
//! Clean-up, refresh and `crm_resource --fail`.

use super::history::{self, ResourceHistory};
use super::possibly_active::PossiblyActive;
use super::{ActiveOp, Call, Deletion, Requested, Requester, is_recordable};
use crate::core::context::Operations;
use crate::core::daemons::{CibReply, Locks, ParkMark, Purpose};
use messages::controller::Envelope;
use messages::core::Level;
use messages::execd::{Agent, Command, OpResult, Request};
use model::{ExecStatus, Flaw, Interval, LegacyRc, NodeName, OcfCode, WallTime, flaw};
use xml::Element;

/// The call id of a failure on a remote node without a connection, as in Pacemaker. The CIB may hold any call id of that node. The
/// failure does not stay the newest entry for ever, because the history is erased when the connection is started again.
const DISCONNECTED_CALL_ID: i32 = 999_999_999;

impl Operations<'_> {
    pub(super) fn delete_resource(&mut self, id: &str, request: Option<Requested>) {
        if self.must_stay_registered(id) {
            self.forget_history(id);
            self.acknowledge_deletion(id, LegacyRc::OK, request);
        } else if self.executor.registered.contains_key(id) {
            self.io.log(Level::Info, format!("Removing resource {id} from executor"));
            self.unregister(id, request);
        } else {
            // Deleting an unknown resource succeeds.
            self.deleted(id, LegacyRc::OK, request);
        }
    }

    /// Forgetting a remote connection never ends it: only its history goes, and the next probe finds it running.
    fn must_stay_registered(&self, id: &str) -> bool {
        !self.executor.site.is_remote()
            && self.remotes.is_connection_in_use(id)
            && !flaw::has(Flaw::RefreshDropsConnections)
    }

    fn unregister(&mut self, id: &str, request: Option<Requested>) {
        let unregister = Request::UnregisterResource { resource: id.to_owned() };
        let purpose = Call::Unregister(Deletion { resource: id.to_owned(), request });
        self.call(Command::new(unregister), purpose);
    }

    pub(super) fn forget_history(&mut self, id: &str) {
        let node = self.executor.site.name.clone();
        let entry = self.erase_cached(Some(id)).pop();
        self.cib().clean_up_resource(id, &node, entry);
        self.restore_unprobed();
    }

    pub(super) fn deleted(&mut self, id: &str, rc: LegacyRc, request: Option<Requested>) {
        if rc.is_ok() {
            self.executor.registered.remove(id);
            self.executor.ops.retain(|op| op.result.resource != id);
            self.forget_history(id);
        }
        self.acknowledge_deletion(id, rc, request);
    }

    /// Answers a client's clean-up, refresh or fail request with an error, in the form of an operation's result.
    pub fn refuse(&mut self, request: &Envelope, rc: OcfCode, reason: &str) {
        let action = request.payload.clone().unwrap_or_else(|| Element::new("rsc_op"));
        let resource = action.child("primitive").and_then(Element::id).unwrap_or_default();
        let operation = if request.task == "lrm_fail" { "asyncmon" } else { "delete" };
        let mut refusal = self.new_operation(&action, resource, operation);
        (refusal.status, refusal.rc, refusal.exit_reason) = (ExecStatus::Error, rc, Some(reason.to_owned()));
        self.acknowledge(request.src.as_deref(), &request.sys_from, &refusal);
    }

    pub(super) fn acknowledge_deletion(&mut self, id: &str, rc: LegacyRc, request: Option<Requested>) {
        let Some((requester, action)) = request else { return };
        let verb = if rc.is_ok() { "was" } else { "was not" };
        let host = requester.host.as_deref().unwrap_or("localhost");
        self.io
            .log(Level::Info, format!("Notifying {} on {host} that {id} {verb} deleted", requester.system));
        let mut done = self.new_operation(&action, id, "delete");
        (done.status, done.rc) = match rc {
            rc if rc.is_ok() => (ExecStatus::Done, OcfCode::OK),
            LegacyRc::EACCES => (ExecStatus::Error, OcfCode::INSUFFICIENT_PRIV),
            _ => (ExecStatus::Error, OcfCode::UNKNOWN_ERROR),
        };
        done.exit_reason =
            (!rc.is_ok()).then(|| format!("Could not remove {id} from the executor: {}", rc.text()));
        self.acknowledge(requester.host.as_deref(), &requester.system, &done);
        if requester.system != "tengine" {
            self.trigger_refresh();
        }
    }

    /// Erases a resource's history on a remote node without a connection. What may be active there stays on record (rule L9).
    pub fn clean_up_unconnected(&mut self, resource: &str, node: &str, request: &Envelope, reply: &CibReply) {
        let Some(status) = reply.data.as_ref().filter(|_| reply.rc.is_ok()) else {
            return self.refuse(request, OcfCode::UNKNOWN_ERROR, "Could not read the node's history");
        };
        let state =
            node_state::in_status(status).find(|state| state.id().is_some_and(|id| NodeName::same(id, node)));
        let entry = PossiblyActive::read(state).entries(Some(resource)).pop();
        self.cib().clean_up_resource(resource, node, entry);
        self.confirm_deletion(request, resource);
    }

    /// Acknowledges a deletion that affected only the CIB.
    pub fn confirm_deletion(&mut self, message: &Envelope, resource: &str) {
        let from_transition = message.sys_from == "tengine";
        let action = message.payload.clone().unwrap_or_else(|| Element::new("crm_event"));
        let mut done = self.new_operation(&action, resource, "delete");
        let key = message.extra("transition-key").filter(|_| from_transition);
        done.user_data = key.map(str::to_owned).or(done.user_data).or(Some(history::FAKE_UUID.to_owned()));
        (done.status, done.rc) = (ExecStatus::Done, OcfCode::OK);
        let host = message.src.clone();
        self.acknowledge(host.as_deref(), &message.sys_from, &done);
        if !from_transition {
            self.trigger_refresh();
        }
    }

    /// Writes `last-lrm-refresh`, which triggers a transition.
    fn trigger_refresh(&mut self) {
        let now = self.io.now.wall.to_string();
        self.cib().write_property("last-lrm-refresh", &now, Purpose::Unimportant);
    }

    /// Forgets a resource's last failure (of one operation, or of any).
    pub fn forget_failure(&mut self, resource: &str, operation: Option<(&str, Interval)>) {
        let Some(known) = self.executor.history.get_mut(resource) else { return };
        if operation.is_some_and(|(action, interval)| !known.failed_as(action, interval)) {
            return;
        }
        let (failed, agent) = (known.failed.take(), known.agent.clone());
        // A recurring operation reports only changes, so it is restarted to report a continuing failure again.
        let goes_on = |op: &&ActiveOp| {
            let is_it = |failed: &OpResult| {
                failed.action == op.result.action && failed.interval == op.result.interval
            };
            op.recurs()
                && !op.cancelled
                && op.result.resource == resource
                && failed.as_ref().is_some_and(is_it)
        };
        let Some(op) = self.executor.ops.iter().find(goes_on) else { return };
        let (op, lock) =
            (OpResult { status: ExecStatus::Pending, rc: OcfCode::UNKNOWN, ..op.result.clone() }, op.lock);
        self.begin(&agent, op, lock);
    }

    pub(super) fn reprobe(&mut self, request: &Envelope) {
        self.io.log(Level::Notice, "Forcing the status of all resources to be redetected");
        // A request that names no node is for all, and remote nodes have no controller to receive it.
        if request.payload.as_ref().is_none_or(|data| data.attr("on_node").is_none()) {
            for name in self.remotes.hosted() {
                self.at_remote(&name, |remote| remote.forget_all());
            }
        }
        self.forget_all();
        if !matches!(request.sys_from.as_str(), "tengine" | "pengine") {
            let reply = request.reply(None);
            self.io.relay(reply);
        }
    }

    fn forget_all(&mut self) {
        for id in self.executor.registered.keys().cloned().collect::<Vec<_>>() {
            if !self.must_stay_registered(&id) {
                self.unregister(&id, None);
            }
        }
        let node = self.executor.site.name.clone();
        let kept = self.erase_cached(None);
        self.cib().erase_history_except(&node, kept, Locks::Erase, ParkMark::Erase);
        self.restore_unprobed();
    }

    pub(super) fn fail_resource(
        &mut self,
        requester: &Requester,
        action: &Element,
        agent: Option<(String, Agent)>,
    ) {
        let Some((id, agent)) = agent else {
            self.io.log(Level::Warning, "Cannot fail a resource without its definition");
            return;
        };
        let mut op = self.new_operation(action, &id, "asyncmon");
        op.user_data = None;
        op.interval = Interval::ZERO;
        self.io.log(Level::Info, format!("Failing resource {id}..."));
        self.register_resource(&id, &agent);
        self.synthesize(&mut op, ExecStatus::Done, OcfCode::UNKNOWN_ERROR, "Simulated failure");
        self.report(&agent, op.clone());
        // The request itself has succeeded.
        op.rc = OcfCode::OK;
        self.acknowledge(requester.host.as_deref(), &requester.system, &op);
    }

    /// Fills in the result of an operation that did not run.
    pub(super) fn synthesize(&self, op: &mut OpResult, status: ExecStatus, rc: OcfCode, reason: &str) {
        let known = self.executor.history.get(&op.resource);
        // The call ID must be later than all the scheduler knows, but not than the recovery's, or that would repeat forever.
        // After a connection has migrated, the CIB has history that this controller does not.
        let next = known.map(|known| known.last_call_id.saturating_add(1));
        let unknown = if self.executor.is_disconnected_remote() { DISCONNECTED_CALL_ID } else { 1 };
        op.call_id = next.unwrap_or(unknown).max(self.executor.first_call_id).max(1);
        op.run_time = WallTime::from_secs(self.io.now.wall.secs);
        op.rc_change_time = op.run_time;
        if op.action == "notify" {
            (op.status, op.rc) = (ExecStatus::Done, OcfCode::OK);
        } else {
            (op.status, op.rc, op.exit_reason) = (status, rc, Some(reason.to_owned()));
        }
    }

    pub(super) fn report(&mut self, agent: &Agent, result: OpResult) {
        if is_recordable(&result.action) || result.action == "asyncmon" {
            self.record(agent, &result, None);
        } else {
            self.acknowledge(None, "tengine", &result);
        }
        self.log_result(&result, false);
        self.alerter().operation(&result);
        self.remember(agent, &result);
    }

    pub(super) fn remember(&mut self, agent: &Agent, result: &OpResult) {
        if result.action == "notify" {
            return;
        }
        self.executor.possibly_active.supersede(result);
        self.track_activity(agent, result);
        let known = self.executor.history.entry(result.resource.clone());
        let known = known.or_insert_with(|| ResourceHistory::new(agent.clone()));
        if result.status != ExecStatus::Cancelled {
            known.agent.clone_from(agent);
        }
        known.record(result);
    }
}
