// SPDX-License-Identifier: GPL-2.0-or-later
//! The mapped header of a ring buffer, which both ends modify concurrently.
//!
//! On processors with weak memory ordering, the semaphore publishes a chunk's data to the reader, and the release
//! store of the read position publishes free space to the writer.
//!
//! The semaphore is glibc's, but its functions are not called on shared memory: `sem_post` takes the futex operation
//! from the semaphore, so a peer could make it block or abort.

use crate::mapping::Mapping;
use nix::libc::{self, sem_t};
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::Ordering;

// Field offsets in bytes.
const WRITTEN: usize = 0;
const READ: usize = 4;
const WORDS: usize = 8;
const HEADER_PATH: usize = 12;
const DATA_PATH: usize = HEADER_PATH + PATH_BYTES;
const USERS: usize = DATA_PATH + PATH_BYTES;
const SEMAPHORE: usize = 8208;
/// The semaphore's value, on which waiters sleep: the lower half of its first 64 bits.
const UNREAD: usize = SEMAPHORE + if cfg!(target_endian = "big") { 4 } else { 0 };
/// The number of waiters: the upper half (`SEM_NWAITERS_SHIFT` in glibc).
const WAITERS: usize = SEMAPHORE + if cfg!(target_endian = "big") { 0 } else { 4 };
const FLOW_CONTROL: usize = SEMAPHORE + size_of::<sem_t>();

const PATH_BYTES: usize = 4096;
/// The size of libqb's structure, whose padding covers the flow control word.
const HEADER_BYTES: usize = FLOW_CONTROL + 8;

// The offsets hold for 64-bit processors only.
const _: () = assert!(size_of::<sem_t>() == 32 && align_of::<sem_t>() <= 8);

/// A mapped header. Each method fails if the file has been truncated.
#[derive(Debug)]
pub struct Header(Mapping);

impl Header {
    /// Writes the header of an empty ring without users. libqb's clients find the data by the path in it.
    pub fn write_new(file: &File, words: u32, header_path: &Path, data_path: &Path) -> io::Result<()> {
        let mut semaphore = [0u64; size_of::<sem_t>() / 8];
        // SAFETY: the array has the size and alignment of a semaphore. A process-shared one holds no address, so a
        // copy works too.
        nix::errno::Errno::result(unsafe { libc::sem_init(semaphore.as_mut_ptr().cast(), 1, 0) })?;
        let put = |offset: usize, bytes: &[u8]| file.write_all_at(bytes, offset as u64);
        put(0, &[0; HEADER_BYTES])?;
        put(WORDS, &words.to_ne_bytes())?;
        // The kernel has accepted both paths, so they fit.
        put(HEADER_PATH, header_path.as_os_str().as_bytes())?;
        put(DATA_PATH, data_path.as_os_str().as_bytes())?;
        put(SEMAPHORE, semaphore.map(u64::to_ne_bytes).as_flattened())
    }

    /// Maps a header's file.
    pub fn map(file: &File) -> io::Result<Header> {
        if file.metadata()?.len() < HEADER_BYTES as u64 {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "a ring buffer's header is too short"));
        }
        Mapping::new(file, HEADER_BYTES).map(Header)
    }

    /// The ring's capacity in words.
    pub fn words(&self) -> io::Result<u32> {
        self.load(WORDS)
    }

    /// The write position, in words.
    pub fn written(&self) -> io::Result<u32> {
        self.load(WRITTEN)
    }

    pub fn set_written(&self, word: u32) -> io::Result<()> {
        self.store(WRITTEN, word)
    }

    /// The read position, in words.
    pub fn read(&self) -> io::Result<u32> {
        self.load(READ)
    }

    pub fn set_read(&self, word: u32) -> io::Result<()> {
        self.store(READ, word)
    }

    /// The ring's reference count.
    pub fn users(&self) -> io::Result<i32> {
        self.load(USERS).map(u32::cast_signed)
    }

    pub fn add_user(&self) -> io::Result<()> {
        self.add(USERS, 1)
    }

    pub fn remove_user(&self) -> io::Result<()> {
        self.add(USERS, -1)
    }

    /// The flow control word; 0 if the ring has none.
    pub fn flow_control(&self) -> io::Result<i32> {
        self.load(FLOW_CONTROL).map(u32::cast_signed)
    }

    /// The number of chunks that the reader has not claimed.
    pub fn unread(&self) -> io::Result<u32> {
        self.load(UNREAD)
    }

    /// Signals a new chunk to the reader.
    pub fn post(&self) -> io::Result<()> {
        self.0.with_word(UNREAD, |unread| unread.fetch_add(1, Ordering::SeqCst))?;
        // A waiter that counts itself after this does not fall asleep: the kernel finds the new value.
        if self.0.with_word(WAITERS, |waiters| waiters.load(Ordering::SeqCst))? == 0 {
            return Ok(());
        }
        self.0.with_word(UNREAD, |unread| {
            // SAFETY: the kernel uses the address only to find waiters. It fails only if the file is truncated, which
            // the next access reports.
            unsafe { libc::syscall(libc::SYS_futex, unread.as_ptr(), libc::FUTEX_WAKE, 1) };
        })
    }

    /// Claims a chunk, if there is one. A ring has one reader, so this needs no retry loop, which a peer could prolong.
    pub fn take(&self) -> io::Result<bool> {
        if self.unread()? == 0 {
            return Ok(false);
        }
        self.add(UNREAD, -1).map(|()| true)
    }

    fn load(&self, offset: usize) -> io::Result<u32> {
        self.0.with_word(offset, |word| word.load(Ordering::Acquire))
    }

    fn store(&self, offset: usize, value: u32) -> io::Result<()> {
        self.0.with_word(offset, |word| word.store(value, Ordering::Release))
    }

    fn add(&self, offset: usize, amount: i32) -> io::Result<()> {
        self.0.with_word(offset, |word| word.fetch_add(amount.cast_unsigned(), Ordering::AcqRel)).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::abi;

    #[test]
    fn offsets_match_libqb() {
        let offset = |name| abi::field("qb_ringbuffer_shared_s", name).0;
        assert_eq!(
            ["write_pt", "read_pt", "word_size", "ref_count", "posix_sem", "user_data"].map(offset),
            [WRITTEN, READ, WORDS, USERS, SEMAPHORE, FLOW_CONTROL]
        );
        let facts = [("sizeof(sem_t)", size_of::<sem_t>() as i64), ("PATH_MAX", PATH_BYTES as i64)];
        abi::assert_in_c(&["limits.h", "semaphore.h"], &facts);
    }

    #[test]
    fn the_semaphore_works_with_the_c_library() {
        let file = tempfile::tempfile().unwrap();
        Header::write_new(&file, 1024, Path::new("header"), Path::new("data")).unwrap();
        let (ours, theirs) = (Header::map(&file).unwrap(), Header::map(&file).unwrap());
        let call = |function: unsafe extern "C" fn(*mut sem_t) -> i32| {
            let result = theirs.0.with_word(SEMAPHORE, |semaphore| {
                // SAFETY: `write_new` has initialized the semaphore, and nobody damages it.
                unsafe { function(semaphore.as_ptr().cast()) }
            });
            assert_eq!(result.unwrap(), 0);
        };
        call(libc::sem_post);
        assert_eq!([ours.take().unwrap(), ours.take().unwrap()], [true, false]);
        std::thread::scope(|scope| {
            scope.spawn(|| (0..100).for_each(|_| call(libc::sem_wait)));
            for _ in 0..100 {
                // Lets the waiter fall asleep.
                std::thread::sleep(std::time::Duration::from_millis(1));
                ours.post().unwrap();
            }
        });
        assert_eq!(ours.unread().unwrap(), 0);
    }
}
