// SPDX-License-Identifier: GPL-2.0-or-later
//! The placement: score tables, assignments, and the ranking of nodes.

pub(crate) mod colocations;
pub(crate) mod instances;
pub(crate) mod ledger;

use super::Status;
use crate::parse::merge_sort;
use crate::{Cause, Cluster, Discovery, Location, NodeId, NodeState, PlacementStrategy, ResourceId, Variant};
use colocations::{Colocation, ColocationId};
use ledger::{CauseId, Ledger};
use model::{Role, Score};
use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Node scores, colocations, and the node assigned to each resource.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placement {
    /// Indexed by [`ResourceId`].
    pub resources: Vec<ResourcePlacement>,
    /// Indexed by [`NodeId`]. Empty during unpacking.
    pub nodes: Vec<NodeLoad>,
    /// Top-level resources in assignment order. Empty during unpacking.
    pub top: Vec<ResourceId>,
    /// Configured and implicit colocations, indexed by [`ColocationId`].
    pub colocations: Vec<Colocation>,
    pub ledger: Ledger,
}

/// One resource's scores and assignment.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResourcePlacement {
    pub allowed: NodeTable,
    pub assigned: Option<NodeId>,
    /// The score of the assigned node at the time of assignment.
    pub assigned_score: i32,
    /// No decision has been made yet. A resource that can run nowhere is not unassigned.
    pub unassigned: bool,
    /// Assignment is in progress; guards against colocation cycles.
    pub assigning: bool,
    /// Number of times that a bundle's assignment was re-entered.
    pub reentered: usize,
    /// The scores are being merged into another resource's; guards against colocation cycles.
    pub updating: bool,
    /// Probed only on nodes with `resource-discovery=exclusive`.
    pub exclusive_probes: bool,
    /// Children in scheduling order: clone instances are re-sorted. Empty during unpacking.
    pub children: Vec<ResourceId>,
    /// Colocations in which the resource is the dependent.
    pub this_with: Vec<ColocationId>,
    /// Colocations in which the resource is the primary.
    pub with_this: Vec<ColocationId>,
    /// A missing ticket forbids promotion.
    pub promotion_barred: bool,
    /// The instance's rank for promotion; higher wins.
    pub promotion_priority: i32,
    /// The agent set no promotion score; only a colocation by a shared node attribute favours the instance.
    pub promoted_without_score: bool,
    pub promotion: Promotion,
}

/// The load assigned to a node so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeLoad {
    pub resource_count: usize,
    /// Remaining utilization capacity.
    pub capacity: Capacity,
}

/// A resource's entry for one allowed node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Allowed {
    /// Exceeds the infinities only while scores are merged; see `stage::assign::influence`.
    pub score: i32,
    pub probe: Discovery,
    /// Number of instances assigned to (or promoted on) the node so far.
    pub count: usize,
}

/// A resource's entries, indexed by node; `None` where the resource is not allowed.
pub type NodeTable = Vec<Option<Allowed>>;

/// The once-only promotion steps that a clone has completed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Promotion {
    /// Promotion scores have been added to the instances' node scores.
    pub scores_added: bool,
    /// The instances have been sorted by promotion priority.
    pub sorted: bool,
}

impl Promotion {
    /// Whether roles are being, or have been, chosen.
    pub(crate) const fn is_sorted(self) -> bool {
        self.sorted
    }
}

/// Amounts by utilization attribute.
pub(crate) type Capacity = BTreeMap<Arc<str>, i64>;

impl Location {
    /// Returns the ledger cause for this constraint's scores.
    pub(crate) fn cause(&self) -> Cause {
        let id = Arc::<str>::from(self.id.as_str());
        match &self.constraint {
            Some(constraint) if **constraint == *id => Cause::Location { id, rule: None },
            Some(constraint) => Cause::Location { id: Arc::clone(constraint), rule: Some(id) },
            None => Cause::Health { strategy: id },
        }
    }
}

impl Placement {
    pub(crate) fn node(&self, id: NodeId) -> &NodeLoad {
        &self.nodes[id.index()]
    }

    pub(crate) fn node_mut(&mut self, id: NodeId) -> &mut NodeLoad {
        &mut self.nodes[id.index()]
    }

    pub(crate) fn resource(&self, id: ResourceId) -> &ResourcePlacement {
        &self.resources[id.index()]
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut ResourcePlacement {
        &mut self.resources[id.index()]
    }

    /// Returns the assigned node; for a collective, the node that all assigned children share, if any.
    pub(crate) fn assigned_node(&self, cluster: &Cluster, id: ResourceId) -> Option<NodeId> {
        let resource = cluster.resource(id);
        if resource.children.is_empty() {
            return self.resource(id).assigned;
        }
        let mut nodes: Vec<NodeId> = Vec::new();
        for &child in &resource.children {
            if let Some(node) = self.assigned_node(cluster, child)
                && !nodes.contains(&node)
            {
                nodes.push(node);
            }
        }
        match nodes.as_slice() {
            &[node] => Some(node),
            _ => None,
        }
    }

    /// Returns the distinct current or assigned nodes of a resource and its descendants.
    pub(crate) fn locations(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        current: bool,
    ) -> Vec<NodeId> {
        let resource = cluster.resource(id);
        if resource.children.is_empty() {
            return match current {
                true => status.resource(id).active_on.clone(),
                false => self.resource(id).assigned.into_iter().collect(),
            };
        }
        let mut nodes: Vec<NodeId> = Vec::new();
        for &child in &self.resource(id).children {
            for node in self.locations(cluster, status, child, current) {
                if !nodes.contains(&node) {
                    nodes.push(node);
                }
            }
        }
        nodes
    }

    /// Returns the current or assigned node, if there is exactly one.
    pub(crate) fn location(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        current: bool,
    ) -> Option<NodeId> {
        match self.locations(cluster, status, id, current).as_slice() {
            &[node] => Some(node),
            _ => None,
        }
    }

    /// Adds a score for a resource and its descendants on one node or, with `None`, on all nodes.
    pub(crate) fn add_location(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        node: Option<NodeId>,
        score: Score,
        cause: impl FnOnce() -> Cause,
    ) {
        let cause = self.ledger.cause(cause);
        let nodes: Vec<NodeId> = match node {
            Some(node) => vec![node],
            None => cluster.known_nodes(),
        };
        for &node in &nodes {
            self.add_node_score(cluster, status, id, node, score, cause);
        }
        if node.is_none() && score == Score::MINUS_INFINITY {
            self.resource_mut(id).assigned = None;
        }
    }

    fn add_node_score(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        node: NodeId,
        score: Score,
        cause: Option<CauseId>,
    ) {
        for index in 0..cluster.resource(id).children.len() {
            let child = cluster.resource(id).children[index];
            self.add_node_score(cluster, status, child, node, score, cause);
        }
        let fresh = status.node(node).as_allowed();
        if let Some(entry) = self.resource_mut(id).allowed.get_mut(node.index()) {
            let allowed = entry.get_or_insert(fresh);
            allowed.score = add_scores(allowed.score, score.value());
        }
        self.record_term(id, node, score.value(), cause);
    }

    /// Sets the resource's score to `-INFINITY` on all nodes.
    pub(crate) fn ban_everywhere(
        &mut self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        cause: impl FnOnce() -> Cause,
    ) {
        let score = Score::MINUS_INFINITY.value();
        let banned = |state: &NodeState| Allowed { score, ..state.as_allowed() };
        let nodes = cluster.nodes.iter().zip(&status.nodes);
        let table = nodes.map(|(node, state)| (!node.reserved).then(|| banned(state))).collect();
        self.resource_mut(id).allowed = table;
        self.record_changes(id, cause);
    }

    /// Applies a location constraint to one resource. Returns false if the role does not match.
    pub(crate) fn apply_location_to(
        &mut self,
        status: &Status,
        id: ResourceId,
        location: &Location,
        no_scores: bool,
    ) -> bool {
        if location.role != Role::Unknown && location.role != status.resource(id).next_role {
            return false;
        }
        let mut exclusive = false;
        for &(node, score) in &location.nodes {
            let score = if no_scores { 0 } else { score.value() };
            let fresh = Allowed { score, ..status.node(node).as_allowed() };
            let Some(entry) = self.resource_mut(id).allowed.get_mut(node.index()) else { continue };
            let allowed = match entry {
                Some(allowed) => {
                    allowed.score = add_scores(allowed.score, score);
                    allowed
                }
                None => entry.insert(fresh),
            };
            if allowed.probe < location.discovery {
                exclusive |= location.discovery == Discovery::Exclusive;
                allowed.probe = location.discovery;
            }
        }
        self.resource_mut(id).exclusive_probes |= exclusive;
        true
    }

    /// Returns a resource's allowed nodes, best first.
    pub(crate) fn sorted_allowed(
        &self,
        cluster: &Cluster,
        status: &Status,
        id: ResourceId,
        preferred: Option<NodeId>,
    ) -> Vec<NodeId> {
        let known = self.resource(id).allowed.iter().enumerate();
        let mut nodes: Vec<(NodeId, i32)> = known
            .filter_map(|(index, allowed)| Some((NodeId::new(index), allowed.as_ref()?.score)))
            .collect();
        if cluster.options.placement == PlacementStrategy::Balanced {
            nodes = self.in_table_order(cluster, nodes, |&(node, _)| node);
            nodes.reverse();
            nodes = merge_sort(&nodes, &|a, b| self.compare_nodes(cluster, status, *a, *b, preferred));
        } else {
            nodes.sort_by(|a, b| self.compare_nodes(cluster, status, *a, *b, preferred));
        }
        nodes.into_iter().map(|(node, _)| node).collect()
    }

    /// Arranges nodes in Pacemaker's hash table order. Capacities are not totally ordered, so the input order
    /// matters.
    pub(crate) fn in_table_order<T: Copy>(
        &self,
        cluster: &Cluster,
        nodes: Vec<T>,
        node: impl Fn(&T) -> NodeId,
    ) -> Vec<T> {
        let order = model::table_order(nodes.iter().map(|one| &*cluster.node(node(one)).id));
        order.into_iter().map(|index| nodes[index]).collect()
    }

    pub(crate) fn compare_nodes(
        &self,
        cluster: &Cluster,
        status: &Status,
        a: (NodeId, i32),
        b: (NodeId, i32),
        preferred: Option<NodeId>,
    ) -> Ordering {
        let score = |(node, score): (NodeId, i32)| {
            let available = status.node(node).is_available();
            if available { score } else { Score::MINUS_INFINITY.value() }
        };
        let ((node_a, _), (node_b, _)) = (a, b);
        let by_score = Reverse(score(a)).cmp(&Reverse(score(b)));
        let by_name = || cluster.node(node_a).name.cmp(&cluster.node(node_b).name);
        if cluster.options.placement == PlacementStrategy::Minimal {
            return by_score.then_with(by_name);
        }
        let load = |node: NodeId| self.node(node).resource_count;
        let by_capacity = || match cluster.options.placement {
            PlacementStrategy::Balanced => self.compare_capacities(node_a, node_b),
            _ => Ordering::Equal,
        };
        by_score
            .then_with(by_capacity)
            .then_with(|| load(node_a).cmp(&load(node_b)))
            .then_with(|| (preferred != Some(node_a)).cmp(&(preferred != Some(node_b))))
            .then_with(by_name)
    }

    /// Returns `Less` if `a` has more free capacity than `b` in more attributes than the reverse.
    pub(crate) fn compare_capacities(&self, a: NodeId, b: NodeId) -> Ordering {
        let (a, b) = (&self.node(a).capacity, &self.node(b).capacity);
        let mut balance = 0;
        for (name, &has) in a {
            balance += match has.cmp(&b.get(name).copied().unwrap_or(0)) {
                Ordering::Greater => -1,
                Ordering::Less => 1,
                Ordering::Equal => 0,
            };
        }
        for (_, &has) in b.iter().filter(|(name, _)| !a.contains_key(*name)) {
            balance += has.signum();
        }
        balance.cmp(&0)
    }

    /// Looks up a node attribute, honouring the resource's `container-attribute-target`.
    pub(crate) fn attribute_for<'c>(
        &self,
        cluster: &'c Cluster,
        status: &Status,
        node: NodeId,
        name: &str,
        resource: ResourceId,
        current: bool,
    ) -> Option<&'c str> {
        let source = cluster.attribute_source(resource);
        self.attribute_from(
            cluster,
            status,
            node,
            name,
            source.is_some_and(|source| source.eq_ignore_ascii_case("host")),
            current,
        )
    }

    /// Looks up a node attribute or, with `of_host`, that of a guest's current or assigned host.
    fn attribute_from<'c>(
        &self,
        cluster: &'c Cluster,
        status: &Status,
        node: NodeId,
        name: &str,
        of_host: bool,
        current: bool,
    ) -> Option<&'c str> {
        let mut node = node;
        if let Some(launcher) = cluster.launcher_of(node).filter(|_| of_host) {
            node = match current {
                true => *status.resource(launcher).active_on.first()?,
                false => self.resource(launcher).assigned?,
            };
        }
        cluster.node(node).attributes.get(name).map(|value| &**value)
    }

    /// Looks up the attribute by which a colocation compares nodes.
    pub(crate) fn colocation_value<'c>(
        &self,
        cluster: &'c Cluster,
        status: &Status,
        node: NodeId,
        name: &str,
        resource: ResourceId,
    ) -> Option<&'c str> {
        // Only the bundled resource can run on a bundle node, so compare the container's host.
        let in_bundle = cluster.is_bundle_node(node)
            && cluster.resource(cluster.top_of(resource)).variant == Variant::Clone
            && cluster.is_bundled(resource);
        if in_bundle {
            return self.attribute_from(cluster, status, node, name, true, false);
        }
        self.attribute_for(cluster, status, node, name, resource, false)
    }
}

/// Adds two scores, clamping each to the infinities first.
pub(crate) fn add_scores(a: i32, b: i32) -> i32 {
    (Score::new(i64::from(a)) + Score::new(i64::from(b))).value()
}

pub(crate) fn same_value(a: Option<&str>, b: Option<&str>) -> bool {
    match (a, b) {
        (Some(a), Some(b)) => a.eq_ignore_ascii_case(b),
        (a, b) => a.is_none() && b.is_none(),
    }
}
