// SPDX-License-Identifier: GPL-2.0-or-later
//! Explores every interleaving of three nodes' elections, under a limited number of faults (`SYSTOLE_MODEL_FAULTS`).
//!
//! As with Corosync, the nodes of a partition receive its messages and membership changes in one order, each at its
//! own pace. Every step consumes a message, a timer or a fault, and rounds are bounded, so every run comes to rest;
//! a property of all states at rest therefore holds eventually.

mod node;
mod pacemaker;

use election::ElectionState;
use model::{Instant, Now};
use node::{Delivery, Hashed, Leader, Members, Node, Sent};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const ONE_WINNER: &str =
    "at rest, each partition with an eligible node has one winner, whose loss would be noticed";
const NO_MUTUAL_LOSS: &str = "at rest, no two eligible nodes have lost to each other";

/// More rounds of one process than this count as an election storm.
const ROUNDS_MAX: u8 = 16;

/// A node after a step, and the messages that it has sent.
type Outcome = (Arc<Hashed<Node>>, Vec<Sent>);

/// Outcomes by node state, delivery and time. Nodes are deterministic, and most states of the cluster share theirs
/// with others.
type Cache = Mutex<BTreeMap<(u64, u64, Instant), Arc<Outcome>>>;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Deliver(usize),
    /// The node's election times out: it is due already, or nothing else can happen.
    Timeout(usize),
    /// Optional repairs, which cost no fault.
    Merge,
    Eligible(usize),
    Fault(Fault),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Crash(usize),
    /// The node crashes, and a new process joins.
    Restart(usize),
    Isolate(usize),
    Ineligible(usize),
    /// The owner calls an election for a reason of its own, as controllers do.
    Call(usize),
    /// Enough time passes to end the dampening.
    Lag,
    /// Enough time passes for ages to be read again, and this node has become the oldest.
    Age(usize),
    /// Messages are so late that the node's election times out.
    EarlyTimeout(usize),
}

#[derive(Clone, Debug, PartialEq, Hash)]
struct Cluster {
    /// `None` after a crash.
    nodes: [Option<Arc<Hashed<Node>>>; 3],
    inboxes: [Vec<Delivery>; 3],
    /// Nodes with equal numbers are connected.
    partitions: [usize; 3],
    now: Instant,
    faults_left: u8,
}

impl Cluster {
    /// Three nodes that have just started; `a` is the oldest.
    fn cold(pacemaker: Option<usize>, faults_left: u8) -> Cluster {
        let node = |index| Node::new(index, pacemaker == Some(index), Duration::from_secs(3 - index as u64));
        let mut cluster = Cluster {
            nodes: [0, 1, 2].map(|index| Some(Hashed::new(node(index)))),
            inboxes: Default::default(),
            partitions: [0; 3],
            now: Instant::default(),
            faults_left,
        };
        (0..3).for_each(|index| cluster.inboxes[index].push(Delivery::Membership([true; 3])));
        cluster
    }

    /// The same nodes, right after their first election.
    fn settled(pacemaker: Option<usize>, faults_left: u8) -> Cluster {
        let mut cluster = Cluster::cold(pacemaker, faults_left);
        while let Some(index) = (0..3).find(|index| !cluster.inboxes[*index].is_empty()) {
            cluster.step(Step::Deliver(index), &Cache::default());
        }
        cluster
    }

    fn node(&self, index: usize) -> Option<&Node> {
        self.nodes[index].as_ref().map(|node| &node.0)
    }

    fn live(&self) -> impl Iterator<Item = (usize, &Node)> {
        (0..3).filter_map(|index| Some((index, self.node(index)?)))
    }

    fn members(&self, of: usize) -> Members {
        [0, 1, 2].map(|index| self.nodes[index].is_some() && self.partitions[index] == self.partitions[of])
    }

    fn is_drained(&self) -> bool {
        self.inboxes.iter().all(Vec::is_empty)
    }

    fn is_at_rest(&self) -> bool {
        self.is_drained() && self.live().all(|(_, node)| node.next_timeout().is_none())
    }

    fn now_at(&self, node: &Node) -> Now {
        Now { instant: self.now, cpu: node.cpu, ..Now::default() }
    }

    fn run(&mut self, index: usize, act: impl FnOnce(&mut Node, Now) -> Vec<Sent>) {
        let mut node = self.node(index).unwrap().clone();
        let now = self.now_at(&node);
        let sent = act(&mut node, now);
        self.commit(index, &(Hashed::new(node), sent));
    }

    fn commit(&mut self, index: usize, (node, sent): &Outcome) {
        for (to, delivery) in sent {
            let members = self.members(index);
            for peer in (0..3).filter(|peer| members[*peer] && to.is_none_or(|to| to == *peer)) {
                self.inboxes[peer].push(delivery.clone());
            }
        }
        self.nodes[index] = Some(Arc::clone(node));
    }

    /// Returns the outcome of a node's next delivery, or `None` if its inbox is empty.
    fn next_delivery(&self, index: usize, cache: &Cache) -> Option<Arc<Outcome>> {
        let (delivery, node) = (self.inboxes[index].first()?, self.nodes[index].as_ref()?);
        let mut cache = cache.lock().unwrap();
        let outcome = cache.entry((node.hash_value(), delivery.key(), self.now)).or_insert_with(|| {
            let mut next = node.0.clone();
            let sent = next.deliver(self.now_at(&node.0), delivery);
            Arc::new((Hashed::new(next), sent))
        });
        Some(Arc::clone(outcome))
    }

    /// A partial-order reduction. After the last fault, a delivery that sends nothing commutes with every other
    /// step, unless the same node can also time out or become eligible. Such deliveries are made at once, which
    /// leaves the states at rest the same.
    fn deliver_silent(&mut self, cache: &Cache) {
        for index in 0..3 {
            while !self.inboxes[index].is_empty()
                && let Some(node) = self.node(index)
                && !node.is_ineligible
                && node.next_timeout().is_none_or(|at| at > self.now)
                && let Some(outcome) = self.next_delivery(index, cache).filter(|outcome| outcome.1.is_empty())
            {
                self.inboxes[index].remove(0);
                self.commit(index, &outcome);
            }
        }
    }

    /// Applies a change, and delivers a new membership to each node that it affects.
    fn reconfigure(&mut self, change: impl FnOnce(&mut Cluster)) {
        let before = [0, 1, 2].map(|index| self.members(index));
        change(self);
        for (index, before) in before.into_iter().enumerate() {
            let members = self.members(index);
            if members[index] && members != before {
                self.inboxes[index].push(Delivery::Membership(members));
            }
        }
    }

    fn time_out(&mut self, index: usize) {
        self.now = self.now.max(self.node(index).unwrap().next_timeout().unwrap());
        self.run(index, Node::tick);
    }

    fn step(&mut self, step: Step, cache: &Cache) {
        match step {
            Step::Deliver(index) => {
                let outcome = self.next_delivery(index, cache).unwrap();
                self.inboxes[index].remove(0);
                self.commit(index, &outcome);
            }
            Step::Timeout(index) => self.time_out(index),
            Step::Merge => self.reconfigure(|cluster| cluster.partitions = [0; 3]),
            Step::Eligible(index) => self.run(index, |node, now| node.set_ineligible(now, false)),
            Step::Fault(fault) => {
                self.faults_left -= 1;
                self.inject(fault);
            }
        }
    }

    fn inject(&mut self, fault: Fault) {
        match fault {
            Fault::Crash(index) => {
                self.inboxes[index].clear();
                self.reconfigure(|cluster| cluster.nodes[index] = None);
            }
            Fault::Restart(index) => {
                let node = Node::new(index, self.node(index).unwrap().is_pacemaker(), Duration::ZERO);
                self.inject(Fault::Crash(index));
                self.reconfigure(|cluster| cluster.nodes[index] = Some(Hashed::new(node)));
            }
            Fault::Isolate(index) => self.reconfigure(|cluster| cluster.partitions[index] = index + 1),
            Fault::Ineligible(index) => self.run(index, |node, now| node.set_ineligible(now, true)),
            Fault::Call(index) => self.run(index, Node::call),
            Fault::Lag => self.now = self.now + Duration::from_secs(3),
            Fault::Age(index) => {
                self.now = self.now + Duration::from_secs(21);
                let oldest = self.live().map(|(_, node)| node.cpu).max().unwrap();
                self.run(index, |node, _| {
                    node.cpu = oldest + Duration::from_secs(1);
                    Vec::new()
                });
            }
            Fault::EarlyTimeout(index) => self.time_out(index),
        }
    }

    fn has_one_winner(&self, in_partition_of: usize) -> bool {
        let members = self.members(in_partition_of);
        let nodes = || self.live().filter(|(index, _)| members[*index]);
        let mut winners = nodes().filter(|(_, node)| node.state() == ElectionState::Won);
        match (winners.next(), winners.next()) {
            (Some((winner, node)), None) => {
                // After two nodes have won by timeout, the loser's announcement can arrive last. Whichever of the
                // two then leaves, a node that relies on it calls an election (rule E5).
                let knows_winner = |node: &Node| node.leader == Leader::Confirmed(winner);
                let follows_informed_peer = |node: &Node| {
                    nodes().any(|(index, peer)| node.leader == Leader::Confirmed(index) && knows_winner(peer))
                };
                !node.is_ineligible && nodes().all(|(_, node)| follows_informed_peer(node))
            }
            // A dampened Pacemaker node concedes even to an ineligible one, whose owner has to call again later.
            (None, _) => {
                nodes().any(|(_, node)| node.is_ineligible)
                    && nodes().all(|(_, node)| node.is_ineligible || node.is_pacemaker())
            }
            (Some(_), Some(_)) => false,
        }
    }

    fn has_mutual_loss(&self) -> bool {
        let lost_to = |index: usize| match self.node(index).filter(|node| !node.is_ineligible)?.leader {
            Leader::Presumed(peer) if peer != index => Some(peer),
            _ => None,
        };
        (0..3).any(|index| lost_to(index).and_then(lost_to) == Some(index))
    }
}

struct Elections {
    faults: u8,
    /// The node that runs Pacemaker.
    pacemaker: Option<usize>,
    cache: Cache,
}

impl Model for Elections {
    type State = Cluster;
    type Action = Step;

    /// A cold start counts as one fault.
    fn init_states(&self) -> Vec<Cluster> {
        vec![Cluster::settled(self.pacemaker, self.faults), Cluster::cold(self.pacemaker, self.faults - 1)]
    }

    fn actions(&self, cluster: &Cluster, steps: &mut Vec<Step>) {
        let next_timeout = cluster.live().filter_map(|(_, node)| node.next_timeout()).min();
        steps.extend((cluster.faults_left > 0).then_some(Step::Fault(Fault::Lag)));
        for (index, node) in cluster.live() {
            steps.extend((!cluster.inboxes[index].is_empty()).then_some(Step::Deliver(index)));
            steps.extend(node.is_ineligible.then_some(Step::Eligible(index)));
            let timeout = node.next_timeout();
            let is_due = timeout
                .is_some_and(|at| at <= cluster.now || cluster.is_drained() && timeout == next_timeout);
            steps.extend(is_due.then_some(Step::Timeout(index)));
            if cluster.faults_left == 0 {
                continue;
            }
            let mut faults =
                vec![Fault::Crash(index), Fault::Restart(index), Fault::Isolate(index), Fault::Age(index)];
            faults.extend((timeout.is_some() && !is_due).then_some(Fault::EarlyTimeout(index)));
            // An owner votes only once it knows the members.
            if node.rounds > 0 {
                faults.push(Fault::Call(index));
                faults.extend(
                    (!node.is_ineligible && !node.is_pacemaker()).then_some(Fault::Ineligible(index)),
                );
            }
            steps.extend(faults.into_iter().map(Step::Fault));
        }
        steps.extend((cluster.partitions != [0; 3]).then_some(Step::Merge));
    }

    fn next_state(&self, cluster: &Cluster, step: Step) -> Option<Cluster> {
        let mut next = cluster.clone();
        next.step(step, &self.cache);
        if next.faults_left == 0 {
            next.deliver_silent(&self.cache);
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Elections>> {
        vec![
            Property::always(ONE_WINNER, |_, cluster: &Cluster| {
                !cluster.is_at_rest() || cluster.live().all(|(index, _)| cluster.has_one_winner(index))
            }),
            Property::always(NO_MUTUAL_LOSS, |_, cluster: &Cluster| {
                !cluster.is_at_rest() || !cluster.has_mutual_loss()
            }),
            Property::always("elections end", |_, cluster: &Cluster| {
                cluster.live().all(|(_, node)| node.rounds <= ROUNDS_MAX)
            }),
            Property::always("the invariants hold", |_, cluster: &Cluster| {
                cluster.live().all(|(_, node)| node.invariants.is_ok())
            }),
        ]
    }
}

/// Explores the model completely, or up to the discoveries in `finish`. Returns the counterexamples.
fn check(
    title: &str,
    faults: u8,
    pacemaker: Option<usize>,
    finish: HasDiscoveries,
) -> Vec<(&'static str, Vec<Step>)> {
    let (model, started) =
        (Elections { faults, pacemaker, cache: Cache::default() }, std::time::Instant::now());
    let checker = model.checker().finish_when(finish).spawn_dfs().join();
    let (states, seconds) = (checker.unique_state_count(), started.elapsed().as_secs_f32());
    println!("election, {title}, {faults} faults: {states} states in {seconds:.1} s");
    checker.discoveries().into_iter().map(|(name, path)| (name, path.into_actions())).collect()
}

#[test]
fn every_partition_elects_one_winner() {
    let faults = std::env::var("SYSTOLE_MODEL_FAULTS").map_or(1, |text| text.parse().unwrap());
    assert!(faults > 0, "SYSTOLE_MODEL_FAULTS must be at least 1");
    for pacemaker in [None, Some(0), Some(1), Some(2)].into_iter().take(if crate::IS_SAMPLE { 1 } else { 4 })
    {
        let title = pacemaker.map_or("Systole only".into(), |index| format!("Pacemaker on node {index}"));
        assert_eq!(check(&title, faults, pacemaker, HasDiscoveries::AnyFailures), []);
    }
}

#[cfg(feature = "flaws")]
#[test]
fn a_mutant_lets_two_nodes_lose_to_each_other() {
    crate::with_mutants(|| {
        model::flaw::put_back(Some(model::Flaw::MutualLoss));
        let found = check("mutant mutual-loss", 2, None, HasDiscoveries::AnyOf([NO_MUTUAL_LOSS].into()));
        model::flaw::put_back(None);
        let (_, steps) = found.iter().find(|(name, _)| *name == NO_MUTUAL_LOSS).unwrap();
        println!("counterexample: {steps:?}");
    });
}
