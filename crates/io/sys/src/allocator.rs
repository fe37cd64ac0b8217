// SPDX-License-Identifier: GPL-2.0-or-later
//! Selects the multi-call binary's allocator by executable name.
//!
//! mimalloc schedules a large cluster 20 to 25 % faster, but uses more memory, even without huge pages (which would
//! cost the smallest tool 8 MB for no gain). The long-running, mostly idle daemons use the C library's allocator. So
//! do the tools that agents call for one value, a quarter of whose page faults would be mimalloc's.
//!
//! All functions that call mimalloc are `#[inline]`. Otherwise every user of this crate would link it, and run its constructor.

use mimalloc::MiMalloc;
use nix::libc;
use std::alloc::{GlobalAlloc, Layout, System};
use std::ffi::{CStr, c_char};
use std::sync::atomic::{AtomicU8, Ordering};

/// A global allocator that delegates to mimalloc or to the system allocator.
#[derive(Debug, Default)]
pub struct Allocator {
    choice: AtomicU8,
}

/// All mimalloc blocks are word-aligned (`mi_bin` in its page-queue.c), so requests up to this alignment can skip
/// the slower `mi_malloc_aligned` and `mi_realloc_aligned`.
const WORD: usize = size_of::<usize>();

const OPEN: u8 = 0;
const SMALL: u8 = 1;
const FAST: u8 = 2;

impl Allocator {
    /// Creates an allocator that makes its choice on first use.
    pub const fn new() -> Allocator {
        Allocator { choice: AtomicU8::new(OPEN) }
    }

    #[inline]
    fn is_small(&self) -> bool {
        match self.choice.load(Ordering::Relaxed) {
            OPEN => {
                // Racing threads compute the same value.
                let choice = if is_small_program() { SMALL } else { FAST };
                self.choice.store(choice, Ordering::Relaxed);
                choice == SMALL
            }
            choice => choice == SMALL,
        }
    }
}

/// Asks for transparent huge pages for the next `bytes` of small allocations, which saves page faults and TLB misses.
///
/// This is only a hint. It relies on mimalloc filling its arena upwards; for the whole heap, huge pages would cost 40 %
/// more memory, because the pages of the larger size classes are mostly unused.
pub fn expect_heap_growth(bytes: usize) {
    const HUGE_PAGE: usize = 2 << 20;
    /// Few blocks of this size share a page, so a new one is near the end of the heap.
    const PROBE_BYTES: usize = 8 << 10;
    if bytes < 2 * HUGE_PAGE || is_small_program() {
        return;
    }
    let mut probe = Vec::<u8>::with_capacity(PROBE_BYTES);
    let start = probe.as_mut_ptr().map_addr(|address| address.next_multiple_of(HUGE_PAGE));
    // SAFETY: this advice changes neither content nor access, and merely fails for unmapped addresses (madvise(2)).
    unsafe { libc::madvise(start.cast(), bytes, libc::MADV_HUGEPAGE) };
}

/// Returns mimalloc's free pages to the kernel. By itself it does that only during later allocations, so not in an idle process.
#[inline]
pub fn release_free_memory() {
    // SAFETY: this is the declaration in mimalloc.h. The function touches no allocated block, and any thread may call it.
    unsafe extern "C" {
        safe fn mi_collect(force: bool);
    }
    mi_collect(true);
}

/// Whether the executable is a daemon other than the scheduler, or such a tool. Must not allocate.
#[cold]
fn is_small_program() -> bool {
    // SAFETY: only reads this process's auxiliary vector.
    let name = unsafe { libc::getauxval(libc::AT_EXECFN) } as *const c_char;
    if name.is_null() {
        return false;
    }
    // SAFETY: a non-null value is the NUL-terminated path given to execve(2), valid for the life of the process;
    // see getauxval(3).
    let name = unsafe { CStr::from_ptr(name) };
    is_small(name.to_bytes())
}

fn is_small(path: &[u8]) -> bool {
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    // sbd, which re-executes itself as `exe`, locks its memory and must keep it small.
    name.starts_with(b"pacemaker") && name != b"pacemaker-schedulerd"
        || matches!(name, b"sbd" | b"exe")
        || matches!(name, b"attrd_updater" | b"crm_attribute" | b"crm_master" | b"crm_node" | b"crm_resource")
}

// SAFETY: every call goes to the same underlying allocator, because the choice depends only on the executable's
// name. Blocks therefore return to the allocator that made them, and its guarantees hold.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if self.is_small() {
            // SAFETY: the caller upholds the `GlobalAlloc` contract.
            unsafe { System.alloc(layout) }
        } else if layout.align() <= WORD {
            // SAFETY: any size is valid; the block is sufficiently aligned (see `WORD`), and is freed and resized
            // like any mimalloc block.
            unsafe { libmimalloc_sys::mi_malloc(layout.size()).cast() }
        } else {
            // SAFETY: the caller upholds the `GlobalAlloc` contract.
            unsafe { MiMalloc.alloc(layout) }
        }
    }

    #[inline]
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

    #[inline]
    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        if self.is_small() {
            // SAFETY: as in `dealloc`.
            unsafe { System.realloc(pointer, layout, new_size) }
        } else if layout.align() <= WORD {
            // SAFETY: as in `dealloc`; the new block is sufficiently aligned (see `WORD`).
            unsafe { libmimalloc_sys::mi_realloc(pointer.cast(), new_size).cast() }
        } else {
            // SAFETY: as in `dealloc`.
            unsafe { MiMalloc.realloc(pointer, layout, new_size) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[global_allocator]
    static OURS: Allocator = Allocator::new();

    /// Returns the address ranges with `MADV_HUGEPAGE` (`VmFlags` in proc_pid_smaps(5)).
    fn advised_ranges() -> Vec<std::ops::Range<usize>> {
        let address = |text: &str| usize::from_str_radix(text, 16).ok();
        let range = |line: &str| {
            let (start, end) = line.split_once(' ')?.0.split_once('-')?;
            Some(address(start)?..address(end)?)
        };
        let maps = std::fs::read_to_string("/proc/self/smaps").unwrap();
        let flags = maps.lines().filter_map(|line| line.strip_prefix("VmFlags:"));
        let mappings = maps.lines().filter_map(range).zip(flags);
        mappings.filter(|(_, flags)| flags.contains(" hg")).map(|(range, _)| range).collect()
    }

    #[test]
    fn announced_allocations_get_huge_pages() {
        const BLOCKS: usize = 1 << 18;
        // Other tests would fragment the heap.
        if !dev_support::is_rerun() {
            return dev_support::rerun(&[]);
        }
        let mut blocks = Vec::with_capacity(BLOCKS);
        expect_heap_growth(BLOCKS * 64);
        blocks.resize_with(BLOCKS, || Box::new([0_u8; 64]));
        let ranges = advised_ranges();
        blocks.retain(|block| ranges.iter().any(|range| range.contains(&block.as_ptr().addr())));
        // Unlike /sys, this file is there in every container.
        let has_huge_pages = std::fs::read_to_string("/proc/meminfo").unwrap().contains("AnonHugePages");
        assert_eq!(blocks.len() > BLOCKS / 2, has_huge_pages, "{} blocks in {ranges:x?}", blocks.len());
    }

    #[test]
    fn freed_memory_is_released_on_request() {
        // Other tests would allocate meanwhile.
        if !dev_support::is_rerun() {
            return dev_support::rerun(&[]);
        }
        let kilobytes = || {
            let text = std::fs::read_to_string("/proc/self/smaps_rollup").unwrap();
            let line = text.lines().find_map(|line| line.strip_prefix("Anonymous:")).unwrap();
            line.split_whitespace().next().unwrap().parse::<usize>().unwrap()
        };
        let blocks = std::hint::black_box(vec![vec![1_u8; 400 << 10]; 50]);
        let before = kilobytes();
        drop(blocks);
        release_free_memory();
        assert!(kilobytes() + 10_000 < before);
    }

    #[test]
    fn daemons_are_small_but_for_the_scheduler() {
        assert!(
            is_small(b"/usr/sbin/pacemakerd") && is_small(b"pacemaker-based") && is_small(b"/usr/sbin/sbd")
        );
        assert!(!is_small(b"/usr/lib/pacemaker/pacemaker-schedulerd") && is_small(b"/usr/sbin/crm_node"));
        assert!(
            !is_small(b"/usr/sbin/crm_simulate") && !is_small(b"/opt/pacemaker/systole") && !is_small(b"")
        );
        // The test binary itself.
        assert!(!is_small_program());
    }

    #[test]
    fn what_was_allocated_can_grow_and_go() {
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
