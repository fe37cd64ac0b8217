// SPDX-License-Identifier: GPL-2.0-or-later
//! Computes node scores before assignment, from tickets, shutdown locks, location constraints, stickiness and fail
//! counts.

use crate::cluster::{LossPolicy, TicketConstraint};
use crate::handler::handler;
use crate::parse::{integer, whole_seconds};
use crate::{Cause, Discovery, FenceReason, Location, NodeId, ResourceId, Task, Variant};
use model::{Role, Score};

handler! {
    struct NodeScorer { cluster: &, status: &mut, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    uses factory
}

impl NodeScorer<'_> {
    /// Applies the loss policies of missing tickets. Not part of unpacking, because status displays omit their
    /// effects.
    pub(crate) fn apply_tickets(&mut self) {
        for &(resource, ref constraint) in &self.cluster.ticket_constraints {
            // Only the named resource is barred: a bundle's ticket does not affect the promotion of its instances.
            if constraint.role == Role::Promoted && (!constraint.granted || constraint.standby) {
                self.placement.resource_mut(resource).promotion_barred = true;
            }
            self.apply_ticket(resource, constraint);
        }
    }

    fn apply_ticket(&mut self, id: ResourceId, constraint: &TicketConstraint) {
        let cause = || Cause::Ticket { id: constraint.constraint.clone(), ticket: constraint.ticket.clone() };
        if constraint.granted && !constraint.standby {
            return;
        }
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for &child in &resource.children {
                self.apply_ticket(child, constraint);
            }
            return;
        }
        let state = self.status.resource(id);
        if constraint.granted || state.active_on.is_empty() {
            // Only an active resource may continue without its ticket.
            if constraint.role != Role::Promoted || constraint.policy == LossPolicy::Stop {
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    id,
                    None,
                    Score::MINUS_INFINITY,
                    cause,
                );
            }
            return;
        }
        let role_matches = constraint.role == Role::Unknown || constraint.role == state.role;
        match constraint.policy {
            LossPolicy::Stop => {
                self.placement.add_location(self.cluster, self.status, id, None, Score::MINUS_INFINITY, cause)
            }
            LossPolicy::Demote if constraint.role != Role::Promoted => {
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    id,
                    None,
                    Score::MINUS_INFINITY,
                    cause,
                );
            }
            LossPolicy::Fence if role_matches => {
                let nodes = state.active_on.clone();
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    id,
                    None,
                    Score::MINUS_INFINITY,
                    cause,
                );
                for node in nodes {
                    self.factory().fence_node(node, FenceReason::TicketLost, false);
                }
            }
            LossPolicy::Freeze if role_matches => {
                let state = self.status.resource_mut(id);
                state.managed = false;
                state.blocked = true;
            }
            LossPolicy::Demote | LossPolicy::Fence | LossPolicy::Freeze => {}
        }
    }

    pub(crate) fn apply_node_scores(&mut self) {
        if self.cluster.options.shutdown_lock {
            for &resource in &self.cluster.top {
                self.apply_shutdown_lock(resource);
            }
        }
        for location in self.cluster.locations.iter().rev() {
            self.apply_location(location.resource, location, false);
        }

        for &resource in &self.cluster.top {
            self.apply_stickiness(resource);
        }
        for node in self.cluster.node_ids() {
            let has_failures = self.cluster.has_failures(node);
            for &resource in &self.cluster.top {
                if has_failures {
                    self.apply_fail_count(resource, node);
                }
                self.apply_exclusive_discovery(resource, node);
            }
        }
    }

    /// Applies a location constraint to a resource and its descendants. `no_scores` applies only the discovery mode,
    /// because a colocated group's score counts once, on its first member.
    fn apply_location(&mut self, id: ResourceId, location: &Location, no_scores: bool) {
        if self.placement.apply_location_to(self.status, id, location, no_scores) {
            let cause = self.placement.ledger.cause(|| location.cause());
            for &(node, score) in &location.nodes {
                self.placement.record_term(id, node, if no_scores { 0 } else { score.value() }, cause);
            }
        }
        let resource = self.cluster.resource(id);
        match resource.variant {
            Variant::Primitive => return,
            Variant::Bundle => {
                for replica in &resource.replicas {
                    for part in std::iter::once(replica.container).chain(replica.ip) {
                        self.apply_location(part, location, no_scores);
                    }
                }
                if let Some(clone) = self.cluster.bundled_clone(id)
                    && matches!(location.role, Role::Promoted | Role::Unpromoted)
                {
                    self.apply_location(clone, location, no_scores);
                }
                return;
            }
            Variant::Clone => {
                for &instance in &resource.children {
                    self.apply_location(instance, location, no_scores);
                }
                return;
            }
            Variant::Group => {}
        }
        let colocated = resource.colocated;
        for (index, member) in resource.children.iter().copied().enumerate() {
            self.apply_location(member, location, no_scores || colocated && index > 0);
        }
    }

    fn apply_stickiness(&mut self, id: ResourceId) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for &child in &resource.children {
                self.apply_stickiness(child);
            }
            return;
        }
        let state = self.status.resource(id);
        let (&[node], true) = (state.active_on.as_slice(), state.managed && state.stickiness > Score::ZERO)
        else {
            return;
        };
        let known = self.placement.resource(id).allowed.get(node.index()).is_some_and(Option::is_some);
        if self.cluster.options.symmetric || known {
            let stickiness = state.stickiness;
            self.placement
                .add_location(self.cluster, self.status, id, Some(node), stickiness, || Cause::Stickiness);
        }
    }

    fn apply_fail_count(&mut self, id: ResourceId, node: NodeId) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for &child in &resource.children {
                self.apply_fail_count(child, node);
            }
            return;
        }
        // Failures that are about to be cleared do not count.
        if !self.actions.resource(id).actions.is_empty() {
            let clear = self.cluster.key(id, &Task::ClearFailcount);
            if !self.actions.find_actions_on(id, &clear, node).is_empty() {
                return;
            }
        }
        if let Some((banned, count)) = self.status.threshold_reached(self.cluster, self.report, id, node) {
            let threshold = self.status.resource(id).migration_threshold;
            let cause = || Cause::FailCount { of: id, count, threshold };
            self.placement.add_location(
                self.cluster,
                self.status,
                banned,
                Some(node),
                Score::MINUS_INFINITY,
                cause,
            );
        }
    }

    fn apply_exclusive_discovery(&mut self, id: ResourceId, node: NodeId) {
        let exclusive = self.placement.resource(id).exclusive_probes
            || self.placement.resource(self.cluster.top_of(id)).exclusive_probes;
        if !exclusive {
            return;
        }
        for &child in &self.cluster.resource(id).children {
            self.apply_exclusive_discovery(child, node);
        }
        if let Some(Some(allowed)) = self.placement.resource_mut(id).allowed.get_mut(node.index())
            && allowed.probe != Discovery::Exclusive
        {
            allowed.score = Score::MINUS_INFINITY.value();
            let cause = self.placement.ledger.cause(|| Cause::Discovery);
            self.placement.record_term(id, node, Score::MINUS_INFINITY.value(), cause);
        }
    }

    /// Locks a resource to the node it runs on while that node is shut down cleanly, or keeps such a lock.
    fn apply_shutdown_lock(&mut self, id: ResourceId) {
        if self.cluster.resource(id).variant == Variant::Group {
            for &child in &self.cluster.resource(id).children {
                self.apply_shutdown_lock(child);
            }
        }
        let state = self.status.resource(id);
        if !self.cluster.resource(id).children.is_empty()
            || state.fence_device
            || self.cluster.resource(id).remote_connection
        {
            return;
        }
        if let Some(node) = state.lock_node {
            if !state.active_on.is_empty() {
                self.factory().resource_action(id, &Task::LrmDelete, 0, Some(node), false);
                let state = self.status.resource_mut(id);
                state.lock_node = None;
                state.lock_time = 0;
            }
        } else if let &[node] = state.active_on.as_slice() {
            let node_state = self.status.node(node);
            if node_state.shutdown && !node_state.unclean {
                let since =
                    self.cluster.node(node).attributes.get("shutdown").and_then(|value| integer(value));
                let since = since.filter(|&since| since != 0).unwrap_or(self.cluster.now.secs);
                let state = self.status.resource_mut(id);
                state.lock_node = Some(node);
                state.lock_time = since;
            }
        }
        let Some(locked) = self.status.resource(id).lock_node else { return };
        if self.cluster.options.shutdown_lock_limit_ms > 0 {
            let limit_s = whole_seconds(self.cluster.options.shutdown_lock_limit_ms);
            self.report.recheck_at(
                self.cluster,
                self.status.resource(id).lock_time.saturating_add(limit_s).saturating_add(1),
            );
        }
        for node in self.cluster.node_ids().filter(|&node| node != locked) {
            self.placement.add_location(
                self.cluster,
                self.status,
                id,
                Some(node),
                Score::MINUS_INFINITY,
                || Cause::ShutdownLock { to: locked },
            );
        }
    }
}
