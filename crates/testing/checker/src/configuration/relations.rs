// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows constraints from one primitive to others.

use super::Configuration;
use std::collections::BTreeSet;

type Pair<'a> = (&'a String, &'a String);

impl Configuration {
    /// Returns a resource, and all whose state can keep it from running.
    pub(crate) fn prerequisites<'a>(&'a self, resource: &'a str) -> BTreeSet<&'a str> {
        reached(resource, &Vec::from_iter(self.needs().chain(both_ways(self.partners()))))
    }

    fn needs(&self) -> impl Iterator<Item = Pair<'_>> {
        let all = self.constraints.orderings.iter();
        all.flat_map(|it| it.first.iter().map(|first| (&it.then.resource, &first.resource)))
    }

    /// Returns the pairs of which each may have to wait for the other.
    fn partners(&self) -> impl Iterator<Item = Pair<'_>> {
        let constraints = &self.constraints;
        let sized = self.resources.iter().filter(|(_, it)| !it.utilization.is_empty()).map(|(id, _)| id);
        let colocations = constraints.together.iter().chain(&constraints.apart);
        (colocations.map(|it| (&it.dependent.resource, &it.primary.resource)))
            .chain(constraints.serialized.iter().map(|[one, other]| (one, other)))
            .chain(constraints.sequences.iter().map(|it| (&it.first.resource, &it.then.resource)))
            .chain(sized.clone().zip(sized.skip(1)))
    }
}

fn both_ways<'a>(pairs: impl Iterator<Item = Pair<'a>>) -> impl Iterator<Item = Pair<'a>> {
    pairs.flat_map(|(one, other)| [(one, other), (other, one)])
}

fn reached<'a>(start: &'a str, edges: &[Pair<'a>]) -> BTreeSet<&'a str> {
    let (mut found, mut open) = (BTreeSet::new(), vec![start]);
    while let Some(id) = open.pop() {
        if found.insert(id) {
            open.extend(edges.iter().filter(|(from, _)| *from == id).map(|(_, to)| to.as_str()));
        }
    }
    found
}
