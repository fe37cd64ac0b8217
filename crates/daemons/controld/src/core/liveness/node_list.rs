// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes that are added to, removed from or renamed in the cluster layer's node list. A node is listed if the list has both its ID
//! and its name.
//!
//! - A controller adopts all listed nodes when it starts. Afterwards it adopts a node, or a new name, only from a member, as
//!   Pacemaker does: a node that was just added or purged would otherwise be fenced as unseen.
//! - An unlisted node is dropped unless it may have active resources. Then it stays until it is fenced or purged.
//! - The DC writes only listed nodes to the configuration, and deletes an entry only when its name has moved to another ID.
//!   Other entries are for the administrator to delete (`crm_node --remove`), who thereby confirms that the node is down.

use super::{NodeId, Peer};
use messages::core::{ClusterNode, Membership};
use model::NodeName;
use std::collections::BTreeMap;
use xml::Element;

/// Names of the nodes that are configured in the cluster layer, or members of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct NodeList(BTreeMap<NodeId, NodeName>);

impl NodeList {
    pub fn of(membership: &Membership) -> NodeList {
        let nodes = membership.nodes.iter().map(|member| &member.node);
        NodeList(nodes.map(|node| (NodeId::from(node), node.name.clone())).collect())
    }

    /// Whether no membership has been reported yet.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, peer: &Peer) -> bool {
        self.0.get(peer.id()).is_some_and(|name| *name == peer.name())
    }
}

/// Returns the cluster node of a `<node>` or `<node_state>`; `None` for a remote node.
pub fn cluster_node(entry: &Element) -> Option<ClusterNode> {
    let is_remote = entry.attr("type") == Some("remote") || node_state::is_remote(entry);
    let NodeId::Cluster(id) = NodeId::from(entry.id()?) else { return None };
    (!is_remote).then_some(ClusterNode { id, name: entry.attr("uname")?.into() })
}
