// SPDX-License-Identifier: GPL-2.0-or-later
//! What has to be tried so that one knows whether nodes could be fenced, and what it means how that went.
//!
//! Decides: which devices are for which node, in which levels; whether that is enough. Given: the CIB, and what came of each
//! trial. Leaves to others: trying (fencers do, on their nodes), and the time it takes.

mod judge;

use crate::lint;
use fencing_topology::{NodeAttributes, Topology};
pub use judge::{Remark, judge, seconds};
use model::WallTime;
use scheduler::NodeKind;
use std::collections::BTreeSet;
use xml::Element;

/// The device that is a node's own watchdog.
pub const WATCHDOG: &str = "watchdog";
/// The attribute of a node that says when it was last fenced to see whether that works, in seconds since the epoch.
pub const PROOF: &str = "fencing-proof";

/// Everything that can fence one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The node.
    pub target: String,
    /// What is tried one after the other: levels, or, without any, each device.
    pub steps: Vec<Step>,
}

/// Devices that have to succeed together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The level's number; without levels, none.
    pub level: Option<u32>,
    /// The devices.
    pub devices: Vec<Prop>,
}

/// A device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prop {
    /// Its id.
    pub id: String,
    /// Its agent.
    pub agent: String,
    /// The configuration does not say for which nodes it is: it has to be asked.
    pub must_list: bool,
}

/// How a trial ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The device has answered.
    Works,
    /// It has not, or it was not understood: why.
    Failed(String),
    /// The node does not have the device, or the device not the target.
    Absent,
}

/// A device was tried, on a node that might have to use it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trial {
    /// For whom.
    pub target: String,
    /// Which device.
    pub device: String,
    /// On which node.
    pub host: String,
    /// How long it took.
    pub took_ms: u64,
    /// What came of it.
    pub outcome: Outcome,
}

/// The nodes whose fencers can be asked.
pub fn hosts(cib: &Element, now: WallTime) -> Vec<String> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let is_there = |node: &&scheduler::Node| node.kind == NodeKind::Cluster && node.state.online;
    cluster.nodes.iter().filter(is_there).map(|node| node.name.to_string()).collect()
}

/// What there is to try, for all nodes or for one.
pub fn parts(cib: &Element, now: WallTime, only: Option<&str>) -> Vec<Part> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let devices = lint::fence_targets(cib, now);
    let nodes = cluster.nodes.iter().filter(|node| node.kind != NodeKind::Guest);
    let wanted = nodes.filter(|node| only.is_none_or(|only| node.name.eq_ignore_ascii_case(only)));
    let topology = topology(cib, now);
    let has_watchdog = lint::waits_for_watchdogs(cib, now);
    let part = |node: &scheduler::Node| {
        let prop = |id: &str| {
            let known = devices.iter().find(|device| device.id == id);
            let agent = known.map_or("", |device| device.agent.as_str());
            Prop { id: id.to_owned(), agent: agent.to_owned(), must_list: false }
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
            let name = node.name.to_lowercase();
            let may =
                |targets: &Option<BTreeSet<String>>| targets.as_ref().is_none_or(|all| all.contains(&name));
            let able = devices.iter().filter(|device| device.id != WATCHDOG && may(&device.targets));
            steps.extend(able.map(|device| {
                let must_list = device.targets.is_none();
                Step { level: None, devices: vec![Prop { must_list, ..prop(&device.id) }] }
            }));
            steps.extend(has_watchdog.then(|| Step { level: None, devices: vec![prop(WATCHDOG)] }));
        }
        Part { target: node.name.to_string(), steps }
    };
    wanted.map(part).collect()
}

fn topology(cib: &Element, now: WallTime) -> Topology {
    let levels =
        cib.child("configuration").map(|configuration| fencing_topology::configured(configuration).0);
    let attributes = scheduler::fence_devices(cib, now, "").attributes.into_iter().map(|(node, own)| {
        let own = own.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        (node.to_string(), own.collect())
    });
    let mut topology = Topology::default();
    // A pattern that is none is told of by `lint`.
    let _wrong = topology.set_from_cib(levels.unwrap_or_default(), attributes.collect::<NodeAttributes>());
    topology
}

/// Why a node cannot be fenced just to see whether it works; `None` if nothing would be lost.
pub fn why_not_for_real(cib: &Element, now: WallTime, node: &str) -> Option<String> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let Some(id) = cluster.node_named(node) else { return Some(format!("there is no node {node}")) };
    let state = &cluster.node(id).state;
    if !state.online {
        return Some(format!("{node} is not online"));
    }
    if !state.standby {
        return Some(format!("{node} is not in standby: 'crm_standby --node {node} --update on' empties it"));
    }
    let runs: Vec<&str> = state.running.iter().map(|resource| &*cluster.resource(*resource).id).collect();
    if !runs.is_empty() {
        return Some(format!("{node} still runs {}", runs.join(", ")));
    }
    let others = cluster.nodes.iter().filter(|other| other.kind == NodeKind::Cluster && other.state.online);
    if others.count() < 2 || !cluster.quorate {
        return Some("nobody else is there, with quorum, to fence it and to see that it is off".to_owned());
    }
    None
}
