// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use crate::{Cluster, NodeId, NodeKind, Replica, ResourceId, Variant};

impl Cluster {
    /// The outermost resource it is in; itself if it is in none. A bundle is not what is in it: what is in one has its
    /// outermost resource within.
    pub fn top_of(&self, mut id: ResourceId) -> ResourceId {
        while let Some(parent) = self.resource(id).parent
            && self.resource(parent).variant != Variant::Bundle
        {
            id = parent;
        }
        id
    }

    /// Whether `ancestor` is the group, clone or bundle that holds `id`, at any depth.
    pub(crate) fn is_inside(&self, mut id: ResourceId, ancestor: ResourceId) -> bool {
        while let Some(parent) = self.resource(id).parent {
            if parent == ancestor {
                return true;
            }
            id = parent;
        }
        false
    }

    pub(crate) fn is_group(&self, id: ResourceId) -> bool {
        self.resource(id).variant == Variant::Group
    }

    /// The member of an instance (or the instance itself) that is made from a configured resource.
    pub(crate) fn made_from(&self, id: ResourceId, configured: &str) -> Option<ResourceId> {
        let resource = self.resource(id);
        if *resource.id == *configured || resource.xml.id() == Some(configured) {
            return Some(id);
        }
        resource.children.iter().find_map(|&child| self.made_from(child, configured))
    }

    /// An instance, or the members of one that is a group.
    pub(crate) fn primitives_in(&self, instance: ResourceId) -> Vec<ResourceId> {
        let members = &self.resource(instance).children;
        if members.is_empty() { vec![instance] } else { members.clone() }
    }

    /// The containers of a bundle.
    pub(crate) fn containers(&self, bundle: ResourceId) -> Vec<ResourceId> {
        self.resource(bundle).replicas.iter().map(|replica| replica.container).collect()
    }

    /// The clone of what is in a bundle's containers.
    pub(crate) fn bundled_clone(&self, bundle: ResourceId) -> Option<ResourceId> {
        let children = &self.resource(bundle).children;
        children.last().copied().filter(|&child| self.resource(child).variant == Variant::Clone)
    }

    /// The replica that a resource (container, address, connection, instance) is of, with its bundle.
    fn replica_of(&self, id: ResourceId) -> Option<(ResourceId, &Replica)> {
        let number = self.resource(id).replica?;
        let mut bundle = id;
        while let Some(parent) = self.resource(bundle).parent {
            bundle = parent;
        }
        Some((bundle, self.resource(bundle).replicas.get(number)?))
    }

    /// What runs in a bundle's container.
    pub(crate) fn resource_in_container(&self, container: ResourceId) -> Option<ResourceId> {
        let (_, replica) = self.replica_of(container)?;
        replica.child.filter(|_| replica.container == container)
    }

    pub(crate) fn is_container(&self, id: ResourceId) -> bool {
        self.replica_of(id).is_some_and(|(_, replica)| replica.container == id)
    }

    /// Whether a node is made by a bundle.
    pub(crate) fn is_bundle_node(&self, node: NodeId) -> bool {
        let node = self.node(node);
        node.kind == NodeKind::Guest && node.connection.is_some_and(|id| self.is_bundled(id))
    }

    /// Whether a resource is in a bundle, or is one.
    pub(crate) fn is_bundled(&self, id: ResourceId) -> bool {
        let top = self.top_of(id);
        self.resource(top).variant == Variant::Bundle || self.resource(top).parent.is_some()
    }

    /// Whether a node is a guest, by its launcher: the resource it runs in.
    pub fn launcher_of(&self, node: NodeId) -> Option<ResourceId> {
        let node = self.node(node);
        let connection = node.connection.filter(|_| node.kind == NodeKind::Guest)?;
        self.resource(connection).launcher
    }

    /// The node a connection leads to.
    pub(crate) fn remote_node_of(&self, resource: ResourceId) -> Option<NodeId> {
        let name = &self.resource(resource).id;
        self.resource(resource).remote_connection.then(|| self.node_named(name)).flatten()
    }

    /// The connection to the guest that a resource makes, if it makes one.
    pub(crate) fn guest_connection_of(&self, id: ResourceId) -> Option<ResourceId> {
        let launched = self.resource(id).launched.iter().copied();
        launched.into_iter().find(|&launched| self.resource(launched).remote_connection)
    }
}
