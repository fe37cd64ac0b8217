// SPDX-License-Identifier: GPL-2.0-or-later
//! Merges the preferences of colocated resources into a resource's scores.

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{NodeTable, add_scores, same_value};
use crate::{NodeId, ResourceId, Variant};
use model::Score;

/// Marks a node whose sum went negative in a non-negative merge. Far outside the score range.
const WENT_NEGATIVE: i32 = -100_000_000;

/// The budget per schedule for following colocations, in node visits; each step also has a fixed cost. Every path
/// contributes to the scores, and 1,000 resources with ten colocations each have too many paths to follow. A chain of
/// 1,500 resources on 32 nodes uses the whole budget, unless `chains` can add it up.
pub(super) const COLOCATION_BUDGET: usize = 100_000_000;

const STEP_COST: usize = 50;

/// Parameters for merging one resource's scores into another's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Merge {
    /// The colocation being followed.
    pub colocation: Option<ColocationId>,
    /// The weight of the merged scores.
    pub factor: f32,
    /// Follow the source's primaries instead of its dependents.
    pub this_with: bool,
    /// Never turn a score negative.
    pub nonnegative: bool,
    /// Skip the merge if it would leave no node available.
    pub active: bool,
}

/// A stack frame of the traversal.
struct Visit {
    source: ResourceId,
    group: Option<ResourceId>,
    target: ResourceId,
    colocations: Vec<ColocationId>,
    next: usize,
    sum: NodeTable,
    merge: Merge,
}

impl Assigner<'_> {
    /// Returns whether the dependent's preferences affect the primary.
    pub(super) fn has_influence(&self, colocation: ColocationId) -> bool {
        self.has_influence_on(colocation, self.placement.colocation(colocation).primary)
    }

    /// Returns whether the dependent's preferences affect an instance of the primary.
    pub(super) fn has_influence_on(&self, colocation: ColocationId, instance: ResourceId) -> bool {
        let constraint = self.placement.colocation(colocation);
        let state = self.status.resource(instance);
        // Do not move a container for its connection, which is cheap to move.
        let heavy =
            self.cluster.resource(constraint.dependent).nested && !state.failed && state.active_on.len() == 1;
        !heavy && (constraint.influence || state.active_on.is_empty())
    }

    /// Merges a dependent's preferences into its primary's scores.
    pub(super) fn add_dependent_scores(&mut self, colocation: ColocationId, primary: ResourceId) {
        if !self.has_influence(colocation) {
            return;
        }
        let constraint = self.placement.colocation(colocation);
        let dependent = constraint.dependent;
        let merge = Merge {
            colocation: Some(colocation),
            factor: constraint.score.value() as f32 / Score::INFINITY.value() as f32,
            this_with: false,
            nonnegative: self.cluster.resource(primary).variant == Variant::Clone,
            active: true,
        };
        let mut nodes = self.with_chain_scores(merge, primary);
        if nodes.is_none() {
            nodes = Some(self.placement.resource(primary).allowed.clone());
            self.add_colocated_scores(dependent, primary, &mut nodes, &merge);
        }
        if let Some(nodes) = nodes {
            self.placement.resource_mut(primary).allowed = nodes;
            self.chains.forget(primary);
            self.placement.record_dependent(primary, colocation);
        }
    }

    /// Merges into `nodes` the scores of `source` and, transitively, of the resources colocated with it. `None`
    /// starts from the source's own scores. Uses an explicit stack, because chains can be long.
    pub(super) fn add_colocated_scores(
        &mut self,
        source: ResourceId,
        target: ResourceId,
        nodes: &mut Option<NodeTable>,
        merge: &Merge,
    ) {
        let mut visits: Vec<Visit> = Vec::new();
        let mut current = self.enter(source, target, nodes.take(), merge, &mut visits);
        while let Some(visit) = visits.last_mut() {
            if let Some(sum) = current.take() {
                visit.sum = sum;
            }
            let Some(&colocation) = visit.colocations.get(visit.next) else {
                let sum = self.leave(&mut visits);
                current = sum;
                continue;
            };
            visit.next += 1;
            let (target, merge) = (visit.target, visit.merge);
            let constraint = self.placement.colocation(colocation);
            let other = if merge.this_with { constraint.primary } else { constraint.dependent };
            if !merge.this_with && !self.has_influence(colocation) {
                continue;
            }
            let further = self.follow(&merge, colocation);
            let sum = visits.last_mut().map(|visit| std::mem::take(&mut visit.sum));
            current = self.enter(other, target, sum, &further, &mut visits);
        }
        *nodes = current;
    }

    /// Returns the parameters for the next colocation on a path.
    pub(super) fn follow(&self, merge: &Merge, colocation: ColocationId) -> Merge {
        let score = self.placement.colocation(colocation).score;
        let factor = merge.factor * score.value() as f32 / Score::INFINITY.value() as f32;
        Merge { colocation: Some(colocation), factor, active: true, ..*merge }
    }

    /// Pushes a frame for `source` and returns `None`, or returns `nodes` unchanged if the source is skipped.
    fn enter(
        &mut self,
        source: ResourceId,
        target: ResourceId,
        nodes: Option<NodeTable>,
        merge: &Merge,
        visits: &mut Vec<Visit>,
    ) -> Option<NodeTable> {
        let Some((source, group)) = self.representative(source, nodes.is_none()) else { return nodes };
        if self.placement.resource(source).updating {
            return nodes;
        }
        let (target, sum) = match &nodes {
            None => (source, self.placement.resource(source).allowed.clone()),
            Some(nodes) => {
                let mut sum = nodes.clone();
                self.add_matching_scores(&mut sum, source, target, merge);
                (target, sum)
            }
        };
        let any = self.status.any_available(&sum);
        if !any && merge.active {
            return nodes;
        }
        // Along a chain of finite scores the factor soon underflows, and then the rest of the chain adds nothing.
        let mut colocations = match (any && merge.factor != 0.0, merge.this_with) {
            (false, _) => Vec::new(),
            (true, true) => self.placement.this_with_colocations(self.cluster, self.status, source),
            (true, false) => self.placement.with_this_colocations(self.cluster, self.status, source),
        };
        if !self.charge_budget(colocations.len()) {
            colocations.clear();
        }
        for id in group.into_iter().chain([source]) {
            self.placement.resource_mut(id).updating = true;
        }
        visits.push(Visit { source, group, target, colocations, next: 0, sum, merge: *merge });
        None
    }

    /// Charges `count` colocations to the budget. Returns false if it is exhausted.
    fn charge_budget(&mut self, count: usize) -> bool {
        let cost = count * (STEP_COST + self.cluster.nodes.len());
        let Some(left) = self.colocation_budget.checked_sub(cost) else {
            self.report.warn_deprecated(
                "Too many colocation paths to evaluate; ignoring indirectly colocated resources",
            );
            return false;
        };
        self.colocation_budget = left;
        true
    }

    /// Pops a frame and returns its scores.
    fn leave(&mut self, visits: &mut Vec<Visit>) -> Option<NodeTable> {
        let mut visit = visits.pop()?;
        if visit.merge.nonnegative {
            for allowed in visit.sum.iter_mut().flatten().filter(|allowed| allowed.score == WENT_NEGATIVE) {
                allowed.score = 1;
            }
        }
        for id in visit.group.into_iter().chain([visit.source]) {
            self.placement.resource_mut(id).updating = false;
        }
        Some(visit.sum)
    }

    pub(super) fn add_matching_scores(
        &mut self,
        nodes: &mut NodeTable,
        source: ResourceId,
        target: ResourceId,
        merge: &Merge,
    ) {
        let attribute = merge.colocation.map(|id| self.placement.colocation(id).attribute.clone());
        let attribute = attribute.unwrap_or_else(|| std::sync::Arc::from("#uname"));
        let preferences = self.preferences(source, merge.colocation);
        let by_name = *attribute == *"#uname" && !self.uses_hosts(source, target);
        for (index, allowed) in nodes.iter_mut().enumerate() {
            let Some(allowed) = allowed else { continue };
            let score = if by_name && self.cluster.nodes.get(index).is_some_and(|node| node.has_uname) {
                // Fast path: a node name matches only that node.
                let preference =
                    preferences.get(index).and_then(Option::as_ref).map(|preference| preference.score);
                preference.filter(|_| self.status.nodes.get(index).is_some_and(|node| node.is_available()))
            } else {
                self.best_matching(&preferences, &attribute, NodeId::new(index), source, target)
            };
            let score = score.unwrap_or(Score::MINUS_INFINITY.value()).max(Score::MINUS_INFINITY.value());
            if merge.factor < 0.0 && score < 0 && !self.is_attracted_by_ban(score, merge) {
                continue;
            }
            if allowed.score == WENT_NEGATIVE {
                continue;
            }
            let delta = scaled(score, merge.factor);
            let new = add_scores(delta, allowed.score);
            if merge.nonnegative && new < 0 && allowed.score > 0 {
                allowed.score = WENT_NEGATIVE;
            } else if !(merge.nonnegative && new < 0 && allowed.score == 0) {
                allowed.score = new;
            }
        }
    }

    /// Returns a resource's scores. For a group member that the constraint names explicitly, includes the group's
    /// location constraints.
    fn preferences(&mut self, source: ResourceId, colocation: Option<ColocationId>) -> NodeTable {
        let parent = self.cluster.resource(source).parent.filter(|&parent| {
            let parent = self.cluster.resource(parent);
            parent.variant == Variant::Group && parent.children.first() != Some(&source)
        });
        let constraint = colocation.map(|id| self.placement.colocation(id));
        let named =
            constraint.is_some_and(|constraint| constraint.dependent == source && constraint.explicit);
        let Some(parent) = parent.filter(|_| named) else {
            return self.placement.resource(source).allowed.clone();
        };
        let before = self.placement.resource(source).allowed.clone();
        for location in self.cluster.locations.iter().rev().filter(|location| location.resource == parent) {
            self.placement.apply_location_to(self.status, source, location, false);
        }
        std::mem::replace(&mut self.placement.resource_mut(source).allowed, before)
    }

    /// Returns whether either resource looks up attributes on a guest's host.
    fn uses_hosts(&self, a: ResourceId, b: ResourceId) -> bool {
        [a, b]
            .into_iter()
            .any(|id| self.cluster.attribute_source(id).is_some() || self.cluster.is_bundled(id))
    }

    fn best_matching(
        &self,
        preferences: &NodeTable,
        attribute: &str,
        like: NodeId,
        source: ResourceId,
        target: ResourceId,
    ) -> Option<i32> {
        let value = self.placement.colocation_value(self.cluster, self.status, like, attribute, target);
        let fits = preferences.iter().enumerate().filter_map(|(index, preference)| {
            let node = NodeId::new(index);
            let fits = self.status.node(node).is_available()
                && same_value(
                    self.placement.colocation_value(self.cluster, self.status, node, attribute, source),
                    value,
                );
            preference.as_ref().filter(|_| fits).map(|preference| preference.score)
        });
        fits.max()
    }

    /// Returns whether an anti-colocated dependent's negative score attracts the primary. That requires influence, a
    /// single node left for the dependent, and a score that outweighs the primary's stickiness.
    fn is_attracted_by_ban(&self, score: i32, merge: &Merge) -> bool {
        let Some(colocation) = merge.colocation else { return true };
        let constraint = self.placement.colocation(colocation);
        let sticky = self.status.resource(constraint.primary).stickiness.value() >= -score;
        let allowed = self.placement.resource(constraint.dependent).allowed.iter().flatten();
        let only_one = allowed.filter(|allowed| allowed.score >= 0).take(2).count() == 1;
        !sticky && self.has_influence(colocation) && only_one
    }

    /// Returns the resource whose scores represent `id`, and the group if it is one. `None` if the group is already
    /// being merged.
    pub(super) fn representative(
        &self,
        id: ResourceId,
        from_itself: bool,
    ) -> Option<(ResourceId, Option<ResourceId>)> {
        if !self.cluster.is_group(id) {
            return Some((id, None));
        }
        if self.placement.resource(id).updating {
            return None;
        }
        self.group_representative(id, from_itself).map(|member| (member, Some(id)))
    }

    /// Returns the member that represents a group: the last depends on all others, and all others depend on the
    /// first.
    fn group_representative(&self, group: ResourceId, from_itself: bool) -> Option<ResourceId> {
        let members = &self.cluster.resource(group).children;
        if from_itself { members.last() } else { members.first() }.copied()
    }
}

/// Scales a score, rounding halves away from zero. A nonzero product never rounds to zero.
fn scaled(score: i32, factor: f32) -> i32 {
    let scaled = factor * score as f32;
    // The cast saturates.
    let delta = f64::from(scaled) + if scaled < 0.0 { -0.5 } else { 0.5 };
    match delta as i32 {
        0 if score != 0 && factor > 0.0 => 1,
        0 if score != 0 && factor < 0.0 => -1,
        delta => delta,
    }
}
