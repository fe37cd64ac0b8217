// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the actions that can lead to a restart. Without them, each probe of a long chain of stopped resources would
//! search the rest of the chain in vain.

use super::Orderer;
use crate::{ActionId, Task, Variant};

impl Orderer<'_> {
    /// Returns the stops that precede a primitive's start, or the demotions that precede its promotion.
    pub(super) fn reverse_actions(&mut self, id: ActionId) -> Vec<ActionId> {
        let action = &self.actions[id];
        let primitive = action.resource.filter(|&of| self.cluster.resource(of).variant == Variant::Primitive);
        let (resource, reverse) = match (primitive, &action.task) {
            (Some(resource), Task::Start) => (resource, &Task::Stop),
            (Some(resource), Task::Promote) => (resource, &Task::Demote),
            _ => return Vec::new(),
        };
        let mut found = self.actions.find_actions(resource, &self.cluster.key(resource, reverse), None);
        found.retain(|&action| !self.actions[action].pseudo);
        found
    }

    /// Returns for each action whether it, or one that follows it, has reverse actions.
    pub(super) fn actions_leading_to_restarts(&mut self) -> Vec<bool> {
        let mut leads = vec![false; self.actions.len()];
        let mut open: Vec<ActionId> =
            (0..leads.len()).map(ActionId::new).filter(|&id| !self.reverse_actions(id).is_empty()).collect();
        while let Some(then) = open.pop() {
            if !std::mem::replace(&mut leads[then.index()], true) {
                open.extend(self.actions[then].before.iter().map(|relation| relation.action));
            }
        }
        leads
    }
}
