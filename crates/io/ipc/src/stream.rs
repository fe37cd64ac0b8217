// SPDX-License-Identifier: GPL-2.0-or-later
//! Systole's own transport: messages follow the handshake on its stream, each after a word with its lane and length.

use crate::options::MESSAGE_SIZE;
use crate::stream_socket::{Received, StreamSocket};
use std::io;
use std::sync::{Mutex, PoisonError};

/// The bit of the leading word that marks an event.
const EVENT_BIT: u32 = 1 << 31;
const WORD: usize = size_of::<u32>();
/// The bytes read beyond those that are known to be due, so that most messages take one system call.
const READ_AHEAD_BYTES: usize = 4096;

/// The two sequences of messages in a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Requests and their responses.
    Calls,
    Events,
}

/// The incomplete messages of one end of a stream. An idle connection holds no buffer.
#[derive(Debug, Default)]
pub struct Framing {
    unsent: Vec<u8>,
    /// A client receives while it waits to send, and so shares this value.
    received: Mutex<Vec<u8>>,
}

impl Framing {
    pub fn new(stream: &impl std::os::fd::AsFd) -> Framing {
        crate::address::enlarge_send_buffer(stream, MESSAGE_SIZE);
        Framing::default()
    }

    /// Begins to send a message, which [`Framing::flush`] completes. Returns false if there is no room to begin.
    pub fn try_send(&mut self, stream: &StreamSocket, lane: Lane, message: &[u8]) -> io::Result<bool> {
        self.flush(stream)?;
        if !self.is_flushed() {
            return Ok(false);
        }
        let word = checked_length(message.len())? as u32 | if lane == Lane::Events { EVENT_BIT } else { 0 };
        let mut bytes = [&word.to_ne_bytes(), message].concat();
        let sent = stream.send_some(&bytes)?;
        if sent > 0 {
            self.unsent = bytes.split_off(sent);
        }
        Ok(sent > 0)
    }

    /// Sends as much of the last message as fits.
    pub fn flush(&mut self, stream: &StreamSocket) -> io::Result<()> {
        let sent = stream.send_some(&self.unsent)?;
        if sent > 0 {
            self.unsent = self.unsent.split_off(sent);
        }
        Ok(())
    }

    pub fn is_flushed(&self) -> bool {
        self.unsent.is_empty()
    }

    /// Waits for the next message. Fails with [`io::ErrorKind::ConnectionReset`] after the last. Cancel-safe.
    pub async fn receive(&self, stream: &StreamSocket) -> io::Result<(Lane, Vec<u8>)> {
        loop {
            if let Some(message) = self.take()? {
                return Ok(message);
            }
            stream.receive(|| self.read(stream)).await?;
        }
    }

    /// Like [`Framing::receive`], but fails with [`io::ErrorKind::WouldBlock`] instead of waiting.
    pub fn receive_now(&self, stream: &StreamSocket) -> io::Result<(Lane, Vec<u8>)> {
        loop {
            if let Some(message) = self.take()? {
                return Ok(message);
            }
            self.read(stream)?;
        }
    }

    /// Removes the first message, if it is complete.
    fn take(&self) -> io::Result<Option<(Lane, Vec<u8>)>> {
        let mut received = self.received.lock().unwrap_or_else(PoisonError::into_inner);
        let complete = first_message(&received)?.filter(|(_, end)| *end <= received.len());
        let Some((lane, end)) = complete else { return Ok(None) };
        let rest = received.split_off(end);
        let mut message = std::mem::replace(&mut *received, rest);
        message.drain(..WORD);
        Ok(Some((lane, message)))
    }

    /// Reads more of the first message, which is incomplete.
    fn read(&self, stream: &StreamSocket) -> io::Result<Received> {
        let mut received = self.received.lock().unwrap_or_else(PoisonError::into_inner);
        let (filled, end) = (received.len(), first_message(&received)?.map_or(WORD, |(_, end)| end));
        received.resize(end + READ_AHEAD_BYTES, 0);
        let result = stream.receive_now(&mut received[filled..]);
        received.truncate(filled + result.as_ref().map_or(0, |more| more.bytes));
        if received.is_empty() {
            received.shrink_to_fit();
        }
        result
    }
}

/// Returns the first message's lane and the offset of its end; `None` if its leading word is incomplete.
fn first_message(received: &[u8]) -> io::Result<Option<(Lane, usize)>> {
    let Some(word) = received.first_chunk().copied().map(u32::from_ne_bytes) else { return Ok(None) };
    let lane = if word & EVENT_BIT == 0 { Lane::Calls } else { Lane::Events };
    Ok(Some((lane, WORD + checked_length((word & !EVENT_BIT) as usize)?)))
}

fn checked_length(bytes: usize) -> io::Result<usize> {
    if bytes > MESSAGE_SIZE as usize {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "message exceeds the negotiated size"));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stream_socket::tests::pair;

    #[tokio::test]
    async fn messages_arrive_whole_however_the_stream_is_divided() {
        let lengths =
            [0, 1, 300, READ_AHEAD_BYTES - 1, READ_AHEAD_BYTES, READ_AHEAD_BYTES + 1, MESSAGE_SIZE as usize];
        for seed in 0..20 {
            let (mut rng, [near, far]) = (rng::Rng::new(seed), pair());
            let messages = Vec::from_iter((0..20).map(|byte| vec![byte; lengths[rng.below(lengths.len())]]));
            let framed = |message: &Vec<u8>| [&(message.len() as u32).to_ne_bytes(), &message[..]].concat();
            let bytes = Vec::from_iter(messages.iter().map(framed)).concat();
            let send = async move {
                let mut rest = &bytes[..];
                while !rest.is_empty() {
                    let piece = rest.len().min(1 << rng.below(18));
                    rest = &rest[near.send_some(&rest[..piece]).unwrap()..];
                    tokio::task::yield_now().await;
                }
            };
            let receive = async {
                let framing = Framing::default();
                for message in messages {
                    assert_eq!(framing.receive(&far).await.unwrap(), (Lane::Calls, message));
                }
                assert_eq!(framing.receive(&far).await.unwrap_err().kind(), io::ErrorKind::ConnectionReset);
                assert_eq!(framing.received.lock().unwrap().capacity(), 0);
            };
            tokio::join!(send, receive);
        }
    }
}
