// SPDX-License-Identifier: GPL-2.0-or-later
//! Distributes clone instances and bundle containers over the nodes.

use super::Assigner;
use super::influence::Merge;
use crate::parse::merge_sort;
use crate::plan::placement::instances::instance_number;
use crate::plan::placement::{Allowed, NodeTable};
use crate::{Cause, NodeId, ResourceId};
use model::Score;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// An instance's precomputed sort key.
struct Rank {
    active_count: usize,
    /// Active on a node where it is not allowed.
    misplaced: bool,
    priority: i32,
    /// The current node, if allowed.
    node: Option<NodeId>,
    /// The current node can run resources.
    available: bool,
    /// The collective's instance count on the current node; `None` if it is not allowed there.
    count: Option<usize>,
    failed: bool,
    /// The current node's score, including colocations.
    colocated: i32,
    number: i64,
}

fn compare(a: &Rank, b: &Rank) -> Ordering {
    if a.active_count > 0 && b.active_count > 0 && a.active_count != b.active_count {
        return a.active_count.cmp(&b.active_count);
    }
    let early = a.misplaced.cmp(&b.misplaced).then(b.priority.cmp(&a.priority));
    if early != Ordering::Equal {
        return early;
    }
    match (a.node, b.node) {
        (None, None) => return Ordering::Equal,
        (None, Some(_)) => return Ordering::Greater,
        (Some(_), None) => return Ordering::Less,
        (Some(_), Some(_)) => {}
    }
    if a.available != b.available {
        return b.available.cmp(&a.available);
    }
    match (a.count, b.count) {
        (None, None) => return Ordering::Equal,
        (None, Some(_)) => return Ordering::Greater,
        (Some(_), None) => return Ordering::Less,
        (Some(x), Some(y)) if x != y => return x.cmp(&y),
        _ => {}
    }
    a.failed.cmp(&b.failed).then(b.colocated.cmp(&a.colocated)).then(a.number.cmp(&b.number))
}

impl Assigner<'_> {
    /// Sorts instances for assignment, with those that have the best claim to their current node first.
    pub(super) fn sort_for_assignment(&mut self, instances: &[ResourceId]) -> Vec<ResourceId> {
        self.sort_instances(instances, |_, _, _| Ordering::Equal)
    }

    /// Like `sort_for_assignment`, with `first` as the primary comparison.
    pub(super) fn sort_instances(
        &mut self,
        instances: &[ResourceId],
        first: impl Fn(&Self, ResourceId, ResourceId) -> Ordering,
    ) -> Vec<ResourceId> {
        let ranks: BTreeMap<ResourceId, Rank> = instances.iter().map(|&id| (id, self.rank(id))).collect();
        merge_sort(instances, &|&a, &b| {
            let by_rank = || match (ranks.get(&a), ranks.get(&b)) {
                (Some(a), Some(b)) => compare(a, b),
                _ => Ordering::Equal,
            };
            first(self, a, b).then_with(by_rank)
        })
    }

    fn rank(&mut self, id: ResourceId) -> Rank {
        let (active, active_count, _) = self.status.active_nodes(self.cluster, id);
        let allowed = |node: &NodeId| {
            let allowed = self.placement.resource(id).allowed.get(node.index()).and_then(Option::as_ref);
            allowed.is_some_and(|allowed| allowed.score >= 0)
        };
        let node = active.filter(allowed);
        let count = node.and_then(|node| self.top_allowed(id, node)).map(|allowed| allowed.count);
        Rank {
            active_count,
            misplaced: active.is_some() && node.is_none(),
            priority: self.status.resource(id).priority,
            available: node.is_some_and(|node| self.status.node(node).is_available()),
            count,
            failed: self.status.any_in(self.cluster, id, |state| state.failed),
            colocated: node.map_or(0, |node| self.colocated_score(id, node)),
            node,
            number: instance_number(&self.cluster.resource(id).id),
        }
    }

    /// Returns the parent's entry for a node.
    fn top_allowed(&self, id: ResourceId, node: NodeId) -> Option<&Allowed> {
        let holder = self.cluster.resource(id).parent.unwrap_or(id);
        self.placement.resource(holder).allowed.get(node.index()).and_then(Option::as_ref)
    }

    /// Returns a node's score merged with the preferences of an instance's colocated resources.
    fn colocated_score(&mut self, id: ResourceId, node: NodeId) -> i32 {
        let base = self.status.node(node).score.value();
        let (this_with, with_this) = (
            self.placement.this_with_colocations(self.cluster, self.status, id),
            self.placement.with_this_colocations(self.cluster, self.status, id),
        );
        if this_with.is_empty() && with_this.is_empty() {
            return base;
        }
        let mut table: NodeTable = vec![None; self.cluster.nodes.len()];
        if let Some(entry) = table.get_mut(node.index()) {
            *entry = Some(Allowed { score: base, ..Allowed::default() });
        }
        let mut nodes = Some(table);
        for (colocations, as_dependent) in [(this_with, true), (with_this, false)] {
            for colocation in colocations {
                let constraint = self.placement.colocation(colocation);
                let other = if as_dependent { constraint.primary } else { constraint.dependent };
                let merge = Merge {
                    colocation: Some(colocation),
                    factor: constraint.score.value() as f32 / Score::INFINITY.value() as f32,
                    this_with: false,
                    nonnegative: !as_dependent,
                    active: false,
                };
                if as_dependent || self.has_influence_on(colocation, id) {
                    self.add_colocated_scores(other, id, &mut nodes, &merge);
                }
            }
        }
        let nodes = nodes.unwrap_or_default();
        nodes.get(node.index()).and_then(Option::as_ref).map_or(base, |allowed| allowed.score)
    }

    /// Assigns up to `max` instances, beginning with those that can stay on their current node.
    pub(super) fn assign_instances(
        &mut self,
        collective: ResourceId,
        instances: &[ResourceId],
        max: usize,
        per_node: usize,
    ) {
        let available = self.reset_counts(collective);
        let optimal = max.checked_div(available).unwrap_or(0).max(1);
        let mut assigned = 0;
        for &instance in instances {
            if assigned >= max {
                break;
            }
            if let Some(current) = self.node_to_keep(instance, optimal)
                && self.assign_early(instance, current, per_node, max - assigned)
            {
                assigned += 1;
            }
        }
        for &instance in instances {
            if !self.placement.resource(instance).unassigned {
                continue;
            }
            if assigned >= max {
                let cause = || Cause::InstancesPlaced { of: collective };
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    instance,
                    None,
                    Score::MINUS_INFINITY,
                    cause,
                );
            } else if self.assign_instance(instance, None, per_node).is_some() {
                assigned += 1;
            }
        }
    }

    /// Resets the per-node instance counts, and returns the number of available nodes.
    pub(super) fn reset_counts(&mut self, collective: ResourceId) -> usize {
        for allowed in self.placement.resource_mut(collective).allowed.iter_mut().flatten() {
            allowed.count = 0;
        }
        let known = self.placement.resource(collective).allowed.iter().zip(&self.status.nodes);
        known.filter(|(allowed, node)| allowed.is_some() && node.is_available()).count()
    }

    /// Returns an instance's current node if the instance should try to stay there.
    fn node_to_keep(&self, instance: ResourceId, optimal: usize) -> Option<NodeId> {
        if !self.placement.resource(instance).unassigned || self.status.resource(instance).failed {
            return None;
        }
        let node = self.status.current_node(self.cluster, instance)?;
        let state = self.status.node(node);
        let full = self.top_allowed(instance, node).is_some_and(|allowed| allowed.count >= optimal);
        (state.is_available() && state.score >= Score::ZERO && !full).then_some(node)
    }

    /// Tries to assign an instance to its current node, and returns whether that succeeded. If a better node wins,
    /// reserves an instance for that node and retries. Each node thus gets its share, and active instances do not
    /// swap nodes.
    fn assign_early(
        &mut self,
        instance: ResourceId,
        current: NodeId,
        per_node: usize,
        available: usize,
    ) -> bool {
        let Some(parent) = self.cluster.resource(instance).parent else { return false };
        let allowed = self.placement.resource(instance).allowed.get(current.index()).and_then(Option::as_ref);
        if !self.status.node(current).is_available() || allowed.is_none_or(|allowed| allowed.score < 0) {
            return false;
        }
        let mut saved = Vec::new();
        self.save_tables(instance, &mut saved);
        let parent_table = self.placement.resource(parent).allowed.clone();
        let tried = saved.iter().map(|&(id, _)| id);
        let (mark, parent_mark) =
            (self.placement.checkpoint_ledger(tried), self.placement.checkpoint_ledger([parent]));
        let mut chosen = None;
        for _ in 0..available {
            chosen = self.assign_instance(instance, Some(current), per_node);
            if chosen == Some(current) {
                break;
            }
            for (id, table) in &saved {
                self.placement.resource_mut(*id).allowed.clone_from(table);
            }
            self.placement.restore_ledger(&mark);
            if chosen.is_none() {
                self.placement.resource_mut(instance).unassigned = true;
                break;
            }
            self.unassign(instance);
            chosen = None;
        }
        self.placement.resource_mut(parent).allowed = parent_table;
        self.placement.restore_ledger(&parent_mark);
        self.count_instance(instance, chosen);
        chosen.is_some()
    }

    fn save_tables(&self, id: ResourceId, saved: &mut Vec<(ResourceId, NodeTable)>) {
        saved.push((id, self.placement.resource(id).allowed.clone()));
        for &child in &self.cluster.resource(id).children {
            self.save_tables(child, saved);
        }
    }

    fn assign_instance(
        &mut self,
        instance: ResourceId,
        prefer: Option<NodeId>,
        per_node: usize,
    ) -> Option<NodeId> {
        if self.placement.resource(instance).assigning {
            return None;
        }
        self.ban_full_nodes(instance, per_node);
        let chosen = self.assign(instance, prefer, prefer.is_none());
        self.count_instance(instance, chosen);
        chosen
    }

    fn count_instance(&mut self, instance: ResourceId, node: Option<NodeId>) {
        let holder = self.cluster.resource(instance).parent.unwrap_or(instance);
        if let Some(node) = node
            && let Some(Some(allowed)) = self.placement.resource_mut(holder).allowed.get_mut(node.index())
        {
            allowed.count += 1;
        }
    }

    /// Bans an instance from nodes that are unavailable, banned for the collective, or at their instance limit.
    fn ban_full_nodes(&mut self, instance: ResourceId, per_node: usize) {
        let removed = self.status.resource(instance).removed;
        for node in self.cluster.node_ids() {
            let fits = |allowed: &Allowed| allowed.score >= 0 && allowed.count < per_node;
            if !removed
                && self.status.node(node).is_available()
                && self.top_allowed(instance, node).is_some_and(fits)
            {
                continue;
            }
            if self.placement.resource(instance).allowed.get(node.index()).is_none_or(Option::is_none) {
                continue;
            }
            self.forbid_node(instance, node);
            for &child in &self.cluster.resource(instance).children {
                self.forbid_node(child, node);
            }
        }
    }

    fn forbid_node(&mut self, id: ResourceId, node: NodeId) {
        if let Some(Some(allowed)) = self.placement.resource_mut(id).allowed.get_mut(node.index()) {
            allowed.score = Score::MINUS_INFINITY.value();
            let of = self.cluster.resource(id).parent.unwrap_or(id);
            let cause = self.placement.ledger.cause(|| Cause::InstanceLimit { of });
            self.placement.record_term(id, node, Score::MINUS_INFINITY.value(), cause);
        }
    }
}
