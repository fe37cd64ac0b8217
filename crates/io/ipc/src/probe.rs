// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks again and again that a daemon is alive.
//!
//! A connection and its handshake cost several times what one byte does. So Systole's daemons keep a probe's connection, and echo
//! each byte on it for as long as they accept new clients. Other servers get a new connection each time.

use crate::link::greet;
use crate::options::MESSAGE_SIZE;
use crate::trust::Lookup;
use crate::wire::{PROBE_MARK, SetupRequest};
use crate::{ClientOptions, ConnectError, Peer, Transport};
use std::io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

/// The liveness check of one server.
#[derive(Debug, Default)]
pub struct Probe {
    /// The connection of the last check, if that succeeded and the server echoes.
    kept: Option<(UnixStream, Peer)>,
}

impl Probe {
    /// Checks that a trusted server responds at a name, with any transport, and returns its credentials. The name must be the same at
    /// each call.
    pub async fn check(&mut self, name: &str, options: &ClientOptions) -> Result<Peer, ConnectError> {
        let (name, timeout) = (format!("{}{name}", options.name_prefix), options.connect_timeout);
        let folders = options.sockets.folders(&options.name_prefix);
        let check = async {
            if let Some((mut stream, server)) = self.kept.take()
                && ping(&mut stream).await.is_ok()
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

async fn ping(stream: &mut UnixStream) -> io::Result<()> {
    stream.write_u8(0).await?;
    read_byte(stream).await
}

/// Waits for a ping or its echo; at most one is under way.
pub(crate) async fn read_byte(stream: &mut UnixStream) -> io::Result<()> {
    // After a read that fills its buffer, Tokio would try another before it waits.
    match stream.read(&mut [0; 2]).await? {
        0 => Err(io::ErrorKind::ConnectionReset.into()),
        _ => Ok(()),
    }
}
