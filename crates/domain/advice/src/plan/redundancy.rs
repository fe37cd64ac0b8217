// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the resources that a change leaves running, but with nothing to fail over to.

use crate::health::primitives;
use crate::replicas::{Fitness, replicas};
use crate::verdict::Bans;
use model::Role;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

/// Limits the resources that are named for one node.
const NAMES_SHOWN: usize = 5;

/// Compares the final states without and with a change.
pub(super) fn lost(before: &Cluster, after: &Cluster) -> Vec<String> {
    // The constraints of a restart or move end with it.
    if after
        .locations
        .iter()
        .any(|at| at.constraint.as_deref().unwrap_or(&at.id).starts_with(merge::HOLD_PREFIX))
    {
        return Vec::new();
    }
    let (old_bans, new_bans) = (Bans::of(before), Bans::of(after));
    let (mut lost, mut confined) = (Vec::new(), BTreeMap::<NodeId, Vec<&str>>::new());
    for &id in
        after.top.iter().filter(|&&id| after.is_active(id, false) && !after.resource(id).state.fence_device)
    {
        let name = &*after.resource(id).id;
        let Some(old) = before.resource_named(name) else { continue };
        if candidates(after, &new_bans, id) == 1 && candidates(before, &old_bans, old) > 1 {
            lost.push(format!("{name} would have no replica that could take over"));
        } else if let [only] = *two_hosts(after, &new_bans, id)
            && two_hosts(before, &old_bans, old).len() > 1
        {
            confined.entry(only).or_default().push(name);
        }
    }
    lost.extend(confined.into_iter().map(|(node, mut names)| {
        let more = if names.len() > NAMES_SHOWN {
            format!(" and {} more", names.len() - NAMES_SHOWN)
        } else {
            String::new()
        };
        names.truncate(NAMES_SHOWN);
        format!("{}{more} could run only on {}", names.join(", "), after.node(node).name)
    }));
    lost
}

/// Counts the instances that are promoted, or could be.
fn candidates(cluster: &Cluster, bans: &Bans<'_>, id: ResourceId) -> usize {
    let is_allowed = |node| bans.constraint(id, node, Role::Promoted).is_none();
    let all = replicas(cluster, id).into_iter();
    all.filter(|it| it.is_promoted || it.fitness == Fitness::Promotable && is_allowed(it.node)).count()
}

/// Returns up to two nodes that could run a top-level resource, by its own constraints and failures.
fn two_hosts(cluster: &Cluster, bans: &Bans<'_>, id: ResourceId) -> Vec<NodeId> {
    let parts = primitives(cluster, id);
    let is_host = |&node: &NodeId| {
        cluster.node(node).state.is_available()
            && crate::health::bundle_of(cluster, cluster.node(node)).is_none()
            && bans.is_intended(id, node)
            && !parts.iter().any(|&part| bans.has_reached_threshold(part, node))
    };
    (0..cluster.nodes.len()).map(NodeId::new).filter(is_host).take(2).collect()
}
