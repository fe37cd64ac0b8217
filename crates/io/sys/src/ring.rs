// SPDX-License-Identifier: GPL-2.0-or-later
//! libqb's shared-memory ring buffers, the default transport of Corosync and Pacemaker's daemons.
//! The caller handles the handshake and the wake-up bytes.
//!
//! A ring is two files: a header (positions, paths, a semaphore and a flow control word) and the data. Only the
//! header is mapped (`ring_header`), because both ends access it concurrently. The data goes through file I/O on
//! the same pages, so that the peer cannot crash this process by changing that file. The layout follows libqb's
//! `lib/ringbuffer.c` and `lib/ringbuffer_int.h`, unchanged since 1.0.
//!
//! The peer is not trusted. The capacity is fixed at the start, and every other value is read once and then checked.

use crate::ring_header::Header;
use nix::errno::Errno;
use nix::fcntl::posix_fallocate;
use nix::unistd::{SysconfVar, sysconf};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Bytes of a word; positions count words.
const WORD: usize = 4;
/// The magic number that follows the length of a complete chunk.
const COMPLETE: u32 = 0xA1A1_A1A1;
/// The most that is read before a chunk's length is known, so that most chunks take one system call.
const READ_AHEAD_BYTES: usize = 512 * WORD;
/// Words before a chunk's data.
const CHUNK_HEADER: usize = 2;
/// Words kept free after a chunk: the next header, and one word to distinguish a full ring from an empty one.
const MARGIN: usize = 3;
/// The largest ring that is accepted, in words. Real ones have a few MiB at most.
const WORDS_MAX: usize = (64 << 20) / WORD;

/// The two files of a ring.
#[derive(Clone, Debug)]
pub struct RingPaths {
    pub header: PathBuf,
    pub data: PathBuf,
}

impl RingPaths {
    /// The folder of rings whose name has no slash.
    pub const DEFAULT_FOLDER: &str = "/dev/shm";

    /// Resolves the name in a handshake, as libqb does (`qb_sys_mmap_file_open` in `lib/unix.c`).
    pub fn of(name: &str) -> RingPaths {
        let base =
            if name.contains('/') { name.to_owned() } else { format!("{}/qb-{name}", Self::DEFAULT_FOLDER) };
        RingPaths { header: format!("{base}-header").into(), data: format!("{base}-data").into() }
    }
}

/// One end of a ring. Use it only for reading or only for writing, from one thread at a time: concurrent
/// use is memory-safe, but corrupts messages.
#[derive(Debug)]
pub struct Ring {
    header: Header,
    data: File,
    words: usize,
}

impl Ring {
    /// Creates a ring for messages of up to `message_size` bytes. `create` makes each file, empty and open for reading
    /// and writing; the caller removes them. All space is reserved now, so that a full file system cannot fail a write.
    pub fn create(
        paths: &RingPaths,
        message_size: u32,
        mut create: impl FnMut(&Path) -> io::Result<File>,
    ) -> io::Result<Ring> {
        let words = data_bytes(message_size)? / WORD;
        if words > WORDS_MAX {
            return Err(invalid("invalid ring buffer size"));
        }
        let (header, data) = (create(&paths.header)?, create(&paths.data)?);
        Header::write_new(&header, words as u32, &paths.header, &paths.data)?;
        while let Err(errno) = posix_fallocate(&data, 0, (words * WORD) as i64) {
            if errno != Errno::EINTR {
                return Err(errno.into());
            }
        }
        let header = Header::map(&header)?;
        header.add_user()?;
        Ok(Ring { header, data, words })
    }

    /// Opens the ring that a server has named.
    pub fn open(name: &str) -> io::Result<Ring> {
        let paths = RingPaths::of(name);
        let header = Header::map(&open(&paths.header)?)?;
        let data = open(&paths.data)?;
        let words = header.words()? as usize;
        let bytes = usize::try_from(data.metadata()?.len()).unwrap_or(usize::MAX);
        if words <= CHUNK_HEADER + MARGIN || words > WORDS_MAX || bytes < words * WORD {
            return Err(invalid("invalid ring buffer size"));
        }
        header.add_user()?;
        Ok(Ring { header, data, words })
    }

    /// Whether both ends have the ring open.
    pub fn is_shared(&self) -> bool {
        self.header.users().is_ok_and(|users| users >= 2)
    }

    /// Whether the reader has yet to claim a message.
    pub fn has_unread(&self) -> bool {
        self.header.unread().is_ok_and(|unread| unread > 0)
    }

    /// The reader's flow control level: 0 for none, higher for more backpressure. Only request rings have one.
    pub fn flow_control(&self) -> i32 {
        self.header.flow_control().unwrap_or(0)
    }

    /// Appends a message. Fails with [`io::ErrorKind::WouldBlock`] if the ring is too full.
    pub fn write(&self, message: &[u8]) -> io::Result<()> {
        let length = u32::try_from(message.len()).map_err(|_| invalid("the message is too large"))?;
        let needed = message.len().div_ceil(WORD) + MARGIN;
        if needed > self.words {
            return Err(invalid("the message is larger than the ring buffer"));
        }
        let (write, read) = (self.position(self.header.written()?)?, self.position(self.header.read()?)?);
        let free = match (read + self.words - write) % self.words {
            // Equal positions mean that the ring is either empty or full.
            0 if self.header.unread()? == 0 => self.words,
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
        self.header.set_written(self.after(write, message.len()))?;
        self.header.post()
    }

    /// Removes and returns the next message; `None` if the ring is empty.
    pub fn read(&self) -> io::Result<Option<Vec<u8>>> {
        if !self.header.take()? {
            return Ok(None);
        }
        let read = self.position(self.header.read()?)?;
        // Writers keep a margin, so equal positions do not mean a full ring here.
        let used_bytes = (self.position(self.header.written()?)? + self.words - read) % self.words * WORD;
        let mut message = vec![0; used_bytes.min(READ_AHEAD_BYTES)];
        self.get(read, &mut message)?;
        let [length, mark] =
            [0, 1].map(|at| message.as_chunks().0.get(at).copied().map_or(0, u32::from_ne_bytes));
        let (length, filled) = (length as usize, message.len());
        if mark != COMPLETE || CHUNK_HEADER * WORD + length > used_bytes {
            return Err(invalid("the ring buffer is corrupt"));
        }
        message.resize(CHUNK_HEADER * WORD + length, 0);
        self.get((read + filled / WORD) % self.words, message.get_mut(filled..).unwrap_or_default())?;
        message.drain(..CHUNK_HEADER * WORD);
        // libqb's reader also erases the mark, which no writer looks at (`qb_rb_chunk_alloc`). The positions exclude an old chunk.
        self.header.set_read(self.after(read, length))?;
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
        // A truncated header has no count.
        let _ = self.header.remove_user();
    }
}

/// The size of the data file. libqb's clients derive it from the message size too, and resize the file to their result
/// (`qb_rb_open_2`; `configure.ac` has the processors with a larger unit).
fn data_bytes(message_size: u32) -> io::Result<usize> {
    let page = sysconf(SysconfVar::PAGE_SIZE)?.ok_or(io::ErrorKind::Unsupported)? as usize;
    let has_larger_unit =
        cfg!(any(target_arch = "powerpc64", target_arch = "sparc64", target_arch = "mips64"));
    let unit = if has_larger_unit { page.max(16 << 10) } else { page };
    Ok((message_size as usize + MARGIN * WORD + 1).next_multiple_of(unit))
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
