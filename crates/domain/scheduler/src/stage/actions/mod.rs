// SPDX-License-Identifier: GPL-2.0-or-later
//! Creates the resource actions that lead from the current state to the placement.

mod collective;
mod migration;
mod primitive;
mod recurring;

use crate::action::relation;
use crate::handler::handler;
use crate::plan::actions::orderings::Side;
use crate::plan::failcount::FailCountScope;
use crate::{ActionId, RelationKind, ResourceId, Task, Variant};

handler! {
    struct ActionPlanner { cluster: &, status: &mut, placement: &, actions: &mut, cache: &mut, report: &mut }
    owns {
        /// The actions being created belong to a primitive's restart.
        restarting: bool = false,
    }
    uses factory, notifier
}

impl ActionPlanner<'_> {
    pub(super) fn create_all(&mut self) {
        self.clear_removed_fail_counts();
        for &resource in &self.placement.top {
            self.create_actions(resource);
        }
    }

    /// Creates the actions that take a resource from its current to its planned state.
    fn create_actions(&mut self, id: ResourceId) {
        match self.cluster.resource(id).variant {
            Variant::Primitive => self.create_primitive_actions(id),
            Variant::Group => self.create_group_actions(id),
            Variant::Clone => self.create_clone_actions(id),
            Variant::Bundle => self.create_bundle_actions(id),
        }
    }

    /// Clears the fail counts of removed resources.
    fn clear_removed_fail_counts(&mut self) {
        if !self.cluster.options.stop_removed {
            return;
        }
        for &resource in &self.placement.top {
            if !self.status.resource(resource).removed {
                continue;
            }
            for node in self.cluster.node_ids() {
                let online = self.status.node(node).online;
                if online
                    && self
                        .status
                        .fail_count(
                            self.cluster,
                            self.report,
                            resource,
                            node,
                            FailCountScope::Unexpired,
                            None,
                        )
                        .0
                        != 0
                {
                    let clear = self.factory().clear_fail_count(resource, node);
                    self.order_clear_before_stop(resource, clear);
                }
            }
        }
    }

    /// Orders a resource's clearing of fail counts before its stop.
    fn order_clear_before_stop(&mut self, resource: ResourceId, clear: ActionId) {
        let first = Side::action(self.actions, clear);
        let then = Side::operation(self.cluster, resource, &Task::Stop);
        self.actions.add_ordering(self.cluster, self.status, first, then, relation::ORDERED);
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
