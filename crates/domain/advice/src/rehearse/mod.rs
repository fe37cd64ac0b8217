// SPDX-License-Identifier: GPL-2.0-or-later
//! Plans and evaluates a fencing rehearsal: which devices and topology levels apply to each node, and whether enough of
//! them work. The fencers run the tests.

mod evaluate;
pub mod proof;

use crate::drill::Votes;
use crate::lint;
pub(crate) use evaluate::STATUS_PER_ACTION;
pub use evaluate::{Problem, evaluate, seconds};
use fencing_topology::{NodeAttributes, Topology};
use model::WallTime;
use scheduler::NodeKind;
use std::collections::BTreeSet;
use xml::Element;

/// The device ID for watchdog self-fencing.
pub const WATCHDOG: &str = "watchdog";

/// All ways to fence one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetPlan {
    pub target: String,
    /// Alternatives in the order tried: topology levels or, without a topology, single devices.
    pub steps: Vec<Step>,
}

/// Devices that have to succeed together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The topology level; `None` without a topology.
    pub level: Option<u32>,
    pub devices: Vec<Device>,
}

impl TargetPlan {
    /// Whether the node's watchdog alone can fence it.
    pub fn has_watchdog(&self) -> bool {
        self.steps.iter().any(Step::is_watchdog)
    }

    pub fn is_for_cluster_node(&self, cluster: &scheduler::Cluster) -> bool {
        cluster
            .node_named(&self.target)
            .is_some_and(|id| cluster.node(id).kind == scheduler::NodeKind::Cluster)
    }
}

impl Step {
    pub fn is_watchdog(&self) -> bool {
        matches!(&self.devices[..], [device] if device.id == WATCHDOG)
    }
}

/// A fence device to test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    pub id: String,
    pub agent: String,
    pub targeting: Targeting,
    /// Whether the device has `provides=unfencing`. That marks fabric fencing, which leaves the node running.
    pub unfences: bool,
}

/// What a device's parameters say of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Targeting {
    Included,
    Excluded,
    /// The device has no static targets and must be queried with `list`.
    MustList,
}

/// The result of a device test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Works,
    /// The device failed or returned an invalid response, with the reason.
    Failed(String),
    /// The device is not registered on the node, or cannot fence the target.
    Absent,
}

/// One test of a device, from a node that might have to use it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trial {
    /// The node to fence.
    pub target: String,
    pub device: String,
    /// The node that ran the test.
    pub host: String,
    pub took_ms: u64,
    pub outcome: Outcome,
}

/// Returns the online cluster nodes, whose fencers can run tests.
pub fn hosts(cib: &Element, now: WallTime) -> Vec<String> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let is_there = |node: &&scheduler::Node| node.kind == NodeKind::Cluster && node.state.online;
    cluster.nodes.iter().filter(is_there).map(|node| node.name.to_string()).collect()
}

/// Returns the devices to test for each cluster and remote node, or for the node `only`.
pub fn target_plans(cib: &Element, now: WallTime, only: Option<&str>) -> Vec<TargetPlan> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let devices = lint::fence_targets(cib, now);
    let nodes = cluster.nodes.iter().filter(|node| node.kind != NodeKind::Guest);
    let wanted = nodes.filter(|node| only.is_none_or(|only| node.name == only));
    let topology = topology(cib, now);
    let has_watchdog = lint::waits_for_watchdogs(cib, now);
    let part = |node: &scheduler::Node| {
        let name = node.name.to_lowercase();
        let may = |targets: &Option<BTreeSet<String>>| targets.as_ref().is_none_or(|all| all.contains(&name));
        let prop = |id: &str| {
            let known = devices.iter().find(|device| device.id == id);
            // The fencer applies a device's targets within a level too.
            let targeting = match known.filter(|_| id != WATCHDOG).map(|device| &device.targets) {
                Some(None) => Targeting::MustList,
                Some(targets) if !may(targets) => Targeting::Excluded,
                _ => Targeting::Included,
            };
            Device {
                id: id.to_owned(),
                agent: known.map(|it| it.agent.clone()).unwrap_or_default(),
                targeting,
                unfences: cluster
                    .resource_named(id)
                    .is_some_and(|it| cluster.resource(it).meta.contains_key("provides")),
            }
        };
        let levels = topology.levels_for(&node.name);
        let mut steps: Vec<Step> = levels
            .into_iter()
            .flatten()
            .map(|(level, ids)| Step {
                level: Some(*level),
                devices: ids.iter().map(|id| prop(id)).collect(),
            })
            .collect();
        if steps.is_empty() {
            let able = devices.iter().filter(|device| device.id != WATCHDOG && may(&device.targets));
            steps.extend(able.map(|device| Step { level: None, devices: vec![prop(&device.id)] }));
            steps.extend(has_watchdog.then(|| Step { level: None, devices: vec![prop(WATCHDOG)] }));
        }
        // The host list of the watchdog device excludes nodes from fencing by watchdog.
        if devices.iter().any(|device| device.id == WATCHDOG && !may(&device.targets)) {
            steps.retain(|step| !step.is_watchdog());
        }
        TargetPlan { target: node.name.to_string(), steps }
    };
    wanted.map(part).collect()
}

/// Whether the real test of these nodes is that of their watchdogs, because they hold leases and have no fence device.
pub fn is_tested_by_watchdog(cluster: &scheduler::Cluster, plans: &[TargetPlan]) -> bool {
    let has_only_watchdog =
        |plan: &TargetPlan| plan.steps.iter().all(Step::is_watchdog) && plan.is_for_cluster_node(cluster);
    cluster.uses_leases() && plans.iter().all(has_only_watchdog)
}

pub(crate) fn topology(cib: &Element, now: WallTime) -> Topology {
    let levels =
        cib.child("configuration").map(|configuration| fencing_topology::configured(configuration).0);
    let attributes = scheduler::fence_devices(cib, now, "").attributes.into_iter().map(|(node, own)| {
        let own = own.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        (node.to_string(), own.collect())
    });
    let mut topology = Topology::default();
    // Reporting invalid target patterns is not the rehearsal's job.
    let _wrong = topology.set_from_cib(levels.unwrap_or_default(), attributes.collect::<NodeAttributes>());
    topology
}

/// Returns the reason why a real fencing test of `node` is unsafe or impossible; `None` if it may proceed.
pub fn real_test_blocker(cluster: &scheduler::Cluster, votes: &Votes, node: &str) -> Option<String> {
    let Some(id) = cluster.node_named(node) else { return Some(format!("there is no node {node}")) };
    let state = &cluster.node(id).state;
    if !state.online {
        return Some(format!("{node} is not online"));
    }
    if !state.standby {
        return Some(format!("{node} is not in standby: run 'systole node drain {node}' first"));
    }
    let runs: Vec<&str> = state.running.iter().map(|resource| &*cluster.resource(*resource).id).collect();
    if !runs.is_empty() {
        return Some(format!("{node} still runs {}", runs.join(", ")));
    }
    let online = cluster.nodes.iter().filter(|other| other.kind == NodeKind::Cluster && other.state.online);
    if online.count() < 2 || !cluster.quorate {
        return Some(
            "another online node with quorum is required to fence it and confirm the result".to_owned(),
        );
    }
    let loss = votes.without_nodes(cluster, &[id])?;
    Some(format!("without it, {}{}", loss.text, loss.remedy.map(|it| format!(": {it}")).unwrap_or_default()))
}
