// SPDX-License-Identifier: GPL-2.0-or-later
//! The effective flags of actions, and the tests for inclusion in the transition graph.

use crate::action::{Flags, relation};
use crate::parse::parse_op_key;
use crate::plan::{ActionGraph, Placement, Status};
use crate::{Action, ActionId, Cluster, MetaKey, NodeId, RelationKind, ResourceId, Task, Variant};

/// Maps a collective's completion task to the task of its primitives, such as `running` to `start`.
fn member_task(task: &Task) -> &Task {
    match task {
        Task::Stopped => &Task::Stop,
        Task::Running => &Task::Start,
        Task::Demoted => &Task::Demote,
        Task::Promoted => &Task::Promote,
        other => other,
    }
}

impl ActionGraph {
    /// Returns an action's flags for ordering. Those of a collective's pseudo-action are derived from its children,
    /// and updated.
    pub(crate) fn action_flags(
        &mut self,
        cluster: &Cluster,
        placement: &Placement,
        id: ActionId,
        node: Option<NodeId>,
    ) -> Flags {
        let Some(resource) = self[id].resource else { return self[id].flags() };
        match cluster.resource(resource).variant {
            Variant::Primitive => self[id].flags(),
            Variant::Group => self.group_action_flags(cluster, placement, id, resource, node),
            Variant::Clone | Variant::Bundle => {
                // A bundle's role changes apply to the bundled clone, not to the containers.
                let inner = matches!(
                    self[id].task,
                    Task::Promote
                        | Task::Promoted
                        | Task::Demote
                        | Task::Demoted
                        | Task::Notify
                        | Task::Notified
                );
                let clone = cluster.bundled_clone(resource).filter(|_| inner);
                let instances = placement.instances(cluster, clone.unwrap_or(resource));
                self.collective_flags(cluster, placement, id, &instances, node)
            }
        }
    }

    /// Touches the action only if that is a change.
    fn require(&mut self, id: ActionId) {
        if self[id].optional {
            self[id].optional = false;
        }
    }

    /// Touches the action only if that is a change.
    fn block(&mut self, id: ActionId) {
        if self[id].runnable {
            self[id].runnable = false;
        }
    }

    /// Whether a change of `other` has outdated the flags that were derived for a group's action. A member's action
    /// only ever becomes required or unrunnable.
    pub(crate) fn outdates_group_flags(
        &self,
        cluster: &Cluster,
        other: ActionId,
        id: ActionId,
        flags: Flags,
    ) -> bool {
        let (other, action) = (&self[other], &self[id]);
        other.resource.is_some_and(|member| cluster.resource(member).parent == action.resource)
            && other.task == *member_task(&action.task)
            && (flags.optional && !other.optional
                || other.task != action.task && flags.runnable && !other.runnable)
    }

    fn group_action_flags(
        &mut self,
        cluster: &Cluster,
        placement: &Placement,
        id: ActionId,
        group: ResourceId,
        node: Option<NodeId>,
    ) -> Flags {
        let mut flags = Flags { optional: true, runnable: true, migratable: false, pseudo: true };
        let task = self[id].task.clone();
        let wanted = member_task(&task);
        for index in 0..cluster.resource(group).children.len() {
            let member = cluster.resource(group).children[index];
            let Some(action) = self.find_first_action(member, wanted, node) else {
                if !matches!(wanted, Task::Stop | Task::Demote) {
                    flags.runnable = false;
                }
                continue;
            };
            let member_flags = self.action_flags(cluster, placement, action, node);
            if flags.optional && !member_flags.optional {
                flags.optional = false;
                self.require(id);
            }
            if *wanted != task && flags.runnable && !member_flags.runnable {
                flags.runnable = false;
                self.block(id);
            }
        }
        flags
    }

    /// Derives the flags of a collective's action: required if any instance's is, and runnable if any instance's is.
    fn collective_flags(
        &mut self,
        cluster: &Cluster,
        placement: &Placement,
        id: ActionId,
        instances: &[ResourceId],
        node: Option<NodeId>,
    ) -> Flags {
        let mut flags = Flags { optional: true, runnable: true, migratable: false, pseudo: true };
        let task = self.instance_task(cluster, id);
        let mut any_runnable = false;
        for &instance in instances {
            // Only primitives have actions per node.
            let on = node.filter(|_| cluster.resource(instance).variant == Variant::Primitive);
            let Some(action) = self.find_first_action(instance, &task, on) else { continue };
            let of_instance = self.action_flags(cluster, placement, action, node);
            if flags.optional && !of_instance.optional {
                flags.optional = false;
                self.require(id);
            }
            any_runnable |= of_instance.runnable;
        }
        if !any_runnable {
            flags.runnable = false;
            if node.is_none() {
                self.block(id);
            }
        }
        flags
    }

    /// Returns the instances' task for a collective's action. A notification maps to the task that it reports.
    pub(crate) fn instance_task(&self, cluster: &Cluster, id: ActionId) -> Task {
        let action = &self[id];
        let task = match &action.task {
            Task::Notify | Task::Notified => {
                let about = parse_op_key(&action.key).and_then(|(_, task, _)| task.split_once("_notify_"));
                Task::from(about.map_or("", |(_, about)| about))
            }
            task => task.clone(),
        };
        let resource = action.resource.map(|id| cluster.resource(id));
        let child =
            resource.and_then(|resource| resource.children.first()).map(|&child| cluster.resource(child));
        if child.is_some_and(|child| child.variant == Variant::Primitive) {
            return member_task(&task).clone();
        }
        task
    }

    pub(crate) fn belongs_in_graph(&self, status: &Status, id: ActionId) -> bool {
        let action = &self[id];
        if !action.runnable || action.optional && !action.always_in_graph {
            return false;
        }
        if let Some(resource) = action.resource
            && !status.resource(resource).managed
            && action.task != Task::Monitor
            && action.meta(MetaKey::Interval).is_none_or(|interval| interval == "0")
        {
            return false;
        }
        true
    }

    /// Returns whether predecessor `at` becomes an input in the graph. Disables same-node orderings that do not
    /// apply.
    pub(crate) fn is_input_graphed(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        placement: &Placement,
        id: ActionId,
        at: usize,
    ) -> bool {
        let input = self[id].before[at];
        if input.graphed {
            return true;
        }
        let (action, first, flags) = (&self[id], &self[input.action], input.flags);
        let only_order =
            relation::THEN_IMPLIES_FIRST_GRAPHED | relation::FIRST_IMPLIES_THEN_GRAPHED | relation::ORDERED;
        let blocking = relation::MIN_RUNNABLE | relation::UNMIGRATABLE_THEN_BLOCKS;
        if flags == relation::NONE
            || !first.runnable && (only_order.contains(flags) || flags.intersects(blocking))
            || flags.intersects(relation::IF_FIRST_UNMIGRATABLE) && first.migratable
            || flags == relation::ORDERED && first.migratable && first.key.ends_with("_stop_0")
        {
            return false;
        }
        if matches!(flags, relation::IF_ON_SAME_NODE_OR_TARGET | relation::IF_REQUIRED_ON_SAME_NODE) {
            if !self.is_same_node_input(placement, action, first, flags) {
                self[id].before[at].flags = relation::NONE;
                return false;
            }
            return true;
        }
        let unmanaged_failure = first.resource.is_some_and(|resource| {
            let state = status.resource(resource);
            first.resource != action.resource && state.failed && !state.managed
        });
        let clone = action.resource.is_some_and(|id| cluster.resource(id).variant == Variant::Clone);
        if unmanaged_failure && first.key.ends_with("_stop_0") && clone {
            return false;
        }
        !first.optional
            || first.always_in_graph
            || first.in_graph
            || self.belongs_in_graph(status, input.action)
    }

    fn is_same_node_input(
        &self,
        placement: &Placement,
        action: &Action,
        first: &Action,
        flags: RelationKind,
    ) -> bool {
        if flags == relation::IF_REQUIRED_ON_SAME_NODE {
            let apart = matches!((first.node, action.node), (Some(a), Some(b)) if a != b);
            return !apart && !first.optional;
        }
        match action.resource {
            Some(resource) if action.task == Task::MigrateTo => {
                first.node.is_some() && first.node == placement.resource(resource).assigned
            }
            _ => first.node.is_some() && first.node == action.node && !first.optional,
        }
    }
}
