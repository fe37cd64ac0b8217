// SPDX-License-Identifier: GPL-2.0-or-later
//! The synapses that have all inputs confirmed but have not fired. Thousands can wait for a few job slots, so they are grouped
//! into classes that limits and aborts treat alike.

use super::load;
use super::step::{self, Step};
use crate::{ActionKind, Synapse};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug)]
pub(super) struct Due {
    all: BTreeSet<usize>,
    /// The class of each synapse: the index of its first member.
    classes: Vec<usize>,
    /// No set is empty.
    by_class: BTreeMap<usize, BTreeSet<usize>>,
}

impl Due {
    pub fn new(synapses: &[Synapse], steps: &[Step]) -> Due {
        let mut due = Due { all: BTreeSet::new(), classes: Vec::new(), by_class: BTreeMap::new() };
        let mut first_members = BTreeMap::new();
        for (at, (synapse, step)) in synapses.iter().zip(steps).enumerate() {
            due.classes.push(match &synapse.actions[..] {
                [action] => {
                    let kind = [
                        action.identity.kind == ActionKind::Resource,
                        load::is_migration(action),
                        step::is_recurring(action),
                    ];
                    let key =
                        (kind, step.unlimited, step.obeys_aborts, synapse.priority, load::charged(action));
                    *first_members.entry(key).or_insert(at)
                }
                _ => at,
            });
            if step.inputs_left.is_empty() {
                due.insert(at);
            }
        }
        due
    }

    pub fn insert(&mut self, at: usize) {
        self.all.insert(at);
        self.by_class.entry(self.classes[at]).or_default().insert(at);
    }

    pub fn remove(&mut self, at: usize) {
        self.all.remove(&at);
        let class = self.classes[at];
        if self.by_class.get_mut(&class).is_some_and(|members| members.remove(&at) && members.is_empty()) {
            self.by_class.remove(&class);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = usize> {
        self.all.iter().copied()
    }

    /// Returns the first synapse at or after `from` that passes a test, which must give one answer for a whole class.
    pub fn find(&self, from: usize, test: impl Fn(&usize) -> bool) -> Option<usize> {
        let candidates = self.by_class.values().filter_map(|members| members.range(from..).next().copied());
        Some(*self.all.range(from..).next()?).filter(&test).or_else(|| candidates.filter(&test).min())
    }
}
