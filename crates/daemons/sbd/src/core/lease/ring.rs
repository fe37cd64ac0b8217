// SPDX-License-Identifier: GPL-2.0-or-later
//! The membership as the lease uses it: votes, and who takes part.

use messages::core::{Incarnation, Membership};
use model::fnv;
use model::witness::Basis;
use std::collections::BTreeMap;

/// The votes of all listed nodes. This alone decides whose confirmations and testimonies are enough.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Votes(BTreeMap<u32, u32>);

impl Votes {
    /// Returns a digest of the list (FNV-1a over its numbers).
    pub fn digest(&self) -> u64 {
        let numbers = self.0.iter().flat_map(|(id, votes)| [*id, *votes]);
        fnv::hash_64(fnv::BASIS_64, numbers)
    }

    pub fn total(&self) -> u64 {
        self.of(|_| true)
    }

    fn of(&self, selects: impl Fn(u32) -> bool) -> u64 {
        self.0.iter().filter(|(node, _)| selects(**node)).map(|(_, votes)| u64::from(*votes)).sum()
    }

    /// Whether the selected nodes have more than half of all votes.
    pub fn is_majority(&self, selects: impl Fn(u32) -> bool) -> bool {
        2 * self.of(selects) > self.total()
    }

    /// Whether every majority includes one of the selected nodes.
    pub fn meets_every_majority(&self, selects: impl Fn(u32) -> bool) -> bool {
        self.total() > 0 && !self.is_majority(|node| !selects(node))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Ring {
    pub number: u64,
    pub is_quorate: bool,
    pub basis: Basis,
    pub votes: Votes,
    /// The members, each with its process in the lease's group.
    members: BTreeMap<u32, Option<Incarnation>>,
}

impl Ring {
    pub fn of(membership: &Membership) -> Ring {
        let members = membership.nodes.iter().filter(|it| it.is_member());
        Ring {
            number: membership.ring,
            is_quorate: membership.quorate,
            basis: membership.basis,
            votes: Votes(membership.nodes.iter().map(|it| (it.node.id, it.votes)).collect()),
            members: members.map(|it| (it.node.id, it.process)).collect(),
        }
    }

    /// Whether this is one of two nodes that goes on without the other, which will not count on its lease (rule W7).
    pub fn is_survivor(&self) -> bool {
        self.basis != Basis::Votes && self.is_quorate && self.members.len() == 1
    }

    /// Whether the nodes that are absent from this ring are bound by their promises.
    pub fn may_count_on_leases(&self) -> bool {
        match self.basis {
            Basis::Votes => true,
            Basis::Witness | Basis::SlowWitness => self.is_quorate,
            Basis::Contest => false,
        }
    }

    pub fn is_member(&self, node: u32) -> bool {
        self.members.contains_key(&node)
    }

    /// Returns a member's process in the group.
    pub fn process(&self, node: u32) -> Option<Incarnation> {
        self.members.get(&node).copied().flatten()
    }
}
