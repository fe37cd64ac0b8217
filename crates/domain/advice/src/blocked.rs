// SPDX-License-Identifier: GPL-2.0-or-later
//! The ways out of states that last until an administrator acts. `status` and `explain` give the same ones.

use model::Interval;
use model::status::base_name;
use scheduler::{Cluster, CorosyncOnly, Node, NodeId, NodeKind, ResourceId};
use shell_quoting::quote;

/// Describes a primitive's lock to a node that was shut down, and how the lock ends.
pub(crate) fn shutdown_lock(cluster: &Cluster, id: ResourceId) -> Option<String> {
    let state = &cluster.resource(id).state;
    let node = cluster.node(state.lock_node.filter(|_| cluster.options.shutdown_lock)?);
    let limit = match cluster.options.shutdown_lock_limit_ms {
        0 => String::new(),
        limit_ms => {
            let elapsed_s = u64::try_from(cluster.now.secs.saturating_sub(state.lock_time)).unwrap_or(0);
            let left = Interval::from_secs((limit_ms / 1000).saturating_sub(elapsed_s).max(1));
            format!(", or for another {} (shutdown-lock-limit)", left.readable())
        }
    };
    // A remote node counts as online while its connection is being retried.
    (!node.state.online || state.active_on.is_empty() && node.kind != NodeKind::Cluster).then(|| {
        format!(
            "shutdown-lock keeps it stopped until {} rejoins{limit}; to start it elsewhere now, run: {}",
            node.name,
            unlock_command(cluster, id, node)
        )
    })
}

/// Pacemaker Explained, option `shutdown-lock`: a refresh needs both the resource and the node.
pub(crate) fn unlock_command(cluster: &Cluster, id: ResourceId, node: &Node) -> String {
    let resource = base_name(&cluster.resource(id).id);
    format!("crm_resource --refresh --resource {} --node {}", quote(resource), quote(&node.name))
}

/// Returns the command that has the cluster manage a blocked primitive again.
pub(crate) fn release_command(cluster: &Cluster, id: ResourceId) -> Option<String> {
    let resource = Some(cluster.resource(id)).filter(|resource| resource.state.blocked)?;
    // An instance that is stopped by hand has no failure to clean up.
    let option = if resource.state.active_on.len() > 1 { " --refresh" } else { "" };
    Some(format!("systole cleanup {}{option}", quote(base_name(&resource.id))))
}

/// Returns the command that ends a standby that `on-fail=standby` has caused. `crm_standby` does not.
pub(crate) fn end_standby_command(node: &Node) -> String {
    format!("systole cleanup --node {}", quote(&node.name))
}

/// Describes the wait for a node on which only Corosync runs, and how it ends.
pub(crate) fn pending_node(cluster: &Cluster) -> String {
    let end = match cluster.options.node_pending_timeout_ms {
        0 => "without a time limit (node-pending-timeout)".to_owned(),
        _ if cluster.options.maintenance_mode => {
            format!(
                "or a device fences it {} after the maintenance (node-pending-timeout)",
                pending_timeout(cluster)
            )
        }
        _ => format!(
            "or a device fences it {} after it appeared (node-pending-timeout)",
            pending_timeout(cluster)
        ),
    };
    format!("a stopped resource that has not been probed there starts nowhere until that node joins, {end}")
}

pub(crate) fn pending_timeout(cluster: &Cluster) -> String {
    Interval::from_secs(cluster.options.node_pending_timeout_ms / 1000).readable().to_string()
}

/// Returns the nodes for which `node-pending-timeout` is running.
pub(crate) fn timing_out(cluster: &Cluster) -> impl Iterator<Item = &Node> {
    let options = &cluster.options;
    let is_running = options.node_pending_timeout_ms > 0 && !options.maintenance_mode;
    cluster
        .nodes
        .iter()
        .filter(move |node| is_running && node.state.corosync_only == Some(CorosyncOnly::Awaited))
}

/// Names the node that a stopped primitive waits for, because only Corosync runs there.
pub(crate) fn awaited_node(cluster: &Cluster, id: ResourceId) -> Option<String> {
    let state = &cluster.resource(id).state;
    if !state.active_on.is_empty() || !cluster.options.startup_probes {
        return None;
    }
    let is_awaited = |node: &NodeId| {
        cluster.node(*node).state.corosync_only == Some(CorosyncOnly::Awaited)
            && !state.known_on.contains(node)
    };
    let node = cluster.node((0..cluster.nodes.len()).map(NodeId::new).find(is_awaited)?);
    Some(format!("it cannot be probed on {}, where only Corosync runs", node.name))
}

pub(crate) fn start_cluster_command(node: &Node) -> String {
    format!("ssh {} systemctl start pacemaker", quote(&node.name))
}

/// Says how a partition can get quorum.
pub(crate) fn quorum_remedy(cluster: &Cluster) -> String {
    let nodes = Vec::from_iter(cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster));
    match nodes[..] {
        // votequorum(5): `two_node` implies `wait_for_all`.
        [one, other] | [other, one] if one.state.online && !other.state.online => {
            crate::risks::witness::quorum_remedy(cluster, one, &other.name).unwrap_or_else(|| {
                format!(
                    "start {}; if it will not return and Corosync has two_node, this node fences it after: \
             corosync-cmapctl -s quorum.cancel_wait_for_all u8 1",
                    other.name
                )
            })
        }
        _ => "start more nodes, or repair the network between them".to_owned(),
    }
}
