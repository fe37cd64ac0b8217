// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes the DC wait for the operations that an earlier DC has initiated (rule J2).

use crate::action::relation;
use crate::plan::actions::orderings::Side;
use crate::plan::{ActionGraph, Status};
use crate::resolve::Resolver;
use crate::{Cluster, Correction, MetaKey, NodeId, ResourceId, Task};
use graph::QUEUED_META;
use model::ExecStatus;

/// Keeps each pending start or promotion in the graph, with the pseudo-actions that complete it. The history reads as if it had
/// succeeded, so whatever is ordered after it would begin at once. The repeated order joins the operation in progress (rule T4).
pub(super) fn keep_in_graph(cluster: &Cluster, actions: &mut ActionGraph) -> Vec<Correction> {
    let (mut gates, mut corrections): (Option<Vec<_>>, _) = (None, Vec::new());
    for id in (0..cluster.resources.len()).map(ResourceId::new) {
        let resource = cluster.resource(id);
        // A lost node's start stays pending until the fencing. Pacemaker repeats it elsewhere in every transition.
        if resource.state.start_pending && !resource.state.is_start_awaited {
            for start in actions.find_actions(id, &cluster.key(id, &Task::Start), None) {
                actions[start].always_in_graph = false;
            }
            corrections.push(Correction::Postpone { pending: id });
            continue;
        }
        let (task, completion, node) = match resource.state.pending_changes.first() {
            Some(&(Task::Start, node)) => (Task::Start, Task::Running, node),
            Some(&(Task::Promote, node)) => (Task::Promote, Task::Promoted, node),
            _ => continue,
        };
        let mut kept = actions.find_actions(id, &cluster.key(id, &task), Some(node));
        for parent in std::iter::successors(resource.parent, |&parent| cluster.resource(parent).parent) {
            // With `notify=true`, orderings follow the notifications, whose keys end alike.
            let suffix = format!("_{}_0", completion.as_str());
            kept.extend(
                actions.resource(parent).actions.iter().filter(|&&it| actions[it].key.ends_with(&suffix)),
            );
        }
        // With `require-all=false` or `clone-min`, they follow a pseudo-action without a resource.
        let gates = gates.get_or_insert_with(|| {
            let all = actions.orderings.iter().filter(|it| it.flags.intersects(relation::MIN_RUNNABLE));
            all.filter_map(|it| it.first.resource.zip(it.then.action)).collect()
        });
        let own = gates.iter().filter(|&&(first, _)| first == id || cluster.is_inside(id, first));
        kept.extend(own.map(|&(_, gate)| gate));
        kept.into_iter().for_each(|action| actions[action].always_in_graph = true);
        corrections.push(Correction::Await { pending: id });
    }
    corrections
}

/// Lets a start that is in progress go first among those that are serialized with it.
pub(super) fn serialize_first(cluster: &Cluster, actions: &mut ActionGraph) -> Vec<Correction> {
    let mut corrections = Vec::new();
    let is_starting = |side: &Side| {
        let mut all = side.resource.into_iter().flat_map(|id| cluster.primitives_of(id));
        all.any(|id| cluster.resource(id).state.start_pending)
    };
    for ordering in actions.orderings.iter_mut().filter(|it| it.flags == relation::SERIALIZE) {
        if is_starting(&ordering.then) && !is_starting(&ordering.first) {
            std::mem::swap(&mut ordering.first, &mut ordering.then);
            corrections.extend(ordering.first.resource.map(|first| Correction::Serialize { first }));
        }
    }
    corrections
}

/// Orders the stop of a resource whose agent has timed out before whatever is serialized with it. That agent may still be running,
/// and the stop waits for it (rule T4).
pub(super) fn serialize_after_timeouts(
    cluster: &Cluster,
    status: &Status,
    actions: &mut ActionGraph,
) -> Vec<Correction> {
    let has_timed_out = |&id: &ResourceId| {
        let resource = cluster.resource(id);
        resource.state.failed
            && cluster.failures_of([&*resource.id]).iter().any(|it| {
                it.record().status() == Some(ExecStatus::Timeout) && it.record().interval().is_zero()
            })
    };
    let serialized = actions.orderings.iter().filter(|it| it.flags == relation::SERIALIZE);
    let mut waits = Vec::new();
    for (busy, other) in serialized.flat_map(|it| [(&it.first, &it.then), (&it.then, &it.first)]) {
        let all = busy.resource.into_iter().flat_map(|id| cluster.primitives_of(id));
        waits.extend(
            all.filter(has_timed_out).map(|id| (Side::operation(cluster, id, &Task::Stop), other.clone())),
        );
    }
    let firsts = waits.iter().filter_map(|(stop, _)| stop.resource);
    let corrections = firsts.map(|first| Correction::Serialize { first }).collect();
    for (stop, other) in waits {
        actions.add_ordering(cluster, status, stop, other, relation::ORDERED);
    }
    corrections
}

/// Tells the DC how long an action may be queued. A stop behind a slow start would otherwise count as lost, and get a healthy node
/// fenced.
pub(super) fn mark_queued(cluster: &Cluster, mut resolver: Resolver<'_>, actions: &mut ActionGraph) {
    for action in &mut actions.all {
        let Some(id) = action.resource else { continue };
        let state = &cluster.resource(id).state;
        // A repeated order joins the operation in progress.
        let is_ahead = |(task, node): &(Task, NodeId)| *task != action.task && Some(*node) == action.node;
        let first = state.pending_action.as_deref().map(Task::from).zip(state.pending_node);
        let ahead = state.pending_changes.iter().cloned().chain(first).find(is_ahead).map(|(task, _)| task);
        // An earlier plan may have begun the end of a second copy, which takes as long as a stop (rule T21).
        let has_copy = action.node.is_some_and(|node| cluster.second_copies_on(node).any(|copy| copy == id));
        let Some(task) = ahead.or(has_copy.then_some(Task::Stop)) else { continue };
        let pending = resolver.resolve_operation(id, action.node, &task, 0, false);
        if let Some(timeout_ms) = pending.meta.get(MetaKey::Timeout.name()) {
            action.meta.insert(QUEUED_META, timeout_ms.clone());
        }
    }
}
