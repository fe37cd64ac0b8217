// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use crate::notation::insert_sorted;
use crate::plan::{Placement, Status};
use crate::{Cluster, ResourceId, Variant};
use model::{Role, Score};
use std::cmp::{Ordering, Reverse};
use std::sync::Arc;

/// A colocation's place among all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ColocationId(pub(in crate::plan) u32);

impl ColocationId {
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// One resource with another.
#[derive(Clone, Debug)]
pub(crate) struct Colocation {
    /// The constraint's (or its set's) id.
    pub id: Arc<str>,
    /// The one that follows.
    pub dependent: ResourceId,
    /// The one that is followed.
    pub primary: ResourceId,
    /// How much; never zero.
    pub score: Score,
    /// Matters only in this role of the dependent, if not unknown.
    pub dependent_role: Role,
    /// Matters only in this role of the primary, if not unknown.
    pub primary_role: Role,
    /// Nodes are the same if this attribute is the same.
    pub attribute: Arc<str>,
    /// The dependent's wishes count for the primary even if that is active.
    pub influence: bool,
    /// Configured, not implied by a group.
    pub explicit: bool,
}

impl Placement {
    pub(crate) fn colocation(&self, id: ColocationId) -> &Colocation {
        &self.colocations[id.index()]
    }

    /// All colocations of a resource with others, its group's included.
    pub(crate) fn this_with_colocations(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
    ) -> Vec<ColocationId> {
        let mut list = Vec::new();
        self.collect_this_with(cluster, status, id, id, &mut list);
        list
    }

    /// All colocations of others with a resource, with its group included.
    pub(crate) fn with_this_colocations(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
    ) -> Vec<ColocationId> {
        let mut list = Vec::new();
        self.collect_with_this(cluster, status, id, id, &mut list);
        list
    }

    /// Colocations of others with a resource, as seen by `asker`.
    fn collect_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        match cluster.resource(id).variant {
            Variant::Primitive => self.primitive_with_this(cluster, status, id, asker, list),
            Variant::Group => self.group_with_this(cluster, status, id, asker, list),
            Variant::Clone => self.clone_with_this(cluster, status, id, asker, list),
            Variant::Bundle => self.bundle_with_this(cluster, status, id, asker, list),
        }
    }

    /// Colocations of a resource with others, as seen by `asker`.
    fn collect_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        match cluster.resource(id).variant {
            Variant::Primitive => self.primitive_this_with(cluster, status, id, asker, list),
            Variant::Group => self.group_this_with(cluster, status, id, asker, list),
            Variant::Clone => self.clone_this_with(cluster, status, id, asker, list),
            Variant::Bundle => self.bundle_this_with(cluster, status, id, asker, list),
        }
    }

    fn primitive_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(id);
        if id == asker {
            self.add_with_this_list(cluster, status, list, &self.resource(id).with_this);
            if let Some(parent) = resource.parent {
                self.collect_with_this(cluster, status, parent, asker, list);
            }
            return;
        }
        for &colocation in &self.resource(id).with_this {
            if self.colocation(colocation).explicit {
                self.insert_with_this(cluster, status, list, colocation);
            }
        }
    }

    fn primitive_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(id);
        if id == asker {
            self.add_this_with_list(cluster, status, list, &self.resource(id).this_with);
            if let Some(parent) = resource.parent {
                self.collect_this_with(cluster, status, parent, asker, list);
            }
            return;
        }
        for &colocation in &self.resource(id).this_with {
            if self.colocation(colocation).explicit {
                self.insert_this_with(cluster, status, list, colocation);
            }
        }
    }

    fn group_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        group: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(group);
        let is_last = resource.children.last() == Some(&asker);
        if resource.children.is_empty() || asker != group && !is_last {
            return;
        }
        self.add_with_this_list(cluster, status, list, &self.resource(group).with_this);
        if let Some(parent) = resource.parent {
            self.collect_with_this(cluster, status, parent, asker, list);
        }
        if !resource.colocated {
            return;
        }
        for &member in resource.children.iter().filter(|&&member| member != asker) {
            self.collect_with_this(cluster, status, member, asker, list);
        }
    }

    fn group_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        group: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(group);
        let Some(&first) = resource.children.first() else { return };
        if asker == group || asker == first {
            self.add_this_with_list(cluster, status, list, &self.resource(group).this_with);
            if let Some(parent) = resource.parent {
                self.collect_this_with(cluster, status, parent, asker, list);
            }
            if resource.colocated {
                for &member in resource.children.iter().filter(|&&member| member != asker) {
                    self.collect_this_with(cluster, status, member, asker, list);
                }
            }
            return;
        }
        // A member after one that cannot be moved has to see for itself that it fits the group's wishes.
        let before = resource.children.iter().take_while(|&&member| member != asker);
        if before.clone().any(|&member| !status.resource(member).managed) {
            for &colocation in &self.resource(group).this_with {
                if self.colocation(colocation).score == Score::INFINITY {
                    self.insert_this_with(cluster, status, list, colocation);
                }
            }
        }
    }

    /// A clone tells whoever asks all it knows.
    fn clone_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        clone: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        self.add_with_this_list(cluster, status, list, &self.resource(clone).with_this);
        if let Some(parent) = cluster.resource(clone).parent {
            self.collect_with_this(cluster, status, parent, asker, list);
        }
    }

    fn clone_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        clone: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        self.add_this_with_list(cluster, status, list, &self.resource(clone).this_with);
        if let Some(parent) = cluster.resource(clone).parent {
            self.collect_this_with(cluster, status, parent, asker, list);
        }
    }

    /// Whether a resource has its bundle's colocations: the containers always; what is in them, if it can be promoted,
    /// once roles are being chosen.
    fn shares_bundle_colocations(&self, cluster: &Cluster, bundle: ResourceId, asker: ResourceId) -> bool {
        if asker == bundle || cluster.is_container(asker) {
            return true;
        }
        let Some(clone) = cluster.bundled_clone(bundle) else { return false };
        if !cluster.resource(clone).promotable || cluster.top_of(asker) != clone {
            return false;
        }
        if asker == clone {
            self.resource(clone).promotion.is_sorted()
        } else {
            !self.resource(asker).unassigned
        }
    }

    fn bundle_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        bundle: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        if self.shares_bundle_colocations(cluster, bundle, asker) {
            self.add_with_this_list(cluster, status, list, &self.resource(bundle).with_this);
        }
    }

    fn bundle_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        bundle: ResourceId,
        asker: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        if self.shares_bundle_colocations(cluster, bundle, asker) {
            self.add_this_with_list(cluster, status, list, &self.resource(bundle).this_with);
        }
    }

    fn add_this_with_list(
        &self,
        cluster: &Cluster,
        status: &Status,
        list: &mut Vec<ColocationId>,
        addition: &[ColocationId],
    ) {
        if list.is_empty() {
            list.extend_from_slice(addition);
            return;
        }
        // The peers add the first one over and over here; who wants what they want has to do the same.
        for _ in addition {
            if let Some(&first) = addition.first() {
                self.insert_this_with(cluster, status, list, first);
            }
        }
    }

    fn add_with_this_list(
        &self,
        cluster: &Cluster,
        status: &Status,
        list: &mut Vec<ColocationId>,
        addition: &[ColocationId],
    ) {
        if list.is_empty() {
            list.extend_from_slice(addition);
            return;
        }
        for _ in addition {
            if let Some(&first) = addition.first() {
                self.insert_with_this(cluster, status, list, first);
            }
        }
    }

    /// Puts a colocation into a list of those of one dependent.
    fn insert_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        list: &mut Vec<ColocationId>,
        id: ColocationId,
    ) {
        insert_sorted(list, id, |a, b| self.compare_primaries(cluster, status, *a, *b));
    }

    /// Puts a colocation into a list of those with one primary.
    fn insert_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        list: &mut Vec<ColocationId>,
        id: ColocationId,
    ) {
        insert_sorted(list, id, |a, b| self.compare_dependents(cluster, status, *a, *b));
    }

    pub(crate) fn compare_primaries(
        &self,
        cluster: &Cluster,
        status: &Status,
        a: ColocationId,
        b: ColocationId,
    ) -> Ordering {
        self.compare_colocated(cluster, status, self.colocation(a).primary, self.colocation(b).primary)
    }

    pub(crate) fn compare_dependents(
        &self,
        cluster: &Cluster,
        status: &Status,
        a: ColocationId,
        b: ColocationId,
    ) -> Ordering {
        self.compare_colocated(cluster, status, self.colocation(a).dependent, self.colocation(b).dependent)
    }

    fn compare_colocated(
        &self,
        cluster: &Cluster,
        status: &Status,
        a: ResourceId,
        b: ResourceId,
    ) -> Ordering {
        let rank = |id: ResourceId| {
            let resource = cluster.resource(id);
            let promotable = resource.variant == Variant::Clone && resource.promotable;
            (Reverse(status.resource(id).priority), Reverse(resource.variant), Reverse(promotable))
        };
        rank(a).cmp(&rank(b)).then_with(|| cluster.resource(a).id.cmp(&cluster.resource(b).id))
    }
}
