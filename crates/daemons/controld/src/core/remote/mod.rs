// SPDX-License-Identifier: GPL-2.0-or-later
//! Remote and guest nodes, which run resources without being in the cluster layer. A cluster node's controller connects to the
//! executor of each, and does for it what it does for its own node.
//!
//! `agent` and `monitor` implement the connection resource, `nodes` records membership, `proxy` relays the IPC of programs there,
//! and `watchdog` passes on their SBD state.

mod agent;
mod monitor;
mod nodes;
mod op;
mod proxy;
mod sockets;
mod watchdog;

use super::executor::Executor;
use super::{Effect, Io};
pub(super) use agent::is_connection;
use agent::{Agent, AgentOutput};
use messages::controller::Envelope;
use messages::core::{EffectId, Output};
use model::{Instant, NodeName};
pub(super) use nodes::RemoteTable;
use proxy::Sessions;
use std::collections::{BTreeMap, VecDeque};
use watchdog::{ProblemBatch, Watchdog};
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
    name: NodeName,
    link: Link,
    agent: Agent,
    watchdog: Option<Watchdog>,
    /// Lent to the action of `Operations::at_remote`, and empty meanwhile.
    executor: Executor,
}

/// The connections of this controller.
#[derive(Clone, Debug, Default)]
pub(super) struct Remotes {
    /// By node name, which is the ID of the connection resource.
    known: BTreeMap<NodeName, Remote>,
    sessions: Sessions,
    pub watchdog_problems: ProblemBatch,
    /// The agents' replies and results, queued as if they came from an executor.
    outputs: VecDeque<AgentOutput>,
    last_call_id: i32,
    last_effect: u64,
}

impl Remotes {
    fn get_mut(&mut self, name: &str) -> Option<&mut Remote> {
        self.known.get_mut(&name.into())
    }

    /// The connection that a resource id names. Unlike node names, ids are case-sensitive.
    fn of_resource(&self, id: &str) -> Option<&Remote> {
        self.known.get(&id.into()).filter(|remote| *remote.name == *id)
    }

    /// Whether a resource is a connection that must stay registered: unregistering it would disconnect its node.
    pub fn is_connection_in_use(&self, id: &str) -> bool {
        self.of_resource(id).is_some_and(|remote| remote.agent.is_in_use())
    }

    /// The remote nodes whose connection this controller hosts.
    pub fn hosted(&self) -> Vec<NodeName> {
        let hosted =
            self.known.values().filter(|remote| remote.agent.is_active && !remote.agent.is_taken_over());
        hosted.map(|remote| remote.name.clone()).collect()
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.known.values().filter_map(|remote| remote.agent.next_timeout()).min()
    }

    /// The remote nodes whose executor has accepted this controller.
    pub fn connected(&self) -> Vec<NodeName> {
        let connected = self.known.values().filter(|remote| matches!(remote.link, Link::Up(_)));
        connected.map(|remote| remote.name.clone()).collect()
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
        match self.known.get(&name.into())?.link {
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

/// Returns the effect that sends a request to a remote executor.
fn request(on: EffectId, call: i32, message: Element) -> Effect {
    let message = message.with_attr("lrmd_remote_msg_id", call).with_attr("lrmd_remote_msg_type", "request");
    Effect::Send { on, number: call, wants_response: true, message }
}
