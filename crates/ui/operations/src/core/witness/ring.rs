// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster layer's nodes, as far as a witness depends on them.

use messages::core::Membership;
use model::NodeName;

pub struct Ring {
    /// Empty if the cluster has none.
    pub cluster_name: String,
    pub local: NodeName,
    pub membership: Membership,
    pub has_quorum_device: bool,
}

impl Ring {
    /// Returns why these nodes cannot have a witness.
    pub fn obstacle(&self) -> Option<String> {
        let nodes = &self.membership.nodes;
        if nodes.len() != 2 {
            Some(format!("a witness needs exactly two nodes, but Corosync lists {}", nodes.len()))
        } else if self.has_quorum_device {
            Some("the cluster has a quorum device, which must be removed first".to_owned())
        } else {
            let odd = nodes.iter().find(|member| member.votes != 1)?;
            Some(format!("each node must have one vote, but {} has {}", odd.node.name, odd.votes))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::core::{ClusterNode, Member};

    fn obstacle(votes: &[u32], has_quorum_device: bool) -> Option<String> {
        let member = |(votes, id): (&u32, u32)| Member {
            votes: *votes,
            ..Member::new(ClusterNode { id, name: format!("n{id}").into() }, true, false)
        };
        let nodes = votes.iter().zip(1..).map(member).collect();
        let membership =
            Membership { generation: 1, ring: 1, quorate: true, basis: Default::default(), nodes };
        Ring { cluster_name: String::new(), local: "n1".into(), membership, has_quorum_device }.obstacle()
    }

    #[test]
    fn only_two_nodes_with_one_vote_each_are_fit() {
        assert_eq!(obstacle(&[1, 1], false), None);
        assert!(obstacle(&[1, 1], true).unwrap().contains("quorum device"));
        assert!(obstacle(&[1, 2], false).unwrap().contains("n2 has 2"));
        assert!(obstacle(&[1], false).unwrap().contains("lists 1"));
        assert!(obstacle(&[1, 1, 0], false).unwrap().contains("lists 3"));
    }
}
