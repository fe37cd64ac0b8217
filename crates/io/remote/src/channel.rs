// SPDX-License-Identifier: GPL-2.0-or-later
//! The layer between frames and the TCP stream: TLS or clear text.

use sys::{TlsError, TlsSession};

/// A connection's byte buffers, with or without encryption.
#[derive(Debug)]
pub(crate) enum Channel {
    Tls(TlsSession),
    Clear {
        /// Bytes received, but not read yet.
        incoming: Vec<u8>,
        /// Whether the peer has sent EOF.
        ended: bool,
        /// Bytes to send.
        outgoing: Vec<u8>,
    },
}

impl Channel {
    pub const CLEAR: Channel = Channel::Clear { incoming: Vec::new(), ended: false, outgoing: Vec::new() };

    /// Advances the handshake, and returns whether it is complete.
    pub fn handshake(&mut self) -> Result<bool, TlsError> {
        match self {
            Channel::Tls(session) => session.handshake(),
            Channel::Clear { .. } => Ok(true),
        }
    }

    /// Feeds in bytes from the network. An empty slice means EOF.
    pub fn received(&mut self, bytes: &[u8]) {
        match self {
            Channel::Tls(session) => session.received(bytes),
            Channel::Clear { incoming, ended, .. } => {
                *ended |= bytes.is_empty();
                incoming.extend_from_slice(bytes);
            }
        }
    }

    /// The bytes to write to the network. The caller drains those that it has sent.
    pub fn outgoing(&mut self) -> &mut Vec<u8> {
        match self {
            Channel::Tls(session) => session.outgoing(),
            Channel::Clear { outgoing, .. } => outgoing,
        }
    }

    pub fn write(&mut self, text: &[u8]) -> Result<(), TlsError> {
        match self {
            Channel::Tls(session) => session.write(text),
            Channel::Clear { outgoing, .. } => {
                outgoing.extend_from_slice(text);
                Ok(())
            }
        }
    }

    /// Reads plaintext, and returns its length: zero at EOF, `None` if more input is needed.
    pub fn read(&mut self, into: &mut [u8]) -> Result<Option<usize>, TlsError> {
        match self {
            Channel::Tls(session) => session.read(into),
            Channel::Clear { incoming, ended, .. } => {
                let count = incoming.len().min(into.len());
                for (place, byte) in into.iter_mut().zip(incoming.drain(..count)) {
                    *place = byte;
                }
                Ok((count > 0 || *ended).then_some(count))
            }
        }
    }

    /// Queues a TLS `close_notify`, if the channel is encrypted.
    pub fn finish(&mut self) {
        if let Channel::Tls(session) = self {
            session.finish();
        }
    }
}
