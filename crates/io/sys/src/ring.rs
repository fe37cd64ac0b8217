// SPDX-License-Identifier: GPL-2.0-or-later
//! One end of libqb's ring buffers in shared memory, by which C programs (Corosync, Pacemaker's daemons) talk to their
//! clients unless told otherwise.
//!
//! Decides: how a message gets into a ring and out of it. Given: the name that the handshake told. Leaves to others: the
//! handshake, the bytes that wake the other end, what messages mean.
//!
//! A ring is two files: a header (positions, paths, a semaphore, a word for flow control) and the data. What is checked
//! and counted while the other end does the same has to be mapped: that is the header alone (`ring_header`). Data is read and written through the file, which is the very same memory, so that nothing another process does
//! to it can hurt this one. The layout is libqb's `lib/ringbuffer.c` and `lib/ringbuffer_int.h`; it has been the same since 1.0.

use crate::ring_header::Header;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Bytes of a word; positions count words.
const WORD: usize = 4;
/// A chunk starts with its length and with this, when it is complete.
const COMPLETE: u32 = 0xA1A1_A1A1;
/// The same place after the chunk was read.
const CONSUMED: u32 = 0xD0D0_D0D0;
/// Words before a chunk's data.
const CHUNK_HEADER: usize = 2;
/// Words that stay free behind a chunk: the next one's header, and one that keeps a full ring from looking empty.
const MARGIN: usize = 3;
/// The largest ring that is believed, in words. Nobody asks for more than a few MiB.
const WORDS_MAX: usize = (64 << 20) / WORD;

/// A ring, opened by somebody who did not make it. Either written to or read from, never by two at a time: nothing would
/// break but the messages.
#[derive(Debug)]
pub struct Ring {
    header: Header,
    data: File,
    words: usize,
}

impl Ring {
    /// Opens the ring of this name: an absolute path, or one below `/dev/shm`; without the endings of its two files.
    pub fn open(name: &str) -> io::Result<Ring> {
        let base = Path::new("/dev/shm").join(name);
        let file = |ending: &str| open(&with_ending(&base, ending));
        let header = Header::map(&file("-header")?)?;
        let data = file("-data")?;
        let words = header.words();
        let bytes = usize::try_from(data.metadata()?.len()).unwrap_or(usize::MAX);
        if words <= CHUNK_HEADER + MARGIN || words > WORDS_MAX || bytes < words * WORD {
            return Err(invalid("a ring buffer of impossible size"));
        }
        header.add_user();
        Ok(Ring { header, data, words })
    }

    /// Whether the one who made it still holds it.
    pub fn is_shared(&self) -> bool {
        self.header.users() >= 2
    }

    /// What the reader of this ring says of how much it can take: 0 anything, more the less. Only request rings have it.
    pub fn flow_control(&self) -> i32 {
        self.header.flow_control()
    }

    /// Puts a message in. An error of the kind [`io::ErrorKind::WouldBlock`] means that there is no room now.
    pub fn write(&self, message: &[u8]) -> io::Result<()> {
        let length = u32::try_from(message.len()).map_err(|_| invalid("the message is too large"))?;
        let needed = message.len().div_ceil(WORD) + MARGIN;
        if needed > self.words {
            return Err(invalid("the message is larger than the ring buffer"));
        }
        let (write, read) = (self.position(self.header.written())?, self.position(self.header.read())?);
        let free = match (read + self.words - write) % self.words {
            // Both at one place: all is free, or nothing.
            0 if self.header.waiting() == 0 => self.words,
            0 => 0,
            between => between - 1,
        };
        if free < needed {
            return Err(io::Error::from(io::ErrorKind::WouldBlock));
        }
        // The reader does not look before it is told by the semaphore, so the chunk can be written as complete at once.
        let mut chunk = Vec::with_capacity((CHUNK_HEADER * WORD) + message.len());
        chunk.extend_from_slice(&length.to_ne_bytes());
        chunk.extend_from_slice(&COMPLETE.to_ne_bytes());
        chunk.extend_from_slice(message);
        self.put(write, &chunk)?;
        self.header.set_written(self.after(write, message.len()));
        self.header.post()
    }

    /// Takes the next message out, if there is one.
    pub fn read(&self) -> io::Result<Option<Vec<u8>>> {
        if !self.header.take()? {
            return Ok(None);
        }
        let read = self.position(self.header.read())?;
        let mut start = [0; CHUNK_HEADER * WORD];
        self.get(read, &mut start)?;
        let [length, mark] = [0, WORD].map(|at| {
            start.get(at..at + WORD).and_then(|word| word.try_into().ok()).map_or(0, u32::from_ne_bytes)
        });
        let length = length as usize;
        if mark != COMPLETE || length.div_ceil(WORD) + CHUNK_HEADER > self.words {
            return Err(invalid("the ring buffer is damaged"));
        }
        let mut message = vec![0; length];
        self.get((read + CHUNK_HEADER) % self.words, &mut message)?;
        let mut end = [0; CHUNK_HEADER * WORD];
        if let Some(mark) = end.get_mut(WORD..) {
            mark.copy_from_slice(&CONSUMED.to_ne_bytes());
        }
        // Before the position moves on: behind it the writer may write.
        self.put(read, &end)?;
        self.header.set_read(self.after(read, length));
        Ok(Some(message))
    }

    fn position(&self, word: u32) -> io::Result<usize> {
        let word = word as usize;
        if word < self.words { Ok(word) } else { Err(invalid("the ring buffer's positions are damaged")) }
    }

    fn after(&self, chunk: usize, length: usize) -> u32 {
        let next = (chunk + CHUNK_HEADER + length.div_ceil(WORD)) % self.words;
        u32::try_from(next).unwrap_or_default()
    }

    fn put(&self, word: usize, bytes: &[u8]) -> io::Result<()> {
        let (first, rest) = bytes.split_at(bytes.len().min((self.words - word) * WORD));
        self.data.write_all_at(first, (word * WORD) as u64)?;
        if rest.is_empty() { Ok(()) } else { self.data.write_all_at(rest, 0) }
    }

    fn get(&self, word: usize, bytes: &mut [u8]) -> io::Result<()> {
        let middle = bytes.len().min((self.words - word) * WORD);
        let (first, rest) = bytes.split_at_mut(middle);
        self.data.read_exact_at(first, (word * WORD) as u64)?;
        if rest.is_empty() { Ok(()) } else { self.data.read_exact_at(rest, 0) }
    }
}

impl Drop for Ring {
    fn drop(&mut self) {
        self.header.remove_user();
    }
}

fn with_ending(base: &Path, ending: &str) -> PathBuf {
    let mut path = base.as_os_str().to_owned();
    path.push(ending);
    PathBuf::from(path)
}

fn open(path: &Path) -> io::Result<File> {
    let flags = nix::libc::O_NOFOLLOW | nix::libc::O_CLOEXEC | nix::libc::O_NONBLOCK;
    OpenOptions::new().read(true).write(true).custom_flags(flags).open(path)
}

fn invalid(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

#[cfg(test)]
#[path = "ring_tests.rs"]
mod tests;
