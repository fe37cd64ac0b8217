// SPDX-License-Identifier: GPL-2.0-or-later
//! Resources that may be active on a remote or guest node although their history there was erased (rule L9 of `docs/protocol.md`).
//!
//! Only Systole's controller marks such entries, so nothing here changes the transition for an input that Pacemaker wrote.

use crate::action::{ActionId, FenceReason, relation};
use crate::{Cluster, NodeId, ResourceId};

impl Cluster {
    /// Whether a primitive may be active on a node that has not probed it since its history was erased.
    pub(super) fn is_unprobed_on(&self, id: ResourceId, node: NodeId) -> bool {
        let (unprobed, resource) = (&self.node(node).state.unprobed, self.resource(id));
        // Instances of an anonymous clone share the entry without the instance number.
        let base_name = || resource.id.rsplit_once(':').map(|(base, _)| base);
        !unprobed.is_empty()
            && !resource.state.removed
            && (unprobed.contains(&resource.id) || base_name().is_some_and(|base| unprobed.contains(base)))
    }

    /// Keeps the unprobed resources of unreachable nodes from being started elsewhere. Needs the other probes scheduled.
    pub(super) fn guard_unprobed_resources(&mut self) {
        for node in self.node_ids() {
            let state = &self.node(node).state;
            if state.unprobed.is_empty() || state.discovery_disabled {
                continue;
            }
            let resources = (0..self.resources.len()).map(ResourceId::new);
            let unprobed: Vec<ResourceId> =
                resources.filter(|&id| self.is_unprobed_on(id, node) && self.state(id).managed).collect();
            let (Some(&first), Some(connection)) = (unprobed.first(), self.node(node).connection) else {
                continue;
            };
            if let Some(launcher) = self.launcher_of(node) {
                self.order_after_container(launcher, &unprobed);
            } else if state.online || !self.options.fencing_enabled {
                continue;
            } else if self.state(connection).managed {
                self.fence_unless_connected(node, connection, first);
            } else {
                // The node must not be fenced. These probes cannot run, and so they block the starts.
                for top in self.top.clone() {
                    self.probe(top, node);
                }
            }
        }
    }

    /// A guest is not probed while its container seems stopped or is stopping. Pacemaker waits only for the container's probe on
    /// its assigned node, which need not be where it runs.
    fn order_after_container(&mut self, launcher: ResourceId, unprobed: &[ResourceId]) {
        for &id in unprobed {
            for (first, then) in
                [("monitor", "start"), ("monitor", "promote"), ("stop", "start"), ("stop", "promote")]
            {
                self.order(launcher, first, id, then, relation::ORDERED);
            }
        }
    }

    /// Delays the implied fencing of a guest whose container only seems stopped, until the probes have confirmed that.
    pub(super) fn order_fencing_after_unprobed(&mut self, launcher: ResourceId, fencing: ActionId) {
        if self.node_ids().any(|node| self.is_unprobed_on(launcher, node)) {
            for probe in self.required_actions(launcher, &["monitor"]) {
                self.order_actions(probe, fencing, relation::ORDERED | relation::GUEST_ALLOWED);
            }
        }
    }

    /// Fences a node after its connection's probes. One that finds the connection active aborts the transition first.
    fn fence_unless_connected(&mut self, node: NodeId, connection: ResourceId, resource: ResourceId) {
        self.fence_node(node, FenceReason::ThoughtActive(self.resource(resource).id.clone()), false);
        let fencing = self.fence_action(node, None, true, None, false);
        for probe in self.required_actions(connection, &["monitor"]) {
            self.order_actions(probe, fencing, relation::ORDERED);
        }
    }
}
