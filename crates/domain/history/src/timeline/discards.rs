// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the changes that were made in one partition, and lost when it took the configuration of another.

use crate::Change;
use std::collections::{BTreeMap, BTreeSet};

/// The limit on the changes that are remembered of one element.
const CHANGES_MAX: usize = 64;

#[derive(Debug)]
struct Made<'a> {
    change: Change<'a>,
    /// The change's incident; `None` if it has none, or was made in a whole cluster.
    incident: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Discards<'a> {
    /// By path: an element's changes, from the first that may be lost.
    made: BTreeMap<&'a str, Vec<Made<'a>>>,
    /// The nodes that were in a split in which no side had quorum, and have not been synced since.
    apart: BTreeSet<&'a str>,
}

impl<'a> Discards<'a> {
    pub fn split(&mut self, node: &'a str) {
        self.apart.insert(node);
    }

    /// Notes a change. `is_whole` says that no node is known to be missing.
    pub fn made(&mut self, change: Change<'a>, incident: Option<usize>, is_whole: bool) {
        let incident = incident.filter(|_| !is_whole || self.apart.contains(change.origin));
        if incident.is_some() || self.made.contains_key(change.path) {
            let made = self.made.entry(change.path).or_default();
            made.drain(..made.len().saturating_sub(CHANGES_MAX));
            made.push(Made { change, incident });
        }
    }

    /// Returns the incidents whose changes a sync takes back. A node that merely catches up loses a value too, but then
    /// some later change has begun with that value.
    pub fn synced(&mut self, sync: &Change<'a>) -> Vec<usize> {
        self.apart.remove(sync.origin);
        let Some(made) = self.made.get_mut(sync.path) else { return Vec::new() };
        let (mut value, mut lost) = (sync.old, Vec::new());
        while value != sync.new {
            let sets_it = |it: &Made<'_>| it.change.name == sync.name && it.change.new == value;
            let Some(at) = made.iter().rposition(sets_it) else { break };
            // A change without a name creates or deletes the whole element.
            let builds_on_it = |it: &Made<'_>| {
                it.change.name.is_empty() || (it.change.name, it.change.old) == (sync.name, value)
            };
            let Some(incident) = made[at].incident.filter(|_| !made[at + 1..].iter().any(builds_on_it))
            else {
                break;
            };
            lost.push(incident);
            value = made.remove(at).change.old;
        }
        lost
    }
}
