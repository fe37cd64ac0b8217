// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks each node's history since the daemon joined, to distinguish lost nodes from those never seen, and a
//! restarted process from its predecessor.

use messages::core::{ClusterNode, Incarnation, Member, Presence};
use std::collections::BTreeMap;

/// One daemon's record of the nodes and processes that it has seen.
#[derive(Clone, Debug, Default)]
pub struct NodeHistory {
    nodes: BTreeMap<u32, Seen>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    as_member: bool,
    /// The engine's ID for the node's process in the group.
    process: Option<u32>,
    /// The number of processes seen so far.
    lives: u64,
}

impl NodeHistory {
    /// Records a node's current state, and returns it with its presence and incarnation.
    pub fn note(&mut self, node: ClusterNode, is_member: bool, process: Option<u32>) -> Member {
        let seen = self.nodes.entry(node.id).or_default();
        seen.as_member |= is_member;
        if process.is_some() && process != seen.process {
            seen.lives += 1;
        }
        seen.process = process;
        let presence = match (is_member, seen.as_member) {
            (true, _) => Presence::Member,
            (false, true) => Presence::Lost,
            (false, false) => Presence::NeverSeen,
        };
        Member {
            node,
            presence,
            votes: 1,
            is_name_configured: true,
            process: process.map(|_| Incarnation(seen.lives)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_is_not_never_seen_and_a_new_process_is_another() {
        let mut node_history = NodeHistory::default();
        let node = ClusterNode { id: 1, name: "a".into() };
        let mut note = |is_member, process| {
            let member = node_history.note(node.clone(), is_member, process);
            (member.presence, member.process.map(|life| life.0))
        };
        assert_eq!(note(false, None), (Presence::NeverSeen, None));
        assert_eq!(note(true, None), (Presence::Member, None));
        assert_eq!(note(true, Some(70)), (Presence::Member, Some(1)));
        assert_eq!(note(true, Some(70)), (Presence::Member, Some(1)));
        assert_eq!(note(true, Some(71)), (Presence::Member, Some(2)));
        assert_eq!(note(false, None), (Presence::Lost, None));
        assert_eq!(note(true, Some(71)), (Presence::Member, Some(3)));
    }
}
