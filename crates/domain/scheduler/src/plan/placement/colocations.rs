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
        Collector { cluster, status, placement: self, origin: id, side: Side::Dependent }.all()
    }

    /// Returns the colocations in which a resource is the primary, including inherited ones.
    pub(crate) fn with_this_colocations(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
    ) -> Vec<ColocationId> {
        Collector { cluster, status, placement: self, origin: id, side: Side::Primary }.all()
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

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Dependent,
    Primary,
}

/// Collects the colocations that have `origin` on one side, sorted by the other.
struct Collector<'a> {
    cluster: &'a Cluster,
    status: &'a Status,
    placement: &'a Placement,
    origin: ResourceId,
    side: Side,
}

impl Collector<'_> {
    fn all(&self) -> Vec<ColocationId> {
        let mut list = Vec::new();
        self.collect(self.origin, &mut list);
        list
    }

    /// Adds those colocations of a relative that apply to the origin.
    fn collect(&self, id: ResourceId, list: &mut Vec<ColocationId>) {
        let (resource, origin) = (self.cluster.resource(id), self.origin);
        let (own, end) = match self.side {
            Side::Dependent => (&self.placement.resource(id).this_with, resource.children.first()),
            Side::Primary => (&self.placement.resource(id).with_this, resource.children.last()),
        };
        let mut insert_where = |applies: fn(&Colocation) -> bool| {
            own.iter()
                .filter(|&&it| applies(self.placement.colocation(it)))
                .for_each(|&it| self.insert(list, it));
        };
        match resource.variant {
            Variant::Primitive if id != origin => return insert_where(|it| it.explicit),
            Variant::Group if end.is_none() => return,
            Variant::Group if id != origin && end != Some(&origin) => {
                // A member after an unmanaged one must apply the group's mandatory colocations itself.
                let mut before = resource.children.iter().take_while(|&&member| member != origin);
                if self.side == Side::Dependent
                    && !own.is_empty()
                    && before.any(|&it| !self.status.resource(it).managed)
                {
                    insert_where(|it| it.score == Score::INFINITY);
                }
                return;
            }
            Variant::Bundle if !self.placement.shares_bundle_colocations(self.cluster, id, origin) => return,
            _ if list.is_empty() => list.extend_from_slice(own),
            // Pacemaker inserts the first element repeatedly here, and matching its scores requires the same.
            _ => own.iter().for_each(|_| self.insert(list, own[0])),
        }
        if let Some(parent) = resource.parent {
            self.collect(parent, list);
        }
        if resource.variant == Variant::Group && resource.colocated {
            resource
                .children
                .iter()
                .filter(|&&member| member != origin)
                .for_each(|&member| self.collect(member, list));
        }
    }

    fn insert(&self, list: &mut Vec<ColocationId>, id: ColocationId) {
        insert_sorted(list, id, |&a, &b| match self.side {
            Side::Dependent => self.placement.compare_primaries(self.cluster, self.status, a, b),
            Side::Primary => self.placement.compare_dependents(self.cluster, self.status, a, b),
        });
    }
}
