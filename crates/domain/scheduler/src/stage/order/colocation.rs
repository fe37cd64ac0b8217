// SPDX-License-Identifier: GPL-2.0-or-later
//! Propagates unrunnable starts and promotions along mandatory colocations.

use super::Orderer;
use super::propagate::DeferredUpdate;
use crate::{ActionId, Reason, ResourceId, Task};
use model::{Role, Score};

/// The work that need not be repeated for the next child, since a resource's action never becomes runnable again.
pub(super) enum Blocked {
    /// This many of the first children cannot act.
    Children(usize),
    /// No child can, and the dependents have been blocked.
    Dependents,
}

impl Orderer<'_> {
    /// Blocks the mandatory colocation dependents of an unrunnable start or promotion.
    pub(super) fn block_colocation_dependents(&mut self, id: ActionId) {
        if self.is_too_deep() {
            self.deferred.push(DeferredUpdate::Block(id));
            return;
        }
        self.update_depth += 1;
        self.block_dependents_once(id);
        self.update_depth -= 1;
        self.run_deferred();
    }

    pub(super) fn block_dependents_once(&mut self, id: ActionId) {
        let action = &self.actions[id];
        let Some(resource) = action.resource.filter(|_| !action.runnable) else { return };
        let task = action.task.clone();
        let is_start = task == Task::Start;
        if !is_start && task != Task::Promote {
            return;
        }
        let inner = self.cluster.top_of(resource);
        let top = self.cluster.resource(inner).parent.unwrap_or(inner);
        let Blocked::Children(count) = self.blocked.entry((top, is_start)).or_insert(Blocked::Children(0))
        else {
            return;
        };
        while let Some(&child) = self.placement.resource(top).children.get(*count) {
            match self.actions.find_first_action(child, &task, None) {
                Some(action) if !self.actions[action].runnable => *count += 1,
                _ => return,
            }
        }
        let reason = Reason::Colocation { with: self.cluster.resource(resource).id.clone() };
        for colocation in self.placement.with_this_colocations(self.cluster, self.status, top) {
            let constraint = self.placement.colocation(colocation);
            if constraint.score < Score::INFINITY || !is_start && constraint.primary_role != Role::Promoted {
                continue;
            }
            let blocked =
                if constraint.dependent_role == Role::Promoted { &Task::Promote } else { &Task::Start };
            self.block_action(constraint.dependent, blocked, &reason);
        }
        self.blocked.insert((top, is_start), Blocked::Dependents);
    }

    fn block_action(&mut self, id: ResourceId, task: &Task, reason: &Reason) {
        for index in (0..self.actions.resource(id).actions.len()).rev() {
            let action_id = self.actions.resource(id).actions[index];
            let action = &mut self.actions[action_id];
            if action.runnable && action.task == *task {
                action.runnable = false;
                action.set_reason(Some(reason.clone()), false);
                self.block_colocation_dependents(action_id);
                self.update_for_orderings(action_id);
            }
        }
        for child in self.placement.resource(id).children.clone() {
            self.block_action(child, task, reason);
        }
    }
}
