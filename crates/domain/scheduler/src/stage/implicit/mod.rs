// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds the orderings, colocations and bans that each resource's variant implies.

mod bundle;
mod clone;
mod group;
mod primitive;

use crate::action::factory::ActionFactory;
use crate::plan::colocate::ColocationBuilder;
use crate::plan::{ActionGraph, ConfigCache, Placement, Report, Status};
use crate::{Cluster, RelationKind, ResourceId, Task, Variant};

pub(crate) struct ImplicitConstraints<'a> {
    cluster: &'a Cluster,
    status: &'a mut Status,
    placement: &'a mut Placement,
    actions: &'a mut ActionGraph,
    cache: &'a mut ConfigCache,
    report: &'a mut Report,
}

impl<'a> ImplicitConstraints<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        status: &'a mut Status,
        placement: &'a mut Placement,
        actions: &'a mut ActionGraph,
        cache: &'a mut ConfigCache,
        report: &'a mut Report,
    ) -> Self {
        Self { cluster, status, placement, actions, cache, report }
    }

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

    fn factory(&mut self) -> ActionFactory<'_> {
        ActionFactory::new(self.cluster, self.status, self.placement, self.actions, self.cache, self.report)
    }

    fn colocations(&mut self) -> ColocationBuilder<'_> {
        ColocationBuilder::new(self.cluster, self.status, self.placement, self.actions, self.report)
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
