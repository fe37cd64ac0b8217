// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the resources that look stopped only because their history was erased (rule L9 of `docs/internals/protocol.md`).

use super::{Cluster, Node, NodeId, NodeKind, Resource, ResourceId};

impl Cluster {
    /// Returns the primitives that are active on a node, or may have been when its history was erased.
    pub fn possibly_active_on(&self, node: NodeId) -> impl Iterator<Item = &Resource> {
        let node = self.node(node);
        let marked = self.resources.iter().filter(|resource| is_marked(resource, node));
        node.state.running.iter().map(|id| self.resource(*id)).chain(marked)
    }

    /// Returns the nodes on which a primitive may still be active, and that have not probed it since its history was erased.
    pub fn unprobed_on(&self, id: ResourceId) -> impl Iterator<Item = NodeId> {
        self.unprobed_nodes.iter().copied().filter(move |&node| is_marked(self.resource(id), self.node(node)))
    }

    /// Whether a node has marks, and is not known to have stopped since.
    pub(super) fn may_run_unprobed(&self, id: NodeId) -> bool {
        let node @ Node { state, .. } = self.node(id);
        if state.unprobed.is_empty() {
            return false;
        }
        match self.launcher_of(id).map(|container| self.resource(container)) {
            Some(container) => {
                !container.state.active_on.is_empty()
                    || self.nodes.iter().any(|host| is_marked(container, host))
            }
            // The fencing of a remote node erases its marks.
            None if node.kind != NodeKind::Cluster => true,
            None => state.online || state.pending || state.unclean || state.maintenance,
        }
    }
}

fn is_marked(resource: &Resource, node: &Node) -> bool {
    node.state.is_unprobed(&resource.id) && !resource.state.removed
}
