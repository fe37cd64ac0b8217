// SPDX-License-Identifier: GPL-2.0-or-later
//! This node's operations: what the DC (or a client) wants done here, asked of the executor, and recorded.
//!
//! Decides: whether an operation may run now, with which parameters, what is recorded before and after it, who is told.
//! Given: requests, and what the executor says. Leaves to others: running anything (`execd`), what an entry looks like
//! ([`super::history`]).

mod cancel;
mod disconnect;
mod forget;
mod outcome;
mod reassert;
mod run;
mod unseen;

use crate::core::context::Context;
use crate::core::history::{self, NodeHistory};
use crate::core::node_id::NodeId;
use crate::core::node_state::Facets;
use messages::controller::Envelope;
use messages::core::{EffectId, Level, Service};
use messages::execd::{self, Agent, Command, OpResult, Request};
use model::{ExecStatus, Flaw, OcfCode, OpKey, flaw};
use std::collections::BTreeMap;
use std::sync::Arc;
use unseen::Unseen;
use xml::Element;

/// An operation that the executor has been asked for.
#[derive(Clone, Debug)]
pub(super) struct ActiveOp {
    /// Our number of the request; the executor's for its events comes with the response.
    call: i32,
    call_id: Option<i32>,
    /// What does it. The resource may be forgotten while it is under way.
    agent: Agent,
    /// As far as it is known before the end.
    result: OpResult,
    cancelled: bool,
    /// Its record goes when it is cancelled.
    remove: bool,
    /// Since when its resource has been locked to this node, in seconds since the epoch.
    lock: Option<i64>,
}

impl ActiveOp {
    fn key(&self) -> String {
        OpKey::new(&self.result.resource, &self.result.action, self.result.interval).to_string()
    }

    fn recurs(&self) -> bool {
        !self.result.interval.is_zero()
    }

    /// As it is recorded while it is under way.
    fn pending(&self) -> OpResult {
        OpResult { call_id: -1, ..self.result.clone() }
    }
}

/// Who asked for something, to be told of its end.
#[derive(Clone, Debug)]
struct Asker {
    system: String,
    host: Option<String>,
}

/// A request that is answered later: who asked, and for which action.
type Asked = (Asker, Element);

/// A resource that is to be forgotten.
#[derive(Clone, Debug)]
struct Deletion {
    resource: String,
    request: Option<Asked>,
}

/// What a call to the executor was for.
#[derive(Clone, Debug)]
enum Call {
    Register,
    Resource {
        resource: String,
    },
    Exec,
    Cancel {
        op: i32,
        request: Option<Asked>,
    },
    /// If it comes too late, the operation ends as any other.
    Withdraw,
    Unregister(Deletion),
    /// Asks for the agent of a resource that another controller has registered, to record this result.
    Adopt(Box<OpResult>),
    Alert {
        id: String,
    },
}

/// The node whose resources an executor runs.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub id: NodeId,
    pub name: Arc<str>,
}

impl Site {
    fn is_remote(&self) -> bool {
        matches!(self.id, NodeId::Named(_)) && !self.name.is_empty()
    }
}

impl Default for Site {
    /// Nowhere, as long as this node has no name.
    fn default() -> Site {
        Site { id: NodeId::from(""), name: Arc::from("") }
    }
}

/// The connection to an executor, and what it is doing.
#[derive(Clone, Debug, Default)]
pub(super) struct Executor {
    pub site: Site,
    pub connected: bool,
    /// The connection to it, if it is that of a remote node.
    pub remote: Option<EffectId>,
    /// The call id of this controller's registration with a remote executor: greater than that of every operation requested
    /// over an earlier connection, and less than that of every later one.
    first_call_id: i32,
    pub history: NodeHistory,
    registered: BTreeMap<String, Agent>,
    ops: Vec<ActiveOp>,
    calls: BTreeMap<i32, Call>,
    /// Unregistered while an operation ran: told of when that has ended.
    deletions: Vec<Deletion>,
    /// Results since this node has sent its history to a DC, which may yet write that history over them.
    since_history: Option<Vec<OpResult>>,
    unseen: BTreeMap<String, Unseen>,
}

impl Executor {
    /// A remote executor that has just accepted this controller.
    pub fn connected_by(connection: EffectId, first_call_id: i32) -> Executor {
        Executor { connected: true, remote: Some(connection), first_call_id, ..Executor::default() }
    }

    fn is_disconnected_remote(&self) -> bool {
        self.site.is_remote() && !self.connected
    }

    /// Operations with an end that is still to come (recurring ones have none).
    pub fn pending(&self) -> usize {
        self.ops.iter().filter(|op| !op.recurs()).count()
    }

    pub fn active_resources(&self) -> usize {
        self.history.values().filter(|known| known.is_active()).count()
    }
}

impl Context {
    /// Introduces itself to an executor that has just come up.
    pub fn executor_connect(&mut self) {
        let Executor { site, history, unseen, .. } = std::mem::take(&mut self.executor);
        self.executor = Executor { site, history, unseen, ..Executor::default() };
        let register = Request::Register {
            client_name: "crmd".into(),
            protocol_version: execd::PROTOCOL_VERSION.into(),
            is_ipc_provider: false,
        };
        self.executor_call(Command::new(register), Call::Register);
    }

    fn executor_call(&mut self, command: Command, purpose: Call) -> i32 {
        let call = match self.executor.remote {
            Some(connection) => {
                let call = self.next_call();
                self.remote_say(connection, call, command.to_xml());
                call
            }
            // The local executor must never get a request that is meant for a remote node.
            None if self.executor.site.is_remote() => return self.next_call(),
            None => match self.ask_connection(&command) {
                Some(call) => call,
                None => self.call(Service::Execd, true, command.to_xml()),
            },
        };
        self.executor.calls.insert(call, purpose);
        call
    }

    /// Has an alert sent.
    pub fn executor_send_alert(&mut self, command: Command, id: String) {
        // Always by this node's own.
        let call = self.call(Service::Execd, true, command.to_xml());
        if self.executor.remote.is_none() {
            self.executor.calls.insert(call, Call::Alert { id });
        }
    }

    /// The `<node_state>` with all this node knows of its resources.
    pub fn executor_state(&self, origin: &str) -> Option<Element> {
        let Site { id, name } = self.executor.site.clone();
        let state = self.node_state(&name, Facets::LIVENESS, origin)?;
        let executor = &self.executor;
        let is_told = !flaw::has(Flaw::PendingForgotten);
        let under_way = executor.ops.iter();
        let under_way = under_way.filter(|op| is_told && !op.recurs() && is_recordable(&op.result.action));
        let under_way: Vec<_> = under_way.map(|op| (&op.agent, op.pending())).collect();
        Some(state.with_child(history::to_lrm(
            &executor.history,
            &under_way,
            &id.to_string(),
            &name,
            self.feature_set(),
        )))
    }

    /// Does what a request to `lrmd` says, on this node.
    pub fn invoke_executor(&mut self, request: &Envelope) {
        if request.sys_from == "tengine" {
            // A DC gives orders when it has everybody's history.
            self.reassert_results();
        }
        let Some(action) = request.payload.clone() else {
            self.log(Level::Warning, format!("Ignoring executor request {} without data", request.reference));
            return;
        };
        let here = Arc::clone(&self.executor.site.name);
        if let Some(node) = action.attr("on_node").filter(|node| !node.eq_ignore_ascii_case(&here)) {
            // For a remote node that is reached through this one.
            return self.at_remote(node, |cx| cx.invoke_executor(request));
        }
        if request.sys_from != "tengine"
            && request.task != "lrm_invoke"
            && self.executor.is_disconnected_remote()
        {
            // Its history is the only record of what may still run there.
            let reason = format!("No cluster connection to Pacemaker Remote node {here}");
            self.log(Level::Warning, format!("Rejecting request '{}': {reason}", request.task));
            return self.tell_of_refusal(request, OcfCode::UNKNOWN_ERROR, &reason);
        }
        let asker = Asker {
            system: request.sys_from.clone(),
            host: if request.sys_from == "tengine" { None } else { request.src.clone() },
        };
        let operation = match request.task.as_str() {
            "lrm_delete" => "delete".to_owned(),
            _ => action.attr("operation").unwrap_or_default().to_owned(),
        };
        let agent = action.child("primitive").and_then(|primitive| {
            let attr = |name| primitive.attr(name).map(str::to_owned);
            Some((
                attr("id")?,
                Agent { class: attr("class")?, provider: attr("provider"), kind: attr("type")? },
            ))
        });
        match request.task.as_str() {
            "probe_again" => return self.reprobe(request),
            "lrm_fail" => return self.fail_resource(&asker, &action, agent),
            _ if operation == "probe_again" => return self.reprobe(request),
            _ => {}
        }
        let id = action.child("primitive").and_then(Element::id).map(str::to_owned);
        match (operation.as_str(), id, agent) {
            ("", _, _) => {
                let text = format!("Invalid execution request: unknown command '{}'", request.task);
                self.log(Level::Error, text);
            }
            (_, None, _) => {
                let text =
                    format!("Ignoring {operation} request {} that names no resource", request.reference);
                self.log(Level::Error, text);
            }
            ("delete", Some(id), _) => self.delete_resource(&id, Some((asker, action))),
            ("cancel", Some(id), _) => self.cancel_request(&id, asker, &action),
            (_, Some(id), None) => {
                self.log(Level::Error, format!("Invalid resource definition for {id}"));
                let agent = Agent { class: String::new(), provider: None, kind: String::new() };
                let mut failed = self.construct(&action, &id, &operation);
                self.fake(
                    &mut failed,
                    ExecStatus::Error,
                    OcfCode::NOT_CONFIGURED,
                    "Invalid resource definition",
                );
                self.record_and_tell(&agent, failed);
            }
            (operation, Some(id), Some((_, agent))) if self.executor.is_disconnected_remote() => {
                let node = Arc::clone(&self.executor.site.name);
                let text = format!("Failing {operation} of {id} because there is no connection to {node}");
                self.log(Level::Warning, text);
                let mut failed = self.construct(&action, &id, operation);
                let reason = "Local node has no connection to remote";
                self.fake(&mut failed, ExecStatus::NotConnected, OcfCode::UNKNOWN_ERROR, reason);
                self.record_and_tell(&agent, failed);
            }
            (operation, Some(id), Some((_, agent))) => self.run_operation(&id, agent, operation, &action),
        }
    }
}

/// Whether results of an operation are kept in the CIB.
pub(super) fn is_recordable(action: &str) -> bool {
    !matches!(action, "cancel" | "delete" | "notify" | "meta-data" | "clear_failcount" | "lrm_delete")
}

/// `probe` for monitors that run once.
fn readable_action(result: &OpResult) -> &str {
    if result.action == "monitor" && result.interval.is_zero() { "probe" } else { &result.action }
}

/// A text that can stand in an XPath's quotes.
pub(super) fn quotable(text: &str) -> Option<&str> {
    (!text.contains(['\'', '"'])).then_some(text)
}
