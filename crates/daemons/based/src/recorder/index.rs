// SPDX-License-Identifier: GPL-2.0-or-later
//! The hashes of an hour's latest lines, by which the store recognizes duplicates.
//!
//! Nearly all lines arrive within seconds of their events. Earlier minutes are therefore forgotten, so that memory does not grow
//! with the hour.

use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Index {
    /// The sorted hashes of each minute. A hash table would take twice the memory.
    minutes: BTreeMap<usize, Vec<u64>>,
    /// The minutes before this one are forgotten.
    first_minute: usize,
}

impl Index {
    /// Whether the index has all lines of a minute.
    pub fn covers(&self, minute: usize) -> bool {
        minute >= self.first_minute
    }

    pub fn last_minute(&self) -> usize {
        self.minutes.keys().next_back().copied().unwrap_or(0)
    }

    /// Returns false if the line is known already.
    pub fn insert(&mut self, minute: usize, hash: u64) -> bool {
        let hashes = self.minutes.entry(minute).or_default();
        hashes.binary_search(&hash).map_err(|at| hashes.insert(at, hash)).is_err()
    }

    /// Keeps only the last minute and the one before.
    pub fn trim(&mut self) {
        self.first_minute = self.last_minute().saturating_sub(1);
        self.minutes = self.minutes.split_off(&self.first_minute);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trimming_leaves_two_minutes() {
        let mut index = Index::default();
        assert!((0..10).all(|minute| index.insert(minute, 1)));
        index.trim();
        assert!(index.minutes.keys().eq(&[8, 9]));
        assert!(!index.covers(7) && index.covers(8) && !index.insert(8, 1));
    }
}
