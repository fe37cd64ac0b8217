// SPDX-License-Identifier: GPL-2.0-or-later
//! One program under many names has one allocator: the one that suits the name.
//!
//! Planning for a large cluster is a fifth to a quarter faster with mimalloc, which takes more for itself, though built
//! without huge pages (they would be 8 MB for the smallest tool, and no faster). The daemons that always run and have little to
//! do take the C library's.

use mimalloc::MiMalloc;
use nix::libc;
use std::alloc::{GlobalAlloc, Layout, System};
use std::ffi::{CStr, c_char};
use std::sync::atomic::{AtomicU8, Ordering};

/// The allocator of this program, as its name wants it.
#[derive(Debug, Default)]
pub struct Allocator {
    choice: AtomicU8,
}

/// All of mimalloc's blocks are whole words in pages that begin at one (`mi_bin` in its page-queue.c). Who needs no more than that is
/// spared the longer way of `mi_malloc_aligned`.
const WORD: usize = size_of::<usize>();

const OPEN: u8 = 0;
const SMALL: u8 = 1;
const FAST: u8 = 2;

impl Allocator {
    /// One that chooses when it is first used.
    pub const fn new() -> Allocator {
        Allocator { choice: AtomicU8::new(OPEN) }
    }

    #[inline]
    fn is_small(&self) -> bool {
        match self.choice.load(Ordering::Relaxed) {
            OPEN => {
                // Whoever else asks at the same time comes to the same answer.
                let choice = if is_small_program() { SMALL } else { FAST };
                self.choice.store(choice, Ordering::Relaxed);
                choice == SMALL
            }
            choice => choice == SMALL,
        }
    }
}

/// Whether the file that was executed is a daemon's other than the scheduler's. Must not allocate.
#[cold]
fn is_small_program() -> bool {
    // SAFETY: reads a vector that the kernel has laid down for this process.
    let name = unsafe { libc::getauxval(libc::AT_EXECFN) } as *const c_char;
    if name.is_null() {
        return false;
    }
    // SAFETY: not null, so it is the path given to execve(2), which ends with a NUL and stays for the process' life, see
    // getauxval(3).
    let name = unsafe { CStr::from_ptr(name) };
    is_small(name.to_bytes())
}

fn is_small(path: &[u8]) -> bool {
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    // A process that keeps itself in memory (sbd, which starts itself as `exe`) must not have more than it needs.
    name.starts_with(b"pacemaker") && name != b"pacemaker-schedulerd" || matches!(name, b"sbd" | b"exe")
}

// SAFETY: all calls go to one of two allocators, always the same one: the choice depends on the name alone, which does not
// change. So what one of them gave, it gets back, and what it promises holds.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if self.is_small() {
            // SAFETY: the caller's promises are those that the allocator asks for.
            unsafe { System.alloc(layout) }
        } else if layout.align() <= WORD {
            // SAFETY: takes any size; the block is aligned, see `WORD`, and is freed and resized as all of mimalloc's are.
            unsafe { libmimalloc_sys::mi_malloc(layout.size()).cast() }
        } else {
            // SAFETY: the caller's promises are those that the allocator asks for.
            unsafe { MiMalloc.alloc(layout) }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if self.is_small() {
            // SAFETY: as in `alloc`.
            unsafe { System.alloc_zeroed(layout) }
        } else {
            // SAFETY: as in `alloc`.
            unsafe { MiMalloc.alloc_zeroed(layout) }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        if self.is_small() {
            // SAFETY: as in `alloc`; the pointer is from the same allocator.
            unsafe { System.dealloc(pointer, layout) }
        } else {
            // SAFETY: as above.
            unsafe { MiMalloc.dealloc(pointer, layout) }
        }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        if self.is_small() {
            // SAFETY: as in `dealloc`.
            unsafe { System.realloc(pointer, layout, new_size) }
        } else {
            // SAFETY: as in `dealloc`.
            unsafe { MiMalloc.realloc(pointer, layout, new_size) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daemons_are_small_but_for_the_scheduler() {
        assert!(
            is_small(b"/usr/sbin/pacemakerd") && is_small(b"pacemaker-based") && is_small(b"/usr/sbin/sbd")
        );
        assert!(!is_small(b"/usr/lib/pacemaker/pacemaker-schedulerd"));
        assert!(
            !is_small(b"/usr/sbin/crm_simulate") && !is_small(b"/opt/pacemaker/systole") && !is_small(b"")
        );
        // What runs this test.
        assert!(!is_small_program());
    }

    #[test]
    fn what_was_allocated_can_grow_and_go() {
        static OURS: Allocator = Allocator::new();
        let layout = Layout::array::<u8>(100).unwrap();
        // SAFETY: a layout of 100 bytes.
        let first = unsafe { OURS.alloc_zeroed(layout) };
        // SAFETY: from the same allocator, with its layout.
        let second = unsafe { OURS.realloc(first, layout, 100_000) };
        assert!(!second.is_null());
        // SAFETY: as above, with its new size.
        unsafe { OURS.dealloc(second, Layout::array::<u8>(100_000).unwrap()) };
    }
}
