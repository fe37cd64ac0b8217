// SPDX-License-Identifier: GPL-2.0-or-later
//! The Corosync I/O thread: joins the group, receives its events, and sends queued messages with flow control.
//!
//! Corosync drops messages when its queues are full, and reports that only in its log. The engine therefore limits
//! the bytes in flight. Its own messages are delivered back in order, so it detects gaps and retransmits.

use super::envelope::{Envelope, Party, encode};
use super::map::Map;
use super::packet::{self, GroupEvent, Packet, Part};
use super::pieces::Assembly;
use super::tracker::{QUORUM_LATE, Tracker};
use super::{CONNECT_TIMEOUT, call, connect, join};
use crate::{ClusterEvent, JoinError};
use ipc::{Incoming, Link};
use messages::core::ClusterNode;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until};

/// The controllers' group, which requires a quorum provider.
const CONTROLLER_GROUP: &str = "crmd";
/// The delay before a blocked send is retried.
const SEND_PAUSE: Duration = Duration::from_millis(2);
/// The maximum bytes in flight. A single message may exceed it.
const IN_FLIGHT_BYTES_MAX: usize = 512 << 10;

/// A request from the daemon to the engine thread.
#[derive(Debug)]
pub enum Command {
    /// Send messages together.
    Send(Vec<Text>),
    /// Signal when all queued messages have been delivered back to this node.
    Flush(oneshot::Sender<()>),
}

/// A serialized message for one node, or for all.
#[derive(Debug)]
pub struct Text {
    pub to: Option<String>,
    pub text: String,
}

/// An encoded message, with its envelope.
#[derive(Debug)]
struct OutgoingMessage {
    number: u32,
    bytes: Vec<u8>,
    /// The bytes sent so far, if the message is fragmented.
    sent: usize,
}

/// The connections and state of one group membership.
pub struct Engine {
    group: Link,
    quorum: Link,
    map: Map,
    local: ClusterNode,
    tracker: Tracker,
    /// The time at which to log the wait for the current ring's quorum; `None` once it is logged.
    quorum_late_at: Option<Instant>,
    assembly: Assembly,
    events: mpsc::Sender<ClusterEvent>,
    commands: mpsc::UnboundedReceiver<Command>,
    /// Bytes of text that the daemon has queued, and that are not in `to_send` yet.
    unsent: Arc<AtomicUsize>,
    next_number: u32,
    to_send: VecDeque<OutgoingMessage>,
    /// Whether a fragment of the first queued message awaits its response.
    piece_is_out: bool,
    /// Messages sent, but not yet delivered back.
    in_flight: VecDeque<OutgoingMessage>,
    flushes: Vec<oneshot::Sender<()>>,
}

impl Engine {
    /// Joins a group. `node` is this node's name if corosync.conf gives it none.
    pub async fn join(
        node: &str,
        group_name: &str,
        commands: mpsc::UnboundedReceiver<Command>,
        events: mpsc::Sender<ClusterEvent>,
        unsent: Arc<AtomicUsize>,
    ) -> Result<Engine, JoinError> {
        let mut map = Map::open().await?;
        map.track_nodes().await?;
        let list = map.nodes().await?;
        let cluster_name = map.get("totem.cluster_name").await?.filter(|name| !name.is_empty());
        let has_list = !list.is_empty();
        let mut group = connect("cpg", CONNECT_TIMEOUT).await?;
        let answer = call(&mut group, &packet::local_node()).await?;
        let id = Packet::new(&answer).node_id().ok_or_else(|| invalid_response("cpg"))?;
        let (mut tracker, doubles) = Tracker::new(id, list);
        let refused = |reason: String| Err(JoinError::Misconfigured { reason });
        if has_list && !tracker.names().is_listed(id) {
            return refused(format!(
                "this node (id {id}) is not in the nodelist of /etc/corosync/corosync.conf"
            ));
        }
        for double in doubles {
            if double.id == id {
                return refused(double.to_string());
            }
            tracing::error!("{double}");
        }
        let name = match tracker.name_of(id).cloned().map_or_else(|| tracker.learn(id, node), Ok) {
            Ok(name) => name,
            Err(other) => {
                let reason = "has no name in /etc/corosync/corosync.conf, and its default name";
                return refused(format!("this node (id {id}) {reason}, '{node}', is in use by node {other}"));
            }
        };
        let mut quorum = connect("quorum", CONNECT_TIMEOUT).await?;
        let answer = call(&mut quorum, &packet::quorum_type()).await?;
        let has_quorum = Packet::new(&answer).has_quorum_provider();
        if !has_quorum && group_name == CONTROLLER_GROUP {
            let reason = "Corosync has no quorum provider: set 'provider: corosync_votequorum' in section 'quorum' of \
                          /etc/corosync/corosync.conf";
            return refused(reason.to_owned());
        }
        if has_quorum {
            let answer = call(&mut quorum, &packet::track_quorum()).await?;
            if Packet::new(&answer).error() != Some(packet::OK) {
                return Err(invalid_response("quorum"));
            }
        } else {
            tracker.quorum(u64::MAX, false);
        }
        join(&mut group, group_name).await?;
        let local = ClusterNode { id, name };
        let _ = events.send(ClusterEvent::Joined { local: local.clone() }).await;
        if let Some(name) = cluster_name {
            let _ = events.send(ClusterEvent::Named { name }).await;
        }
        Ok(Engine {
            group,
            quorum,
            map,
            local,
            tracker,
            quorum_late_at: None,
            assembly: Assembly::default(),
            events,
            commands,
            unsent,
            next_number: 1,
            to_send: VecDeque::new(),
            piece_is_out: false,
            in_flight: VecDeque::new(),
            flushes: Vec::new(),
        })
    }

    /// Runs until Corosync or the daemon is gone.
    pub async fn run(mut self) {
        let reason = loop {
            if let Err(reason) = self.send_queued() {
                break reason;
            }
            let waits = self.tracker.waits_for_quorum();
            let late_at = self.quorum_late_at.filter(|_| waits);
            let happened = tokio::select! {
                () = sleep_until(late_at.unwrap_or_else(Instant::now)), if late_at.is_some() => {
                    self.quorum_late_at = None;
                    self.tracker.quorum_is_late().inspect(|text| tracing::info!("{text}"));
                    Ok(())
                },
                incoming = self.group.receive(), if !waits => match incoming {
                    Ok(Incoming::Event(bytes)) => self.event(&bytes).await,
                    Ok(Incoming::Response(bytes)) => self.piece_answered(&bytes),
                    Err(error) => Err(error.to_string()),
                },
                incoming = self.quorum.receive() => match incoming {
                    Ok(Incoming::Event(bytes)) => self.quorum_event(&bytes).await,
                    Ok(Incoming::Response(_)) => Ok(()),
                    Err(error) => Err(error.to_string()),
                },
                command = self.commands.recv() => match command {
                    Some(command) => self.command(command),
                    // The daemon has left.
                    None => return,
                },
                () = sleep(SEND_PAUSE), if !waits && self.has_something_to_send() => Ok(()),
                // Corosync would not answer before the ring has formed.
                changed = self.map.nodes_changed(), if !waits => match changed {
                    Ok(()) => self.read_names().await,
                    Err(error) => Err(error.to_string()),
                },
            };
            if let Err(reason) = happened {
                break reason;
            }
        };
        // Pacemaker's wording, which administrators search logs for.
        let reason = format!("Connection to the CPG API failed: Library error ({reason})");
        let _ = self.events.send(ClusterEvent::Lost { reason }).await;
    }

    // --- sending ---

    fn command(&mut self, command: Command) -> Result<(), String> {
        match command {
            Command::Send(texts) => texts.into_iter().for_each(|text| self.queue(text)),
            Command::Flush(done) => self.flushes.push(done),
        }
        self.settle_flushes();
        Ok(())
    }

    fn queue(&mut self, Text { to, text }: Text) {
        self.unsent.fetch_sub(text.len(), Ordering::Relaxed);
        let number = self.next_number;
        self.next_number = number.wrapping_add(1);
        let name = to.as_deref().unwrap_or_default();
        let to = Party { id: self.tracker.names().id_of(name).unwrap_or(0), name };
        match encode(number, to, &self.local.name, &text, self.tracker.ring_size()) {
            Some(bytes) => self.to_send.push_back(OutgoingMessage { number, bytes, sent: 0 }),
            None => tracing::error!("A message of {} bytes is too large for the cluster", text.len()),
        }
    }

    fn settle_flushes(&mut self) {
        if self.to_send.is_empty() && self.in_flight.is_empty() {
            for done in self.flushes.drain(..) {
                let _ = done.send(());
            }
        }
    }

    fn has_something_to_send(&self) -> bool {
        !self.piece_is_out && !self.to_send.is_empty() && self.has_room()
    }

    fn has_room(&self) -> bool {
        let in_flight: usize = self.in_flight.iter().map(|outgoing| outgoing.bytes.len()).sum();
        let next = self.to_send.front().map_or(0, |outgoing| outgoing.bytes.len());
        in_flight == 0 || in_flight + next <= IN_FLIGHT_BYTES_MAX
    }

    /// The maximum sizes of an unfragmented message and of a fragment, in bytes.
    fn size_limits(&self) -> (usize, usize) {
        // The space that Corosync's client library reserves for headers.
        const FREE: usize = 1024;
        let size_max = self.group.message_size() - FREE;
        (size_max, size_max - packet::PIECE_HEADER)
    }

    fn send_queued(&mut self) -> Result<(), String> {
        let (size_max, piece_max) = self.size_limits();
        while self.has_something_to_send() {
            let Some(outgoing) = self.to_send.front_mut() else { break };
            let whole = outgoing.bytes.len();
            let is_piece = whole > size_max;
            let end = whole.min(outgoing.sent + piece_max);
            let request = if is_piece {
                let part = match (outgoing.sent, end) {
                    (0, _) => Part::First,
                    (_, end) if end == whole => Part::Last,
                    _ => Part::Middle,
                };
                packet::piece(outgoing.bytes.get(outgoing.sent..end).unwrap_or_default(), whole, part)
            } else {
                packet::message(&outgoing.bytes)
            };
            if !self.group.try_queue(&request).map_err(|error| error.to_string())? {
                break;
            }
            if is_piece {
                self.group.expect_response();
                self.piece_is_out = true;
            } else {
                self.in_flight.extend(self.to_send.pop_front());
            }
        }
        // Corosync has real-time priority. Woken for each message, it would preempt this thread and send them one by one.
        self.group.wake_server().map_err(|error| error.to_string())
    }

    fn piece_answered(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.group.response_received();
        self.piece_is_out = false;
        let (_, piece_max) = self.size_limits();
        let Some(outgoing) = self.to_send.front_mut() else { return Ok(()) };
        match Packet::new(bytes).error() {
            Some(packet::OK) => {
                outgoing.sent += piece_max;
                if outgoing.sent >= outgoing.bytes.len() {
                    outgoing.sent = 0;
                    self.in_flight.extend(self.to_send.pop_front());
                }
            }
            Some(packet::TRY_AGAIN) => {}
            Some(packet::INTERRUPTED) => outgoing.sent = 0,
            error => {
                return Err(format!("Corosync rejected a message (error {})", error.unwrap_or_default()));
            }
        }
        Ok(())
    }

    /// Handles the delivery of a local message. Earlier messages that are still in flight were dropped, and are
    /// queued again.
    fn on_own_message(&mut self, number: u32) {
        if !self.in_flight.iter().any(|outgoing| outgoing.number == number) {
            return;
        }
        let mut dropped = Vec::new();
        while let Some(outgoing) = self.in_flight.pop_front() {
            if outgoing.number == number {
                break;
            }
            dropped.push(outgoing);
        }
        if !dropped.is_empty() {
            tracing::warn!(
                "Corosync dropped {} messages because its queues were full; resending",
                dropped.len()
            );
        }
        for outgoing in dropped.into_iter().rev() {
            self.to_send.push_front(outgoing);
        }
        self.settle_flushes();
    }

    // --- receiving ---

    async fn event(&mut self, bytes: &[u8]) -> Result<(), String> {
        match Packet::new(bytes).group_event() {
            Some(GroupEvent::Processes { members, left, joined }) => {
                for process in &left {
                    self.assembly.forget((process.node, process.pid));
                }
                self.tracker.processes(&members, &left, &joined);
                self.report().await
            }
            Some(GroupEvent::Ring { ring, nodes }) => {
                self.tracker.ring(ring, &nodes);
                if self.tracker.waits_for_quorum() {
                    self.quorum_late_at = Some(Instant::now() + QUORUM_LATE);
                    self.deliver(ClusterEvent::QuorumUnknown).await?;
                }
                self.report().await
            }
            Some(GroupEvent::Message { node, pid, data }) => self.message((node, pid), data).await,
            Some(GroupEvent::Piece { node, pid, whole, part, data }) => {
                match self.assembly.take((node, pid), whole, part, data) {
                    Ok(Some(whole)) => self.message((node, pid), &whole).await,
                    Ok(None) => Ok(()),
                    Err(what) => {
                        tracing::warn!("Ignoring cluster message from node {node}: {what}");
                        Ok(())
                    }
                }
            }
            None => Ok(()),
        }
    }

    /// Follows a change of the node list.
    async fn read_names(&mut self) -> Result<(), String> {
        self.read_list().await?;
        self.report().await
    }

    async fn read_list(&mut self) -> Result<(), String> {
        let list = self.map.nodes().await.map_err(|error| error.to_string())?;
        for double in self.tracker.reload(list) {
            tracing::error!("{double}");
        }
        if let Some(name) = self.tracker.names().pending(self.local.id) {
            let old = &self.local.name;
            tracing::warn!(
                "Node {old} is named {name} in corosync.conf now: restart Pacemaker here to rename it"
            );
        }
        Ok(())
    }

    async fn message(&mut self, (node, pid): (u32, u32), data: &[u8]) -> Result<(), String> {
        let ignored = |what: &str| {
            tracing::warn!("Ignoring cluster message from node {node}: {what}");
            Ok(())
        };
        let envelope = match Envelope::read(data) {
            Ok(envelope) => envelope,
            Err(what) => return ignored(what),
        };
        if node == self.local.id && pid == std::process::id() {
            self.on_own_message(envelope.number);
        }
        if envelope.from.id != 0 && envelope.from.id != node {
            return ignored("sender ID does not match");
        }
        let known = self.tracker.name_of(node).cloned();
        let name = match self.tracker.learn(node, envelope.from.name) {
            Ok(name) if name.is_empty() => return ignored("sender has no name"),
            Ok(name) => name,
            Err(other) => {
                let what = format!("sender name '{}' is in use by node {other}", envelope.from.name);
                return ignored(&what);
            }
        };
        if known.as_ref() != Some(&name) {
            self.report().await?;
        }
        if !envelope.is_for(self.local.id, &self.local.name) {
            return Ok(());
        }
        let text = match envelope.text() {
            Ok(text) => text,
            Err(what) => return ignored(what),
        };
        match xml::parse_bytes(&text) {
            Ok(message) => {
                let from = ClusterNode { id: node, name };
                self.deliver(ClusterEvent::Message { from, message }).await
            }
            Err(error) => ignored(&format!("invalid XML: {error}")),
        }
    }

    async fn quorum_event(&mut self, bytes: &[u8]) -> Result<(), String> {
        if let Some((ring, quorate)) = Packet::new(bytes).quorum_event() {
            self.tracker.quorum(ring, quorate);
            if self.piece_is_out {
                // The link stops polling for a response after a while, and the ring may have taken longer to form.
                self.group.response_received();
                self.group.expect_response();
            }
            self.report().await?;
        }
        Ok(())
    }

    async fn report(&mut self) -> Result<(), String> {
        if self.tracker.is_forming() {
            return Ok(());
        }
        // The node list arrives on another connection. A node that a reload has admitted must not appear under a
        // stale name.
        if self.map.take_changes().map_err(|error| error.to_string())? {
            self.read_list().await?;
        }
        for membership in self.tracker.take_memberships() {
            self.deliver(ClusterEvent::Membership(membership)).await?;
        }
        Ok(())
    }

    async fn deliver(&mut self, event: ClusterEvent) -> Result<(), String> {
        self.events.send(event).await.map_err(|_| "the daemon has left the group".to_owned())
    }
}

fn invalid_response(service: &str) -> JoinError {
    JoinError::Corosync { reason: format!("invalid response from service '{service}'") }
}
