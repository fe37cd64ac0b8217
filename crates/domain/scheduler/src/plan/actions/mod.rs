// SPDX-License-Identifier: GPL-2.0-or-later
//! The action graph: storage, lookup and relations.

mod flags;
pub(crate) mod orderings;

use crate::action::notify::Notifications;
use crate::action::relation;
use crate::{Action, ActionId, NodeId, Relation, RelationKind, ResourceId, Task};
use orderings::Ordering;
use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::sync::Arc;
use xml::Element;

/// Every action under consideration, with the orderings between them. Indexed by [`ActionId`].
#[derive(Clone, Debug, Default)]
pub(crate) struct ActionGraph {
    /// In order of creation.
    pub all: Vec<Action>,
    /// Indexed by [`ResourceId`].
    pub resources: Vec<ResourceActions>,
    /// Actions that belong to no resource, by key.
    pub singletons: BTreeMap<Arc<str>, ActionId>,
    /// Orderings that the ordering stage resolves into relations, oldest first.
    pub orderings: Vec<Ordering>,
    /// Digest comparisons that may add actions once resources are assigned.
    pub deferred: Vec<DeferredCheck>,
    /// `None` while changes are not tracked.
    touched: Option<Vec<ActionId>>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ResourceActions {
    /// In order of creation.
    pub actions: Vec<ActionId>,
    pub notifications: Notifications,
    /// The nodes on which the resource is active with another agent or other parameters than are configured.
    pub outdated_on: Vec<NodeId>,
}

impl Index<ActionId> for ActionGraph {
    type Output = Action;

    fn index(&self, id: ActionId) -> &Action {
        &self.all[id.index()]
    }
}

impl IndexMut<ActionId> for ActionGraph {
    fn index_mut(&mut self, id: ActionId) -> &mut Action {
        if let Some(touched) = &mut self.touched {
            touched.push(id);
        }
        &mut self.all[id.index()]
    }
}

/// The reason for comparing an operation's digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckKind {
    /// The operation failed, and may succeed with a changed definition.
    Failed,
    /// The operation established the resource's current state.
    Active,
}

/// A digest comparison that must wait until a container is assigned.
#[derive(Clone, Debug)]
pub(crate) struct DeferredCheck {
    pub resource: ResourceId,
    pub node: NodeId,
    pub operation: Element,
    pub kind: CheckKind,
}

impl ActionGraph {
    /// Starts to list the actions that are accessed mutably, or stops.
    pub(crate) fn track_changes(&mut self, is_on: bool) {
        self.touched = is_on.then(Vec::new);
    }

    /// Returns the actions that may have changed since tracking began, once for each access.
    pub(crate) fn touched(&self) -> &[ActionId] {
        self.touched.as_deref().unwrap_or_default()
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn resource(&self, id: ResourceId) -> &ResourceActions {
        &self.resources[id.index()]
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut ResourceActions {
        &mut self.resources[id.index()]
    }

    /// Returns a resource's actions with this key, oldest first. If `node` is given, filters by it and binds matching
    /// actions that have no node to it.
    pub(crate) fn find_actions(
        &mut self,
        resource: ResourceId,
        key: &str,
        node: Option<NodeId>,
    ) -> Vec<ActionId> {
        let mut found = Vec::new();
        for index in 0..self.resource(resource).actions.len() {
            let id = self.resource(resource).actions[index];
            let action = &self[id];
            if let (Some(wanted), Some(actual)) = (node, action.node)
                && wanted != actual
            {
                continue;
            }
            if *action.key != *key {
                continue;
            }
            if node.is_some() && action.node.is_none() {
                self[id].node = node;
            }
            found.push(id);
        }
        found
    }

    /// The resource's actions of a key on a node, oldest first.
    pub(crate) fn find_actions_on(&self, resource: ResourceId, key: &str, node: NodeId) -> Vec<ActionId> {
        let matches = |id: &ActionId| {
            let action = &self[*id];
            action.node == Some(node) && *action.key == *key
        };
        self.resource(resource).actions.iter().copied().filter(matches).collect()
    }

    /// The newest action of a task (on a node, if one is given).
    pub(crate) fn find_first_action(
        &self,
        resource: ResourceId,
        task: &Task,
        node: Option<NodeId>,
    ) -> Option<ActionId> {
        let matches = |id: &ActionId| {
            let action = &self[*id];
            action.task == *task && (node.is_none() || action.node == node)
        };
        self.resource(resource).actions.iter().rev().copied().find(matches)
    }

    /// Returns a resource's required, non-recurring actions with any of these tasks.
    pub(crate) fn required_actions(&self, id: ResourceId, tasks: &[Task]) -> Vec<ActionId> {
        let wanted = |&action: &ActionId| {
            let action = &self[action];
            !action.optional && action.interval.is_zero() && tasks.contains(&action.task)
        };
        self.resource(id).actions.iter().copied().filter(wanted).collect()
    }

    pub(crate) fn push_action(&mut self, mut action: Action) -> ActionId {
        let id = ActionId::new(self.len());
        action.id = i32::try_from(self.len() + 1).unwrap_or(i32::MAX);
        self.all.push(action);
        id
    }

    /// Returns the action with this key that belongs to no resource, creating it if needed.
    pub(crate) fn cluster_action(
        &mut self,
        key: &str,
        task: &Task,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        if let Some(&id) = self.singletons.get(key) {
            if !optional {
                self[id].optional = false;
            }
            return id;
        }
        let action = Action {
            node,
            task: task.clone(),
            key: Arc::from(key),
            runnable: true,
            optional,
            ..Action::default()
        };
        let id = self.push_action(action);
        self.singletons.insert(Arc::from(key), id);
        id
    }

    /// Like `cluster_action`, for a pseudo-action.
    pub(crate) fn pseudo_action(&mut self, name: &str) -> ActionId {
        if let Some(&id) = self.singletons.get(name) {
            return id;
        }
        let id = self.cluster_action(name, &Task::from(name), None, true);
        let action = &mut self[id];
        action.pseudo = true;
        action.runnable = true;
        id
    }

    /// Adds a relation. Returns false if `flags` is empty or overlaps an existing relation between the actions.
    pub(crate) fn order_actions(&mut self, first: ActionId, then: ActionId, flags: RelationKind) -> bool {
        if flags == relation::NONE {
            return false;
        }
        // Search the shorter list first.
        let known = if self[first].after.len() <= self[then].before.len() {
            self[first].after.iter().any(|r| r.action == then && r.flags.intersects(flags))
        } else {
            // Only the flags in `after` count; those in `before` may have been modified.
            self[then].before.iter().any(|r| r.action == first)
                && self[first].after.iter().any(|r| r.action == then && r.flags.intersects(flags))
        };
        if known {
            return false;
        }
        self[first].after.push(Relation { action: then, flags, graphed: false });
        self[then].before.push(Relation { action: first, flags, graphed: false });
        true
    }

    /// Defers a digest comparison for a connection whose address depends on placement.
    pub(crate) fn defer_check(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        operation: &Element,
        kind: CheckKind,
    ) {
        self.deferred.push(DeferredCheck { resource, node, operation: operation.clone(), kind });
    }
}
