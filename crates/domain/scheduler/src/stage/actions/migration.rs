// SPDX-License-Identifier: GPL-2.0-or-later
//! Live migration actions (Pacemaker Explained, "Migrating Resources"). The ordering stage may still turn a migration
//! into a stop and start.

use super::ActionPlanner;
use crate::action::relation;
use crate::{MetaKey, NodeId, ResourceId, Task};

impl ActionPlanner<'_> {
    pub(super) fn can_migrate(&self, id: ResourceId, current: Option<NodeId>) -> bool {
        let state = self.status.resource(id);
        let clean = |node: Option<NodeId>| node.is_some_and(|node| !self.status.node(node).unclean);
        state.migratable
            && state.managed
            && !state.failed
            && !state.start_pending
            && clean(current)
            && clean(self.placement.resource(id).assigned)
    }

    pub(super) fn create_migration(&mut self, id: ResourceId, current: NodeId) {
        let Some(assigned) = self.placement.resource(id).assigned else { return };
        let continuing = self.status.resource(id).migration_target.is_some();
        let start = self.factory().start_action(id, Some(assigned), true);
        let stop = self.factory().stop_action(id, Some(current), true);
        let to = (!continuing)
            .then(|| self.factory().resource_action(id, &Task::MigrateTo, 0, Some(current), true));
        let from = self.factory().resource_action(id, &Task::MigrateFrom, 0, Some(assigned), true);
        self.actions[start].migratable = true;
        self.actions[stop].migratable = true;
        self.actions[start].pseudo = true;
        self.actions[from].migratable = true;
        let needs = self.actions[start].needs;
        match to {
            Some(to) => {
                self.actions[to].migratable = true;
                self.actions[to].needs = needs;
                self.order(id, &Task::Monitor, id, &Task::MigrateTo, relation::ORDERED);
                let both = relation::ORDERED | relation::UNMIGRATABLE_THEN_BLOCKS;
                self.order(id, &Task::MigrateTo, id, &Task::MigrateFrom, both);
            }
            None => {
                self.actions[from].needs = needs;
                self.order(id, &Task::Monitor, id, &Task::MigrateFrom, relation::ORDERED);
            }
        }
        let both = relation::ORDERED | relation::UNMIGRATABLE_THEN_BLOCKS;
        self.order(id, &Task::MigrateFrom, id, &Task::Stop, both);
        self.order(id, &Task::MigrateFrom, id, &Task::Start, both | relation::FIRST_ELSE_THEN);
        let names = [current, assigned].map(|node| self.cluster.node(node).name.clone());
        for action in [to, Some(from)].into_iter().flatten() {
            let action = &mut self.actions[action];
            action.set_meta(MetaKey::MigrateSource, &*names[0]);
            action.set_meta(MetaKey::MigrateTarget, &*names[1]);
        }
        if let Some(to) = to
            && !self.cluster.resource(id).remote_connection
        {
            self.actions[to].set_meta(MetaKey::RecordPending, "true");
        }
    }
}
