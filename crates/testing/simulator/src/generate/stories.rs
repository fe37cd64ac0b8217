// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates sequences of faults for the feature `services`, which lead to states that single faults seldom reach. The
//! round's random faults follow.

use super::Planner;
use crate::fault::Fault;
use crate::topology::{Feature, Topology};
use checker::sample::{ADDRESS, CLIENT, MACHINE};
use std::time::Duration;

/// Faults, each with the longest pause before it in seconds.
type Story = Vec<(u64, Fault)>;

impl Planner {
    /// Returns a sequence of faults on this node.
    pub(super) fn story(&mut self, topology: &Topology, node: String) -> Story {
        let mut story = match self.rng.roll(8) {
            0 => return self.return_during_start(node),
            // A Pacemaker node is never parked (rule P2).
            1 if !topology.has(Feature::PacemakerPeers) => return self.parking(node),
            2 => return self.blip(node),
            // In the others, the node crashes: as the source of a migration, among crash loops, with bad hardware, or during a start.
            3 if self.has_machine() => {
                let target = self.node();
                [node.clone(), target]
                    .into_iter()
                    .filter_map(|node| Some((100, self.migration(node)?)))
                    .collect()
            }
            4 => return self.crash_among_crash_loops(node),
            5 => vec![(1, Fault::MisreportingSwitch(node.clone()))],
            _ => self.slow_restarts(),
        };
        // A node that is back within seconds hides what its loss has left undone.
        if !self.rng.one_in(4) {
            story.insert(0, (1, Fault::SlowBoot(node.clone(), self.seconds(600))));
        }
        story.extend(self.turn_off(node).map(|node| (15, Fault::Crash(node))));
        story
    }

    /// The node leaves standby during a slow start, and the addresses prefer it.
    fn return_during_start(&mut self, node: String) -> Story {
        let mut story = vec![(1, Fault::Standby(node.clone()))];
        story.extend(self.place(ADDRESS, &node, true));
        story.push((150, Fault::Mend));
        story.extend(self.slow_restarts());
        story.extend([(40, Fault::Online(node)), (100, Fault::Mend)]);
        story
    }

    /// The node is parked and repaired, and perhaps needed.
    fn parking(&mut self, node: String) -> Story {
        let resource = self.resource();
        let others = self.nodes.iter().filter(|other| **other != node).cloned().collect();
        let mut story = vec![
            (1, Fault::NoProbe(resource.clone(), node.clone())),
            (1, Fault::CleanUp(resource, node)),
            (400, Fault::Mend),
        ];
        story.extend(self.rng.one_in(2).then_some((60, Fault::NoGateway(others))));
        story
    }

    /// The service network is away briefly. The addresses' agents are quick, as real ones are, so a whole recovery fits into that time.
    fn blip(&mut self, node: String) -> Story {
        let mut story = self.place(ADDRESS, &node, true);
        for id in self.named(ADDRESS) {
            let quick = |action: &str| Fault::Slow(id.clone(), action.to_owned(), Duration::from_millis(50));
            story.extend(["start", "stop", "monitor"].map(|action| (1, quick(action))));
        }
        let lasts = self.seconds(5);
        story.push((
            120,
            if self.rng.one_in(2) { Fault::CarrierBlip(lasts) } else { Fault::LinkBlip(node, lasts) },
        ));
        story
    }

    /// The node with the promoted instance is lost for long. Meanwhile the clients crash after each start on the other nodes, and
    /// each takes its own time for one, so that some start is always in progress.
    fn crash_among_crash_loops(&mut self, node: String) -> Story {
        let long = Duration::from_secs(600);
        let mut story = self.place(CLIENT, &node, false);
        story.extend([(1, Fault::BestReplica(node.clone())), (1, Fault::SlowBoot(node.clone(), long))]);
        story.extend(
            self.named(CLIENT).into_iter().map(|id| (1, Fault::LongStart(id, long / 60 + self.seconds(20)))),
        );
        story.push((200, Fault::BackendAway(long, Duration::ZERO)));
        story.extend(self.turn_off(node).map(|node| (15, Fault::Crash(node))));
        story.push((900, Fault::Mend));
        story
    }

    /// Resources fail and start slowly. Mostly they are the clients, whose starts hold the actions of their servers.
    fn slow_restarts(&mut self) -> Story {
        let mut resources = self.named(CLIENT);
        if resources.is_empty() || self.rng.one_in(4) {
            resources = vec![self.resource()];
        }
        let restart =
            |id: String| [(1, Fault::LongStart(id.clone(), self.seconds(100))), (5, Fault::Fail(id))];
        resources.into_iter().flat_map(restart).collect()
    }

    /// Moves the resources with this prefix to a node, or bans them there.
    fn place(&self, prefix: &str, node: &str, is_wanted: bool) -> Story {
        self.named(prefix).into_iter().map(|id| (1, Fault::Place(id, node.to_owned(), is_wanted))).collect()
    }

    fn named(&self, prefix: &str) -> Vec<String> {
        self.resources.iter().filter(|id| id.starts_with(prefix)).cloned().collect()
    }

    pub(super) fn migration(&self, target: String) -> Option<Fault> {
        self.has_machine().then(|| Fault::Place(MACHINE.to_owned(), target, true))
    }

    fn has_machine(&self) -> bool {
        self.resources.iter().any(|id| id == MACHINE)
    }
}
