// SPDX-License-Identifier: GPL-2.0-or-later
//! Divides a cluster into parts whose resources cannot affect those of another part.

use crate::plan::actions::orderings::Side;
use crate::{ActionId, Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Member {
    /// Stands for the whole group, clone or bundle that it is in.
    Resource(ResourceId),
    Node(NodeId),
    /// The pseudo-action that `require-all=false` or `clone-min` puts between the sides of an ordering.
    Junction(ActionId),
}

/// Identifies a part, until the next [`Parts::join`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Part(Member);

/// Disjoint sets. A member that was never joined is a part by itself.
pub(super) struct Parts<'a> {
    cluster: &'a Cluster,
    parents: BTreeMap<Member, Member>,
    /// The number of members beyond the first. The smaller part goes under the larger, which keeps the paths short.
    sizes: BTreeMap<Part, usize>,
}

impl<'a> Parts<'a> {
    /// Joins the resources that are ordered or colocated, in any direction and with any score, that run in one another, or that
    /// compete for the nodes' capacity.
    pub fn of(cluster: &'a Cluster) -> Parts<'a> {
        let mut parts = Parts { cluster, parents: BTreeMap::new(), sizes: BTreeMap::new() };
        let member = |side: &Side| side.resource.map(Member::Resource).or(side.action.map(Member::Junction));
        for ordering in &cluster.initial.actions.orderings {
            if let (Some(first), Some(then)) = (member(&ordering.first), member(&ordering.then)) {
                parts.join(first, then);
            }
        }
        for colocation in &cluster.initial.placement.colocations {
            parts.join(Member::Resource(colocation.dependent), Member::Resource(colocation.primary));
        }
        let mut first_sized = None;
        for (index, resource) in cluster.resources.iter().enumerate() {
            let own = Member::Resource(ResourceId::new(index));
            if let Some(launcher) = resource.launcher {
                parts.join(own, Member::Resource(launcher));
            }
            if cluster.uses_utilization() && !resource.utilization.is_empty() {
                parts.join(own, *first_sized.get_or_insert(own));
            }
        }
        parts
    }

    pub fn join(&mut self, one: Member, other: Member) {
        let mut both = [self.part_of(one), self.part_of(other)];
        both.sort_by_key(|part| self.sizes.get(part).copied());
        let [smaller, larger] = both;
        if smaller != larger {
            self.parents.insert(smaller.0, larger.0);
            let added = self.sizes.remove(&smaller).unwrap_or(0) + 1;
            *self.sizes.entry(larger).or_default() += added;
        }
    }

    pub fn part_of(&self, mut member: Member) -> Part {
        if let Member::Resource(id) = &mut member {
            *id = self.cluster.root_of(*id);
        }
        while let Some(&parent) = self.parents.get(&member) {
            member = parent;
        }
        Part(member)
    }

    pub fn part_of_resource(&self, id: ResourceId) -> Part {
        self.part_of(Member::Resource(id))
    }
}
