// SPDX-License-Identifier: GPL-2.0-or-later
//! The lease (rule F12): a node's watchdog fires unless a majority keeps confirming it, so the others know when it must be off.
//!
//! Each node sends a [`Beacon`] to every `peer` once in an interval. As `holder` it counts their confirmations, which gives the
//! inquisitor a deadline. From their `testimony` it concludes whose lease has expired.
//!
//! Beacons go directly from node to node. Corosync carries only the few that introduce a session, or end a lease that has no other way.

mod holder;
mod peer;
mod ring;
mod testimony;
#[cfg(test)]
mod tests;

use holder::Holder;
use messages::core::Membership;
use messages::lease::{Beacon, Heard, PEERS_MAX};
use model::lease::{LeaseReport, LeaseTimes, Standing};
use model::witness::Basis;
use model::{Flaw, Instant, flaw};
use peer::Peer;
use ring::Ring;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use testimony::Testimonies;

/// The process group. The SBD of 0.3.0 is in `sbd:lease`, and takes members outside that group for confirming its lease.
pub const GROUP: &str = "sbd:beacons";

/// The settings of Corosync that are in effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RingSettings {
    /// See [`LeaseTimes::new`].
    pub detection: Duration,
    /// A quorum device, `two_node`, `auto_tie_breaker`, `last_man_standing` or `allow_downscale` is configured, or a member has
    /// other votes than the listed ones.
    pub has_small_quorums: bool,
    /// The expected votes; `None` if they are those of the node list.
    pub expected_votes: Option<u32>,
}

/// The way by which a beacon has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Route {
    Direct,
    /// Through the process group, in order with the memberships.
    Corosync,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// The group was joined by the node with this ID. The session is the same for the life of the process.
    Joined {
        node: u32,
        session: u64,
    },
    Settings(RingSettings),
    /// See [`LeaseTimes::new`].
    ClaimTime(Duration),
    Membership(Membership),
    /// An authentic beacon from the node with this ID. Corosync also delivers the local ones.
    Beacon(u32, Route, Beacon),
    /// The IDs of the nodes that the CIB shows as lost and to be fenced.
    Condemned(BTreeSet<u32>),
    Disconnected,
}

/// A beacon to send, and its routes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    pub beacon: Beacon,
    pub is_direct: bool,
    pub is_through_corosync: bool,
}

/// The state of the process group. A stalled ring delivers nothing, so only one beacon is on its way there at a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Group {
    #[default]
    Disconnected,
    Free,
    Delivering,
}

/// Whether the peers that answer directly are enough to testify.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Reach {
    Enough,
    /// They would not be even if all that take part answered.
    #[default]
    TooFewPeers,
    SilentSince(Instant),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Lease {
    local: u32,
    session: u64,
    /// The time from a feeding to the reset.
    watchdog: Duration,
    is_wanted: bool,
    settings: Option<RingSettings>,
    claim_time: Duration,
    ring: Ring,
    group: Group,
    /// The next beacon has to go through Corosync too.
    owes_group: bool,
    /// [`Beacon::seeks`] of the last one that has. Peers that send no beacons do not listen for direct ones.
    has_sought: bool,
    /// The last beacon before [`Lease::release`], until Corosync has delivered a later one.
    released_after: Option<u64>,
    /// The earliest time for the next beacon.
    due_at: Instant,
    reach: Reach,
    condemned: BTreeSet<u32>,
    holder: Holder,
    /// The nodes that may have a record of a local promise. One is dropped only when its process has visibly ended.
    peers: BTreeMap<u32, Peer>,
    testimonies: Testimonies,
}

impl Lease {
    /// Asks for a lease on a watchdog that fires within this time, or with `None` for its end. A majority has to confirm either.
    pub fn want(&mut self, watchdog: Option<Duration>) {
        self.is_wanted = watchdog.is_some();
        self.watchdog = watchdog.unwrap_or(self.watchdog);
    }

    /// Ends the lease at once. The node must have withdrawn its announcement (rule F4).
    pub fn release(&mut self) {
        if self.deadline().is_some() {
            (self.released_after, self.owes_group) = (Some(self.holder.last_number()), true);
        }
        self.is_wanted = false;
        self.holder.release();
    }

    /// Whether a member may still rely on a promise that [`Lease::release`] has ended. The node must not be announced as armed then.
    pub fn is_release_unknown(&self) -> bool {
        self.released_after.is_some()
    }

    /// Returns the time by which this node must have been reset; `None` without a lease.
    pub fn deadline(&self) -> Option<Instant> {
        self.holder.deadline()
    }

    /// Whether a watchdog that is fed now fires by the deadline.
    pub fn allows_feeding(&self, now: Instant) -> bool {
        self.deadline().is_none_or(|deadline| now + self.watchdog <= deadline)
    }

    /// Checks the relations between the fields.
    ///
    /// # Errors
    /// The first invariant that does not hold.
    pub fn check_invariants(&self) -> Result<(), String> {
        let expired = self.testimonies.expired();
        if self.ring.is_survivor() && self.deadline().is_some() {
            return Err("the survivor of two nodes has an open promise".to_owned());
        }
        if let Some(node) = expired.iter().find(|node| self.ring.is_member(**node)) {
            return Err(format!("the lease of member {node} counts as expired"));
        }
        if !expired.is_empty() && !self.ring.may_count_on_leases() {
            return Err("a lease counts as expired although its node may have been released".to_owned());
        }
        if self.released_after.is_some_and(|number| number > self.holder.last_number()) {
            return Err("a release follows a beacon that was never sent".to_owned());
        }
        if self.peers.len() > PEERS_MAX {
            return Err(format!("there are more than {PEERS_MAX} peers"));
        }
        self.holder.check_invariants()
    }

    fn times(&self) -> LeaseTimes {
        let claim = if flaw::has(Flaw::LeaseWithoutClaim) { Duration::ZERO } else { self.claim_time };
        LeaseTimes::new(self.settings.map(|it| it.detection).unwrap_or_default(), self.watchdog, claim)
    }

    /// Whether every quorum is a majority of the listed votes, or has the witness; `None` before Corosync has answered.
    fn needs_majority(&self) -> Option<bool> {
        let RingSettings { has_small_quorums, expected_votes, .. } = self.settings?;
        let is_lowered = expected_votes.is_some_and(|votes| u64::from(votes) < self.ring.votes.total());
        Some(match self.ring.basis {
            Basis::Votes => !has_small_quorums && !is_lowered,
            Basis::Witness => true,
            Basis::SlowWitness | Basis::Contest => false,
        })
    }

    fn may_promise(&self) -> bool {
        self.is_wanted && self.needs_majority() == Some(true)
    }

    fn seeks(&self) -> bool {
        self.may_promise() || self.deadline().is_some()
    }

    /// Whether any node needs this one's direct beacons.
    pub fn is_active(&self) -> bool {
        self.seeks() || self.peers.values().any(Peer::seeks)
    }

    /// The standing assumes that a lease is wanted.
    pub fn report(&self, now: Instant) -> LeaseReport {
        let times = self.times();
        let standing = match self.reach {
            _ if self.needs_majority() == Some(false) => Standing::SmallQuorum,
            Reach::Enough if self.deadline().is_some() => {
                Standing::Held { wait_ms: u32::try_from(times.wait().as_millis()).unwrap_or(u32::MAX) }
            }
            // A peer that has died is silent until Corosync has noticed.
            Reach::SilentSince(since) if now.since(since) > 2 * times.term => Standing::Unanswered,
            _ => Standing::TooFewPeers,
        };
        LeaseReport { standing, ring: self.ring.number, expired: self.testimonies.expired().clone() }
    }

    pub fn handle(&mut self, now: Instant, input: Input) {
        match input {
            Input::Joined { node, session } => {
                (self.local, self.session, self.group) = (node, session, Group::Free)
            }
            Input::Settings(settings) => self.settings = Some(settings),
            Input::ClaimTime(time) => self.claim_time = time,
            Input::Membership(membership) => self.membership_changed(now, Ring::of(&membership)),
            Input::Beacon(from, Route::Corosync, beacon) if from == self.local => {
                self.group = Group::Free;
                self.released_after.take_if(|last| beacon.number > *last);
            }
            Input::Beacon(from, route, beacon) => self.hear(now, from, route, &beacon),
            Input::Condemned(nodes) => self.condemned = nodes,
            // The memberships in between are lost, and with them the right to testify.
            Input::Disconnected => {
                self.peers.values_mut().for_each(Peer::may_have_restarted);
                (self.group, self.ring, self.testimonies) =
                    (Group::Disconnected, Ring::default(), Testimonies::new(now));
            }
        }
        self.count_confirmations();
    }

    fn membership_changed(&mut self, now: Instant, ring: Ring) {
        self.peers.retain(|&node, _| !ring.is_member(node) || ring.process(node).is_some());
        for (&node, peer) in self.peers.iter_mut().filter(|(node, _)| ring.is_member(**node)) {
            if ring.number != self.ring.number || ring.process(node) != self.ring.process(node) {
                peer.may_have_restarted();
            }
        }
        if ring.is_survivor() {
            self.holder.release();
        }
        (self.ring, self.testimonies, self.owes_group) = (ring, Testimonies::new(now), true);
    }

    /// A node without a session has no record of a promise, and can never testify. So it counts as confirming.
    fn count_confirmations(&mut self) {
        self.holder
            .count(|node, number| self.peers.get(&node).is_none_or(|peer| peer.confirms_after(number)));
    }

    fn withholds(&self, node: u32) -> bool {
        self.condemned.contains(&node)
            && self.ring.is_quorate
            && !self.ring.is_member(node)
            && !flaw::has(Flaw::LeaseNeverWithheld)
    }

    fn hear(&mut self, now: Instant, from: u32, route: Route, beacon: &Beacon) {
        let has_room = self.peers.len() < PEERS_MAX || self.peers.contains_key(&from);
        let is_new = self.peers.get(&from).is_none_or(|peer| peer.session() != beacon.session);
        if is_new && has_room && route == Route::Corosync {
            self.peers.insert(from, Peer::new(beacon.session));
        }
        let withholds = self.withholds(from);
        let Some(peer) = self.peers.get_mut(&from).filter(|peer| peer.session() == beacon.session) else {
            return;
        };
        let answer = beacon.heard.get(&self.local).filter(|answer| answer.session == self.session);
        let asked_at = answer.and_then(|answer| self.holder.sent_at(answer.number));
        if route == Route::Corosync {
            peer.seen_in_ring();
            if self.ring.basis != Basis::Votes {
                peer.met_in(self.ring.number);
            }
            self.owes_group |= beacon.is_urgent;
        }
        if !peer.hear(beacon, answer) {
            return;
        }
        if route == Route::Direct {
            // A node that is to be fenced goes on promising: a peer that has not heard of that yet would confirm a release.
            peer.answered(if answer.is_some_and(|answer| answer.is_withheld) { Some(now) } else { asked_at });
        }
        if !withholds {
            peer.grant(now, beacon, answer);
        }
        let list = self.ring.votes.digest();
        let shares_ring = self.ring.is_member(from) && beacon.ring == self.ring.number && beacon.list == list;
        if let Some(asked_at) = asked_at.filter(|_| shares_ring) {
            self.testimonies.hear(now, from, beacon, asked_at);
        }
        self.conclude(now);
    }

    fn conclude(&mut self, now: Instant) {
        let list = self.ring.votes.digest();
        let is_absent = |node: u32| !self.ring.is_member(node) && self.ring.may_count_on_leases();
        for (&node, peer) in self.peers.iter().filter(|(node, _)| is_absent(**node)) {
            let own = peer.expired_at(now, list).map(|since| (self.local, since));
            self.testimonies.conclude(now, (node, peer.session()), own, &self.ring.votes);
        }
    }

    fn is_for_group(&self) -> bool {
        self.group == Group::Free && (self.owes_group || self.seeks() != self.has_sought)
    }

    /// Returns the time at which [`Lease::poll`] has a beacon.
    pub fn next_timeout(&self) -> Option<Instant> {
        (self.is_active() || self.is_for_group()).then_some(self.due_at)
    }

    fn judge_reach(&self, now: Instant) -> Reach {
        let oldest = self.times().answer_age;
        let answers = |node| {
            self.peers.get(&node).and_then(Peer::answered_at).is_some_and(|at| now.since(at) <= oldest)
        };
        let takes_part = |node| self.peers.contains_key(&node) && self.ring.is_member(node);
        match self.reach {
            _ if self.ring.votes.meets_every_majority(answers) => Reach::Enough,
            _ if !(self.may_promise() && self.ring.votes.meets_every_majority(takes_part)) => {
                Reach::TooFewPeers
            }
            Reach::SilentSince(since) => Reach::SilentSince(since),
            Reach::Enough | Reach::TooFewPeers => Reach::SilentSince(now),
        }
    }

    /// Returns the beacon to send, if one is due. Its promise binds this node from now on.
    pub fn poll(&mut self, now: Instant) -> Option<Outgoing> {
        self.next_timeout().filter(|at| *at <= now)?;
        let LeaseTimes { interval, term, .. } = self.times();
        (self.due_at, self.reach) = (now + interval, self.judge_reach(now));
        // The survivor of two hears no beacons.
        if self.ring.is_survivor() {
            self.conclude(now);
        }
        // A promise that nobody could testify to would be a risk without a gain.
        let promises = self.may_promise()
            && self.reach == Reach::Enough
            && !self.ring.is_survivor()
            && self.deadline().map_or(self.ring.is_quorate, |deadline| now < deadline);
        let term = promises.then_some(term);
        let number = self.holder.send(now, term, &self.ring.votes);
        self.count_confirmations();
        let is_urgent = !promises && self.deadline().is_some() && !flaw::has(Flaw::LeaseNeedsDatagrams);
        self.owes_group |= is_urgent;
        let (seeks, is_through_corosync) = (self.seeks(), self.is_for_group());
        if is_through_corosync {
            (self.group, self.owes_group, self.has_sought) = (Group::Delivering, false, seeks);
        }
        let list = self.ring.votes.digest();
        let entry = |(&node, peer): (&u32, &Peer)| {
            let expired_for = peer.expired_at(now, list).map(|at| now.since(at));
            (
                node,
                Heard {
                    session: peer.session(),
                    number: peer.granted(),
                    is_withheld: self.withholds(node),
                    expired_for,
                },
            )
        };
        let heard = self.peers.iter().map(entry).collect();
        let beacon = Beacon {
            session: self.session,
            number,
            ring: self.ring.number,
            list,
            term,
            seeks,
            is_urgent,
            heard,
        };
        Some(Outgoing { beacon, is_direct: self.is_active(), is_through_corosync })
    }
}
