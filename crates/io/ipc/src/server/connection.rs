// SPDX-License-Identifier: GPL-2.0-or-later
//! The task that serves one client, with bounded queues for its requests, responses and events.

use super::channels::{Channels, Wanted};
use super::{ServerEvent, Shared};
use crate::Dialect;
use crate::frame::{self, Assembler, EVENT, FrameError, MESSAGE_BYTES_MAX, Received, WANTS_RESPONSE};
use crate::options::MESSAGE_SIZE;
use crate::snapshots::{Packer, TAKES_DELTAS, Unpacker};
use crate::stream::Lane;
use messages::controller::ack;
use messages::core::ClientId;
use model::ExitCode;
use model::limits::UNPRIVILEGED_REQUEST_BYTES_MAX;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::coop::consume_budget;
use tokio::time::{Instant, sleep_until};
use xml::Element;

/// The number of queued responses at which the server stops reading from a client.
const RESPONSES_MAX: usize = 1000;
/// A client over the event backlog limit is evicted if it has read no event for this long.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);
/// A client is always evicted at this multiple of the backlog limit.
const EVICTION_FACTOR: usize = 20;

/// The time that a client has to read its queued messages when the server closes the connection.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// The limits on the requests of one class of clients. Each class has its own, so that users cannot use up the room that
/// the daemons need.
#[derive(Debug)]
pub struct Allowance {
    /// The maximum size of a request's payload.
    request_bytes_max: usize,
    /// Limits `assembling`.
    assembling_bytes_max: usize,
    /// The bytes held by the incomplete requests of all these clients.
    assembling: AtomicUsize,
    /// A connection with deltas holds a CIB in each direction.
    allows_deltas: bool,
}

impl Allowance {
    /// For root and the cluster's user, whose requests may hold a whole CIB.
    pub fn privileged() -> Arc<Allowance> {
        Arc::new(Allowance { allows_deltas: true, ..Allowance::of(MESSAGE_BYTES_MAX, 2) })
    }

    pub fn unprivileged() -> Arc<Allowance> {
        Arc::new(Allowance::of(UNPRIVILEGED_REQUEST_BYTES_MAX, 4))
    }

    fn of(request_bytes_max: usize, requests: usize) -> Allowance {
        let assembling_bytes_max = request_bytes_max * requests;
        Allowance {
            request_bytes_max,
            assembling_bytes_max,
            assembling: AtomicUsize::new(0),
            allows_deltas: false,
        }
    }
}

/// A request from the daemon to a connection's task.
#[derive(Debug)]
pub enum Command {
    /// Send the response to a request.
    Respond { request: i32, message: Element },
    /// Send an event.
    Event { message: Element },
    /// Close the connection after flushing its queues.
    Finish,
}

/// The send queue of one lane. Only the first message is serialized; the others stay shared trees.
#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<(i32, Element)>,
    datagrams: VecDeque<Vec<u8>>,
    packer: Packer,
}

impl Queue {
    fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.datagrams.is_empty()
    }

    fn len(&self) -> usize {
        self.messages.len()
    }

    /// Sends until the lane is full. Returns whether anything was sent.
    fn flush(&mut self, channels: &mut Channels, lane: Lane, dialect: Dialect) -> io::Result<bool> {
        let flags = if lane == Lane::Events { EVENT } else { 0 };
        let flags = flags | if self.packer.is_enabled { TAKES_DELTAS } else { 0 };
        let size = match dialect {
            Dialect::Compressed => channels.message_size(),
            // These clients have a fixed buffer, whatever was negotiated (`crm_ipc_read` in Pacemaker 3.0.2).
            Dialect::Multipart => MESSAGE_SIZE,
        } as usize;
        let mut any = false;
        loop {
            while let Some(datagram) = self.datagrams.front() {
                if !channels.try_send(lane, datagram)? {
                    return Ok(any);
                }
                any = true;
                self.datagrams.pop_front();
            }
            let Some((number, message)) = self.messages.pop_front() else { return Ok(any) };
            let (packing, packed) = self.packer.pack(&message);
            match frame::encode(dialect, number, flags | packing, &packed, size) {
                Ok(datagrams) => {
                    self.datagrams = datagrams.into();
                    self.packer.sent(packing, &message);
                }
                Err(error) => {
                    let remedy = if dialect == Dialect::Compressed { "; raise PCMK_ipc_buffer" } else { "" };
                    tracing::error!("Could not send a message to a client: {error}{remedy}");
                    // The client is waiting, so send an error instead of nothing.
                    let ack = ack("ipc", ExitCode::PROTOCOL);
                    let refusal = frame::encode(dialect, number, flags, &ack, size);
                    self.datagrams = refusal.unwrap_or_default().into();
                }
            }
        }
    }
}

/// The reason for closing a connection.
enum End {
    /// The client disconnected.
    HungUp,
    /// The daemon requested the close.
    Finished,
    /// The client's event backlog grew too large.
    Evicted,
    /// The client violated the protocol.
    Protocol(FrameError),
    /// The client damaged its rings or its stream.
    Damaged(io::Error),
}

/// The server side of a client connection.
#[derive(Debug)]
pub struct Connection {
    shared: Arc<Shared>,
    client: ClientId,
    channels: Channels,
    commands: mpsc::UnboundedReceiver<Command>,
    allowance: Arc<Allowance>,
    assembler: Assembler,
    unpacker: Unpacker,
    held_bytes: usize,
    /// The client's framing, known from its first request. Nothing can be sent earlier.
    dialect: Option<Dialect>,
    responses: Queue,
    events: Queue,
    next_event: i32,
    events_moved: Instant,
    finishing: bool,
    finish_at: Instant,
}

impl Connection {
    /// Wraps a connection whose handshake is complete.
    pub fn new(
        shared: Arc<Shared>,
        client: ClientId,
        channels: Channels,
        commands: mpsc::UnboundedReceiver<Command>,
        allowance: Arc<Allowance>,
    ) -> Connection {
        Connection {
            shared,
            client,
            channels,
            commands,
            assembler: Assembler::new(allowance.request_bytes_max),
            allowance,
            unpacker: Unpacker::default(),
            held_bytes: 0,
            dialect: None,
            responses: Queue::default(),
            events: Queue::default(),
            next_event: 1,
            events_moved: Instant::now(),
            finishing: false,
            finish_at: Instant::now(),
        }
    }

    /// Serves the client until the connection closes, then reports [`ServerEvent::Gone`].
    pub async fn run(mut self) {
        let client = self.client;
        match self.serve().await {
            End::HungUp | End::Finished => {}
            End::Evicted => {
                tracing::warn!("Evicting client {}: backlog of {} unread events", client.0, self.events.len())
            }
            End::Protocol(error) => tracing::warn!("Disconnecting client {}: {error}", client.0),
            End::Damaged(error) => tracing::warn!("Disconnecting client {}: {error}", client.0),
        }
        let shared = Arc::clone(&self.shared);
        drop(self);
        shared.lock().remove(&client);
        // The daemon may be gone already.
        let _ = shared.server_events.send(ServerEvent::Gone { client }).await;
    }

    async fn serve(&mut self) -> End {
        let server_events = self.shared.server_events.clone();
        let mut pending: Option<ServerEvent> = None;
        let error = loop {
            // A ring can be ready without end, and other tasks must get their turn.
            consume_budget().await;
            if let Err(error) = self.flush() {
                break error;
            }
            let may_send = self.dialect.is_some();
            let wanted = Wanted {
                request: pending.is_none() && self.responses.len() < RESPONSES_MAX && !self.finishing,
                room_for_response: may_send && !self.responses.is_empty(),
                room_for_event: may_send && !self.events.is_empty(),
                delivery: self.finishing,
            };
            if self.finishing
                && !wanted.room_for_response
                && !wanted.room_for_event
                && self.channels.is_delivered()
            {
                return End::Finished;
            }
            tokio::select! {
                biased;
                command = self.commands.recv() => match command {
                    Some(command) => if let Some(end) = self.execute(command) { return end },
                    None => self.finish(),
                },
                () = sleep_until(self.finish_at), if self.finishing => return End::Finished,
                permit = server_events.reserve(), if pending.is_some() => match (permit, pending.take()) {
                    (Ok(permit), Some(event)) => permit.send(event),
                    // The daemon is exiting, but its queued messages are still sent.
                    _ => self.finish(),
                },
                request = self.channels.wait(wanted) => match request {
                    Ok(None) => {}
                    Ok(Some(request)) => match self.take(&request) {
                        Ok(event) => pending = event,
                        Err(end) => return end,
                    },
                    Err(error) => break error,
                },
            }
        };
        if matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof) {
            return End::Damaged(error);
        }
        tracing::debug!("The connection to client {} has ended: {error}", self.client.0);
        self.drain_requests(&server_events, pending).await
    }

    /// Delivers the requests that the client sent before it disconnected.
    async fn drain_requests(
        &mut self,
        server_events: &mpsc::Sender<ServerEvent>,
        mut pending: Option<ServerEvent>,
    ) -> End {
        self.commands.close();
        loop {
            consume_budget().await;
            if let Some(event) = pending.take()
                && server_events.send(event).await.is_err()
            {
                return End::HungUp;
            }
            let Some(request) = self.channels.leftover() else { return End::HungUp };
            match self.take(&request) {
                Ok(event) => pending = event,
                Err(end) => return end,
            }
        }
    }

    /// Closes the connection once the queues are flushed, or after [`FLUSH_TIMEOUT`].
    fn finish(&mut self) {
        if !self.finishing {
            self.finishing = true;
            self.finish_at = Instant::now() + FLUSH_TIMEOUT;
        }
    }

    fn execute(&mut self, command: Command) -> Option<End> {
        match command {
            Command::Respond { request, message } => self.responses.messages.push_back((request, message)),
            Command::Event { message } => {
                if self.events.is_empty() {
                    self.events_moved = Instant::now();
                }
                self.events.messages.push_back((self.next_event, message));
                self.next_event = self.next_event.checked_add(1).unwrap_or(1);
                let limit = self.shared.options.backlog_max;
                let stuck = self.events_moved.elapsed() > EVICTION_TIMEOUT;
                if self.events.len() > limit && (stuck || self.events.len() > limit * EVICTION_FACTOR) {
                    return Some(End::Evicted);
                }
            }
            Command::Finish => self.finish(),
        }
        None
    }

    fn flush(&mut self) -> io::Result<()> {
        let Some(dialect) = self.dialect else { return Ok(()) };
        self.responses.flush(&mut self.channels, Lane::Calls, dialect)?;
        if self.events.flush(&mut self.channels, Lane::Events, dialect)? {
            self.events_moved = Instant::now();
        }
        Ok(())
    }

    fn take(&mut self, datagram: &[u8]) -> Result<Option<ServerEvent>, End> {
        let received = self.assembler.take(datagram).map_err(End::Protocol)?;
        self.hold(self.assembler.held_bytes());
        if self.allowance.assembling.load(Ordering::Relaxed) > self.allowance.assembling_bytes_max {
            return Err(End::Protocol(FrameError::TooLarge {
                bytes: self.held_bytes,
                max: self.allowance.assembling_bytes_max,
            }));
        }
        let Some(Received { dialect, id, flags, mut message }) = received else { return Ok(None) };
        if self.allowance.allows_deltas && flags & TAKES_DELTAS != 0 {
            (self.responses.packer.is_enabled, self.events.packer.is_enabled) = (true, true);
            self.unpacker.unpack(flags, &mut message).map_err(End::Protocol)?;
        }
        self.dialect = Some(dialect);
        let wants_response = flags & WANTS_RESPONSE != 0;
        match message {
            Ok(message) => {
                Ok(Some(ServerEvent::Message { client: self.client, request: id, wants_response, message }))
            }
            Err(error) => {
                tracing::warn!("Rejecting a message from client {}: {error}", self.client.0);
                if wants_response {
                    self.responses.messages.push_back((id, ack("ipc", ExitCode::PROTOCOL)));
                }
                Ok(None)
            }
        }
    }

    /// Updates the shared count of bytes held by incomplete requests.
    fn hold(&mut self, bytes: usize) {
        self.allowance.assembling.fetch_add(bytes, Ordering::Relaxed);
        self.allowance.assembling.fetch_sub(self.held_bytes, Ordering::Relaxed);
        self.held_bytes = bytes;
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.hold(0);
    }
}
