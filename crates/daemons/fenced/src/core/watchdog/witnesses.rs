// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks the peers that will not count on the local watchdog when they next start (rule F4).

use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Knowledge {
    /// The peer holds an announcement by which a wait counts as fencing.
    Trusting,
    /// The peer has stopped, and marked this node as unobserved.
    Wary,
    /// The peer holds the withdrawal.
    Informed,
}

/// The peers that this fencer has met.
#[derive(Clone, Debug, Default)]
pub(super) struct Witnesses {
    peers: BTreeMap<String, Knowledge>,
    /// A peer has left while it was trusting.
    is_trust_abroad: bool,
}

impl Witnesses {
    pub fn joined(&mut self, peer: &str) {
        self.peers.insert(peer.to_owned(), Knowledge::Trusting);
    }

    pub fn became_wary(&mut self, peer: &str) {
        let known = self.peers.entry(peer.to_owned()).or_insert(Knowledge::Wary);
        if *known == Knowledge::Trusting {
            *known = Knowledge::Wary;
        }
    }

    pub fn informed(&mut self, peer: &str) {
        self.peers.insert(peer.to_owned(), Knowledge::Informed);
    }

    pub fn left(&mut self, peer: &str) {
        if self.peers.get(peer) == Some(&Knowledge::Trusting) {
            // The peer's announcement is newer than the marks of those that left before, and will replace them.
            self.peers.retain(|_, known| *known != Knowledge::Wary);
            self.is_trust_abroad = true;
        }
    }

    /// `was_warned`: the last life of this node ended with a withdrawal, which holds for the peers not met since.
    pub fn is_warned(&self, peer: &str, was_warned: bool) -> bool {
        self.peers
            .get(peer)
            .map_or(was_warned && !self.is_trust_abroad, |known| *known != Knowledge::Trusting)
    }
}
