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

impl Planner {
    /// Returns a plan of `count` faults, including repairs.
    pub(super) fn episodes(&mut self, topology: &Topology, count: usize) -> Vec<Moment> {
        let special = special::lots(topology);
        let common: Vec<_> =
            TROUBLES.iter().flat_map(|&(weight, kind)| std::iter::repeat_n(kind, weight)).collect();
        let (mut plan, mut at) = (Vec::new(), Duration::from_secs(10));
        let mut faults: Vec<Fault> =
            topology.has(Feature::Tickets).then_some(Fault::Ticket(true)).into_iter().collect();
        faults.extend(topology.has(Feature::Remote).then_some(Fault::Start(REMOTE.to_owned())));
        while plan.len() < count {
            for fault in self.repairs(&std::mem::take(&mut faults)) {
                at += self.seconds(5) + if fault == Fault::SetAttribute { REST / 4 } else { Duration::ZERO };
                plan.push(Moment { at, fault });
            }
            at += REST;
            let (node, is_maintenance) = (self.node(), self.rng.one_in(4));
            faults.extend(is_maintenance.then_some(Fault::Maintenance(true)));
            for _ in 0..=self.rng.roll(3) {
                let lots = if special.is_empty() || self.rng.one_in(2) { &common } else { &special };
                let kind = self.rng.pick(lots).copied();
                faults.extend(kind.and_then(|kind| kind(self, node.clone())));
            }
            for fault in faults.iter().cloned() {
                at += self.seconds(10);
                plan.push(Moment { at, fault });
            }
            if faults.contains(&Fault::Maintenance(true)) {
                at += self.seconds(60);
                plan.push(Moment { at, fault: Fault::Maintenance(false) });
            }
            at += self.seconds(120);
        }
        plan.truncate(count);
        plan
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
