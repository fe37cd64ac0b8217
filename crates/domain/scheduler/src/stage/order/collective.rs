// SPDX-License-Identifier: GPL-2.0-or-later
//! Applies orderings of groups, clones and bundles to their children, including interleaving.

use super::Orderer;
use super::propagate::{Change, Filter};
use crate::action::relation;
use crate::plan::placement::instances::InstanceFilter;
use crate::{ActionId, NodeId, ResourceId, Task, Variant};
use model::Role;

impl Orderer<'_> {
    /// Applies an ordering of a group's action to its members' actions with the same task.
    pub(super) fn update_group_members(
        &mut self,
        first: ActionId,
        then: ActionId,
        group: ResourceId,
        node: Option<NodeId>,
        filter: &Filter,
    ) -> Change {
        let mut change = Change::default();
        for &(member, action) in &*self.member_actions(group, then, node) {
            change |= self.update_by_variant(member, first, action, node, filter);
        }
        change
    }

    /// Applies an ordering to the action of a clone or bundle, and to its instances.
    pub(super) fn update_ordered_instances(
        &mut self,
        first: ActionId,
        then: ActionId,
        node: Option<NodeId>,
        filter: &Filter,
    ) -> Change {
        let Some(collective) = self.actions[then].resource else { return Change::default() };
        if self.can_interleave(first, then) {
            return self.update_interleaved(first, then, collective, node, filter);
        }
        let mut change = self.update_ordered(first, then, filter);
        let task = self.actions[then].task.clone();
        for instance in self.placement.instances(self.cluster, collective) {
            let Some(action) = self.actions.find_first_action(instance, &task, node) else { continue };
            if !self.action_flags(action, node).runnable {
                continue;
            }
            let updated = self.update_by_variant(instance, first, action, node, filter);
            if updated.then {
                for index in (0..self.actions[action].after.len()).rev() {
                    let next = self.actions[action].after[index].action;
                    self.update_for_orderings(next);
                }
            }
            change |= updated;
        }
        change
    }

    fn can_interleave(&self, first: ActionId, then: ActionId) -> bool {
        let (Some(first_of), Some(then_of)) = (self.actions[first].resource, self.actions[then].resource)
        else {
            return false;
        };
        let collective = |id: ResourceId| self.cluster.resource(id).variant >= Variant::Clone;
        if first_of == then_of || !collective(first_of) || !collective(then_of) {
            return false;
        }
        // The dependent's `interleave` setting decides.
        let key = &self.actions[then].key;
        let down = key.ends_with("_stop_0") || key.ends_with("_demote_0");
        self.cluster.resource(if down { first_of } else { then_of }).interleave
    }

    fn update_interleaved(
        &mut self,
        first: ActionId,
        then: ActionId,
        collective: ResourceId,
        node: Option<NodeId>,
        filter: &Filter,
    ) -> Change {
        let mut change = Change::default();
        let Some(first_of) = self.actions[first].resource else { return change };
        let first_task = self.actions.instance_task(self.cluster, first);
        let then_task = self.actions[then].task.clone();
        let key = self.actions[first].key.clone();
        let current = key.ends_with("_stopped_0") || key.ends_with("_demoted_0");
        let fit = InstanceFilter { role: Role::Unknown, current, attribute: None };
        for instance in self.placement.instances(self.cluster, collective) {
            let Some(partner) =
                self.placement.compatible_instance(self.cluster, self.status, instance, first_of, &fit)
            else {
                let needs = relation::UNRUNNABLE_FIRST_BLOCKS | relation::FIRST_IMPLIES_THEN;
                if !current && filter.kind.intersects(needs) {
                    // The instance has no partner on its node, so it cannot be active.
                    change.then |= self.unassign(instance);
                }
                continue;
            };
            let Some(first_action) = self.instance_action(first, partner, &first_task, node, true) else {
                continue;
            };
            let Some(then_action) = self.instance_action(then, instance, &then_task, node, false) else {
                continue;
            };
            if self.actions.order_actions(first_action, then_action, filter.kind) {
                change |= Change { first: true, then: true };
            }
            let flags = self.action_flags(first_action, node);
            let filter = Filter { flags, ..*filter };
            change |= self.update_by_variant(instance, first_action, then_action, node, &filter);
        }
        change
    }

    /// Finds the instance action that a collective's ordering refers to. In a bundle, other resources wait for the
    /// bundled service, whereas it is the container that waits for others.
    fn instance_action(
        &self,
        action: ActionId,
        instance: ResourceId,
        task: &Task,
        node: Option<NodeId>,
        is_first: bool,
    ) -> Option<ActionId> {
        let of_whole = &self.actions[action].task;
        let inner = match is_first {
            true => !matches!(of_whole, Task::Stop | Task::Stopped),
            false => matches!(of_whole, Task::Promote | Task::Promoted | Task::Demote | Task::Demoted),
        };
        match self.cluster.resource_in_container(instance).filter(|_| inner) {
            Some(contained) => self.actions.find_first_action(contained, task, None),
            None => self.actions.find_first_action(instance, task, node),
        }
    }
}
