// SPDX-License-Identifier: GPL-2.0-or-later
//! A shortcut for chains of mandatory colocations, such as groups and sets.
//!
//! Each primary takes in the scores of all its direct and indirect dependents, so `influence` would walk the rest of a
//! chain once for each link. If those scores are only bans and gains, their order does not matter, and one sum for each
//! link gives the same result. Anything else is left to the walk.

use super::Assigner;
use crate::plan::placement::NodeTable;
use crate::plan::placement::colocations::ColocationId;
use crate::{ResourceId, Variant};
use model::Score;
use std::collections::btree_map::{BTreeMap, Entry};

/// The gain on each node; `None` for a ban.
type Sum = Vec<Option<i32>>;

#[derive(Default)]
pub(super) struct Chains {
    /// The scores of a primitive and all its dependents; `None` if they cannot be added up.
    sums: BTreeMap<ResourceId, Option<Sum>>,
    /// The primaries whose sums rest on that of a primitive.
    users: BTreeMap<ResourceId, Vec<ResourceId>>,
}

impl Chains {
    /// Must follow each change of a primitive's scores. Outside clones and bundles, only its own assignment makes one.
    pub fn forget(&mut self, id: ResourceId) {
        let mut outdated = vec![id];
        while let Some(id) = outdated.pop() {
            self.sums.remove(&id);
            outdated.extend(self.users.remove(&id).unwrap_or_default());
        }
    }
}

impl Assigner<'_> {
    /// Returns the primary's scores with those of a colocation's dependents; `None` if that needs the walk.
    pub(super) fn with_chain_scores(
        &mut self,
        colocation: ColocationId,
        primary: ResourceId,
    ) -> Option<NodeTable> {
        let has_names = self.cluster.nodes.iter().all(|node| node.attributes.contains_key("#uname"));
        let dependent = self.link(colocation).filter(|_| has_names && self.is_plain(primary))?;
        self.add_up(dependent);
        let sum = self.chains.sums.get(&dependent)?.as_ref()?;
        let mut nodes = self.placement.resource(primary).allowed.clone();
        let mut keeps_a_node = false;
        for (index, (allowed, node)) in nodes.iter_mut().zip(&self.status.nodes).enumerate() {
            let Some(allowed) = allowed else { continue };
            allowed.score = match sum[index] {
                Some(gain) if node.is_available() && allowed.score > Score::MINUS_INFINITY.value() => {
                    keeps_a_node |= allowed.score >= 0;
                    allowed.score.saturating_add(gain).min(Score::INFINITY.value())
                }
                _ => Score::MINUS_INFINITY.value(),
            };
        }
        // The walk skips a dependent that would leave no node.
        keeps_a_node.then_some(nodes)
    }

    /// Returns the primitive whose scores a colocation adds, if it adds them unchanged.
    fn link(&self, colocation: ColocationId) -> Option<ResourceId> {
        let constraint = self.placement.colocation(colocation);
        let named = self.cluster.resource(constraint.dependent);
        let (dependent, _) = self.representative(constraint.dependent, false)?;
        // A member that a constraint names brings its group's location constraints along.
        let is_unchanged = constraint.score == Score::INFINITY
            && *constraint.attribute == *"#uname"
            && !(constraint.explicit && named.parent.is_some());
        (is_unchanged && self.is_plain(dependent)).then_some(dependent)
    }

    fn is_plain(&self, id: ResourceId) -> bool {
        self.cluster.resource(self.cluster.root_of(id)).variant <= Variant::Group
            && self.cluster.attribute_source(id).is_none()
    }

    /// Computes the sums of a primitive and its dependents, from the far end. In a cycle, each finds another's missing.
    fn add_up(&mut self, first: ResourceId) {
        let mut open: Vec<(ResourceId, Option<Vec<ResourceId>>)> = vec![(first, None)];
        while let Some((id, visited)) = open.pop() {
            if let Some(dependents) = visited {
                self.chains.sums.insert(id, self.sum_of(id, &dependents));
                dependents
                    .into_iter()
                    .for_each(|dependent| self.chains.users.entry(dependent).or_default().push(id));
            } else if let Entry::Vacant(entry) = self.chains.sums.entry(id) {
                entry.insert(None);
                let colocations = self.placement.with_this_colocations(self.cluster, self.status, id);
                let links =
                    colocations.into_iter().filter(|&it| self.has_influence(it)).map(|it| self.link(it));
                if let Some(dependents) = links.collect::<Option<Vec<_>>>() {
                    open.push((id, Some(dependents.clone())));
                    open.extend(dependents.into_iter().map(|dependent| (dependent, None)));
                }
            }
        }
    }

    fn sum_of(&self, id: ResourceId, dependents: &[ResourceId]) -> Option<Sum> {
        let mut sum: Sum = vec![None; self.cluster.nodes.len()];
        for (gain, allowed) in sum.iter_mut().zip(&self.placement.resource(id).allowed) {
            *gain = match allowed
                .as_ref()
                .map(|it| it.score)
                .filter(|&score| score > Score::MINUS_INFINITY.value())
            {
                Some(..0) => return None,
                // Unlike a finite sum of that size, it outweighs any finite score.
                Some(score) if score >= Score::INFINITY.value() => Some(i32::MAX),
                score => score,
            };
        }
        for dependent in dependents {
            for (gain, more) in sum.iter_mut().zip(self.chains.sums.get(dependent)?.as_ref()?) {
                *gain = gain.zip(*more).map(|(gain, more)| gain.saturating_add(more));
            }
        }
        Some(sum)
    }
}
