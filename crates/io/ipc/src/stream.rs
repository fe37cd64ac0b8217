// SPDX-License-Identifier: GPL-2.0-or-later
//! Systole's own transport: messages follow the handshake on its stream, each after a word with its lane and length.

use crate::options::MESSAGE_SIZE;
use nix::sys::socket::{MsgFlags, recv, send};
use std::io;
use std::os::fd::AsRawFd;
use std::sync::{Mutex, PoisonError};
use tokio::io::Interest;
use tokio::net::UnixStream;

/// The bit of the leading word that marks an event.
const EVENT_BIT: u32 = 1 << 31;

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
    partial: Mutex<Partial>,
}

#[derive(Debug, Default)]
struct Partial {
    word: [u8; 4],
    word_filled: usize,
    body: Vec<u8>,
    body_filled: usize,
}

impl Framing {
    pub fn new(stream: &UnixStream) -> Framing {
        crate::address::enlarge_send_buffer(stream, MESSAGE_SIZE);
        Framing::default()
    }

    /// Begins to send a message, which [`Framing::flush`] completes. Returns false if there is no room to begin.
    pub fn try_send(&mut self, stream: &UnixStream, lane: Lane, message: &[u8]) -> io::Result<bool> {
        self.flush(stream)?;
        if !self.is_flushed() {
            return Ok(false);
        }
        let word = checked_length(message.len())? as u32 | if lane == Lane::Events { EVENT_BIT } else { 0 };
        let mut bytes = [&word.to_ne_bytes(), message].concat();
        let sent = send_some(stream, &bytes)?;
        if sent > 0 {
            self.unsent = bytes.split_off(sent);
        }
        Ok(sent > 0)
    }

    /// Sends as much of the last message as fits.
    pub fn flush(&mut self, stream: &UnixStream) -> io::Result<()> {
        let sent = send_some(stream, &self.unsent)?;
        if sent > 0 {
            self.unsent = self.unsent.split_off(sent);
        }
        Ok(())
    }

    pub fn is_flushed(&self) -> bool {
        self.unsent.is_empty()
    }

    /// Waits for the next message. Fails with [`io::ErrorKind::ConnectionReset`] after the last. Cancel-safe.
    pub async fn receive(&self, stream: &UnixStream) -> io::Result<(Lane, Vec<u8>)> {
        stream.async_io(Interest::READABLE, || self.receive_now(stream)).await
    }

    /// Like [`Framing::receive`], but fails with [`io::ErrorKind::WouldBlock`] instead of waiting.
    pub fn receive_now(&self, stream: &UnixStream) -> io::Result<(Lane, Vec<u8>)> {
        let partial = &mut *self.partial.lock().unwrap_or_else(PoisonError::into_inner);
        fill(stream, &mut partial.word, &mut partial.word_filled)?;
        let word = u32::from_ne_bytes(partial.word);
        if partial.body.is_empty() {
            partial.body = vec![0; checked_length((word & !EVENT_BIT) as usize)?];
        }
        fill(stream, &mut partial.body, &mut partial.body_filled)?;
        Ok((if word & EVENT_BIT == 0 { Lane::Calls } else { Lane::Events }, std::mem::take(partial).body))
    }
}

fn checked_length(bytes: usize) -> io::Result<usize> {
    if bytes > MESSAGE_SIZE as usize {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "message exceeds the negotiated size"));
    }
    Ok(bytes)
}

fn fill(stream: &UnixStream, buffer: &mut [u8], filled: &mut usize) -> io::Result<()> {
    while let Some(rest @ [_, ..]) = buffer.get_mut(*filled..) {
        *filled += receive_some(stream, rest)?;
    }
    Ok(())
}

/// Reads at least one byte without blocking. The end of the stream is [`io::ErrorKind::ConnectionReset`].
pub fn receive_some(stream: &UnixStream, buffer: &mut [u8]) -> io::Result<usize> {
    match recv(stream.as_raw_fd(), buffer, MsgFlags::MSG_DONTWAIT)? {
        0 => Err(io::ErrorKind::ConnectionReset.into()),
        received => Ok(received),
    }
}

/// Sends until the stream is full, and returns the number of bytes sent.
pub fn send_some(stream: &UnixStream, bytes: &[u8]) -> io::Result<usize> {
    let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
    let mut sent = 0;
    while let Some(rest @ [_, ..]) = bytes.get(sent..) {
        match stream.try_io(Interest::WRITABLE, || Ok(send(stream.as_raw_fd(), rest, flags)?)) {
            Ok(more) => sent += more,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(sent)
}
