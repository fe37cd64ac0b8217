// SPDX-License-Identifier: GPL-2.0-or-later
//! A Bloom filter of the names below an element, which lets a search skip irrelevant subtrees.
//!
//! Each name hashes to one of 63 bits. Filters are computed lazily, and invalidated along the path of a
//! change.

use super::key;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The bit that distinguishes a computed filter from an empty cache.
const KNOWN: u64 = 1 << 63;

/// The filter bit of one name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark(u64);

impl Mark {
    pub fn of(name: &str) -> Mark {
        Mark::of_key(key::of_name(name))
    }

    pub(super) fn of_key(name_key: u32) -> Mark {
        Mark(1 << (name_key % 63))
    }
}

/// The filter for a set of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Marks(u64);

impl Marks {
    pub const NONE: Marks = Marks(KNOWN);
    pub const ALL: Marks = Marks(u64::MAX);

    pub fn has(self, mark: Mark) -> bool {
        self.0 & mark.0 != 0
    }

    pub fn with(self, mark: Mark) -> Marks {
        Marks(self.0 | mark.0)
    }

    pub fn and(self, other: Marks) -> Marks {
        Marks(self.0 | other.0)
    }
}

/// A lazily computed filter. Races are harmless, because every thread computes the same value.
#[derive(Default)]
pub(super) struct CachedMarks(AtomicU64);

impl CachedMarks {
    pub fn get_or_compute(&self, find: impl FnOnce() -> Marks) -> Marks {
        match self.0.load(Relaxed) {
            0 => {
                let found = find();
                self.0.store(found.0, Relaxed);
                found
            }
            known => Marks(known),
        }
    }

    pub fn forget(&mut self) {
        *self.0.get_mut() = 0;
    }
}

impl Clone for CachedMarks {
    fn clone(&self) -> CachedMarks {
        CachedMarks(AtomicU64::new(self.0.load(Relaxed)))
    }
}
