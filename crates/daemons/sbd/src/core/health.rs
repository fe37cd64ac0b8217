// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives this node's health from the CIB or from the process group's membership.
//!
//! The rules are those of `sbd-pacemaker.c` and `sbd-cluster.c` of ClusterLabs' sbd. `inquisitor` acts on the result.

use scheduler::{Cluster, NodeKind, QuorumPolicy};
use std::collections::BTreeSet;

/// The result of a servant's health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// The check passed.
    Healthy,
    /// Undecided. Nothing is reported, so the last healthy report eventually expires.
    Undecided,
    /// The check failed.
    Unhealthy,
}

/// A health result, with its reason for the log.
pub type HealthReport = (Health, &'static str);

/// The result for a node that the CIB does not have under SBD's name for it.
pub const UNKNOWN_NODE: HealthReport = (Health::Unhealthy, "this node is not in the CIB");

/// Facts about this node from earlier versions of the CIB.
#[derive(Clone, Copy, Debug, Default)]
pub struct Past {
    /// The node has had quorum.
    pub had_quorum: bool,
    /// The node was seen shutting down.
    pub stops: bool,
}

/// Returns a node's health according to the CIB. With `has_disks`, other nodes can fence it through a disk; otherwise
/// it has to self-fence when it loses quorum, subject to the configuration.
pub fn of_node(cluster: &Cluster, node: &str, has_disks: bool, past: &mut Past) -> HealthReport {
    if cluster.dc.is_none() {
        return (Health::Undecided, "there is no DC");
    }
    let Some(id) = cluster.node_named(node) else {
        return UNKNOWN_NODE;
    };
    let state = &cluster.node(id).state;
    // A remote node counts as shutting down while its connection is disabled, and that can be undone.
    let may_go_on = state.online && cluster.node(id).is_reached_through_connection();
    past.stops = state.shutdown || (past.stops && !may_go_on);
    if !state.online {
        return (Health::Unhealthy, "this node is offline");
    }
    if state.unclean {
        return (Health::Unhealthy, "this node is unclean and about to be fenced");
    }
    if state.pending {
        return (Health::Undecided, "this node is pending");
    }
    if cluster.quorate {
        past.had_quorum = true;
        return (Health::Healthy, "online");
    }
    if has_disks {
        return (Health::Unhealthy, "quorum is lost");
    }
    if !past.had_quorum {
        return (Health::Healthy, "there is no quorum yet");
    }
    match cluster.options.quorum_policy {
        QuorumPolicy::Fence => (Health::Unhealthy, "quorum is lost, and no-quorum-policy is to fence"),
        _ => (Health::Undecided, "quorum is lost"),
    }
}

/// Returns the IDs of the unclean cluster nodes, if there is the quorum to fence them (rule F12).
pub fn condemned(cluster: &Cluster) -> BTreeSet<u32> {
    let unclean = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster && node.state.unclean);
    unclean
        .filter(|_| cluster.quorate && cluster.dc.is_some())
        .filter_map(|node| node.id.parse().ok())
        .collect()
}

/// The resources that are active on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActiveResources {
    None,
    /// Only resources that the cluster neither stops nor recovers.
    Unmanaged,
    /// At least one that it does.
    Managed,
}

/// Returns what the CIB shows as possibly active on the node with this name.
pub fn active_resources(cluster: &Cluster, node: &str) -> ActiveResources {
    let node = cluster.node_named(node).filter(|node| cluster.possibly_active_on(*node).next().is_some());
    let Some(node) = node else { return ActiveResources::None };
    if !cluster.node(node).state.maintenance
        && cluster.possibly_active_on(node).any(|resource| resource.state.managed)
    {
        ActiveResources::Managed
    } else {
        ActiveResources::Unmanaged
    }
}

/// Whether the cluster may start a resource on the node at any moment.
pub fn takes_resources(cluster: &Cluster, node: &str) -> bool {
    let state = cluster.node_named(node).map(|id| &cluster.node(id).state);
    !cluster.options.maintenance_mode && state.is_some_and(|it| it.online && !it.standby && !it.maintenance)
}

/// Whether the loss of Pacemaker is a clean stop: the node is shutting down and only unmanaged resources are active, or
/// it is an idle remote node whose connection's host is shutting down.
pub fn has_stopped_cleanly(cluster: &Cluster, node: &str, past: Past) -> bool {
    let active = active_resources(cluster, node);
    let Some(node) = cluster.node_named(node).map(|id| cluster.node(id)) else { return false };
    if past.stops {
        return active != ActiveResources::Managed;
    }
    let mut hosts =
        node.connection.iter().flat_map(|connection| &cluster.resource(*connection).state.active_on);
    active == ActiveResources::None && hosts.any(|host| cluster.node(*host).state.shutdown)
}

/// Corosync's quorum settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumSettings {
    /// `two_node`: each of two has quorum by itself.
    pub two_node: bool,
    /// `quorum.device.sync_timeout` in seconds; `None` without a quorum device.
    pub device_s: Option<u32>,
}

/// Returns the health according to the membership. `saw_both`: the group has had more than one member.
pub fn of_layer(layer: QuorumSettings, members: usize, saw_both: bool, watchdog_s: u32) -> HealthReport {
    if members == 0 {
        return (Health::Unhealthy, "the process group has no members, not even this node");
    }
    if layer.two_node && saw_both && members == 1 {
        // Both would have quorum, and each would treat the other as dead.
        return (Health::Unhealthy, "two_node is set, and the other node is missing");
    }
    if layer.device_s.is_some_and(|wait_s| wait_s > watchdog_s) {
        return (
            Health::Unhealthy,
            "quorum.device.sync_timeout exceeds the watchdog timeout: quorum loss would be reported too late",
        );
    }
    (Health::Healthy, "connected")
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::WallTime;

    fn cluster(quorum: u8, policy: &str, state: &str, history: &str) -> Cluster {
        let text = format!(
            "<cib have-quorum='{quorum}' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>
             <nvpair id='q' name='no-quorum-policy' value='{policy}'/></cluster_property_set></crm_config>
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
             <resources><primitive id='a' class='ocf' provider='p' type='t'/></resources><constraints/></configuration>
             <status><node_state id='1' uname='n1' crmd='online' join='member' expected='member' in_ccm='true' {state}>
             <lrm id='1'><lrm_resources>{history}</lrm_resources></lrm></node_state></status></cib>"
        );
        scheduler::unpack(&xml::parse(&text).unwrap(), WallTime::from_secs(1_000_000_000)).0
    }

    #[test]
    fn quorum_counts_as_configured() {
        let mut past = Past::default();
        let mut judge =
            |quorum, policy, disks| of_node(&cluster(quorum, policy, "", ""), "N1", disks, &mut past).0;
        assert_eq!(judge(0, "fence", false), Health::Healthy, "not yet");
        assert_eq!(judge(0, "fence", true), Health::Unhealthy);
        assert_eq!(judge(1, "fence", false), Health::Healthy);
        // Without reports the node is reset too, only later.
        assert_eq!(judge(0, "suicide", false), Health::Undecided);
        assert_eq!(judge(0, "stop", false), Health::Undecided);
        assert_eq!(of_node(&cluster(1, "stop", "", ""), "n7", false, &mut past).0, Health::Unhealthy);
        assert_eq!(
            of_node(&cluster(1, "stop", "", ""), "n2", false, &mut past).0,
            Health::Unhealthy,
            "offline"
        );
    }

    #[test]
    fn a_stop_is_clean_when_nothing_runs() {
        let runs = "<lrm_resource id='a' class='ocf' provider='p' type='t'><lrm_rsc_op id='a_last_0' operation='start'
                    operation_key='a_start_0' call-id='3' rc-code='0' op-status='0' interval='0'
                    transition-magic='0:0;1:1:0:u' transition-key='1:1:0:u'/></lrm_resource>";
        let stopping = "shutdown='1000'";
        let attribute = Past { stops: true, had_quorum: true };
        assert!(!has_stopped_cleanly(&cluster(1, "stop", stopping, runs), "n1", attribute));
        assert!(has_stopped_cleanly(&cluster(1, "stop", stopping, ""), "n1", attribute));
        assert!(!has_stopped_cleanly(&cluster(1, "stop", "", ""), "n1", Past::default()));
    }

    #[test]
    fn of_two_nodes_none_stays_alone() {
        let two = QuorumSettings { two_node: true, device_s: None };
        assert_eq!(of_layer(two, 1, false, 5).0, Health::Healthy, "the other has not been there yet");
        assert_eq!(
            (of_layer(two, 2, true, 5).0, of_layer(two, 1, true, 5).0),
            (Health::Healthy, Health::Unhealthy)
        );
        assert_eq!(
            of_layer(QuorumSettings { device_s: Some(30), two_node: false }, 3, true, 5).0,
            Health::Unhealthy
        );
        assert_eq!(of_layer(QuorumSettings::default(), 0, true, 5).0, Health::Unhealthy);
    }
}
