// SPDX-License-Identifier: GPL-2.0-or-later
//! The state that ends a step of an operation.
//!
//! Only the resources that the step concerns count, so that unrelated actions do not delay it. Dependents have to run in
//! the right number, but not where a simulation put them: agents change promotion scores in ways that it cannot know.

use super::snapshot::{Place, Places, Snapshot};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default)]
pub(crate) struct Expectation {
    /// Places that must be vacated.
    pub absent: Places,
    /// Places that must be running.
    pub present: Places,
    /// Places whose primitives must run that often in that role, on any nodes.
    pub anywhere: Places,
}

impl Expectation {
    /// Expects the primitives whose places differ between `before` and `after` to run as often as in `after`.
    pub fn of_change(before: &Places, after: &Places) -> Expectation {
        let changed: BTreeSet<&str> =
            before.symmetric_difference(after).map(|place| &*place.primitive).collect();
        let anywhere = after.iter().filter(|place| changed.contains(&*place.primitive)).cloned().collect();
        Expectation { anywhere, ..Expectation::default() }
    }

    /// Returns the top-level resources concerned.
    pub fn roots(&self) -> BTreeSet<String> {
        [&self.absent, &self.present, &self.anywhere]
            .into_iter()
            .flatten()
            .map(|it| it.root.clone())
            .collect()
    }

    /// Returns the resources that are not known to be as expected, in configuration order.
    pub fn unmet(&self, snapshot: &Snapshot) -> Vec<String> {
        let (active, running) = (snapshot.active(), snapshot.running());
        let (actual, wanted) = (counts(&running), counts(&self.anywhere));
        let too_few =
            self.anywhere.iter().filter(|place| actual.get(&role(place)) < wanted.get(&role(place)));
        let stopping = snapshot.stopping();
        let remains = |place: &&Place| {
            active.contains(place)
                || stopping.contains(&(&*place.primitive, &*place.node))
                || snapshot.work().unknown.contains(&place.root)
        };
        let unmet =
            self.absent.iter().filter(remains).chain(self.present.difference(&running)).chain(too_few);
        let units: BTreeSet<&String> = unmet.map(|place| &place.unit).collect();
        let mut units: Vec<String> = units.into_iter().cloned().collect();
        units.sort_by_key(|unit| snapshot.cluster.resource_named(unit));
        units
    }
}

fn role(place: &Place) -> (&str, bool) {
    (&place.primitive, place.is_promoted)
}

/// Counts the places of each primitive, and separately its promoted ones.
pub(crate) fn counts(places: &Places) -> BTreeMap<(&str, bool), usize> {
    let mut counts = BTreeMap::new();
    places.iter().for_each(|place| *counts.entry(role(place)).or_default() += 1);
    counts
}
