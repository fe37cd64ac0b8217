// SPDX-License-Identifier: GPL-2.0-or-later
//! Concludes which leases have expired, from the other nodes' beacons and testimonies.

use super::beacon::{Beacon, Heard};
use super::ring::Ring;
use messages::core::Incarnation;
use messages::fencer::WatchdogTest;
use model::sbd::LeaseTimes;
use model::{Flaw, Instant, flaw};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a beacon's sender since that beacon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Presence {
    InGroup(Incarnation),
    Lost,
    /// The node is a member again, and may have booted.
    Replaced,
}

impl Presence {
    /// Returns `None` if the record no longer speaks for the node's resources.
    fn follow(self, ring: &Ring, node: u32) -> Option<Presence> {
        match (self, ring.is_member(node), ring.process(node)) {
            (Presence::InGroup(own), _, Some(process)) if own == process => Some(self),
            (Presence::InGroup(_) | Presence::Lost, false, _) => Some(Presence::Lost),
            (Presence::Lost | Presence::Replaced, true, None) => Some(Presence::Replaced),
            // It has exited, makes new promises, or has been a member without any.
            _ => None,
        }
    }
}

/// The last beacon of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Record {
    number: u64,
    presence: Presence,
    list: u64,
    /// The node has been reset by then, unless a majority has confirmed a later beacon.
    expires_at: Option<Instant>,
    test: Option<WatchdogTest>,
}

/// A peer's records that were expired at one time. Times are those of the local clock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Testimony {
    /// The peer has testified after this time, since it had heard the local beacon that was sent then.
    until: Instant,
    /// By node: a time at which its record had expired already.
    since: BTreeMap<u32, Instant>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Witness {
    records: BTreeMap<u32, Record>,
    /// By peer.
    testimony: BTreeMap<u32, Testimony>,
    /// Evidence counts from then on: an absent node may have been a member before.
    membership_at: Instant,
    expired: BTreeSet<u32>,
    /// By node: the test in which it was last lost.
    tested: BTreeMap<u32, WatchdogTest>,
}

impl Witness {
    /// Returns the nodes that have been reset since their last beacon.
    pub fn expired(&self) -> &BTreeSet<u32> {
        &self.expired
    }

    pub fn tested(&self) -> &BTreeMap<u32, WatchdogTest> {
        &self.tested
    }

    pub fn membership_changed(&mut self, now: Instant, ring: &Ring) {
        self.records.retain(|&node, record| {
            let presence = record.presence.follow(ring, node).filter(|_| ring.is_listed(node));
            if !matches!(presence, Some(Presence::InGroup(_))) {
                self.tested.extend(record.test.take().map(|test| (node, test)));
            }
            presence.inspect(|presence| record.presence = *presence).is_some()
        });
        self.testimony.clear();
        self.expired.clear();
        self.membership_at = now;
    }

    /// `asked_at`: when the local beacon that this one confirms was sent.
    pub fn hear(&mut self, now: Instant, ring: &Ring, from: u32, beacon: &Beacon, asked_at: Option<Instant>) {
        let Some(process) = ring.process(from) else { return };
        let expires_at = beacon.term.map(|term| now + LeaseTimes::expiry(term));
        let record = Record {
            number: beacon.number,
            presence: Presence::InGroup(process),
            list: beacon.list,
            expires_at,
            test: beacon.test,
        };
        self.records.insert(from, record);
        if beacon.test.is_some() {
            self.tested.remove(&from);
        }
        if let Some(until) = asked_at.filter(|_| beacon.list == ring.list()) {
            let since = |(node, heard): (&u32, &Heard)| {
                let span = LeaseTimes::at_least(heard.expired_for?);
                Some((*node, Instant::since_origin(now.elapsed().saturating_sub(span))))
            };
            let since = beacon.heard.iter().filter_map(since).collect();
            self.testimony.insert(from, Testimony { until, since });
        }
    }

    /// Returns the confirmations and the testimony for a beacon.
    pub fn heard(&self, now: Instant, ring: &Ring) -> BTreeMap<u32, Heard> {
        let entry = |node| {
            let expired_for = self.expired_at(now, ring, node).map(|at| now.since(at));
            let number = self.records.get(&node).map(|record| record.number);
            Some((node, Heard { number: number.or(expired_for.map(|_| 0))?, expired_for }))
        };
        self.records.keys().copied().chain(ring.outside_group()).filter_map(entry).collect()
    }

    /// Returns when a node's record has expired. Without a record, this SBD may have confirmed anything before its restart.
    fn expired_at(&self, now: Instant, ring: &Ring, node: u32) -> Option<Instant> {
        let Some(record) = self.records.get(&node) else {
            return flaw::has(Flaw::LeaseForgotten).then_some(self.membership_at);
        };
        record.expires_at.filter(|at| *at <= now && record.list == ring.list())
    }

    /// Finds the nodes whose records were expired, at one moment, on so many nodes that the rest is no majority.
    pub fn conclude(&mut self, now: Instant, local: u32, ring: &Ring) {
        for node in ring.outside_group() {
            let own = self.expired_at(now, ring, node).map(|since| (local, since..=now));
            let others = self
                .testimony
                .iter()
                .filter_map(|(peer, it)| Some((*peer, *it.since.get(&node)?..=it.until)));
            let periods = BTreeMap::from_iter(own.into_iter().chain(others));
            let is_agreed = |moment: Instant| {
                !ring.is_majority(|peer| !periods.get(&peer).is_some_and(|period| period.contains(&moment)))
            };
            if periods.values().any(|period| is_agreed(self.membership_at.max(*period.start()))) {
                self.expired.insert(node);
            }
        }
    }
}
