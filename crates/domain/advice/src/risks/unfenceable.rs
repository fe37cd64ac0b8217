// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the nodes that no other node could fence. It asks which devices each fencer registers, and so follows levels, bans and rules.

use super::{Hazard, Risk, Subject};
use crate::health::is_disabled;
use crate::lint::Found;
use crate::rehearse::{self, WATCHDOG};
use scheduler::{Cluster, FenceDevice, FenceDevices, Node, NodeKind};
use std::cell::OnceCell;

/// The cluster nodes, each with its fencer's devices. These are read on demand: the first two nodes usually settle every question.
struct Fencers<'a> {
    cluster: &'a Cluster,
    hosts: Vec<(&'a Node, OnceCell<FenceDevices>)>,
}

pub(super) fn find(cluster: &Cluster, found: &mut Vec<Hazard>) {
    let hosts = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster);
    let fencers = Fencers { cluster, hosts: hosts.map(|node| (node, OnceCell::new())).collect() };
    let topology = rehearse::topology(&cluster.cib, cluster.now);
    let is_target = |node: &&Node| {
        node.kind != NodeKind::Guest
            && node.connection.is_none_or(|connection| !is_disabled(cluster, connection))
    };
    for node in cluster.nodes.iter().filter(is_target) {
        let name = &node.name;
        let text = match topology.levels_for(name).filter(|levels| !levels.is_empty()) {
            Some(levels) if levels.values().any(|ids| ids.iter().all(|id| fencers.works(id, node))) => {
                continue;
            }
            Some(_) => format!("no fencing level of {name} has devices that can fence it"),
            None if fencers.for_target(node).any(|it| can_fence(it, node))
                || fencers.works(WATCHDOG, node) =>
            {
                continue;
            }
            None => format!("no enabled fence device has {name} among its targets"),
        };
        let hazard =
            Risk::NodeWithoutDevice.about(Subject::Cluster, &text).found_as(Found::at_node(name, text));
        found.push(hazard.on([name.clone()]).with_detail("if it is lost, its resources are not recovered"));
    }
}

impl Fencers<'_> {
    /// Iterates over the devices of the other nodes. A single node has only its own.
    fn for_target(&self, target: &Node) -> impl Iterator<Item = &FenceDevice> {
        let others = self.hosts.iter().filter(|(host, _)| host.name != target.name || self.hosts.len() == 1);
        others.flat_map(|(host, devices)| {
            &devices
                .get_or_init(|| scheduler::fence_devices(&self.cluster.cib, self.cluster.now, &host.name))
                .usable
        })
    }

    fn works(&self, id: &str, target: &Node) -> bool {
        let mut named = self.for_target(target).filter(|device| *device.id == *id);
        if id == WATCHDOG {
            // This device need not be configured, and then applies to all nodes.
            self.cluster.watchdog_timeout().is_some()
                && (self.cluster.resource_known_as(id).is_none()
                    || named.next().is_none_or(|it| lists(it, target)))
        } else {
            named.any(|device| can_fence(device, target))
        }
    }
}

/// `fence_kdump` only confirms a kernel's panic.
fn can_fence(device: &FenceDevice, target: &Node) -> bool {
    *device.id != *WATCHDOG && &*device.agent != "fence_kdump" && lists(device, target)
}

/// A device without static targets is asked, and may know any node.
fn lists(device: &FenceDevice, target: &Node) -> bool {
    let targets = scheduler::static_targets(|name| device.parameters.get(name).map(|value| &**value));
    targets.is_none_or(|all| all.contains(&target.name.to_lowercase()))
}
