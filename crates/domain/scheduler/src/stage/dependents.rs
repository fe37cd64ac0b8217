// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a mandatory ordering hold where Pacemaker's graph has no action to attach it to (rule T11).

use super::loops;
use crate::action::relation;
use crate::plan::actions::orderings::Side;
use crate::plan::{ActionGraph, Status};
use crate::{ActionId, Cluster, ResourceId, Task, Variant};
use graph::TransitionGraph;
use model::Role;
use model::status::base_name;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn primitives(cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
    cluster.primitives_in(id).into_iter().flat_map(|instance| cluster.primitives_in(instance)).collect()
}

/// Returns the primitives of a resource, with the instances of each member together.
fn members(cluster: &Cluster, id: ResourceId) -> impl Iterator<Item = Vec<ResourceId>> {
    let mut by_name: BTreeMap<&str, Vec<ResourceId>> = BTreeMap::new();
    for primitive in primitives(cluster, id) {
        by_name.entry(base_name(&cluster.resource(primitive).id)).or_default().push(primitive);
    }
    by_name.into_values()
}

fn required<'a>(
    actions: &'a ActionGraph,
    id: ResourceId,
    task: &'a Task,
) -> impl Iterator<Item = ActionId> + 'a {
    let all = actions.resource(id).actions.iter().copied();
    all.filter(move |&it| actions[it].task == *task && !actions[it].optional && actions[it].runnable)
}

fn has(actions: &ActionGraph, id: ResourceId, task: &Task) -> bool {
    required(actions, id, task).next().is_some()
}

/// A migration that an abort has interrupted has only its second half left.
fn migrates(actions: &ActionGraph, id: ResourceId) -> bool {
    has(actions, id, &Task::MigrateTo) || has(actions, id, &Task::MigrateFrom)
}

/// Whether an instance has the role that `end` ends, and keeps it throughout.
fn stays(status: &Status, actions: &ActionGraph, id: ResourceId, end: &Task) -> bool {
    let state = status.resource(id);
    let has_role = !state.active_on.is_empty() && (*end == Task::Stop || state.role == Role::Promoted);
    has_role && (!has(actions, id, end) || migrates(actions, id))
}

/// A mandatory, symmetrical ordering.
pub(super) struct Dependency {
    dependent: ResourceId,
    /// The action that ends the dependent's role.
    end: Task,
    provider: ResourceId,
    /// The actions that end and begin the provider's role.
    changes: [Task; 2],
    is_interleaved: bool,
}

pub(super) fn dependencies(cluster: &Cluster) -> Vec<Dependency> {
    let initial = &cluster.initial.actions;
    let variant = |id| cluster.resource(id).variant;
    let side = |side: &Side| {
        let id = side.resource.filter(|&id| variant(id) != Variant::Bundle)?;
        match side.task(initial)? {
            Task::Stop | Task::Stopped => Some((id, [Task::Stop, Task::Start])),
            Task::Demote | Task::Demoted => Some((id, [Task::Demote, Task::Promote])),
            _ => None,
        }
    };
    // The inverse of such an ordering has the dependent first.
    let inverses = initial.orderings.iter().filter(|it| it.flags.intersects(relation::THEN_IMPLIES_FIRST));
    let dependency = |((dependent, [end, _]), (provider, changes)): ((_, [Task; 2]), _)| {
        let is_interleaved = [dependent, provider].map(variant) == [Variant::Clone; 2]
            && cluster.resource(dependent).interleave;
        Dependency { dependent, end, provider, changes, is_interleaved }
    };
    inverses.filter_map(|it| side(&it.first).zip(side(&it.then))).map(dependency).collect()
}

/// Lists the primitives whose restart Pacemaker's propagation misses, or does not pass on:
///
/// - a provider that restarts with all its instances while a dependent would run on, as a group does with its guest;
/// - a dependent that would migrate, although its provider was lost.
pub(super) fn unseen_restarts(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &ActionGraph,
) -> Vec<ResourceId> {
    let is_unmarked = |id: &ResourceId| !status.resource(*id).must_restart;
    let restarts = |&id: &ResourceId| {
        is_unmarked(&id) && has(actions, id, &Task::Stop) && has(actions, id, &Task::Start)
    };
    let mut found = Vec::new();
    for &Dependency { dependent, ref end, provider, .. } in
        all.iter().filter(|it| it.changes[0] == Task::Stop)
    {
        let staying =
            primitives(cluster, dependent).into_iter().filter(|&id| stays(status, actions, id, end));
        let (migrating, running): (Vec<_>, Vec<_>) = staying.partition(|&id| migrates(actions, id));
        let is_lost = |all: Vec<ResourceId>| all.iter().all(|&id| status.resource(id).active_on.is_empty());
        if !migrating.is_empty() && members(cluster, provider).any(is_lost) {
            found.extend(migrating.into_iter().filter(is_unmarked));
        }
        if !running.is_empty() && primitives(cluster, provider).iter().any(restarts) {
            let gone = members(cluster, provider)
                .filter(|all| !all.iter().any(|&id| stays(status, actions, id, &Task::Stop)));
            found.extend(gone.flatten().filter(restarts));
        }
    }
    found
}

/// Orders the planned end of each dependent before the end and the next beginning of what it depends on, if no instance of that
/// stays. After a fencing, the history no longer shows the stop to which Pacemaker attaches this.
pub(super) fn order_ends_first(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &mut ActionGraph,
    graph: &mut TransitionGraph,
) {
    let in_graph = |id: ResourceId, task: &Task| {
        Vec::from_iter(required(actions, id, task).filter(|&it| actions[it].in_graph && !actions[it].pseudo))
    };
    let mut edges = Vec::new();
    let mut by_dependent: BTreeMap<ResourceId, Vec<&Dependency>> = BTreeMap::new();
    all.iter().for_each(|it| by_dependent.entry(it.dependent).or_default().push(it));
    for direct in all {
        let ending = primitives(cluster, direct.dependent).into_iter().filter(|&id| !migrates(actions, id));
        let ends = Vec::from_iter(ending.flat_map(|id| in_graph(id, &direct.end)));
        let (mut open, mut seen) = (Vec::from_iter((!ends.is_empty()).then_some(direct)), BTreeSet::new());
        while let Some(Dependency { provider, changes, is_interleaved, .. }) = open.pop() {
            for instances in members(cluster, *provider) {
                let (staying, changing): (Vec<_>, Vec<_>) =
                    instances.into_iter().partition(|&id| stays(status, actions, id, &changes[0]));
                for then in changing
                    .into_iter()
                    .flat_map(|id| changes.iter().flat_map(move |task| in_graph(id, task)))
                {
                    let is_needed = |first: &&ActionId| {
                        if *is_interleaved {
                            actions[**first].node == actions[then].node
                        } else {
                            staying.is_empty()
                        }
                    };
                    edges.extend(ends.iter().filter(is_needed).map(|&first| (first, then)));
                }
            }
            // A provider that is stopped already has no action to pass the ordering on.
            let is_stopped =
                primitives(cluster, *provider).iter().all(|&id| status.resource(id).active_on.is_empty());
            if is_stopped && seen.insert(provider) {
                open.extend(by_dependent.get(provider).into_iter().flatten());
            }
        }
    }
    loops::add_unless_cyclic(actions, graph, edges);
}
