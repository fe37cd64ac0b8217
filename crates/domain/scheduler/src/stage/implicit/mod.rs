// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds the orderings, colocations and bans that each resource's variant implies.

mod bundle;
mod clone;
mod group;
mod primitive;

use crate::handler::handler;
use crate::{RelationKind, ResourceId, Task, Variant};

handler! {
    struct ImplicitConstraints { cluster: &, status: &mut, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    uses factory, colocations
}

impl ImplicitConstraints<'_> {
    pub(super) fn add_all(&mut self) {
        for &resource in &self.cluster.top {
            self.add_internal_constraints(resource);
        }
    }

    fn add_internal_constraints(&mut self, id: ResourceId) {
        match self.cluster.resource(id).variant {
            Variant::Primitive => self.add_primitive_constraints(id),
            Variant::Group => self.add_group_constraints(id),
            Variant::Clone => self.add_clone_constraints(id),
            Variant::Bundle => self.add_bundle_constraints(id),
        }
    }

    fn order(
        &mut self,
        first: ResourceId,
        first_task: &Task,
        then: ResourceId,
        then_task: &Task,
        flags: RelationKind,
    ) {
        self.actions.order(self.cluster, self.status, (first, first_task), (then, then_task), flags);
    }
}
