// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a mandatory ordering hold where Pacemaker's graph has no action to attach it to (rule T11).

use crate::action::relation;
use crate::plan::actions::orderings::{Ordering, Side};
use crate::plan::{ActionGraph, Status};
use crate::{ActionId, Cluster, Correction, NodeId, ResourceId, Task, Variant};
use model::Role;
use model::options::meta;
use model::status::base_name;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the primitives of a resource. Its containers stand for a bundle.
fn primitives(cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
    match cluster.resource(id).variant {
        Variant::Bundle => cluster.containers(id),
        _ => cluster.primitives_of(id),
    }
}

/// Returns the primitives of a resource, with the instances of each member together.
fn members(cluster: &Cluster, id: ResourceId) -> impl Iterator<Item = Vec<ResourceId>> {
    let mut by_name: BTreeMap<&str, Vec<ResourceId>> = BTreeMap::new();
    for primitive in primitives(cluster, id) {
        let member = if cluster.is_container(primitive) { id } else { primitive };
        by_name.entry(base_name(&cluster.resource(member).id)).or_default().push(primitive);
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

/// Returns the required actions that an agent will run.
fn executed<'a>(
    actions: &'a ActionGraph,
    id: ResourceId,
    task: &'a Task,
) -> impl Iterator<Item = ActionId> + 'a {
    required(actions, id, task).filter(|&it| actions[it].in_graph && !actions[it].pseudo)
}

fn has(actions: &ActionGraph, id: ResourceId, task: &Task) -> bool {
    required(actions, id, task).next().is_some()
}

/// A migration that an abort has interrupted has only its second half left.
fn migrates(actions: &ActionGraph, id: ResourceId) -> bool {
    has(actions, id, &Task::MigrateTo) || has(actions, id, &Task::MigrateFrom)
}

/// Whether an ordering has ruled out the second half of a migration, while the resource stays active on the target.
fn is_stranded(status: &Status, actions: &ActionGraph, id: ResourceId) -> bool {
    status.resource(id).migration_target.is_some() && !migrates(actions, id) && has(actions, id, &Task::Stop)
}

/// Returns the action that begins the role that `end` ends.
fn beginning(end: &Task) -> &'static Task {
    if *end == Task::Stop { &Task::Start } else { &Task::Promote }
}

/// Whether an instance has the role that `end` ends.
fn has_role(status: &Status, id: ResourceId, end: &Task) -> bool {
    let state = status.resource(id);
    !state.active_on.is_empty() && (*end == Task::Stop || state.role == Role::Promoted)
}

/// Whether it keeps that role throughout.
fn stays(status: &Status, actions: &ActionGraph, id: ResourceId, end: &Task) -> bool {
    has_role(status, id, end) && (!has(actions, id, end) || migrates(actions, id))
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
    /// The providers that may stand in for this one (`require-all=false`).
    alternatives: Vec<ResourceId>,
}

/// Returns the other members of each set of which the dependent needs any one.
fn alternatives(cluster: &Cluster, dependent: ResourceId, provider: ResourceId) -> Vec<ResourceId> {
    let all = &cluster.initial.actions.orderings;
    let is_gate = |side: &&Side| {
        side.resource.is_none() && side.key.as_ref().is_some_and(|key| key.starts_with("one-or-more:"))
    };
    let gates =
        all.iter().filter(|it| it.then.resource == Some(dependent)).map(|it| &it.first).filter(is_gate);
    let sets = gates.map(|gate| {
        Vec::from_iter(
            all.iter().filter(|it| it.then.action == gate.action).filter_map(|it| it.first.resource),
        )
    });
    sets.filter(|set| set.contains(&provider)).flatten().filter(|&id| id != provider).collect()
}

pub(super) fn dependencies(cluster: &Cluster) -> Vec<Dependency> {
    let initial = &cluster.initial.actions;
    let variant = |id| cluster.resource(id).variant;
    let side = |side: &Side| {
        let id = side.resource?;
        match side.task(initial)? {
            Task::Stop | Task::Stopped => Some((id, [Task::Stop, Task::Start])),
            Task::Demote | Task::Demoted => Some((id, [Task::Demote, Task::Promote])),
            _ => None,
        }
    };
    // The inverse of such an ordering has the dependent first.
    let inverses = initial.orderings.iter().filter(|it| it.flags.intersects(relation::THEN_IMPLIES_FIRST));
    let gated = initial.orderings.iter().filter(|it| it.first.resource.is_none());
    let gated = BTreeSet::from_iter(gated.filter_map(|it| it.then.resource));
    let dependency = |((dependent, [end, _]), (provider, changes)): ((_, [Task; 2]), _)| {
        let is_interleaved = [dependent, provider].map(variant) == [Variant::Clone; 2]
            && cluster.resource(dependent).interleave;
        // A bundle's primitive provides its service, and only that is promoted. Its restart is that of its container.
        let inner = |id| cluster.bundled_clone(id).unwrap_or(id);
        Dependency {
            dependent: if end == Task::Demote { inner(dependent) } else { dependent },
            end,
            provider: inner(provider),
            changes,
            is_interleaved,
            alternatives: if gated.contains(&dependent) {
                alternatives(cluster, dependent, provider)
            } else {
                Vec::new()
            },
        }
    };
    inverses.filter_map(|it| side(&it.first).zip(side(&it.then))).map(dependency).collect()
}

/// Restarts each resource that would migrate to a guest before that stops.
fn restarts_for_guests(cluster: &Cluster, status: &Status, actions: &ActionGraph) -> Vec<Correction> {
    let ends =
        |&id: &ResourceId| has_role(status, id, &Task::Stop) && !stays(status, actions, id, &Task::Stop);
    let stopping = |node: NodeId| cluster.launcher_of(node).filter(ends);
    if cluster.node_ids().all(|node| stopping(node).is_none()) {
        return Vec::new();
    }
    let all = (0..cluster.resources.len()).map(ResourceId::new);
    let restart = |dependent| {
        let mut targets = required(actions, dependent, &Task::MigrateFrom).filter_map(|it| actions[it].node);
        Some(Correction::Restart { dependent, after: targets.find_map(stopping)? })
    };
    all.filter(|&id| has(actions, id, &Task::MigrateTo)).filter_map(restart).collect()
}

/// Returns the primitive that a correction takes out of its role, and the action that does so.
pub(super) fn forced_end(correction: &Correction) -> Option<(ResourceId, Task)> {
    match *correction {
        Correction::Restart { dependent: id, .. } | Correction::PassOn { provider: id } => {
            Some((id, Task::Stop))
        }
        Correction::Demote { dependent, .. } => Some((dependent, Task::Demote)),
        _ => None,
    }
}

/// Lists the primitives whose restart Pacemaker's propagation misses or does not pass on:
///
/// - a dependent that would run on, although no instance of its provider does;
/// - that provider if it restarts, as a group does with its guest, or a promoted instance after what it is ordered after;
/// - a dependent that would migrate, although its provider was lost;
/// - a dependent whose interrupted migration cannot go on, and which would be stopped only on the source;
/// - a resource that would migrate to a guest before that restarts.
pub(super) fn unseen_restarts(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &ActionGraph,
) -> Vec<Correction> {
    let restarts = |&id: &ResourceId| has(actions, id, &Task::Stop) && has(actions, id, &Task::Start);
    let mut found = restarts_for_guests(cluster, status, actions);
    for Dependency { dependent, end, provider, changes, is_interleaved, alternatives } in all {
        let any_stays = |all: Vec<ResourceId>| all.iter().any(|&id| stays(status, actions, id, &changes[0]));
        if alternatives.iter().any(|&other| members(cluster, other).all(any_stays)) {
            continue;
        }
        let changes_role = |&id: &ResourceId| changes.iter().any(|task| has(actions, id, task));
        if *end == Task::Stop {
            let stranded =
                primitives(cluster, *dependent).into_iter().filter(|&id| is_stranded(status, actions, id));
            found.extend(stranded.map(|id| Correction::Restart { dependent: id, after: *provider }));
        }
        let staying =
            primitives(cluster, *dependent).into_iter().filter(|&id| stays(status, actions, id, end));
        let (migrating, running): (Vec<_>, Vec<_>) = staying.partition(|&id| migrates(actions, id));
        let is_lost = |all: Vec<ResourceId>| all.iter().all(|&id| status.resource(id).active_on.is_empty());
        if !migrating.is_empty() && changes[0] == Task::Stop && members(cluster, *provider).any(is_lost) {
            found.extend(migrating.iter().map(|&id| Correction::Restart { dependent: id, after: *provider }));
        }
        if running.is_empty() && migrating.is_empty()
            || !primitives(cluster, *provider).iter().any(changes_role)
        {
            continue;
        }
        let is_gone = |all: &Vec<ResourceId>| {
            all.iter().any(changes_role) && !all.iter().any(|&id| stays(status, actions, id, &changes[0]))
        };
        let gone = Vec::from_iter(members(cluster, *provider).filter(is_gone).flatten());
        if !running.is_empty() {
            found.extend(gone.iter().copied().filter(restarts).map(|id| Correction::PassOn { provider: id }));
        }
        // Pacemaker pairs interleaved instances, but not through the pseudo-action of `clone-min`.
        let loses_partner = |&id: &ResourceId| {
            let shares_node =
                |&other: &ResourceId| status.resource(other).active_on == status.resource(id).active_on;
            let mut partners = primitives(cluster, *provider).into_iter().filter(shares_node);
            partners.any(|other| {
                has_role(status, other, &changes[0]) && !stays(status, actions, other, &changes[0])
            })
        };
        let is_left = |id: &ResourceId| !gone.is_empty() || *is_interleaved && loses_partner(id);
        found.extend(running.into_iter().chain(migrating).filter(is_left).map(|id| match end {
            Task::Stop => Correction::Restart { dependent: id, after: *provider },
            _ => Correction::Demote { dependent: id, after: *provider },
        }));
    }
    let mut seen = BTreeSet::new();
    found.retain(|correction| {
        forced_end(correction).is_some_and(|(id, end)| {
            let (state, stops) = (status.resource(id), end == Task::Stop);
            let is_due = if stops { state.must_restart } else { state.must_demote || state.is_demoting };
            state.managed && !is_due && seen.insert((id, stops))
        })
    });
    found
}

/// Pairs the instances of an interleaved clone with those of a provider that has `clone-min`. Pacemaker only counts the latter.
pub(super) fn pair_counted_instances(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &mut ActionGraph,
) -> Vec<Correction> {
    let mut possible = Vec::new();
    for Dependency { dependent, end, provider, changes: [_, first], is_interleaved, .. } in all {
        if *is_interleaved && meta::CLONE_MIN.get(&cluster.resource(*provider).meta) > 0 {
            let flags = relation::ORDERED | relation::FIRST_IMPLIES_THEN | relation::UNRUNNABLE_FIRST_BLOCKS;
            actions.order(cluster, status, (*provider, first), (*dependent, beginning(end)), flags);
            possible.push(Correction::Pair { dependent: *dependent, provider: *provider });
        }
    }
    possible
}

/// Keeps the instances of an interleaved clone from beginning a role after an asymmetrical ordering whose provider will have none.
/// Pacemaker applies that ordering only to instances that have a partner.
pub(super) fn block_unpaired_instances(
    cluster: &Cluster,
    status: &Status,
    actions: &mut ActionGraph,
) -> Vec<Correction> {
    let side = |side: &Side| {
        let id = side.resource.filter(|&id| cluster.resource(id).variant == Variant::Clone)?;
        Some((id, side.task(actions).filter(|task| matches!(task, Task::Start | Task::Promote))?))
    };
    let asymmetrical = actions.orderings.iter().filter(|it| it.flags.intersects(relation::ASYMMETRIC));
    let pairs = Vec::from_iter(asymmetrical.filter_map(|it| side(&it.first).zip(side(&it.then))));
    let mut corrections = Vec::new();
    for ((provider, first), (dependent, then)) in pairs {
        let needed = if first == Task::Start { Role::Started } else { Role::Promoted };
        let is_provided =
            primitives(cluster, provider).iter().any(|&id| status.resource(id).next_role >= needed);
        if is_provided || !cluster.resource(dependent).interleave {
            continue;
        }
        for id in primitives(cluster, dependent) {
            if has(actions, id, &then) {
                actions.order(
                    cluster,
                    status,
                    (provider, &first),
                    (id, &then),
                    relation::ORDERED | relation::ASYMMETRIC,
                );
                corrections.push(Correction::Pair { dependent, provider });
            }
        }
    }
    corrections
}

/// Makes each optional ordering mandatory that a mandatory one repeats. Pacemaker keeps only the one that it reads first.
pub(super) fn prefer_mandatory(cluster: &Cluster, actions: &mut ActionGraph) -> Vec<Correction> {
    let configured = &cluster.initial.actions.orderings;
    let mandatory = relation::FIRST_IMPLIES_THEN | relation::THEN_IMPLIES_FIRST | relation::ASYMMETRIC;
    let (mut optional, mut corrections) = (BTreeMap::<_, Vec<usize>>::new(), Vec::new());
    for (index, Ordering { first, then, flags }) in configured.iter().enumerate() {
        let sides = (&first.key, &then.key);
        if *flags == relation::ORDERED {
            optional.entry(sides).or_default().push(index);
        } else if flags.contains(relation::ORDERED) && flags.intersects(mandatory) {
            for earlier in optional.remove(&sides).into_iter().flatten() {
                actions.orderings[earlier].flags = *flags;
                corrections.extend(then.resource.map(|then| Correction::Enforce { then }));
            }
        }
    }
    corrections
}

/// Lets what is ordered after a stop or a demotion go ahead if no instance has that role. Pacemaker's graph has an unrunnable
/// action there, which blocks it in an asymmetrical ordering.
pub(super) fn release_fulfilled(
    cluster: &Cluster,
    status: &Status,
    actions: &mut ActionGraph,
) -> Vec<Correction> {
    let mut possible = Vec::new();
    for index in 0..actions.orderings.len() {
        let Ordering { first, then, flags } = &actions.orderings[index];
        let Some(first_id) = first.resource.filter(|_| flags.intersects(relation::ASYMMETRIC)) else {
            continue;
        };
        let end = match first.task(actions) {
            Some(Task::Stop | Task::Stopped) => Task::Stop,
            Some(Task::Demote | Task::Demoted) => Task::Demote,
            _ => continue,
        };
        if !primitives(cluster, first_id).into_iter().any(|id| has_role(status, id, &end)) {
            possible.extend(then.resource.map(|then| Correction::Release { then }));
            actions.orderings[index].flags = relation::ORDERED;
        }
    }
    possible
}

/// Orders the planned end of each dependent before the end and the next beginning of what it depends on, if no instance of that
/// stays. After a fencing, the history no longer shows the stop to which Pacemaker attaches this.
pub(super) fn order_ends_first(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &ActionGraph,
) -> Vec<(ActionId, ActionId)> {
    let in_graph = |id: ResourceId, task: &Task| Vec::from_iter(executed(actions, id, task));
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
    edges
}

/// Orders the end of a provider after the stop of each guest on which a dependent may be active (rule L9). Such a guest is not probed.
pub(super) fn order_after_unprobed_guests(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &ActionGraph,
) -> Vec<(ActionId, ActionId)> {
    let mut edges = Vec::new();
    for node in cluster.node_ids().filter(|&node| !status.node(node).unprobed.is_empty()) {
        let stop = cluster.launcher_of(node).and_then(|id| executed(actions, id, &Task::Stop).next());
        let Some(stop) = stop else { continue };
        for Dependency { dependent, provider, changes: [end, _], .. } in all {
            if primitives(cluster, *dependent).iter().any(|&id| status.is_unprobed_on(cluster, id, node)) {
                let ends =
                    primitives(cluster, *provider).into_iter().flat_map(|id| executed(actions, id, end));
                edges.extend(ends.map(|then| (stop, then)));
            }
        }
    }
    edges
}

/// Orders the beginning of each dependent after the starts of the connections through which alone its provider can be seen. The
/// history of a remote node without a connection may be outdated, and is replaced when that starts.
pub(super) fn order_after_connections(
    cluster: &Cluster,
    all: &[Dependency],
    status: &Status,
    actions: &ActionGraph,
) -> Vec<(ActionId, ActionId)> {
    let in_graph = |id, task| executed(actions, id, task);
    let connecting = |&node: &NodeId| {
        let connection =
            cluster.node(node).connection.filter(|&id| status.resource(id).active_on.is_empty())?;
        in_graph(connection, &Task::Start).next()
    };
    if !cluster.node_ids().any(|node| connecting(&node).is_some()) {
        return Vec::new();
    }
    let mut edges = migrations_after(cluster, actions, connecting);
    for Dependency { dependent, end, provider, .. } in all {
        let begin = beginning(end);
        for instances in members(cluster, *provider) {
            let nodes = instances.iter().flat_map(|&id| &status.resource(id).active_on);
            for first in nodes.map(connecting).collect::<Option<Vec<_>>>().into_iter().flatten() {
                let begins = primitives(cluster, *dependent).into_iter().flat_map(|id| in_graph(id, begin));
                edges.extend(begins.map(|then| (first, then)));
            }
        }
    }
    edges
}

/// Orders each live migration after the start of its target's connection: until then, the SBD of that node is not armed.
fn migrations_after(
    cluster: &Cluster,
    actions: &ActionGraph,
    connecting: impl Fn(&NodeId) -> Option<ActionId>,
) -> Vec<(ActionId, ActionId)> {
    let mut edges = Vec::new();
    for id in (0..cluster.resources.len()).map(ResourceId::new) {
        let targets = required(actions, id, &Task::MigrateFrom).filter_map(|it| actions[it].node);
        for first in targets.filter_map(|node| connecting(&node)) {
            edges.extend(executed(actions, id, &Task::MigrateTo).map(|then| (first, then)));
        }
    }
    edges
}
