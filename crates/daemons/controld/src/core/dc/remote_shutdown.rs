// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the shutdown requests of remote nodes that have outlived their connection (rule A5).
//!
//! The connection's stop erases the request. There is no stop if the host restarts in maintenance, or a failed connection is
//! cleaned up, and the scheduler never connects to a node that is shutting down.

use crate::core::executor::PossiblyActive;
use crate::core::liveness::Recorded;
use model::WallTime;
use scheduler::{Cluster, NodeId, NodeKind};
use xml::Element;

/// Returns the names of those nodes, given the scheduler's input. A node that may have active resources is left out: the
/// scheduler fences it, which erases the request too.
pub(super) fn stale_requests(input: &Element, now: WallTime) -> Vec<String> {
    let mut names: Vec<String> = node_state::all(input)
        .filter(|state| node_state::is_remote(state) && Recorded::read(state).requests_shutdown)
        .filter(|state| PossiblyActive::read(Some(state)).entries(None).is_empty())
        .filter_map(|state| state.id().map(str::to_owned))
        .collect();
    if !names.is_empty() {
        let (cluster, _) = scheduler::unpack(input, now);
        names.retain(|name| is_disconnected(&cluster, name));
    }
    names
}

/// Whether no node can have a connection to a remote node. A refresh erases the history of a live one, so probes must be complete.
fn is_disconnected(cluster: &Cluster, name: &str) -> bool {
    let Some(connection) = cluster.node_named(name).and_then(|node| cluster.node(node).connection) else {
        return false;
    };
    let connection = &cluster.resource(connection).state;
    let may_host = |id| {
        let node = cluster.node(id);
        let is_unprobed =
            node.state.online && node.state.parked.is_none() && !connection.known_on.contains(&id);
        node.kind == NodeKind::Cluster && (node.state.unclean || node.state.pending || is_unprobed)
    };
    connection.active_on.is_empty() && !(0..cluster.nodes.len()).map(NodeId::new).any(may_host)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: &str = "in_ccm='true' crmd='online' join='member' expected='member'";
    const LOST: &str = "in_ccm='false' crmd='offline' join='down' expected='member'";
    const DOWN: &str = "in_ccm='false' crmd='offline' join='down' expected='down'";

    /// Returns an `<lrm>` with one operation and its exit code.
    fn history(id: &str, agent: &str, operation: Option<(&str, i32)>) -> String {
        let Some((operation, rc)) = operation else { return String::new() };
        format!(
            "<lrm><lrm_resources><lrm_resource id='{id}' class='ocf' provider='pacemaker' type='{agent}'>\
             <lrm_rsc_op id='{id}_last_0' operation_key='{id}_{operation}_0' operation='{operation}' interval='0' \
             call-id='3' op-status='0' rc-code='{rc}' transition-key='1:1:{rc}:x'/></lrm_resource></lrm_resources></lrm>"
        )
    }

    #[test]
    fn a_request_is_stale_only_without_a_connection_and_without_resources() {
        let (absent, started, stopped) = (Some(("monitor", 7)), Some(("start", 0)), Some(("stop", 0)));
        for (shutdown, host, connection, data, is_stale) in [
            (100, MEMBER, absent, stopped, true),
            (100, MEMBER, stopped, None, true),
            (100, DOWN, None, stopped, true),
            (0, MEMBER, absent, stopped, false),
            (100, MEMBER, started, stopped, false),
            (100, MEMBER, None, stopped, false),
            (100, LOST, None, stopped, false),
            (100, MEMBER, absent, started, false),
        ] {
            let text = format!(
                "<cib have-quorum='1' dc-uuid='2'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
                 <node id='2' uname='n2'/></nodes><resources><primitive id='power' class='stonith' type='fence_lab'/>\
                 <primitive id='far' class='ocf' provider='pacemaker' type='remote'/>\
                 <primitive id='data' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints/>\
                 </configuration><status><node_state id='1' uname='n1' {host}>{}</node_state>\
                 <node_state id='2' uname='n2' {MEMBER}>{}</node_state>\
                 <node_state id='far' uname='far' remote_node='true' in_ccm='true'><transient_attributes id='far'>\
                 <instance_attributes id='a'><nvpair id='s' name='shutdown' value='{shutdown}'/></instance_attributes>\
                 </transient_attributes>{}</node_state></status></cib>",
                history("far", "remote", connection),
                history("far", "remote", absent),
                history("data", "Dummy", data)
            );
            let found = stale_requests(&xml::parse(&text).unwrap(), WallTime::from_secs(900));
            assert_eq!(found == ["far"], is_stale, "{shutdown} {host} {connection:?} {data:?}");
        }
    }
}
