// SPDX-License-Identifier: GPL-2.0-or-later
//! The order of clone and bundle instances, and the search for a compatible one.

use super::same_value;
use crate::cluster::NameMap;
use crate::plan::{Placement, Status};
use crate::{Cluster, NodeId, ResourceId, Variant};
use model::Role;

/// Criteria for a compatible instance.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InstanceFilter<'a> {
    /// The required role; `Unknown` means any.
    pub role: Role,
    /// Use the current role and node instead of the planned ones.
    pub current: bool,
    /// Compare nodes by this attribute instead of by identity.
    pub attribute: Option<&'a str>,
}

/// An instance's number: after a colon, or, in bundles, after a dash.
pub(crate) fn instance_number(id: &str) -> i64 {
    let digits = id.rsplit_once(':').or_else(|| id.rsplit_once('-')).map_or("", |(_, digits)| digits);
    digits.parse().unwrap_or(0)
}

impl Placement {
    /// A clone's instances, a bundle's containers, a group's members.
    pub(crate) fn instances(&self, cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
        match cluster.resource(id).variant {
            Variant::Bundle => cluster.containers(id),
            _ => self.resource(id).children.clone(),
        }
    }

    /// Returns an instance's node if the instance has the required role and is not blocked.
    pub(crate) fn place_to_match(
        &self,
        cluster: &Cluster,
        status: &Status,
        instance: ResourceId,
        fit: &InstanceFilter<'_>,
    ) -> Option<NodeId> {
        let role = if fit.current {
            status.current_role(cluster, instance)
        } else {
            status.next_role(cluster, instance)
        };
        if fit.role != Role::Unknown && fit.role != role
            || status.any_in(cluster, instance, |state| state.blocked)
        {
            return None;
        }
        self.location(cluster, status, instance, fit.current)
    }

    /// Finds the first instance on the node of `matched` or, if that has none, on its best allowed node.
    pub(crate) fn compatible_instance(
        &self,
        cluster: &Cluster,
        status: &Status,
        matched: ResourceId,
        collective: ResourceId,
        fit: &InstanceFilter<'_>,
    ) -> Option<ResourceId> {
        let places: Vec<(ResourceId, NodeId)> = self
            .instances(cluster, collective)
            .into_iter()
            .filter_map(|instance| Some((instance, self.place_to_match(cluster, status, instance, fit)?)))
            .collect();
        let matches = |&&(instance, place): &&(ResourceId, NodeId), node: NodeId| match fit.attribute {
            None => place == node,
            Some(attribute) => {
                let value = |node| self.colocation_value(cluster, status, node, attribute, instance);
                same_value(value(place), value(node))
            }
        };
        let on = |node: NodeId| places.iter().find(|pair| matches(pair, node)).map(|&(instance, _)| instance);
        if let Some(node) = self.location(cluster, status, matched, fit.current) {
            return on(node);
        }
        if places.is_empty() {
            return None;
        }
        self.sorted_allowed(cluster, status, matched, None).into_iter().find_map(on)
    }

    pub(crate) fn sort_by_number(&mut self, cluster: &Cluster, collective: ResourceId) {
        let mut children = std::mem::take(&mut self.resource_mut(collective).children);
        children.sort_by_key(|&child| instance_number(&cluster.resource(child).id));
        self.resource_mut(collective).children = children;
    }

    /// Maps each history ID to the primitives that it may belong to.
    pub(crate) fn history_owners(&self, cluster: &Cluster) -> NameMap<Vec<ResourceId>> {
        let mut owners: NameMap<Vec<ResourceId>> = NameMap::default();
        owners.reserve(cluster.resources.len());
        let mut open: Vec<ResourceId> = self.top.iter().rev().copied().collect();
        while let Some(id) = open.pop() {
            let resource = cluster.resource(id);
            open.extend(self.resource(id).children.iter().rev());
            if resource.variant == Variant::Primitive {
                owners.entry(resource.id.clone()).or_default().push(id);
                if let Some(history_id) = &resource.history_id {
                    owners.entry(history_id.clone()).or_default().push(id);
                }
            }
        }
        owners
    }
}
