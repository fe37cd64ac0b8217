// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates what happens to machines over the years: they are halted and lose power, start in any order, and return with
//! other disks. Each story begins in a whole cluster, because random faults would rarely add up to one.

use super::Planner;
use crate::fault::{Fault, Foreign};
use crate::scenario::Moment;
use crate::topology::{Feature, Topology};
use crate::workload::UNIT;
use messages::core::Service;
use rng::Rng;
use std::time::Duration;

/// The ways in which a cluster gets its quorum.
const QUORUMS: [&[Feature]; 7] = [
    &[],
    &[],
    &[Feature::TwoNode],
    &[Feature::QuorumDevice],
    &[Feature::TieBreaker],
    &[Feature::LastManStanding],
    &[Feature::Votes],
];

/// The time in which a repaired cluster becomes whole, including a fencing and a reboot.
const REST: Duration = Duration::from_secs(70);

/// The time after which the check `explained` no longer takes the cluster's start for a cause. Later stories follow too
/// closely for that check.
const QUIET: Duration = Duration::from_secs(150);

pub(super) fn topology(rng: &mut Rng) -> Topology {
    let quorum = rng.pick(&QUORUMS).copied().unwrap_or_default().iter().copied();
    quorum.chain([Feature::Life]).chain((!rng.one_in(3)).then_some(Feature::Tickets)).collect()
}

/// A plan in the making.
struct Story<'a> {
    planner: &'a mut Planner,
    topology: &'a Topology,
    plan: Vec<Moment>,
    at: Duration,
}

impl Planner {
    /// Returns a plan of `count` faults, including repairs.
    pub(super) fn life(&mut self, topology: &Topology, count: usize) -> Vec<Moment> {
        // Only where nothing else changes the configuration can a run be compared with Pacemaker's rule in full.
        let has_moves = self.rng.one_in(4);
        let mut story = Story { planner: self, topology, plan: Vec::new(), at: Duration::ZERO };
        story.repair();
        story.at += QUIET;
        while story.plan.len() < count {
            match story.planner.rng.roll(8) {
                0 => story.newcomer(),
                1 | 2 => story.minority(),
                3..=5 if has_moves => story.late_start(),
                _ => story.relay(),
            }
            story.repair();
        }
        story.plan.truncate(count);
        story.plan
    }
}

impl Story<'_> {
    fn add(&mut self, pause_max_s: u64, fault: Fault) {
        self.at += self.planner.seconds(pause_max_s);
        self.plan.push(Moment { at: self.at, fault });
    }

    fn wait(&mut self, most_s: u64) {
        self.at += self.planner.seconds(most_s);
    }

    fn one_in(&mut self, chances: u64) -> bool {
        self.planner.rng.one_in(chances)
    }

    fn up(&self) -> Vec<String> {
        self.planner.nodes.iter().filter(|node| !self.planner.off.contains(*node)).cloned().collect()
    }

    fn shuffled(&mut self, mut nodes: Vec<String>) -> Vec<String> {
        nodes.sort_by_cached_key(|_| self.planner.rng.roll(1 << 32));
        nodes
    }

    fn repair(&mut self) {
        self.add(20, Fault::Mend);
        self.add(1, Fault::Heal);
        self.start(self.planner.off.iter().cloned().collect(), 15);
        self.at += REST;
        if self.topology.has(Feature::Tickets) {
            self.add(1, Fault::Ticket(true));
        }
    }

    fn start(&mut self, nodes: Vec<String>, pause_max_s: u64) {
        for node in self.shuffled(nodes) {
            self.planner.off.remove(&node);
            self.add(pause_max_s, Fault::Start(node));
        }
    }

    /// Takes machines down in turn. A clean stop is followed by a loss of power, except where Corosync is left running.
    fn turn_off(&mut self, nodes: Vec<String>) {
        let (is_clean, pause_max_s) = (!self.one_in(3), if self.one_in(2) { 1 } else { 25 });
        for node in self.shuffled(nodes) {
            self.planner.off.insert(node.clone());
            if is_clean {
                self.add(pause_max_s, Fault::Stop(node.clone()));
                self.at += Duration::from_secs(8);
            }
            if !is_clean || !self.one_in(8) {
                self.add(pause_max_s, Fault::Crash(node));
            }
        }
    }

    /// Has up to `most` changes made on one of these nodes.
    fn change(&mut self, nodes: &[String], most: u64) {
        let Some(node) = self.planner.rng.pick(nodes).cloned() else { return };
        for _ in 0..self.planner.rng.roll(most + 1) {
            self.add(4, Fault::Change(node.clone()));
        }
    }

    /// Some nodes go on without the others, and are turned off too. Any others then start first.
    fn relay(&mut self) {
        let marked = self.planner.node();
        let disk = self.planner.rng.roll(4);
        if disk == 0 {
            self.add(1, Fault::Snapshot(marked.clone()));
        }
        let absent = self.planner.some_nodes();
        self.turn_off(absent);
        self.wait(30);
        self.change(&self.up(), 5);
        self.turn_off(self.up());
        match disk {
            0 => self.add(5, Fault::Restore(marked)),
            1 => self.add(5, Fault::BlankDisk(marked)),
            _ => {}
        }
        if self.topology.has(Feature::Votes) {
            let (node, votes) = (self.planner.node(), self.planner.below(6).unwrap_or(1));
            self.add(5, Fault::Votes(node, votes.max(1)));
        }
        let first = self.planner.some_nodes();
        self.start(first, 5);
        self.wait(20);
        self.change(&self.up(), 2);
    }

    /// A machine of another cluster takes a node's place, while the others run or start.
    fn newcomer(&mut self) {
        let (node, is_cold) = (self.planner.node(), self.one_in(3));
        self.change(&self.up(), 3);
        self.turn_off(if is_cold { self.up() } else { vec![node.clone()] });
        let epoch = if self.one_in(2) { 2 } else { 500 };
        let foreign = Foreign { epoch, has_lineage: !self.one_in(3) };
        self.planner.off.remove(&node);
        // Alone and with quorum, the newcomer would be the running cluster.
        if self.topology.has_small_quorums() || self.one_in(2) {
            self.start(self.planner.off.iter().cloned().collect(), 2);
        }
        self.add(1, Fault::Replace(node, foreign));
    }

    /// Some nodes are cut off, cannot be fenced, and are written to.
    fn minority(&mut self) {
        let apart = if self.one_in(2) { vec![self.planner.node()] } else { self.planner.some_nodes() };
        let others: Vec<String> = self.up().into_iter().filter(|node| !apart.contains(node)).collect();
        for node in self.up() {
            self.add(0, Fault::Stuck(node, 50));
        }
        self.add(5, Fault::Split(apart.clone()));
        self.wait(20);
        self.change(&apart, 4);
        if self.one_in(2) {
            self.change(&others, 2);
        }
        if self.topology.has(Feature::Tickets) {
            self.add(10, Fault::Ticket(false));
        }
        self.wait(20);
        self.add(5, Fault::Heal);
    }

    /// The executor dies while a unit's start is queued, and the unit is then wanted elsewhere.
    fn late_start(&mut self) {
        let [first, second] = [self.planner.node(), self.planner.node()];
        let delay = self.planner.seconds(30);
        self.add(1, Fault::QueuedStart(UNIT.to_owned(), delay));
        self.add(1, Fault::Place(UNIT.to_owned(), first.clone(), true));
        self.add(6, Fault::Place(UNIT.to_owned(), second, true));
        self.add(2, Fault::Kill(Service::Execd, first, Duration::ZERO));
        self.add(60, Fault::Clear(UNIT.to_owned()));
    }
}
