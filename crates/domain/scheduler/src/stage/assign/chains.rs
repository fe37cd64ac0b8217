// SPDX-License-Identifier: GPL-2.0-or-later
//! A shortcut for chains of colocations, such as groups and sets.
//!
//! Each primary takes in the scores of all its direct and indirect dependents, so `influence` would walk the rest of a
//! chain once for each link. Instead, each link keeps a summary of what that walk adds. The walk remains for cycles, and for
//! the cases in which the summary does not determine its result.

use super::Assigner;
use super::influence::Merge;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{Allowed, NodeTable};
use crate::{ResourceId, Variant};
use model::Score;
use std::collections::{BTreeMap, BTreeSet};

/// The limit on the work for summaries. A colocation has one for each weight with which paths reach it, and in a dense graph each
/// assignment outdates most of them. The walk has a budget of its own.
const STEPS_PER_COLOCATION: usize = 32;

/// The effect of a sequence of additions on one node's score.
#[derive(Clone, Copy, Default)]
struct Additions {
    total: i64,
    /// The extremes of the partial sums. A score that has reached an infinity stays there.
    lowest: i64,
    highest: i64,
    bans: bool,
}

impl Additions {
    fn of(score: i32) -> Additions {
        // Unlike a finite sum of that size, INFINITY outweighs any finite score.
        let total = i64::from(if score >= Score::INFINITY.value() { i32::MAX } else { score });
        Additions {
            total,
            lowest: total.min(0),
            highest: total.max(0),
            bans: score <= Score::MINUS_INFINITY.value(),
        }
    }

    fn then(self, next: Additions) -> Additions {
        Additions {
            total: self.total.saturating_add(next.total),
            lowest: self.lowest.min(self.total.saturating_add(next.lowest)),
            highest: self.highest.max(self.total.saturating_add(next.highest)),
            bans: self.bans || next.bans,
        }
    }

    /// Returns the resulting score; `None` if that depends on which infinity is reached first.
    fn apply(self, score: i32) -> Option<Score> {
        let all = Additions::of(score).then(self);
        match (Score::new(all.lowest).is_infinite(), Score::new(all.highest).is_infinite()) {
            _ if all.bans => Some(Score::MINUS_INFINITY),
            (true, true) => None,
            (true, false) => Some(Score::MINUS_INFINITY),
            (false, true) => Some(Score::INFINITY),
            (false, false) => Some(Score::new(all.total)),
        }
    }
}

/// A colocation, and the bits of its weight.
type Link = (ColocationId, u32);

/// By node; `None` if the walk is needed.
type Summary = Option<Vec<Additions>>;

#[derive(Default)]
pub(super) struct Chains {
    /// By the primitive whose scores the link adds first.
    summaries: BTreeMap<ResourceId, BTreeMap<Link, Summary>>,
    /// The primitives whose summaries rest on those of a primitive.
    users: BTreeMap<ResourceId, Vec<ResourceId>>,
    /// The cloned group that is being assigned. At other times its clone changes the members' scores unnoticed.
    instance: Option<ResourceId>,
    /// By node, as the summaries assume it. The assignment of a remote connection changes it.
    available: Vec<bool>,
    steps: usize,
}

impl Chains {
    /// Must follow each change of a primitive's scores. Outside clones and bundles, only its own assignment makes one.
    pub fn forget(&mut self, id: ResourceId) {
        let mut outdated = vec![id];
        while let Some(id) = outdated.pop() {
            self.summaries.remove(&id);
            outdated.extend(self.users.remove(&id).unwrap_or_default());
        }
    }

    fn summary(&self, id: ResourceId, link: Link) -> Option<&Summary> {
        self.summaries.get(&id)?.get(&link)
    }
}

/// A link on its way to a summary.
#[derive(Clone, Copy)]
struct Step {
    dependent: ResourceId,
    link: Link,
    merge: Merge,
}

impl Assigner<'_> {
    /// Returns the primary's scores with those of a colocation's dependents; `None` if that needs the walk.
    pub(super) fn with_chain_scores(&mut self, merge: Merge, primary: ResourceId) -> Option<NodeTable> {
        let first = self.step(merge).filter(|_| self.is_plain(primary))?;
        let available: Vec<bool> = self.status.nodes.iter().map(|node| node.is_available()).collect();
        if available != self.chains.available {
            self.chains.available = available;
            self.chains.summaries.clear();
        }
        let mut nodes = self.placement.resource(primary).allowed.clone();
        let zero = Allowed { score: 0, ..*nodes.iter().flatten().next()? };
        self.add_up(first, &vec![Some(zero); self.cluster.nodes.len()]);
        let summary = self.chains.summary(first.dependent, first.link)?.as_ref()?;
        let mut keeps_a_node = false;
        for ((allowed, node), additions) in nodes.iter_mut().zip(&self.status.nodes).zip(summary) {
            let Some(allowed) = allowed else { continue };
            keeps_a_node |=
                node.is_available() && !additions.bans && additions.lowest >= -i64::from(allowed.score);
            allowed.score = additions.apply(allowed.score)?.value();
        }
        // The walk skips a dependent that would leave no node.
        keeps_a_node.then_some(nodes)
    }

    /// Runs the assignment of a group's members, which may have summaries meanwhile even in a clone.
    pub(super) fn within_group<T>(&mut self, group: ResourceId, assign: impl FnOnce(&mut Self) -> T) -> T {
        if self.cluster.resource(group).parent.is_none() {
            return assign(self);
        }
        let outer = self.chains.instance.replace(group);
        let result = assign(self);
        self.cluster.resource(group).children.iter().for_each(|&member| self.chains.forget(member));
        self.chains.instance = outer;
        result
    }

    /// The walk ends at a weight of zero, which would hide a cycle here.
    fn step(&self, merge: Merge) -> Option<Step> {
        let colocation = merge.colocation?;
        let (dependent, _) = self.representative(self.placement.colocation(colocation).dependent, false)?;
        let step = Step { dependent, link: (colocation, merge.factor.to_bits()), merge };
        (merge.factor != 0.0 && self.is_plain(dependent)).then_some(step)
    }

    fn is_plain(&self, id: ResourceId) -> bool {
        let is_watched = self.cluster.resource(self.cluster.root_of(id)).variant <= Variant::Group
            || self.chains.instance.is_some() && self.cluster.resource(id).parent == self.chains.instance;
        is_watched && self.cluster.attribute_source(id).is_none()
    }

    /// Computes the summaries of a link and those behind it, from the far end. In a cycle, each finds another's missing.
    fn add_up(&mut self, first: Step, zeros: &NodeTable) {
        let mut open: Vec<(Step, Option<Vec<Step>>)> = vec![(first, None)];
        let mut path = BTreeSet::new();
        while let Some((step, visited)) = open.pop() {
            let id = step.dependent;
            if let Some(further) = visited {
                let summary = self.summarize(step, &further, zeros.clone());
                self.chains.summaries.entry(id).or_default().insert(step.link, summary);
                further.iter().for_each(|next| self.chains.users.entry(next.dependent).or_default().push(id));
                path.remove(&id);
                continue;
            }
            let known = self.chains.summaries.entry(id).or_default();
            let is_exhausted = self.chains.steps > STEPS_PER_COLOCATION * self.placement.colocations.len();
            if known.contains_key(&step.link) || is_exhausted || path.contains(&id) {
                continue;
            }
            known.insert(step.link, None);
            let colocations = self.placement.with_this_colocations(self.cluster, self.status, id).into_iter();
            self.chains.steps += 1 + colocations.len();
            let further = colocations
                .filter(|&it| self.has_influence(it))
                .map(|it| self.step(self.follow(&step.merge, it)));
            if let Some(further) = further.collect::<Option<Vec<_>>>() {
                path.insert(id);
                open.push((step, Some(further.clone())));
                open.extend(further.into_iter().map(|next| (next, None)));
            }
        }
    }

    fn summarize(&mut self, step: Step, further: &[Step], mut own: NodeTable) -> Summary {
        self.add_matching_scores(&mut own, step.dependent, step.dependent, &step.merge);
        let mut summary: Vec<Additions> =
            own.iter().flatten().map(|allowed| Additions::of(allowed.score)).collect();
        for next in further {
            for (additions, more) in
                summary.iter_mut().zip(self.chains.summary(next.dependent, next.link)?.as_ref()?)
            {
                *additions = additions.then(*more);
            }
        }
        Some(summary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::placement::add_scores;

    #[test]
    fn a_summary_equals_the_additions_one_by_one() {
        let scores = [-1_000_000, -700_000, -5, 0, 5, 700_000, 1_000_000];
        let mut undetermined = 0;
        for number in 0..scores.len().pow(5) {
            let [first, rest @ ..] =
                [0, 1, 2, 3, 4].map(|place| scores[number / scores.len().pow(place) % scores.len()]);
            match rest.into_iter().map(Additions::of).fold(Additions::default(), Additions::then).apply(first)
            {
                Some(score) => {
                    assert_eq!(score.value(), rest.into_iter().fold(first, add_scores), "{first} {rest:?}")
                }
                None => undetermined += 1,
            }
        }
        assert!(undetermined < scores.len().pow(4), "{undetermined}");
    }
}
