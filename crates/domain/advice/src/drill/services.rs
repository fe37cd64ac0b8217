// SPDX-License-Identifier: GPL-2.0-or-later
//! Where each service runs, before and after a fault.

use super::Basis;
use crate::health::primitives;
use model::status::base_name;
use model::{Role, Score};
use scheduler::{Cluster, ResourceId};
use std::collections::{BTreeMap, BTreeSet};

/// A primitive with all its instances, or the containers of a bundle. The promoted role is a service of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    pub name: String,
    pub is_promoted: bool,
    /// The top-level resource.
    pub root: String,
    pub from: BTreeSet<String>,
    /// Empty if it stays down.
    pub to: BTreeSet<String>,
    /// `None` unless it would start or be promoted.
    pub basis: Option<Basis>,
}

/// The top-level resource and the nodes of each service that runs, by its name and role.
pub(super) type Placement = BTreeMap<(String, bool), (String, BTreeSet<String>)>;

/// `None` for what serves only the cluster: fence devices, connections, and the addresses of containers.
pub(crate) fn name(cluster: &Cluster, id: ResourceId) -> Option<&str> {
    let resource = cluster.resource(id);
    let agent =
        resource.agent.as_ref().filter(|_| !resource.state.fence_device && !resource.state.removed)?;
    match resource.parent.map(|parent| cluster.resource(parent)).filter(|it| !it.replicas.is_empty()) {
        Some(bundle) => bundle.replicas.iter().any(|it| it.container == id).then_some(&*bundle.id),
        None if agent.provider.as_deref() == Some("pacemaker") && *agent.name == *"remote" => None,
        None => Some(base_name(&resource.id)),
    }
}

pub(super) fn placement(cluster: &Cluster) -> Placement {
    let mut placement = Placement::new();
    for (id, resource) in (0..).map(ResourceId::new).zip(&cluster.resources) {
        let Some(name) = name(cluster, id) else { continue };
        let nodes = resource.state.active_on.iter().map(|&node| cluster.node(node));
        for node in nodes.filter(|node| node.state.online && !node.state.unclean) {
            for is_promoted in BTreeSet::from([false, resource.state.role == Role::Promoted]) {
                let new = || (cluster.resource(cluster.root_of(id)).id.to_string(), BTreeSet::new());
                placement
                    .entry((name.to_owned(), is_promoted))
                    .or_insert_with(new)
                    .1
                    .insert(node.name.to_string());
            }
        }
    }
    placement
}

/// Counts the top-level resources that are services: those that run whole, with a promoted instance if they can have one, and all.
pub fn count(cluster: &Cluster) -> (usize, usize) {
    let placement = placement(cluster);
    let is_whole = |&root: &ResourceId| {
        let parts = primitives(cluster, root).into_iter();
        let keys = parts.filter_map(|id| Some((name(cluster, id)?.to_owned(), cluster.is_promotable(id))));
        keys.map(|key| placement.contains_key(&key)).min()
    };
    let all = Vec::from_iter(cluster.top.iter().filter_map(is_whole));
    (all.iter().filter(|&&it| it).count(), all.len())
}

/// Lists the services that have changed their nodes, or have started or been promoted again.
pub(super) fn affected(
    before: &Placement,
    after: &Placement,
    begun: &BTreeMap<(String, bool), Basis>,
) -> Vec<Service> {
    let service = |(key, (root, from)): (&(String, bool), &(String, BTreeSet<String>))| {
        let to = after.get(key).map(|(_, nodes)| nodes);
        (to != Some(from) || begun.contains_key(key)).then(|| Service {
            name: key.0.clone(),
            is_promoted: key.1,
            root: root.clone(),
            from: from.clone(),
            to: to.cloned().unwrap_or_default(),
            basis: begun.get(key).copied().filter(|_| to.is_some()),
        })
    };
    before.iter().filter_map(service).collect()
}

/// Returns the primitives of the resources that a top-level one is colocated with, directly or not.
pub(crate) fn primaries(cluster: &Cluster, root: ResourceId) -> Vec<ResourceId> {
    let (mut seen, mut open) = (BTreeSet::from([root]), vec![root]);
    while let Some(id) = open.pop() {
        let colocations = primitives(cluster, id)
            .into_iter()
            .chain([id])
            .flat_map(|it| cluster.colocations_as_dependent(it));
        let roots = colocations.filter(|it| it.score > Score::ZERO).map(|it| cluster.root_of(it.primary));
        open.extend(roots.filter(|&it| seen.insert(it)));
    }
    seen.into_iter().filter(|&id| id != root).flat_map(|id| primitives(cluster, id)).collect()
}
