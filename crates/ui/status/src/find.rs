// SPDX-License-Identifier: GPL-2.0-or-later
//! Resource lookup by the names that users give.

use model::status::base_name;
use scheduler::{Cluster, Resource, ResourceId};

/// The names that match a resource in addition to its ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameMatch {
    /// The history ID.
    History,
    /// The history ID, or the base name of anonymous clone instances.
    Anonymous,
    /// The history ID, or the base name of any clone instances.
    Base,
}

/// Returns the first match, parents before children.
pub fn find(cluster: &Cluster, name: &str, naming: NameMatch) -> Option<ResourceId> {
    in_order(cluster).find(|&id| fits(cluster.resource(id), name, naming))
}

/// Returns all matches: one resource, or all instances of a cloned one.
pub fn find_all(cluster: &Cluster, name: &str) -> Vec<ResourceId> {
    in_order(cluster).filter(|&id| fits(cluster.resource(id), name, NameMatch::Base)).collect()
}

/// Finds a resource by its ID or history ID.
pub fn find_by_history(cluster: &Cluster, name: &str) -> Option<ResourceId> {
    find(cluster, name, NameMatch::History)
}

/// Iterates over all resources, parents before children.
pub fn in_order(cluster: &Cluster) -> impl Iterator<Item = ResourceId> {
    let mut waiting: Vec<ResourceId> = cluster.top.iter().rev().copied().collect();
    std::iter::from_fn(move || {
        let id = waiting.pop()?;
        waiting.extend(cluster.resource(id).children.iter().rev());
        Some(id)
    })
}

fn fits(resource: &Resource, name: &str, naming: NameMatch) -> bool {
    let by_base = match naming {
        NameMatch::History => false,
        NameMatch::Anonymous => !resource.state.unique,
        NameMatch::Base => true,
    };
    &*resource.id == name
        || resource.history_id.as_deref() == Some(name)
        || (by_base && base_name(&resource.id) == name)
}
