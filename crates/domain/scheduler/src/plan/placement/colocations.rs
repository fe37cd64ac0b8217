// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects the colocations that apply to a resource, including those of its group, clone or bundle.

use crate::parse::insert_sorted;
use crate::plan::{Placement, Status};
use crate::{Cluster, ResourceId, Variant};
use model::{Role, Score};
use std::cmp::{Ordering, Reverse};
use std::sync::Arc;

/// An index into `Placement::colocations`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ColocationId(pub(in crate::plan) u32);

impl ColocationId {
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// A colocation of a dependent resource with a primary.
#[derive(Clone, Debug)]
pub(crate) struct Colocation {
    /// The ID of the constraint or its resource set.
    pub id: Arc<str>,
    pub dependent: ResourceId,
    pub primary: ResourceId,
    /// Never zero.
    pub score: Score,
    /// The dependent's role that the colocation is limited to; `Unknown` means any.
    pub dependent_role: Role,
    /// The primary's role that the colocation is limited to; `Unknown` means any.
    pub primary_role: Role,
    /// The node attribute whose values must match.
    pub attribute: Arc<str>,
    /// The dependent's preferences affect the primary even while that is active.
    pub influence: bool,
    /// Configured rather than implicit.
    pub explicit: bool,
}

impl Placement {
    pub(crate) fn colocation(&self, id: ColocationId) -> &Colocation {
        &self.colocations[id.index()]
    }

    /// Returns the colocations in which a resource is the dependent, including inherited ones.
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

    /// Returns the colocations in which a resource is the primary, including inherited ones.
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

    /// Collects the colocations with `id` as primary that apply to `origin`.
    fn collect_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        match cluster.resource(id).variant {
            Variant::Primitive => self.primitive_with_this(cluster, status, id, origin, list),
            Variant::Group => self.group_with_this(cluster, status, id, origin, list),
            Variant::Clone => self.clone_with_this(cluster, status, id, origin, list),
            Variant::Bundle => self.bundle_with_this(cluster, status, id, origin, list),
        }
    }

    /// Collects the colocations with `id` as dependent that apply to `origin`.
    fn collect_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        match cluster.resource(id).variant {
            Variant::Primitive => self.primitive_this_with(cluster, status, id, origin, list),
            Variant::Group => self.group_this_with(cluster, status, id, origin, list),
            Variant::Clone => self.clone_this_with(cluster, status, id, origin, list),
            Variant::Bundle => self.bundle_this_with(cluster, status, id, origin, list),
        }
    }

    fn primitive_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(id);
        if id == origin {
            self.add_with_this_list(cluster, status, list, &self.resource(id).with_this);
            if let Some(parent) = resource.parent {
                self.collect_with_this(cluster, status, parent, origin, list);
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
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(id);
        if id == origin {
            self.add_this_with_list(cluster, status, list, &self.resource(id).this_with);
            if let Some(parent) = resource.parent {
                self.collect_this_with(cluster, status, parent, origin, list);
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
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(group);
        let is_last = resource.children.last() == Some(&origin);
        if resource.children.is_empty() || origin != group && !is_last {
            return;
        }
        self.add_with_this_list(cluster, status, list, &self.resource(group).with_this);
        if let Some(parent) = resource.parent {
            self.collect_with_this(cluster, status, parent, origin, list);
        }
        if !resource.colocated {
            return;
        }
        for &member in resource.children.iter().filter(|&&member| member != origin) {
            self.collect_with_this(cluster, status, member, origin, list);
        }
    }

    fn group_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        group: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        let resource = cluster.resource(group);
        let Some(&first) = resource.children.first() else { return };
        if origin == group || origin == first {
            self.add_this_with_list(cluster, status, list, &self.resource(group).this_with);
            if let Some(parent) = resource.parent {
                self.collect_this_with(cluster, status, parent, origin, list);
            }
            if resource.colocated {
                for &member in resource.children.iter().filter(|&&member| member != origin) {
                    self.collect_this_with(cluster, status, member, origin, list);
                }
            }
            return;
        }
        // A member after an unmanaged one must apply the group's mandatory colocations itself.
        let mut before = resource.children.iter().take_while(|&&member| member != origin);
        if !self.resource(group).this_with.is_empty()
            && before.any(|&member| !status.resource(member).managed)
        {
            for &colocation in &self.resource(group).this_with {
                if self.colocation(colocation).score == Score::INFINITY {
                    self.insert_this_with(cluster, status, list, colocation);
                }
            }
        }
    }

    /// A clone's colocations apply to all of its descendants.
    fn clone_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        clone: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        self.add_with_this_list(cluster, status, list, &self.resource(clone).with_this);
        if let Some(parent) = cluster.resource(clone).parent {
            self.collect_with_this(cluster, status, parent, origin, list);
        }
    }

    fn clone_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        clone: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        self.add_this_with_list(cluster, status, list, &self.resource(clone).this_with);
        if let Some(parent) = cluster.resource(clone).parent {
            self.collect_this_with(cluster, status, parent, origin, list);
        }
    }

    /// Returns whether a resource inherits its bundle's colocations. Containers always do; a promotable bundled clone
    /// does once roles are being chosen.
    fn shares_bundle_colocations(&self, cluster: &Cluster, bundle: ResourceId, origin: ResourceId) -> bool {
        if origin == bundle || cluster.is_container(origin) {
            return true;
        }
        let Some(clone) = cluster.bundled_clone(bundle) else { return false };
        if !cluster.resource(clone).promotable || cluster.top_of(origin) != clone {
            return false;
        }
        if origin == clone {
            self.resource(clone).promotion.is_sorted()
        } else {
            !self.resource(origin).unassigned
        }
    }

    fn bundle_with_this(
        &self,
        cluster: &Cluster,
        status: &Status,
        bundle: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        if self.shares_bundle_colocations(cluster, bundle, origin) {
            self.add_with_this_list(cluster, status, list, &self.resource(bundle).with_this);
        }
    }

    fn bundle_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        bundle: ResourceId,
        origin: ResourceId,
        list: &mut Vec<ColocationId>,
    ) {
        if self.shares_bundle_colocations(cluster, bundle, origin) {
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
        // Pacemaker inserts the first element repeatedly here, and matching its scores requires the same.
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

    /// Inserts into a list sorted by primary.
    fn insert_this_with(
        &self,
        cluster: &Cluster,
        status: &Status,
        list: &mut Vec<ColocationId>,
        id: ColocationId,
    ) {
        insert_sorted(list, id, |a, b| self.compare_primaries(cluster, status, *a, *b));
    }

    /// Inserts into a list sorted by dependent.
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
