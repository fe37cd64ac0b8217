// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates plans in episodes: a few faults on one node, their repair, and a quiet period. Unexplained fencing and
//! stops can only be detected in a settled cluster.

use super::{Planner, TROUBLES, special};
use crate::fault::Fault;
use crate::scenario::Moment;
use crate::topology::{Feature, REMOTE, Topology};
use std::time::Duration;

/// Enough to recover, and to be quiet for as long as the check `explained` demands.
const REST: Duration = Duration::from_secs(220);

/// A plan in the making.
struct Episodes {
    plan: Vec<Moment>,
    at: Duration,
    /// The faults that have not been repaired.
    open: Vec<Fault>,
}

impl Episodes {
    fn new(topology: &Topology) -> Episodes {
        let mut open: Vec<Fault> =
            topology.has(Feature::Tickets).then_some(Fault::Ticket(true)).into_iter().collect();
        open.extend(topology.has(Feature::Remote).then_some(Fault::Start(REMOTE.to_owned())));
        Episodes { plan: Vec::new(), at: Duration::from_secs(10), open }
    }

    fn add(&mut self, pause: Duration, fault: Fault) {
        self.at += pause;
        self.plan.push(Moment { at: self.at, fault });
    }
}

impl Planner {
    /// Returns a plan of `count` faults, including repairs.
    pub(super) fn episodes(&mut self, topology: &Topology, count: usize) -> Vec<Moment> {
        let mut episodes = Episodes::new(topology);
        while episodes.plan.len() < count {
            self.repair(&mut episodes);
            self.round(topology, &mut episodes);
        }
        episodes.plan.truncate(count);
        episodes.plan
    }

    /// Returns a plan with one round of faults, which may be repaired.
    pub(super) fn single_round(&mut self, topology: &Topology) -> Vec<Moment> {
        let mut episodes = Episodes::new(topology);
        self.repair(&mut episodes);
        self.round(topology, &mut episodes);
        if self.rng.one_in(2) {
            self.repair(&mut episodes);
        }
        episodes.plan
    }

    fn round(&mut self, topology: &Topology, episodes: &mut Episodes) {
        let special = special::lots(topology);
        let common: Vec<_> =
            TROUBLES.iter().flat_map(|&(weight, kind)| std::iter::repeat_n(kind, weight)).collect();
        let (node, is_maintenance) = (self.node(), self.rng.one_in(4));
        let has_story = topology.has(Feature::Services) && self.rng.one_in(2);
        let mut faults = if has_story { self.story(topology, node.clone()) } else { Vec::new() };
        faults.extend(is_maintenance.then_some((10, Fault::Maintenance(true))));
        for _ in u64::from(has_story)..=self.rng.roll(3) {
            let lots = if special.is_empty() || self.rng.one_in(2) { &common } else { &special };
            let kind = self.rng.pick(lots).copied();
            faults.extend(kind.and_then(|kind| kind(self, node.clone())).map(|fault| (10, fault)));
        }
        for (pause_max_s, fault) in faults {
            episodes.open.push(fault.clone());
            episodes.add(self.seconds(pause_max_s), fault);
        }
        if episodes.open.contains(&Fault::Maintenance(true)) {
            episodes.add(self.seconds(60), Fault::Maintenance(false));
        }
        episodes.at += self.seconds(120);
    }

    fn repair(&mut self, episodes: &mut Episodes) {
        for fault in self.repairs(&std::mem::take(&mut episodes.open)) {
            let pause =
                self.seconds(5) + if fault == Fault::SetAttribute { REST / 4 } else { Duration::ZERO };
            episodes.add(pause, fault);
        }
        episodes.at += REST;
    }

    /// Returns the repairs for these faults.
    fn repairs(&mut self, faults: &[Fault]) -> Vec<Fault> {
        let mut repairs = vec![Fault::Mend, Fault::Heal];
        repairs.extend(std::mem::take(&mut self.frozen).into_iter().map(Fault::Thaw));
        for fault in faults {
            match fault {
                Fault::Standby(node) => repairs.push(Fault::Online(node.clone())),
                Fault::Place(resource, ..) => repairs.push(Fault::Clear(resource.clone())),
                Fault::Ticket(_) if self.rng.one_in(2) => repairs.push(Fault::Ticket(true)),
                // Pacemakerd has stopped respawning the daemon.
                Fault::Doom(_, node) => {
                    repairs.extend([Fault::Crash(node.clone()), Fault::Start(node.clone())])
                }
                Fault::Start(node) | Fault::Stop(node) | Fault::Crash(node) | Fault::Unplug(node)
                    if node == REMOTE =>
                {
                    repairs.extend([Fault::Start(node.clone()), Fault::SetAttribute]);
                }
                // SBD does not start without its disk.
                Fault::Unplug(node) | Fault::LoseSbdDisk(node) => _ = self.off.insert(node.clone()),
                _ => {}
            }
        }
        repairs.extend(std::mem::take(&mut self.off).into_iter().map(Fault::Start));
        repairs
    }
}
