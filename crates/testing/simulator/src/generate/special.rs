// SPDX-License-Identifier: GPL-2.0-or-later
//! The faults and repairs of each feature of a topology.

use super::Kind;
use crate::fault::{Edit, Fault, Part, WitnessFault};
use crate::topology::{Feature, REMOTE, Topology};
use crate::workload::MIGRATABLE;
use messages::core::Service;
use std::time::Duration;

fn remote() -> String {
    REMOTE.to_owned()
}

/// Features, of which any one allows the fault; its weight; the fault.
const FAULTS: &[(&[Feature], usize, Kind)] = &[
    (&[Feature::QuorumDevice], 5, |plan, _| Some(Fault::SlowQuorumDevice(plan.seconds(30)))),
    (&[Feature::Witness], 3, |plan, _| Some(Fault::Witness(WitnessFault::Away(plan.nodes.clone())))),
    (&[Feature::Witness], 2, |_, node| Some(Fault::Witness(WitnessFault::Away(vec![node])))),
    (&[Feature::Witness], 2, |plan, _| Some(Fault::Witness(WitnessFault::Slow(plan.seconds(5))))),
    (&[Feature::Witness], 1, |_, _| Some(Fault::Witness(WitnessFault::Emptied))),
    (&[Feature::Witness], 1, |_, _| Some(Fault::Witness(WitnessFault::Restored))),
    (&[Feature::Witness], 1, |_, _| Some(Fault::Witness(WitnessFault::Replaced))),
    (&[Feature::Witness], 1, |_, _| Some(Fault::Witness(WitnessFault::Removed))),
    (&[Feature::Witness], 2, |_, node| Some(Fault::Witness(WitnessFault::KillArbiter(node)))),
    (&[Feature::Witness], 1, |plan, node| plan.late(node, Part::Arbiter)),
    (&[Feature::Witness], 2, |_, node| Some(Fault::Snapshot(node))),
    (&[Feature::Witness], 3, |plan, _| plan.off.first().cloned().map(Fault::Restore)),
    (&[Feature::Watchdog, Feature::SbdDisk], 1, |plan, node| plan.late(node, Part::PacemakerServant)),
    (&[Feature::Watchdog, Feature::SbdDisk], 1, |plan, node| plan.late(node, Part::ClusterServant)),
    (&[Feature::Watchdog, Feature::SbdDisk], 1, |plan, node| plan.late(node, Part::Readings)),
    (&[Feature::NodeList], 3, |_, node| Some(Fault::RemoveNode(node))),
    (&[Feature::NodeList], 4, |_, node| Some(Fault::AddNode(node))),
    (&[Feature::NodeList], 3, |_, node| Some(Fault::RenameNode(node))),
    (&[Feature::LostRings], 3, |plan, _| Some(plan.lose_rings())),
    (&[Feature::LostRings], 5, |_, node| Some(Fault::Change(node))),
    (&[Feature::Watchdog, Feature::SbdDisk], 3, |_, node| Some(Fault::KillServants(node))),
    (&[Feature::Watchdog], 3, |plan, node| plan.turn_off(node).map(Fault::Stop)),
    (&[Feature::Watchdog, Feature::SbdDisk, Feature::Levels], 3, |plan, node| {
        Some(Fault::BadLink(node, plan.seconds(60)))
    }),
    (&[Feature::Lease], 4, |plan, node| Some(Fault::Drift(node, if plan.rng.one_in(2) { 50 } else { -50 }))),
    (&[Feature::Lease], 4, |_, node| Some(Fault::Deaf(node))),
    (&[Feature::Lease], 3, |plan, node| Some(Fault::SlowSwitch(node, plan.seconds(60)))),
    (&[Feature::SbdDisk], 3, |_, node| Some(Fault::Unplug(node))),
    (&[Feature::SbdDisk], 1, |_, node| Some(Fault::LoseSbdDisk(node))),
    (&[Feature::Levels], 4, super::Planner::stuck),
    (&[Feature::Unfencing], 5, |_, _| Some(Fault::AddFabric)),
    (&[Feature::Migration], 4, |plan, node| {
        Some(Fault::Place(MIGRATABLE.to_owned(), node, !plan.rng.one_in(4)))
    }),
    (&[Feature::Tickets], 5, |plan, _| Some(Fault::Ticket(plan.rng.one_in(2)))),
    (&[Feature::Remote, Feature::Guest, Feature::Bundle], 2, |_, _| Some(Fault::Refresh)),
    (&[Feature::Remote], 1, |_, _| Some(Fault::Crash(remote()))),
    (&[Feature::Remote], 1, |_, _| Some(Fault::Stop(remote()))),
    (&[Feature::Remote], 2, |_, _| Some(Fault::Start(remote()))),
    (&[Feature::Remote], 2, |_, _| Some(Fault::Unplug(remote()))),
    (&[Feature::Remote], 1, |_, _| Some(Fault::Kill(Service::Execd, remote(), Duration::from_secs(1)))),
    (&[Feature::Remote], 1, |_, node| Some(Fault::Fence(node, remote()))),
    (&[Feature::Remote], 3, |_, _| Some(Fault::RestartRemote)),
    (&[Feature::Remote], 2, |_, _| Some(Fault::SetAttribute)),
    (&[Feature::Edits], 6, |plan, _| Some(Fault::Edit(plan.resource(), Edit::Agent))),
    (&[Feature::Edits], 6, |plan, _| Some(Fault::Edit(plan.resource(), Edit::Parameter))),
    (&[Feature::Edits], 3, |_, _| Some(Fault::Refresh)),
    (&[Feature::Edits], 2, |_, _| Some(Fault::Maintenance(true))),
    (&[Feature::Edits], 2, |_, node| Some(Fault::Kill(Service::Execd, node, Duration::from_secs(1)))),
    (&[Feature::Services], 2, |_, _| Some(Fault::Refresh)),
    (&[Feature::Services], 2, |plan, node| plan.migration(node)),
    (&[Feature::Services], 1, |plan, node| Some(Fault::SlowBoot(node, plan.seconds(600)))),
    (&[Feature::Services], 1, |_, node| Some(Fault::MisreportingSwitch(node))),
    (&[Feature::Services], 2, |plan, _| Some(Fault::BackendAway(plan.seconds(120), plan.seconds(5)))),
    (&[Feature::Services], 1, |plan, _| Some(Fault::CarrierBlip(plan.seconds(5)))),
    (&[Feature::Services], 1, |plan, node| Some(Fault::LinkBlip(node, plan.seconds(5)))),
    (&[Feature::Services], 2, |plan, _| Some(Fault::NoGateway(plan.some_nodes()))),
    (&[Feature::Services], 1, |_, node| Some(Fault::BestReplica(node))),
];

/// Returns a topology's faults, each repeated by its weight.
pub(super) fn lots(topology: &Topology) -> Vec<Kind> {
    let allowed =
        FAULTS.iter().filter(|(features, ..)| features.iter().any(|feature| topology.has(*feature)));
    allowed.flat_map(|&(_, weight, kind)| std::iter::repeat_n(kind, weight)).collect()
}

impl super::Planner {
    /// A bare majority starts again.
    fn lose_rings(&mut self) -> Fault {
        self.off = self.nodes.iter().cloned().collect();
        while self.off.len() * 2 >= self.nodes.len() {
            let node = self.node();
            self.off.remove(&node);
        }
        Fault::LoseRings(self.nodes.iter().filter(|node| !self.off.contains(*node)).cloned().collect())
    }
}
