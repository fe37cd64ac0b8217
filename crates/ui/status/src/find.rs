// SPDX-License-Identifier: GPL-2.0-or-later
//! Which resource a name means.

use scheduler::{Cluster, Resource, ResourceId};

/// How a resource may be named besides by its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// By the id of its history.
    History,
    /// By that, or by what instances have in common that are all the same.
    Anonymous,
    /// By that, or by what any instances have in common.
    Base,
}

/// The first resource that a name fits, each one before what is in it.
pub fn find(cluster: &Cluster, name: &str, naming: Naming) -> Option<ResourceId> {
    in_order(cluster).find(|&id| fits(cluster.resource(id), name, naming))
}

/// All resources that a name fits: one, or the instances of what is configured under it.
pub fn find_all(cluster: &Cluster, name: &str) -> Vec<ResourceId> {
    in_order(cluster).filter(|&id| fits(cluster.resource(id), name, Naming::Base)).collect()
}

/// The resource of an id, or of the id of a history.
pub fn find_by_history(cluster: &Cluster, name: &str) -> Option<ResourceId> {
    find(cluster, name, Naming::History)
}

/// All resources, each one before what is in it.
pub fn in_order(cluster: &Cluster) -> impl Iterator<Item = ResourceId> {
    let mut waiting: Vec<ResourceId> = cluster.top.iter().rev().copied().collect();
    std::iter::from_fn(move || {
        let id = waiting.pop()?;
        waiting.extend(cluster.resource(id).children.iter().rev());
        Some(id)
    })
}

fn fits(resource: &Resource, name: &str, naming: Naming) -> bool {
    let by_base = match naming {
        Naming::History => false,
        Naming::Anonymous => !resource.state.unique,
        Naming::Base => true,
    };
    &*resource.id == name
        || resource.history_id.as_deref() == Some(name)
        || (by_base && base_name(&resource.id) == name)
}

/// An instance's id without its number.
pub fn base_name(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number)) if !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit()) => base,
        _ => id,
    }
}
