// SPDX-License-Identifier: GPL-2.0-or-later
//! What lies between messages and the network: encryption, or nothing.

use sys::{TlsError, TlsSession};

/// One connection's.
#[derive(Debug)]
pub(crate) enum Channel {
    /// Encrypted.
    Tls(TlsSession),
    /// As it is.
    Clear {
        /// Come, and not looked at yet.
        incoming: Vec<u8>,
        /// Nothing more will come.
        ended: bool,
        /// To go out.
        outgoing: Vec<u8>,
    },
}

impl Channel {
    pub const CLEAR: Channel = Channel::Clear { incoming: Vec::new(), ended: false, outgoing: Vec::new() };

    /// Introduces the sides; says whether that is over.
    pub fn shake_hands(&mut self) -> Result<bool, TlsError> {
        match self {
            Channel::Tls(session) => session.shake_hands(),
            Channel::Clear { .. } => Ok(true),
        }
    }

    /// Takes in what has come; nothing at all is the end.
    pub fn received(&mut self, bytes: &[u8]) {
        match self {
            Channel::Tls(session) => session.received(bytes),
            Channel::Clear { incoming, ended, .. } => {
                *ended |= bytes.is_empty();
                incoming.extend_from_slice(bytes);
            }
        }
    }

    /// What is to go out; whoever has sent a part takes that out.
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

    /// What was said: how much, `None` if more has to come first. Zero is the end.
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

    /// Says that nothing more will follow.
    pub fn finish(&mut self) {
        if let Channel::Tls(session) = self {
            session.finish();
        }
    }
}
