// SPDX-License-Identifier: GPL-2.0-or-later
//! Implicit constraints of a primitive: restarts, unfencing, launchers and utilization.

use super::ImplicitConstraints;
use crate::action::relation;
use crate::plan::actions::orderings::Side;
use crate::plan::colocate::ColocationSpec;
use crate::{ActionId, Cause, NodeId, ResourceId, Task};
use model::{Flaw, Role, Score, flaw};

/// The score that colocates a bundle's connection with its container.
const NESTED_SCORE: i64 = 10_000;

impl ImplicitConstraints<'_> {
    pub(super) fn add_primitive_constraints(&mut self, id: ResourceId) {
        let state = self.status.resource(id);
        if !state.managed {
            return;
        }
        let promoted =
            state.role > Role::Unpromoted || self.cluster.resource(self.cluster.top_of(id)).promotable;
        let unfence = !state.fence_device && self.cluster.unfencing && state.needs_unfencing;
        let restart = relation::ORDERED | relation::FIRST_IMPLIES_THEN | relation::INTERMEDIATE_STOP;
        if !flaw::has(Flaw::StartNotAfterStop) {
            self.order(id, &Task::Stop, id, &Task::Start, restart);
        }
        if promoted {
            self.order(id, &Task::Demote, id, &Task::Stop, relation::PROMOTED_THEN_IMPLIES_FIRST);
            self.order(id, &Task::Start, id, &Task::Promote, relation::UNRUNNABLE_FIRST_BLOCKS);
        }
        let forget = relation::IF_ON_SAME_NODE | relation::THEN_CANCELS_FIRST;
        self.order(id, &Task::LrmDelete, id, &Task::Monitor, forget);
        if unfence {
            for node in self.cluster.node_ids() {
                if self.placement.resource(id).allowed.get(node.index()).is_some_and(Option::is_some) {
                    self.order_restart_vs_unfencing(id, node);
                }
            }
        }
        self.order_after_load_stopped(id);
        if let Some(container) = self.cluster.resource(id).launcher {
            self.bind_to_container(id, container);
        }
        if self.cluster.resource(id).remote_connection || self.status.resource(id).fence_device {
            self.avoid_remote_nodes(id);
        }
    }

    /// Bans a connection, fence device or guest launcher from remote and guest nodes.
    fn avoid_remote_nodes(&mut self, id: ResourceId) {
        for node in self.cluster.node_ids() {
            let reached = self.cluster.node(node).connection.is_some();
            if let Some(Some(allowed)) = self.placement.resource_mut(id).allowed.get_mut(node.index())
                && reached
            {
                allowed.score = Score::MINUS_INFINITY.value();
                let cause = self.placement.ledger.cause(|| Cause::ClusterNodesOnly);
                self.placement.record_term(id, node, Score::MINUS_INFINITY.value(), cause);
            }
        }
    }

    /// Colocates and orders a resource with its launcher. If the launcher provides a guest node, confines the
    /// resource to that node instead.
    fn bind_to_container(&mut self, id: ResourceId, container: ResourceId) {
        let guest = if self.cluster.resource(id).remote_connection {
            if !self.cluster.resource(id).nested {
                self.avoid_remote_nodes(container);
            }
            // If the container's history was erased, its probe may make the connection's recovery unnecessary.
            self.order(container, &Task::Monitor, id, &Task::Stop, relation::ORDERED);
            None
        } else if self.cluster.resource(container).remote_connection {
            Some(container)
        } else {
            self.cluster.guest_connection_of(container)
        };
        if let Some(connection) = guest {
            for node in self.cluster.node_ids() {
                let elsewhere = self.cluster.node(node).connection != Some(connection);
                if let Some(Some(allowed)) = self.placement.resource_mut(id).allowed.get_mut(node.index())
                    && elsewhere
                {
                    allowed.score = Score::MINUS_INFINITY.value();
                    let cause = self.placement.ledger.cause(|| Cause::Container);
                    self.placement.record_term(id, node, Score::MINUS_INFINITY.value(), cause);
                }
            }
            return;
        }
        // Optional for a bundle's connection, because the container may be on a remote node.
        let score = if self.cluster.resource(id).nested { Score::new(NESTED_SCORE) } else { Score::INFINITY };
        let up = relation::FIRST_IMPLIES_THEN | relation::UNRUNNABLE_FIRST_BLOCKS;
        self.order(container, &Task::Start, id, &Task::Start, up);
        self.order(id, &Task::Stop, container, &Task::Stop, relation::THEN_IMPLIES_FIRST);
        let spec = ColocationSpec {
            id: "#resource-with-container",
            score,
            attribute: None,
            dependent_role: None,
            primary_role: None,
            influence: true,
            explicit: false,
        };
        self.colocations().add_colocation(id, container, &spec);
    }

    fn order_restart_vs_unfencing(&mut self, id: ResourceId, node: NodeId) {
        let unfence = self.factory().fence_action(node, Some("on"), true, None, false);
        let (stop, start) =
            (Side::operation(self.cluster, id, &Task::Stop), Side::operation(self.cluster, id, &Task::Start));
        let gate = Side::action(self.actions, unfence);
        self.actions.add_ordering(
            self.cluster,
            self.status,
            stop,
            gate.clone(),
            relation::ORDERED | relation::IF_ON_SAME_NODE,
        );
        let flags = relation::FIRST_IMPLIES_SAME_NODE_THEN | relation::IF_ON_SAME_NODE;
        self.actions.add_ordering(self.cluster, self.status, gate, start, flags);
    }

    /// Orders starts on a node after the stops that free its capacity.
    fn order_after_load_stopped(&mut self, id: ResourceId) {
        if !self.cluster.uses_utilization() || self.cluster.resource(id).utilization.is_empty() {
            return;
        }
        let flags = relation::IF_ON_SAME_NODE_OR_TARGET;
        for node in self.status.resource(id).active_on.clone() {
            let gate = self.load_stopped(node);
            let (first, then) =
                (Side::operation(self.cluster, id, &Task::Stop), Side::action(self.actions, gate));
            self.actions.add_ordering(self.cluster, self.status, first, then, flags);
        }
        for node in self.cluster.node_ids() {
            if self.placement.resource(id).allowed.get(node.index()).is_none_or(Option::is_none) {
                continue;
            }
            let gate = self.load_stopped(node);
            for task in &[Task::Start, Task::MigrateTo] {
                let (first, then) =
                    (Side::action(self.actions, gate), Side::operation(self.cluster, id, task));
                self.actions.add_ordering(self.cluster, self.status, first, then, flags);
            }
        }
    }

    fn load_stopped(&mut self, node: NodeId) -> ActionId {
        let gate = self.actions.pseudo_action(&format!("load_stopped_{}", self.cluster.node(node).name));
        let action = &mut self.actions[gate];
        if action.node.is_none() {
            action.node = Some(node);
            action.optional = false;
        }
        gate
    }
}
