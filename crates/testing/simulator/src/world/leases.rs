// SPDX-License-Identifier: GPL-2.0-or-later
//! The two routes of SBD's beacons, and the check that an expired lease has reset its node (rule F12).
//!
//! Every watchdog is hardware that has passed its test. A bad link loses every third datagram.

use super::sbd::SbdInput;
use super::{CLUSTER_DELAY, Delivery, World};
use crate::topology::Feature;
use ::sbd::core::inquisitor::Event;
use ::sbd::core::lease::{self, GROUP, Outgoing, RingSettings, Route};
use ::sbd::core::trust::{ArmedWatchdog, Timer};
use messages::core::Input;
use messages::fencer::SbdState;
use messages::lease::Beacon;
use model::lease::Proof;
use std::time::Duration;

/// `SBD_WATCHDOG_TIMEOUT` beside leases.
pub(super) const WATCHDOG_S: u32 = 5;
/// The detection time that SBD reads. With it, a lease expires before the other checks of SBD would reset its node.
const DETECTION: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct LeaseLink {
    /// A beacon that waits for the next ring.
    unsent: Option<Beacon>,
    /// What Corosync has for a suspended node. Its datagrams are lost.
    held: Vec<lease::Input>,
    /// The time of the last wake-up that was scheduled.
    wakes_at: Option<Duration>,
    /// The ring of the last membership that was sent to this process.
    ring: Option<u64>,
}

impl World {
    pub(super) fn knows_leases(&self, node: u32) -> bool {
        self.physics.topology.has(Feature::Lease)
            && !self.is_remote(node)
            && !self.physics.is_pacemaker_peer(node)
    }

    /// Joins the group once Corosync runs.
    pub(super) fn join_leases(&mut self, node: u32) {
        let has_disk = self.physics.topology.has(Feature::SbdDisk);
        let can_join = self.knows_leases(node) && !has_disk && self.network.is_up(node);
        let Some(sbd) = self.sbds.get_mut(&node).filter(|sbd| can_join && sbd.link.is_none()) else { return };
        sbd.link = Some(LeaseLink::default());
        let (session, timeout) = (sbd.life, sbd.watchdog);
        self.network.join(GROUP, node, u32::try_from(session).unwrap_or(u32::MAX));
        let watchdog = ArmedWatchdog { timer: Timer::Hardware, ..ArmedWatchdog::unknown(timeout) };
        let proof = Proof::Passed { fired_ms: 0, setup: Some(watchdog.setup) };
        for event in [Event::Armed(watchdog), Event::Proof(proof), Event::Kept(true)] {
            self.inquire(node, event);
        }
        let topology = &self.physics.topology;
        let has_small_quorums = topology.has_small_quorums() && !topology.has(Feature::Votes);
        let settings = RingSettings { detection: DETECTION, has_small_quorums, expected_votes: None };
        self.deliver_to_lease(node, lease::Input::Settings(settings));
        self.announce_to_leases();
    }

    pub(super) fn read_ruling_for_lease(&mut self, node: u32) {
        if let Some(time) =
            self.corosync.as_ref().and_then(|it| it.rulings.get(&node)).map(|it| it.claim_time)
        {
            self.tend_lease(node, Some(lease::Input::ClaimTime(time)));
        }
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

    /// Delivers in Corosync's order, and with its lag.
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
                let Input::Membership(membership) = input else { continue };
                let is_first =
                    self.link(node).is_some_and(|link| link.ring.replace(membership.ring).is_none());
                if let Some(session) = self.sbds.get(&node).map(|sbd| sbd.life).filter(|_| is_first) {
                    self.deliver_to_lease(node, lease::Input::Joined { node, session });
                }
                self.deliver_to_lease(node, lease::Input::Membership(membership));
            }
        }
        for node in members {
            if let Some(beacon) = self.link(node).and_then(|link| link.unsent.take()) {
                self.broadcast_beacon(node, beacon);
            }
        }
    }

    pub(super) fn send_beacon(
        &mut self,
        from: u32,
        Outgoing { beacon, is_direct, is_through_corosync }: Outgoing,
    ) {
        let is_bad = |node| self.corosync.as_ref().is_some_and(|it| it.bad_links.contains_key(&node));
        let is_lost = |to| (is_bad(from) || is_bad(to)) && beacon.number.is_multiple_of(3);
        let reaches = |to: u32| is_direct && to != from && self.network.can_hear(from, to) && !is_lost(to);
        let receivers =
            Vec::from_iter(self.sbds.iter().filter(|(to, _)| reaches(**to)).map(|(to, sbd)| (*to, sbd.life)));
        for (node, life) in receivers {
            let input = SbdInput::Lease(lease::Input::Beacon(from, Route::Direct, beacon.clone()));
            self.schedule(CLUSTER_DELAY, Delivery::Sbd { node, life, input });
        }
        if is_through_corosync {
            self.broadcast_beacon(from, beacon);
        }
    }

    fn broadcast_beacon(&mut self, from: u32, beacon: Beacon) {
        if !self.can_send(from) {
            return self.link(from).into_iter().for_each(|link| link.unsent = Some(beacon.clone()));
        }
        for node in self.lease_members() {
            if self.network.can_hear(from, node) {
                self.deliver_to_lease(node, lease::Input::Beacon(from, Route::Corosync, beacon.clone()));
            }
        }
    }

    /// Passes an input to the inquisitor, after those that it has missed.
    pub(super) fn tend_lease(&mut self, node: u32, input: Option<lease::Input>) {
        let stands_still = self.stands_still(node);
        let Some(link) = self.link(node) else { return };
        link.held.extend(
            input.filter(|it| !(stands_still && matches!(it, lease::Input::Beacon(_, Route::Direct, _)))),
        );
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
        let Some(sbd) = self.sbds.get(&node).filter(|sbd| sbd.link.is_some()) else { return };
        let report = sbd.inquisitor.leases(self.now_on(node).instant);
        let is_in_this_ring = sbd.link.as_ref().is_some_and(|link| link.ring == Some(report.ring));
        self.set_alarm(node);
        let name = self.name(node);
        let known = self.physics.lease_reports.insert(name.clone(), report.clone()).unwrap_or_default();
        for &other in report.expired.difference(&known.expired) {
            let text = format!("knows that the lease of {} has expired", self.name(other));
            self.note(&name, &text);
            // A node that lags behind reports on an earlier life (rule F2).
            if is_in_this_ring && self.has_outlived_lease(other) {
                let text =
                    format!("sbd on {name}, at {:.3?}, {text}, but that node has not been reset", self.clock);
                self.broken_invariant.get_or_insert(text);
            }
        }
    }

    /// Whether a node is armed, and has had quorum since its SBD started. A lease that has expired would have ended that SBD.
    fn has_outlived_lease(&self, node: u32) -> bool {
        self.sbds
            .get(&node)
            .is_some_and(|sbd| sbd.has_had_quorum && matches!(sbd.inquisitor.state(), SbdState::Armed { .. }))
    }
}
