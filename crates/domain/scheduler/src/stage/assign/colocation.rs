// SPDX-License-Identifier: GPL-2.0-or-later
//! Applies an assigned primary's location to its dependent (Pacemaker Explained, "Placing Resources Relative to other
//! Resources").

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{add_scores, same_value};
use crate::{Cause, NodeId, ResourceId, Variant};
use model::{Role, Score};

/// The aspect of the dependent that a colocation affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Nothing,
    /// Node scores.
    Location,
    /// Promotion priority.
    Role,
}

impl Assigner<'_> {
    /// Applies a colocation, dispatching on the dependent's or the primary's variant. Returns the change in the
    /// dependent's priority.
    pub(super) fn apply_colocation(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
        for_dependent: bool,
    ) -> i32 {
        let asked = if for_dependent { dependent } else { primary };
        match (self.cluster.resource(asked).variant, for_dependent) {
            (Variant::Group, true) => self.colocate_group_with(dependent, primary, colocation),
            (Variant::Group, false) => self.colocate_with_group(dependent, primary, colocation),
            (Variant::Clone, false) => self.colocate_with_clone(dependent, primary, colocation),
            (Variant::Bundle, false) => self.colocate_with_bundle(dependent, primary, colocation),
            (Variant::Primitive, true) => self.apply_colocation(dependent, primary, colocation, false),
            (Variant::Primitive, false) => self.colocate_primitives(dependent, primary, colocation),
            // Instances inherit their collective's colocations and apply them themselves.
            (Variant::Clone | Variant::Bundle, true) => 0,
        }
    }

    /// Applies a colocation with an assigned primitive. Returns the change in the dependent's priority.
    fn colocate_primitives(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        match self.effect(dependent, primary, colocation, false) {
            Effect::Nothing => return 0,
            Effect::Location => self.colocate_scores(dependent, primary, colocation),
            Effect::Role => return self.colocate_role(dependent, primary, colocation),
        }
        0
    }

    fn effect(
        &self,
        dependent: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
        preview: bool,
    ) -> Effect {
        let constraint = self.placement.colocation(colocation);
        if !preview && self.placement.resource(primary).unassigned {
            return Effect::Nothing;
        }
        let (dependent_is, primary) = (self.role_holder(dependent), self.role_holder(primary));
        let in_promotable =
            self.cluster.resource(dependent_is).parent.is_some_and(|id| self.cluster.resource(id).promotable);
        let placed = !self.placement.resource(dependent_is).unassigned;
        if constraint.dependent_role >= Role::Unpromoted && in_promotable && placed {
            return Effect::Role;
        }
        if !preview && !self.placement.resource(dependent).unassigned {
            return Effect::Nothing;
        }
        let dependent = dependent_is;
        let fits =
            |role: Role, id: ResourceId| role == Role::Unknown || role == self.status.resource(id).next_role;
        if fits(constraint.dependent_role, dependent) && fits(constraint.primary_role, primary) {
            Effect::Location
        } else {
            Effect::Nothing
        }
    }

    /// Returns whether a colocation will affect the dependent's location once the primary is assigned.
    pub(super) fn may_affect(
        &self,
        dependent: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
    ) -> bool {
        self.effect(dependent, primary, colocation, true) == Effect::Location
    }

    /// Returns the resource whose role counts: for a bundle container, the instance inside.
    fn role_holder(&self, id: ResourceId) -> ResourceId {
        self.cluster.resource_in_container(id).unwrap_or(id)
    }

    /// Adjusts an assigned dependent's promotion priority, and returns the change.
    fn colocate_role(&mut self, dependent: ResourceId, primary: ResourceId, colocation: ColocationId) -> i32 {
        let constraint = self.placement.colocation(colocation);
        let Some(node) = self.placement.resource(dependent).assigned else { return 0 };
        let primary_node = self.placement.resource(primary).assigned;
        if primary_node.is_some()
            && constraint.primary_role != Role::Unknown
            && constraint.primary_role != self.status.resource(self.role_holder(primary)).next_role
        {
            return 0;
        }
        let value = self.placement.colocation_value(
            self.cluster,
            self.status,
            node,
            &constraint.attribute,
            dependent,
        );
        let primary_value = primary_node.and_then(|node| {
            self.placement.colocation_value(self.cluster, self.status, node, &constraint.attribute, primary)
        });
        let score = constraint.score.value();
        let delta = match (same_value(value, primary_value), constraint.dependent_role) {
            (true, Role::Unpromoted) => -score,
            (true, _) => score,
            (false, Role::Promoted) if constraint.score == Score::INFINITY => -score,
            (false, _) => return 0,
        };
        let state = self.status.resource_mut(dependent);
        state.priority = add_scores(delta, state.priority);
        delta
    }

    fn colocate_scores(&mut self, dependent: ResourceId, primary: ResourceId, colocation: ColocationId) {
        let constraint = self.placement.colocation(colocation);
        let (score, attribute) = (constraint.score, constraint.attribute.clone());
        let assigned = self.placement.resource(primary).assigned;
        if assigned.is_none() && score < Score::ZERO {
            return;
        }
        let value = assigned
            .and_then(|node| {
                self.placement.colocation_value(self.cluster, self.status, node, &attribute, primary)
            })
            .map(str::to_owned);
        let mut pending_terms = self.placement.ledger.pending_terms();
        let mut nodes = self.placement.resource(dependent).allowed.clone();
        for (index, allowed) in nodes.iter_mut().enumerate() {
            let Some(allowed) = allowed else { continue };
            let node = NodeId::new(index);
            if assigned.is_none() {
                allowed.score = add_scores(-score.value(), allowed.score);
                pending_terms.add(node, -score.value());
                continue;
            }
            let actual =
                self.placement.colocation_value(self.cluster, self.status, node, &attribute, dependent);
            if same_value(actual, value.as_deref()) {
                if score < Score::INFINITY {
                    allowed.score = add_scores(score.value(), allowed.score);
                    pending_terms.add(node, score.value());
                }
            } else if score == Score::INFINITY {
                allowed.score = Score::MINUS_INFINITY.value();
                pending_terms.add(node, allowed.score);
            }
        }
        if score.is_infinite() || self.status.any_available(&nodes) {
            self.placement.resource_mut(dependent).allowed = nodes;
            let id =
                self.placement.ledger.is_enabled().then(|| self.placement.colocation(colocation).id.clone());
            self.placement.record_pending(dependent, pending_terms, || Cause::Colocation {
                id: id.unwrap_or_default(),
                with: primary,
            });
        }
    }

    /// Bans a dependent from all but the listed nodes, and adds the listed scores.
    pub(super) fn restrict_to_nodes(
        &mut self,
        dependent: ResourceId,
        nodes: &[(NodeId, i32)],
        colocation: ColocationId,
    ) {
        let mut pending_terms = self.placement.ledger.pending_terms();
        let mut wanted: Vec<Option<i32>> = vec![None; self.cluster.nodes.len()];
        for &(node, score) in nodes {
            if let Some(slot) = wanted.get_mut(node.index()) {
                // The last entry for a node wins.
                *slot = Some(score);
            }
        }
        let table = &mut self.placement.resource_mut(dependent).allowed;
        for (index, (allowed, wanted)) in table.iter_mut().zip(wanted).enumerate() {
            let Some(allowed) = allowed else { continue };
            allowed.score = match wanted {
                Some(score) => add_scores(allowed.score, score),
                None => Score::MINUS_INFINITY.value(),
            };
            pending_terms.add(NodeId::new(index), wanted.unwrap_or(Score::MINUS_INFINITY.value()));
        }
        let constraint =
            self.placement.ledger.is_enabled().then(|| self.placement.colocation(colocation).clone());
        self.placement.record_pending(dependent, pending_terms, || {
            constraint.map_or(Cause::Unknown, |constraint| Cause::Colocation {
                id: constraint.id,
                with: constraint.primary,
            })
        });
    }
}
