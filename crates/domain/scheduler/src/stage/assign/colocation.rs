// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{add_scores, same_value};
use crate::{Cause, NodeId, ResourceId, Variant};
use model::{Role, Score};

/// What a colocation can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Nothing,
    /// Where the dependent may be.
    Location,
    /// How much the dependent should be promoted.
    Role,
}

impl Assigner<'_> {
    /// Applies a colocation to one of its two; says by how much the dependent's priority changed.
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
            // Instances have the colocations of the whole, which is never asked itself.
            (Variant::Clone | Variant::Bundle, true) => 0,
        }
    }

    /// The primary is placed: limits where the dependent may be.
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
        let terms = self.placement.colocation(colocation);
        if !preview && self.placement.resource(primary).unassigned {
            return Effect::Nothing;
        }
        let (dependent_is, primary) = (self.speaker_for_role(dependent), self.speaker_for_role(primary));
        let in_promotable =
            self.cluster.resource(dependent_is).parent.is_some_and(|id| self.cluster.resource(id).promotable);
        let placed = !self.placement.resource(dependent_is).unassigned;
        if terms.dependent_role >= Role::Unpromoted && in_promotable && placed {
            return Effect::Role;
        }
        if !preview && !self.placement.resource(dependent).unassigned {
            return Effect::Nothing;
        }
        let dependent = dependent_is;
        let fits =
            |role: Role, id: ResourceId| role == Role::Unknown || role == self.status.resource(id).next_role;
        if fits(terms.dependent_role, dependent) && fits(terms.primary_role, primary) {
            Effect::Location
        } else {
            Effect::Nothing
        }
    }

    /// Whether a colocation can say where the dependent may be, once both are placed.
    pub(super) fn may_affect(
        &self,
        dependent: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
    ) -> bool {
        self.effect(dependent, primary, colocation, true) == Effect::Location
    }

    /// The resource whose role counts: of a container, that of what runs in it.
    fn speaker_for_role(&self, id: ResourceId) -> ResourceId {
        self.cluster.resource_in_container(id).unwrap_or(id)
    }

    /// Both are placed: the dependent should be promoted, or should not.
    fn colocate_role(&mut self, dependent: ResourceId, primary: ResourceId, colocation: ColocationId) -> i32 {
        let terms = self.placement.colocation(colocation);
        let Some(node) = self.placement.resource(dependent).assigned else { return 0 };
        let primary_node = self.placement.resource(primary).assigned;
        if primary_node.is_some()
            && terms.primary_role != Role::Unknown
            && terms.primary_role != self.status.resource(self.speaker_for_role(primary)).next_role
        {
            return 0;
        }
        let value =
            self.placement.colocation_value(self.cluster, self.status, node, &terms.attribute, dependent);
        let primary_value = primary_node.and_then(|node| {
            self.placement.colocation_value(self.cluster, self.status, node, &terms.attribute, primary)
        });
        let score = terms.score.value();
        let delta = match (same_value(value, primary_value), terms.dependent_role) {
            (true, Role::Unpromoted) => -score,
            (true, _) => score,
            (false, Role::Promoted) if terms.score == Score::INFINITY => -score,
            (false, _) => return 0,
        };
        let state = self.status.resource_mut(dependent);
        state.priority = add_scores(delta, state.priority);
        delta
    }

    fn colocate_scores(&mut self, dependent: ResourceId, primary: ResourceId, colocation: ColocationId) {
        let terms = self.placement.colocation(colocation);
        let (score, attribute) = (terms.score, terms.attribute.clone());
        let assigned = self.placement.resource(primary).assigned;
        if assigned.is_none() && score < Score::ZERO {
            return;
        }
        let value = assigned
            .and_then(|node| {
                self.placement.colocation_value(self.cluster, self.status, node, &attribute, primary)
            })
            .map(str::to_owned);
        let mut sheet = self.placement.ledger.sheet();
        let mut nodes = self.placement.resource(dependent).allowed.clone();
        for (index, allowed) in nodes.iter_mut().enumerate() {
            let Some(allowed) = allowed else { continue };
            let node = NodeId::new(index);
            if assigned.is_none() {
                allowed.score = add_scores(-score.value(), allowed.score);
                sheet.add(node, -score.value());
                continue;
            }
            let actual =
                self.placement.colocation_value(self.cluster, self.status, node, &attribute, dependent);
            if same_value(actual, value.as_deref()) {
                if score < Score::INFINITY {
                    allowed.score = add_scores(score.value(), allowed.score);
                    sheet.add(node, score.value());
                }
            } else if score == Score::INFINITY {
                allowed.score = Score::MINUS_INFINITY.value();
                sheet.add(node, allowed.score);
            }
        }
        if score.is_infinite() || self.status.any_available(&nodes) {
            self.placement.resource_mut(dependent).allowed = nodes;
            let id =
                self.placement.ledger.is_kept().then(|| self.placement.colocation(colocation).id.clone());
            self.placement.account_sheet(dependent, sheet, || Cause::Colocation {
                id: id.unwrap_or_default(),
                with: primary,
            });
        }
    }

    /// Forbids a dependent all nodes but these, and adds to what it thinks of these.
    pub(super) fn keep_to_nodes(
        &mut self,
        dependent: ResourceId,
        nodes: &[(NodeId, i32)],
        colocation: ColocationId,
    ) {
        let mut sheet = self.placement.ledger.sheet();
        let mut wanted: Vec<Option<i32>> = vec![None; self.cluster.nodes.len()];
        for &(node, score) in nodes {
            if let Some(slot) = wanted.get_mut(node.index()) {
                // The last one named counts.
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
            sheet.add(NodeId::new(index), wanted.unwrap_or(Score::MINUS_INFINITY.value()));
        }
        let terms = self.placement.ledger.is_kept().then(|| self.placement.colocation(colocation).clone());
        self.placement.account_sheet(dependent, sheet, || {
            terms.map_or(Cause::Unknown, |terms| Cause::Colocation { id: terms.id, with: terms.primary })
        });
    }
}
