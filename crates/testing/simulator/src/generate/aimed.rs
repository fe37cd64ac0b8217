// SPDX-License-Identifier: GPL-2.0-or-later
//! Aims one fault at a change. The change runs once without a fault, which shows its steps; a plan then strikes after one of them.

use super::Planner;
use crate::fault::{Fault, Part, WitnessFault};
use crate::scenario::{Moment, Scenario};
use crate::topology::{Feature, Topology};
use crate::workload::Workload;
use messages::core::Service;
use rng::Rng;
use std::time::Duration;

/// The set-ups, with their numbers of nodes.
const SET_UPS: [(&[Feature], usize); 10] = [
    (&[Feature::Watchdog], 3),
    (&[Feature::Watchdog, Feature::Migration], 3),
    (&[Feature::Watchdog, Feature::Lease, Feature::Levels], 3),
    (&[Feature::Watchdog, Feature::NodeList], 4),
    (&[Feature::Watchdog, Feature::QuorumDevice], 2),
    (&[Feature::SbdDisk], 3),
    (&[Feature::Witness], 2),
    (&[Feature::Witness, Feature::Watchdog], 2),
    (&[Feature::Witness, Feature::Watchdog, Feature::Levels], 2),
    (&[Feature::Witness, Feature::Watchdog, Feature::Lease, Feature::Levels], 2),
];

/// Enough for a stop, a fencing by watchdog, or for the arbiters to agree.
const SETTLING: Duration = Duration::from_secs(50);
/// The time after the beginning of a change in which its steps are taken.
const CHANGE: Duration = Duration::from_secs(20);
/// The bound of a recovery. The longest is that from a DC that hangs without a reset (rule L4).
const RECOVERY: Duration = Duration::from_secs(300);
/// Longer than any plan.
const NEVER: Duration = Duration::from_secs(3600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    None,
    JoinAfterStop,
    JoinAfterCrash,
    /// The subject has started, and was probed, without quorum.
    JoinAfterCut,
    /// Another node's join gives the subject quorum.
    QuorumGained,
    Stop,
    StandDown,
    Disarm,
    Rearm,
    EndOfMaintenance,
    /// The subject boots from an earlier state of its disk.
    Restore,
    NodeAdded,
    NodeRemoved,
    WitnessReplaced,
    WitnessLost,
    WitnessBack,
}

impl Change {
    fn all(topology: &Topology) -> Vec<Change> {
        use Change::*;
        let mut all = vec![None, JoinAfterStop, JoinAfterCrash, Stop, StandDown, EndOfMaintenance, Restore];
        if topology.has_sbd() {
            all.extend([Disarm, Rearm]);
        }
        if topology.has(Feature::NodeList) {
            all.extend([NodeAdded, NodeRemoved].repeat(4));
        } else if topology.has(Feature::Witness) {
            all.extend([None, None, Restore, Restore, Restore, WitnessReplaced, WitnessLost, WitnessBack]);
        } else if !topology.has_small_quorums() {
            all.extend([QuorumGained, JoinAfterCut, JoinAfterCut]);
        }
        all
    }
}

/// A change, and the faults that can strike it.
pub struct Aim {
    /// Ends with the beginning of the change.
    base: Scenario,
    steps: Vec<Duration>,
    strikes: Vec<Vec<Fault>>,
    rng: Rng,
}

impl Aim {
    /// Draws a set-up and a change, and runs that once.
    pub fn new(seed: u64) -> Aim {
        let mut rng = Rng::new(seed ^ 0xA1_3ED);
        let (features, nodes) = rng.pick(&SET_UPS).copied().unwrap_or(SET_UPS[0]);
        let topology = Topology::from_iter(features.iter().copied());
        let change = rng.pick(&Change::all(&topology)).copied().unwrap_or(Change::None);
        let guards = format!("Seed {seed}: a fault aimed at {change:?}. Topology: {topology}.");
        let base = Scenario { topology, ..Scenario::new(guards, nodes, seed) };
        let mut script = Script { planner: Planner::new(&base, rng), at: Duration::ZERO, base };
        let mut subject = script.planner.node();
        while subject == crate::run::FIXED_NODE && matches!(change, Change::NodeAdded | Change::NodeRemoved) {
            subject = script.planner.node();
        }
        script.prepare(&subject);
        script.change(change, &subject);
        let Script { planner, at, base } = script;
        let strikes =
            base.names().iter().flat_map(|node| strikes(&base.topology, node, *node == subject)).collect();
        Aim { steps: crate::run::steps(&base, at..at + CHANGE), strikes, base, rng: planner.rng }
    }

    /// Returns the plan with one of the faults after one of the steps.
    pub fn any(mut self) -> Scenario {
        let step = self.rng.pick(&self.steps).copied().unwrap_or_default();
        let strike = self.rng.pick(&self.strikes).cloned().unwrap_or_default();
        self.plan(step, &strike)
    }

    /// Returns the plans with each fault after each step.
    pub fn all(&self) -> impl Iterator<Item = Scenario> {
        let mut strikes = self.strikes.clone();
        strikes.dedup();
        strikes
            .into_iter()
            .flat_map(move |strike| self.steps.iter().map(move |step| self.plan(*step, &strike)))
    }

    fn plan(&self, at: Duration, strike: &[Fault]) -> Scenario {
        let mut plan = self.base.clone();
        // The nodes must have heard of a split before it ends, or the judge takes it for none.
        let at = if strike == [Fault::Heal] { at + Duration::from_millis(1) } else { at };
        let faults = strike.iter().cloned().chain([Fault::AwaitService(RECOVERY)]);
        plan.faults.extend(faults.map(|fault| Moment { at, fault }));
        plan
    }
}

/// Returns the faults of one node, each repeated by its weight. Most go to the subject of the change.
fn strikes(topology: &Topology, node: &str, is_subject: bool) -> Vec<Vec<Fault>> {
    let node = || node.to_owned();
    let (cut, dead_switch) = (Fault::Split(vec![node()]), Fault::Stuck(node(), u32::MAX));
    let kill = |service| (1, vec![Fault::Kill(service, node(), Duration::from_secs(1))]);
    let mut kinds = vec![
        (2, vec![Fault::Crash(node())]),
        (3, vec![dead_switch.clone(), Fault::Crash(node())]),
        (2, vec![cut.clone()]),
        (3, vec![dead_switch.clone(), cut.clone()]),
        (1, vec![dead_switch.clone(), Fault::Deaf(node())]),
        (1, vec![Fault::Freeze(node())]),
        (1, vec![Fault::Starve(node()), cut.clone()]),
        (1, vec![Fault::Stop(node())]),
        (1, vec![Fault::Heal]),
    ];
    kinds.extend([Service::Controld, Service::Fenced, Service::Based].map(kill));
    if topology.has_sbd() {
        kinds.push((1, vec![Fault::KillServants(node())]));
    }
    if topology.has(Feature::Lease) {
        kinds.push((2, vec![Fault::HangSbd(node())]));
    }
    if topology.has(Feature::Witness) {
        kinds.push((1, vec![Fault::Witness(WitnessFault::KillArbiter(node()))]));
        let unplugged = Fault::Witness(WitnessFault::Away(vec![node()]));
        kinds.push((3, vec![dead_switch, unplugged, cut]));
    }
    let factor = if is_subject { 2 } else { 1 };
    kinds.into_iter().flat_map(|(weight, faults)| std::iter::repeat_n(faults, weight * factor)).collect()
}

/// A plan in the making.
struct Script {
    planner: Planner,
    at: Duration,
    base: Scenario,
}

impl Script {
    fn add(&mut self, pause: Duration, fault: Fault) {
        self.at += pause;
        self.base.faults.push(Moment { at: self.at, fault });
    }

    fn now(&mut self, fault: Fault) {
        self.add(Duration::ZERO, fault);
    }

    /// The phase of the daemons' timers differs from seed to seed.
    fn later(&mut self, fault: Fault) {
        let pause = SETTLING + self.planner.seconds(10);
        self.add(pause, fault);
    }

    /// Has the services prefer the subject, and draws conditions that are harmless by themselves.
    fn prepare(&mut self, subject: &str) {
        self.at = Duration::from_secs(20);
        let wanted = Workload::of(&self.base).wanted;
        for (resource, _) in wanted.into_iter().filter(|(_, allowed)| allowed.copies == 1) {
            self.now(Fault::Place(resource, subject.to_owned(), true));
        }
        // As `systole cluster create` does. Otherwise a node that is stopped at the wrong moment blocks the others (rule L6).
        self.now(Fault::SetOption("node-pending-timeout".to_owned(), "2min".to_owned()));
        // Then nothing but a reset ends the services of a node that is cut off.
        if self.planner.rng.one_in(2) {
            self.now(Fault::SetOption("no-quorum-policy".to_owned(), "freeze".to_owned()));
        }
        for node in self.base.names() {
            // A node that is back within seconds hides what its loss has left undone.
            self.now(Fault::SlowBoot(node.clone(), NEVER));
            for part in Part::ALL {
                if self.planner.rng.one_in(3) {
                    // A late arbiter loses its head start, and with it the split.
                    let most =
                        if part == Part::Arbiter { Duration::from_millis(100) } else { Part::LATENESS_MAX };
                    let lateness = self.planner.rng.span(most);
                    self.now(Fault::Late(node.clone(), part, lateness));
                }
            }
        }
        if self.base.topology.has(Feature::Witness) {
            let condition = match self.planner.rng.roll(4) {
                0 => WitnessFault::Slow(self.planner.seconds(3)),
                1 => WitnessFault::Away(vec![self.planner.node()]),
                _ => return,
            };
            self.now(Fault::Witness(condition));
        }
    }

    fn change(&mut self, change: Change, subject: &str) {
        let (names, node) = (self.base.names(), || subject.to_owned());
        let others = Vec::from_iter(names.iter().filter(|other| *other != subject).cloned());
        let disarm = |value: &str| Fault::SetOption("fencing-disarmed".to_owned(), value.to_owned());
        let lose_witness = Fault::Witness(WitnessFault::Away(names.clone()));
        let sequence = match change {
            Change::None => vec![Fault::Heal],
            Change::JoinAfterStop => vec![Fault::Stop(node()), Fault::Start(node())],
            Change::JoinAfterCrash => vec![Fault::Crash(node()), Fault::Heal, Fault::Start(node())],
            Change::JoinAfterCut => {
                vec![Fault::Stop(node()), Fault::Split(vec![node()]), Fault::Start(node()), Fault::Heal]
            }
            Change::QuorumGained => {
                // Corosync outlives a stop of the daemons.
                names.iter().cloned().map(Fault::Stop).for_each(|fault| self.later(fault));
                self.at += SETTLING;
                names.iter().cloned().map(Fault::Crash).for_each(|fault| self.now(fault));
                self.later(Fault::Start(node()));
                self.at += SETTLING;
                return others.into_iter().map(Fault::Start).for_each(|fault| self.now(fault));
            }
            Change::Stop => vec![Fault::Stop(node())],
            Change::StandDown => vec![Fault::Split(vec![node()])],
            Change::Disarm => vec![disarm("1+100")],
            Change::Rearm => vec![disarm("1+400"), disarm("no")],
            Change::EndOfMaintenance => vec![
                Fault::Maintenance(true),
                Fault::Stop(node()),
                Fault::Start(node()),
                Fault::Maintenance(false),
            ],
            Change::Restore => return self.restore(subject, &others),
            Change::NodeAdded => vec![Fault::RemoveNode(node()), Fault::AddNode(node())],
            Change::NodeRemoved => vec![Fault::RemoveNode(node())],
            Change::WitnessReplaced => vec![Fault::Witness(WitnessFault::Replaced)],
            Change::WitnessLost => vec![lose_witness],
            Change::WitnessBack => vec![lose_witness, Fault::Mend],
        };
        sequence.into_iter().for_each(|fault| self.later(fault));
    }

    /// The snapshot is of a running node, or of the one that has stopped last. It may boot without its peers, or without any network.
    fn restore(&mut self, subject: &str, others: &[String]) {
        let node = || subject.to_owned();
        if self.planner.rng.one_in(2) {
            others.iter().cloned().chain([node()]).for_each(|name| self.later(Fault::Stop(name)));
            self.later(Fault::Snapshot(node()));
            self.base.names().into_iter().for_each(|name| self.now(Fault::Start(name)));
        } else {
            self.later(Fault::Snapshot(node()));
        }
        if self.planner.rng.one_in(2) {
            self.later(Fault::Stop(node()));
        }
        self.later(Fault::Crash(node()));
        self.later(Fault::Restore(node()));
        let isolation = self.planner.rng.roll(3);
        if isolation > 0 {
            self.now(Fault::Split(vec![node()]));
        }
        if isolation > 1 {
            self.now(Fault::Witness(WitnessFault::Away(vec![node()])));
        }
        self.now(Fault::Start(node()));
    }
}
