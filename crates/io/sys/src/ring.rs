// SPDX-License-Identifier: GPL-2.0-or-later
//! The client end of libqb's shared-memory ring buffers, the default transport of Corosync and Pacemaker's daemons.
//! The caller handles the handshake and the wake-up bytes.
//!
//! A ring is two files: a header (positions, paths, a semaphore and a flow control word) and the data. Only the
//! header is mapped (`ring_header`), because both ends access it concurrently. The data goes through file I/O on
//! the same pages, so that the peer cannot crash this process by changing that file. The layout follows libqb's
//! `lib/ringbuffer.c` and `lib/ringbuffer_int.h`, unchanged since 1.0.

use crate::ring_header::Header;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Bytes of a word; positions count words.
const WORD: usize = 4;
/// The magic number that follows the length of a complete chunk.
const COMPLETE: u32 = 0xA1A1_A1A1;
/// The magic number of a chunk that has been read.
const CONSUMED: u32 = 0xD0D0_D0D0;
/// Words before a chunk's data.
const CHUNK_HEADER: usize = 2;
/// Words kept free after a chunk: the next header, and one word to distinguish a full ring from an empty one.
const MARGIN: usize = 3;
/// The largest ring that is accepted, in words. Real ones have a few MiB at most.
const WORDS_MAX: usize = (64 << 20) / WORD;

/// A ring created by a server. Use it only for reading or only for writing, from one thread at a time: concurrent
/// use is memory-safe, but corrupts messages.
#[derive(Debug)]
pub struct Ring {
    header: Header,
    data: File,
    words: usize,
}

impl Ring {
    /// Opens a ring. `name` is absolute or relative to `/dev/shm`, without the `-header` and `-data` suffixes.
    pub fn open(name: &str) -> io::Result<Ring> {
        let base = Path::new("/dev/shm").join(name);
        let file = |ending: &str| open(&with_ending(&base, ending));
        let header = Header::map(&file("-header")?)?;
        let data = file("-data")?;
        let words = header.words();
        let bytes = usize::try_from(data.metadata()?.len()).unwrap_or(usize::MAX);
        if words <= CHUNK_HEADER + MARGIN || words > WORDS_MAX || bytes < words * WORD {
            return Err(invalid("invalid ring buffer size"));
        }
        header.add_user();
        Ok(Ring { header, data, words })
    }

    /// Whether the server still has the ring open.
    pub fn is_shared(&self) -> bool {
        self.header.users() >= 2
    }

    /// The reader's flow control level: 0 for none, higher for more backpressure. Only request rings have one.
    pub fn flow_control(&self) -> i32 {
        self.header.flow_control()
    }

    /// Appends a message. Fails with [`io::ErrorKind::WouldBlock`] if the ring is too full.
    pub fn write(&self, message: &[u8]) -> io::Result<()> {
        let length = u32::try_from(message.len()).map_err(|_| invalid("the message is too large"))?;
        let needed = message.len().div_ceil(WORD) + MARGIN;
        if needed > self.words {
            return Err(invalid("the message is larger than the ring buffer"));
        }
        let (write, read) = (self.position(self.header.written())?, self.position(self.header.read())?);
        let free = match (read + self.words - write) % self.words {
            // Equal positions mean that the ring is either empty or full.
            0 if self.header.waiting() == 0 => self.words,
            0 => 0,
            between => between - 1,
        };
        if free < needed {
            return Err(io::Error::from(io::ErrorKind::WouldBlock));
        }
        // The reader waits on the semaphore, so the chunk can be marked complete in the same write.
        let mut chunk = Vec::with_capacity((CHUNK_HEADER * WORD) + message.len());
        chunk.extend_from_slice(&length.to_ne_bytes());
        chunk.extend_from_slice(&COMPLETE.to_ne_bytes());
        chunk.extend_from_slice(message);
        self.put(write, &chunk)?;
        self.header.set_written(self.after(write, message.len()));
        self.header.post()
    }

    /// Removes and returns the next message; `None` if the ring is empty.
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
            return Err(invalid("the ring buffer is corrupt"));
        }
        let mut message = vec![0; length];
        self.get((read + CHUNK_HEADER) % self.words, &mut message)?;
        let mut end = [0; CHUNK_HEADER * WORD];
        if let Some(mark) = end.get_mut(WORD..) {
            mark.copy_from_slice(&CONSUMED.to_ne_bytes());
        }
        // Mark the chunk before advancing the position, which lets the writer reuse the space.
        self.put(read, &end)?;
        self.header.set_read(self.after(read, length));
        Ok(Some(message))
    }

    fn position(&self, word: u32) -> io::Result<usize> {
        let word = word as usize;
        if word < self.words { Ok(word) } else { Err(invalid("the ring buffer's positions are corrupt")) }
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
