// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::instances::Fit;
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
        let terms = &self.cluster.resource(clone).instances;
        let (max, per_node) = (terms.max, terms.per_node);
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
        let terms = self.placement.colocation(colocation);
        let (score, role, dependent_role) = (terms.score, terms.primary_role, terms.dependent_role);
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
            let fit = Fit { role: Role::Unknown, current: false, attribute: None };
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
            self.keep_to_nodes(dependent, &places, colocation);
            return 0;
        }
        let mut delta = 0;
        for instance in instances {
            let one = self.apply_colocation(dependent, instance, colocation, false);
            delta = add_scores(delta, one);
        }
        delta
    }

    /// Whether each instance of the dependent only needs its neighbour.
    fn can_interleave_placement(&mut self, colocation: ColocationId) -> bool {
        let terms = self.placement.colocation(colocation);
        let (dependent, primary) = (terms.dependent, terms.primary);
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
        self.report.note_issue(ConfigIssue::error(issue));
        false
    }

    /// A dependent that is still to be placed wants to be where an instance will be in a role.
    fn colocate_with_role(&mut self, dependent: ResourceId, clone: ResourceId, colocation: ColocationId) {
        let terms = self.placement.colocation(colocation);
        let (score, role) = (terms.score, terms.primary_role);
        let both_promoted = terms.dependent_role == Role::Promoted && role == Role::Promoted;
        let mut affected: Vec<(NodeId, i32)> = Vec::new();
        for instance in self.placement.resource(clone).children.clone() {
            let Some(node) = self.placement.location(self.cluster, self.status, instance, false) else {
                continue;
            };
            if self.status.next_role(self.cluster, instance) != role {
                continue;
            }
            if score < Score::INFINITY {
                self.prefer_like(dependent, node, colocation);
            }
            affected.push((node, self.assigned_score(instance)));
        }
        // Unpromoted instances have to be somewhere too, so promotion alone is no reason to ban any node.
        if score == Score::INFINITY && !both_promoted {
            self.keep_to_nodes(dependent, &affected, colocation);
        }
    }

    /// How much an instance wanted the node it was given.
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

    /// Adds to what a dependent thinks of all nodes that are like one.
    fn prefer_like(&mut self, dependent: ResourceId, node: NodeId, colocation: ColocationId) {
        let terms = self.placement.colocation(colocation).clone();
        let (score, attribute) = (terms.score, &*terms.attribute);
        let value = self
            .placement
            .colocation_value(self.cluster, self.status, node, attribute, terms.primary)
            .map(str::to_owned);
        let cause =
            self.placement.ledger.cause(|| Cause::Colocation { id: terms.id.clone(), with: terms.primary });
        for other in self.cluster.node_ids() {
            let like = same_value(
                self.placement.colocation_value(self.cluster, self.status, other, attribute, dependent),
                value.as_deref(),
            );
            if let Some(Some(allowed)) = self.placement.resource_mut(dependent).allowed.get_mut(other.index())
                && like
            {
                allowed.score = add_scores(allowed.score, score.value());
                self.placement.account_term(dependent, other, score.value(), cause);
            }
        }
    }

    /// A dependent that is placed would rather be promoted where an instance will be in a role.
    fn promote_with_role(
        &mut self,
        dependent: ResourceId,
        clone: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        let terms = self.placement.colocation(colocation);
        let (score, attribute) = (terms.score, terms.attribute.clone());
        let fit = Fit { role: terms.primary_role, current: false, attribute: Some(&attribute) };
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
