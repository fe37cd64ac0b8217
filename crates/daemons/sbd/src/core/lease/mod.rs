// SPDX-License-Identifier: GPL-2.0-or-later
//! The lease (rule F10): a node's watchdog fires unless a majority keeps confirming it, so the others know when it must be off.
//!
//! Every node broadcasts a [`Beacon`] once in an interval. As `holder` it counts the confirmations of its own beacons, which gives the
//! inquisitor a deadline. As `witness` it records the others' beacons, and concludes whose lease has expired.

mod beacon;
mod holder;
mod ring;
#[cfg(test)]
mod tests;
mod witness;

pub use beacon::Beacon;

use holder::Holder;
use messages::core::Membership;
use messages::fencer::{LeaseReport, OwnLease, WatchdogTest};
use model::Instant;
use model::sbd::LeaseTimes;
use ring::Ring;
use std::time::Duration;
use witness::Witness;

/// The process group of the beacons.
pub const GROUP: &str = "sbd:lease";

/// For how long a term outlasts the timeouts that it was derived from. When a reload shortens `token`, knet judges the links by the
/// new timeout and the old ping interval, so that all go down, and the ring stalls for longer than the new timeouts explain.
const SETTLING: Duration = Duration::from_secs(30);

/// The settings of Corosync that are in effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RingSettings {
    /// See [`LeaseTimes::new`].
    pub detection: Duration,
    /// A quorum device, `two_node`, `auto_tie_breaker`, `last_man_standing` or `allow_downscale` is configured.
    pub has_small_quorums: bool,
    /// The expected votes; `None` if they are those of the node list.
    pub expected_votes: Option<u32>,
}

/// An event of the cluster layer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// The group was joined by the node with this ID.
    Joined(u32),
    Settings(RingSettings),
    Membership(Membership),
    /// A beacon from the node with this ID, which may be the local one.
    Beacon(u32, Beacon),
    Disconnected,
}

/// The progress of the local beacons. Only one is on its way at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Sending {
    Disconnected,
    Due(Instant),
    /// The next one is due at this time, once the last has been delivered.
    InFlight(Instant),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    local: u32,
    watchdog: Duration,
    settings: Option<RingSettings>,
    /// The longest detection time of recent settings, and when it ceases to count.
    former: Option<(Duration, Instant)>,
    is_wanted: bool,
    /// The last feeding before the watchdog's test.
    unfed_since: Option<Instant>,
    ring: Ring,
    sending: Sending,
    next_number: u64,
    /// The last local beacon that was delivered in the current membership.
    delivered: Option<u64>,
    holder: Holder,
    witness: Witness,
}

impl Lease {
    /// `first_number` must be far from the numbers of this node's earlier lives, whose confirmations may still arrive.
    pub fn new(first_number: u64, watchdog: Duration) -> Lease {
        Lease {
            local: 0,
            watchdog,
            settings: None,
            former: None,
            is_wanted: false,
            unfed_since: None,
            ring: Ring::default(),
            sending: Sending::Disconnected,
            next_number: first_number,
            delivered: None,
            holder: Holder::default(),
            witness: Witness::default(),
        }
    }

    /// Sets the timeout that the watchdog really has.
    pub fn set_watchdog(&mut self, timeout: Duration) {
        self.watchdog = timeout;
    }

    /// Asks for a lease, or for its end. Either takes effect with a majority.
    pub fn set_wanted(&mut self, is_wanted: bool) {
        self.is_wanted = is_wanted;
    }

    /// Ends the lease at once. The node must have withdrawn its announcement (rule F4).
    pub fn release(&mut self) {
        self.is_wanted = false;
        self.holder.release();
    }

    /// Begins a test of the watchdog, which was just fed. The beacons show how long the node lives on.
    pub fn begin_test(&mut self, now: Instant) {
        self.unfed_since = Some(now);
    }

    pub fn is_testing(&self) -> bool {
        self.unfed_since.is_some()
    }

    /// Ends a test in which the watchdog has not fired, and returns whether there was one.
    pub fn end_failed_test(&mut self, now: Instant) -> bool {
        self.unfed_since
            .take_if(|since| now.since(*since) >= model::sbd::test_duration(self.watchdog))
            .is_some()
    }

    /// Returns the time by which this node must have been reset; `None` without a lease.
    pub fn deadline(&self) -> Option<Instant> {
        self.holder.deadline()
    }

    /// Whether a watchdog that is fed now fires by the deadline.
    pub fn allows_feeding(&self, now: Instant) -> bool {
        self.deadline().is_none_or(|deadline| now + self.watchdog <= deadline)
    }

    pub fn times(&self) -> LeaseTimes {
        LeaseTimes::new(self.detection(), self.watchdog)
    }

    fn detection(&self) -> Duration {
        let current = self.settings.map(|it| it.detection);
        current.max(self.former.map(|(detection, _)| detection)).unwrap_or_default()
    }

    /// Whether every quorum is a majority of the listed votes; `None` before Corosync has answered.
    fn needs_majority(&self) -> Option<bool> {
        let RingSettings { has_small_quorums, expected_votes, .. } = self.settings?;
        let is_lowered = expected_votes.is_some_and(|votes| u64::from(votes) < self.ring.votes_of(|_| true));
        Some(!has_small_quorums && !is_lowered)
    }

    pub fn report(&self) -> LeaseReport {
        let own = match self.needs_majority() {
            Some(false) => OwnLease::SmallQuorum,
            _ if self.deadline().is_some() => OwnLease::Held { wait_ms: millis(self.times().wait()) },
            _ => OwnLease::None,
        };
        LeaseReport {
            own,
            watchdog_ms: millis(self.watchdog),
            ring: self.ring.number,
            expired: self.witness.expired().iter().copied().collect(),
            tested: self.witness.tested().clone().into_iter().collect(),
        }
    }

    pub fn handle(&mut self, now: Instant, input: Input) {
        match input {
            Input::Joined(local) => (self.local, self.sending) = (local, Sending::Due(now)),
            Input::Settings(settings) => {
                if self.settings.is_some_and(|old| settings.detection < old.detection) {
                    self.former = Some((self.detection(), now + SETTLING));
                }
                self.settings = Some(settings);
            }
            Input::Membership(membership) => {
                (self.ring, self.delivered) = (Ring::of(&membership), None);
                self.witness.membership_changed(now, &self.ring);
            }
            Input::Beacon(from, beacon) if from == self.local => {
                self.own_beacon_delivered(now, beacon.number)
            }
            Input::Beacon(from, beacon) => {
                let confirmed = beacon.heard.get(&self.local).map(|heard| heard.number);
                let asked_at = confirmed.and_then(|number| self.holder.sent_at(number));
                confirmed.into_iter().for_each(|number| self.holder.confirm(from, number));
                self.witness.hear(now, &self.ring, from, &beacon, asked_at);
                self.holder.count(now, self.local, &self.ring);
                self.witness.conclude(now, self.local, &self.ring);
            }
            // The memberships in between are lost, and with them the right to testify.
            Input::Disconnected => {
                (self.sending, self.delivered) = (Sending::Disconnected, None);
                (self.ring, self.witness) = (Ring::default(), Witness::default());
            }
        }
    }

    /// A node sends only while it has Corosync's token, so that has visited all members between two of its beacons. A member without
    /// a process in the group thereby confirms the first: it has no record by which it could ever testify against it.
    fn own_beacon_delivered(&mut self, now: Instant, number: u64) {
        let Sending::InFlight(due) = self.sending else { return };
        if number.saturating_add(1) != self.next_number {
            return;
        }
        self.sending = Sending::Due(due);
        if let Some(earlier) = self.delivered.replace(number) {
            self.ring.bystanders().for_each(|node| self.holder.confirm(node, earlier));
        }
        self.holder.count(now, self.local, &self.ring);
    }

    /// Returns the time at which [`Lease::poll`] has a beacon.
    pub fn next_timeout(&self) -> Option<Instant> {
        if let Sending::Due(at) = self.sending { Some(at) } else { None }
    }

    /// Returns the beacon to broadcast, if one is due. Its promise binds this node from now on.
    pub fn poll(&mut self, now: Instant) -> Option<Beacon> {
        self.next_timeout().filter(|at| *at <= now)?;
        self.former.take_if(|(_, until)| *until <= now);
        let LeaseTimes { interval, term } = self.times();
        // A node that could not feed its watchdog by its last confirmation does not begin a lease.
        let can_hold = self.deadline().is_some()
            || self.ring.is_quorate
                && self.holder.confirmed_at().is_some_and(|at| now + self.watchdog <= at + term);
        let term = (self.is_wanted && self.needs_majority() == Some(true) && can_hold).then_some(term);
        let test = self.unfed_since.map(|since| WatchdogTest {
            unfed_ms: millis(now.since(since)),
            timeout_ms: millis(self.watchdog),
        });
        let interval = if test.is_some() { LeaseTimes::INTERVAL_MIN } else { interval };
        let number = self.next_number;
        (self.next_number, self.sending) = (number.saturating_add(1), Sending::InFlight(now + interval));
        self.holder.request(now, number, term);
        Some(Beacon {
            number,
            term,
            list: self.ring.list(),
            heard: self.witness.heard(now, &self.ring),
            test,
        })
    }
}

fn millis(span: Duration) -> u32 {
    u32::try_from(span.as_millis()).unwrap_or(u32::MAX)
}
