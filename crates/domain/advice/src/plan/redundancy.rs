// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the resources that a change leaves running, but with nothing to fail over to.

use crate::names::listed;
use crate::replicas::{Fitness, replicas};
use crate::verdict::Bans;
use model::Role;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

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
        } else if let [only] = *new_bans.two_hosts(id)
            && old_bans.two_hosts(old).len() > 1
        {
            confined.entry(only).or_default().push(name);
        }
    }
    let only_on = |(node, names): (NodeId, Vec<&str>)| {
        format!("{} could run only on {}", listed(names), after.node(node).name)
    };
    lost.extend(confined.into_iter().map(only_on));
    lost
}

/// Counts the instances that are promoted, or could be.
fn candidates(cluster: &Cluster, bans: &Bans<'_>, id: ResourceId) -> usize {
    let is_allowed = |node| bans.constraint(id, node, Role::Promoted).is_none();
    let all = replicas(cluster, id).into_iter();
    all.filter(|it| it.is_promoted || it.fitness == Fitness::Promotable && is_allowed(it.node)).count()
}
