// SPDX-License-Identifier: GPL-2.0-or-later
//! Orderings between operations, which can be recorded before their actions exist.

use crate::action::relation;
use crate::parse::{op_key, parse_op_key};
use crate::plan::{ActionGraph, Status};
use crate::{ActionId, Cluster, RelationKind, ResourceId, Task};
use std::sync::Arc;

/// An ordering whose sides have yet to be resolved to actions.
#[derive(Clone, Debug)]
pub(crate) struct Ordering {
    pub first: Side,
    pub then: Side,
    pub flags: RelationKind,
}

/// One side of an ordering: an operation key or a specific action.
#[derive(Clone, Debug, Default)]
pub(crate) struct Side {
    pub resource: Option<ResourceId>,
    /// The operation's key.
    pub key: Option<Arc<str>>,
    /// The action, if it is known already.
    pub action: Option<ActionId>,
}

impl Side {
    pub(crate) fn operation(cluster: &Cluster, resource: ResourceId, task: &Task) -> Side {
        let key = op_key(&cluster.resource(resource).id, task, 0);
        Side { resource: Some(resource), key: Some(Arc::from(key)), action: None }
    }

    pub(crate) fn action(actions: &ActionGraph, action: ActionId) -> Side {
        let known = &actions[action];
        Side { resource: known.resource, key: Some(known.key.clone()), action: Some(action) }
    }

    pub(crate) fn task(&self, actions: &ActionGraph) -> Option<Task> {
        match (self.action, &self.key) {
            (Some(action), _) => Some(actions[action].task.clone()),
            (None, Some(key)) => parse_op_key(key).map(|(_, task, _)| Task::from(task)),
            (None, None) => None,
        }
    }
}

impl ActionGraph {
    /// Orders operations of resources.
    pub(crate) fn order(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        (first, first_task): (ResourceId, &Task),
        (then, then_task): (ResourceId, &Task),
        flags: RelationKind,
    ) {
        let first = Side::operation(cluster, first, first_task);
        let then = Side::operation(cluster, then, then_task);
        self.add_ordering(cluster, status, first, then, flags);
    }

    /// Adds an ordering and its equivalents for live migration.
    pub(crate) fn add_ordering(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        first: Side,
        then: Side,
        flags: RelationKind,
    ) {
        let ordering = Ordering { first, then, flags };
        self.orderings.push(ordering.clone());
        self.order_migration_equivalents(cluster, status, &ordering);
    }

    /// Extends an ordering of starts or stops to the migration actions that may replace them.
    fn order_migration_equivalents(&mut self, cluster: &Cluster, status: &Status, ordering: &Ordering) {
        let (Some(first), Some(then)) = (ordering.first.resource, ordering.then.resource) else { return };
        let first_migratable = status.resource(first).migratable;
        let then_migratable = status.resource(then).migratable;
        if first == then || !(first_migratable || then_migratable) {
            return;
        }
        if cluster.is_inside(first, then) || cluster.is_inside(then, first) {
            return;
        }
        let tasks = (ordering.first.task(self), ordering.then.task(self));
        let (Some(first_task), Some(then_task)) = tasks else { return };
        let if_unmigratable = if first_migratable { relation::IF_FIRST_UNMIGRATABLE } else { relation::NONE };
        let to_target = status.resource(then).migration_target.is_some();
        match (&first_task, &then_task) {
            (Task::Start, Task::Start) => {
                if first_migratable && then_migratable {
                    self.order(
                        cluster,
                        status,
                        (first, &Task::MigrateFrom),
                        (then, &Task::MigrateTo),
                        relation::ORDERED,
                    );
                }
                if then_migratable {
                    self.order(
                        cluster,
                        status,
                        (first, &Task::Start),
                        (then, &Task::MigrateTo),
                        relation::ORDERED | if_unmigratable,
                    );
                }
            }
            (Task::Stop, Task::Stop) if then_migratable => {
                let flags = relation::ORDERED | if_unmigratable;
                self.order(cluster, status, (first, &Task::Stop), (then, &Task::MigrateTo), flags);
                if to_target {
                    self.order(cluster, status, (first, &Task::Stop), (then, &Task::MigrateFrom), flags);
                }
            }
            (Task::Promote, Task::Start) if then_migratable => {
                self.order(
                    cluster,
                    status,
                    (first, &Task::Promote),
                    (then, &Task::MigrateTo),
                    relation::ORDERED,
                );
            }
            (Task::Demote, Task::Stop) if then_migratable => {
                self.order(
                    cluster,
                    status,
                    (first, &Task::Demote),
                    (then, &Task::MigrateTo),
                    relation::ORDERED,
                );
                if to_target {
                    self.order(
                        cluster,
                        status,
                        (first, &Task::Demote),
                        (then, &Task::MigrateFrom),
                        relation::ORDERED,
                    );
                }
            }
            _ => {}
        }
    }
}
