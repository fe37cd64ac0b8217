// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster's nodes, as the cluster layer and the configuration report them.

use super::evidence::{Presence, Quorum};
use messages::core::{Incarnation, Member, Membership};
use model::NodeName;
use model::lease::LeaseReport;
use model::witness::Basis;
use std::collections::{BTreeMap, BTreeSet};

/// The local node name until the cluster layer provides it.
pub(super) const NO_NODE_NAME: &str = "";

#[derive(Clone, Debug, Default)]
pub(super) struct Nodes {
    local: Option<NodeName>,
    /// Active fencers, by their node's name; this one is among them.
    peers: BTreeSet<NodeName>,
    /// The cluster layer's members.
    members: BTreeMap<NodeName, Sighting>,
    /// Node names by ID: from the cluster layer, and (below) from the CIB.
    names: BTreeMap<u32, NodeName>,
    configured_names: BTreeMap<u32, String>,
    is_quorate: bool,
    basis: Basis,
    ring: u64,
    /// The votes of all listed nodes, by name.
    votes: BTreeMap<NodeName, u32>,
    /// The nodes that have not been members since this fencer started, until there is a daemon majority with half of the
    /// votes; `None` before the first membership.
    unobserved: Option<BTreeSet<NodeName>>,
}

/// A member in one membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sighting {
    ring: u64,
    fencer: Option<Incarnation>,
}

impl Sighting {
    /// Whether the node may have booted since the membership before, too fast to be reported as lost.
    pub fn may_follow_boot(self, before: Sighting) -> bool {
        self.ring != before.ring && self.fencer != before.fencer
    }
}

/// Node names, which compare without case.
#[derive(Clone, Debug, Default)]
pub(super) struct Names(Vec<NodeName>);

impl Names {
    pub fn contains(&self, node: &str) -> bool {
        self.iter().any(|name| *name == node)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &NodeName> {
        self.0.iter()
    }
}

/// The difference between two memberships.
pub(super) struct Change {
    /// The nodes whose fencers have come, and (below) gone.
    pub joined: Names,
    pub left: Names,
    /// The nodes that the cluster layer no longer lists.
    pub removed: Names,
}

impl Nodes {
    pub fn joined_as(&mut self, local: &str) {
        self.local = Some(local.into());
    }

    pub fn configure(&mut self, names: BTreeMap<u32, String>) {
        self.configured_names = names;
    }

    pub fn update(&mut self, membership: &Membership) -> Change {
        let peers = membership.peers().map(|node| node.name.clone()).collect();
        let before = std::mem::replace(&mut self.peers, peers);
        let names = membership.nodes.iter().map(|m| (m.node.id, m.node.name.clone())).collect();
        let listed_before = std::mem::replace(&mut self.names, names);
        (self.is_quorate, self.basis, self.ring) = (membership.quorate, membership.basis, membership.ring);
        let sighting = |member: &Member| {
            (member.node.name.clone(), Sighting { ring: membership.ring, fencer: member.process })
        };
        self.members = membership.nodes.iter().filter(|member| member.is_member()).map(sighting).collect();
        self.votes = membership.nodes.iter().map(|member| (member.node.name.clone(), member.votes)).collect();
        let is_vouched_for =
            membership.quorate && membership.has_daemon_majority(Member::in_group) && !self.is_minority();
        let all = || self.names.values().cloned().collect();
        self.unobserved
            .get_or_insert_with(all)
            .retain(|node| !is_vouched_for && !self.members.contains_key(node));
        let is_removed = |node: &NodeName| !self.listed().any(|listed| *listed == node);
        Change {
            joined: Names(self.peers.difference(&before).cloned().collect()),
            left: Names(before.into_iter().filter(|peer| !self.is_active(peer)).collect()),
            removed: Names(listed_before.into_values().filter(is_removed).collect()),
        }
    }

    pub fn has_joined(&self) -> bool {
        self.local.is_some()
    }

    pub fn local_name(&self) -> &str {
        self.local.as_deref().unwrap_or(NO_NODE_NAME)
    }

    pub fn is_local(&self, node: &str) -> bool {
        self.local.as_ref().is_some_and(|local| *local == node)
    }

    pub fn peers(&self) -> &BTreeSet<NodeName> {
        &self.peers
    }

    pub fn is_active(&self, node: &str) -> bool {
        self.peers.iter().any(|peer| *peer == node)
    }

    /// Returns `None` for a node that is no member.
    pub fn sighting(&self, node: &str) -> Option<Sighting> {
        self.members.get(&node.into()).copied()
    }

    pub fn ring(&self) -> u64 {
        self.ring
    }

    pub fn is_quorate(&self) -> bool {
        self.is_quorate
    }

    pub fn quorum(&self) -> Quorum {
        match self.basis {
            _ if !self.is_quorate => Quorum::Lost,
            Basis::Contest => Quorum::Contested,
            Basis::Votes | Basis::Witness | Basis::SlowWitness => Quorum::Sole,
        }
    }

    pub fn presence(&self, node: &str) -> Presence {
        if self.is_active(node) {
            Presence::Active
        } else if self.sighting(node).is_some() {
            Presence::WithoutFencer
        } else if self.listed().any(|listed| listed == node) {
            Presence::Absent
        } else {
            Presence::Remote
        }
    }

    /// Returns whether this node has won the witness against that one; `None` if no witness has decided between them (rule W1).
    pub fn has_won_against(&self, node: &str) -> Option<bool> {
        (self.basis == Basis::Witness && self.presence(node) == Presence::Absent).then_some(self.is_quorate)
    }

    /// Returns the nodes that a report of the local SBD shows as reset. One from another ring is outdated.
    pub fn expired_in(&self, report: &LeaseReport) -> Names {
        let ids = report.expired.iter().filter(|_| report.ring == self.ring);
        Names(ids.filter_map(|id| self.names.get(id)).cloned().collect())
    }

    /// Whether a node may have taken resources again: it is a member, or may be one of another partition with quorum.
    pub fn may_have_returned(&self, node: &str) -> bool {
        !self.is_quorate || self.sighting(node).is_some()
    }

    /// Whether the members have less than half of all votes. Corosync may give them quorum all the same.
    pub fn is_minority(&self) -> bool {
        self.are_majority(|node| self.sighting(node).is_none())
    }

    /// Whether the selected nodes have more than half of all votes, so that every other half includes one of them.
    pub fn are_majority(&self, selects: impl Fn(&str) -> bool) -> bool {
        self.votes
            .iter()
            .map(|(node, &votes)| if selects(node) { i64::from(votes) } else { -i64::from(votes) })
            .sum::<i64>()
            > 0
    }

    /// Whether only absent nodes, and members without a fencer, may know the node's last announcement.
    pub fn is_unobserved(&self, node: &str) -> bool {
        self.unobserved.as_ref().is_some_and(|nodes| nodes.contains(&node.into()))
    }

    /// Returns the nodes that the cluster layer knows, whether they are members or not.
    pub fn listed(&self) -> impl Iterator<Item = &NodeName> {
        self.names.values()
    }

    /// Resolves a node ID to its name. An unknown ID is returned unchanged.
    pub fn name_of(&self, number: &str) -> String {
        let id = number.parse::<u32>().ok();
        let named = id.and_then(|id| {
            self.names.get(&id).map(NodeName::to_string).or_else(|| self.configured_names.get(&id).cloned())
        });
        named.unwrap_or_else(|| number.to_owned())
    }

    /// Returns a node's ID in the CIB, which for a remote node is its name.
    pub fn id_of(&self, name: String) -> String {
        let known = self.configured_names.iter().find(|(_, known)| NodeName::same(known, &name));
        known.map_or(name, |(id, _)| id.to_string())
    }
}
