// SPDX-License-Identifier: GPL-2.0-or-later
//! The writer: who it is, and when a new one must be found.

use super::Attrd;
use super::write::Scope;
use election::ElectionState;
use messages::controller::Envelope;
use messages::core::{ClusterNode, Level, Output};
use model::{Flaw, Now, flaw};
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

/// What peers are told of the state of the election ([`ElectionState`] in numbers of the wire); this one is the writer's.
pub(super) const WRITER: i32 = 3;

/// How long a node that this one has lost to may take to win. Pacemaker's waits two minutes for votes, anew after each call for an
/// election (`ELECTION_TIMEOUT_MS` and `election_vote` in its `lib/cluster/election.c`): calling sooner could keep it from winning.
const PRESUMPTION: Duration = election::DEFAULT_TIMEOUT.saturating_add(Duration::from_secs(15));

impl Attrd {
    /// This node writes to the CIB.
    pub(super) fn is_writer(&self) -> bool {
        self.election.as_ref().is_some_and(|election| election.state() == ElectionState::Won)
    }

    pub(super) fn writer_state(&self) -> i32 {
        match self.election.as_ref().map(election::Election::state) {
            None | Some(ElectionState::Idle | ElectionState::Challenged) => 0,
            Some(ElectionState::InProgress) => 1,
            Some(ElectionState::Lost) => 2,
            Some(ElectionState::Won) => WRITER,
        }
    }

    /// Sees to it that there is a writer or will be one.
    pub(super) fn elect_if_needed(&mut self, now: Now) {
        let Some(election) = &mut self.election else { return };
        if self.writer.is_some() || self.is_shutting_down || election.state() == ElectionState::InProgress {
            return;
        }
        election.start(now);
        self.log(Level::Info, "Starting an election to determine the writer".into());
        self.drain_election(now);
    }

    pub(super) fn election_message(&mut self, now: Now, from: &ClusterNode, message: &Element) {
        let Some(election) = &mut self.election else { return };
        let before = election.state();
        let envelope = match Envelope::from_xml(message) {
            Ok(envelope) => envelope,
            Err(error) => {
                self.log(Level::Warning, format!("Ignoring election op from {}: {error}", from.name));
                return;
            }
        };
        let state = election.on_message(now, &from.name, &envelope, !self.is_shutting_down);
        // Whoever we lost to may lose to another yet; until the writer says it is, this stops us from asking again.
        if state == ElectionState::Lost && (self.writer.is_none() || before != ElectionState::Lost) {
            self.log(Level::Debug, format!("Election lost, presuming {} is writer for now", from.name));
            self.writer = Some(from.name.to_string());
            self.presumed_until = Some(now.instant + PRESUMPTION);
        }
        self.drain_election(now);
    }

    /// Where votes cross, two nodes can each lose to the other. Neither would ever write, and neither would miss a writer.
    pub(super) fn doubt_the_writer(&mut self, now: Now) {
        let is_over = self.presumed_until.take_if(|until| *until <= now.instant).is_some();
        let has_lost = self.election.as_ref().is_some_and(|election| election.state() == ElectionState::Lost);
        if !is_over || !has_lost {
            return;
        }
        if let Some(writer) = self.writer.take() {
            self.log(Level::Warning, format!("Node {writer} has not said that it writes attributes"));
        }
        self.elect_if_needed(now);
    }

    /// Does what the election wants done.
    pub(super) fn drain_election(&mut self, now: Now) {
        let version = self.config.compat.level().feature_set();
        while let Some(output) = self.election.as_mut().and_then(election::Election::poll) {
            match output {
                election::Output::Broadcast(envelope) => {
                    let message = envelope.to_xml("election_vote", version);
                    self.outputs.push_back(Output::Send { to: None, message });
                }
                election::Output::Send { to, message } => {
                    let message = message.to_xml("send_no_vote", version);
                    self.outputs.push_back(Output::Send { to: Some(to), message });
                }
                election::Output::Challenged => {
                    self.writer = None;
                    if let Some(election) = &mut self.election {
                        election.start(now);
                    }
                }
                election::Output::Won => self.won(now),
                election::Output::Lost { .. } => {}
                election::Output::Log { level, text } => self.log(level, text),
            }
        }
    }

    /// This node is the writer now: all hear what it knows, and the CIB gets it.
    fn won(&mut self, now: Now) {
        let Some(name) = self.local.as_ref().map(|local| local.name.to_string()) else { return };
        let before = self.writer.replace(name);
        let before = before.as_deref().unwrap_or("unset");
        self.log(Level::Notice, format!("Recorded local node as attribute writer (was {before})"));
        self.end_recovery();
        self.sync_peers(None);
        self.erase_removed(now);
        self.write_all(now, Scope::All, false);
    }

    /// A peer says that it is the writer.
    pub(super) fn peer_is_writer(&mut self, now: Now, peer: &str) {
        self.presumed_until = None;
        if self.is_writer() && !self.is_local(peer) {
            let text = format!("Detected another attribute writer ({peer}), starting new election");
            self.log(Level::Notice, text);
            if let Some(election) = &mut self.election {
                election.start(now);
            }
            self.drain_election(now);
        } else if !self.writer.as_ref().is_some_and(|writer| writer.eq_ignore_ascii_case(peer)) {
            let before = self.writer.replace(peer.to_owned());
            let before = before.as_deref().unwrap_or("unset");
            self.log(Level::Notice, format!("Recorded new attribute writer: {peer} (was {before})"));
        }
    }

    /// The peers have changed. When the writer is among the lost, every node asks for an election: better one too many
    /// than updates that nobody writes.
    pub(super) fn voters_changed(&mut self, now: Now, lost: &[Arc<str>]) {
        let members: Vec<ClusterNode> = self.peers.values().map(|peer| peer.node.clone()).collect();
        if let Some(election) = &mut self.election {
            election.set_members(&members);
        }
        let writer = self.writer.clone().filter(|writer| lost.iter().any(|n| n.eq_ignore_ascii_case(writer)));
        if let Some(writer) = writer.filter(|_| !flaw::has(Flaw::WriterStays)) {
            self.writer = None;
            self.log(Level::Notice, format!("Lost attribute writer {writer}"));
            if let Some(election) = &mut self.election {
                election.clear_dampening();
            }
            self.elect_if_needed(now);
        }
        self.drain_election(now);
    }
}
