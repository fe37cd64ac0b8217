// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencers' surroundings: ordered messages, agents, and the power of the target.

use super::fencers::{Fencers, Meaning, Presence, Reaction, Stimulus};
use messages::core::EffectId;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

pub const TARGET: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Violation {
    FalseSuccess,
    LateAction,
    BrokenInvariant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Request(usize),
    Deliver,
    /// An agent switches the power, or reports that it has.
    Agent(usize),
    Timeout(usize),
    Fault(Fault),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    AgentFails(usize),
    /// A timer of this node expires while an agent runs.
    LateAnswer(usize),
    /// The node that is first choice as owner and as delegate loses power.
    FirstNodeLost,
    TargetReturns,
    /// Shortly before its reset, the target is back for a moment, which feeds its watchdog.
    TargetFlaps,
    /// The target's fencer hangs, or (below) is respawned. Its node and SBD run on.
    TargetHangs,
    TargetRespawns,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Client {
    Absent,
    Idle,
    Waiting { was_target_off: bool },
    Answered { is_ok: bool },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Delivery {
    Message { from: usize, to: Option<usize>, message: u64, meaning: Meaning },
    Membership(usize, Presence),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Agent {
    node: usize,
    effect: EffectId,
    device: String,
    action: String,
    has_acted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    /// `None` for a fencer that is dead, hung or cut off.
    fencers: [Option<u64>; 3],
    presence: [Presence; 3],
    clients: [Client; 3],
    queue: VecDeque<Delivery>,
    agents: Vec<Agent>,
    /// The delegate, owner and operation of each request to use a device, until that operation has ended.
    orders: BTreeSet<(usize, usize, u64)>,
    /// Whether the target may run resources.
    is_target_running: bool,
    /// Those of the target's two power supplies that are off.
    supplies_off: BTreeSet<String>,
    /// The time from a cut to the target's reset, and (below) the time on each other node's clock at which that is due.
    reset_after: Option<Duration>,
    reset_at: Option<[Duration; 2]>,
    pub is_switch_dead: bool,
    faults_left: u32,
    pub violations: BTreeSet<Violation>,
}

impl World {
    /// A settled cluster with clients on these nodes.
    pub fn new(fencers: &mut Fencers, requesters: [usize; 2], faults: u32) -> World {
        let mut world = World {
            fencers: [0, 1, 2].map(|node| Some(fencers.start(node, faults))),
            presence: [Presence::Active; 3],
            clients: [0, 1, 2]
                .map(|node| if requesters.contains(&node) { Client::Idle } else { Client::Absent }),
            queue: [Delivery::Membership(0, Presence::Active)].into(),
            agents: Vec::new(),
            orders: BTreeSet::new(),
            is_target_running: true,
            supplies_off: BTreeSet::new(),
            reset_after: None,
            reset_at: None,
            is_switch_dead: false,
            faults_left: faults,
            violations: BTreeSet::new(),
        };
        while !world.queue.is_empty() {
            world.deliver(fencers);
        }
        (0..3).for_each(|node| world.feed(fencers, node, Stimulus::Timeout));
        world
    }

    pub fn cut_off_target(&mut self, fencers: &mut Fencers, reset_after: Option<Duration>) {
        let clocks =
            [0, 1].map(|node| self.fencers[node].map_or(Duration::ZERO, |state| fencers.clock(state)));
        self.reset_after = reset_after;
        self.reset_at = reset_after.map(|after| clocks.map(|clock| clock + after));
        self.lose(TARGET, Presence::Lost);
        self.deliver(fencers);
    }

    pub fn has_succeeded(&self) -> bool {
        self.clients.contains(&Client::Answered { is_ok: true })
    }

    /// Whether a client waits although nothing more can happen.
    pub fn is_stuck(&self, fencers: &Fencers) -> bool {
        self.queue.is_empty()
            && self.agents.is_empty()
            && self.timers(fencers).next().is_none()
            && self.clients.iter().any(|client| matches!(client, Client::Waiting { .. }))
    }

    fn timers(&self, fencers: &Fencers) -> impl Iterator<Item = usize> {
        (0..3).filter(|node| self.fencers[*node].is_some_and(|state| fencers.has_timer(state)))
    }

    /// Messages are faster than agents and timers. Requests and the loss of a node may come between any two.
    pub fn steps(&self, fencers: &Fencers, steps: &mut Vec<Step>) {
        steps.extend((0..3).filter(|node| self.clients[*node] == Client::Idle).map(Step::Request));
        let mut faults = Vec::from_iter(self.fencers[0].map(|_| Fault::FirstNodeLost));
        if self.queue.is_empty() {
            steps.extend((0..self.agents.len()).map(Step::Agent));
            faults.extend(
                (0..self.agents.len()).filter(|at| !self.agents[*at].has_acted).map(Fault::AgentFails),
            );
            if self.agents.is_empty() {
                steps.extend(self.timers(fencers).map(Step::Timeout));
            } else {
                faults.extend(self.timers(fencers).map(Fault::LateAnswer));
            }
            faults.extend(
                (!self.is_target_running && self.supplies_off.len() < 2).then_some(Fault::TargetReturns),
            );
            faults.extend((self.is_switch_dead && self.reset_at.is_some()).then_some(Fault::TargetFlaps));
            faults.extend(self.fencers[TARGET].map(|_| Fault::TargetHangs));
            faults.extend((self.presence[TARGET] == Presence::Active).then_some(Fault::TargetRespawns));
        } else {
            steps.push(Step::Deliver);
        }
        steps.extend(faults.into_iter().filter(|_| self.faults_left > 0).map(Step::Fault));
    }

    pub fn step(&mut self, fencers: &mut Fencers, step: Step) {
        self.faults_left -= u32::from(matches!(step, Step::Fault(_)));
        match step {
            Step::Request(node) => {
                self.clients[node] = Client::Waiting { was_target_off: !self.is_target_running };
                self.feed(fencers, node, Stimulus::Request);
            }
            Step::Deliver => self.deliver(fencers),
            Step::Agent(at) if !self.agents[at].has_acted && !self.is_switch_dead => self.switch_power(at),
            Step::Agent(at) | Step::Fault(Fault::AgentFails(at)) => {
                let Agent { node, effect, has_acted, .. } = self.agents.remove(at);
                self.feed(fencers, node, Stimulus::Exited { effect, is_ok: has_acted });
            }
            Step::Timeout(node) | Step::Fault(Fault::LateAnswer(node)) => {
                self.feed(fencers, node, Stimulus::Timeout)
            }
            Step::Fault(Fault::FirstNodeLost) => self.lose(0, Presence::Lost),
            Step::Fault(Fault::TargetReturns) => {
                self.queue.push_back(Delivery::Membership(TARGET, Presence::Active))
            }
            Step::Fault(Fault::TargetFlaps) => {
                let pause = Stimulus::Pause(self.reset_after.unwrap_or_default() * 9 / 10);
                (0..TARGET).for_each(|node| self.feed(fencers, node, pause));
                if !self.is_target_running {
                    return;
                }
                self.queue.push_back(Delivery::Membership(TARGET, Presence::WithoutFencer));
                self.deliver(fencers);
                self.cut_off_target(fencers, self.reset_after);
            }
            Step::Fault(Fault::TargetHangs) => self.silence(TARGET),
            Step::Fault(Fault::TargetRespawns) => {
                self.lose(TARGET, Presence::WithoutFencer);
                self.queue.push_back(Delivery::Membership(TARGET, Presence::Active));
            }
        }
    }

    fn silence(&mut self, node: usize) {
        (self.fencers[node], self.clients[node]) = (None, Client::Absent);
        self.agents.retain(|agent| agent.node != node);
    }

    fn lose(&mut self, node: usize, presence: Presence) {
        self.silence(node);
        if self.presence[node] != presence {
            self.queue.push_back(Delivery::Membership(node, presence));
        }
    }

    fn switch_power(&mut self, at: usize) {
        let agent = &mut self.agents[at];
        agent.has_acted = true;
        if agent.action == "off" {
            self.supplies_off.insert(agent.device.clone());
        } else {
            self.supplies_off.remove(&agent.device);
        }
        if agent.device == "power" || self.supplies_off.len() == 2 {
            self.reset_target();
        }
    }

    fn reset_target(&mut self) {
        (self.is_target_running, self.reset_at) = (false, None);
        self.lose(TARGET, Presence::Lost);
        for client in &mut self.clients {
            if let Client::Waiting { was_target_off } = client {
                *was_target_off = true;
            }
        }
    }

    fn deliver(&mut self, fencers: &mut Fencers) {
        let (to, stimulus) = match self.queue.pop_front().unwrap() {
            Delivery::Message { from, to, message, meaning } => {
                match meaning {
                    Meaning::Order(operation) => self.orders.extend(to.map(|to| (to, from, operation))),
                    Meaning::Result(ended) => self.orders.retain(|(.., operation)| *operation != ended),
                    Meaning::Relay | Meaning::Other => {}
                }
                (to, Stimulus::Message { from, message })
            }
            Delivery::Membership(node, presence) => {
                self.presence[node] = presence;
                if node != TARGET {
                    self.orders.retain(|(_, owner, _)| *owner != node);
                } else if presence == Presence::Active {
                    (self.fencers[node], self.is_target_running) =
                        (Some(fencers.start(node, self.faults_left)), true);
                }
                (None, Stimulus::Membership(self.presence))
            }
        };
        for node in (0..3).filter(|node| to.is_none_or(|to| to == *node)) {
            self.feed(fencers, node, stimulus);
        }
    }

    fn feed(&mut self, fencers: &mut Fencers, node: usize, stimulus: Stimulus) {
        let Some(state) = self.fencers[node] else { return };
        let (state, reactions) = fencers.react(state, stimulus);
        self.fencers[node] = Some(state);
        if self.reset_at.is_some_and(|at| at.get(node).is_some_and(|at| fencers.clock(state) >= *at)) {
            self.reset_target();
        }
        for reaction in reactions {
            let violation = match reaction {
                Reaction::Send { to, message, meaning } => {
                    self.queue.push_back(Delivery::Message { from: node, to, message, meaning });
                    (meaning == Meaning::Relay && matches!(self.clients[node], Client::Answered { .. }))
                        .then_some(Violation::LateAction)
                }
                Reaction::Run { effect, device, action } => {
                    self.agents.push(Agent { node, effect, device, action, has_acted: false });
                    self.agents.sort();
                    self.orders
                        .iter()
                        .all(|(delegate, ..)| *delegate != node)
                        .then_some(Violation::LateAction)
                }
                Reaction::Reply { is_ok } => {
                    let before = std::mem::replace(&mut self.clients[node], Client::Answered { is_ok });
                    (is_ok && before != Client::Waiting { was_target_off: true })
                        .then_some(Violation::FalseSuccess)
                }
                Reaction::Reset => return self.reset_target(),
                Reaction::BrokenInvariant => Some(Violation::BrokenInvariant),
            };
            self.violations.extend(violation);
        }
    }
}
