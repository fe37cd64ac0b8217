// SPDX-License-Identifier: GPL-2.0-or-later
//! The async IPC client: sends XML requests to a daemon, and receives responses and events.

use crate::Peer;
use crate::dialect;
use crate::frame::{self, Assembler, MESSAGE_BYTES_MAX, Received, WANTS_RESPONSE};
use crate::link::{Incoming, Link};
use crate::options::REQUESTED_MESSAGE_SIZE;
use crate::snapshots::{Packer, TAKES_DELTAS, Unpacker};
use crate::trust::Lookup;
use crate::wire::SetupRequest;
use crate::{ClientOptions, ConnectError, Dialect, RequestError};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use xml::Element;

/// A message from the server.
#[derive(Debug)]
pub enum ClientEvent {
    /// The response to a request.
    Response {
        /// The request's ID.
        request: i32,
        message: Element,
    },
    /// A notification or an asynchronous reply.
    Event(Element),
}

/// A connection to a daemon, closed on drop.
#[derive(Debug)]
pub struct Client {
    name: String,
    dialect: Dialect,
    request_timeout: Duration,
    link: Link,
    next_number: i32,
    takes_deltas: bool,
    packer: Packer,
    responses_in: (Assembler, Unpacker),
    events_in: (Assembler, Unpacker),
    /// Events received while waiting for a response.
    waiting: VecDeque<ClientEvent>,
}

impl Client {
    /// Connects to a server (`cib_rw`, `crmd`, …), checks its credentials, performs the handshake, and detects its
    /// framing.
    pub async fn connect(name: &str, options: &ClientOptions) -> Result<Client, ConnectError> {
        Client::connect_with(name, options, Lookup::OnThread).await
    }

    pub(crate) async fn connect_with(
        name: &str,
        options: &ClientOptions,
        lookup: Lookup,
    ) -> Result<Client, ConnectError> {
        let service = name;
        let name = format!("{}{name}", options.name_prefix);
        let deadline = Instant::now() + options.connect_timeout;
        let mut link = Link::connect_in(
            options.sockets.folders(&options.name_prefix),
            &name,
            SetupRequest {
                message_size: REQUESTED_MESSAGE_SIZE,
                transport: Some(options.transport),
                is_probe: false,
            },
            options.connect_timeout,
            lookup,
        )
        .await?;
        let dialect = match options.dialect {
            Some(dialect) => dialect,
            None => match timeout_at(deadline, dialect::detect(service, &mut link)).await {
                Ok(dialect) => dialect?,
                Err(_elapsed) => {
                    return Err(ConnectError::Timeout { name, timeout: options.connect_timeout });
                }
            },
        };
        Ok(Client {
            name,
            dialect,
            request_timeout: options.request_timeout,
            takes_deltas: options.takes_deltas && link.framing_marker() == dialect::UNDERSTANDS_BOTH,
            packer: Packer::default(),
            link,
            next_number: 1,
            responses_in: (Assembler::new(MESSAGE_BYTES_MAX), Unpacker::default()),
            events_in: (Assembler::new(MESSAGE_BYTES_MAX), Unpacker::default()),
            waiting: VecDeque::new(),
        })
    }

    /// The server's credentials, as reported by the kernel.
    pub fn server(&self) -> &Peer {
        self.link.server()
    }

    /// The server's framing, which changed in Pacemaker 3.0.1.
    pub fn dialect(&self) -> Dialect {
        self.dialect
    }

    /// Sends a request and waits for its response. A `timeout` of `None` uses the one in the options. Events that
    /// arrive meanwhile are queued for [`Client::next_event`]; late responses to earlier requests are dropped.
    pub async fn request(
        &mut self,
        message: &Element,
        timeout: Option<Duration>,
    ) -> Result<Element, RequestError> {
        let number = self.number();
        let timeout = timeout.unwrap_or(self.request_timeout);
        let deadline = Instant::now() + timeout;
        self.transmit(number, true, message, deadline, timeout).await?;
        loop {
            let received = timeout_at(deadline, self.receive()).await;
            match received
                .map_err(|_elapsed| RequestError::Timeout { name: self.name.clone(), timeout })??
            {
                ClientEvent::Response { request, message } if request == number => return Ok(message),
                ClientEvent::Response { .. } => {}
                event @ ClientEvent::Event(_) => self.waiting.push_back(event),
            }
        }
    }

    /// Sends a request without waiting. Any reply arrives as an event.
    pub async fn send(&mut self, message: &Element) -> Result<(), RequestError> {
        let number = self.number();
        self.send_numbered(number, false, message).await
    }

    /// Sends a request with the caller's ID, which must be positive and increasing, so that several can be in
    /// flight. With `wants_response`, the server sends a [`ClientEvent::Response`] with that ID.
    pub async fn send_numbered(
        &mut self,
        number: i32,
        wants_response: bool,
        message: &Element,
    ) -> Result<(), RequestError> {
        let timeout = self.request_timeout;
        self.transmit(number, wants_response, message, Instant::now() + timeout, timeout).await
    }

    /// Waits for the next response or event. Cancel-safe.
    pub async fn next(&mut self) -> Result<ClientEvent, RequestError> {
        match self.waiting.pop_front() {
            Some(event) => Ok(event),
            None => self.receive().await,
        }
    }

    /// Waits for the next event, discarding responses. Cancel-safe.
    pub async fn next_event(&mut self) -> Result<Element, RequestError> {
        loop {
            if let ClientEvent::Event(message) = self.next().await? {
                return Ok(message);
            }
        }
    }

    fn number(&mut self) -> i32 {
        let number = self.next_number;
        self.next_number = number.checked_add(1).unwrap_or(1);
        number
    }

    async fn transmit(
        &mut self,
        number: i32,
        wants_response: bool,
        message: &Element,
        deadline: Instant,
        timeout: Duration,
    ) -> Result<(), RequestError> {
        let (mut flags, packed) = self.packer.pack(message);
        flags |= if wants_response { WANTS_RESPONSE } else { 0 };
        flags |= if self.takes_deltas { TAKES_DELTAS } else { 0 };
        let datagrams = frame::encode(self.dialect, number, flags, &packed, self.link.message_size())?;
        if wants_response {
            self.link.expect_response();
        }
        for (index, datagram) in datagrams.iter().enumerate() {
            match timeout_at(deadline, self.link.send(datagram)).await {
                Ok(sent) => sent?,
                Err(_elapsed) => {
                    if index > 0 || !self.link.is_flushed() {
                        // After a partial send, the server would treat the next message as the remainder.
                        self.link.mark_broken();
                    }
                    return Err(RequestError::Timeout { name: self.name.clone(), timeout });
                }
            }
        }
        self.packer.sent(flags, message);
        Ok(())
    }

    async fn receive(&mut self) -> Result<ClientEvent, RequestError> {
        loop {
            let incoming = self.link.receive().await?;
            let ((assembler, unpacker), bytes, is_event) = match &incoming {
                Incoming::Response(bytes) => (&mut self.responses_in, bytes, false),
                Incoming::Event(bytes) => (&mut self.events_in, bytes, true),
            };
            let received = assembler.take(bytes).inspect_err(|_| self.link.mark_broken())?;
            let Some(Received { id, flags, mut message, .. }) = received else { continue };
            if self.takes_deltas && flags & TAKES_DELTAS != 0 {
                self.packer.is_enabled = true;
                unpacker.unpack(flags, &mut message).inspect_err(|_| self.link.mark_broken())?;
            }
            if is_event {
                return Ok(ClientEvent::Event(message?));
            }
            self.link.response_received();
            return Ok(ClientEvent::Response { request: id, message: message? });
        }
    }
}
