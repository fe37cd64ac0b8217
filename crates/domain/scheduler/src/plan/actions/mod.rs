// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

mod flags;
pub(crate) mod orderings;

use crate::action::notify::Notices;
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
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ResourceActions {
    /// In order of creation.
    pub actions: Vec<ActionId>,
    pub notices: Notices,
}

impl Index<ActionId> for ActionGraph {
    type Output = Action;

    fn index(&self, id: ActionId) -> &Action {
        &self.all[id.index()]
    }
}

impl IndexMut<ActionId> for ActionGraph {
    fn index_mut(&mut self, id: ActionId) -> &mut Action {
        &mut self.all[id.index()]
    }
}

/// Why an operation's definition is to be compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckKind {
    /// It failed: with another definition it may not.
    Failed,
    /// It made the resource what it is.
    Active,
}

/// A comparison that has to wait until it is known where a container will be.
#[derive(Clone, Debug)]
pub(crate) struct DeferredCheck {
    pub resource: ResourceId,
    pub node: NodeId,
    pub operation: Element,
    pub kind: CheckKind,
}

impl ActionGraph {
    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn resource(&self, id: ResourceId) -> &ResourceActions {
        &self.resources[id.index()]
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut ResourceActions {
        &mut self.resources[id.index()]
    }

    /// The resource's actions of a key, oldest first. With a node: only those there; those without a node are taken to
    /// be there from now on.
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

    /// What has to be done once with a resource, of these tasks.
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

    /// An action that is of no resource.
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

    /// An action that is of no resource and does nothing.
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

    /// Orders two actions; false if they already were, in one of these ways.
    pub(crate) fn order_actions(&mut self, first: ActionId, then: ActionId, flags: RelationKind) -> bool {
        if flags == relation::NONE {
            return false;
        }
        // Whichever list is shorter tells as well whether they already were.
        let known = if self[first].after.len() <= self[then].before.len() {
            self[first].after.iter().any(|r| r.action == then && r.flags.intersects(flags))
        } else {
            // Only the other side's flags count: this side's may have been changed since.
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

    /// A definition with an address that follows from a placement can only be compared once that is known.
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
