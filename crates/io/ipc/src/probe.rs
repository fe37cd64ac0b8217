// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks again and again that a daemon is alive.
//!
//! A connection and its handshake cost several times what one byte does. So Systole's daemons keep a probe's connection, and echo
//! each byte on it for as long as they accept new clients. Other servers get a new connection each time.

use crate::link::greet;
use crate::options::MESSAGE_SIZE;
use crate::stream_socket::StreamSocket;
use crate::trust::Lookup;
use crate::wake_ups::woken;
use crate::wire::{PROBE_MARK, SetupRequest};
use crate::{ClientOptions, ConnectError, Peer, Transport};
use std::io;

/// The liveness check of one server.
#[derive(Debug, Default)]
pub struct Probe {
    /// The connection of the last check, if that succeeded and the server echoes.
    kept: Option<(StreamSocket, Peer)>,
}

impl Probe {
    /// Checks that a trusted server responds at a name, with any transport, and returns its credentials. The name must be the same at
    /// each call.
    pub async fn check(&mut self, name: &str, options: &ClientOptions) -> Result<Peer, ConnectError> {
        let (name, timeout) = (format!("{}{name}", options.name_prefix), options.connect_timeout);
        let folders = options.sockets.folders(&options.name_prefix);
        let check = async {
            if let Some((stream, server)) = self.kept.take()
                && ping(&stream).await.is_ok()
            {
                self.kept = Some((stream, server));
                return Ok(server);
            }
            // A socket file can be removed or replaced while its server runs, which only a new connection shows.
            let is_probe = folders.is_empty();
            let request =
                SetupRequest { message_size: MESSAGE_SIZE, transport: Some(Transport::Stream), is_probe };
            let (stream, server, answer) = greet(folders, &name, request, Lookup::OnThread).await?;
            self.kept = (answer.request == PROBE_MARK).then_some((stream, server));
            Ok(server)
        };
        let result = tokio::time::timeout(timeout, check).await;
        result.unwrap_or(Err(ConnectError::Timeout { name, timeout }))
    }
}

/// At most one byte is under way, so there is room for it.
async fn ping(stream: &StreamSocket) -> io::Result<()> {
    stream.send_some(&[0])?;
    woken(stream).await
}
