// SPDX-License-Identifier: GPL-2.0-or-later
//! Resource operations on this node and on the remote nodes that it hosts: requests to the executor, and the recording of
//! results.

mod admission;
mod adopted;
mod as_started;
mod cancel;
mod digests;
mod disconnect;
mod forget;
mod guarded_units;
mod history;
mod inherited;
mod inspection;
mod locks;
mod outcome;
mod possibly_active;
mod quiet_probes;
mod reassert;
mod release;
mod requests;
mod run;
mod second_copies;
mod site;
mod watch_config;
mod watch_policy;

use crate::core::liveness::Fields;
use crate::core::{Io, View};
use history::NodeHistory;
pub(super) use history::{status_update, target_rc, with_entries};
pub(in crate::core) use inherited::active_entries;
pub(super) use locks::is_cleared as is_lock_cleared;
use messages::controller::Envelope;
use messages::core::{EffectId, Service};
use messages::execd::{Agent, Command, OpResult};
use model::{Flaw, OpKey, flaw};
pub(super) use possibly_active::PossiblyActive;
use quiet_probes::QuietProbe;
pub(super) use site::Site;
use std::collections::BTreeMap;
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
    /// The further migrations that were requested during this one, and are refused when it has ended.
    rivals: Vec<OpResult>,
}

impl ActiveOp {
    fn key(&self) -> String {
        OpKey::new(&self.result.resource, &self.result.action, self.result.interval).to_string()
    }

    fn recurs(&self) -> bool {
        !self.result.interval.is_zero()
    }

    /// Whether the history shows the operation while it is in progress.
    fn is_shown_as_pending(&self) -> bool {
        !self.recurs() && is_recordable(&self.result.action) && QuietProbe::of(&self.result).is_none()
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
    Release,
    /// Asks for the agent of a resource that another controller has registered, to record this result.
    Adopt(Box<OpResult>),
    Alert {
        id: String,
    },
    WatchPolicy,
    Inspection,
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
    /// A transition has probed or started a resource here, whatever the history shows by now.
    pub has_run_operations: bool,
    registered: BTreeMap<String, Agent>,
    ops: Vec<ActiveOp>,
    calls: BTreeMap<i32, Call>,
    /// Clean-ups that wait for an operation to end.
    deletions: Vec<Deletion>,
    /// Results since this node sent its history to the DC, which may yet overwrite them; `None` once that is written.
    since_history: Option<Vec<OpResult>>,
    watch_support: WatchSupport,
    /// The resources of the executor's last report of second copies (rule T21).
    second_copies: std::collections::BTreeSet<String>,
    /// The executor knows what its resources run with (rule T16). Pacemaker's does not.
    keeps_instances: bool,
    releases: release::Releases,
    /// The request of a drill, while its agent runs.
    inspection: Option<Box<Envelope>>,
    last_inspections: messages::inspection::Kept,
    pub possibly_active: PossiblyActive,
    pub admission: admission::Admission,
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
        let mut state = view.node_state(name, Fields::PRESENCE, "controld_query_executor_state")?;
        state.set_attr_opt(model::status::INCARNATION, view.config.incarnation.as_ref());
        let pending = self.ops.iter().filter(|op| op.is_shown_as_pending());
        let pending = pending.filter(|_| !flaw::has(Flaw::PendingForgotten));
        let pending: Vec<_> = pending.map(|op| (&op.agent, op.pending(), op.call_id)).collect();
        let mut lrm = history::to_lrm(&self.history, &pending, &id.to_string(), name, view.feature_set());
        self.possibly_active.mark(&mut lrm);
        Some(state.with_child(lrm))
    }

    /// Whether no operation is pending, and nothing but fence devices may be active.
    pub fn is_idle(&self) -> bool {
        self.connected
            && self.pending() == 0
            && self.possibly_active.agents().all(|agent| agent.class == "stonith")
    }

    pub fn active_resources(&self) -> usize {
        self.history.values().filter(|known| known.is_active()).count()
    }
}

/// Whether results of an operation are kept in the CIB.
pub(super) fn is_recordable(action: &str) -> bool {
    !matches!(action, "cancel" | "delete" | "notify" | "meta-data" | "clear_failcount" | "lrm_delete")
}

/// Returns the text if it can be quoted in an XPath.
pub(super) fn quotable(text: &str) -> Option<&str> {
    (!text.contains(['\'', '"'])).then_some(text)
}

/// Reads the agent of a `<primitive>` or an `<lrm_resource>`.
fn agent_of(resource: &Element) -> Option<Agent> {
    let attr = |name| resource.attr(name).map(str::to_owned);
    Some(Agent { class: attr("class")?, provider: attr("provider"), kind: attr("type")? })
}

/// Returns the action's name for the log.
fn readable_action(result: &OpResult) -> &str {
    if result.action == "monitor" && result.interval.is_zero() { "probe" } else { &result.action }
}
