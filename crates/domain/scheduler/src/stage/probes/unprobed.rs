// SPDX-License-Identifier: GPL-2.0-or-later
//! Guards resources that may be active on a remote or guest node although their history there was erased (rule L9 of
//! `docs/internals/protocol.md`).
//!
//! Only Systole's controller marks such entries, so inputs that Pacemaker wrote are unaffected.

use super::{Prober, Side};
use crate::action::relation;
use crate::{FenceReason, NodeId, ResourceId, Task};
use model::Role;

impl Prober<'_> {
    /// Keeps the unprobed resources of unreachable nodes from being started elsewhere. Needs the other probes
    /// scheduled.
    pub(super) fn guard_unprobed_resources(&mut self) {
        for node in self.cluster.node_ids() {
            let state = self.status.node(node);
            if state.unprobed.is_empty() || state.discovery_disabled {
                continue;
            }
            let resources = (0..self.cluster.resources.len()).map(ResourceId::new);
            let unprobed: Vec<ResourceId> = resources
                .filter(|&id| {
                    self.status.is_unprobed_on(self.cluster, id, node) && self.status.resource(id).managed
                })
                .collect();
            let (Some(&first), Some(connection)) = (unprobed.first(), self.cluster.node(node).connection)
            else {
                continue;
            };
            if let Some(launcher) = self.cluster.launcher_of(node) {
                let is_online = state.online;
                self.order_after_container(launcher, &unprobed);
                if !is_online {
                    self.block_until_connected(node, launcher, &unprobed);
                }
            } else if state.online || !self.cluster.options.fencing_enabled {
                continue;
            } else if self.status.resource(connection).managed {
                self.fence_unless_connected(node, connection, first);
            } else {
                // The node must not be fenced. These probes cannot run, and so they block the starts.
                for top in self.placement.top.clone() {
                    self.probe(top, node);
                }
            }
        }
    }

    /// A guest is not probed while its container seems stopped or is stopping. Pacemaker waits only for the
    /// container's probe on its assigned node, which need not be where it runs.
    fn order_after_container(&mut self, launcher: ResourceId, unprobed: &[ResourceId]) {
        for &id in unprobed {
            for (first, then) in &[
                (Task::Monitor, Task::Start),
                (Task::Monitor, Task::Promote),
                (Task::Stop, Task::Start),
                (Task::Stop, Task::Promote),
            ] {
                self.actions.order(
                    self.cluster,
                    self.status,
                    (launcher, first),
                    (id, then),
                    relation::ORDERED,
                );
            }
        }
    }

    /// Blocks the starts and promotions while a guest's container keeps running without a connection. The connection's
    /// start causes another transition.
    fn block_until_connected(&mut self, node: NodeId, launcher: ResourceId, unprobed: &[ResourceId]) {
        for &id in unprobed {
            if !self.is_guest_to_be_probed(node, launcher, id) {
                continue;
            }
            let probe = self.probe_action(id, node);
            self.actions[probe].runnable = false;
            // Blocking an action that has already been done would undo it.
            let state = self.status.resource(id);
            let open =
                [(Task::Start, state.active_on.is_empty()), (Task::Promote, state.role != Role::Promoted)];
            for (task, _) in open.iter().filter(|(_, is_open)| *is_open) {
                let (first, then) =
                    (Side::action(self.actions, probe), Side::operation(self.cluster, id, task));
                let flags = relation::ORDERED | relation::UNRUNNABLE_FIRST_BLOCKS;
                self.actions.add_ordering(self.cluster, self.status, first, then, flags);
            }
        }
    }

    /// Fences a node after its connection's probes. One that finds the connection active aborts the transition first.
    fn fence_unless_connected(&mut self, node: NodeId, connection: ResourceId, resource: ResourceId) {
        let reason = FenceReason::ThoughtActive(self.cluster.resource(resource).id.clone());
        self.factory().fence_node(node, reason, false);
        let fencing = self.factory().fence_action(node, None, true, None, false);
        for probe in self.actions.required_actions(connection, &[Task::Monitor]) {
            self.actions.order_actions(probe, fencing, relation::ORDERED);
        }
    }
}
