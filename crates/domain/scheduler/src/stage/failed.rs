// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells the executors which resources have failed, on whichever node, so that events find only a first failure early (rule T9).

use crate::plan::{ActionGraph, Status};
use crate::{Cluster, NodeId, ResourceId, Task};
use model::status::HAS_FAILED_META;
use std::collections::BTreeSet;

pub(super) fn mark_monitors(cluster: &Cluster, status: &Status, actions: &mut ActionGraph) {
    let nodes: Vec<NodeId> = cluster.node_ids().filter(|&node| cluster.has_failures(node)).collect();
    let has_failed = |&id: &ResourceId| {
        cluster.resource(id).state.failed
            || nodes.iter().any(|&node| status.recorded_failures(cluster, id, node).0 > 0)
    };
    let all = (0..cluster.resources.len()).map(ResourceId::new);
    let failed: BTreeSet<ResourceId> = all.filter(has_failed).map(|id| cluster.root_of(id)).collect();
    for action in actions.all.iter_mut().filter(|it| it.task == Task::Monitor && !it.interval.is_zero()) {
        if action.resource.is_some_and(|id| failed.contains(&cluster.root_of(id))) {
            action.meta.insert(HAS_FAILED_META, "true");
        }
    }
}
