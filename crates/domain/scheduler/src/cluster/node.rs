// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes and their state.

use crate::plan::placement::Allowed;
use crate::{Discovery, FenceSeries, ResourceId};
use model::{NodeName, Score};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An index into [`crate::Cluster::nodes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(u32);

impl NodeId {
    pub fn new(index: usize) -> NodeId {
        // An arena of nodes never reaches 2^32: a CIB is limited to far fewer elements.
        NodeId(index as u32)
    }

    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeKind {
    /// Runs the full cluster stack.
    #[default]
    Cluster,
    /// `pacemaker-remoted`; reached through a cluster node.
    Remote,
    /// `pacemaker-remoted` in a container or virtual machine that is itself a resource.
    Guest,
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: NodeName,
    /// The node ID (`on_node_uuid`).
    pub id: Arc<str>,
    pub kind: NodeKind,
    /// The connection resource of a remote or guest node.
    pub connection: Option<ResourceId>,
    /// Permanent, transient and built-in attributes, such as `#uname`.
    pub attributes: BTreeMap<Arc<str>, Arc<str>>,
    /// Capacity, from the utilization attributes.
    pub utilization: BTreeMap<Arc<str>, Arc<str>>,
    /// The state before scheduling.
    pub state: NodeState,
    /// The slot is reserved for a node that unpacking has not reached yet.
    pub(crate) reserved: bool,
    /// Whether `attributes` has `#uname`, which every colocation asks of every node.
    pub(crate) has_uname: bool,
}

/// What the cluster expects of a member on which only Corosync runs (rule L6).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CorosyncOnly {
    /// Resources wait for their probes there, until it joins or is fenced.
    Awaited,
    /// A constraint keeps all resources and probes off it, so it is meant only to vote.
    Voter,
}

/// A node's status. Scheduling revises its own copy, for example by marking the node unclean.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeState {
    /// A full member of the cluster.
    pub online: bool,
    /// Still joining, and so unable to run resources.
    pub pending: bool,
    /// Pending, and no DC has recorded that the node was down: any resource may be active on it.
    pub unaccounted: bool,
    /// `None` unless the node is pending, and has no controller.
    pub corosync_only: Option<CorosyncOnly>,
    /// Not allowed to run resources.
    pub standby: bool,
    /// In standby because an operation with `on-fail=standby` failed.
    pub standby_on_fail: bool,
    /// The reason that the node's watchdog, its only fencing, may not fire. Implies standby.
    pub watchdog_problem: Option<Arc<str>>,
    /// The fencings for which the node is parked. Implies standby, and that nothing is probed there.
    pub parked: Option<FenceSeries>,
    /// No resources are started or stopped on the node.
    pub maintenance: bool,
    /// Must be fenced before its resources can be recovered elsewhere.
    pub unclean: bool,
    /// Unclean only because quorum is lost; the node still executes actions.
    pub lacks_only_quorum: bool,
    /// Never seen by the cluster.
    pub unseen: bool,
    /// Has requested shutdown.
    pub shutdown: bool,
    /// Expected to be a member.
    pub expected_up: bool,
    pub is_dc: bool,
    /// No resource is probed there (`resource-discovery-enabled=false`).
    pub discovery_disabled: bool,
    /// The sum of the health attributes; negative means unhealthy.
    pub health: i32,
    /// The base score for every resource; `-INFINITY` if the node cannot run any.
    pub score: Score,
    /// Active primitives, in history order.
    pub running: Vec<ResourceId>,
    /// The sum of the active resources' priorities, for `priority-fencing-delay`.
    pub priority: i32,
    /// The node's series, including the fencing that a failure in its history requires.
    pub(crate) fence_series: Option<FenceSeries>,
    /// The connection was lost; the node's resources must be down before it is re-established.
    pub(crate) remote_reset: bool,
    /// Fenced since the connection was lost.
    pub(crate) remote_fenced: bool,
    /// The remote node gets no resources until it is connected (rule T7).
    pub(crate) is_unreachable: bool,
    /// The maintenance mode recorded in the `node_state`.
    pub(crate) remote_maintenance: bool,
    /// Probes run only where explicitly requested, as on bundle nodes.
    pub(crate) never_probed: bool,
    /// The node's history has been unpacked.
    pub(crate) unpacked: bool,
    /// History IDs of resources that may have been active when their history was erased, and have not been probed
    /// since.
    pub(crate) unprobed: BTreeSet<Arc<str>>,
}

impl Node {
    /// Returns whether this is a remote or guest node.
    pub fn is_reached_through_connection(&self) -> bool {
        self.kind != NodeKind::Cluster
    }
}

impl NodeState {
    /// Returns a resource's initial entry for this node.
    pub(crate) fn as_allowed(&self) -> Allowed {
        let probe = if self.never_probed { Discovery::Never } else { Discovery::Always };
        Allowed { score: self.score.value(), probe, count: 0 }
    }

    /// Returns whether the resource with this ID is one of `unprobed`.
    pub(crate) fn is_unprobed(&self, id: &str) -> bool {
        // Instances of an anonymous clone share the entry without the instance number.
        let base_name = || id.rsplit_once(':').map(|(base, _)| base);
        !self.unprobed.is_empty()
            && (self.unprobed.contains(id) || base_name().is_some_and(|base| self.unprobed.contains(base)))
    }

    /// Returns whether the node's own state allows resources to be assigned to it.
    pub fn is_available(&self) -> bool {
        self.online && !self.shutdown && !self.unclean && !self.standby && !self.maintenance
    }
}
