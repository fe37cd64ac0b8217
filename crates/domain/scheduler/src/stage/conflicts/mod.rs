// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the actions that must not run beside the unfinished actions of earlier transitions (rule T7).
//!
//! The graph's own orderings are not enough. A pending stop can read as a completed one, and the graph then has nothing
//! that the next stop, or a start elsewhere, would wait for. So conflicts follow from the configuration.

mod needs;

use crate::parse::base_name;
use crate::plan::actions::ActionGraph;
use crate::{Action, Cluster, MetaKey, NodeId, NodeKind, ResourceId, Task};
use graph::{TransitionGraph, UnfinishedAction};
use model::{Flaw, flaw};
use needs::Needs;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the IDs of the held actions; `None` if the input lists no unfinished action.
pub(super) fn held_actions(
    cluster: &Cluster,
    actions: &ActionGraph,
    graph: &TransitionGraph,
) -> Option<Vec<i32>> {
    let unfinished = UnfinishedAction::read_all(&cluster.cib);
    if unfinished.is_empty() {
        return None;
    }
    let conflicts = Conflicts::new(cluster, &unfinished);
    let planned = || actions.all.iter().filter(|action| action.in_graph);
    let root = |action: &Action| action.resource.map(|id| cluster.root_of(id));
    let mut roots: BTreeMap<i32, ResourceId> = BTreeMap::new();
    let mut of_root: BTreeMap<ResourceId, Vec<i32>> = BTreeMap::new();
    for (id, root) in planned().filter_map(|action| Some((action.id, root(action)?))) {
        roots.insert(id, root);
        of_root.entry(root).or_default().push(id);
    }
    let mut waiting: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for synapse in &graph.synapses {
        for input in &synapse.inputs {
            waiting
                .entry(input.id)
                .or_default()
                .extend(synapse.actions.iter().map(|action| action.identity.id));
        }
    }
    // A resource is held as a whole, so that it is not stopped while its start has to wait.
    let mut open: Vec<i32> =
        planned().filter(|action| conflicts.holds(action)).map(|action| action.id).collect();
    let mut held = BTreeSet::new();
    while let Some(id) = open.pop() {
        if held.insert(id) {
            open.extend(waiting.remove(&id).unwrap_or_default());
            open.extend(roots.get(&id).and_then(|root| of_root.remove(root)).unwrap_or_default());
        }
    }
    Some(held.into_iter().collect())
}

/// Whether the input lists an unfinished action of a primitive, whose history then shows an intermediate state.
pub(super) fn is_unfinished(cluster: &Cluster, id: ResourceId) -> bool {
    let name = base_name(&cluster.resource(id).id);
    let unfinished = UnfinishedAction::read_all(&cluster.cib);
    unfinished.iter().any(|action| action.resource.as_deref().map(base_name) == Some(name))
}

/// The resources and nodes that unfinished actions reserve. Resources are top-level ones.
struct Conflicts<'a> {
    cluster: &'a Cluster,
    /// Resources with unfinished actions.
    busy: BTreeSet<ResourceId>,
    /// The busy resources, and those that need them.
    dependents: BTreeSet<ResourceId>,
    /// Resources on which no action may run.
    held: BTreeSet<ResourceId>,
    /// An unfinished action belongs to a resource that is no longer configured, so its relations are unknown.
    has_unknown: bool,
    /// The input may misstate whether a remote or guest node is up, and so where any resource is active.
    has_connection: bool,
    /// Nodes with unfinished resource actions.
    busy_nodes: BTreeSet<NodeId>,
    /// Targets of unfinished fencing or unfencing.
    fence_targets: BTreeSet<NodeId>,
}

impl<'a> Conflicts<'a> {
    fn new(cluster: &'a Cluster, unfinished: &[UnfinishedAction]) -> Conflicts<'a> {
        let mut by_name: BTreeMap<&str, Vec<ResourceId>> = BTreeMap::new();
        for (index, resource) in cluster.resources.iter().enumerate() {
            by_name.entry(base_name(&resource.id)).or_default().push(ResourceId::new(index));
        }
        let mut this = Conflicts {
            cluster,
            busy: BTreeSet::new(),
            dependents: BTreeSet::new(),
            held: BTreeSet::new(),
            has_unknown: false,
            has_connection: false,
            busy_nodes: BTreeSet::new(),
            fence_targets: BTreeSet::new(),
        };
        let mut needs = Needs::of(cluster);
        let mut changes_capacity = false;
        for action in unfinished {
            let task = Task::from(action.operation.as_str());
            let node = action.node.as_deref().and_then(|name| cluster.node_named(name));
            if task == Task::Fence {
                this.fence_targets.extend(node);
                continue;
            }
            this.busy_nodes.extend(node);
            let instances = action.resource.as_deref().and_then(|name| by_name.get(base_name(name)));
            let instances = instances.map(Vec::as_slice).unwrap_or_default();
            this.has_unknown |= instances.is_empty();
            let is_starting = instances.iter().any(|&id| cluster.resource(id).state.start_pending);
            for &id in instances {
                let (resource, root) = (cluster.resource(id), cluster.root_of(id));
                this.busy.insert(root);
                this.has_unknown |= cluster.resource(root).state.removed;
                // Only a bundle's own primitive runs in its nodes, and nothing runs in a guest that is starting.
                let carries_node = resource.remote_connection
                    || cluster.guest_connection_of(id).is_some() && !(task == Task::Start && is_starting);
                this.has_connection |= carries_node && !cluster.is_bundled(id);
                let moves = matches!(task, Task::Stop | Task::MigrateTo | Task::MigrateFrom)
                    || task == Task::Start && !is_starting;
                changes_capacity |= moves && has_utilization(cluster, root);
                if let Some(connection) = node.and_then(|node| cluster.node(node).connection) {
                    needs.add(cluster, id, connection);
                }
            }
        }
        this.dependents = needs.with_dependents(&this.busy);
        this.held = &needs.with_prerequisites(&this.busy) | &this.dependents;
        if changes_capacity && cluster.uses_utilization() {
            this.held.extend(cluster.top.iter().filter(|&&root| has_utilization(cluster, root)));
        }
        this
    }

    /// Whether an action conflicts by itself, apart from what it waits for.
    fn holds(&self, action: &Action) -> bool {
        if flaw::has(Flaw::NoConflicts) {
            return false;
        }
        let cluster = self.cluster;
        let is_on = |nodes: &BTreeSet<NodeId>| action.node.is_some_and(|node| nodes.contains(&node));
        let connection =
            action.node.and_then(|node| cluster.node(node).connection).map(|id| cluster.root_of(id));
        let is_through = |roots: &BTreeSet<ResourceId>| connection.is_some_and(|root| roots.contains(&root));
        if is_on(&self.fence_targets) || self.repeats_start(action) {
            return true;
        }
        if action.task == Task::Fence && !action.pseudo {
            if !self.fence_targets.is_empty() && !cluster.options.concurrent_fencing {
                return true;
            }
            if action.meta(MetaKey::StonithAction) != Some("on") {
                let is_remote = action.node.is_some_and(|node| cluster.node(node).kind != NodeKind::Cluster);
                return is_remote && (self.has_unknown || is_through(&self.busy));
            }
            if is_on(&self.busy_nodes) {
                return true;
            }
        }
        let is_held = |root: ResourceId| self.held.contains(&root) || cluster.resource(root).state.removed;
        self.has_unknown
            || self.has_connection
            || action.task == Task::Shutdown
            || is_through(&self.dependents)
            || action.resource.is_some_and(|id| is_held(cluster.root_of(id)))
    }

    /// Whether an action starts a resource where it is active already, because a node that is being fenced has it too. Every plan
    /// has that start until the fencing ends, and a remote connection's start causes the next plan.
    fn repeats_start(&self, action: &Action) -> bool {
        let Some((id, node)) = action.resource.zip(action.node) else { return false };
        let active_on = &self.cluster.resource(id).state.active_on;
        action.task == Task::Start
            && active_on.contains(&node)
            && active_on.iter().any(|other| self.fence_targets.contains(other))
    }
}

// Resources are nested a few levels deep, which bounds the recursion.
fn has_utilization(cluster: &Cluster, id: ResourceId) -> bool {
    let resource = cluster.resource(id);
    !resource.utilization.is_empty() || resource.children.iter().any(|&child| has_utilization(cluster, child))
}
