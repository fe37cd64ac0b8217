// SPDX-License-Identifier: GPL-2.0-or-later
//! Assigns clones, and applies colocations with them.

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::instances::InstanceFilter;
use crate::plan::placement::{add_scores, same_value};
use crate::{Cause, ConfigIssue, NodeId, ResourceId, Variant};
use model::{Role, Score};

impl Assigner<'_> {
    pub(super) fn assign_clone(&mut self, clone: ResourceId, prefer: Option<NodeId>, stop_if_fail: bool) {
        let entry = self.placement.resource(clone);
        if !entry.unassigned || entry.assigning {
            return;
        }
        self.placement.resource_mut(clone).assigning = true;
        let promotable = self.cluster.resource(clone).promotable;
        if promotable {
            self.add_promotion_scores(clone);
        }
        for colocation in self.placement.this_with_colocations(self.cluster, self.status, clone) {
            let primary = self.placement.colocation(colocation).primary;
            self.assign(primary, prefer, stop_if_fail);
        }
        for colocation in self.placement.with_this_colocations(self.cluster, self.status, clone) {
            self.add_dependent_scores(colocation, clone);
        }
        self.record_scores(clone, "pcmk__clone_assign");
        let instances = self.placement.resource(clone).children.clone();
        let sorted = self.sort_for_assignment(&instances);
        self.placement.resource_mut(clone).children.clone_from(&sorted);
        let limits = &self.cluster.resource(clone).instances;
        let (max, per_node) = (limits.max, limits.per_node);
        self.assign_instances(clone, &sorted, max, per_node);
        if promotable {
            self.choose_promoted(clone);
        }
        let entry = self.placement.resource_mut(clone);
        entry.unassigned = false;
        entry.assigning = false;
    }

    pub(super) fn colocate_with_clone(
        &mut self,
        dependent: ResourceId,
        clone: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        if self.placement.resource(clone).unassigned {
            return 0;
        }
        let constraint = self.placement.colocation(colocation);
        let (score, role, dependent_role) =
            (constraint.score, constraint.primary_role, constraint.dependent_role);
        if self.cluster.resource(clone).promotable && role != Role::Unknown {
            if self.placement.resource(dependent).unassigned {
                self.colocate_with_role(dependent, clone, colocation);
                return 0;
            }
            if dependent_role == Role::Promoted {
                return self.promote_with_role(dependent, clone, colocation);
            }
        }
        if self.can_interleave_placement(colocation) {
            let fit = InstanceFilter { role: Role::Unknown, current: false, attribute: None };
            if let Some(instance) =
                self.placement.compatible_instance(self.cluster, self.status, dependent, clone, &fit)
            {
                return self.apply_colocation(dependent, instance, colocation, true);
            }
            if score == Score::INFINITY {
                self.force_assign(dependent, None);
            }
            return 0;
        }
        let instances = self.placement.resource(clone).children.clone();
        if score == Score::INFINITY {
            let usable =
                |&&instance: &&ResourceId| !self.status.any_in(self.cluster, instance, |state| state.blocked);
            let places = instances
                .iter()
                .filter(usable)
                .filter_map(|&id| self.placement.location(self.cluster, self.status, id, false));
            let places: Vec<(NodeId, i32)> = places.map(|node| (node, 0)).collect();
            self.restrict_to_nodes(dependent, &places, colocation);
            return 0;
        }
        let mut delta = 0;
        for instance in instances {
            let one = self.apply_colocation(dependent, instance, colocation, false);
            delta = add_scores(delta, one);
        }
        delta
    }

    /// Returns whether each dependent instance needs only the primary instance on its own node.
    fn can_interleave_placement(&mut self, colocation: ColocationId) -> bool {
        let constraint = self.placement.colocation(colocation);
        let (dependent, primary) = (constraint.dependent, constraint.primary);
        if self.cluster.resource(dependent).variant <= Variant::Group
            || !self.cluster.resource(dependent).interleave
        {
            return false;
        }
        let per_node = |id: ResourceId| self.cluster.resource(id).instances.per_node;
        if per_node(dependent) == per_node(primary) {
            return true;
        }
        let issue = format!(
            "Cannot interleave {} and {} because they do not support the same number of instances per node",
            self.cluster.resource(dependent).id,
            self.cluster.resource(primary).id
        );
        self.report.add_issue(ConfigIssue::error(issue));
        false
    }

    /// Applies a colocation with a clone's role to an unassigned dependent.
    fn colocate_with_role(&mut self, dependent: ResourceId, clone: ResourceId, colocation: ColocationId) {
        let constraint = self.placement.colocation(colocation);
        let (score, role) = (constraint.score, constraint.primary_role);
        let both_promoted = constraint.dependent_role == Role::Promoted && role == Role::Promoted;
        let mut affected: Vec<(NodeId, i32)> = Vec::new();
        for instance in self.placement.resource(clone).children.clone() {
            let Some(node) = self.placement.location(self.cluster, self.status, instance, false) else {
                continue;
            };
            if self.status.next_role(self.cluster, instance) != role {
                continue;
            }
            if score < Score::INFINITY {
                self.prefer_matching_nodes(dependent, node, colocation);
            }
            affected.push((node, self.assigned_score(instance)));
        }
        // Unpromoted instances need nodes too, so a colocation between promoted roles bans none.
        if score == Score::INFINITY && !both_promoted {
            self.restrict_to_nodes(dependent, &affected, colocation);
        }
    }

    /// Returns an instance's score on its node at the time of assignment.
    fn assigned_score(&self, id: ResourceId) -> i32 {
        let resource = self.cluster.resource(id);
        let placed = |&&child: &&ResourceId| {
            self.placement.location(self.cluster, self.status, child, false).is_some()
        };
        match resource.children.iter().find(placed).or(resource.children.first()) {
            Some(&child) => self.assigned_score(child),
            None => self.placement.resource(id).assigned_score,
        }
    }

    /// Adds the colocation's score on all nodes whose attribute matches that of `node`.
    fn prefer_matching_nodes(&mut self, dependent: ResourceId, node: NodeId, colocation: ColocationId) {
        let constraint = self.placement.colocation(colocation).clone();
        let (score, attribute) = (constraint.score, &*constraint.attribute);
        let value = self
            .placement
            .colocation_value(self.cluster, self.status, node, attribute, constraint.primary)
            .map(str::to_owned);
        let cause = self
            .placement
            .ledger
            .cause(|| Cause::Colocation { id: constraint.id.clone(), with: constraint.primary });
        for other in self.cluster.node_ids() {
            let like = same_value(
                self.placement.colocation_value(self.cluster, self.status, other, attribute, dependent),
                value.as_deref(),
            );
            if let Some(Some(allowed)) = self.placement.resource_mut(dependent).allowed.get_mut(other.index())
                && like
            {
                allowed.score = add_scores(allowed.score, score.value());
                self.placement.record_term(dependent, other, score.value(), cause);
            }
        }
    }

    /// Applies a colocation with a clone's role to an assigned dependent's promotion priority. Returns the change.
    fn promote_with_role(
        &mut self,
        dependent: ResourceId,
        clone: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        let constraint = self.placement.colocation(colocation);
        let (score, attribute) = (constraint.score, constraint.attribute.clone());
        let fit =
            InstanceFilter { role: constraint.primary_role, current: false, attribute: Some(&attribute) };
        if self.placement.compatible_instance(self.cluster, self.status, dependent, clone, &fit).is_some() {
            let state = self.status.resource_mut(dependent);
            state.priority = add_scores(state.priority, score.value());
            return score.value();
        }
        if score == Score::INFINITY {
            self.status.resource_mut(dependent).priority = Score::MINUS_INFINITY.value();
            return Score::MINUS_INFINITY.value();
        }
        0
    }
}
