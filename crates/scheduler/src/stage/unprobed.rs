// SPDX-License-Identifier: GPL-2.0-or-later
//! Resources that may be active on a remote or guest node although their history there was erased (rule L9 of `docs/protocol.md`).
//!
//! Only Systole's controller marks such entries, so nothing here changes the transition for an input that Pacemaker wrote.

use crate::action::{FenceReason, relation};
use crate::{Cluster, NodeId, NodeKind, ResourceId};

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

    /// Keeps the unprobed resources of unreachable remote nodes from being started elsewhere. Needs the other probes scheduled.
    ///
    /// A guest needs nothing of this: it is unreachable only while its container is stopped, or about to be.
    pub(super) fn guard_unprobed_resources(&mut self) {
        if !self.options.fencing_enabled {
            return;
        }
        for node in self.node_ids() {
            let known = self.node(node);
            let is_unreachable = known.kind == NodeKind::Remote && !known.state.online;
            if !is_unreachable || known.state.unprobed.is_empty() || known.state.discovery_disabled {
                continue;
            }
            let mut resources = (0..self.resources.len()).map(ResourceId::new);
            let unprobed = resources.find(|&id| self.is_unprobed_on(id, node) && self.state(id).managed);
            let (Some(resource), Some(connection)) = (unprobed, known.connection) else { continue };
            if self.state(connection).managed {
                self.fence_unless_connected(node, connection, resource);
            } else {
                // The node must not be fenced. These probes cannot run, and so they block the starts.
                for top in self.top.clone() {
                    self.probe(top, node);
                }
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
