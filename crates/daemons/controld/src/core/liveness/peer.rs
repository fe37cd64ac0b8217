// SPDX-License-Identifier: GPL-2.0-or-later
//! One node's liveness state, and the events that change it.

use super::{Entry, Expected, FenceReason, Join, NodeId, Recorded, Since};
use messages::core::{Incarnation, Presence};
use model::{Flaw, Instant, NodeName, Now, WallTime, flaw};

/// A node's progress in the current join, as the DC tracks it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum JoinPhase {
    /// The DC rejected the node.
    Nack,
    /// The node takes no part.
    None,
    /// The DC has sent `join_offer`.
    Welcomed,
    /// The DC has accepted the node's `join_request`.
    Integrated,
    /// The DC has sent `join_ack_nack`.
    Finalized,
    /// The node has sent its history in `join_confirm`.
    Confirmed,
}

impl JoinPhase {
    /// Returns the name that Pacemaker logs.
    pub fn as_str(self) -> &'static str {
        match self {
            JoinPhase::Nack => "nack",
            JoinPhase::None => "none",
            JoinPhase::Welcomed => "welcomed",
            JoinPhase::Integrated => "integrated",
            JoinPhase::Finalized => "finalized",
            JoinPhase::Confirmed => "confirmed",
        }
    }
}

/// The last time at which a fenced node was known to be off. It may have rebooted into another partition since (rule L3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KnownOff {
    /// The local time.
    pub at: Instant,
    /// The last quorate term that the local node had been in by then.
    pub term: u64,
}

/// The node's relation to the cluster layer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Membership {
    NeverSeen,
    Lost,
    /// `returned`: it was lost before, and has not joined since.
    Member {
        since: Since,
        returned: bool,
    },
}

/// The state of the node's controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Controller {
    /// `unrecorded`: it left uncleanly while there was no DC to record that.
    Down { unrecorded: bool },
    /// `suspected`: when the DC sent a ping that is still unanswered. `is_witness`: it has said so in a join (rule L6).
    Up { process: Incarnation, since: Since, suspected: Option<Instant>, is_witness: bool },
    /// Connected to the cluster layer, but not answering (rule L4).
    Unresponsive { process: Incarnation },
}

/// The known end of the node's current or last controller. A new controller resets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Departure {
    None,
    /// The node has requested shutdown, so its history will show what it leaves running (rule L2).
    Requested,
    /// The node runs nothing (rule L3).
    Fenced(KnownOff),
    /// There is evidence that overrules a request, a fencing or the status section.
    Unclean(FenceReason),
}

/// The local controller's knowledge of a node's activity in other partitions (rule L6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Sight {
    /// No other partition has used the node.
    Kept,
    /// The same, and its last controller was seen to leave after a shutdown request.
    Stopped,
    /// The node was absent while other partitions may have counted the local node as down.
    Lost,
}

/// Something that the local controller learns about a node, other than membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The node takes no part in the current join any more, or a new join begins.
    JoinReset,
    /// The DC has sent an offer.
    JoinOffered,
    /// The DC has accepted the node's request.
    JoinAccepted,
    /// The DC has rejected the node's request.
    JoinRejected,
    /// The DC has acknowledged the request.
    JoinAcknowledged,
    /// The node left before the DC could acknowledge.
    JoinAbandoned,
    /// The node has sent its history.
    JoinConfirmed,
    /// The node has sent its history for another join.
    JoinMismatched,
    /// The local node now follows this node as DC.
    BecameDc,
    /// The local node has become DC. Another DC may have changed `expected` in between.
    TakeoverBegan,
    /// The node has requested shutdown, or the DC has ordered it.
    ShutdownRequested,
    /// The node's controller has left after the DC approved its shutdown.
    ShutdownCompleted,
    /// The node has reported whether its history may lack active resources (`leave-unsure`).
    HistoryReported {
        /// The history may lack active resources.
        is_incomplete: bool,
    },
    /// The fencer has reported a successful fencing.
    Fenced(KnownOff),
    /// That fencing was a reboot.
    Rebooted,
    /// A successful fencing is being written to the status section.
    FencingRecorded(KnownOff),
    /// The node's controller has left while there was no DC.
    LeftWithoutDc,
    /// The DC has seen the node's controller leave while the node stays a member.
    ControllerLeft,
    /// The node is out of reach, and neither the status section nor a join has said what to expect of it (rule L1).
    LostUnaccounted {
        /// The cluster option.
        startup_fencing: bool,
    },
    /// The DC has sent a ping after a missing result.
    Suspected(Instant),
    /// The DC has reported the node as unresponsive, or the node is the DC and has missed its heartbeat.
    Unresponsive,
    /// The local node is DC, and the node has not answered in time.
    TimedOut,
    /// A message from the node's controller has arrived.
    Responded(WallTime),
    /// The DC has reported the node as unobserved (`dc-unwatched`).
    ReportedUnobserved,
    /// Another controller knows that no other partition has used the node (rule L6).
    VouchedFor,
    /// Another controller, or the predecessor of the local one, knows the node as stopped (rule L6).
    ReportedStopped,
    /// The node's controller has said in a join that it is a witness (rule L6).
    ReportedWitness,
    /// The DC has erased the outdated record of the node's shutdown.
    ShutdownErased,
}

/// The effect of a new membership on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The node.
    pub id: NodeId,
    /// Whether it is a member now; `None` if that has not changed.
    pub member: Option<bool>,
    /// Whether its controller has come or gone; `None` if neither.
    pub online: Option<bool>,
}

/// A cluster node, as the local controller knows it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Peer {
    id: NodeId,
    name: NodeName,
    membership: Membership,
    controller: Controller,
    departure: Departure,
    join: JoinPhase,
    /// The value of `expected` that is in the CIB or on its way there. Only the DC's is authoritative.
    expected: Option<Expected>,
    /// When its last controller was first seen; `None` if none ever was.
    controller_seen: Option<Instant>,
    /// The history may lack active resources, so the node's shutdown request alone does not make it clean (rule L2).
    history_incomplete: bool,
    sight: Sight,
    /// The node's last fencing was a reboot (rule L6).
    was_rebooted: bool,
}

impl Peer {
    pub(super) fn new(id: NodeId, name: NodeName) -> Peer {
        Peer {
            id,
            name,
            membership: Membership::NeverSeen,
            controller: Controller::Down { unrecorded: false },
            departure: Departure::None,
            join: JoinPhase::None,
            expected: None,
            controller_seen: None,
            history_incomplete: false,
            sight: Sight::Kept,
            was_rebooted: false,
        }
    }

    /// Applies an event.
    pub fn apply(&mut self, event: Event) {
        match event {
            Event::JoinReset => self.join = JoinPhase::None,
            Event::JoinOffered => self.join = JoinPhase::Welcomed,
            Event::JoinAccepted => {
                (self.join, self.expected) = (JoinPhase::Integrated, Some(Expected::Member))
            }
            Event::JoinRejected => (self.join, self.expected) = (JoinPhase::Nack, Some(Expected::Banned)),
            Event::JoinAcknowledged => {
                (self.join, self.expected) = (JoinPhase::Finalized, Some(Expected::Member));
            }
            Event::JoinAbandoned => self.expected = Some(Expected::Pending),
            Event::JoinConfirmed => {
                self.join = JoinPhase::Confirmed;
                if let Membership::Member { returned, .. } = &mut self.membership {
                    *returned = false;
                }
            }
            Event::JoinMismatched => self.join = JoinPhase::Nack,
            Event::BecameDc => self.expected = Some(Expected::Member),
            Event::TakeoverBegan => self.expected = None,
            Event::ShutdownRequested => self.expect_down(),
            Event::ShutdownCompleted => {
                self.record_down();
                self.know_as_stopped();
            }
            Event::HistoryReported { is_incomplete } => self.history_incomplete = is_incomplete,
            Event::Fenced(off) => {
                (self.join, self.departure) = (JoinPhase::None, Departure::Fenced(off));
                (self.sight, self.was_rebooted) = (Sight::Kept, false);
                self.expect_down();
            }
            Event::Rebooted => self.was_rebooted = true,
            Event::FencingRecorded(off) => {
                self.departure = Departure::Fenced(self.known_off().unwrap_or(off));
                self.sight = Sight::Kept;
                self.record_down();
            }
            Event::LeftWithoutDc => {
                let is_unclean = !self.is_leaving();
                if let Controller::Down { unrecorded } = &mut self.controller {
                    *unrecorded = is_unclean;
                }
            }
            Event::ControllerLeft if self.is_leaving() || self.expected == Some(Expected::Member) => {
                self.set_member_since(Since::Yes);
            }
            // It had not joined, so the node is pending again, and `node-pending-timeout` still applies (rule L6).
            Event::ControllerLeft => {}
            Event::LostUnaccounted { startup_fencing } => {
                let is_trusted = !startup_fencing && self.controller_seen.is_none();
                if is_trusted || flaw::has(Flaw::LostWithDc) {
                    self.expect_down();
                } else {
                    self.expected = Some(Expected::Member);
                }
            }
            Event::Suspected(at) => {
                if let Controller::Up { suspected, .. } = &mut self.controller {
                    *suspected = Some(at);
                }
            }
            Event::Unresponsive => self.become_unresponsive(),
            Event::TimedOut => {
                self.become_unresponsive();
                self.adopt_expected(self.expected);
            }
            Event::Responded(now) => self.respond(Since::at(now.secs)),
            Event::ReportedUnobserved => self.lose_sight(),
            Event::VouchedFor if self.sight == Sight::Lost => self.sight = Sight::Kept,
            Event::VouchedFor => {}
            Event::ReportedStopped => self.know_as_stopped(),
            Event::ReportedWitness => {
                if let Controller::Up { is_witness, .. } = &mut self.controller {
                    *is_witness = true;
                }
            }
            Event::ShutdownErased => (self.expected, self.departure) = (None, Departure::None),
        }
    }

    fn expect_down(&mut self) {
        self.expected = Some(Expected::Down);
        if !self.is_leaving() {
            self.departure = Departure::Requested;
        }
    }

    fn record_down(&mut self) {
        self.become_known();
        self.join = JoinPhase::None;
        self.expect_down();
    }

    fn become_unresponsive(&mut self) {
        if let Some(process) = self.process() {
            self.controller = Controller::Unresponsive { process };
        }
        self.join = JoinPhase::None;
        // The node is not booting, so `node-pending-timeout` does not apply.
        self.set_member_since(Since::Yes);
    }

    fn respond(&mut self, now: Since) {
        match &mut self.controller {
            Controller::Down { .. } => {}
            Controller::Up { suspected, .. } => *suspected = None,
            &mut Controller::Unresponsive { process } => {
                self.controller = Controller::Up { process, since: now, suspected: None, is_witness: false };
                self.set_member_since(now);
            }
        }
    }

    fn set_member_since(&mut self, new: Since) {
        if let Membership::Member { since, .. } = &mut self.membership {
            *since = new;
        }
    }

    pub(super) fn lose_sight(&mut self) {
        self.sight = if self.has_controller() { Sight::Kept } else { Sight::Lost };
    }

    fn know_as_stopped(&mut self) {
        if !self.has_controller() && !matches!(self.departure, Departure::Unclean(_)) {
            self.sight = Sight::Stopped;
        }
    }

    /// Keeps of a fencing only that the node went down. It may boot into another partition. Without quorum, an administrator's
    /// word that it is off stays valid: `pcs quorum unblock` confirms the absent nodes before it restores quorum.
    pub(super) fn forget_fencing(&mut self, had_quorum: bool) {
        if self.known_off().is_some() && (had_quorum || self.was_rebooted) {
            self.departure = Departure::Requested;
        }
    }

    /// Turns a node that was never seen into a lost one, so that it gets a status entry.
    pub(super) fn become_known(&mut self) {
        if !self.is_known() {
            self.membership = Membership::Lost;
        }
    }

    /// Takes over a value of `expected`, except that an unresponsive node does not stay down: it runs no resources, but its
    /// attribute manager may be the writer, and would block all attribute updates (rule L4).
    pub(super) fn adopt_expected(&mut self, expected: Option<Expected>) {
        let may_be_down = !self.is_unresponsive() || self.is_leaving();
        self.expected = expected.filter(|expected| may_be_down || *expected != Expected::Down);
    }

    /// Withdraws whatever made the node count as down.
    pub(super) fn mark_unclean(&mut self, reason: FenceReason) {
        (self.departure, self.expected) = (Departure::Unclean(reason), Some(Expected::Member));
        if self.is_stopped() {
            self.sight = Sight::Kept;
        }
        self.become_known();
    }

    /// Moves the time at which a fenced node was known to be off.
    pub(super) fn confirm_off(&mut self, off: KnownOff) {
        self.departure = Departure::Fenced(off);
    }

    pub(super) fn rename(&mut self, name: &NodeName) {
        self.name = name.clone();
    }

    /// Applies the cluster layer's view of the node, and appends the changes.
    pub(super) fn observe(
        &mut self,
        presence: Presence,
        process: Option<Incarnation>,
        now: Now,
        changes: &mut Vec<Change>,
    ) {
        let since = Since::at(now.wall.secs);
        let before = self.membership;
        self.membership = match (before, presence) {
            (Membership::Member { .. }, Presence::Member) => before,
            (_, Presence::Member) => Membership::Member { since, returned: self.is_known() },
            (Membership::Member { .. }, _) | (Membership::NeverSeen, Presence::Lost) => Membership::Lost,
            // The cluster layer may have forgotten a node that this controller knows to be lost.
            (Membership::NeverSeen | Membership::Lost, _) => before,
        };
        let member = (self.membership != before).then_some(self.is_member());
        let went = self.process().is_some_and(|old| Some(old) != process);
        let came = process.filter(|new| Some(*new) != self.process());
        if let Some(process) = came {
            self.controller = Controller::Up { process, since, suspected: None, is_witness: false };
            (self.join, self.departure) = (JoinPhase::None, Departure::None);
            (self.controller_seen, self.history_incomplete) = (Some(now.instant), false);
            self.sight = Sight::Kept;
        } else if went {
            self.lose_controller();
            self.set_member_since(since);
        }
        // A replaced controller is two changes: the old one goes, then the new one comes.
        let online = if went { Some(false) } else { came.map(|_| true) };
        if member.is_some() || online.is_some() {
            changes.push(Change { id: self.id.clone(), member, online });
        }
        if went && came.is_some() {
            changes.push(Change { id: self.id.clone(), member: None, online: Some(true) });
        }
    }

    fn lose_controller(&mut self) {
        (self.controller, self.join) = (Controller::Down { unrecorded: false }, JoinPhase::None);
        // After a clean shutdown the node stays a member for a moment. If both go at once, it was cut off (rule L2).
        if self.departure == Departure::Requested && (!self.is_member() || self.history_incomplete) {
            self.departure = Departure::Unclean(FenceReason::LostDuringShutdown);
            self.expected = self.expected.map(|_| Expected::Member);
        }
        if self.departure == Departure::Requested {
            self.know_as_stopped();
        }
    }

    /// Returns the node's ID in the CIB.
    pub fn id(&self) -> &NodeId {
        &self.id
    }

    /// Returns the node's name.
    pub fn name(&self) -> &NodeName {
        &self.name
    }

    /// Returns the node's progress in the current join.
    pub fn join(&self) -> JoinPhase {
        self.join
    }

    /// Returns the value of `expected`; `None` until a join or the status section has supplied one.
    pub fn expected(&self) -> Option<Expected> {
        self.expected
    }

    /// Returns the value of `in_ccm`.
    pub fn member_since(&self) -> Since {
        match self.membership {
            Membership::Member { since, .. } => since,
            Membership::NeverSeen | Membership::Lost => Since::No,
        }
    }

    /// Whether the node is a member of the cluster layer.
    pub fn is_member(&self) -> bool {
        matches!(self.membership, Membership::Member { .. })
    }

    /// Whether the node is a member or is known to be lost.
    pub fn is_known(&self) -> bool {
        !matches!(self.membership, Membership::NeverSeen)
    }

    /// Whether the node is a member with a responsive controller.
    pub fn is_active(&self) -> bool {
        self.is_member() && matches!(self.controller, Controller::Up { .. })
    }

    /// Whether the node's controller is connected, responsive or not.
    pub fn has_controller(&self) -> bool {
        self.process().is_some()
    }

    /// Whether the node is a member without a controller.
    pub fn is_controller_down(&self) -> bool {
        self.is_member() && !self.has_controller()
    }

    /// Whether the node's controller is connected but does not answer.
    pub fn is_unresponsive(&self) -> bool {
        matches!(self.controller, Controller::Unresponsive { .. })
    }

    /// Whether the node has requested shutdown or was fenced, and has had no new controller since.
    pub fn is_leaving(&self) -> bool {
        matches!(self.departure, Departure::Requested | Departure::Fenced(_))
    }

    /// Whether another partition may have started resources on this absent node since it was last known to be clean.
    pub fn is_unobserved(&self) -> bool {
        self.sight == Sight::Lost && !self.is_member() && self.known_off().is_none()
    }

    /// The same for a member without a controller: its last known shutdown or fencing proves nothing.
    pub fn is_outdated(&self) -> bool {
        self.sight == Sight::Lost && self.is_member() && !matches!(self.departure, Departure::Unclean(_))
    }

    /// Whether the local controller cannot vouch for the node.
    pub fn is_in_doubt(&self) -> bool {
        self.is_unobserved() || (self.sight == Sight::Lost && self.is_member())
    }

    /// Whether the node was seen to stop cleanly, and no partition can have used it since.
    pub fn is_stopped(&self) -> bool {
        self.sight == Sight::Stopped
    }

    /// Whether the node's controller has said that it is a witness.
    pub(super) fn is_witness(&self) -> bool {
        self.is_member() && matches!(self.controller, Controller::Up { is_witness: true, .. })
    }

    /// Whether a controller of the node first appeared after this time.
    pub fn has_started_since(&self, at: Instant) -> bool {
        self.controller_seen.is_some_and(|seen| seen > at)
    }

    /// Returns when the DC sent a ping that is still unanswered.
    pub fn suspected_since(&self) -> Option<Instant> {
        match self.controller {
            Controller::Up { suspected, .. } => suspected,
            Controller::Down { .. } | Controller::Unresponsive { .. } => None,
        }
    }

    fn process(&self) -> Option<Incarnation> {
        match self.controller {
            Controller::Up { process, .. } | Controller::Unresponsive { process } => Some(process),
            Controller::Down { .. } => None,
        }
    }

    pub(super) fn known_off(&self) -> Option<KnownOff> {
        if let Departure::Fenced(off) = self.departure { Some(off) } else { None }
    }

    pub(super) fn left_unrecorded(&self) -> bool {
        self.controller == Controller::Down { unrecorded: true }
    }

    pub(super) fn has_returned(&self) -> bool {
        matches!(self.membership, Membership::Member { returned: true, .. })
    }

    /// Whether the node is known to have had a controller that is gone. A node that was lost meanwhile may only be booting.
    pub(super) fn has_lost_controller(&self) -> bool {
        let was_seen = self.is_member() && !self.has_returned() && self.controller_seen.is_some();
        !self.has_controller() && (self.is_leaving() || was_seen)
    }

    /// Whether the node was seen, and has neither shut down cleanly nor been fenced since.
    pub(super) fn may_have_resources(&self) -> bool {
        self.is_known() && !self.is_leaving() && self.expected != Some(Expected::Down)
    }

    /// Returns why the node is unclean, given that it is expected to be up and is not.
    pub(super) fn loss_reason(&self) -> FenceReason {
        match (self.departure, self.membership, self.controller) {
            (Departure::Unclean(reason), _, _) => reason,
            (_, _, Controller::Unresponsive { .. }) => FenceReason::Unresponsive,
            (_, Membership::NeverSeen, _) => FenceReason::NeverSeen,
            (_, Membership::Member { returned: false, .. }, _) => FenceReason::ControllerDown,
            (_, Membership::Lost | Membership::Member { .. }, _) => FenceReason::Lost,
        }
    }

    /// Whether the node's transient attributes are stale, and must be hidden from the scheduler. A `shutdown` attribute makes the
    /// scheduler judge a node by its history alone, which is unsafe if that is missing or incomplete (rule L2).
    pub fn has_stale_attributes(&self, recorded: &Recorded) -> bool {
        let Recorded { entry, has_history, .. } = *recorded;
        let is_expected = entry.member.is_none() || entry.expected == Some(Expected::Member);
        let is_incomplete = !has_history || (self.history_incomplete && !self.is_leaving());
        !self.is_active() && !entry.is_online() && is_expected && is_incomplete
    }

    /// Returns the node's status entry. `None` if the node was never seen, or is lost and `expected` is still unknown: an entry
    /// that only says "not a member" reads as a clean shutdown (rule L1).
    pub fn entry(&self, quorate: bool) -> Option<Entry> {
        let assumes_down = flaw::has(Flaw::NeverSeenIsDown);
        let is_accounted = self.is_member() || (self.is_known() && self.expected.is_some());
        if !is_accounted && !assumes_down {
            return None;
        }
        // Without quorum the scheduler may fence a member, and would then recover its resources. Another partition may have
        // done that already for a node that was away, so it stays lost until it has joined (rule L7).
        let is_away = self.has_returned() && !quorate && self.expected == Some(Expected::Member);
        // A member without a controller reads as booting, and the scheduler would ignore its unmanaged resources.
        // A DC that only knows of the stop from a witness shows it as the DC that saw it did (rule L6).
        let is_known_as_stopped = self.is_stopped() && self.expected == Some(Expected::Down);
        let has_left = (self.is_leaving() || is_known_as_stopped) && !self.has_controller();
        let controller = match self.controller {
            Controller::Up { since, .. } if !is_away => since,
            _ => Since::No,
        };
        let expected = self.expected.filter(|_| self.is_known() || !assumes_down);
        Some(Entry {
            member: Some(if is_away || has_left { Since::No } else { self.member_since() }),
            controller: Some(controller),
            join: Some(if self.join > JoinPhase::None && !is_away { Join::Member } else { Join::Down }),
            expected: expected.or(assumes_down.then_some(Expected::Down)),
        })
    }

    /// Returns the entry for the DC's write of all nodes. A node that has requested shutdown still has its resources while it
    /// takes part in the join; with `expected=down` the scheduler would treat it as booting, and promote a second instance.
    pub fn refreshed_entry(&self, quorate: bool) -> Option<Entry> {
        let entry = self.entry(quorate)?;
        Some(if self.join > JoinPhase::None {
            Entry { expected: Some(Expected::Member), ..entry }
        } else {
            entry
        })
    }

    pub(super) fn check_invariants(&self) -> Result<(), String> {
        let broken = if self.has_controller() && self.controller_seen.is_none() {
            "has a controller that was never seen"
        } else if self.is_unresponsive() && self.join != JoinPhase::None && self.join != JoinPhase::Nack {
            "is unresponsive and takes part in a join"
        } else if self.join > JoinPhase::None && !self.has_controller() {
            "takes part in a join without a controller"
        } else if self.is_stopped() && self.has_controller() {
            "counts as stopped beside its controller"
        } else if self.is_member() && self.member_since() == Since::No {
            "is a member without `in_ccm`"
        } else if matches!(self.departure, Departure::Unclean(_)) && !self.is_known() {
            "is unclean but would get no status entry"
        } else {
            return Ok(());
        };
        Err(format!("node {} {broken}", self.name))
    }
}
