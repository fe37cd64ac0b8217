// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates a fault plan from a seed. Faults arrive at random times, including during elections, joins, transitions
//! and fencing. Faults mask each other, so most seeds use only a subset of the kinds (swarm testing).

mod aimed;
mod calm;
mod life;
mod operating;
mod special;
mod stories;

pub use aimed::Aim;
pub use operating::operations;

use crate::fault::{Fault, Part};
use crate::scenario::{Moment, Scenario};
use crate::topology::{Feature, Topology};
use crate::workload::Workload;
use messages::core::Service;
use rng::Rng;
use std::collections::BTreeSet;
use std::str::FromStr;
use std::time::Duration;

/// The features that seeds draw by default. One is added when a few hundred of its seeds pass.
const DEFAULT_FEATURES: &[Feature] =
    &[Feature::Levels, Feature::Unfencing, Feature::Migration, Feature::Tickets];

/// By default, one in this many seeds has a topology.
const TOPOLOGY_SHARE: u64 = 4;

/// The topologies that seeds get.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Choice {
    /// Mostly plain, else drawn from the default features.
    #[default]
    Default,
    /// Drawn from all features that have random faults.
    All,
    /// The feature `life`, with any kind of quorum.
    Life,
    /// Those of `All`, with watchdogs and `fencing-watchdog-lease`.
    Leases,
    /// Those of `All` or of `Leases`, on two nodes with a witness.
    Witness,
    /// The same topology for all seeds.
    Fixed(Topology),
}

impl FromStr for Choice {
    type Err = String;

    fn from_str(text: &str) -> Result<Choice, String> {
        match text {
            "default" => Ok(Choice::Default),
            "all" => Ok(Choice::All),
            "life" => Ok(Choice::Life),
            "leases" => Ok(Choice::Leases),
            "witnesses" => Ok(Choice::Witness),
            other => other.parse().map(Choice::Fixed),
        }
    }
}

/// Generates one kind of fault for a node; `None` if inapplicable.
type Kind = fn(&mut Planner, String) -> Option<Fault>;

/// Faults and administrator commands, with their weights.
const TROUBLES: &[(usize, Kind)] = &[
    (4, |plan, node| plan.turn_off(node).map(Fault::Crash)),
    (1, |plan, node| plan.turn_off(node).map(Fault::Stop)),
    (1, |plan, node| Some(Fault::Freeze(plan.halt(node)))),
    (1, |plan, node| Some(Fault::Starve(plan.halt(node)))),
    (2, |plan, _| Some(Fault::Split(plan.some_nodes()))),
    (1, |_, node| Some(Fault::Deaf(node))),
    (1, |plan, node| Some(Fault::FlappingLink(node, plan.below::<u8>(3)? + 2, plan.seconds(3)))),
    (1, |_, _| Some(Fault::NoQuorum)),
    (1, |plan, node| Some(Fault::Lag(node, plan.seconds(3)))),
    (1, |plan, node| Some(Fault::Burst(node, plan.seconds(5)))),
    (3, |plan, node| Some(plan.kill(node))),
    (1, |plan, node| Some(Fault::Doom(plan.service(), node))),
    (2, |_, node| Some(Fault::ShortLived(node))),
    (1, |plan, node| Some(Fault::SlowDisk(node, plan.seconds(60)))),
    (1, |_, node| Some(Fault::FullDisk(node))),
    (1, |plan, _| plan.off.first().cloned().map(Fault::OldDisk)),
    (1, |plan, _| plan.off.first().cloned().map(Fault::BlankDisk)),
    (1, |plan, node| Some(Fault::Calendar(node, plan.below::<i64>(7_200)? - 3_600))),
    (1, |plan, node| Some(Fault::Drift(node, plan.below::<i8>(101)? - 50))),
    (1, |plan, _| Some(Fault::Fail(plan.resource()))),
    (1, |plan, _| Some(Fault::Flap(plan.resource(), plan.seconds(30)))),
    (3, |plan, _| Some(Fault::Moody(plan.resource()))),
    (1, |plan, node| Some(Fault::NoStart(plan.resource(), node))),
    (1, |plan, node| Some(Fault::NoStop(plan.resource(), node))),
    (1, |plan, _| Some(Fault::NotStarted(plan.resource()))),
    (2, |plan, _| Some(plan.slow())),
    (1, |plan, _| Some(Fault::LongStart(plan.resource(), plan.seconds(200)))),
    (1, |plan, _| Some(Fault::Unkillable(plan.resource(), plan.seconds(90)))),
    (1, Planner::stuck),
    (1, |plan, node| Some(Fault::SlowSwitch(node, plan.seconds(90)))),
    // Administrators make changes at any time, especially during failures.
    (7, |_, node| Some(Fault::Change(node))),
    (2, |plan, node| Some(Fault::Place(plan.resource(), node, plan.rng.one_in(2)))),
    (3, |plan, node| Some(Fault::CleanUp(plan.resource(), node))),
    (1, |_, node| Some(Fault::Standby(node))),
    (1, |_, _| Some(Fault::Maintenance(true))),
    (1, |_, _| Some(Fault::ShutdownLock)),
    (1, |plan, node| Some(Fault::Fence(plan.node(), node))),
];

/// Repairs, which every seed uses.
const REPAIRS: &[(usize, Kind)] = &[
    (5, |plan, _| plan.off.pop_first().map(Fault::Start)),
    (1, |plan, _| plan.frozen.pop_first().map(Fault::Thaw)),
    (3, |_, _| Some(Fault::Heal)),
    (1, |_, _| Some(Fault::Mend)),
    (1, |_, node| Some(Fault::Online(node))),
    (1, |plan, _| Some(Fault::Clear(plan.resource()))),
    (2, |_, _| Some(Fault::Maintenance(false))),
];

/// Returns these faults and all repairs, each repeated by its weight.
fn lots(troubles: impl Iterator<Item = &'static (usize, Kind)>) -> Vec<Kind> {
    troubles.chain(REPAIRS).flat_map(|&(weight, kind)| std::iter::repeat_n(kind, weight)).collect()
}

/// A fault generator.
pub(crate) struct Planner {
    rng: Rng,
    /// The weighted pool of fault kinds.
    lots: Vec<Kind>,
    nodes: Vec<String>,
    resources: Vec<String>,
    /// Nodes that should be off by now. Fencing may have taken others.
    off: BTreeSet<String>,
    frozen: BTreeSet<String>,
}

/// Generates a seed's plan, with at most `nodes` nodes and `faults` faults.
pub fn scenario(seed: u64, nodes: usize, faults: usize) -> Scenario {
    scenario_in(&Choice::Default, seed, nodes, faults)
}

/// Generates a seed's plan with the given choice of topologies.
pub fn scenario_in(choice: &Choice, seed: u64, nodes: usize, faults: usize) -> Scenario {
    plan(topology_of(choice, seed), seed, nodes, Some(faults))
}

/// Generates a seed's plan for a differential run. It has services, and one round of faults: after that, the two clusters would
/// differ by chance.
pub fn differential(choice: &Choice, seed: u64, nodes: usize) -> Scenario {
    let mut topology = topology_of(choice, seed);
    topology.add(Feature::Services);
    plan(topology, seed, nodes, None)
}

fn topology_of(choice: &Choice, seed: u64) -> Topology {
    // A separate RNG keeps plain plans independent of the choice.
    let mut rng = Rng::new(seed ^ 0x7090_1061);
    match choice {
        Choice::Default if rng.one_in(TOPOLOGY_SHARE) => Topology::draw(DEFAULT_FEATURES, &mut rng),
        Choice::Default => Topology::default(),
        Choice::All => {
            let others: Vec<Feature> =
                Feature::all().filter(|feature| *feature < Feature::Services).collect();
            let mut topology = Topology::draw(&others, &mut rng);
            if rng.one_in(2) {
                topology.add(Feature::Services);
                if rng.one_in(2) {
                    topology.add(Feature::Constraints);
                }
            }
            topology
        }
        Choice::Leases => {
            let mut topology = topology_of(&Choice::All, seed);
            let levels = (!Rng::new(seed ^ 0x1EA5E).one_in(3)).then_some(Feature::Levels);
            [Feature::Watchdog, Feature::Lease].into_iter().chain(levels).for_each(|it| topology.add(it));
            topology
        }
        Choice::Witness => {
            let mut topology = topology_of(
                if Rng::new(seed ^ 0x3177).one_in(3) { &Choice::All } else { &Choice::Leases },
                seed,
            );
            topology.add(Feature::Witness);
            topology
        }
        Choice::Life => life::topology(&mut rng),
        Choice::Fixed(topology) => topology.clone(),
    }
}

/// `faults` is `None` for a differential run.
fn plan(topology: Topology, seed: u64, nodes: usize, faults: Option<usize>) -> Scenario {
    let mut rng = Rng::new(seed ^ 0x00CA_1111);
    let nodes =
        match () {
            () if topology.is_pair() => 2,
            () if topology.has(Feature::QuorumDevice) || topology.has(Feature::TieBreaker) => {
                if rng.one_in(2) { 2 } else { nodes & !1 }
            }
            () if topology.has(Feature::Life) => nodes.min(3 + usize::try_from(rng.roll(3)).unwrap_or(0)),
            () => nodes,
        };
    let is_calm = !topology.is_plain() && rng.one_in(2);
    let extent = faults.map_or("a differential run".to_owned(), |count| format!("{count} faults"));
    let guards = format!("Seed {seed}: {extent} on {nodes} nodes.");
    let guards = if topology.is_plain() { guards } else { format!("{guards} Topology: {topology}.") };
    let mut scenario =
        Scenario { topology, is_differential: faults.is_none(), ..Scenario::new(guards, nodes, seed) };
    let mut planner = Planner::new(&scenario, Rng::new(seed));
    // All kinds, half of them, or a third.
    let share = 1 + planner.rng.roll(3);
    planner.lots = lots(TROUBLES.iter().filter(|_| planner.rng.one_in(share)));
    planner.lots.extend(special::lots(&scenario.topology));
    // IP addresses start at once; databases take long enough to overlap with faults.
    scenario.agents_take = (!planner.rng.one_in(3)).then(|| planner.seconds(15));
    // Sometimes a node starts late, or never.
    if faults.is_some() && planner.rng.one_in(4) {
        scenario.absent = vec![planner.node()];
        planner.off.extend(scenario.absent.iter().cloned());
    }
    match faults {
        Some(count) if scenario.topology.has(Feature::Life) => {
            scenario.agents_take = scenario.agents_take.map(|takes| takes / 5);
            scenario.faults = planner.life(&scenario.topology, count);
        }
        Some(count) if is_calm => scenario.faults = planner.episodes(&scenario.topology, count),
        Some(_) => {}
        None => scenario.faults = planner.single_round(&scenario.topology),
    }
    let mut at = Duration::ZERO;
    while scenario.faults.len() < faults.unwrap_or(0) {
        at += planner.pause();
        if let Some(fault) = planner.fault() {
            scenario.faults.push(Moment { at, fault });
        }
    }
    // Pacemaker's fencer relies on the watchdog of a node that was stopped in maintenance, and so runs resources twice (rule F4).
    if scenario.topology.has(Feature::Watchdog) && scenario.topology.has(Feature::PacemakerPeers) {
        let maintenance =
            scenario.faults.iter_mut().filter(|moment| moment.fault == Fault::Maintenance(true));
        maintenance.for_each(|moment| moment.fault = Fault::Maintenance(false));
    }
    scenario
}

impl Planner {
    /// Creates a planner that continues after a scenario's existing faults.
    pub(crate) fn new(scenario: &Scenario, rng: Rng) -> Planner {
        let nodes = scenario.names();
        let resources = Workload::of(scenario).resources();
        let mut off: BTreeSet<String> = scenario.absent.iter().cloned().collect();
        let mut frozen = BTreeSet::new();
        for moment in &scenario.faults {
            match &moment.fault {
                Fault::Crash(node) | Fault::Stop(node) => _ = off.insert(node.clone()),
                Fault::Freeze(node) | Fault::Starve(node) => _ = frozen.insert(node.clone()),
                _ => {}
            }
        }
        let lots = lots(TROUBLES.iter()).into_iter().chain(special::lots(&scenario.topology)).collect();
        Planner { rng, lots, nodes, resources, off, frozen }
    }

    /// Draws a pause, from very short to long.
    fn pause(&mut self) -> Duration {
        let most = [50, 3_000, 20_000, 60_000].get(usize::try_from(self.rng.roll(4)).unwrap_or(0)).copied();
        self.rng.span(Duration::from_millis(most.unwrap_or(50)))
    }

    fn node(&mut self) -> String {
        self.rng.pick(&self.nodes).cloned().unwrap_or_default()
    }

    fn resource(&mut self) -> String {
        self.rng.pick(&self.resources).cloned().unwrap_or_default()
    }

    /// Draws the next fault; `None` if the drawn kind is inapplicable.
    pub(crate) fn fault(&mut self) -> Option<Fault> {
        let node = self.node();
        let kind = *self.rng.pick(&self.lots)?;
        kind(self, node)
    }

    fn seconds(&mut self, most: u64) -> Duration {
        self.rng.span(Duration::from_secs(most))
    }

    fn below<N: TryFrom<u64>>(&mut self, limit: u64) -> Option<N> {
        self.rng.roll(limit).try_into().ok()
    }

    /// Marks a node as off, unless it is the last one running.
    fn turn_off(&mut self, node: String) -> Option<String> {
        (self.off.len() + 1 < self.nodes.len()).then(|| {
            self.off.insert(node.clone());
            node
        })
    }

    fn halt(&mut self, node: String) -> String {
        self.frozen.insert(node.clone());
        node
    }

    /// Draws a switch failure that is either transient or lasts until repaired.
    fn stuck(&mut self, node: String) -> Option<Fault> {
        let most = if self.rng.one_in(3) { 60 } else { 4 };
        Some(Fault::Stuck(node, self.below::<u32>(most)? + 1))
    }

    /// Draws at least one node, and not all.
    fn some_nodes(&mut self) -> Vec<String> {
        let apart = 1 + self.rng.roll(self.nodes.len() as u64 - 1);
        let mut nodes = BTreeSet::new();
        while (nodes.len() as u64) < apart {
            nodes.insert(self.node());
        }
        nodes.into_iter().collect()
    }

    /// Kills a daemon, which restarts either at once or after its peers have noticed.
    fn kill(&mut self, node: String) -> Fault {
        let service = self.service();
        let back = self.rng.roll(2) * 1_000;
        Fault::Kill(service, node, Duration::from_millis(back))
    }

    fn late(&mut self, node: String, part: Part) -> Option<Fault> {
        Some(Fault::Late(node, part, self.rng.span(Part::LATENESS_MAX)))
    }

    fn service(&mut self) -> Service {
        self.rng.pick(&Service::ALL).copied().unwrap_or(Service::Controld)
    }

    fn slow(&mut self) -> Fault {
        let resource = self.resource();
        let action =
            self.rng.pick(&["start", "stop", "monitor", "promote", "demote"]).copied().unwrap_or("start");
        let takes = self.seconds(25);
        Fault::Slow(resource, action.to_owned(), takes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;
    use std::mem::discriminant;

    #[test]
    fn some_seeds_have_most_kinds_of_faults_and_others_few() {
        let kinds = |seed| {
            let faults = scenario_in(&Choice::Fixed(Topology::default()), seed, 5, 200).faults;
            assert_eq!(faults.len(), 200);
            faults.iter().map(|moment| discriminant(&moment.fault)).collect::<HashSet<_>>().len()
        };
        let counts: Vec<usize> = (0..30).map(kinds).collect();
        assert!(counts.iter().any(|count| *count > TROUBLES.len()), "{counts:?}");
        assert!(counts.iter().any(|count| *count < TROUBLES.len() / 2), "{counts:?}");
    }
}
