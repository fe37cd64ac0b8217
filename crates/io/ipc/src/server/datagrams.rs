// SPDX-License-Identifier: GPL-2.0-or-later
//! The server's end of libqb's socket transport, for the programs of our earlier releases.

use super::channels::Wanted;
use super::files::ConnectionFiles;
use crate::address::{address, datagram_socket};
use crate::datagram::{receive, receive_now};
use crate::dialect::UNDERSTANDS_BOTH;
use crate::options::MESSAGE_SIZE;
use crate::stream::Lane;
use crate::stream_socket::StreamSocket;
use crate::wake_ups::hang_up;
use crate::wire::{SetupAnswer, Transport};
use nix::sys::socket::{Shutdown, setsockopt, shutdown, sockopt};
use std::io::{self, Write};
use std::os::fd::{AsFd, AsRawFd};
use tokio::net::UnixDatagram;

/// Three pairs of 32-bit integers: the message count and flow control flag for requests, responses and events.
const CONTROL_BYTES: [u8; 24] = [0; 24];

#[derive(Debug)]
pub struct Datagrams {
    /// Requests in, responses out.
    requests: UnixDatagram,
    events: UnixDatagram,
    /// The prefix of the sockets' names.
    base: String,
    /// The only user whose datagrams are accepted.
    client_uid: u32,
    /// The control file; `None` after the first request.
    files: Option<ConnectionFiles>,
}

impl Datagrams {
    /// Creates the sockets and the control file, and the answer that names them.
    pub fn create(mut files: ConnectionFiles, client_uid: u32) -> io::Result<(Datagrams, SetupAnswer)> {
        // A name with a leading slash is abstract, and need not be a real path.
        let base = format!("/{}", files.name("socket"));
        let bind = |role| UnixDatagram::from_std(datagram_socket(&format!("{base}-{role}"), MESSAGE_SIZE)?);
        let (requests, events) = (bind("request")?, bind("event-tx")?);
        // Any user can see the socket's name, so each datagram's sender must be checked.
        setsockopt(&requests, sockopt::PassCred, &true)?;
        let control = files.path("socket");
        files.create(&control)?.write_all(&CONTROL_BYTES)?;
        let answer = SetupAnswer {
            request: control.to_string_lossy().into_owned(),
            response: base.clone(),
            event: UNDERSTANDS_BOTH.to_owned(),
            ..SetupAnswer::of(Transport::Sockets, MESSAGE_SIZE)
        };
        Ok((Datagrams { requests, events, base, client_uid, files: Some(files) }, answer))
    }

    pub fn try_send(&self, lane: Lane, message: &[u8]) -> io::Result<()> {
        let socket = if lane == Lane::Calls { &self.requests } else { &self.events };
        socket.try_send(message).map(drop)
    }

    pub async fn wait(&mut self, stream: &StreamSocket, wanted: Wanted) -> io::Result<Option<Vec<u8>>> {
        let datagram = tokio::select! {
            biased;
            () = hang_up(stream) => return Err(io::ErrorKind::ConnectionReset.into()),
            ready = self.requests.writable(), if wanted.room_for_response => return ready.map(|()| None),
            ready = self.events.writable(), if wanted.room_for_event => return ready.map(|()| None),
            datagram = receive(&self.requests), if wanted.request => datagram?,
        };
        if datagram.uid != Some(self.client_uid) {
            tracing::warn!("Ignoring a message from another user on the socket {}", self.base);
            return Ok(None);
        }
        if self.files.take().is_some() {
            // This fails if the client is gone already. Its request still counts, and the next send fails.
            let _ = self.connect_to_client();
        }
        Ok(Some(datagram.bytes))
    }

    pub fn leftover(&self) -> Option<Vec<u8>> {
        // Keeps the queued datagrams and refuses new ones, so that they come to an end.
        shutdown(self.requests.as_raw_fd(), Shutdown::Read).ok()?;
        let mut queued = std::iter::from_fn(|| receive_now(self.requests.as_raw_fd()).ok());
        queued.find(|datagram| datagram.uid == Some(self.client_uid)).map(|datagram| datagram.bytes)
    }

    /// Connects the server's sockets to the client's. The client bound them before its first request, so no other
    /// user can hold the names.
    fn connect_to_client(&self) -> io::Result<()> {
        let connect = |socket: &UnixDatagram, role: &str| {
            let socket = std::os::unix::net::UnixDatagram::from(socket.as_fd().try_clone_to_owned()?);
            socket.connect_addr(&address(&format!("{}-{role}", self.base))?)
        };
        connect(&self.requests, "response")?;
        connect(&self.events, "event")
    }
}
