// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks, while the faults last, that a side which could serve does so: as it would with a majority or a quorum device.

use super::{Run, is_in_maintenance};
use crate::checks::{Kind, Violation};
use crate::fault::{Fault, WitnessFault};
use crate::machines::{Fact, What};
use crate::topology::Feature;
use messages::core::Service;
use std::collections::BTreeSet;
use std::time::Duration;

/// The least time for which the faults last. It covers the wait for a watchdog, after which a second copy would start.
const OBSERVATION: Duration = Duration::from_secs(80);
const LOOK_EVERY: Duration = Duration::from_secs(10);
/// The time in which the arbiters agree after a change of the witness, or of both nodes' ways to it (rules W4 and W6).
const AGREEMENT: Duration = Duration::from_secs(30);

/// What the plan has done so far, beyond the state of the machines.
#[derive(Default)]
pub(super) struct Circumstances {
    /// The nodes that were told to stop, and not to start again.
    leaving: BTreeSet<String>,
    without_witness: BTreeSet<String>,
    /// The time until which both nodes may do without the witness, and (below) whether the last `await-service` began before that.
    lacks_witness_until: Duration,
    has_lacked_witness: bool,
}

impl Circumstances {
    pub fn note(&mut self, now: Duration, fault: &Fault) {
        match fault {
            Fault::Stop(node) | Fault::RemoveNode(node) => _ = self.leaving.insert(node.clone()),
            Fault::Start(node) | Fault::AddNode(node) => _ = self.leaving.remove(node),
            Fault::Witness(WitnessFault::Away(nodes)) => {
                self.without_witness.extend(nodes.iter().cloned());
                if self.without_witness.len() > 1 {
                    self.lacks_witness_until = Duration::MAX;
                }
            }
            Fault::Witness(WitnessFault::Slow(_) | WitnessFault::KillArbiter(_)) => {}
            // The nodes set up a record together.
            Fault::Witness(_) if self.without_witness.is_empty() => {
                self.lacks_witness_until = now + AGREEMENT
            }
            Fault::Witness(_) => self.lacks_witness_until = Duration::MAX,
            Fault::Mend => {
                self.without_witness.clear();
                self.lacks_witness_until = self.lacks_witness_until.min(now + AGREEMENT);
            }
            Fault::AwaitService(_) => self.has_lacked_witness = now < self.lacks_witness_until,
            _ => {}
        }
    }
}

/// A state in which the manual says that a side waits, or stops.
struct Trade {
    /// The rule that states it.
    rule: &'static str,
    applies: fn(&Run, &[String]) -> bool,
}

const TRADES: [Trade; 5] = [
    // Nothing is recovered in maintenance, or while the cluster is disarmed.
    Trade { rule: "N1", applies: |run, _| is_in_maintenance(&run.world) },
    // The watchdog of a node that may have resources is no evidence unless it was announced as armed.
    Trade {
        rule: "F4",
        applies: |run, side| {
            let physics = &run.world.physics;
            run.lost(side).any(|lost| {
                !run.has_switch(lost) && side.iter().any(|node| physics.knows_unarmed(node, lost))
            })
        },
    },
    // Without the witness, only a device can fence, and only a node that has run throughout has quorum.
    Trade { rule: "W4", applies: |run, side| side.len() == 1 && run.circumstances.has_lacked_witness },
    // The other node has gone on alone, and may have newer data.
    Trade {
        rule: "W3",
        applies: |run, side| run.world.witness_holder().is_some_and(|holder| !side.contains(&holder)),
    },
    // The same after this node's clean stop, or if its disk may lack that.
    Trade {
        rule: "W2",
        applies: |run, side| matches!(side, [node] if run.world.physics.pacts.get(node).is_some_and(has_conceded)),
    },
];

fn has_conceded(pact: &arbiter::core::Pact) -> bool {
    pact.bound == arbiter::core::Concession::Yield || pact.granted < pact.bound
}

impl Run {
    /// Lets the faults last, until the services run or `bound` has passed.
    pub(super) fn await_service(&mut self, bound: Duration) {
        let (began, known) = (self.clock(), self.world.physics.facts().len());
        let spared = self.only_side().filter(|side| self.trade(side).is_none() && self.has_quorum(side));
        self.pass_to(began + OBSERVATION);
        while let Some(text) = self.outage() {
            if self.clock() >= began + bound || self.world.storm().is_some() {
                return self.report(format!("{text}, {bound:?} after the fault"));
            }
            self.pass_to(self.clock() + LOOK_EVERY);
        }
        let Some(spared) = spared.filter(|side| self.trade(side).is_none()) else { return };
        let is_harm =
            |fact: &&Fact| spared.contains(&fact.node) && matches!(fact.what, What::Dead | What::Outvoted);
        if let Some(Fact { node, what, at }) = self.world.physics.facts().iter().skip(known).find(is_harm) {
            self.report(format!("{node} could have gone on, but is {what:?} after {:.3?}", at.elapsed()));
        }
    }

    fn report(&mut self, text: String) {
        self.stalled.push(Violation { kind: Kind::Liveness, check: "serves if it can", text });
    }

    /// Describes a service that runs on no side which could serve, unless a trade explains that.
    fn outage(&mut self) -> Option<String> {
        let sides = self.sides();
        if let Some(rule) = sides.iter().find_map(|side| self.trade(side)) {
            self.world.note("--", format_args!("rule {rule} allows an outage"));
            return None;
        }
        // A node that was fenced during its stop is back, and may serve too.
        let is_with_side = |node: &str| {
            self.is_whole(node) && sides.iter().flatten().any(|it| self.world.can_hear(it, node))
        };
        let is_served =
            |resource: &str| self.world.physics.runs_on(resource).iter().any(|node| is_with_side(node));
        let mut services = self.workload.wanted.iter().filter(|(_, allowed)| allowed.copies == 1);
        let (resource, _) = services.find(|(resource, _)| !sides.is_empty() && !is_served(resource))?;
        Some(format!("{resource} does not run although {sides:?} could serve"))
    }

    fn trade(&self, side: &[String]) -> Option<&'static str> {
        TRADES.iter().find(|trade| (trade.applies)(self, side)).map(|trade| trade.rule)
    }

    /// Returns the groups of sound nodes that have the votes, and a way to fence all others.
    fn sides(&self) -> Vec<Vec<String>> {
        let world = &self.world;
        let is_sound = |node: &&String| {
            self.is_whole(node) && world.is_listed(node) && !self.circumstances.leaving.contains(*node)
        };
        let sound = Vec::from_iter(self.names.iter().filter(is_sound));
        let side_of = |node: &&String| {
            sound.iter().filter(|other| world.can_hear(node, other)).map(|it| (*it).clone()).collect()
        };
        let mut sides: Vec<Vec<String>> = sound.iter().map(side_of).collect();
        sides.sort();
        sides.dedup();
        sides.retain(|side| self.has_votes(side) && self.lost(side).all(|node| self.can_fence(side, node)));
        sides
    }

    /// Returns the side that has to go on, if no other node could take the witness or the quorum device from it.
    fn only_side(&self) -> Option<Vec<String>> {
        let [side] = <[_; 1]>::try_from(self.sides()).ok()?;
        let has_rival = self.world.physics.topology.has_small_quorums()
            && self
                .lost(&side)
                .any(|node| self.world.physics.has_power(node) && !self.world.is_sbd_hung(node));
        (!has_rival).then_some(side)
    }

    fn lost<'a>(&'a self, side: &'a [String]) -> impl Iterator<Item = &'a String> {
        self.names.iter().filter(|node| !side.contains(node) && self.world.is_listed(node))
    }

    fn has_votes(&self, side: &[String]) -> bool {
        let (topology, lost) = (&self.world.physics.topology, self.lost(side).count());
        let wins_tie = topology.has(Feature::QuorumDevice)
            && self.lost(side).all(|node| !self.world.runs_corosync(node))
            || topology.has(Feature::Witness) && side.iter().all(|node| self.world.reaches_witness(node));
        side.len() > lost || side.len() == lost && wins_tie
    }

    /// Whether each node's controller knows that it has quorum.
    fn has_quorum(&self, side: &[String]) -> bool {
        side.iter().all(|node| {
            let mut facts = self.world.physics.facts().iter().rev().filter(|fact| fact.node == *node);
            let last = facts.find(|fact| matches!(fact.what, What::Quorate | What::Outvoted | What::Booted));
            last.is_some_and(|fact| fact.what == What::Quorate)
        })
    }

    fn has_switch(&self, node: &str) -> bool {
        let physics = &self.world.physics;
        let is_configured = !physics.topology.has_sbd() || physics.topology.has(Feature::Levels);
        is_configured && physics.stuck.get(node).is_none_or(|failures| *failures == 0)
    }

    fn can_fence(&self, side: &[String], node: &str) -> bool {
        // A machine on which only the daemons are stopped needs no fencing, unless it was cut off before it could say so.
        let has_left = self.circumstances.leaving.contains(node) && !self.world.runs(node, Service::Controld);
        self.has_switch(node)
            || self.world.physics.topology.has_sbd()
            || has_left
                && self.world.physics.has_power(node)
                && side.iter().all(|it| self.world.can_hear(it, node))
    }
}
