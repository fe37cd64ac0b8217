// SPDX-License-Identifier: GPL-2.0-or-later
//! The arbiter's state machine. [`Protocol`] has the rules that make it safe; [`Arbiter`] decides what to try, and when.

mod api;
mod contact;
mod pact;
mod protocol;
mod record;
mod report;
mod situation;
#[cfg(test)]
mod tests;

pub use api::{Action, Answer, Input, RingSettings};
pub use pact::{Access, Concession, Pact, Serial, Statement};
pub use protocol::{Aim, Protocol};
pub use record::{Record, Sight, Swap};
pub use situation::Situation;

use contact::Contact;
use messages::core::{Incarnation, Membership};
use model::witness::{Condition, Place, Ruling, SLOW_VERDICT_TIMEOUT, VERDICT_TIMEOUT, Verdict};
use model::{Flaw, Instant, flaw};
use std::time::Duration;

/// The arbiters' process group.
pub const GROUP: &str = "systole:arbiter";

/// The bounds of the serving node's lead in a split. It is a third of Corosync's detection time, with which the skew between the two grows.
const HEAD_START: (Duration, Duration) = (Duration::from_millis(200), Duration::from_millis(1500));
/// The least wait for a claim, before the node stops its resources. With a slow witness it is [`CLAIM_ROUND_TRIPS`] of its latency.
const CLAIM_PATIENCE: Duration = Duration::from_millis(1500);
/// A new connection, a write that finds a later version, a read, and a write.
const CLAIM_ROUND_TRIPS: u32 = 6;
/// The time for which a peer in the ring may be offline before the record shows that this node runs without it. A respawn is shorter.
const ABSENCE: Duration = Duration::from_secs(5);
/// The time between two writes. They prove that the witness and both nodes' disks take writes, and outdate each backup of the witness.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);
/// The same in a bucket, where each write may cost money.
const BUCKET_RENEWAL_INTERVAL: Duration = Duration::from_secs(60);
/// The time after which a pact that is not on the disk is reported.
const SAVE_PATIENCE: Duration = Duration::from_secs(5);
/// The wait for the peer's answer at a stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The nodes around this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Company {
    Unknown,
    /// The cluster is no pair that could use a witness.
    Unfit,
    /// `arbiters`: the ring and the peer's process.
    Together {
        peer: u32,
        arbiters: (u64, Option<Incarnation>),
    },
    Alone {
        peer: u32,
        ring: u64,
        is_quorate: bool,
        since: Instant,
    },
}

#[derive(Clone, Debug)]
pub struct Arbiter {
    local: u32,
    protocol: Protocol,
    contact: Contact,
    access: Access,
    /// The [`Place::id`] to which the open request has gone.
    asked: Option<u64>,
    settings: RingSettings,
    company: Company,
    /// The last that the CIB has shown; `None` before the first.
    situation: Option<Situation>,
    has_cib: bool,
    /// This node was to win when both were last online.
    serves: bool,
    /// Since when this node has been online without its peer or the peer's arbiter.
    deserted_since: Option<Instant>,
    /// This node has had quorum in a cluster that was no pair, and has met no peer since.
    has_led_others: bool,
    /// The peer has been in this node's ring since the arbiter started.
    has_seen_peer: bool,
    unsaved_since: Option<Instant>,
    is_disk_failing: bool,
    written_at: Instant,
    stops_at: Option<Instant>,
    /// The last ring for which [`Action::CancelWaitForAll`] was returned.
    cancelled_in: Option<u64>,
    alone: Option<(u64, Verdict)>,
    logged: Option<Condition>,
}

impl Arbiter {
    /// `session` is random. `last` is the ruling of an earlier arbiter in this boot.
    pub fn new(local: u32, session: u64, saved: Option<Pact>, last: Option<Ruling>, now: Instant) -> Arbiter {
        Arbiter {
            local,
            protocol: Protocol::new(local, session, saved, last),
            contact: Contact::default(),
            access: Access::Doubtful,
            asked: None,
            settings: RingSettings::default(),
            company: Company::Unknown,
            situation: None,
            has_cib: false,
            serves: false,
            deserted_since: None,
            has_led_others: false,
            has_seen_peer: false,
            unsaved_since: None,
            is_disk_failing: false,
            written_at: now,
            stops_at: None,
            cancelled_in: None,
            alone: None,
            logged: None,
        }
    }

    pub fn handle(&mut self, now: Instant, input: Input) -> Vec<Action> {
        self.take(now, input);
        self.access = self.contact.judge(now, self.protocol.sees_damage());
        match self.company {
            Company::Together { peer, .. } => self.negotiate(now, peer),
            Company::Alone { ring, .. } if self.is_overruled(ring) => self.protocol.overrule(),
            Company::Alone { peer, .. } if !self.has_led_others => {
                let wanted = self.situation.iter().filter_map(|it| it.wanted.as_ref());
                wanted.for_each(|place| self.protocol.abstain(place, peer));
            }
            Company::Alone { .. } | Company::Unknown | Company::Unfit => {}
        }
        self.unsaved_since = (!self.protocol.is_saved()).then(|| self.unsaved_since.unwrap_or(now));
        self.is_disk_failing = self.unsaved_since.is_some_and(|since| now.since(since) >= SAVE_PATIENCE);
        let mut actions = Vec::from_iter(self.rule(now));
        actions.extend(self.request(now));
        actions.extend(self.protocol.save().map(Action::Save));
        actions.extend(self.protocol.statement(self.access).map(Action::Send));
        actions.extend(self.log_change());
        actions.extend(self.may_exit(now).then_some(Action::Exit));
        actions
    }

    /// Returns `None` without a pact.
    pub fn ruling(&self) -> Option<Ruling> {
        let pact = self.protocol.pact()?;
        let is_current = matches!(self.company, Company::Alone { ring, .. } if self.alone.is_some_and(|(it, _)| it == ring));
        let is_contest =
            pact.bound == Concession::Contest || self.protocol.verdict() == Some(Verdict::Contested);
        Some(Ruling {
            alone: self.alone,
            is_current,
            is_contest,
            meeting: pact.meeting,
            is_confirmed: self.protocol.is_confirmed(),
            is_slow: self.protocol.may_wait_longer(),
            is_peer_slow: pact.is_peer_slow,
            claim_time: self.head_start() + self.contact.allowance(),
        })
    }

    /// Checks the relations between the fields, after an input.
    ///
    /// # Errors
    /// The first invariant that does not hold.
    pub fn check_invariants(&self) -> Result<(), &'static str> {
        if self.protocol.is_meeting()
            != matches!(self.company, Company::Together { arbiters: (_, Some(_)), .. })
        {
            return Err("the meeting does not follow the membership");
        }
        if self.asked.is_some() != self.contact.is_open() {
            return Err("the open request has no place, or a place no request");
        }
        if self.company == Company::Unfit && self.protocol.pact().is_some() {
            return Err("the cluster is no pair, and the node has a pact");
        }
        let has_won = self.ruling().is_some_and(|ruling| ruling.verdict() == Some(Verdict::Won));
        if has_won && !self.protocol.is_confirmed() {
            return Err("the node has won by its disk alone");
        }
        self.protocol.check_invariants()
    }

    /// Returns the next time at which an [`Input::Tick`] can change anything.
    pub fn next_timeout(&self, now: Instant) -> Option<Instant> {
        let solitude = match self.company {
            Company::Alone { since, .. } => {
                [Some(since + self.head_start()), Some(since + self.claim_timeout())]
            }
            _ => [None; 2],
        };
        let own = solitude.into_iter().chain([
            self.deserted_since.map(|since| since + ABSENCE),
            self.unsaved_since.map(|since| since + SAVE_PATIENCE),
            self.stops_at,
        ]);
        own.flatten().chain(self.contact.deadlines()).filter(|at| *at > now).min()
    }

    fn take(&mut self, now: Instant, input: Input) {
        match input {
            Input::Tick => {}
            Input::Settings(settings) => self.settings = settings,
            Input::Membership(membership) => self.membership_changed(now, &membership),
            Input::Statement(from, statement) if from != self.local => self.protocol.hear(statement),
            Input::Statement(..) => {}
            Input::Situation(None) => self.has_cib = false,
            Input::Situation(Some(situation)) => {
                if situation.are_both_online() && matches!(self.company, Company::Together { .. }) {
                    self.serves = situation.serves;
                }
                (self.situation, self.has_cib) = (Some(situation), true);
            }
            Input::Answer(answer) => self.answered(now, answer),
            Input::Saved => {
                self.protocol.save_ended();
                self.unsaved_since = None;
            }
            Input::Stop { has_cib } => {
                (self.stops_at, self.has_cib) = (self.stops_at.or(Some(now + STOP_TIMEOUT)), has_cib)
            }
        }
    }

    fn membership_changed(&mut self, now: Instant, membership: &Membership) {
        let peer = cluster::arbitration::peer_in(membership, self.local)
            .filter(|_| !self.settings.has_quorum_device);
        if peer.is_none_or(|peer| self.protocol.pact().is_some_and(|pact| pact.peer != peer.node.id)) {
            self.protocol.dissolve();
        }
        let since = if let Company::Alone { since, .. } = self.company { since } else { now };
        let company = match peer {
            None => Company::Unfit,
            Some(peer) if peer.is_member() => {
                Company::Together { peer: peer.node.id, arbiters: (membership.ring, peer.process) }
            }
            Some(peer) => Company::Alone {
                peer: peer.node.id,
                ring: membership.ring,
                is_quorate: membership.quorate,
                since,
            },
        };
        match company {
            _ if company == self.company => {}
            Company::Together { arbiters: (_, Some(_)), .. } => self.protocol.meet(),
            _ => self.protocol.part(),
        }
        self.has_led_others = match company {
            Company::Unfit => membership.quorate,
            Company::Alone { .. } => self.has_led_others,
            Company::Together { .. } | Company::Unknown => false,
        };
        self.has_seen_peer |= matches!(company, Company::Together { .. });
        (self.company, self.deserted_since) = (company, None);
    }

    fn answered(&mut self, now: Instant, answer: Answer) {
        let is_wanted = self.asked.take() == self.protocol.pact().map(|pact| pact.place.id());
        self.contact.end(now, if let Answer::Failed(error) = &answer { Some(error.clone()) } else { None });
        match answer {
            _ if !is_wanted => self.contact = Contact::default(),
            Answer::Read(sight) => self.protocol.saw(Some(sight)),
            Answer::Written(version) => {
                self.protocol.wrote(version);
                self.written_at = now;
            }
            Answer::Conflict => {
                self.protocol.saw(None);
                self.contact.pause(now);
            }
            Answer::Failed(_) => self.protocol.saw(None),
        }
    }

    /// The CIB's word, while it has one.
    fn present(&self) -> Option<&Situation> {
        self.situation.as_ref().filter(|_| self.has_cib)
    }

    fn is_overruled(&self, ring: u64) -> bool {
        self.present().is_some_and(|it| it.overruled_ring == Some(ring))
            && self.protocol.verdict() != Some(Verdict::Won)
    }

    /// Whether both nodes take part, and so have the same CIB.
    fn is_whole(&self) -> bool {
        self.present().is_some_and(Situation::are_both_online) && self.protocol.peer().is_some()
    }

    fn negotiate(&mut self, now: Instant, peer: u32) {
        let is_deserted = !self.is_whole() && self.present().is_some_and(|it| it.is_online);
        self.protocol.set_slow(self.contact.is_slow() && !flaw::has(Flaw::WitnessNeverSlow));
        self.deserted_since = is_deserted.then(|| self.deserted_since.unwrap_or(now));
        if self.stops_at.is_some() {
            // A restart of this service alone concedes nothing, and the last node to stop has the newer data.
            let is_peer_staying = self.situation.as_ref().is_some_and(|it| it.is_peer_online)
                && self.protocol.peer().is_some_and(|it| it.concession != Concession::Yield);
            if is_peer_staying && !self.has_cib {
                self.protocol.concede(Concession::Yield);
            }
        } else if self.is_whole() {
            let wanted = self.present().and_then(|it| it.wanted.clone());
            self.protocol.move_to(wanted.as_ref(), peer);
            self.protocol.concede(self.fitting_concession(wanted.as_ref()));
            self.protocol.let_go();
        }
    }

    fn fitting_concession(&self, wanted: Option<&Place>) -> Concession {
        let place = self.protocol.pact().map(|pact| pact.place.id());
        let partner =
            self.protocol.peer().filter(|peer| peer.place == place && wanted.map(Place::id) == place);
        // A node that alone lacks the witness cannot claim it, and so loses a split (rule W4).
        let shared = if flaw::has(Flaw::WitnessContestForOne) { Access::max } else { Access::min };
        // A peer that has conceded a contest claims nothing either, so neither could go on unless this node follows.
        let access = |peer: &Statement| match peer.concession {
            Concession::Contest if self.access == Access::Bad => Access::Bad,
            _ => shared(peer.access, self.access),
        };
        match partner.map_or(Access::Bad, access) {
            Access::Good => Concession::Nothing,
            Access::Bad if !self.is_disk_failing && !partner.is_some_and(|peer| self.is_mute(peer)) => {
                Concession::Contest
            }
            Access::Doubtful | Access::Bad => self.protocol.concession().min(Concession::Contest),
        }
    }

    /// Whether the peer has missed two renewals, as when its disk fails. It could neither answer a concession, nor release this node from it.
    fn is_mute(&self, peer: &Statement) -> bool {
        self.protocol.pact().is_some_and(|pact| peer.generation + 1 < pact.generation)
    }

    /// Whether this node has yet to win, and has not seen its peer since Corosync's start. An arbiter that has restarted by itself
    /// learns that from Corosync's quorum, which `two_node` gives only after a meeting (`wait_for_all` in votequorum(5)).
    fn is_new(&self) -> bool {
        !self.has_seen_peer
            && matches!(self.company, Company::Alone { is_quorate: false, .. })
            && self.protocol.verdict() != Some(Verdict::Won)
    }

    /// The lead that this node leaves to its peer. After a quick restart, that peer may still serve, and not yet have missed it.
    fn head_start(&self) -> Duration {
        let skew = (self.settings.detection / 3).clamp(HEAD_START.0, HEAD_START.1);
        match (self.is_new(), self.serves) {
            (true, _) => self.settings.detection + skew,
            (false, true) => Duration::ZERO,
            (false, false) => skew,
        }
    }

    /// Only a node that has had quorum needs its verdict in a hurry.
    fn claim_timeout(&self) -> Duration {
        if self.protocol.may_wait_longer() {
            return SLOW_VERDICT_TIMEOUT;
        }
        let whole = self.head_start() + CLAIM_PATIENCE.max(self.contact.latency() * CLAIM_ROUND_TRIPS);
        if self.is_new() { whole } else { whole.min(VERDICT_TIMEOUT) }
    }

    /// Decides on the present ring, if that is possible.
    fn rule(&mut self, now: Instant) -> Option<Action> {
        let Company::Alone { peer, ring, is_quorate, since } = self.company else { return None };
        let is_overdue = now.since(since) >= self.claim_timeout();
        let is_refused =
            self.protocol.sees_damage() || self.protocol.record().is_some_and(|it| it.holder == Some(peer));
        let verdict = match self.protocol.verdict() {
            // An administrator may have overruled this node while it was off.
            Some(Verdict::Won) if !self.contact.has_asked() && !is_overdue => return None,
            Some(verdict) => verdict,
            None if is_overdue || is_refused && self.contact.has_read_since(since) => Verdict::Lost,
            None => return None,
        };
        self.alone = Some((ring, verdict));
        let is_waiting = verdict == Verdict::Won && !is_quorate;
        (is_waiting && self.cancelled_in.replace(ring) != Some(ring)).then_some(Action::CancelWaitForAll)
    }

    /// Returns the write that is wanted now.
    fn aim(&self, now: Instant) -> Option<Aim> {
        let interval =
            if self.protocol.pact()?.place.is_bucket() { BUCKET_RENEWAL_INTERVAL } else { RENEWAL_INTERVAL };
        let is_due = now.since(self.written_at) >= interval || self.contact.has_failed_write();
        let holder = self.protocol.record().map(|record| record.holder);
        // A holder whose disk missed its own renewals would look restored after a boot (rule W2).
        let is_settled = holder == Some(Some(self.local))
            && self.protocol.verdict() == Some(Verdict::Won)
            && !(is_due && self.protocol.is_saved());
        match self.company {
            _ if self.stops_at.is_some() => None,
            Company::Alone { since, .. } if self.protocol.is_contesting() => {
                (self.written_at <= since).then_some(Aim::Expose)
            }
            Company::Alone { since, .. } => {
                (!is_settled && now.since(since) >= self.head_start()).then_some(Aim::Take)
            }
            Company::Together { .. } if self.is_whole() => {
                // Only its own write shows a node that the witness takes none.
                let renews =
                    self.serves || self.protocol.peer().is_some_and(|peer| peer.access != Access::Good);
                (holder != Some(None) || is_due && renews).then_some(Aim::Free)
            }
            // A node whose disk fails could neither free the record nor yield.
            Company::Together { .. } => (!is_settled
                && self.protocol.is_saved()
                && self.deserted_since.is_some_and(|since| now.since(since) >= ABSENCE))
            .then_some(Aim::Take),
            Company::Unknown | Company::Unfit => None,
        }
    }

    fn request(&mut self, now: Instant) -> Option<Action> {
        let place = self.protocol.pact().filter(|_| self.contact.is_free(now))?.place.clone();
        // A node that can send but not receive would take the record from its peer, and never learn that it has won. So a read comes first.
        let is_outdated = matches!(self.company, Company::Alone { since, .. }
            if now.since(since) >= self.head_start() && !self.contact.has_read_since(since + self.head_start()));
        let swap = self.aim(now).filter(|_| !is_outdated).and_then(|aim| self.protocol.write(aim));
        if swap.is_none() && self.protocol.has_sight() && !is_outdated {
            self.contact.forget_write();
            if !self.contact.is_read_due(now) {
                return None;
            }
        }
        self.contact.begin(now, swap.is_some());
        self.asked = Some(place.id());
        Some(Action::Ask(place, swap, self.contact.request_timeout()))
    }

    fn may_exit(&self, now: Instant) -> bool {
        let is_heard = self.protocol.peer().is_none() || self.protocol.answer().is_some();
        self.stops_at.is_some_and(|at| at <= now || self.protocol.is_saved() && is_heard)
    }
}
