// SPDX-License-Identifier: GPL-2.0-or-later
//! The membership as the lease uses it: votes, and who takes part.

use messages::core::{Incarnation, Membership};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Ring {
    pub number: u64,
    pub is_quorate: bool,
    /// The votes of all listed nodes.
    votes: BTreeMap<u32, u32>,
    /// The members, each with its process in the lease's group.
    members: BTreeMap<u32, Option<Incarnation>>,
}

impl Ring {
    pub fn of(membership: &Membership) -> Ring {
        let members = membership.nodes.iter().filter(|it| it.is_member());
        Ring {
            number: membership.ring,
            is_quorate: membership.quorate,
            votes: membership.nodes.iter().map(|it| (it.node.id, it.votes)).collect(),
            members: members.map(|it| (it.node.id, it.process)).collect(),
        }
    }

    /// Returns a digest of the node list (FNV-1a over its numbers).
    pub fn list(&self) -> u64 {
        let numbers = self.votes.iter().flat_map(|(id, votes)| [*id, *votes]);
        numbers.fold(0xcbf2_9ce4_8422_2325, |hash, it| (hash ^ u64::from(it)).wrapping_mul(0x0100_0000_01b3))
    }

    pub fn is_listed(&self, node: u32) -> bool {
        self.votes.contains_key(&node)
    }

    pub fn is_member(&self, node: u32) -> bool {
        self.members.contains_key(&node)
    }

    pub fn process(&self, node: u32) -> Option<Incarnation> {
        self.members.get(&node).copied().flatten()
    }

    /// Returns the listed nodes without a process in the group.
    pub fn outside_group(&self) -> impl Iterator<Item = u32> {
        self.votes.keys().copied().filter(|node| self.process(*node).is_none())
    }

    /// Returns the members that run no SBD with leases.
    pub fn bystanders(&self) -> impl Iterator<Item = u32> {
        self.members.iter().filter(|(_, process)| process.is_none()).map(|(node, _)| *node)
    }

    pub fn votes_of(&self, selects: impl Fn(u32) -> bool) -> u64 {
        self.votes.iter().filter(|(node, _)| selects(**node)).map(|(_, votes)| u64::from(*votes)).sum()
    }

    /// Whether the selected nodes have more than half of all votes.
    pub fn is_majority(&self, selects: impl Fn(u32) -> bool) -> bool {
        2 * self.votes_of(selects) > self.votes_of(|_| true)
    }
}
