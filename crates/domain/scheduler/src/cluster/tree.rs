// SPDX-License-Identifier: GPL-2.0-or-later
//! Navigation between resources: parents, bundle replicas, launchers and connections.

use crate::{Cluster, NodeId, NodeKind, Replica, Resource, ResourceId, Variant};

impl Cluster {
    /// Returns the outermost enclosing group or clone, or the resource itself. Does not ascend into a bundle.
    pub fn top_of(&self, mut id: ResourceId) -> ResourceId {
        while let Some(parent) = self.resource(id).parent
            && self.resource(parent).variant != Variant::Bundle
        {
            id = parent;
        }
        id
    }

    /// Returns the top-level resource that `id` belongs to, which may be a bundle.
    pub fn root_of(&self, mut id: ResourceId) -> ResourceId {
        while let Some(parent) = self.resource(id).parent {
            id = parent;
        }
        id
    }

    /// Returns the configured resources with this ID, or the instances of that primitive in a clone.
    pub fn instances_of<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a Resource> {
        self.resources
            .iter()
            .filter(move |it| !it.state.removed && (*it.id == *id || it.xml.id() == Some(id)))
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

    /// Finds the instance, or its member, that was created from the configured resource ID.
    pub(crate) fn made_from(&self, id: ResourceId, configured: &str) -> Option<ResourceId> {
        let resource = self.resource(id);
        if *resource.id == *configured || resource.xml.id() == Some(configured) {
            return Some(id);
        }
        // The members of a cloned group have its instance number. A search would take quadratic time for their histories.
        let number = resource.id.rsplit_once(':').filter(|_| resource.variant == Variant::Group);
        let member = number.and_then(|(_, number)| self.resource_named(&format!("{configured}:{number}")));
        member
            .filter(|&member| self.resource(member).parent == Some(id))
            .or_else(|| resource.children.iter().find_map(|&child| self.made_from(child, configured)))
    }

    /// Returns the members of a group instance, or else the instance itself.
    pub(crate) fn primitives_in(&self, instance: ResourceId) -> Vec<ResourceId> {
        let members = &self.resource(instance).children;
        if members.is_empty() { vec![instance] } else { members.clone() }
    }

    /// Returns all primitives of a primitive, group or clone.
    pub(crate) fn primitives_of(&self, id: ResourceId) -> Vec<ResourceId> {
        self.primitives_in(id).into_iter().flat_map(|instance| self.primitives_in(instance)).collect()
    }

    pub(crate) fn containers(&self, bundle: ResourceId) -> Vec<ResourceId> {
        self.resource(bundle).replicas.iter().map(|replica| replica.container).collect()
    }

    /// Returns the implicit clone of a bundle's primitive.
    pub(crate) fn bundled_clone(&self, bundle: ResourceId) -> Option<ResourceId> {
        let children = &self.resource(bundle).children;
        children.last().copied().filter(|&child| self.resource(child).variant == Variant::Clone)
    }

    /// Returns the bundle and replica of a container, IP address, connection or bundled instance.
    fn replica_of(&self, id: ResourceId) -> Option<(ResourceId, &Replica)> {
        let number = self.resource(id).replica?;
        let bundle = self.root_of(id);
        Some((bundle, self.resource(bundle).replicas.get(number)?))
    }

    /// Returns the instance that runs in a bundle's container.
    pub(crate) fn resource_in_container(&self, container: ResourceId) -> Option<ResourceId> {
        let (_, replica) = self.replica_of(container)?;
        replica.child.filter(|_| replica.container == container)
    }

    pub(crate) fn is_container(&self, id: ResourceId) -> bool {
        self.replica_of(id).is_some_and(|(_, replica)| replica.container == id)
    }

    pub(crate) fn is_bundle_node(&self, node: NodeId) -> bool {
        let node = self.node(node);
        node.kind == NodeKind::Guest && node.connection.is_some_and(|id| self.is_bundled(id))
    }

    /// Returns whether a resource is a bundle or part of one.
    pub(crate) fn is_bundled(&self, id: ResourceId) -> bool {
        let top = self.top_of(id);
        self.resource(top).variant == Variant::Bundle || self.resource(top).parent.is_some()
    }

    /// Returns the resource that a guest node runs in; `None` for other nodes.
    pub fn launcher_of(&self, node: NodeId) -> Option<ResourceId> {
        let node = self.node(node);
        let connection = node.connection.filter(|_| node.kind == NodeKind::Guest)?;
        self.resource(connection).launcher
    }

    /// Returns the node that a connection resource connects.
    pub(crate) fn remote_node_of(&self, resource: ResourceId) -> Option<NodeId> {
        let name = &self.resource(resource).id;
        self.resource(resource).remote_connection.then(|| self.node_named(name)).flatten()
    }

    /// Returns the connection to the guest node that a resource launches, if any.
    pub(crate) fn guest_connection_of(&self, id: ResourceId) -> Option<ResourceId> {
        let launched = self.resource(id).launched.iter().copied();
        launched.into_iter().find(|&launched| self.resource(launched).remote_connection)
    }
}
