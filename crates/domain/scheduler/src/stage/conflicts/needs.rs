// SPDX-License-Identifier: GPL-2.0-or-later
//! The dependencies between top-level resources that constraints and containers imply.

use crate::plan::actions::orderings::{Ordering, Side};
use crate::{ActionId, Cluster, ResourceId, Task, Variant};
use model::Role;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Vertex {
    Resource(ResourceId),
    /// The pseudo-action that `require-all=false` or `clone-min` puts between the sides of an ordering.
    Junction(ActionId),
}

type Edges = BTreeMap<Vertex, BTreeSet<Vertex>>;

/// A directed graph of top-level resources. Neighbours conflict whatever the direction; that only keeps resources
/// with a common prerequisite apart.
#[derive(Default)]
pub(super) struct Needs {
    prerequisites: Edges,
    dependents: Edges,
}

impl Needs {
    pub fn of(cluster: &Cluster) -> Needs {
        let mut needs = Needs::default();
        for ordering in &cluster.initial.actions.orderings {
            needs.add_ordering(cluster, ordering);
        }
        for colocation in &cluster.initial.placement.colocations {
            needs.add(cluster, colocation.dependent, colocation.primary);
            // A dependent's preferences move the primary, and with it the other dependents. Instances stay where they are.
            let variant = cluster.resource(cluster.root_of(colocation.primary)).variant;
            if !matches!(variant, Variant::Clone | Variant::Bundle)
                || colocation.primary_role == Role::Promoted
            {
                needs.add(cluster, colocation.primary, colocation.dependent);
            }
        }
        for (index, resource) in cluster.resources.iter().enumerate() {
            if let Some(launcher) = resource.launcher {
                needs.add(cluster, ResourceId::new(index), launcher);
            }
        }
        needs
    }

    pub fn add(&mut self, cluster: &Cluster, dependent: ResourceId, prerequisite: ResourceId) {
        let vertex = |id| Vertex::Resource(cluster.root_of(id));
        self.link(vertex(dependent), vertex(prerequisite));
    }

    fn add_ordering(&mut self, cluster: &Cluster, ordering: &Ordering) {
        let vertex = |side: &Side| {
            let resource = side.resource.map(|id| Vertex::Resource(cluster.root_of(id)));
            resource.or(side.action.map(Vertex::Junction))
        };
        let (Some(first), Some(then)) = (vertex(&ordering.first), vertex(&ordering.then)) else { return };
        let tasks = [&ordering.first, &ordering.then].map(|side| side.task(&cluster.initial.actions));
        let is_migration = |task: &Task| matches!(task, Task::MigrateTo | Task::MigrateFrom);
        let is_start =
            |task: &Task| matches!(task, Task::Start | Task::Running | Task::Promote | Task::Promoted);
        // Orderings of migrations only repeat those of starts and stops.
        if tasks.iter().flatten().any(is_migration) {
            return;
        }
        let has_junction = [first, then].iter().any(|vertex| matches!(vertex, Vertex::Junction(_)));
        let has_start = tasks.iter().flatten().any(is_start);
        if has_start || has_junction {
            self.link(then, first);
        }
        // A dependent stops before its prerequisite.
        if !has_start || has_junction {
            self.link(first, then);
        }
    }

    fn link(&mut self, dependent: Vertex, prerequisite: Vertex) {
        self.prerequisites.entry(dependent).or_default().insert(prerequisite);
        self.dependents.entry(prerequisite).or_default().insert(dependent);
    }

    /// Returns these top-level resources, and all that they need.
    pub fn with_prerequisites(&self, resources: &BTreeSet<ResourceId>) -> BTreeSet<ResourceId> {
        closure(&self.prerequisites, resources)
    }

    /// Returns these top-level resources, and all that need them.
    pub fn with_dependents(&self, resources: &BTreeSet<ResourceId>) -> BTreeSet<ResourceId> {
        closure(&self.dependents, resources)
    }
}

fn closure(edges: &Edges, from: &BTreeSet<ResourceId>) -> BTreeSet<ResourceId> {
    let mut open: Vec<Vertex> = from.iter().copied().map(Vertex::Resource).collect();
    let mut seen: BTreeSet<Vertex> = open.iter().copied().collect();
    while let Some(vertex) = open.pop() {
        open.extend(edges.get(&vertex).into_iter().flatten().filter(|&&next| seen.insert(next)));
    }
    let resource = |vertex| if let Vertex::Resource(id) = vertex { Some(id) } else { None };
    seen.into_iter().filter_map(resource).collect()
}
