// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a plan of faults from a seed: at moments nobody would choose, in the middle of elections, joins, transitions and
//! fencing.

use crate::chance::Dice;
use crate::fault::Fault;
use crate::scenario::{Moment, Scenario};
use crate::workload::Workload;
use messages::core::Service;
use std::collections::BTreeSet;
use std::time::Duration;

/// Thinks of faults for a cluster.
pub(crate) struct Planner {
    dice: Dice,
    nodes: Vec<String>,
    resources: Vec<String>,
    /// Nodes that should be off by now. Fencing may have taken others.
    off: BTreeSet<String>,
    frozen: BTreeSet<String>,
}

/// The plan of a seed, for so many nodes and with so many faults.
pub fn scenario(seed: u64, nodes: usize, faults: usize) -> Scenario {
    let guards = format!("Seed {seed}: {faults} faults on {nodes} nodes.");
    let mut scenario = Scenario { guards, nodes, seed, absent: Vec::new(), faults: Vec::new() };
    let mut planner = Planner::new(&scenario, Dice::new(seed));
    // Now and then one comes late, or never.
    if planner.dice.one_in(4) {
        scenario.absent = vec![planner.node()];
        planner.off.extend(scenario.absent.iter().cloned());
    }
    let mut at = Duration::ZERO;
    while scenario.faults.len() < faults {
        at += planner.pause();
        if let Some(fault) = planner.fault() {
            scenario.faults.push(Moment { at, fault });
        }
    }
    scenario
}

impl Planner {
    /// Goes on from what was done to a cluster already.
    pub(crate) fn new(scenario: &Scenario, dice: Dice) -> Planner {
        let nodes = scenario.names();
        let resources = Workload::new(&nodes, scenario.seed).resources();
        let mut off: BTreeSet<String> = scenario.absent.iter().cloned().collect();
        let mut frozen = BTreeSet::new();
        for moment in &scenario.faults {
            match &moment.fault {
                Fault::Crash(node) | Fault::Stop(node) => _ = off.insert(node.clone()),
                Fault::Freeze(node) | Fault::Starve(node) => _ = frozen.insert(node.clone()),
                _ => {}
            }
        }
        Planner { dice, nodes, resources, off, frozen }
    }

    /// Now and then almost nothing, now and then long.
    fn pause(&mut self) -> Duration {
        let most = [50, 3_000, 20_000, 60_000].get(usize::try_from(self.dice.roll(4)).unwrap_or(0)).copied();
        self.dice.span(Duration::from_millis(most.unwrap_or(50)))
    }

    fn node(&mut self) -> String {
        self.dice.pick(&self.nodes).cloned().unwrap_or_default()
    }

    fn resource(&mut self) -> String {
        self.dice.pick(&self.resources).cloned().unwrap_or_default()
    }

    /// The next one, if there is one for this throw.
    pub(crate) fn fault(&mut self) -> Option<Fault> {
        let node = self.node();
        Some(match self.dice.roll(70) {
            0..=3 if self.off.len() + 1 < self.nodes.len() => {
                self.off.insert(node.clone());
                Fault::Crash(node)
            }
            4..=8 => Fault::Start(self.off.pop_first()?),
            9 | 10 => self.split(),
            11..=13 => Fault::Heal,
            14 => Fault::Fail(self.resource()),
            15 => Fault::Flap(self.resource(), self.dice.span(Duration::from_secs(30))),
            // Some switches are in order at the next try, some when somebody has been there.
            16 => {
                let most = if self.dice.one_in(3) { 60 } else { 4 };
                Fault::Stuck(node, u32::try_from(self.dice.roll(most)).ok()? + 1)
            }
            17 => Fault::NoStart(self.resource(), node),
            18 => Fault::NoStop(self.resource(), node),
            19 if self.off.len() + 1 < self.nodes.len() => {
                self.off.insert(node.clone());
                Fault::Stop(node)
            }
            20..=22 => self.kill(node),
            23 | 24 => self.slow(),
            25 => {
                self.frozen.insert(node.clone());
                Fault::Freeze(node)
            }
            26 => Fault::Thaw(self.frozen.pop_first()?),
            27 => Fault::Mend,
            28 | 29 => Fault::Change(node),
            30 => Fault::Standby(node),
            31 => Fault::Online(node),
            32 => Fault::Lag(node, self.dice.span(Duration::from_secs(3))),
            33 => Fault::NoQuorum,
            34 => {
                self.frozen.insert(node.clone());
                Fault::Starve(node)
            }
            35 => Fault::Doom(self.service(), node),
            36 => Fault::Unkillable(self.resource(), self.dice.span(Duration::from_secs(90))),
            37 => Fault::NotStarted(self.resource()),
            38 => Fault::SlowSwitch(node, self.dice.span(Duration::from_secs(90))),
            39 => Fault::SlowDisk(node, self.dice.span(Duration::from_secs(60))),
            40 => Fault::FullDisk(node),
            41 => Fault::OldDisk(self.off.first()?.clone()),
            42 => Fault::Calendar(node, i64::try_from(self.dice.roll(7_200)).ok()? - 3_600),
            43 | 44 => Fault::Place(self.resource(), node, self.dice.one_in(2)),
            45 => Fault::Clear(self.resource()),
            46 => Fault::Maintenance(true),
            47 | 48 => Fault::Maintenance(false),
            49 => Fault::Deaf(node),
            50..=52 => Fault::CleanUp(self.resource(), node),
            53 => Fault::ShutdownLock,
            // People change what they like, most of all when something is wrong.
            54..=58 => Fault::Change(node),
            59 => Fault::Fence(self.node(), node),
            60 | 61 => Fault::ShortLived(node),
            62..=64 => Fault::Moody(self.resource()),
            65 => {
                let times = u8::try_from(self.dice.roll(3)).ok()? + 2;
                Fault::FlappingLink(node, times, self.dice.span(Duration::from_secs(3)))
            }
            66 => Fault::Burst(node, self.dice.span(Duration::from_secs(5))),
            67 => Fault::Drift(node, i8::try_from(self.dice.roll(101)).ok()? - 50),
            68 => Fault::BlankDisk(self.off.first()?.clone()),
            69 => Fault::LongStart(self.resource(), self.dice.span(Duration::from_secs(200))),
            _ => return None,
        })
    }

    fn split(&mut self) -> Fault {
        let apart = 1 + self.dice.roll(self.nodes.len() as u64 - 1);
        let mut nodes = BTreeSet::new();
        while (nodes.len() as u64) < apart {
            nodes.insert(self.node());
        }
        Fault::Split(nodes.into_iter().collect())
    }

    /// At once, or after a moment in which everybody sees that it is gone.
    fn kill(&mut self, node: String) -> Fault {
        let service = self.service();
        let back = self.dice.roll(2) * 1_000;
        Fault::Kill(service, node, Duration::from_millis(back))
    }

    fn service(&mut self) -> Service {
        self.dice.pick(&Service::ALL).copied().unwrap_or(Service::Controld)
    }

    fn slow(&mut self) -> Fault {
        let resource = self.resource();
        let action =
            self.dice.pick(&["start", "stop", "monitor", "promote", "demote"]).copied().unwrap_or("start");
        let takes = self.dice.span(Duration::from_secs(25));
        Fault::Slow(resource, action.to_owned(), takes)
    }
}
