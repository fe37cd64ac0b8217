// SPDX-License-Identifier: GPL-2.0-or-later
//! Orders actions on remote and guest nodes against their connections and launchers.

use crate::action::relation;
use crate::handler::handler;
use crate::plan::actions::orderings::Side;
use crate::plan::status::ConnectionState;
use crate::{ActionId, FenceReason, NodeId, NodeKind, RelationKind, ResourceId, Task};
use model::Role;

handler! {
    struct RemoteOrderer { cluster: &, status: &mut, placement: &, actions: &mut, cache: &mut, report: &mut }
    uses factory
}

impl RemoteOrderer<'_> {
    pub(super) fn order_remote_actions(&mut self) {
        if !self.cluster.nodes.iter().any(|node| node.kind != NodeKind::Cluster) {
            return;
        }
        for index in (0..self.actions.len()).rev() {
            self.order_remote_action(ActionId::new(index));
        }
    }

    fn order_remote_action(&mut self, id: ActionId) {
        let action = &self.actions[id];
        let Some(resource) = action.resource else { return };
        if self.cluster.resource(resource).remote_connection && action.task == Task::ClearFailcount {
            let (first, then) =
                (Side::action(self.actions, id), Side::operation(self.cluster, resource, &Task::Start));
            self.actions.add_ordering(self.cluster, self.status, first, then, relation::ORDERED);
            return;
        }
        let Some(node) = action.node.filter(|_| !action.pseudo) else { return };
        let Some(connection) = self.cluster.node(node).connection else { return };
        if action.task == Task::Start {
            self.keep_until_connected(resource, node, connection);
        }
        match self.cluster.resource(connection).launcher {
            Some(launcher) => self.order_guest_action(id, node, connection, launcher),
            None => self.order_remote_node_action(id, node, connection),
        }
    }

    /// Delays the stop of a resource that moves to a remote node until that node is connected.
    fn keep_until_connected(&mut self, resource: ResourceId, node: NodeId, connection: ResourceId) {
        for index in (0..self.actions.resource(resource).actions.len()).rev() {
            let stop = self.actions.resource(resource).actions[index];
            let action = &self.actions[stop];
            if action.node != Some(node) && action.node.is_some() && action.task == Task::Stop {
                let (first, then) = (
                    Side::operation(self.cluster, connection, &Task::Start),
                    Side::action(self.actions, stop),
                );
                self.actions.add_ordering(self.cluster, self.status, first, then, relation::ORDERED);
            }
        }
    }

    /// Orders an action after the start of a connection or container.
    fn order_after_start(&mut self, resource: ResourceId, action: ActionId, flags: RelationKind) {
        let (first, then) =
            (Side::operation(self.cluster, resource, &Task::Start), Side::action(self.actions, action));
        let flags = flags | relation::GUEST_ALLOWED | relation::UNRUNNABLE_FIRST_BLOCKS;
        self.actions.add_ordering(self.cluster, self.status, first, then, flags);
    }

    /// Orders an action before the stop of a connection.
    fn order_before_stop(&mut self, action: ActionId, resource: ResourceId, flags: RelationKind) {
        let (first, then) =
            (Side::action(self.actions, action), Side::operation(self.cluster, resource, &Task::Stop));
        self.actions.add_ordering(self.cluster, self.status, first, then, flags | relation::GUEST_ALLOWED);
    }

    fn order_remote_node_action(&mut self, id: ActionId, node: NodeId, connection: ResourceId) {
        let link = self.status.connection_state(self.cluster, self.placement, node, connection);
        let task = self.actions[id].task.clone();
        let recurs = !self.actions[id].interval.is_zero();
        match &task {
            Task::Start | Task::Promote => {
                let flags = if link == ConnectionState::Failed {
                    relation::FIRST_IMPLIES_THEN
                } else {
                    relation::NONE
                };
                self.order_after_start(connection, id, flags);
            }
            // Both halves of a migration are ordered like stops.
            Task::Stop | Task::MigrateTo | Task::MigrateFrom => match link {
                // The stop will be implied by the fencing.
                ConnectionState::Failed => {
                    self.factory().fence_node(node, FenceReason::ActiveUnreachable, false)
                }
                ConnectionState::Alive => {
                    self.order_before_stop(id, connection, relation::THEN_IMPLIES_FIRST)
                }
                _ if self.status.resource(connection).next_role == Role::Stopped => {
                    self.order_before_stop(id, connection, relation::THEN_IMPLIES_FIRST);
                }
                _ => self.order_after_start(connection, id, relation::NONE),
            },
            Task::Demote => {
                // Otherwise the stop that follows is ordered.
                if matches!(link, ConnectionState::Moving | ConnectionState::Unknown) {
                    self.order_after_start(connection, id, relation::NONE);
                }
            }
            _ if recurs => self.order_after_start(connection, id, relation::FIRST_IMPLIES_THEN),
            task => {
                if *task == Task::Monitor && link == ConnectionState::Failed {
                    self.factory().fence_node(node, FenceReason::UnknownUnreachable, false);
                }
                if link == ConnectionState::Stopped
                    && self.status.current_node(self.cluster, connection).is_some()
                {
                    // The connection is still active, so run the action before it stops.
                    self.order_before_stop(id, connection, relation::UNRUNNABLE_FIRST_BLOCKS);
                } else {
                    self.order_after_start(connection, id, relation::NONE);
                }
            }
        }
    }

    fn order_guest_action(
        &mut self,
        id: ActionId,
        node: NodeId,
        connection: ResourceId,
        launcher: ResourceId,
    ) {
        let failed = self.status.resource(launcher).failed;
        if failed {
            self.factory().fence_node(node, FenceReason::ContainerFailed, false);
        }
        let task = self.actions[id].task.clone();
        let recurs = !self.actions[id].interval.is_zero();
        match &task {
            Task::Start | Task::Promote => {
                self.order_after_start(launcher, id, relation::FIRST_IMPLIES_THEN);
                self.order_after_start(connection, id, relation::NONE);
            }
            Task::Stop | Task::Demote | Task::MigrateTo | Task::MigrateFrom => {
                // Recovering a failed container implies the stop.
                if !failed {
                    self.order_before_stop(id, connection, relation::NONE);
                }
            }
            Task::Monitor if recurs => self.order_after_start(connection, id, relation::FIRST_IMPLIES_THEN),
            _ if recurs => {}
            _ => self.order_after_start(connection, id, relation::NONE),
        }
    }
}
