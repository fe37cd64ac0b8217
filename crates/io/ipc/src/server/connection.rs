// SPDX-License-Identifier: GPL-2.0-or-later
//! The task that serves one client, with bounded queues for its requests, responses and events.

use super::{ServerEvent, Shared};
use crate::Dialect;
use crate::address::address;
use crate::datagram::{receive, receive_now};
use crate::frame::{self, Assembler, EVENT, FrameError, MESSAGE_BYTES_MAX, Received, WANTS_RESPONSE};
use crate::link::hang_up;
use crate::options::MESSAGE_SIZE;
use messages::controller::ack;
use messages::core::ClientId;
use model::ExitCode;
use model::limits::UNPRIVILEGED_REQUEST_BYTES_MAX;
use std::collections::VecDeque;
use std::io;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::net::{UnixDatagram, UnixStream};
use tokio::sync::mpsc;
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
}

impl Allowance {
    /// For root and the cluster's user, whose requests may hold a whole CIB.
    pub fn privileged() -> Arc<Allowance> {
        Allowance::of(MESSAGE_BYTES_MAX, 2)
    }

    pub fn unprivileged() -> Arc<Allowance> {
        Allowance::of(UNPRIVILEGED_REQUEST_BYTES_MAX, 4)
    }

    fn of(request_bytes_max: usize, requests: usize) -> Arc<Allowance> {
        let assembling_bytes_max = request_bytes_max * requests;
        Arc::new(Allowance { request_bytes_max, assembling_bytes_max, assembling: AtomicUsize::new(0) })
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

/// The sockets of a connection.
#[derive(Debug)]
pub struct Channels {
    /// Requests in, responses out.
    pub requests: UnixDatagram,
    /// Events out.
    pub events: UnixDatagram,
    /// The name of the socket that responses go to.
    pub client_responses: String,
    /// The name of the socket that events go to.
    pub client_events: String,
    /// The only user whose datagrams are accepted.
    pub client_uid: u32,
}

/// The send queue of one socket. Only the first message is serialized; the others stay shared trees.
#[derive(Debug, Default)]
struct Queue {
    messages: VecDeque<(i32, Element)>,
    datagrams: VecDeque<Vec<u8>>,
}

impl Queue {
    fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.datagrams.is_empty()
    }

    fn len(&self) -> usize {
        self.messages.len()
    }

    /// Sends until the socket would block. Returns whether anything was sent.
    fn flush(&mut self, socket: &UnixDatagram, dialect: Dialect, flags: u32) -> io::Result<bool> {
        let mut any = false;
        loop {
            while let Some(datagram) = self.datagrams.front() {
                match socket.try_send(datagram) {
                    Ok(_sent) => any = true,
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(any),
                    Err(error) => return Err(error),
                }
                self.datagrams.pop_front();
            }
            let Some((number, message)) = self.messages.pop_front() else { return Ok(any) };
            match frame::encode(dialect, number, flags, &message, MESSAGE_SIZE as usize) {
                Ok(datagrams) => self.datagrams = datagrams.into(),
                Err(error) => {
                    tracing::error!("Could not send a message to a client: {error}");
                    // The client is waiting, so send an error instead of nothing.
                    let ack = ack("ipc", ExitCode::PROTOCOL);
                    let refusal = frame::encode(dialect, number, flags, &ack, MESSAGE_SIZE as usize);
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
    Io(io::Error),
}

/// The server side of a client connection.
#[derive(Debug)]
pub struct Connection {
    shared: Arc<Shared>,
    client: ClientId,
    stream: UnixStream,
    channels: Channels,
    commands: mpsc::UnboundedReceiver<Command>,
    allowance: Arc<Allowance>,
    assembler: Assembler,
    held_bytes: usize,
    /// The client's framing, known from its first request. Nothing can be sent earlier, because its sockets may not
    /// exist yet.
    dialect: Option<Dialect>,
    responses: Queue,
    events: Queue,
    next_event: i32,
    events_moved: Instant,
    finishing: bool,
    finish_at: Instant,
    /// Whether the client has disconnected. Its pending requests must still be delivered.
    hung_up: bool,
}

impl Connection {
    /// Wraps a connection whose handshake is complete.
    pub fn new(
        shared: Arc<Shared>,
        client: ClientId,
        stream: UnixStream,
        channels: Channels,
        commands: mpsc::UnboundedReceiver<Command>,
        allowance: Arc<Allowance>,
    ) -> Connection {
        Connection {
            shared,
            client,
            stream,
            channels,
            commands,
            assembler: Assembler::new(allowance.request_bytes_max),
            allowance,
            held_bytes: 0,
            dialect: None,
            responses: Queue::default(),
            events: Queue::default(),
            next_event: 1,
            events_moved: Instant::now(),
            finishing: false,
            finish_at: Instant::now(),
            hung_up: false,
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
            End::Io(error) => tracing::debug!("Lost connection to client {}: {error}", client.0),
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
        loop {
            if self.hung_up {
                return self.drain_requests(&server_events, pending).await;
            }
            if let Err(error) = self.flush() {
                tracing::debug!("Cannot send to client {}: {error}", self.client.0);
                self.hung_up = true;
                continue;
            }
            if self.finishing
                && self.responses.is_empty()
                && (self.events.is_empty() || self.dialect.is_none())
            {
                return End::Finished;
            }
            let may_read = pending.is_none() && self.responses.len() < RESPONSES_MAX && !self.finishing;
            let may_send = self.dialect.is_some();
            tokio::select! {
                biased;
                () = hang_up(&self.stream) => self.hung_up = true,
                command = self.commands.recv() => match command {
                    Some(command) => if let Some(end) = self.execute(command) { return end },
                    None => self.finish(),
                },
                () = sleep_until(self.finish_at), if self.finishing => return End::Finished,
                ready = self.channels.requests.writable(), if may_send && !self.responses.is_empty() => {
                    if let Err(error) = ready { return End::Io(error) }
                }
                ready = self.channels.events.writable(), if may_send && !self.events.is_empty() => {
                    if let Err(error) = ready { return End::Io(error) }
                }
                permit = server_events.reserve(), if pending.is_some() => match (permit, pending.take()) {
                    (Ok(permit), Some(event)) => permit.send(event),
                    // The daemon is exiting, but its queued messages are still sent.
                    _ => self.finish(),
                },
                datagram = receive(&self.channels.requests), if may_read => match datagram {
                    Ok(datagram) if datagram.uid != Some(self.channels.client_uid) => {
                        tracing::warn!("Ignoring a message from another user on client {}'s socket", self.client.0);
                    }
                    Ok(datagram) => match self.take(&datagram.bytes) {
                        Ok(event) => pending = event,
                        Err(end) => return end,
                    },
                    Err(error) => return End::Io(error),
                },
            }
        }
    }

    /// Delivers the requests that the client sent before it disconnected.
    async fn drain_requests(
        &mut self,
        server_events: &mpsc::Sender<ServerEvent>,
        mut pending: Option<ServerEvent>,
    ) -> End {
        loop {
            if let Some(event) = pending.take()
                && server_events.send(event).await.is_err()
            {
                return End::HungUp;
            }
            match receive_now(self.channels.requests.as_raw_fd()) {
                Ok(datagram) if datagram.uid == Some(self.channels.client_uid) => {
                    match self.take(&datagram.bytes) {
                        Ok(event) => pending = event,
                        Err(end) => return end,
                    }
                }
                Ok(_) => {}
                Err(_) => return End::HungUp,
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
        self.responses.flush(&self.channels.requests, dialect, 0)?;
        if self.events.flush(&self.channels.events, dialect, EVENT)? {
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
        let Some(Received { dialect, id, flags, message }) = received else { return Ok(None) };
        if self.dialect.is_none() && !self.hung_up {
            // The client's sockets may be gone already, in which case it is disconnecting.
            self.hung_up |= self.connect_to_client().is_err();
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

    /// Connects the server's sockets to the client's. The client bound them before its first request, so no other
    /// user can hold the names.
    fn connect_to_client(&self) -> io::Result<()> {
        use std::os::fd::AsFd;
        let connect = |socket: &UnixDatagram, name: &str| {
            let socket = std::os::unix::net::UnixDatagram::from(socket.as_fd().try_clone_to_owned()?);
            socket.connect_addr(&address(name)?)
        };
        connect(&self.channels.requests, &self.channels.client_responses)?;
        connect(&self.channels.events, &self.channels.client_events)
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
