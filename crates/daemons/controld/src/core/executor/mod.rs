// SPDX-License-Identifier: GPL-2.0-or-later
//! Resource operations on this node and on the remote nodes that it hosts: requests to the executor, and the recording of
//! results.

mod cancel;
mod digests;
mod disconnect;
mod forget;
mod history;
mod inspection;
mod locks;
mod outcome;
mod possibly_active;
mod reassert;
mod run;
mod watch_config;
mod watch_policy;

use crate::core::context::Operations;
use crate::core::liveness::Fields;
use crate::core::{Io, NodeId, View};
use history::NodeHistory;
pub(super) use history::{status_update, target_rc, with_entries};
pub(super) use locks::is_cleared as is_lock_cleared;
use messages::controller::Envelope;
use messages::core::{EffectId, Level, Service};
use messages::execd::{self, Agent, Command, OpResult, Request};
use model::{ExecStatus, Flaw, OcfCode, OpKey, flaw};
pub(super) use possibly_active::{PossiblyActive, may_be_active};
use std::collections::BTreeMap;
use std::sync::Arc;
pub(super) use watch_policy::WatchPolicies;
use watch_policy::WatchSupport;
use xml::Element;

/// An operation that was sent to the executor and has not ended.
#[derive(Clone, Debug)]
pub(super) struct ActiveOp {
    /// The number of our request. `call_id` is the executor's, from its response.
    call: i32,
    call_id: Option<i32>,
    /// Kept here because the resource may be cleaned up meanwhile.
    agent: Agent,
    /// The result's fields that are known in advance.
    result: OpResult,
    cancelled: bool,
    /// Delete the history entry once the operation is cancelled.
    remove: bool,
    /// The time of the resource's shutdown lock, in seconds since the epoch.
    lock: Option<i64>,
}

impl ActiveOp {
    fn key(&self) -> String {
        OpKey::new(&self.result.resource, &self.result.action, self.result.interval).to_string()
    }

    fn recurs(&self) -> bool {
        !self.result.interval.is_zero()
    }

    /// Returns the result that is recorded while the operation is pending.
    fn pending(&self) -> OpResult {
        OpResult { call_id: -1, ..self.result.clone() }
    }
}

/// The address for a request's acknowledgement.
#[derive(Clone, Debug)]
struct Requester {
    system: String,
    host: Option<String>,
}

/// A request that is acknowledged later, and its action.
type Requested = (Requester, Element);

/// A pending clean-up of a resource.
#[derive(Clone, Debug)]
struct Deletion {
    resource: String,
    request: Option<Requested>,
}

/// The purpose of a call to the executor.
#[derive(Clone, Debug)]
enum Call {
    Register,
    Resource {
        resource: String,
    },
    Exec,
    Cancel {
        op: i32,
        request: Option<Requested>,
    },
    /// Cancels a queued operation. If that has begun, it ends normally.
    Withdraw,
    Unregister(Deletion),
    /// Asks for the agent of a resource that another controller has registered, to record this result.
    Adopt(Box<OpResult>),
    Alert {
        id: String,
    },
    WatchPolicy,
    Inspection,
}

/// The node whose resources an executor runs.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub id: NodeId,
    pub name: Arc<str>,
}

impl Site {
    pub fn is_remote(&self) -> bool {
        matches!(self.id, NodeId::Named(_)) && !self.name.is_empty()
    }
}

impl Default for Site {
    /// A placeholder until this node has a name.
    fn default() -> Site {
        Site { id: NodeId::from(""), name: Arc::from("") }
    }
}

/// The connection to an executor, and the state of its resources.
#[derive(Clone, Debug, Default)]
pub(super) struct Executor {
    pub site: Site,
    pub connected: bool,
    /// The socket of a remote executor; `None` for the local one.
    pub remote: Option<EffectId>,
    /// The call id of this controller's registration with a remote executor: greater than that of every operation requested
    /// over an earlier connection, and less than that of every later one.
    first_call_id: i32,
    pub history: NodeHistory,
    /// An operation has been sent to the executor, whatever the history shows by now.
    pub has_run_operations: bool,
    registered: BTreeMap<String, Agent>,
    ops: Vec<ActiveOp>,
    calls: BTreeMap<i32, Call>,
    /// Clean-ups that wait for an operation to end.
    deletions: Vec<Deletion>,
    /// Results since this node sent its history to the DC, which may yet overwrite them; `None` once that is written.
    since_history: Option<Vec<OpResult>>,
    watch_support: WatchSupport,
    /// The request of a drill, while its agent runs.
    inspection: Option<Box<Envelope>>,
    pub possibly_active: PossiblyActive,
}

impl Executor {
    /// A remote executor that has just accepted this controller.
    pub fn connected_by(connection: EffectId, first_call_id: i32) -> Executor {
        Executor { connected: true, remote: Some(connection), first_call_id, ..Executor::default() }
    }

    fn is_disconnected_remote(&self) -> bool {
        self.site.is_remote() && !self.connected
    }

    /// Counts the pending one-shot operations.
    pub fn pending(&self) -> usize {
        self.ops.iter().filter(|op| !op.recurs()).count()
    }

    /// Has the local executor run an alert agent, even while this is a remote node's.
    pub fn send_alert(&mut self, io: &mut Io, command: &Command, id: String) {
        let call = io.call(Service::Execd, true, command.to_xml());
        if self.remote.is_none() {
            self.calls.insert(call, Call::Alert { id });
        }
    }

    /// Returns the `<node_state>` with the node's whole history, including the operations in progress (rule J2).
    pub fn node_state(&self, view: &View) -> Option<Element> {
        let Site { id, name } = &self.site;
        let state = view.node_state(name, Fields::PRESENCE, "controld_query_executor_state")?;
        let pending = self.ops.iter().filter(|op| !op.recurs() && is_recordable(&op.result.action));
        let pending = pending.filter(|_| !flaw::has(Flaw::PendingForgotten));
        let pending: Vec<_> = pending.map(|op| (&op.agent, op.pending())).collect();
        let mut lrm = history::to_lrm(&self.history, &pending, &id.to_string(), name, view.feature_set());
        self.possibly_active.mark(&mut lrm);
        Some(state.with_child(lrm))
    }

    pub fn active_resources(&self) -> usize {
        self.history.values().filter(|known| known.is_active()).count()
    }
}

impl Operations<'_> {
    /// Registers with a local executor that has come up.
    pub fn connect(&mut self) {
        let Executor { site, history, possibly_active, .. } = std::mem::take(self.executor);
        *self.executor = Executor { site, history, possibly_active, ..Executor::default() };
        let register = Request::Register {
            client_name: "crmd".into(),
            protocol_version: execd::PROTOCOL_VERSION.into(),
            is_ipc_provider: false,
        };
        self.call(Command::new(register), Call::Register);
    }

    fn call(&mut self, command: Command, purpose: Call) -> i32 {
        let call = match self.executor.remote {
            Some(connection) => {
                let call = self.io.next_call();
                self.remotes.send_request(self.io, connection, call, command.to_xml());
                call
            }
            // The local executor must never get a request that is meant for a remote node.
            None if self.executor.site.is_remote() => return self.io.next_call(),
            None => match self.connections().execute(&command) {
                Some(call) => call,
                None => self.io.call(Service::Execd, true, command.to_xml()),
            },
        };
        self.executor.calls.insert(call, purpose);
        call
    }

    /// Runs an action on a remote node's executor. Without a connection, that is a disconnected one,
    /// which is discarded afterwards.
    pub fn at_remote<T>(&mut self, name: &str, act: impl FnOnce(&mut Operations<'_>) -> T) -> T {
        let mut remote = self.remotes.executor_mut(name).map(std::mem::take).unwrap_or_default();
        remote.site = Site { id: NodeId::Named(Arc::from(name)), name: Arc::from(name) };
        let result = act(&mut Operations { executor: &mut remote, ..self.connections().operations() });
        if let Some(executor) = self.remotes.executor_mut(name) {
            *executor = remote;
        }
        result
    }

    /// Handles a request that is addressed to `lrmd`.
    pub fn invoke(&mut self, request: &Envelope) {
        if request.sys_from == "tengine" {
            // The DC initiates actions only after it has written all histories.
            self.reassert_results();
        }
        let Some(action) = request.payload.clone() else {
            self.io
                .log(Level::Warning, format!("Ignoring executor request {} without data", request.reference));
            return;
        };
        let here = Arc::clone(&self.executor.site.name);
        if let Some(node) = action.attr("on_node").filter(|node| !node.eq_ignore_ascii_case(&here)) {
            // The target is a remote node.
            return self.at_remote(node, |remote| remote.invoke(request));
        }
        if request.sys_from != "tengine"
            && request.task != "lrm_invoke"
            && self.executor.is_disconnected_remote()
        {
            // Its history is the only record of what may still run there.
            let reason = format!("No cluster connection to Pacemaker Remote node {here}");
            self.io.log(Level::Warning, format!("Rejecting request '{}': {reason}", request.task));
            return self.refuse(request, OcfCode::UNKNOWN_ERROR, &reason);
        }
        let requester = Requester {
            system: request.sys_from.clone(),
            host: if request.sys_from == "tengine" { None } else { request.src.clone() },
        };
        let operation = match request.task.as_str() {
            "lrm_delete" => "delete".to_owned(),
            _ => action.attr("operation").unwrap_or_default().to_owned(),
        };
        let agent = action
            .child("primitive")
            .and_then(|primitive| Some((primitive.id()?.to_owned(), agent_of(primitive)?)));
        match request.task.as_str() {
            "probe_again" => return self.reprobe(request),
            "lrm_fail" => return self.fail_resource(&requester, &action, agent),
            _ if operation == "probe_again" => return self.reprobe(request),
            _ => {}
        }
        let id = action.child("primitive").and_then(Element::id).map(str::to_owned);
        match (operation.as_str(), id, agent) {
            ("", _, _) => {
                let text = format!("Invalid execution request: unknown command '{}'", request.task);
                self.io.log(Level::Error, text);
            }
            (_, None, _) => {
                let text =
                    format!("Ignoring {operation} request {} that names no resource", request.reference);
                self.io.log(Level::Error, text);
            }
            ("delete", Some(id), _) => self.delete_resource(&id, Some((requester, action))),
            ("cancel", Some(id), _) => self.cancel_request(&id, requester, &action),
            (_, Some(id), None) => {
                self.io.log(Level::Error, format!("Invalid resource definition for {id}"));
                let agent = Agent { class: String::new(), provider: None, kind: String::new() };
                let mut failed = self.new_operation(&action, &id, &operation);
                self.synthesize(
                    &mut failed,
                    ExecStatus::Error,
                    OcfCode::NOT_CONFIGURED,
                    "Invalid resource definition",
                );
                self.report(&agent, failed);
            }
            (operation, Some(id), Some((_, agent))) if self.executor.is_disconnected_remote() => {
                let node = Arc::clone(&self.executor.site.name);
                let text = format!("Failing {operation} of {id} because there is no connection to {node}");
                self.io.log(Level::Warning, text);
                let mut failed = self.new_operation(&action, &id, operation);
                let reason = "Local node has no connection to remote";
                self.synthesize(&mut failed, ExecStatus::NotConnected, OcfCode::UNKNOWN_ERROR, reason);
                self.report(&agent, failed);
            }
            (operation, Some(id), Some((_, agent))) => self.run_operation(&id, agent, operation, &action),
        }
    }
}

/// Reads the agent of a `<primitive>` or an `<lrm_resource>`.
fn agent_of(resource: &Element) -> Option<Agent> {
    let attr = |name| resource.attr(name).map(str::to_owned);
    Some(Agent { class: attr("class")?, provider: attr("provider"), kind: attr("type")? })
}

/// Whether results of an operation are kept in the CIB.
pub(super) fn is_recordable(action: &str) -> bool {
    !matches!(action, "cancel" | "delete" | "notify" | "meta-data" | "clear_failcount" | "lrm_delete")
}

/// Returns the action's name for the log.
fn readable_action(result: &OpResult) -> &str {
    if result.action == "monitor" && result.interval.is_zero() { "probe" } else { &result.action }
}

/// Returns the text if it can be quoted in an XPath.
pub(super) fn quotable(text: &str) -> Option<&str> {
    (!text.contains(['\'', '"'])).then_some(text)
}
