// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells the DC how long an action may be queued behind an operation that an earlier DC has initiated (rule J2).
//!
//! A stop behind a slow start would otherwise count as lost, and get a healthy node fenced.

use crate::plan::ActionGraph;
use crate::resolve::Resolver;
use crate::{Cluster, MetaKey, Task};
use graph::QUEUED_META;

pub(super) fn mark_actions(cluster: &Cluster, mut resolver: Resolver<'_>, actions: &mut ActionGraph) {
    for action in &mut actions.all {
        let Some(id) = action.resource else { continue };
        let state = &cluster.resource(id).state;
        // A repeated order joins the operation in progress.
        let is_ahead = |task: &Task| *task != action.task && state.pending_node == action.node;
        let Some(task) = state.pending_action.as_deref().map(Task::from).filter(is_ahead) else { continue };
        let pending = resolver.resolve_operation(id, action.node, &task, 0, false);
        if let Some(timeout_ms) = pending.meta.get(MetaKey::Timeout.name()) {
            action.meta.insert(QUEUED_META, timeout_ms.clone());
        }
    }
}
