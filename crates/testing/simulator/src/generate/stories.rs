// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates sequences of faults for the feature `services`, which lead to states that single faults seldom reach. The
//! round's random faults follow.

use super::Planner;
use crate::fault::Fault;
use crate::topology::{Feature, Topology};
use checker::sample::MACHINE;
use std::time::Duration;

impl Planner {
    /// Returns faults on this node, each with the longest pause before it in seconds.
    pub(super) fn story(&mut self, topology: &Topology, node: String) -> Vec<(u64, Fault)> {
        let resource = self.resource();
        let slow_start =
            [(1, Fault::LongStart(resource.clone(), self.seconds(100))), (5, Fault::Fail(resource.clone()))];
        let mut story = match self.rng.roll(6) {
            // The node returns during a slow start.
            0 => {
                let standby = [(1, Fault::Standby(node.clone())), (150, Fault::Mend)];
                return [&standby[..], &slow_start, &[(40, Fault::Online(node))]].concat();
            }
            // The node is parked and repaired, and perhaps needed. A Pacemaker node never is (rule P2).
            1 if !topology.has(Feature::PacemakerPeers) => {
                let others = self.nodes.iter().filter(|other| **other != node).cloned().collect();
                let mut story = vec![
                    (1, Fault::NoProbe(resource.clone(), node.clone())),
                    (1, Fault::CleanUp(resource, node)),
                    (400, Fault::Mend),
                ];
                story.extend(self.rng.one_in(2).then_some((60, Fault::NoGateway(others))));
                return story;
            }
            // In the others, the node crashes: as the source of a migration, among crash loops, with bad hardware, or during a start.
            2 if self.has_machine() => {
                let target = self.node();
                [node.clone(), target]
                    .into_iter()
                    .filter_map(|node| Some((100, self.migration(node)?)))
                    .collect()
            }
            3 => vec![(1, Fault::BackendAway(self.seconds(600), Duration::ZERO))],
            4 => vec![
                (1, Fault::MisreportingSwitch(node.clone())),
                (1, Fault::SlowBoot(node.clone(), self.seconds(600))),
            ],
            _ => slow_start.to_vec(),
        };
        story.extend(self.turn_off(node).map(|node| (15, Fault::Crash(node))));
        story
    }

    pub(super) fn migration(&self, target: String) -> Option<Fault> {
        self.has_machine().then(|| Fault::Place(MACHINE.to_owned(), target, true))
    }

    fn has_machine(&self) -> bool {
        self.resources.iter().any(|id| id == MACHINE)
    }
}
