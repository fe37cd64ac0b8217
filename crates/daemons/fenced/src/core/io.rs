// SPDX-License-Identifier: GPL-2.0-or-later
//! The I/O that the components share: the time, the timers, the clients and the queue of outputs.

use super::Effect;
use super::clients::Clients;
use super::nodes::NO_NODE_NAME;
use super::timers::{Timer, Timers};
use messages::core::{ClientId, EffectId, Level, Output};
use messages::fencer::FenceNotice;
use messages::ids::Ids;
use model::Now;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

/// The sender of a request, and recipient of its reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ReplyTo {
    Client(ClientId),
    /// The fencer of a node, by the node's name.
    Peer(String),
}

/// The purpose of a pending effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Job(u64),
    Describe(String),
    Sbd,
    Watchdog,
    Timeouts,
}

#[derive(Clone, Debug)]
pub(super) struct Io {
    /// The time of the current input.
    pub now: Now,
    pub timers: Timers,
    pub clients: Clients,
    ids: Ids,
    effects: BTreeMap<EffectId, Purpose>,
    /// Numbers jobs, searches and effects.
    counter: u64,
    broadcasts: u64,
    outputs: VecDeque<Output<Effect>>,
}

impl Io {
    pub fn new(now: Now) -> Io {
        Io {
            now,
            timers: Timers::default(),
            clients: Clients::default(),
            ids: Ids::new("fenced", NO_NODE_NAME),
            effects: BTreeMap::new(),
            counter: 0,
            broadcasts: 0,
            outputs: VecDeque::new(),
        }
    }

    /// Makes further IDs unique in the cluster.
    pub fn joined_as(&mut self, node: &str) {
        self.ids = Ids::new("fenced", node);
    }

    pub fn next_id(&mut self) -> String {
        self.ids.next(self.now.wall)
    }

    pub fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    pub fn push(&mut self, output: Output<Effect>) {
        self.outputs.push_back(output);
    }

    pub fn pop(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    pub fn log(&mut self, level: Level, text: String) {
        self.push(Output::Log { level, text });
    }

    pub fn set_timer(&mut self, timer: Timer, after: Duration) {
        self.timers.set(timer, self.now.instant, after);
    }

    pub fn start_effect(&mut self, purpose: Purpose, effect: Effect) {
        let id = EffectId(self.next_number());
        self.effects.insert(id, purpose);
        self.push(Output::Effect { id, effect });
    }

    /// Kills a job's agent.
    pub fn kill(&mut self, job: u64) {
        let run = self.effects.iter().find(|(_, purpose)| **purpose == Purpose::Job(job));
        if let Some((&run, _)) = run {
            let id = EffectId(self.next_number());
            self.push(Output::Effect { id, effect: Effect::Kill(run) });
        }
    }

    pub fn end_effect(&mut self, id: EffectId) -> Option<Purpose> {
        self.effects.remove(&id)
    }

    pub fn has_effect(&self, purpose: &Purpose) -> bool {
        self.effects.values().any(|pending| pending == purpose)
    }

    /// Sends a message to one peer, or to all fencers including this one.
    pub fn send(&mut self, to: Option<&str>, message: Element) {
        self.push(Output::Send { to: to.map(Arc::from), message });
    }

    pub fn broadcast_result(&mut self, notice: &FenceNotice, merged: bool) {
        self.broadcasts += 1;
        self.send(None, notice.to_broadcast(self.broadcasts, merged));
    }

    /// Broadcasts the result of an operation whose devices are still at work (rule F11).
    pub fn broadcast_overtaken(&mut self, notice: &FenceNotice) {
        self.broadcasts += 1;
        self.send(None, notice.to_broadcast(self.broadcasts, false).with_attr(FenceNotice::OVERTAKEN, true));
    }
}
