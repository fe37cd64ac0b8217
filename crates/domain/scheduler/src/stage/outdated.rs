// SPDX-License-Identifier: GPL-2.0-or-later
//! Marks the actions that are for an instance as it runs, which may not be as it is configured (rule T16).

use crate::Task;
use crate::plan::ActionGraph;
use model::status::AS_STARTED_META;

pub(super) fn mark_actions(actions: &mut ActionGraph) {
    for action in actions.all.iter_mut().filter(|action| !action.pseudo) {
        let Some((resource, node)) = action.resource.zip(action.node) else { continue };
        let is_outdated = actions.resources[resource.index()].outdated_on.contains(&node);
        let is_for_instance = match action.task {
            // These precede a stop also on a node in standby, where no definitions are compared.
            Task::Demote | Task::Notify => true,
            Task::Promote | Task::MigrateTo => is_outdated,
            Task::Monitor => is_outdated && !action.interval.is_zero(),
            _ => false,
        };
        if is_for_instance {
            let own_names: Vec<&str> = action.extra.keys().map(|name| &**name).collect();
            action.meta.insert(AS_STARTED_META, own_names.join(" ").as_str());
        }
    }
}
