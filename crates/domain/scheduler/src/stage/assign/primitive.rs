// SPDX-License-Identifier: GPL-2.0-or-later
//! Assigns a primitive: applies its colocations and role, selects the best node, and records the result.

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::{Cause, ChoiceBy, MetaKey, NodeId, NodeKind, QuorumPolicy, ResourceId, Task, Variant};
use model::{Role, Score};

impl Assigner<'_> {
    pub(super) fn assign_primitive(
        &mut self,
        id: ResourceId,
        prefer: Option<NodeId>,
        stop_if_fail: bool,
    ) -> Option<NodeId> {
        if let Some(parent) = self.cluster.resource(id).parent
            && !self.placement.resource(parent).assigning
        {
            self.assign(parent, prefer, stop_if_fail);
        }
        let entry = self.placement.resource(id);
        if !entry.unassigned {
            return entry.assigned;
        }
        if entry.assigning {
            return None;
        }
        self.placement.resource_mut(id).assigning = true;
        self.apply_colocations(id);
        self.limit_by_role(id);
        self.record_scores(id, "pcmk__primitive_assign");
        if self.cluster.options.fencing_enabled && !self.cluster.have_fencing {
            self.status.resource_mut(id).managed = false;
        }
        if !self.status.resource(id).managed {
            let state = self.status.resource_mut(id);
            state.next_role = state.role;
            let node = self.status.current_node(self.cluster, id);
            self.placement.record_choice(self.status, id, ChoiceBy::Unmanaged, &[]);
            self.assign_to(id, node, true, stop_if_fail);
        } else if self.cluster.options.stop_all {
            self.placement.record_choice(self.status, id, ChoiceBy::StopAll, &[]);
            self.assign_to(id, None, true, stop_if_fail);
        } else {
            self.assign_best_node(id, prefer, stop_if_fail);
        }
        self.chains.forget(id);
        self.placement.resource_mut(id).assigning = false;
        if let Some(node) = self.cluster.remote_node_of(id) {
            self.update_remote_node(id, node);
        }
        self.placement.resource(id).assigned
    }

    /// Applies mandatory colocations, then optional ones.
    fn apply_colocations(&mut self, id: ResourceId) {
        let this_with = self.placement.this_with_colocations(self.cluster, self.status, id);
        let with_this = self.placement.with_this_colocations(self.cluster, self.status, id);
        for mandatory in [true, false] {
            for &colocation in &this_with {
                if self.placement.colocation(colocation).score.is_infinite() == mandatory {
                    self.apply_this_with(colocation, id);
                    self.chains.forget(id);
                }
            }
            for &colocation in &with_this {
                if self.placement.colocation(colocation).score.is_infinite() == mandatory {
                    self.add_dependent_scores(colocation, id);
                }
            }
        }
    }

    fn apply_this_with(&mut self, colocation: ColocationId, id: ResourceId) {
        let constraint = self.placement.colocation(colocation);
        let (primary, score) = (constraint.primary, constraint.score);
        let may_yield = constraint.dependent_role >= Role::Promoted
            || score < Score::ZERO && score > Score::MINUS_INFINITY;
        let before = may_yield
            .then(|| (self.placement.resource(id).allowed.clone(), self.placement.checkpoint_ledger([id])));
        if self.placement.resource(primary).unassigned {
            self.assign(primary, None, true);
        }
        self.apply_colocation(id, primary, colocation, true);
        // Drop the colocation rather than leave the resource without a node.
        if let Some((before, mark)) = before
            && !self.status.any_available(&self.placement.resource(id).allowed)
        {
            self.placement.resource_mut(id).allowed = before;
            self.placement.restore_ledger(&mark);
        }
    }

    fn limit_by_role(&mut self, id: ResourceId) {
        let state = self.status.resource(id);
        if state.next_role == Role::Stopped {
            let role = state.next_role;
            self.placement.add_location(self.cluster, self.status, id, None, Score::MINUS_INFINITY, || {
                Cause::Role { role }
            });
        } else if state.next_role > state.role
            && !self.cluster.quorate
            && self.cluster.options.quorum_policy == QuorumPolicy::Freeze
        {
            let state = self.status.resource_mut(id);
            state.next_role = state.role;
        }
    }

    fn assign_best_node(&mut self, id: ResourceId, prefer: Option<NodeId>, stop_if_fail: bool) {
        let most_free = self.ban_insufficient(id);
        let prefer = prefer.or(most_free);
        let current = self.status.current_node(self.cluster, id);
        let nodes = self.placement.sorted_allowed(self.cluster, self.status, id, current);
        let Some(&best) = nodes.first() else {
            self.placement.record_choice(self.status, id, ChoiceBy::Order, &nodes);
            self.assign_to(id, None, false, stop_if_fail);
            return;
        };
        let score = |node: NodeId| {
            let allowed = self.placement.resource(id).allowed.get(node.index());
            allowed.and_then(Option::as_ref).map_or(Score::MINUS_INFINITY.value(), |allowed| allowed.score)
        };
        let preferred = prefer.filter(|&node| {
            nodes.contains(&node)
                && score(node) >= score(best)
                && self.status.node(node).is_available()
                && score(node) >= 0
        });
        let mut chosen = preferred.unwrap_or(best);
        let mut by = if preferred.is_some() { ChoiceBy::Preferred } else { ChoiceBy::Order };
        let in_unique_clone = self.cluster.resource(id).parent.is_some_and(|parent| {
            self.cluster.resource(parent).variant == Variant::Clone && self.status.resource(parent).unique
        });
        if preferred.is_none() && !in_unique_clone && score(best) > 0 && self.status.node(best).is_available()
        {
            // On a tie, prefer the current node. Unique instances are exempt: those that could stay have already been
            // assigned, and the rest should spread out.
            let running = current.filter(|&node| {
                self.status.node(node).is_available() && self.status.node(node).score >= Score::ZERO
            });
            if let Some(running) = running {
                let equals = nodes.iter().skip(1).take_while(|&&node| score(node) == score(best));
                if equals.clone().any(|&node| node == running) {
                    chosen = running;
                    by = ChoiceBy::Stays;
                }
            }
        }
        self.placement.record_choice(self.status, id, by, &nodes);
        self.assign_to(id, Some(chosen), false, stop_if_fail);
    }

    /// Records a primitive's assignment to a node, or to none. Without `force`, an unusable node counts as none.
    fn assign_to(&mut self, id: ResourceId, node: Option<NodeId>, force: bool, stop_if_fail: bool) {
        let mut node = node;
        if let Some(wanted) = node.filter(|_| !force) {
            let allowed = self.placement.resource(id).allowed.get(wanted.index()).and_then(Option::as_ref);
            let negative = allowed.is_none_or(|allowed| allowed.score < 0);
            // Assume that a guest comes up.
            let guest = self.cluster.node(wanted).kind == NodeKind::Guest;
            if negative || !guest && !self.status.node(wanted).is_available() {
                if stop_if_fail {
                    self.status.resource_mut(id).next_role = Role::Stopped;
                }
                node = None;
            }
        }
        self.unassign(id);
        self.placement.resource_mut(id).unassigned = false;
        match node {
            Some(node) => {
                let own = self.status.node(node).score.value();
                let allowed = self.placement.resource(id).allowed.get(node.index()).and_then(Option::as_ref);
                // A forced assignment is no preference, so its score does not propagate.
                let score = allowed.filter(|_| !force).map_or(own, |allowed| allowed.score);
                let entry = self.placement.resource_mut(id);
                entry.assigned = Some(node);
                entry.assigned_score = score;
                self.placement.node_mut(node).resource_count += 1;
                self.take_capacity(id, node, 1);
                self.record_utilization_of(id, node);
            }
            None if stop_if_fail => self.stop_unplaced(id),
            None => {}
        }
    }

    /// Assigns a resource and its descendants regardless of scores. Returns whether anything changed.
    pub(crate) fn force_assign(&mut self, id: ResourceId, node: Option<NodeId>) -> bool {
        if self.cluster.resource(id).children.is_empty() {
            let changed = self.placement.resource(id).assigned != node;
            self.assign_to(id, node, true, true);
            return changed;
        }
        let children = self.placement.resource(id).children.clone();
        children.into_iter().fold(false, |changed, child| self.force_assign(child, node) | changed)
    }

    /// Reverts the assignment of a resource and its descendants.
    pub(super) fn unassign(&mut self, id: ResourceId) {
        self.placement.resource_mut(id).unassigned = true;
        for child in self.placement.resource(id).children.clone() {
            self.unassign(child);
        }
        if let Some(old) = self.placement.resource_mut(id).assigned.take() {
            let count = &mut self.placement.node_mut(old).resource_count;
            *count = count.saturating_sub(1);
            self.take_capacity(id, old, -1);
        }
    }

    /// Requires the stops of a resource that has no node, and makes its starts and monitors unrunnable.
    fn stop_unplaced(&mut self, id: ResourceId) {
        self.status.resource_mut(id).next_role = Role::Stopped;
        for index in 0..self.actions.resource(id).actions.len() {
            let action = self.actions.resource(id).actions[index];
            let action = &mut self.actions[action];
            match &action.task {
                Task::Stop => action.optional = false,
                Task::Start => action.runnable = false,
                _ => {
                    let recurring = action.meta(MetaKey::Interval).is_some_and(|interval| interval != "0");
                    if recurring && action.meta(MetaKey::OpTargetRc) != Some("7") {
                        action.runnable = false;
                    }
                }
            }
        }
    }

    /// Marks a remote or guest node online if its connection was assigned, and as shutting down otherwise.
    fn update_remote_node(&mut self, connection: ResourceId, node: NodeId) {
        let stopped = self.status.resource(connection).next_role == Role::Stopped;
        let placed = self.placement.resource(connection).assigned.is_some() && !stopped;
        let state = self.status.node_mut(node);
        if !placed {
            state.shutdown = true;
            return;
        }
        state.online |= !state.is_unreachable;
        if state.unseen {
            // No need to fence it yet: the connection will be tried.
            state.unclean = false;
        }
    }
}
