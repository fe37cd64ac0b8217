// SPDX-License-Identifier: GPL-2.0-or-later
//! How nodes are written into the CIB.
//!
//! Decides: what of a node is written, and that nothing is written of one that was never seen, or is gone and nobody has said
//! what to expect of it: the scheduler has it fenced, and nothing it may run is started before. Given: what is known of the peers. Leaves to others: when to write.

use super::cib_calls::Purpose;
use super::context::Context;
use super::peers::{Expected, JoinPhase, Peer};
use messages::core::{Level, Presence};
use model::{Flaw, flaw};
use xml::Element;

/// What of a node is to be written.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Facets {
    pub cluster: bool,
    pub peer: bool,
    pub join: bool,
    pub expected: bool,
}

impl Facets {
    pub const ALL: Facets = Facets { cluster: true, peer: true, join: true, expected: true };
    pub const LIVENESS: Facets = Facets { cluster: true, peer: true, join: false, expected: false };
    pub const INTENT: Facets = Facets { cluster: false, peer: false, join: true, expected: true };
    pub const PEER: Facets = Facets { cluster: false, peer: true, join: false, expected: false };
    pub const EXPECTED: Facets = Facets { cluster: false, peer: false, join: false, expected: true };
    pub const NONE: Facets = Facets { cluster: false, peer: false, join: false, expected: false };
}

impl Context {
    /// A node's entry for `<status>`. `None` if it was never seen, or is gone and what to expect of it has yet to be read: in a
    /// CIB that has no entry of it, to be gone would be all that is known, as if it had left.
    pub fn node_state(&self, name: &str, facets: Facets, origin: &str) -> Option<Element> {
        if self.remotes.nodes.is_known(name) {
            return self.remote_node_state(name, facets.cluster, origin);
        }
        let is_down = flaw::has(Flaw::NeverSeenIsDown);
        let can_be_judged = |peer: &&Peer| match peer.presence {
            Presence::NeverSeen => false,
            Presence::Lost => peer.expected.is_some(),
            _ => true,
        };
        let peer = self.peers.by_name(name).filter(|peer| can_be_judged(peer) || is_down)?;
        let mut state = Element::new("node_state").with_attr("id", &peer.id).with_attr("uname", &*peer.name);
        // Nodes without quorum fence only those that they see, and serve what those served. That would be wrong of one that was
        // away, unless it has told what it runs now.
        let is_still_away = peer.returned && !self.quorate && peer.expected == Some(Expected::Member);
        if facets.cluster {
            // Whose controller has left for good is gone, though its cluster layer may go on. The scheduler would take it for one
            // that is only starting, and what was left running there, unmanaged, for nothing that matters.
            let is_gone = is_still_away || (peer.farewell && peer.process.is_none());
            if self.states_are_times() {
                state.set_attr("in_ccm", if is_gone { 0 } else { peer.member_since });
            } else {
                state.set_attr("in_ccm", peer.member_since > 0 && !is_gone);
            }
        }
        if facets.peer {
            let online_since = if is_still_away { 0 } else { peer.online_since };
            if self.states_are_times() {
                state.set_attr("crmd", online_since);
            } else {
                state.set_attr("crmd", if online_since > 0 { "online" } else { "offline" });
            }
        }
        if facets.join {
            let has_joined = peer.join > JoinPhase::None && !is_still_away;
            state.set_attr("join", if has_joined { "member" } else { "down" });
        }
        if facets.expected {
            let expected = peer.expected.filter(|_| peer.is_known() || !is_down);
            let expected = expected.or(is_down.then_some(Expected::Down));
            state.set_attr_opt("expected", expected.map(Expected::as_str));
        }
        state.set_attr("crm-debug-origin", origin);
        Some(state)
    }

    /// Writes all nodes into the configuration, and (as DC) their states.
    pub fn write_nodes(&mut self, facets: Facets, as_dc: bool, origin: &str) {
        let nodes = self
            .peers
            .iter()
            .filter(|peer| self.peers.is_listed(peer))
            .map(|peer| Element::new("node").with_attr("id", &peer.id).with_attr("uname", &*peer.name));
        let nodes = Element::new("nodes").with_children(nodes.collect::<Vec<_>>());
        self.cib_modify("nodes", nodes, Purpose::NodeUpdate);
        if as_dc {
            let state = |peer: &Peer| {
                let mut state = self.node_state(&peer.name, facets, origin)?;
                // Who has asked to leave is still there, with all it runs. The scheduler would take it for a node that is only
                // starting, and promote elsewhere what is promoted there.
                if peer.join > JoinPhase::None {
                    state.set_attr("expected", Expected::Member.as_str());
                }
                Some(state)
            };
            let states: Vec<Element> = self.peers.iter().filter_map(state).collect();
            let status = Element::new("status").with_children(states);
            self.cib_modify("status", status, Purpose::NodeUpdate);
        }
    }

    /// Notes what is expected of a node.
    pub fn expect(&mut self, name: &str, expected: Expected) {
        let Some(peer) = self.peers.by_name_mut(name) else { return };
        peer.farewell |= expected == Expected::Down;
        if peer.expected != Some(expected) {
            let old = peer.expected.replace(expected).map_or("none", Expected::as_str);
            let text = format!("Node {name} expected state is now {} (was {old})", expected.as_str());
            self.log(Level::Info, text);
        }
    }

    /// A node that is to be thought of as down, whatever it was.
    pub fn peer_down(&mut self, name: &str) {
        if let Some(peer) = self.peers.by_name_mut(name) {
            if !peer.is_known() {
                peer.presence = Presence::Lost;
            }
            peer.join = JoinPhase::None;
        }
        self.expect(name, Expected::Down);
    }
}
