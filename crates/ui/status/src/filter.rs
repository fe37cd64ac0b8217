// SPDX-License-Identifier: GPL-2.0-or-later
//! Node and resource filters (`--node`, `--resource`), by name or tag.

use super::View;
use super::resources::printable_id;
use scheduler::{Cluster, ResourceId, Variant};
use std::collections::BTreeSet;

/// A filter by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum NameFilter {
    #[default]
    All,
    /// The selected names. Node names are case-insensitive and stored in lower case.
    These(BTreeSet<String>),
}

impl NameFilter {
    pub const ALL: NameFilter = NameFilter::All;

    /// Selects a node by name, or else by tag. `None` selects all.
    pub fn nodes(cluster: &Cluster, wanted: Option<&str>) -> NameFilter {
        let Some(wanted) = wanted.filter(|wanted| *wanted != "*") else { return NameFilter::All };
        if cluster.node_named(wanted).is_some() {
            return NameFilter::These(BTreeSet::from([wanted.to_ascii_lowercase()]));
        }
        let ids: BTreeSet<&str> = cluster.ids_tagged(wanted).into_iter().flatten().map(|id| &**id).collect();
        let nodes = cluster.nodes.iter().filter(|node| ids.contains(&*node.id));
        NameFilter::These(nodes.map(|node| node.name.to_ascii_lowercase()).collect())
    }

    /// Selects a resource or single instance by name, or else by tag. `None` selects all.
    pub fn resources(cluster: &Cluster, wanted: Option<&str>) -> NameFilter {
        let Some(wanted) = wanted.filter(|wanted| *wanted != "*") else { return NameFilter::All };
        if let Some(found) = named(cluster, wanted) {
            let found = cluster.resource(found);
            let id = if wanted.contains(':') { &found.id } else { printable_id(found) };
            return NameFilter::These(BTreeSet::from([id.to_owned()]));
        }
        let ids = cluster.ids_tagged(wanted).into_iter().flatten();
        let found = ids.filter_map(|id| named(cluster, id));
        NameFilter::These(found.map(|id| printable_id(cluster.resource(id)).to_owned()).collect())
    }

    /// Returns whether a name passes the filter.
    pub fn has(&self, name: &str) -> bool {
        match self {
            NameFilter::All => true,
            NameFilter::These(names) => names.contains(name),
        }
    }

    /// Returns whether a node name passes the filter, ignoring case.
    pub fn has_node(&self, name: &str) -> bool {
        match self {
            NameFilter::All => true,
            NameFilter::These(names) => names.contains(&name.to_ascii_lowercase()),
        }
    }

    /// Returns whether a resource's display name or instance ID passes the filter.
    fn names(&self, cluster: &Cluster, id: ResourceId) -> bool {
        let resource = cluster.resource(id);
        self.has(printable_id(resource)) || (resource.id.contains(':') && self.has(&resource.id))
    }
}

/// Finds a resource by ID, history ID or base name, parents first.
fn named(cluster: &Cluster, wanted: &str) -> Option<ResourceId> {
    if let Some(found) = cluster.resource_known_as(wanted) {
        return Some(found);
    }
    let fits = |id: &str| match id.rsplit_once(':') {
        Some((base, number)) => base == wanted && number.bytes().all(|b| b.is_ascii_digit()),
        None => id == wanted,
    };
    cluster.resources.iter().position(|resource| fits(&resource.id)).map(ResourceId::new)
}

impl View<'_> {
    /// Returns whether the resource itself is selected.
    pub(super) fn names(self, id: ResourceId) -> bool {
        self.resources.names(self.cluster, id)
    }

    /// Returns whether the resource or a descendant is selected, or with `within` an ancestor.
    pub(super) fn wants(self, id: ResourceId, within: bool) -> bool {
        if *self.resources == NameFilter::All {
            return true;
        }
        let cluster = self.cluster;
        let resource = cluster.resource(id);
        match resource.variant {
            Variant::Primitive => {
                let own = self.resources.has(printable_id(resource)) || self.resources.has(&resource.id);
                own || (within && resource.parent.is_some() && self.wants(outermost(cluster, id), false))
            }
            Variant::Group => {
                let top = cluster.resource(cluster.top_of(id));
                (within && self.resources.has(printable_id(top)))
                    || self.names(id)
                    || resource.children.iter().any(|&member| self.wants(member, false))
            }
            Variant::Clone => {
                let child = resource.children.first().and_then(|&child| cluster.resource(child).xml.id());
                self.resources.has(printable_id(resource))
                    || child.is_some_and(|child| self.resources.has(child))
                    || resource.children.iter().any(|&instance| self.wants(instance, false))
            }
            Variant::Bundle => {
                let parts = resource
                    .replicas
                    .iter()
                    .flat_map(|r| [r.ip, r.child, Some(r.container), r.remote].into_iter().flatten());
                self.resources.has(printable_id(resource))
                    || parts.into_iter().any(|id| self.wants(id, false))
            }
        }
    }

    /// Returns whether a resource is active on a selected node.
    pub(super) fn is_on_wanted_node(self, id: ResourceId) -> bool {
        let nodes = super::resources::active_on(self.cluster, id);
        nodes.into_iter().any(|node| self.nodes.has_node(&self.cluster.node(node).name))
    }
}

/// Returns the outermost parent, including bundles.
fn outermost(cluster: &Cluster, id: ResourceId) -> ResourceId {
    let mut id = id;
    while let Some(parent) = cluster.resource(id).parent {
        id = parent;
    }
    id
}
