// SPDX-License-Identifier: GPL-2.0-or-later
//! Public queries on a snapshot, for tools and status displays. They report the state before scheduling.

use crate::parse::RuleEffects;
use crate::plan::Plan;
use crate::plan::placement::colocations::ColocationId;
use crate::relation;
use crate::resolve::Resolver;
use crate::stage::scores::NodeScorer;
use crate::unpack::status::history::{active_range, compare_operations, sorted_operations};
use crate::{Cluster, Digests, MetaKey, NodeId, Parameters, ResourceId, Task, Variant};
use model::known_agents;
use model::{Role, Score};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::Element;

/// A colocation, for display.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ColocationInfo<'c> {
    /// The ID of the constraint or its resource set.
    pub id: &'c str,
    pub dependent: ResourceId,
    pub primary: ResourceId,
    /// Never zero.
    pub score: Score,
    /// The dependent's role that the colocation is limited to; `Unknown` means any.
    pub dependent_role: Role,
    /// The primary's role that the colocation is limited to; `Unknown` means any.
    pub primary_role: Role,
    /// The node attribute whose values must match.
    pub attribute: &'c str,
}

/// Internal flags of a resource, for tools that display them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traits {
    /// A promotable clone, or part of one.
    pub promotable: bool,
    /// Instances receive clone notifications.
    pub notify: bool,
    /// Not yet assigned to a node.
    pub unassigned: bool,
    /// Connects a remote or guest node.
    pub remote_connection: bool,
    /// A bundle's connection.
    pub nested: bool,
    /// A bundle's container.
    pub container: bool,
    /// Probed only on nodes with `resource-discovery=exclusive`.
    pub exclusive_probes: bool,
}

impl Cluster {
    /// Returns whether the cluster could fence the node.
    pub fn can_fence(&self, node: NodeId) -> bool {
        self.initial.status.can_fence(self, &self.initial.placement, node)
    }

    /// Finds a resource by ID or by history ID, such as a clone instance without its number.
    pub fn resource_known_as(&self, name: &str) -> Option<ResourceId> {
        self.initial.status.resource_known_as(self, name)
    }

    /// Returns whether any part of a resource is active or, with `all`, every part.
    pub fn is_active(&self, id: ResourceId, all: bool) -> bool {
        self.initial.status.is_active(self, id, all)
    }

    /// Returns the snapshot with the loss policies of missing tickets applied, for tools that show constraints.
    #[must_use]
    pub fn with_lost_tickets(mut self) -> Cluster {
        let Plan { mut status, mut placement, mut actions, mut cache, mut report } =
            std::mem::take(&mut self.initial);
        NodeScorer::new(&self, &mut status, &mut placement, &mut actions, &mut cache, &mut report)
            .apply_tickets();
        self.ticket_constraints.clear();
        self.seal(Plan { status, placement, actions, cache, report })
    }

    /// Returns the meta-attributes of a non-recurring operation, with their defaults.
    pub fn meta_of(&self, id: ResourceId, task: &str) -> Parameters {
        let task = &Task::from(task);
        let config = self.operation_config(id, task, 0, true);
        self.with_resolver(|resolver| resolver.action_meta(id, None, task, 0, config.as_ref()))
    }

    /// Returns the timeout of a non-recurring operation.
    pub fn timeout_ms_of(&self, id: ResourceId, task: &str) -> u64 {
        self.meta_of(id, task)
            .get(MetaKey::Timeout.name())
            .and_then(|timeout| timeout.parse().ok())
            .unwrap_or_default()
    }

    /// Computes an operation's digests on a node from the configuration and `overrides`.
    ///
    /// `operation` is the history entry that they will be compared with, if any.
    pub fn digests(
        &self,
        resource: ResourceId,
        node: NodeId,
        (task, interval_ms): (&str, u64),
        operation: Option<&Element>,
        overrides: &Parameters,
    ) -> Digests {
        self.with_resolver(|resolver| {
            resolver.digests(resource, node, (&Task::from(task), interval_ms), operation, overrides)
        })
    }

    /// Returns `cib`, from which this cluster was unpacked, with digests that match the current configuration.
    ///
    /// For tools that see only part of the configuration, and so cannot compare digests.
    pub fn with_current_digests(self, cib: Element) -> Element {
        let Plan { status, placement, mut cache, mut report, .. } = Plan::new(&self);
        Resolver::new(&self, &status, &placement, &mut cache, &mut report).with_current_digests(cib)
    }

    fn with_resolver<T>(&self, query: impl FnOnce(&mut Resolver<'_>) -> T) -> T {
        // Tools ask about each resource in turn, so this must not copy the plan.
        let (mut cache, mut report) = Default::default();
        query(&mut Resolver::new(
            self,
            &self.initial.status,
            &self.initial.placement,
            &mut cache,
            &mut report,
        ))
    }

    /// Returns the outermost enclosing group or clone, or the resource itself. Does not ascend into a bundle.
    pub fn outermost(&self, id: ResourceId) -> ResourceId {
        self.top_of(id)
    }

    /// Returns whether a resource is a bundle or part of one.
    pub fn is_of_bundle(&self, id: ResourceId) -> bool {
        self.is_bundled(id)
    }

    pub fn traits(&self, id: ResourceId) -> Traits {
        Traits {
            promotable: self.resource(id).promotable,
            notify: self.resource(id).notify,
            unassigned: self.initial.placement.resource(id).unassigned,
            remote_connection: self.resource(id).remote_connection,
            nested: self.resource(id).nested,
            container: self.resource_in_container(id).is_some(),
            exclusive_probes: self.initial.placement.resource(id).exclusive_probes,
        }
    }

    /// Returns the current role; for a group or clone, the highest role among its children.
    pub fn role_of(&self, id: ResourceId) -> Role {
        self.initial.status.current_role(self, id)
    }

    /// Returns the node that counts as the resource's current one; `None` if it is inactive.
    pub fn node_of(&self, id: ResourceId) -> Option<NodeId> {
        self.active_node(id).0
    }

    /// Returns the number of nodes on which a resource is active.
    pub fn active_count(&self, id: ResourceId) -> usize {
        self.active_node(id).1
    }

    /// Returns the current node and the number of active nodes. Unclean and offline nodes count only if the resource
    /// requires fencing.
    pub fn node_and_active_count(&self, id: ResourceId) -> (Option<NodeId>, usize) {
        let (node, all, clean) = self.active_node(id);
        (node, if self.initial.status.resource(id).needs_fencing { all } else { clean })
    }

    /// For a bundle, considers only the containers.
    fn active_node(&self, id: ResourceId) -> (Option<NodeId>, usize, usize) {
        let resource = self.resource(id);
        if resource.variant != Variant::Bundle {
            return self.initial.status.active_nodes(self, id);
        }
        let runs = |id: &ResourceId| !self.initial.status.resource(*id).active_on.is_empty();
        let containers: Vec<ResourceId> =
            resource.replicas.iter().map(|replica| replica.container).filter(runs).collect();
        if let &[container] = containers.as_slice() {
            return self.initial.status.active_nodes(self, container);
        }
        let nodes: Vec<NodeId> = containers
            .iter()
            .flat_map(|&id| self.initial.status.resource(id).active_on.iter().copied())
            .collect();
        let distinct: BTreeSet<NodeId> = nodes.iter().copied().collect();
        let is_clean = |node: &&NodeId| {
            let state = self.initial.status.node(**node);
            state.online && !state.unclean
        };
        let first_clean = nodes.iter().find(is_clean).or(nodes.first());
        (first_clean.copied(), distinct.len(), distinct.iter().filter(is_clean).count())
    }

    /// Returns the distinct nodes on which a resource or its descendants are active, in history order.
    pub fn locations_of(&self, id: ResourceId) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        self.gather_locations(id, &mut nodes);
        nodes
    }

    // Resources are nested a few levels deep, which bounds the recursion.
    fn gather_locations(&self, id: ResourceId, nodes: &mut Vec<NodeId>) {
        let resource = self.resource(id);
        if resource.children.is_empty() {
            for &node in &self.initial.status.resource(id).active_on {
                if !nodes.contains(&node) {
                    nodes.push(node);
                }
            }
        }
        resource.children.iter().for_each(|&child| self.gather_locations(child, nodes));
    }

    /// Iterates over a resource's allowed nodes and their scores before scheduling.
    pub fn nodes_considered(&self, id: ResourceId) -> impl Iterator<Item = (NodeId, Score)> {
        let table = self.initial.placement.resource(id).allowed.iter().enumerate();
        table.filter_map(|(index, allowed)| {
            let score = Score::new(i64::from(allowed.as_ref()?.score));
            Some((NodeId::new(index), score))
        })
    }

    /// Iterates over the colocations in which the resource is the dependent, highest priority first.
    pub fn colocations_as_dependent(&self, id: ResourceId) -> impl Iterator<Item = ColocationInfo<'_>> {
        self.initial.placement.resource(id).this_with.iter().map(|&id| self.colocation_info(id))
    }

    /// Iterates over the colocations in which the resource is the primary, highest priority first.
    pub fn colocations_as_primary(&self, id: ResourceId) -> impl Iterator<Item = ColocationInfo<'_>> {
        self.initial.placement.resource(id).with_this.iter().map(|&id| self.colocation_info(id))
    }

    /// Iterates over the ordering constraints by which an action cannot run without another: the first resource and its task,
    /// then the second.
    pub fn prerequisites(&self) -> impl Iterator<Item = [(ResourceId, String); 2]> {
        let blocks = relation::UNRUNNABLE_FIRST_BLOCKS | relation::ASYMMETRIC;
        let orderings = self.initial.actions.orderings.iter().filter(move |it| it.flags.intersects(blocks));
        orderings.filter_map(|ordering| {
            let [first, then] = [&ordering.first, &ordering.then].map(|side| {
                Some((side.resource?, side.key.as_ref()?.parse::<model::OpKey>().ok()?.operation))
            });
            Some([first?, then?])
        })
    }

    fn colocation_info(&self, id: ColocationId) -> ColocationInfo<'_> {
        let colocation = self.initial.placement.colocation(id);
        ColocationInfo {
            id: &colocation.id,
            dependent: colocation.dependent,
            primary: colocation.primary,
            score: colocation.score,
            dependent_role: colocation.dependent_role,
            primary_role: colocation.primary_role,
            attribute: &colocation.attribute,
        }
    }

    /// Evaluates a resource's parameters. Without a node, rules see no node attributes.
    pub fn parameters_on(&self, id: ResourceId, node: Option<NodeId>) -> Parameters {
        self.read_parameters(id, node, &mut RuleEffects::default())
    }

    /// Returns the IDs that a tag or template expands to, in order; `None` if it does not exist.
    pub fn ids_tagged(&self, tag: &str) -> Option<&[Arc<str>]> {
        self.tags.get(tag).map(Vec::as_slice)
    }

    /// Returns what is known of a primitive's agent.
    pub fn known_agent(&self, id: ResourceId) -> &'static known_agents::Agent {
        let agent = self.resource(id).agent.as_ref().filter(|agent| &*agent.class == "ocf");
        agent
            .map_or(&known_agents::OTHER, |agent| known_agents::named(agent.provider.as_deref(), &agent.name))
    }

    /// Returns whether a resource is a promotable clone or part of one.
    pub fn is_promotable(&self, id: ResourceId) -> bool {
        self.resource(self.top_of(id)).promotable
    }

    /// Returns the fail count, including expired failures, and the time of the last failure in seconds since the
    /// epoch (zero if unknown).
    pub fn failures_on(&self, resource: ResourceId, node: NodeId) -> (i32, i64) {
        let (count, last) = self.initial.status.recorded_failures(self, resource, node);
        (count, if count > 0 { last } else { 0 })
    }
}

/// Returns the operations of an `lrm_resource`, oldest first. With `only_active`, returns those since the last start,
/// and none if the resource was stopped afterwards.
pub fn operations_of(entry: &Element, only_active: bool) -> Vec<Element> {
    let mut operations = sorted_operations(entry);
    if !only_active {
        return operations;
    }
    let (start, stop) = active_range(&operations);
    if start < stop {
        return Vec::new();
    }
    operations.drain(..start.unwrap_or(0)).for_each(drop);
    operations
}

/// Compares two history entries chronologically; `Equal` if undecidable. This is not a total order.
pub fn order_of_operations(a: &Element, b: &Element) -> Ordering {
    compare_operations(a, b)
}
