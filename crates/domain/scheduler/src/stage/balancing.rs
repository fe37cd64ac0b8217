// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the moves that only spread the load. They depend on the placement of all other resources, even without a constraint.

use super::parts::{Part, Parts};
use crate::plan::placement::Placement;
use crate::plan::status::Status;
use crate::{Action, Cluster, NodeId, ResourceId};
use std::collections::BTreeSet;

/// Returns the IDs of the actions of each part that has such a move, and neither starts, stops, promotes nor recovers anything.
pub(super) fn actions(
    cluster: &Cluster,
    status: &Status,
    placement: &Placement,
    planned: &[&Action],
) -> BTreeSet<i32> {
    let (parts, mut balancing, mut urgent) = (Parts::of(cluster), BTreeSet::new(), BTreeSet::new());
    let acted_on = planned.iter().filter_map(|action| action.resource);
    for id in acted_on.filter(|id| cluster.resource(*id).children.is_empty()) {
        let assignment = placement.resource(id);
        let score =
            |node: NodeId| assignment.allowed.get(node.index())?.as_ref().map(|allowed| allowed.score);
        match healthy_node(status, id).zip(assignment.assigned) {
            None => _ = urgent.insert(parts.part_of_resource(id)),
            Some((from, to)) if from != to && score(from) == score(to) => {
                balancing.insert(parts.part_of_resource(id));
            }
            Some(_) => {}
        }
    }
    let chosen: BTreeSet<Part> = &balancing - &urgent;
    let is_chosen = |id| chosen.contains(&parts.part_of_resource(id));
    planned.iter().filter(|action| action.resource.is_some_and(is_chosen)).map(|action| action.id).collect()
}

/// Returns the node of a primitive that has not failed, keeps its role, and could stay where it is.
fn healthy_node(status: &Status, id: ResourceId) -> Option<NodeId> {
    let state = status.resource(id);
    let &[node] = state.active_on.as_slice() else { return None };
    (!state.failed && state.role == state.next_role && status.node(node).is_available()).then_some(node)
}
