// SPDX-License-Identifier: GPL-2.0-or-later
//! What the CIB says: nodes and resources in arenas, what is configured of them, and the state their history tells.
//!
//! Decides: the shape. Given: a CIB (by `unpack`). Leaves to others: any plan. A [`Cluster`] never changes; a schedule
//! works on copies of the `state` parts.

mod lookup;
mod node;
mod options;
mod resource;
mod tree;

pub use node::{Node, NodeId, NodeKind, NodeState};
pub use options::{ClusterOptions, PlacementStrategy, QuorumPolicy};
pub use resource::{
    Agent, InstanceTerms, MultiplyActive, Parameters, Replica, Resource, ResourceId, ResourceState, Variant,
};

use crate::notation::interval_ms;
use crate::plan::Plan;
use crate::unpack::constraints::ticket::TicketTerms;
use model::options::cluster as option;
use model::{Role, Score, WallTime};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use xml::Element;

/// Everything the scheduler and the displays know of a cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The CIB it was read from.
    pub cib: Element,
    /// The moment for which it was read: rules and expiries were judged by it.
    pub now: WallTime,
    /// Cluster properties.
    pub options: ClusterOptions,
    /// Whether the partition has quorum.
    pub quorate: bool,
    /// The node that is DC, if known.
    pub dc: Option<NodeId>,
    /// Nodes, sorted by name as people sort (numbers by value).
    pub nodes: Vec<Node>,
    /// All resources, members and instances included; parents before children.
    pub resources: Vec<Resource>,
    /// The resources that are in no other, highest priority first, else as configured; removed ones last.
    pub top: Vec<ResourceId>,
    /// Location constraints as they were resolved.
    pub locations: Vec<Location>,
    /// Tickets by their names, also those only constraints name.
    pub tickets: BTreeMap<Arc<str>, Ticket>,
    /// Operations that failed, for the display of failed actions.
    pub failed: Vec<FailedOperation>,
    /// Instances blocked after failures (counted in the display).
    pub blocked_count: usize,
    /// Instances disabled by target-role.
    pub disabled_count: usize,
    /// If something begins, ends or expires: when it does, in seconds since the epoch.
    pub recheck_by: Option<i64>,
    /// What resources need which tickets for.
    pub(crate) ticket_terms: Vec<(ResourceId, TicketTerms)>,
    /// Tags and templates with the resources they stand for.
    pub(crate) tags: BTreeMap<Arc<str>, Vec<Arc<str>>>,
    /// What `rsc_defaults` and `op_defaults` hold.
    pub(crate) defaults: Defaults,
    /// Resources by id.
    pub(crate) by_id: HashMap<Arc<str>, ResourceId>,
    /// Resources by the id under which their history is kept, where that is another one.
    pub(crate) by_history: HashMap<Arc<str>, ResourceId>,
    /// Recurring operations whose failures have expired, by node and their id in the history.
    pub(crate) forgotten: BTreeSet<(NodeId, Arc<str>)>,
    /// There is a fence device, or a watchdog that fences.
    pub(crate) have_fencing: bool,
    /// Some device or resource needs unfencing.
    pub(crate) unfencing: bool,
    /// The starting point of every schedule: the scores, constraints and recovery actions that unpacking implies.
    pub(crate) initial: Plan,
}

/// `rsc_defaults` and `op_defaults`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Defaults {
    /// For resources.
    pub resources: Option<Element>,
    /// For operations.
    pub operations: Option<Element>,
}

/// A resource's score for nodes, from one `rsc_location` (or one of its rules).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    /// The constraint's (or, if it has one, its rule's) id; the strategy's name for what follows from node health.
    pub id: String,
    /// The constraint's id; none for what follows from node health.
    pub constraint: Option<Arc<str>>,
    /// Whose.
    pub resource: ResourceId,
    /// Only in this role, if not unknown.
    pub role: Role,
    /// Nodes with their scores.
    pub nodes: Vec<(NodeId, Score)>,
    /// `resource-discovery`: where the resource is probed.
    pub discovery: Discovery,
}

/// `resource-discovery` of a location constraint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Discovery {
    /// Probed on the nodes as any other.
    #[default]
    Always,
    /// Not probed on the nodes.
    Never,
    /// Probed on these nodes only.
    Exclusive,
}

/// The right to run something in this cluster, not in another one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ticket {
    /// The cluster has it.
    pub granted: bool,
    /// It is to be given up in an orderly way.
    pub standby: bool,
    /// When it was granted last, in seconds since the epoch.
    pub last_granted: Option<i64>,
    /// All that is known of it.
    pub attributes: Parameters,
}

/// A failed operation, as it stands in the history.
#[derive(Clone, Debug)]
pub struct FailedOperation {
    /// The node's name.
    pub node: String,
    /// The resource's (instance's) id.
    pub resource: String,
    /// The `lrm_rsc_op`, with `uname` and `rsc-id` added.
    pub operation: Element,
}

impl Cluster {
    /// Completes the snapshot with the state that unpacking determined.
    pub(crate) fn seal(mut self, initial: Plan) -> Cluster {
        for (node, state) in self.nodes.iter_mut().zip(&initial.status.nodes) {
            node.state.clone_from(state);
        }
        for (resource, state) in self.resources.iter_mut().zip(&initial.status.resources) {
            resource.state.clone_from(state);
        }
        Cluster { recheck_by: initial.report.recheck_by, initial, ..self }
    }

    /// Whether there is anything that could fence: a device, or a watchdog. Where fencing is enabled and there is not, nothing
    /// is started, stopped or moved.
    pub fn has_fencing(&self) -> bool {
        self.have_fencing
    }

    /// A node.
    pub fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.index()]
    }

    /// A resource.
    pub fn resource(&self, id: ResourceId) -> &Resource {
        &self.resources[id.index()]
    }

    /// The node of a name.
    pub fn node_named(&self, name: &str) -> Option<NodeId> {
        let fits = |node: &Node| !node.unborn && node.name.eq_ignore_ascii_case(name);
        self.nodes.iter().position(fits).map(NodeId::new)
    }

    /// The resource of an id (instance names included).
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

    /// The nodes that have been found so far, while the CIB is being read.
    pub(crate) fn born_nodes(&self) -> Vec<NodeId> {
        self.node_ids().filter(|&node| !self.node(node).unborn).collect()
    }

    /// A section of the configuration, shared.
    pub(crate) fn section(&self, name: &str) -> Option<Element> {
        self.cib.descend(&["configuration", name]).cloned()
    }

    /// Returns `fencing-watchdog-timeout` if it enables watchdog fencing, as a negative value also does.
    pub fn watchdog_timeout(&self) -> Option<&str> {
        let value = option::FENCING_WATCHDOG_TIMEOUT.text(&self.options);
        (value.trim_start().starts_with('-') || interval_ms(Some(value)) > 0).then_some(value)
    }

    /// The node of an id, else of a name.
    pub(crate) fn find_node(&self, id: &str, name: Option<&str>) -> Option<NodeId> {
        let fits = |node: &Node| !node.unborn && node.id.eq_ignore_ascii_case(id);
        let by_id = self.nodes.iter().position(fits);
        by_id.map(NodeId::new).or_else(|| self.node_named(name?))
    }

    pub(crate) fn unborn_named(&self, name: &str) -> Option<NodeId> {
        let wanted = |node: &crate::Node| node.unborn && node.name.eq_ignore_ascii_case(name);
        self.nodes.iter().position(wanted).map(NodeId::new)
    }
}
