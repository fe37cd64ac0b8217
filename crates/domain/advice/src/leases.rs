// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the nodes' leases from the CIB (rules F10 and F11).

use crate::rehearse::{self, TargetPlan};
use model::sbd::LEASE_ATTRIBUTE;
use scheduler::{Cluster, Node, NodeKind};

/// Returns the longest time from a node's failure until it counts as fenced; `None` unless it reports a lease.
pub fn wait_ms(cluster: &Cluster, node: &Node) -> Option<u64> {
    node.attributes.get(LEASE_ATTRIBUTE).filter(|_| cluster.uses_leases())?.parse::<u32>().ok().map(u64::from)
}

/// Returns the longest of those times; `None` unless every cluster node that is online is fenced by its lease.
pub fn longest_wait_ms(cluster: &Cluster) -> Option<u64> {
    let mut nodes = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster && node.state.online);
    let trusted = |node: &Node| wait_ms(cluster, node).filter(|_| !has_failed_test(node));
    let longest = nodes.try_fold(None, |longest, node| Some(longest.max(Some(trusted(node)?))))??;
    let plans = rehearse::target_plans(&cluster.cib, cluster.now, None);
    let counts = |plan: &&TargetPlan| is_cluster_node(cluster, &plan.target);
    (cluster.options.fencing_enabled && plans.iter().filter(counts).all(TargetPlan::has_watchdog))
        .then_some(longest)
}

/// Whether a node's watchdog has failed its last rehearsal.
pub(crate) fn has_failed_test(node: &Node) -> bool {
    node.attributes.get(rehearse::LAST_WATCHDOG_TEST_ATTRIBUTE).is_some_and(|date| &**date == "0")
}

pub(crate) fn is_cluster_node(cluster: &Cluster, name: &str) -> bool {
    cluster.node_named(name).is_some_and(|id| cluster.node(id).kind == NodeKind::Cluster)
}
