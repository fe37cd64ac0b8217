// SPDX-License-Identifier: GPL-2.0-or-later
//! The mapped header of a ring buffer, which both ends modify concurrently. All access uses atomics or POSIX
//! semaphores.
//!
//! On processors with weak memory ordering, the semaphore publishes a chunk's data to the reader, and the release
//! store of the read position publishes free space to the writer.
//!
//! Truncating the file while it is mapped causes SIGBUS. The file belongs to a trusted server, and libqb's clients
//! have the same risk.

use nix::libc::{self, sem_t};
use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};
use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::num::NonZeroUsize;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};

// Field offsets in bytes. Two paths of 4096 bytes follow the first three fields.
const WRITTEN: usize = 0;
const READ: usize = 4;
const WORDS: usize = 8;
const USERS: usize = 8204;
const SEMAPHORE: usize = 8208;
const FLOW_CONTROL: usize = SEMAPHORE + size_of::<sem_t>();
/// The minimum header size. Request rings have one more word.
const HEADER_BYTES: usize = FLOW_CONTROL;

// The offsets hold for 64-bit processors only.
const _: () = assert!(size_of::<sem_t>() == 32 && align_of::<sem_t>() <= 8);

/// A mapped header.
#[derive(Debug)]
pub struct Header {
    start: NonNull<c_void>,
    bytes: NonZeroUsize,
}

// SAFETY: the mapping belongs to this value alone, is not bound to the thread that made it, and all access to it is by
// atomic operations and by semaphore functions that may be called from any thread.
unsafe impl Send for Header {}
// SAFETY: as for `Send`; atomics and semaphores also allow concurrent access.
unsafe impl Sync for Header {}

impl Header {
    /// Maps a header's file.
    pub fn map(file: &File) -> io::Result<Header> {
        let bytes = usize::try_from(file.metadata()?.len()).unwrap_or(0);
        let too_short = || io::Error::new(io::ErrorKind::InvalidData, "a ring buffer's header is too short");
        let bytes =
            NonZeroUsize::new(bytes).filter(|bytes| bytes.get() >= HEADER_BYTES).ok_or_else(too_short)?;
        let access = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
        // SAFETY: the kernel picks the address, so no mapping is replaced; only atomics and the semaphore are
        // referenced, and those allow external modification.
        let start = unsafe { mmap(None, bytes, access, MapFlags::MAP_SHARED, file, 0) }?;
        Ok(Header { start, bytes })
    }

    /// The ring's capacity in words.
    pub fn words(&self) -> usize {
        self.number(WORDS).load(Ordering::Relaxed) as usize
    }

    /// The write position, in words.
    pub fn written(&self) -> u32 {
        self.number(WRITTEN).load(Ordering::Acquire)
    }

    /// See [`Header::written`].
    pub fn set_written(&self, word: u32) {
        self.number(WRITTEN).store(word, Ordering::Release);
    }

    /// The read position, in words.
    pub fn read(&self) -> u32 {
        self.number(READ).load(Ordering::Acquire)
    }

    /// See [`Header::read`].
    pub fn set_read(&self, word: u32) {
        self.number(READ).store(word, Ordering::Release);
    }

    /// The ring's reference count.
    pub fn users(&self) -> i32 {
        self.signed(USERS).load(Ordering::Relaxed)
    }

    pub fn add_user(&self) {
        self.signed(USERS).fetch_add(1, Ordering::AcqRel);
    }

    pub fn remove_user(&self) {
        self.signed(USERS).fetch_sub(1, Ordering::AcqRel);
    }

    /// The flow control word; 0 if the ring has none.
    pub fn flow_control(&self) -> i32 {
        if self.bytes.get() < FLOW_CONTROL + size_of::<i32>() {
            return 0;
        }
        self.signed(FLOW_CONTROL).load(Ordering::Acquire)
    }

    /// The number of unread chunks.
    pub fn waiting(&self) -> i32 {
        let mut value = 0;
        // SAFETY: see `semaphore`; `value` outlives the call.
        let result = unsafe { libc::sem_getvalue(self.semaphore(), &raw mut value) };
        if result == 0 { value } else { 0 }
    }

    /// Signals a new chunk to the reader.
    pub fn post(&self) -> io::Result<()> {
        // SAFETY: see `semaphore`.
        let result = unsafe { libc::sem_post(self.semaphore()) };
        if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    }

    /// Claims a chunk, if there is one.
    pub fn take(&self) -> io::Result<bool> {
        loop {
            // SAFETY: see `semaphore`.
            if unsafe { libc::sem_trywait(self.semaphore()) } == 0 {
                return Ok(true);
            }
            let error = io::Error::last_os_error();
            match error.kind() {
                io::ErrorKind::WouldBlock => return Ok(false),
                io::ErrorKind::Interrupted => {}
                _ => return Err(error),
            }
        }
    }

    /// Returns a valid semaphore pointer. The ring's owner initialized it as process-shared (`sem_init`) before
    /// publishing the ring's name. It is 8-byte aligned and inside the mapping, which lives as long as `self`.
    fn semaphore(&self) -> *mut sem_t {
        self.place(SEMAPHORE).cast()
    }

    fn number(&self, offset: usize) -> &AtomicU32 {
        // SAFETY: the offsets above are within the mapping (`map` has checked its length), multiples of 4, and live
        // as long as `self`; every access of ours is atomic, and C's are plain accesses of one word by another
        // process.
        unsafe { AtomicU32::from_ptr(self.place(offset).cast()) }
    }

    fn signed(&self, offset: usize) -> &AtomicI32 {
        // SAFETY: as in `number`; `flow_control` checks that its word is inside the mapping.
        unsafe { AtomicI32::from_ptr(self.place(offset).cast()) }
    }

    fn place(&self, offset: usize) -> *mut c_void {
        self.start.as_ptr().wrapping_byte_add(offset)
    }
}

impl Drop for Header {
    fn drop(&mut self) {
        // SAFETY: this is the mapping that `map` created, and no borrow of `self` remains.
        let _ = unsafe { munmap(self.start, self.bytes.get()) };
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
        let facts = [("sizeof(sem_t)", size_of::<sem_t>() as i64), ("PATH_MAX", 4096)];
        abi::assert_in_c(&["limits.h", "semaphore.h"], &facts);
    }
}
