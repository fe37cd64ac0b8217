// SPDX-License-Identifier: GPL-2.0-or-later
//! A shared mapping of a file that another process may change or truncate.
//!
//! An access past the end of a truncated file raises `SIGBUS`. The handler then puts private memory in the mapping's
//! place, so that the access completes, and the caller gets an error.

use nix::errno::Errno;
use nix::libc::{self, c_int, siginfo_t};
use nix::sys::mman::{MapFlags, ProtFlags, mmap, mmap_anonymous, munmap};
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, raise, sigaction, signal};
use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::num::NonZeroUsize;
use std::ptr::{self, NonNull};
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, Ordering, compiler_fence};

const ACCESS: ProtFlags = ProtFlags::PROT_READ.union(ProtFlags::PROT_WRITE);

thread_local! {
    /// The mapping that this thread is accessing, or null. It needs neither initialization nor a destructor, so a signal
    /// handler may read it.
    static ACCESSED: AtomicPtr<Mapping> = const { AtomicPtr::new(ptr::null_mut()) };
}

#[derive(Debug)]
pub struct Mapping {
    start: NonNull<c_void>,
    bytes: NonZeroUsize,
    is_truncated: AtomicBool,
}

// SAFETY: the mapping belongs to this value alone, and is not bound to the thread that made it.
unsafe impl Send for Mapping {}
// SAFETY: all access to the memory is atomic.
unsafe impl Sync for Mapping {}

impl Mapping {
    /// Maps the start of a file.
    pub fn new(file: &File, bytes: usize) -> io::Result<Mapping> {
        let bytes = NonZeroUsize::new(bytes).ok_or(io::ErrorKind::InvalidInput)?;
        handle_bus_errors()?;
        // SAFETY: the kernel picks the address, so no mapping is replaced. Only atomics are referenced in it, and those
        // allow external modification.
        let start = unsafe { mmap(None, bytes, ACCESS, MapFlags::MAP_SHARED, file, 0) }?;
        Ok(Mapping { start, bytes, is_truncated: AtomicBool::new(false) })
    }

    /// Runs `access`, which must not panic, on the word at a byte offset. Fails from the first access that has found the
    /// file truncated.
    pub fn with_word<T>(&self, offset: usize, access: impl FnOnce(&AtomicU32) -> T) -> io::Result<T> {
        let size = size_of::<AtomicU32>();
        if !offset.is_multiple_of(size) || offset.saturating_add(size) > self.bytes.get() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        // SAFETY: the word is aligned and inside the mapping, which outlives the reference.
        let word = unsafe { AtomicU32::from_ptr(self.start.as_ptr().wrapping_byte_add(offset).cast()) };
        ACCESSED.with(|accessed| accessed.store(ptr::from_ref(self).cast_mut(), Ordering::Relaxed));
        compiler_fence(Ordering::SeqCst);
        let result = access(word);
        compiler_fence(Ordering::SeqCst);
        ACCESSED.with(|accessed| accessed.store(ptr::null_mut(), Ordering::Relaxed));
        if self.is_truncated.load(Ordering::Relaxed) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the shared file was truncated"));
        }
        Ok(result)
    }

    /// Replaces the file's pages with zeros if `address` is among them, and returns whether it did.
    fn detach(&self, address: usize) -> bool {
        if address.wrapping_sub(self.start.addr().get()) >= self.bytes.get() {
            return false;
        }
        self.is_truncated.store(true, Ordering::Relaxed);
        let flags = MapFlags::MAP_PRIVATE | MapFlags::MAP_FIXED;
        // SAFETY: this replaces only our own range, whose content may change at any time anyway. On Linux, `mmap` is a
        // plain system call, and so is safe in a signal handler.
        unsafe { mmap_anonymous(Some(self.start.addr()), self.bytes, ACCESS, flags) }.is_ok()
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: this is the range that `new` mapped, and no borrow of `self` remains.
        let _ = unsafe { munmap(self.start, self.bytes.get()) };
    }
}

/// Installs the handler. Any `SIGBUS` that is not from a [`Mapping`] ends the process with a core dump.
pub fn handle_bus_errors() -> Result<(), Errno> {
    let action = SigAction::new(SigHandler::SigAction(on_bus_error), SaFlags::SA_ONSTACK, SigSet::empty());
    // SAFETY: the handler uses only atomics and system calls.
    unsafe { sigaction(Signal::SIGBUS, &action) }.map(drop)
}

extern "C" fn on_bus_error(_signal: c_int, info: *mut siginfo_t, _context: *mut c_void) {
    // SAFETY: the kernel passes a valid structure to a handler with `SA_SIGINFO`.
    let info = unsafe { &*info };
    // SAFETY: the pointer is set only while `with_word` borrows the mapping, on this thread.
    let mapping = unsafe { ACCESSED.with(|accessed| accessed.load(Ordering::Relaxed)).as_ref() };
    // SAFETY: with this code, the structure holds an address.
    let address = (info.si_code == libc::BUS_ADRERR).then(|| unsafe { info.si_addr() }.addr());
    if !mapping.zip(address).is_some_and(|(mapping, address)| mapping.detach(address)) {
        // SAFETY: the default action runs no code of ours.
        let _ = unsafe { signal(Signal::SIGBUS, SigHandler::SigDfl) };
        let _ = raise(Signal::SIGBUS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::resource::{Resource, setrlimit};
    use std::os::unix::process::ExitStatusExt;

    #[test]
    fn other_bus_errors_end_the_process() {
        if dev_support::is_rerun() {
            setrlimit(Resource::RLIMIT_CORE, 0, 0).unwrap();
            handle_bus_errors().unwrap();
            return raise(Signal::SIGBUS).unwrap();
        }
        let output = dev_support::rerun_command(&[], std::env::current_exe().unwrap()).output().unwrap();
        assert_eq!(output.status.signal(), Some(libc::SIGBUS));
    }
}
