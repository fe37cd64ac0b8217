// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes that are added to, removed from or renamed in the cluster layer's node list. A node is listed if the list has both its ID
//! and its name.
//!
//! - A controller adopts all listed nodes when it starts. Afterwards it adopts a node, or a new name, only from a member, as
//!   Pacemaker does: a node that was just added or purged would otherwise be fenced as unseen.
//! - An unlisted node is dropped unless it may have active resources. Then it stays until it is fenced or purged.
//! - The DC writes only listed nodes to the configuration, and deletes an entry only when its name has moved to another ID.
//!   Other entries are for the administrator to delete (`crm_node --remove`), who thereby confirms that the node is down.

use super::cib_calls::Purpose;
use super::context::Context;
use super::node_id::NodeId;
use super::peers::Peer;
use messages::core::{ClusterNode, Level, Membership};
use model::status::online_since;
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// Names of the nodes that are configured in the cluster layer, or members of it.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeList(BTreeMap<NodeId, Arc<str>>);

impl NodeList {
    pub fn of(membership: &Membership) -> NodeList {
        let nodes = membership.nodes.iter().map(|member| &member.node);
        NodeList(nodes.map(|node| (NodeId::from(node), Arc::clone(&node.name))).collect())
    }

    /// Whether no membership has been reported yet.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, peer: &Peer) -> bool {
        self.0.get(&peer.id).is_some_and(|name| name.eq_ignore_ascii_case(&peer.name))
    }
}

/// Returns the cluster node of a `<node>` or `<node_state>`; `None` for a remote node.
fn cluster_node(entry: &Element) -> Option<ClusterNode> {
    let is_remote = entry.attr("type") == Some("remote")
        || entry.attr("remote_node").and_then(model::parse_bool) == Some(true);
    let NodeId::Cluster(id) = NodeId::from(entry.id()?) else { return None };
    (!is_remote).then_some(ClusterNode { id, name: entry.attr("uname")?.into() })
}

/// Returns the cluster node of a `<node_state>` whose controller is online.
pub(super) fn online_cluster_node(state: &Element) -> Option<ClusterNode> {
    cluster_node(state).filter(|_| state.attr("crmd").is_some_and(|crmd| online_since(crmd) > 0))
}

impl Context {
    /// Deletes the entries of nodes whose name has moved to another ID, from the CIB and from this copy of it. The scheduler would
    /// treat them as second nodes, and have them fenced by name.
    pub fn delete_superseded_nodes(&mut self, cib: &mut Element) {
        let entries = cib.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
        let is_superseded = |node: &ClusterNode| {
            let mut listed = self.peers.iter().filter(|peer| self.peers.is_listed(peer));
            listed.any(|peer| peer.name.eq_ignore_ascii_case(&node.name) && peer.id != NodeId::from(node))
        };
        let superseded: Vec<ClusterNode> = entries.filter_map(cluster_node).filter(is_superseded).collect();
        for ClusterNode { id, name } in superseded {
            self.log(
                Level::Notice,
                format!("Deleting node {name} with ID {id}: the name has another ID now"),
            );
            let id = id.to_string();
            for (section, entry) in [("nodes", "node"), ("status", "node_state")] {
                let purpose = Purpose::Erase { what: format!("{entry} {id}") };
                self.cib_delete(section, Element::new(entry).with_attr("id", &id), purpose);
            }
            let is_it = |entry: &Element| entry.id() == Some(&id);
            cib.child_or_insert("configuration").child_or_insert("nodes").remove_elements(is_it);
            cib.child_or_insert("status").remove_elements(is_it);
        }
    }
}
