// SPDX-License-Identifier: GPL-2.0-or-later
//! Propagates the required, runnable and migratable flags along relations (Pacemaker Explained, "Specifying the Order
//! in which Resources Should Start/Stop").

use super::Orderer;
use crate::action::{Flags, relation};
use crate::{ActionId, Loss, NodeId, Reason, RelationKind, ResourceId, Task, Variant};
use model::Role;
use std::ops::BitOrAssign;

/// The recursion limit for updates; deeper ones are deferred.
const UPDATE_DEPTH_MAX: usize = 200;

/// An update deferred by the recursion limit.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DeferredUpdate {
    /// Re-evaluate the action's predecessors.
    Update(ActionId),
    /// Block the action's colocation dependents.
    Block(ActionId),
}

/// The sides of an ordering that an update changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Change {
    pub first: bool,
    pub then: bool,
}

impl BitOrAssign for Change {
    fn bitor_assign(&mut self, other: Change) {
        self.first |= other.first;
        self.then |= other.then;
    }
}

/// The relation to apply, and the flags that it may change.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Filter {
    /// The flags of `first` as seen by this ordering.
    pub flags: Flags,
    /// Whether `optional` may change.
    pub optional: bool,
    /// Whether `runnable` may change.
    pub runnable: bool,
    /// A single property.
    pub kind: RelationKind,
}

impl Orderer<'_> {
    /// Applies all relations with an action's predecessors, and propagates any changes.
    pub(super) fn update_for_orderings(&mut self, then: ActionId) {
        if self.is_too_deep() {
            self.deferred.push(DeferredUpdate::Update(then));
            return;
        }
        self.update_depth += 1;
        self.update_once(then);
        self.update_depth -= 1;
        self.run_deferred();
    }

    pub(super) fn is_too_deep(&self) -> bool {
        self.update_depth >= UPDATE_DEPTH_MAX
    }

    /// Runs the deferred updates once the recursion has unwound.
    pub(super) fn run_deferred(&mut self) {
        if self.update_depth > 0 {
            return;
        }
        self.update_depth = 1;
        while let Some(next) = self.deferred.pop() {
            match next {
                DeferredUpdate::Update(action) => self.update_once(action),
                DeferredUpdate::Block(action) => self.block_dependents_once(action),
            }
        }
        self.update_depth = 0;
    }

    fn update_once(&mut self, then: ActionId) {
        let mut change = Change::default();
        let before = self.actions[then].flags();
        let counts = self.actions[then].required_before > 0;
        if counts {
            let action = &mut self.actions[then];
            action.runnable_before = 0;
            action.runnable = false;
        }
        let (revision, mut unsettled) = (self.revision(), self.unsettled_relations(then));
        let mut previous = self.actions[then].before.len();
        // After the first change, all remaining relations count.
        while let Some(index) = unsettled
            .as_mut()
            .filter(|_| self.revision() == revision)
            .map_or(previous.checked_sub(1), Vec::pop)
        {
            previous = index;
            change.first = false;
            let Some(first) = self.update_relation(then, index, &mut change) else { continue };
            if change.first {
                for index in (0..self.actions[first].after.len()).rev() {
                    let next = self.actions[first].after[index].action;
                    self.update_for_orderings(next);
                }
                self.update_for_orderings(first);
            }
        }
        if self.revision() == revision {
            self.settle(then);
        }
        if counts {
            change.then = self.actions[then].flags() != before;
        }
        if change.then {
            if before.runnable && !self.actions[then].runnable {
                self.block_colocation_dependents(then);
            }
            self.update_for_orderings(then);
            for index in (0..self.actions[then].after.len()).rev() {
                let next = self.actions[then].after[index].action;
                self.update_for_orderings(next);
            }
        }
    }

    /// Applies one relation. Returns the effective `first` action; `None` if the relation was disabled.
    fn update_relation(&mut self, then: ActionId, index: usize, change: &mut Change) -> Option<ActionId> {
        let relation = self.actions[then].before[index];
        let mut first = relation.action;
        let (first_resource, then_resource) = (self.actions[first].resource, self.actions[then].resource);
        let first_node = self.effective_node(first);
        let then_node = self.effective_node(then);
        if relation.flags.intersects(relation::IF_ON_SAME_NODE)
            && first_node.is_some()
            && then_node.is_some()
            && first_node != then_node
        {
            self.actions[then].before[index].flags = relation::NONE;
            return None;
        }
        if let Some(resource) = first_resource
            && relation.flags.intersects(relation::THEN_CANCELS_FIRST)
            && !self.actions[then].optional
        {
            self.actions[first].optional = true;
            if self.actions[first].task == Task::ReloadAgent {
                self.status.resource_mut(resource).reload = false;
            }
        }
        if let (Some(a), Some(b)) = (first_resource, then_resource)
            && a != b
            && !self.cluster.is_inside(b, a)
        {
            first = self.finished_action(first, a);
        }
        if first == relation.action {
            let first_flags = self.flags_for_ordering(first, then_node);
            let then_flags = self.flags_for_ordering(then, first_node);
            *change |= self.apply_relation(first, then, index, first_flags, then_flags);
        } else if self.actions.order_actions(first, then, relation.flags) {
            // The new relation was appended, so `index` remains valid.
            change.then = true;
            self.actions[then].before[index].flags = relation::NONE;
        }
        Some(first)
    }

    /// Returns an action's node; for a group's start, the group's assigned node.
    fn effective_node(&mut self, id: ActionId) -> Option<NodeId> {
        let action = &self.actions[id];
        match action.resource {
            Some(resource)
                if action.task == Task::Start
                    && self.cluster.resource(resource).variant == Variant::Group =>
            {
                self.group_node(resource)
            }
            _ => action.node,
        }
    }

    /// Returns an action's flags relative to the other side's node. A clone's action is required only if it is on
    /// that node, but runnable if it is on any.
    fn flags_for_ordering(&mut self, id: ActionId, node: Option<NodeId>) -> Flags {
        let flags = self.action_flags(id, None);
        let clone =
            self.actions[id].resource.is_some_and(|id| self.cluster.resource(id).variant == Variant::Clone);
        if node.is_none() || !clone {
            return flags;
        }
        let there = self.action_flags(id, node);
        Flags { runnable: there.runnable || flags.runnable, ..there }
    }

    /// Maps a collective's action to its completion, such as `running` for `start`, or to the confirmed
    /// post-notification.
    fn finished_action(&self, id: ActionId, resource: ResourceId) -> ActionId {
        let variant = self.cluster.resource(resource).variant;
        if variant < Variant::Group || self.actions[id].key.contains("notify") {
            return id;
        }
        let finished = match &self.actions[id].task {
            Task::Stop | Task::Stopped => &Task::Stopped,
            Task::Start | Task::Running => &Task::Running,
            Task::Promote | Task::Promoted => &Task::Promoted,
            Task::Demote | Task::Demoted => &Task::Demoted,
            _ => return id,
        };
        let notifies = variant == Variant::Clone || self.cluster.is_bundled(resource);
        let kind =
            if self.cluster.resource(resource).notify && notifies { "_confirmed-post_notify_" } else { "_" };
        let key = format!("{}{kind}{finished}_0", self.cluster.resource(resource).id);
        let of_key = |action: &&ActionId| *self.actions[**action].key == *key;
        self.actions.resource(resource).actions.iter().rev().find(of_key).copied().unwrap_or(id)
    }

    fn apply_relation(
        &mut self,
        first: ActionId,
        then: ActionId,
        index: usize,
        first_flags: Flags,
        then_flags: Flags,
    ) -> Change {
        let mut change = Change::default();
        let mut node = self.actions[then].node;
        if self.actions[then].before[index].flags.intersects(relation::FIRST_IMPLIES_SAME_NODE_THEN) {
            let entry = &mut self.actions[then].before[index];
            entry.flags.remove(relation::FIRST_IMPLIES_SAME_NODE_THEN);
            entry.flags |= relation::FIRST_IMPLIES_THEN;
            node = self.actions[first].node;
        }
        let kinds = self.actions[then].before[index].flags;
        let both = Filter { flags: first_flags, optional: true, runnable: true, kind: relation::NONE };
        let optional = Filter { runnable: false, ..both };
        let runnable = Filter { optional: false, ..both };
        let steps = [
            (relation::FIRST_IMPLIES_THEN, optional),
            (relation::INTERMEDIATE_STOP, both),
            (relation::THEN_IMPLIES_FIRST, optional),
            (relation::PROMOTED_THEN_IMPLIES_FIRST, optional),
            (relation::MIN_RUNNABLE, runnable),
            (relation::NESTED_REMOTE_PROBE, runnable),
            (relation::UNRUNNABLE_FIRST_BLOCKS, runnable),
            (relation::UNMIGRATABLE_THEN_BLOCKS, optional),
            (relation::FIRST_ELSE_THEN, optional),
            (relation::ORDERED, runnable),
            (relation::ASYMMETRIC, runnable),
        ];
        for (kind, filter) in steps {
            if !kinds.intersects(kind) {
                continue;
            }
            let mut kind = kind;
            if kind == relation::NESTED_REMOTE_PROBE {
                if self.actions[then].resource.is_none() || self.is_stopping(first, first_flags) {
                    self.actions[then].before[index].flags = relation::NONE;
                    continue;
                }
                kind = relation::UNRUNNABLE_FIRST_BLOCKS;
            }
            let updated = if kind == relation::THEN_IMPLIES_FIRST {
                self.actions[first].resource
            } else {
                self.actions[then].resource
            };
            change |= match updated {
                Some(resource) => {
                    self.update_by_variant(resource, first, then, node, &Filter { kind, ..filter })
                }
                None => self.update_without_resource(first, then, kind, first_flags),
            };
        }
        self.keep_in_graph(first, then, kinds, first_flags, then_flags);
        let forces =
            relation::FIRST_IMPLIES_THEN | relation::THEN_IMPLIES_FIRST | relation::INTERMEDIATE_STOP;
        let action = &self.actions[first];
        if kinds.intersects(forces)
            && !action.runnable
            && action.task == Task::Stop
            && action
                .resource
                .is_some_and(|id| !self.status.resource(id).managed && self.status.resource(id).blocked)
            && self.actions[then].runnable
        {
            self.actions[then].runnable = false;
            change.then = true;
        }
        change
    }

    /// Returns whether an active resource's start is unrunnable, which means that it is stopping.
    fn is_stopping(&self, start: ActionId, flags: Flags) -> bool {
        let active = |id: ResourceId| !self.status.resource(id).active_on.is_empty();
        !flags.runnable && self.actions[start].resource.is_some_and(active)
    }

    /// Applies a relation to a fencing, shutdown or gate action.
    fn update_without_resource(
        &mut self,
        first: ActionId,
        then: ActionId,
        kind: RelationKind,
        first_flags: Flags,
    ) -> Change {
        let mut change = Change::default();
        match kind {
            relation::FIRST_IMPLIES_THEN if !first_flags.optional && self.actions[then].optional => {
                self.actions[then].optional = false;
                change.then = true;
            }
            relation::THEN_IMPLIES_FIRST if !first_flags.optional && self.actions[first].runnable => {
                self.actions[first].runnable = false;
                change.first = true;
            }
            relation::MIN_RUNNABLE if first_flags.runnable => {
                let action = &mut self.actions[then];
                action.runnable_before += 1;
                if action.runnable_before >= action.required_before && !action.runnable {
                    action.runnable = true;
                    change.then = true;
                }
            }
            relation::UNRUNNABLE_FIRST_BLOCKS if !first_flags.runnable && self.actions[then].runnable => {
                self.actions[then].runnable = false;
                change.then = true;
            }
            _ => {}
        }
        change
    }

    fn keep_in_graph(
        &mut self,
        first: ActionId,
        then: ActionId,
        kinds: RelationKind,
        first_flags: Flags,
        then_flags: Flags,
    ) {
        if kinds.intersects(relation::FIRST_IMPLIES_THEN_GRAPHED)
            && self.actions[first].runnable
            && !first_flags.optional
            && !self.actions[then].always_in_graph
        {
            self.actions[then].always_in_graph = true;
        }
        if kinds.intersects(relation::THEN_IMPLIES_FIRST_GRAPHED)
            && !then_flags.optional
            && !self.actions[first].always_in_graph
        {
            self.actions[first].always_in_graph = true;
        }
    }

    pub(super) fn update_by_variant(
        &mut self,
        resource: ResourceId,
        first: ActionId,
        then: ActionId,
        node: Option<NodeId>,
        filter: &Filter,
    ) -> Change {
        if self.cluster.resource(resource).variant >= Variant::Clone {
            return self.update_ordered_instances(first, then, node, filter);
        }
        let mut change = self.update_ordered(first, then, filter);
        // These change no action, and a clone's start has one for the probe of each member.
        let is_inert = filter.kind == relation::ORDERED
            || filter.kind == relation::UNRUNNABLE_FIRST_BLOCKS && filter.flags.runnable;
        if self.cluster.resource(resource).variant == Variant::Group
            && !is_inert
            && let Some(group) = self.actions[then].resource
        {
            change |= self.update_group_members(first, then, group, node, filter);
        }
        change
    }

    /// Clears a flag of an action, and records `because` as the reason.
    fn clear_flag(&mut self, id: ActionId, loss: Loss, because: ActionId) {
        let flags = self.actions[id].flags();
        match loss {
            Loss::Optional if flags.optional => self.actions[id].optional = false,
            Loss::Runnable if flags.runnable => self.actions[id].runnable = false,
            Loss::Migratable if flags.migratable => self.actions[id].migratable = false,
            _ => return,
        }
        let cause = &self.actions[because];
        if cause.resource == self.actions[id].resource {
            return;
        }
        let reason = Reason::Ordering {
            loss,
            resource: cause.resource.map(|resource| self.cluster.resource(resource).id.clone()),
            task: cause.task.clone(),
        };
        self.actions[id].set_reason(Some(reason), false);
    }

    /// Applies one relation property to two actions.
    pub(super) fn update_ordered(&mut self, first: ActionId, then: ActionId, filter: &Filter) -> Change {
        let first_before = (self.actions[first].flags(), self.actions[first].always_in_graph);
        let then_before = (self.actions[then].flags(), self.actions[then].always_in_graph);
        let (was_first, was_then) = (first_before.0, then_before.0);
        let flags = filter.flags;
        match filter.kind {
            relation::ASYMMETRIC => self.apply_asymmetric(first, then),
            relation::THEN_IMPLIES_FIRST if !was_then.optional => {
                if filter.optional && !flags.optional && was_first.optional {
                    self.clear_flag(first, Loss::Optional, then);
                }
                if flags.migratable && !self.actions[then].migratable {
                    self.clear_flag(first, Loss::Migratable, then);
                }
            }
            relation::PROMOTED_THEN_IMPLIES_FIRST => self.apply_promoted(first, then, filter),
            relation::UNMIGRATABLE_THEN_BLOCKS if filter.optional => {
                if !(was_then.migratable && was_then.runnable) {
                    self.clear_flag(first, Loss::Runnable, then);
                }
                if !was_then.optional {
                    self.clear_flag(first, Loss::Optional, then);
                }
            }
            relation::FIRST_ELSE_THEN if filter.optional && !was_first.runnable => {
                self.clear_flag(then, Loss::Migratable, first);
                self.actions[then].pseudo = false;
            }
            relation::UNRUNNABLE_FIRST_BLOCKS if filter.runnable && was_then.runnable && !flags.runnable => {
                self.clear_flag(then, Loss::Runnable, first);
                self.clear_flag(then, Loss::Migratable, first);
            }
            relation::FIRST_IMPLIES_THEN
                if filter.optional && was_then.optional && !flags.optional && !was_first.migratable =>
            {
                self.clear_flag(then, Loss::Optional, first);
            }
            relation::INTERMEDIATE_STOP => self.apply_restart(first, then, filter),
            _ => {}
        }
        let mut change = Change::default();
        if then_before != (self.actions[then].flags(), self.actions[then].always_in_graph) {
            change.then = true;
            let parent = self.actions[then].resource.and_then(|id| self.cluster.resource(id).parent);
            if parent.is_some() {
                self.update_for_orderings(then);
            }
        }
        change.first = first_before != (self.actions[first].flags(), self.actions[first].always_in_graph);
        change
    }

    fn apply_asymmetric(&mut self, first: ActionId, then: ActionId) {
        let action = &self.actions[then];
        let Some(resource) = action.resource.filter(|_| !self.actions[first].runnable) else { return };
        if action.optional {
            let role = self.status.current_role(self.cluster, resource);
            let only_there =
                || action.node.is_some_and(|node| self.status.resource(resource).active_on == [node]);
            match &action.task {
                Task::Stop if role == Role::Stopped => return,
                Task::Start if role >= Role::Started && only_there() => return,
                _ => {}
            }
        }
        self.clear_flag(then, Loss::Optional, first);
        self.clear_flag(then, Loss::Runnable, first);
    }

    fn apply_promoted(&mut self, first: ActionId, then: ActionId, filter: &Filter) {
        let action = &self.actions[then];
        let promoted = action.resource.is_some_and(|id| self.status.resource(id).role == Role::Promoted);
        if promoted && filter.optional && !action.optional {
            self.clear_flag(first, Loss::Optional, then);
            if self.actions[first].migratable && !self.actions[then].migratable {
                self.clear_flag(first, Loss::Migratable, then);
            }
        }
    }

    /// Requires the stop of a restart if the start is required or unrunnable.
    fn apply_restart(&mut self, first: ActionId, then: ActionId, filter: &Filter) {
        let (first_action, then_action) = (&self.actions[first], &self.actions[then]);
        let required = filter.optional && !then_action.optional;
        let unrunnable = filter.runnable
            && !then_action.runnable
            && then_action.resource.is_some_and(|id| self.status.resource(id).managed)
            && first_action.resource == then_action.resource;
        if !required && !unrunnable {
            return;
        }
        if first_action.runnable {
            self.clear_flag(first, Loss::Optional, then);
        }
        if !self.actions[then].optional {
            self.clear_flag(first, Loss::Optional, then);
        }
        if !self.actions[then].migratable {
            self.clear_flag(first, Loss::Migratable, then);
        }
        if !self.actions[first].optional && !self.actions[first].runnable {
            self.clear_flag(then, Loss::Runnable, first);
        }
    }
}
