// SPDX-License-Identifier: GPL-2.0-or-later
//! The snapshot: nodes and resources in arenas, with their configuration and the state that their history implies.
//! Only unpacking modifies it.

mod checks;
mod lookup;
mod node;
mod options;
mod resource;
mod tree;
mod unprobed;

pub use node::{CorosyncOnly, Node, NodeId, NodeKind, NodeState};
pub use options::{ClusterOptions, PlacementStrategy, QuorumPolicy};
pub use resource::{
    Agent, InstanceLimits, MultiplyActive, Parameters, Replica, Resource, ResourceId, ResourceState, Variant,
};

use crate::parse::interval_ms;
use crate::plan::Plan;
use model::options::cluster as option;
use model::{Role, Score, WallTime};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};
use xml::Element;

/// A table that is searched for each history entry, where the standard hash function is a measurable cost.
pub(crate) type NameMap<T> = HashMap<Arc<str>, T, foldhash::fast::RandomState>;

/// An immutable snapshot of a cluster's configuration and status, as returned by [`crate::unpack()`].
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The source CIB.
    pub cib: Element,
    /// The time at which rules and expiries were evaluated.
    pub now: WallTime,
    pub options: ClusterOptions,
    /// Whether the partition has quorum.
    pub quorate: bool,
    /// The node that is DC, if known.
    pub dc: Option<NodeId>,
    /// Sorted by name in natural order (`node2` before `node10`).
    pub nodes: Vec<Node>,
    /// All resources, members and instances included; parents before children.
    pub resources: Vec<Resource>,
    /// Top-level resources by descending priority, then in configuration order; removed resources come last.
    pub top: Vec<ResourceId>,
    /// Location constraints with their rules evaluated.
    pub locations: Vec<Location>,
    /// Tickets by name, including those that only constraints mention.
    pub tickets: BTreeMap<Arc<str>, Ticket>,
    /// The constraints whose ticket is revoked or in standby, for each resource.
    pub missing_tickets: Vec<MissingTicket>,
    /// The failed actions that status displays list.
    pub failed: Vec<FailedOperation>,
    /// Number of blocked resource instances.
    pub blocked_count: usize,
    /// Number of resource instances disabled by `target-role`.
    pub disabled_count: usize,
    /// The next time at which a rule or timeout changes the snapshot, in seconds since the epoch.
    pub recheck_by: Option<i64>,
    /// Ticket constraints, expanded per resource.
    pub(crate) ticket_constraints: Vec<(ResourceId, TicketConstraint)>,
    /// The IDs that each tag or template expands to.
    pub(crate) tags: BTreeMap<Arc<str>, Vec<Arc<str>>>,
    pub(crate) defaults: Defaults,
    pub(crate) by_id: NameMap<ResourceId>,
    /// The elements of the configuration by ID. Only explanations need it.
    pub(crate) configured: OnceLock<HashMap<Box<str>, Element>>,
    /// Resources by history ID, where that differs from the ID.
    pub(crate) by_history: NameMap<ResourceId>,
    /// The positions in `failed`, by the resource's ID without an instance number.
    pub(crate) failed_by_name: NameMap<Vec<usize>>,
    /// Expired failures of recurring operations, by node and history entry ID.
    pub(crate) expired_recurring: BTreeSet<(NodeId, Arc<str>)>,
    /// The nodes that may run a resource whose history was erased.
    pub(crate) unprobed_nodes: Vec<NodeId>,
    /// A fence device or watchdog fencing is configured.
    pub(crate) have_fencing: bool,
    /// Some device or resource needs unfencing.
    pub(crate) unfencing: bool,
    /// The starting point of every schedule: the scores, constraints and recovery actions that unpacking implies.
    pub(crate) initial: Plan,
}

/// `rsc_defaults` and `op_defaults`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Defaults {
    pub resources: Option<Element>,
    pub operations: Option<Element>,
}

/// A resource's score for nodes, from one `rsc_location` (or one of its rules).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    /// The ID of the rule, or else of the constraint. For node health, the name of the strategy.
    pub id: String,
    /// The constraint's ID; `None` for node health.
    pub constraint: Option<Arc<str>>,
    pub resource: ResourceId,
    /// The role that this is limited to; `Unknown` means any.
    pub role: Role,
    pub nodes: Vec<(NodeId, Score)>,
    pub discovery: Discovery,
}

/// `resource-discovery` of a location constraint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Discovery {
    /// Probe the resource on these nodes as usual.
    #[default]
    Always,
    /// Do not probe the resource on these nodes.
    Never,
    /// Probe the resource only on these nodes.
    Exclusive,
}

/// A ticket, which authorizes one site of a multi-site cluster to run certain resources.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ticket {
    pub granted: bool,
    /// Dependent resources are to be stopped or demoted gracefully.
    pub standby: bool,
    /// Seconds since the epoch.
    pub last_granted: Option<i64>,
    /// All attributes of the `ticket_state` except its ID.
    pub attributes: Parameters,
}

/// A ticket that a resource needs, and that this site may not use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingTicket {
    pub resource: ResourceId,
    pub ticket: Arc<str>,
    /// The ID of the constraint.
    pub constraint: Arc<str>,
    /// It is granted, but in standby.
    pub is_standby: bool,
    /// The resource may still run, unpromoted.
    pub bars_only_promotion: bool,
    /// `loss-policy=freeze`: an active resource is left as it is.
    pub freezes: bool,
}

/// `loss-policy`: the response for active resources when their ticket is revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
}

/// A constraint on a ticket, for one resource.
#[derive(Clone, Debug)]
pub(crate) struct TicketConstraint {
    pub constraint: Arc<str>,
    pub ticket: Arc<str>,
    pub granted: bool,
    pub standby: bool,
    pub role: Role,
    pub policy: LossPolicy,
}

/// A failed operation from the resource history.
#[derive(Clone, Debug)]
pub struct FailedOperation {
    /// The node's name.
    pub node: String,
    /// The ID of the resource or instance.
    pub resource: String,
    /// The `lrm_rsc_op`, with `uname` and `rsc-id` added.
    pub operation: Element,
}

impl FailedOperation {
    pub fn record(&self) -> node_state::OpRecord<'_> {
        node_state::OpRecord(&self.operation)
    }
}

impl Cluster {
    /// Completes the snapshot with the state that unpacking determined.
    pub(crate) fn seal(mut self, initial: Plan) -> Cluster {
        for (node, state) in self.nodes.iter_mut().zip(&initial.status.nodes) {
            node.state.clone_from(state);
            // Scheduling sets it in its own copy, unless it releases the node.
            node.state.standby |= state.parked.is_some();
        }
        for (resource, state) in self.resources.iter_mut().zip(&initial.status.resources) {
            resource.state.clone_from(state);
        }
        let unprobed_nodes = self.node_ids().filter(|&node| self.may_run_unprobed(node)).collect();
        Cluster { recheck_by: initial.report.recheck_by, unprobed_nodes, initial, ..self }
    }

    /// Returns whether a fence device or watchdog is configured. If fencing is enabled without one, no resource is
    /// started, stopped or moved.
    pub fn has_fencing(&self) -> bool {
        self.have_fencing
    }

    pub fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.index()]
    }

    pub fn resource(&self, id: ResourceId) -> &Resource {
        &self.resources[id.index()]
    }

    /// Finds a node by name, ignoring case.
    pub fn node_named(&self, name: &str) -> Option<NodeId> {
        let fits = |node: &Node| !node.reserved && node.name == name;
        self.nodes.iter().position(fits).map(NodeId::new)
    }

    /// Finds a resource or instance by ID.
    pub fn resource_named(&self, id: &str) -> Option<ResourceId> {
        self.by_id.get(id).copied()
    }

    pub(crate) fn node_mut(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id.index()]
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut Resource {
        &mut self.resources[id.index()]
    }

    pub(crate) fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len()).map(NodeId::new)
    }

    /// Returns the nodes that unpacking has reached so far.
    pub(crate) fn known_nodes(&self) -> Vec<NodeId> {
        self.node_ids().filter(|&node| !self.node(node).reserved).collect()
    }

    /// Returns a child of `<configuration>`. The clone shares its contents.
    pub(crate) fn section(&self, name: &str) -> Option<Element> {
        self.cib.descend(&["configuration", name]).cloned()
    }

    /// Returns `fencing-watchdog-timeout` if it enables watchdog fencing, as a negative value also does.
    pub fn watchdog_timeout(&self) -> Option<&str> {
        let value = option::FENCING_WATCHDOG_TIMEOUT.text(&self.options);
        (value.trim_start().starts_with('-') || interval_ms(Some(value)) > 0).then_some(value)
    }

    /// Whether `fencing-watchdog-lease` is on, and nodes are fenced by their watchdogs.
    pub fn uses_leases(&self) -> bool {
        self.watchdog_timeout().is_some() && option::FENCING_WATCHDOG_LEASE.get(&self.options)
    }

    /// Finds a node by ID, or else by name.
    pub(crate) fn find_node(&self, id: &str, name: Option<&str>) -> Option<NodeId> {
        let fits = |node: &Node| !node.reserved && node.id.eq_ignore_ascii_case(id);
        let by_id = self.nodes.iter().position(fits);
        by_id.map(NodeId::new).or_else(|| self.node_named(name?))
    }

    pub(crate) fn reserved_node_named(&self, name: &str) -> Option<NodeId> {
        let wanted = |node: &crate::Node| node.reserved && node.name == name;
        self.nodes.iter().position(wanted).map(NodeId::new)
    }
}
