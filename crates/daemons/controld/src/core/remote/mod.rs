// SPDX-License-Identifier: GPL-2.0-or-later
//! Remote nodes: machines and containers that run resources without being in the cluster layer. A cluster node's controller is
//! connected to the executor of each, and does there what controllers of other nodes do on their own.
//!
//! Decides: which connection an order for a remote node goes by, what news by a connection mean. Leaves to others: beginning and
//! ending connections, which are resources themselves (`agent`), what the CIB says of remote nodes (`nodes`), programs there
//! that want to talk to the cluster (`proxy`), what an operation is and how it is recorded (`executor`).

mod agent;
mod monitor;
mod nodes;
mod proxy;
mod watchdog;

use super::context::Context;
use super::executor::{Executor, Site};
use super::node_id::NodeId;
use super::{Effect, Event, RemoteEnd};
pub(super) use agent::is_connection;
use agent::{Agent, Said};
use messages::core::{EffectId, Level, Output};
use messages::execd::{Notify, Proxied};
use messages::fencer::SbdState;
use model::Instant;
use nodes::Nodes;
use proxy::Conversations;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use watchdog::Watchdog;
use xml::Element;

/// Effects of this part have numbers from here; the others' are small.
const OURS: u64 = 1 << 62;

/// How far a connection is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Line {
    /// There is none.
    #[default]
    Down,
    /// It is being made.
    Dialing(EffectId),
    /// The executor has been told who we are, by that call.
    Introducing(EffectId, i32),
    /// Operations can go there.
    Up(EffectId),
}

impl Line {
    fn effect(self) -> Option<EffectId> {
        match self {
            Line::Down => None,
            Line::Dialing(effect) | Line::Introducing(effect, _) | Line::Up(effect) => Some(effect),
        }
    }
}

/// A remote node that this controller is, was, or will be connected to.
#[derive(Clone, Debug)]
struct Remote {
    name: Arc<str>,
    line: Line,
    agent: Agent,
    watchdog: Option<Watchdog>,
    /// What it does. While something is done about it, this changes places with the local node's.
    executor: Executor,
}

/// All of them.
#[derive(Clone, Debug, Default)]
pub(super) struct Remotes {
    /// By their names in lower case, which are the ids of their connections' resources.
    known: BTreeMap<String, Remote>,
    pub nodes: Nodes,
    conversations: Conversations,
    /// What the agents of connections answer, as if they were an executor.
    said: VecDeque<Said>,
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
}

impl Context {
    fn open(&mut self, end: RemoteEnd) -> EffectId {
        self.remotes.last_effect += 1;
        let id = EffectId(OURS | self.remotes.last_effect);
        self.outputs.push_back(Output::Effect { id, effect: Effect::Open(end) });
        id
    }

    fn on_line(&mut self, effect: Effect) {
        self.remotes.last_effect += 1;
        let id = EffectId(OURS | self.remotes.last_effect);
        self.outputs.push_back(Output::Effect { id, effect });
    }

    fn say(&mut self, on: EffectId, number: i32, wants_response: bool, message: Element) {
        self.on_line(Effect::Say { on, number, wants_response, message });
    }

    /// Says something to a remote executor; the answer will have that number.
    pub fn remote_say(&mut self, on: EffectId, call: i32, message: Element) {
        self.on_line(request(on, call, message));
    }

    /// Does something about a remote node in the way it is done about this one. Without a connection to it, the executor is one
    /// that is not connected, and forgotten afterwards.
    pub fn at_remote<T>(&mut self, name: &str, act: impl FnOnce(&mut Context) -> T) -> T {
        let known = self.remotes.get_mut(name).map(|remote| std::mem::take(&mut remote.executor));
        let site = Site { id: NodeId::Named(Arc::from(name)), name: Arc::from(name) };
        let mut theirs = known.unwrap_or_default();
        theirs.site = site;
        let ours = std::mem::replace(&mut self.executor, theirs);
        let result = act(self);
        let theirs = std::mem::replace(&mut self.executor, ours);
        if let Some(remote) = self.remotes.get_mut(name) {
            remote.executor = theirs;
        }
        result
    }

    /// The connection to a remote node, if it can take orders.
    fn line_to(&self, name: &str) -> Option<EffectId> {
        match self.remotes.known.get(&name.to_ascii_lowercase())?.line {
            Line::Up(effect) => Some(effect),
            _ => None,
        }
    }

    /// Something has happened on a line that this part has opened.
    pub fn line_event(&mut self, effect: EffectId, event: Event) {
        if self.remotes.conversations.has(effect) {
            return self.daemon_event(effect, event);
        }
        let found = self.remotes.known.values().find(|remote| remote.line.effect() == Some(effect));
        let Some(name) = found.map(|remote| Arc::clone(&remote.name)) else { return };
        match event {
            Event::Opened => self.introduce(&name, effect),
            Event::Heard { message, .. } => self.heard_from(&name, effect, &message),
            Event::Closed { reason, is_hopeless } => self.line_lost(&name, &reason, is_hopeless),
            Event::Load(_) => {}
        }
    }

    fn heard_from(&mut self, name: &Arc<str>, effect: EffectId, message: &Element) {
        if message.attr("lrmd_remote_msg_type") == Some("reply") {
            let call = message.attr("lrmd_remote_msg_id").and_then(|id| id.parse().ok()).unwrap_or(0);
            if !self.connection_answered(name, call, message) {
                self.at_remote(name, |cx| cx.executor_response(call, message));
            }
            return;
        }
        if let Some(proxied) = Proxied::from_xml(message) {
            return self.program_said(name, effect, proxied);
        }
        if message.attr("lrmd_op") == Some(SbdState::ATTRIBUTE) {
            return self.watchdog_announced(name, message);
        }
        match Notify::from_xml(message) {
            Some(Notify::Executed(result)) => {
                if !self.remotes.get_mut(name).is_some_and(|remote| remote.agent.is_taken_over()) {
                    self.at_remote(name, |cx| cx.remote_operation_ended(*result));
                }
            }
            Some(Notify::NewClient) => self.another_controller(name),
            Some(Notify::Handled { .. }) | None => {}
        }
    }

    /// The other executors' part of the tick.
    pub fn remotes_tick(&mut self) {
        let due = self
            .remotes
            .known
            .values()
            .filter(|remote| remote.agent.next_timeout().is_some_and(|at| at <= self.now.instant));
        let due: Vec<Arc<str>> = due.map(|remote| Arc::clone(&remote.name)).collect();
        for name in due {
            self.connection_tick(&name);
        }
    }

    /// Takes in the next thing that the agents of connections have said; false if there is none.
    pub fn hear_connections(&mut self) -> bool {
        let Some(said) = self.remotes.said.pop_front() else { return false };
        match said {
            Said::Reply { call, reply } => self.executor_response(call, &reply.to_xml()),
            Said::Result(result) => self.operation_ended(*result),
        }
        true
    }

    fn log_remote(&mut self, level: Level, name: &str, text: &str) {
        self.log(level, format!("Pacemaker Remote node {name}: {text}"));
    }
}

/// What says something to a remote executor that has to answer.
fn request(on: EffectId, call: i32, message: Element) -> Effect {
    let message = message.with_attr("lrmd_remote_msg_id", call).with_attr("lrmd_remote_msg_type", "request");
    Effect::Say { on, number: call, wants_response: true, message }
}
