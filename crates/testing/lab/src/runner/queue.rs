// SPDX-License-Identifier: GPL-2.0-or-later
//! Deals cells out to the labs, so that few clusters have to boot.

use super::Cell;
use std::collections::BTreeMap;
use std::time::Duration;

/// A kind of cluster that has failed its set-up so many times would only cost each further cell a timeout.
const SET_UP_FAILURES_MAX: usize = 2;

pub(super) struct Queue<'a> {
    /// In the suite's order, each with its row in the results.
    pending: Vec<(usize, &'a Cell<'a>)>,
    /// The kind of cluster that each lab has.
    clusters: BTreeMap<u8, &'a Option<String>>,
    set_up_failures: BTreeMap<&'a str, usize>,
    /// The time for each kind of cluster, and how much of it each has used.
    budget: Duration,
    spent: BTreeMap<&'a Option<String>, Duration>,
    beyond_budget: Vec<usize>,
}

impl<'a> Queue<'a> {
    pub fn new(cells: impl Iterator<Item = (usize, &'a Cell<'a>)>, budget: Duration) -> Queue<'a> {
        Queue {
            pending: cells.collect(),
            clusters: BTreeMap::new(),
            set_up_failures: BTreeMap::new(),
            budget,
            spent: BTreeMap::new(),
            beyond_budget: Vec::new(),
        }
    }

    /// Prefers a cell for the lab's own cluster, and then one for which no other lab has a cluster.
    pub fn next(&mut self, lab: u8) -> Option<(usize, &'a Cell<'a>)> {
        let rank = |cell: &Cell<'_>| match &cell.cluster {
            kind @ Some(_) if self.clusters.get(&lab) == Some(&kind) => 0,
            kind @ Some(_) if self.clusters.values().any(|other| *other == kind) => 2,
            _ => 1,
        };
        let index = (0..self.pending.len()).min_by_key(|index| rank(self.pending[*index].1))?;
        let (row, cell) = self.pending.remove(index);
        self.clusters.insert(lab, &cell.cluster);
        Some((row, cell))
    }

    pub fn note_time(&mut self, cell: &'a Cell<'a>, took: Duration) {
        let spent = self.spent.entry(&cell.cluster).or_default();
        *spent += took;
        if *spent >= self.budget {
            let left = self.pending.extract_if(.., |(_, other)| other.cluster == cell.cluster);
            self.beyond_budget.extend(left.map(|(row, _)| row));
        }
    }

    /// The rows of the cells for which no time was left.
    pub fn beyond_budget(&self) -> &[usize] {
        &self.beyond_budget
    }

    pub fn note_failed_set_up(&mut self, cell: &'a Cell<'a>) {
        let Some(kind) = &cell.cluster else { return };
        let failures = self.set_up_failures.entry(kind).or_default();
        *failures += 1;
        if *failures >= SET_UP_FAILURES_MAX {
            self.pending.retain(|(_, other)| other.cluster != cell.cluster);
        }
    }
}
