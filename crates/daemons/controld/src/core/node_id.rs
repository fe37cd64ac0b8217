// SPDX-License-Identifier: GPL-2.0-or-later
//! Node IDs.

use messages::core::ClusterNode;
use std::fmt;
use std::sync::Arc;

/// A node's ID in the CIB.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeId {
    /// A cluster node's number in the cluster layer.
    Cluster(u32),
    /// A remote or guest node's name.
    Named(Arc<str>),
}

impl NodeId {
    /// Parses a message attribute that lists IDs.
    pub fn read_list(text: &str) -> Vec<NodeId> {
        text.split_whitespace().map(NodeId::from).collect()
    }

    /// Formats such an attribute.
    pub fn write_list<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
        ids.into_iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
    }
}

impl From<&ClusterNode> for NodeId {
    fn from(node: &ClusterNode) -> NodeId {
        NodeId::Cluster(node.id)
    }
}

impl From<&str> for NodeId {
    /// Parses an `id` attribute.
    fn from(id: &str) -> NodeId {
        // Only a canonical number is one: `007` is a name.
        let number = id.parse::<u32>().ok().filter(|number| number.to_string() == id);
        number.map_or_else(|| NodeId::Named(Arc::from(id)), NodeId::Cluster)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeId::Cluster(number) => write!(f, "{number}"),
            NodeId::Named(name) => f.write_str(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_written_as_it_was_read() {
        for text in ["1", "4294967295", "4294967296", "007", "+7", "remote-1", ""] {
            assert_eq!(NodeId::from(text).to_string(), text);
        }
        assert!(NodeId::from("10") > NodeId::from("9"), "in the order of their numbers");
    }
}
