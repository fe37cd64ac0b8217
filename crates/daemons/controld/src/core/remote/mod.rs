// SPDX-License-Identifier: GPL-2.0-or-later
//! Remote and guest nodes, which run resources without being in the cluster layer. A cluster node's controller connects to the
//! executor of each, and does for it what it does for its own node.
//!
//! `agent` and `monitor` implement the connection resource, `nodes` records membership, `proxy` relays the IPC of programs there,
//! and `watchdog` passes on their SBD state.

mod agent;
mod monitor;
mod nodes;
mod proxy;
mod watchdog;

use super::context::Connections;
use super::daemons::Purpose;
use super::executor::Executor;
use super::liveness::Fields;
use super::{Effect, Event, Io};
pub(super) use agent::is_connection;
use agent::{Agent, AgentOutput};
use graph::Action;
use messages::controller::Envelope;
use messages::core::{EffectId, Level, Output};
use messages::execd::{Notify, Proxied};
use messages::fencer::SbdState;
use model::{ExecStatus, Instant, OcfCode};
pub(super) use nodes::RemoteTable;
use proxy::Sessions;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use watchdog::Watchdog;
use xml::Element;

/// The first ID of this module's effects, and of its proxied clients. All others are small.
const EFFECT_BASE: u64 = 1 << 62;

/// The state of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Link {
    #[default]
    Down,
    Connecting(EffectId),
    /// The registration was sent with this call number.
    Registering(EffectId, i32),
    Up(EffectId),
}

impl Link {
    fn effect(self) -> Option<EffectId> {
        match self {
            Link::Down => None,
            Link::Connecting(effect) | Link::Registering(effect, _) | Link::Up(effect) => Some(effect),
        }
    }
}

/// A remote node whose connection resource is registered here.
#[derive(Clone, Debug)]
struct Remote {
    name: Arc<str>,
    link: Link,
    agent: Agent,
    watchdog: Option<Watchdog>,
    /// Lent to the action of `Operations::at_remote`, and empty meanwhile.
    executor: Executor,
}

/// The connections of this controller.
#[derive(Clone, Debug, Default)]
pub(super) struct Remotes {
    /// By lowercase node name, which is the ID of the connection resource.
    known: BTreeMap<String, Remote>,
    sessions: Sessions,
    /// The agents' replies and results, queued as if they came from an executor.
    outputs: VecDeque<AgentOutput>,
    last_call_id: i32,
    last_effect: u64,
}

impl Remotes {
    fn get_mut(&mut self, name: &str) -> Option<&mut Remote> {
        self.known.get_mut(&name.to_ascii_lowercase())
    }

    /// The connection that a resource id names. Unlike node names, ids are case-sensitive.
    fn of_resource(&self, id: &str) -> Option<&Remote> {
        self.known.get(&id.to_ascii_lowercase()).filter(|remote| *remote.name == *id)
    }

    /// Whether a resource is a connection that must stay registered: unregistering it would disconnect its node.
    pub fn is_connection_in_use(&self, id: &str) -> bool {
        self.of_resource(id).is_some_and(|remote| remote.agent.is_in_use())
    }

    /// The remote nodes whose connection this controller hosts.
    pub fn hosted(&self) -> Vec<Arc<str>> {
        let hosted =
            self.known.values().filter(|remote| remote.agent.is_active && !remote.agent.is_taken_over());
        hosted.map(|remote| Arc::clone(&remote.name)).collect()
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.known.values().filter_map(|remote| remote.agent.next_timeout()).min()
    }

    /// The remote nodes whose executor has accepted this controller.
    pub fn connected(&self) -> Vec<Arc<str>> {
        let connected = self.known.values().filter(|remote| matches!(remote.link, Link::Up(_)));
        connected.map(|remote| Arc::clone(&remote.name)).collect()
    }

    pub fn executor_mut(&mut self, name: &str) -> Option<&mut Executor> {
        self.get_mut(name).map(|remote| &mut remote.executor)
    }

    /// Takes the next request that a remote program has sent to this controller.
    pub fn next_request(&mut self) -> Option<Envelope> {
        self.sessions.next_request()
    }

    /// Returns the connection to a remote node, if it is ready for operations.
    fn link_to(&self, name: &str) -> Option<EffectId> {
        match self.known.get(&name.to_ascii_lowercase())?.link {
            Link::Up(effect) => Some(effect),
            _ => None,
        }
    }

    fn next_effect(&mut self) -> EffectId {
        self.last_effect += 1;
        EffectId(EFFECT_BASE | self.last_effect)
    }

    fn emit(&mut self, io: &mut Io, effect: Effect) -> EffectId {
        let id = self.next_effect();
        io.push(Output::Effect { id, effect });
        id
    }

    /// Sends a request to a remote executor. The reply will have the number `call`.
    pub fn send_request(&mut self, io: &mut Io, on: EffectId, call: i32, message: Element) {
        self.emit(io, request(on, call, message));
    }
}

impl Connections<'_> {
    /// Handles an event on a socket that this module has opened.
    pub fn socket_event(&mut self, effect: EffectId, event: Event) {
        if self.remotes.sessions.has(effect) {
            return self.proxy().daemon_event(effect, event);
        }
        let found = self.remotes.known.values().find(|remote| remote.link.effect() == Some(effect));
        let Some(name) = found.map(|remote| Arc::clone(&remote.name)) else { return };
        match event {
            Event::Opened => self.register(&name, effect),
            Event::Received { message, .. } => self.received(&name, effect, &message),
            Event::Closed { reason, is_permanent } => self.link_lost(&name, &reason, is_permanent),
            Event::Load(_) | Event::Checkup(_) => {}
        }
    }

    fn received(&mut self, name: &Arc<str>, effect: EffectId, message: &Element) {
        if message.attr("lrmd_remote_msg_type") == Some("reply") {
            let call = message.attr("lrmd_remote_msg_id").and_then(|id| id.parse().ok()).unwrap_or(0);
            if !self.connection_answered(name, call, message) {
                self.operations().at_remote(name, |remote| remote.response(call, message));
            }
            return;
        }
        if let Some(proxied) = Proxied::from_xml(message) {
            return self.proxy().receive(name, effect, proxied);
        }
        if message.attr("lrmd_op") == Some(SbdState::ATTRIBUTE) {
            return self.remote_watchdogs().announced(name, message);
        }
        match Notify::from_xml(message) {
            Some(Notify::Executed(result)) => {
                if !self.remotes.get_mut(name).is_some_and(|remote| remote.agent.is_taken_over()) {
                    self.operations().at_remote(name, |remote| remote.remote_operation_ended(*result));
                }
            }
            Some(Notify::NewClient) => self.another_controller(name),
            Some(Notify::Handled { .. }) | None => {}
        }
    }

    /// Handles the connections' timers.
    pub fn tick(&mut self) {
        let due = self
            .remotes
            .known
            .values()
            .filter(|remote| remote.agent.next_timeout().is_some_and(|at| at <= self.io.now.instant));
        let due: Vec<Arc<str>> = due.map(|remote| Arc::clone(&remote.name)).collect();
        for name in due {
            self.connection_tick(&name);
        }
    }

    /// Processes the agents' next reply or result. Returns false if there is none.
    pub fn deliver_output(&mut self) -> bool {
        let Some(outputs) = self.remotes.outputs.pop_front() else { return false };
        match outputs {
            AgentOutput::Reply { call, reply } => self.operations().response(call, &reply.to_xml()),
            AgentOutput::Result(result) => self.operations().operation_ended(*result),
        }
        true
    }

    /// Fails the monitors of a fenced node's connection, whose socket may stay open for a while.
    pub fn node_fenced(&mut self, name: &str) {
        if self.remotes.link_to(name).is_some() {
            self.io.log(Level::Info, format!("Failing monitors on Pacemaker Remote node {name}"));
            let reason = Some("Lost connection to remote executor");
            self.end_monitors(name, OcfCode::UNKNOWN_ERROR, ExecStatus::Error, reason);
        }
    }

    /// Handles the pseudo actions that report guests stopped with their container, and changes of maintenance mode.
    pub fn pseudo_action(&mut self, action: &Action) {
        if action.identity.operation == "stonith" {
            for node in action.downed.iter().flatten().cloned().collect::<Vec<_>>() {
                self.remote_nodes().node_down(&node, true);
            }
        }
        if let Some(nodes) = action.to_xml().child("maintenance").cloned() {
            let order = self.io.request("maintenance_nodes", "crmd", "tengine").with_payload(action.to_xml());
            self.io.send(&order, "te_pseudo_action");
            self.set_maintenance(&nodes);
        }
    }

    /// Applies the maintenance mode of the listed remote nodes.
    pub fn set_maintenance(&mut self, maintenance: &Element) {
        for node in maintenance.elements_named("node") {
            let is_in_maintenance = nodes::is_in_maintenance(node);
            let Some(id) = node.id() else { continue };
            // The scheduler repeats the action until the CIB agrees, so a connection that starts later still gets it.
            let Some(remote) = self.remotes.get_mut(id).filter(|remote| remote.agent.is_active) else {
                continue;
            };
            remote.agent.is_in_maintenance = is_in_maintenance;
            if let Some(state) = self.view.node_state(id, Fields::NONE, "remote_ra_maintenance") {
                let state = state.with_attr("node_in_maintenance", u8::from(is_in_maintenance));
                self.cib().create("status", state, Purpose::NodeUpdate);
            }
        }
    }

    fn log_remote(&mut self, level: Level, name: &str, text: &str) {
        self.io.log(level, format!("Pacemaker Remote node {name}: {text}"));
    }
}

/// Returns the effect that sends a request to a remote executor.
fn request(on: EffectId, call: i32, message: Element) -> Effect {
    let message = message.with_attr("lrmd_remote_msg_id", call).with_attr("lrmd_remote_msg_type", "request");
    Effect::Send { on, number: call, wants_response: true, message }
}
