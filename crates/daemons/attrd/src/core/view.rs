// SPDX-License-Identifier: GPL-2.0-or-later
//! This manager's knowledge of itself and of the other nodes.

use super::ids::NodeIds;
use super::{Config, Peer};
use messages::attrd::{Body, Message};
use messages::core::ClusterNode;
use model::NodeName;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct View {
    pub config: Config,
    pub local: Option<ClusterNode>,
    /// Whether start-up is complete and the protocol version has been announced.
    pub is_started: bool,
    pub is_shutting_down: bool,
    pub ids: NodeIds,
    pub peers: BTreeMap<NodeName, Peer>,
    /// The cluster members, with or without an attribute manager.
    pub machines: BTreeSet<NodeName>,
    pub lacks_quorum: bool,
}

impl View {
    pub fn is_local(&self, node: &str) -> bool {
        self.local.as_ref().is_some_and(|local| local.name == node)
    }

    pub fn body(&self, body: Body) -> Message {
        Message::new(self.local.as_ref().map_or("pacemaker-attrd", |local| &local.name), body)
    }

    /// The node that a removal request names, by name or else by ID.
    pub fn node_to_remove(&self, host: Option<String>, host_id: Option<&str>) -> Option<String> {
        host.or_else(|| {
            let id: u32 = host_id?.parse().ok()?;
            self.peers.values().find(|peer| peer.node.id == id).map(|peer| peer.node.name.to_string())
        })
    }
}
