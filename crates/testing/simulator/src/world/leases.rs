// SPDX-License-Identifier: GPL-2.0-or-later
//! The process group of SBD's leases, and the check that an expired lease has reset its node (rule F10).

use super::sbd::SbdInput;
use super::{Delivery, World};
use crate::topology::Feature;
use ::sbd::core::inquisitor::Event;
use ::sbd::core::lease::{self, Beacon, GROUP, RingSettings};
use messages::core::Input;
use messages::fencer::OwnLease;
use model::sbd::LeaseTimes;
use std::time::Duration;

/// `SBD_WATCHDOG_TIMEOUT` beside leases. With [`DETECTION`], a lease resets a node before SBD's other checks do.
pub(super) const WATCHDOG_S: u32 = 5;
/// The detection time that SBD reads.
const DETECTION: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct LeaseLink {
    /// The time of this life's first report.
    began_at: Option<Duration>,
    /// A beacon that waits for the next ring.
    unsent: Option<Beacon>,
    /// The inputs of a suspended node.
    held: Vec<lease::Input>,
    /// The time of the last wake-up that was scheduled.
    wakes_at: Option<Duration>,
}

impl World {
    pub(super) fn knows_leases(&self, node: u32) -> bool {
        self.physics.topology.has(Feature::Lease)
            && !self.is_remote(node)
            && !self.physics.is_pacemaker_peer(node)
    }

    pub(super) fn join_leases(&mut self, node: u32) {
        let Some(sbd) = self.sbds.get_mut(&node) else { return };
        sbd.link = Some(LeaseLink::default());
        self.network.join(GROUP, node, u32::try_from(sbd.life).unwrap_or(u32::MAX));
        let topology = &self.physics.topology;
        let has_small_quorums = topology.has_small_quorums() && !topology.has(Feature::Votes);
        let settings = RingSettings { detection: DETECTION, has_small_quorums, expected_votes: None };
        self.deliver_to_lease(node, lease::Input::Settings(settings));
        self.deliver_to_lease(node, lease::Input::Joined(node));
        self.announce_to_leases();
    }

    pub(super) fn leave_leases(&mut self, node: u32) {
        if self.sbds.get_mut(&node).and_then(|sbd| sbd.link.take()).is_some() {
            self.network.leave(GROUP, node);
            self.physics.lease_reports.remove(&self.name(node));
            self.announce_to_leases();
        }
    }

    fn link(&mut self, node: u32) -> Option<&mut LeaseLink> {
        self.sbds.get_mut(&node)?.link.as_mut()
    }

    fn lease_members(&self) -> Vec<u32> {
        self.sbds.iter().filter(|(_, sbd)| sbd.link.is_some()).map(|(node, _)| *node).collect()
    }

    fn deliver_to_lease(&mut self, node: u32, input: lease::Input) {
        if let Some(life) = self.sbds.get(&node).map(|sbd| sbd.life) {
            let delay = self.next_in_line(node);
            self.schedule(delay, Delivery::Sbd { node, life, input: SbdInput::Lease(input) });
        }
    }

    pub(super) fn announce_to_leases(&mut self) {
        let members = self.lease_members();
        for &node in &members {
            let inputs = self.corosync.as_mut().map(|it| it.report((GROUP, node), &self.network, self.clock));
            for input in inputs.into_iter().flatten() {
                if let Input::Membership(membership) = input {
                    self.deliver_to_lease(node, lease::Input::Membership(membership));
                }
            }
        }
        for node in members {
            if let Some(beacon) = self.link(node).and_then(|link| link.unsent.take()) {
                self.send_beacon(node, beacon);
            }
        }
    }

    pub(super) fn send_beacon(&mut self, from: u32, beacon: Beacon) {
        if !self.can_send(from) {
            return self.link(from).into_iter().for_each(|link| link.unsent = Some(beacon.clone()));
        }
        for node in self.lease_members() {
            if self.network.can_hear(from, node) {
                self.deliver_to_lease(node, lease::Input::Beacon(from, beacon.clone()));
            }
        }
    }

    /// Passes an input to the inquisitor, after those that it has missed.
    pub(super) fn tend_lease(&mut self, node: u32, input: Option<lease::Input>) {
        let stands_still = self.stands_still(node);
        let Some(link) = self.link(node) else { return };
        link.held.extend(input);
        if !stands_still {
            for input in std::mem::take(&mut link.held) {
                self.inquire(node, Event::Lease(input));
            }
        }
        self.set_alarm(node);
    }

    /// Schedules a wake-up for the next beacon or the watchdog. The loop alone would let that fire later than a lease assumes.
    fn set_alarm(&mut self, node: u32) {
        let Some(sbd) = self.sbds.get(&node) else { return };
        let beacon = sbd.inquisitor.next_timeout().map(|at| self.clock_of(node).reaches(at));
        let due = beacon.into_iter().chain(sbd.fires_at).filter(|at| *at > self.clock).min();
        let (life, clock) = (sbd.life, self.clock);
        if let Some((due, link)) = due.zip(self.link(node))
            && link.wakes_at.is_none_or(|at| at <= clock || due < at)
        {
            link.wakes_at = Some(due);
            self.schedule(due - clock, Delivery::Sbd { node, life, input: SbdInput::Wake });
        }
    }

    pub(super) fn publish_leases(&mut self, node: u32) {
        let Some(report) = self.sbds.get(&node).and_then(|sbd| sbd.inquisitor.leases()) else { return };
        self.set_alarm(node);
        let clock = self.clock;
        if let Some(link) = self.link(node) {
            link.began_at.get_or_insert(clock);
        }
        let name = self.name(node);
        let known = self.physics.lease_reports.insert(name.clone(), report.clone()).unwrap_or_default();
        for &other in report.expired.iter().filter(|other| !known.expired.contains(other)) {
            let text = format!("knows that the lease of {} has expired", self.name(other));
            self.note(&name, &text);
            let own = self.sbds.get(&other).and_then(|sbd| sbd.inquisitor.leases()).map(|it| it.own);
            // A life that is shorter than a term has no expired promise: a node that lags behind reports on the one before (rule F2).
            let term = LeaseTimes::new(DETECTION, Duration::from_secs(WATCHDOG_S.into())).term;
            let is_new = self.link(other).and_then(|link| link.began_at).is_some_and(|at| clock - at < term);
            if matches!(own, Some(OwnLease::Held { .. })) && !is_new {
                let text =
                    format!("sbd on {name}, at {:.3?}, {text}, but that node still holds it", self.clock);
                self.broken_invariant.get_or_insert(text);
            }
        }
    }
}
