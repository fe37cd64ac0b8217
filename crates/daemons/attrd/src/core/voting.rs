// SPDX-License-Identifier: GPL-2.0-or-later
//! The election of the writer: when to call one, and which node is the writer meanwhile (rule E5).

use super::handlers::Voter;
use super::write::Scope;
use election::ElectionState;
use messages::controller::Envelope;
use messages::core::{ClusterNode, Level, Output};
use model::{Flaw, Instant, NodeName, Now, flaw};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The value of `attr_writer` in the writer's messages: Pacemaker's `election_won`.
pub(super) const WRITER: i32 = 3;

/// Time for the presumed writer to announce its win. Pacemaker waits two minutes for votes, and starts over at each
/// call for an election (`ELECTION_TIMEOUT_MS` and `election_vote()` in `lib/cluster/election.c`), so calling sooner
/// could keep it from winning.
const ANNOUNCEMENT_TIMEOUT: Duration = election::DEFAULT_TIMEOUT.saturating_add(Duration::from_secs(15));

/// Time for an existing writer to send its values to a new peer, and so to make itself known.
const SYNC_WAIT: Duration = Duration::from_secs(1);

/// The choice of the writer, and the work that is left for the next one.
#[derive(Debug, Default)]
pub(super) struct Writership {
    pub election: Option<election::Election>,
    /// The node that writes to the CIB; `None` if unknown.
    pub writer: Option<NodeName>,
    /// The deadline for an announcement, while `writer` is only the last node that this one conceded to.
    pub presumed_until: Option<Instant>,
    /// The time at which to call an election if there is still no writer.
    pub elect_at: Option<Instant>,
    /// Nodes whose attributes were dropped here, and which the next writer must erase from the CIB.
    pub removed: BTreeSet<NodeName>,
    /// The peers that have joined during this node's candidacy, and so do not know `removed`.
    pub newcomers: BTreeSet<NodeName>,
    pub cib_outage: Option<super::handover::CibOutage>,
}

impl Writership {
    /// Whether this node writes to the CIB.
    pub(super) fn is_writer(&self) -> bool {
        self.election.as_ref().is_some_and(|election| election.state() == ElectionState::Won)
    }

    pub(super) fn is_electing(&self) -> bool {
        self.election.as_ref().is_some_and(|election| election.state() == ElectionState::InProgress)
    }

    pub(super) fn writer_state(&self) -> i32 {
        match self.election.as_ref().map(election::Election::state) {
            None | Some(ElectionState::Idle | ElectionState::Challenged) => 0,
            Some(ElectionState::InProgress) => 1,
            Some(ElectionState::Lost) => 2,
            Some(ElectionState::Won) => WRITER,
        }
    }
}

impl Voter<'_> {
    /// Calls an election unless there is a writer or an election in progress.
    pub(super) fn elect_if_needed(&mut self, now: Now) {
        if self.writership.writer.is_some() || self.view.is_shutting_down || self.writership.is_electing() {
            return;
        }
        let Some(election) = &mut self.writership.election else { return };
        election.start(now);
        self.outbox.log(Level::Info, "Starting an election to determine the writer".into());
        self.drain_election(now);
    }

    /// Like [`Self::elect_if_needed`], but gives a writer among the peers time to make itself known. An election suspends
    /// all writes, and its winner sends and writes every value again.
    ///
    /// A node that boots often has a ring of its own at first. As its writer, it would force an election on the ring that it joins.
    pub(super) fn elect_after_sync_wait(&mut self, now: Now) {
        if self.writership.writer.is_none() && self.view.peers.len() > 1 {
            self.writership.elect_at.get_or_insert(now.instant + SYNC_WAIT);
        } else if !self.view.lacks_quorum || !self.sessions.is_new() {
            self.elect_if_needed(now);
        }
    }

    pub(super) fn election_message(&mut self, now: Now, from: &ClusterNode, message: &Element) {
        let Some(election) = &mut self.writership.election else { return };
        let envelope = match Envelope::from_xml(message) {
            Ok(envelope) => envelope,
            Err(error) => {
                self.outbox.log(Level::Warning, format!("Ignoring election op from {}: {error}", from.name));
                return;
            }
        };
        election.on_message(now, &from.name, &envelope, !self.view.is_shutting_down);
        self.drain_election(now);
    }

    /// Calls an election if the presumed writer has not announced itself: two Pacemaker nodes can each lose to the
    /// other.
    pub(super) fn expire_presumed_writer(&mut self, now: Now) {
        let is_over = self.writership.presumed_until.take_if(|until| *until <= now.instant).is_some();
        let has_lost =
            self.writership.election.as_ref().is_some_and(|election| election.state() == ElectionState::Lost);
        if !is_over || !has_lost {
            return;
        }
        if let Some(writer) = self.writership.writer.take() {
            self.outbox
                .log(Level::Warning, format!("Node {writer} has not announced itself as attribute writer"));
        }
        self.elect_if_needed(now);
    }

    /// Carries out the election's outputs.
    pub(super) fn drain_election(&mut self, now: Now) {
        let version = self.view.config.compat.level().feature_set();
        while let Some(output) = self.writership.election.as_mut().and_then(election::Election::poll) {
            match output {
                election::Output::Broadcast(envelope) => {
                    let message = envelope.to_xml("election_vote", version);
                    self.outbox.push(Output::Send { to: None, message });
                }
                election::Output::Send { to, message } => {
                    let message = message.to_xml("send_no_vote", version);
                    self.outbox.push(Output::Send { to: Some(to), message });
                }
                election::Output::Challenged => {
                    self.writership.writer = None;
                    if let Some(election) = &mut self.writership.election {
                        election.start(now);
                    }
                }
                election::Output::Won => self.won(now),
                election::Output::Lost { to } => self.presume_writer(now, &to),
                election::Output::Log { level, text } => self.outbox.log(level, text),
            }
        }
    }

    /// Treats the latest candidate as the writer until a writer announces itself, so that its loss starts an election.
    fn presume_writer(&mut self, now: Now, candidate: &str) {
        self.outbox.log(Level::Debug, format!("Election lost, presuming {candidate} is writer for now"));
        self.writership.writer = Some(candidate.into());
        self.hand_over_removed(now, candidate);
        self.writership.presumed_until.get_or_insert(now.instant + ANNOUNCEMENT_TIMEOUT);
    }

    /// Takes over as the writer: sends all values to the peers, and writes them to the CIB.
    fn won(&mut self, now: Now) {
        let Some(name) = self.view.local.as_ref().map(|local| local.name.to_string()) else { return };
        let before = self.writership.writer.replace(name.into());
        let before = before.as_deref().unwrap_or("unset");
        self.outbox.log(Level::Notice, format!("Recorded local node as attribute writer (was {before})"));
        self.writership.newcomers.clear();
        self.end_recovery();
        self.sync_peers(None);
        self.erase_removed(now);
        self.cib_writer().write_all(now, Scope::All, false);
    }

    /// Handles a writer's announcement.
    pub(super) fn peer_is_writer(&mut self, now: Now, peer: &str) {
        self.writership.presumed_until = None;
        if self.writership.is_writer() && !self.view.is_local(peer) {
            let text = format!("Detected another attribute writer ({peer}), starting new election");
            self.outbox.log(Level::Notice, text);
            if let Some(election) = &mut self.writership.election {
                election.start(now);
            }
            self.drain_election(now);
        } else if self.writership.writer.as_ref().is_none_or(|writer| *writer != peer) {
            let before = self.writership.writer.replace(peer.into());
            let before = before.as_deref().unwrap_or("unset");
            self.outbox.log(Level::Notice, format!("Recorded new attribute writer: {peer} (was {before})"));
        }
    }

    /// Handles a change of the peers. If the writer is lost, every node calls an election: a redundant one costs less
    /// than unwritten updates.
    pub(super) fn voters_changed(&mut self, now: Now, lost: &[NodeName]) {
        let members: Vec<ClusterNode> = self.view.peers.values().map(|peer| peer.node.clone()).collect();
        if let Some(election) = &mut self.writership.election {
            election.set_members(&members);
        }
        let writer = self.writership.writer.clone().filter(|writer| lost.iter().any(|n| *n == writer));
        if let Some(writer) = writer.filter(|_| !flaw::has(Flaw::WriterStays)) {
            self.writership.writer = None;
            self.outbox.log(Level::Notice, format!("Lost attribute writer {writer}"));
            if let Some(election) = &mut self.writership.election {
                election.clear_dampening();
            }
            self.elect_if_needed(now);
        }
        self.drain_election(now);
    }
}
