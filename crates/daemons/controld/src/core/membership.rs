// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes that come and go, and quorum.

use super::Controld;
use super::attributes::Attribute;
use super::node_id::NodeId;
use super::node_state::Facets;
use super::peers::{Change, Expected, JoinPhase};
use super::state::{Signal, State};
use messages::core::{Level, Membership};
use model::{Flaw, flaw};
use std::sync::Arc;
use std::time::Duration;

impl Controld {
    /// Who is there has changed.
    pub(super) fn membership(&mut self, membership: &Membership) {
        let had_quorum = std::mem::replace(&mut self.cx.quorate, membership.quorate);
        self.cx.ever_quorate |= membership.quorate;
        if membership.quorate {
            self.cx.quorate_ring = membership.ring;
        }
        let changes = self.cx.peers.update(membership, self.cx.now);
        self.cx.peers.watch(membership, self.cx.ever_quorate);
        for change in &changes {
            self.log_change(change);
        }
        let leader_is_gone = self.leader_is_gone(&changes);
        let has_dc = self.cx.leader.is_some() && !leader_is_gone;
        for change in changes.iter().filter(|change| change.online == Some(false) && !has_dc) {
            if let Some(peer) = self.cx.peers.by_id_mut(&change.id) {
                peer.unrecorded = peer.process.is_none() && !peer.farewell && peer.fenced.is_none();
            }
        }
        let gone = changes.iter().filter(|change| change.online == Some(false));
        let gone: Vec<_> =
            gone.filter_map(|change| Some(self.cx.peers.by_id(&change.id)?.name.clone())).collect();
        if let Some(election) = &mut self.election {
            if leader_is_gone {
                // Without this nobody might stand, all having just lost to the node that is gone.
                election.clear_dampening();
            }
            gone.iter().for_each(|name| election.forget_vote(name));
        }
        self.count_voters();
        self.quorum_known = true;
        if matches!(self.state, State::Starting) || self.state.is_over() {
            self.heed_quorum(had_quorum);
            return;
        }
        let local = self.cx.local_name();
        if !self.cx.peers.is_active(&local) {
            self.cx.raise(Signal::Error("We're not part of the cluster anymore".into()));
            return;
        }
        self.lead_if_alone();
        self.drain_election();
        self.watch_leader(leader_is_gone);
        for change in changes {
            self.peer_changed(change);
        }
        self.reap_inactive();
        self.hurry_if_all_are_there();
        let is_dc = self.state.is_dc();
        if is_dc {
            let facets = Facets { join: false, ..Facets::ALL };
            self.cx.write_nodes(facets, true, "post_cache_update");
        }
        // Two DCs that meet again notice each other by this.
        let noop = self.cx.request("noop", "crmd", if is_dc { "dc" } else { "crmd" });
        self.cx.send(&noop, "post_cache_update");
        self.heed_quorum(had_quorum);
    }

    fn log_change(&mut self, change: &Change) {
        let Some(peer) = self.cx.peers.by_id(&change.id) else { return };
        let name = Arc::clone(&peer.name);
        if let Some(is_member) = change.member {
            let state = if is_member { "member" } else { "lost" };
            self.cx.log(Level::Notice, format!("Node {name} state is now {state} | nodeid={}", change.id));
            self.cx.alert_node(&name, &change.id, is_member);
        }
        if let Some(online) = change.online {
            let verb = if online { "now" } else { "no longer" };
            let leader = self.cx.leader.as_ref().map_or("<none>".into(), |leader| leader.name.to_string());
            self.cx.log(Level::Info, format!("Node {name} is {verb} a peer | DC={leader}"));
        }
    }

    /// Whether the controller that led is no more, be it that another has taken its place on that node.
    fn leader_is_gone(&self, changes: &[Change]) -> bool {
        let Some(leader) = &self.cx.leader else { return false };
        let Some(leader) = self.cx.peers.by_name(&leader.name) else { return true };
        let went = |change: &Change| change.id == leader.id && change.online == Some(false);
        !leader.is_active() || changes.iter().any(went)
    }

    /// Without its DC a node calls an election.
    fn watch_leader(&mut self, is_gone: bool) {
        let Some(leader) = self.cx.leader.as_ref().map(|leader| Arc::clone(&leader.name)) else { return };
        let following = !self.state.is_dc() && !matches!(self.state, State::Election { .. });
        if following && is_gone {
            self.cx.log(Level::Notice, format!("Our peer on the DC ({leader}) is dead"));
            self.cx.raise(Signal::Election);
        }
    }

    fn peer_changed(&mut self, change: Change) {
        let Some(peer) = self.cx.peers.by_id(&change.id).cloned() else { return };
        let (id, name) = (peer.id.to_string(), Arc::clone(&peer.name));
        let appeared = change.member == Some(true) || change.online == Some(true);
        let gone = change.member == Some(false) || change.online == Some(false);
        if change.member == Some(true) {
            self.cx.fencer.came_back(&name);
        }
        if change.online == Some(true) {
            self.cx.throttle.tell_again();
        }
        if change.online == Some(true) && (self.state.is_dc() || self.cx.leader.is_none()) {
            self.cx.sync_fencing_history_in(Duration::from_secs(5));
        }
        if change.online == Some(false)
            && let Some(notice) = self.cx.fencer.explain_loss(&name, self.cx.now.instant)
        {
            self.cx.peer_was_fenced(&notice, self.state.dc());
        }
        let Some(dc) = self.state.dc() else { return };
        dc.join.failed_syncs.remove(&name.to_ascii_lowercase());
        let mut facets = if appeared { Facets::LIVENESS } else { Facets::PEER };
        if appeared && peer.is_active() {
            self.cx.raise_first(Signal::NodeJoin(None));
        }
        if gone {
            dc.pace.lose_node(self.cx.now.instant);
            dc.lose_best(&mut self.cx, &name);
            match dc.down_event(&id) {
                // Written when the fencer says so.
                Some((_, operation)) if operation == "stonith" => {}
                Some((_, operation)) if operation == "do_shutdown" => {
                    facets = Facets { cluster: true, ..Facets::ALL };
                    self.cx.peer_down(&name);
                    // Its attribute manager takes the request along, unless that has died before. Then it would stay for as long as
                    // the machine does, and a status that does not know of the leave would pass for one that does.
                    self.cx.set_attributes(&[Attribute::unset(&name, "shutdown")]);
                    let progress =
                        if peer.is_member() || peer.process.is_some() { "in progress" } else { "complete" };
                    self.cx.log(Level::Notice, format!("do_shutdown of peer {name} is {progress}"));
                    dc.check_join(&mut self.cx);
                }
                _ => {
                    let known = dc.walk.is_some();
                    let (level, text) = if known && peer.expected != Some(Expected::Down) {
                        (Level::Warning, "was not expected")
                    } else {
                        (Level::Info, "is unknown to the current DC")
                    };
                    self.cx.log(level, format!("Fencing/shutdown of node {name} {text}"));
                    if let Some(peer) = self.cx.peers.by_name_mut(&name) {
                        peer.join = JoinPhase::None;
                    }
                    if dc.phase.is_joining() {
                        dc.check_join(&mut self.cx);
                    }
                    dc.restart(&mut self.cx, "Node failure", None);
                    dc.lose_node(&mut self.cx, &id, &name);
                    facets.expected = dc.expect_of_lost(&mut self.cx, &name);
                    if flaw::has(Flaw::LostIsDown) {
                        self.cx.peer_down(&name);
                        facets = Facets { cluster: true, ..Facets::ALL };
                    }
                }
            }
        }
        if let Some(peer) = self.cx.peers.by_name_mut(&name)
            && change.online == Some(false)
            && peer.is_headless()
        {
            // The machine is there, its controller is not: it must not be taken for one that is still starting.
            peer.member_since = 1;
            facets.cluster = true;
            if peer.expected == Some(Expected::Member) {
                dc.expect_back(&mut self.cx, change.id);
            }
        }
        if change.member == Some(true) && peer.is_headless() && peer.expected.is_none() {
            // Its controller is about to come, or its attributes are, which say that it has had one.
            dc.expect_back(&mut self.cx, peer.id.clone());
        }
        if change.member == Some(false) {
            // Whoever it takes along is not waited for.
            dc.returning.clear();
        }
        if let Some(state) = self.cx.node_state(&name, facets, "peer_update_callback") {
            self.cx.cib_create("status", state, super::cib_calls::Purpose::NodeUpdate);
        }
    }

    fn reap_inactive(&mut self) {
        for peer in self.cx.peers.iter_mut().filter(|peer| !peer.is_active()) {
            peer.join = JoinPhase::None;
        }
        let inactive: Vec<(NodeId, Arc<str>)> = self
            .cx
            .peers
            .iter()
            .filter(|peer| !peer.is_active())
            .map(|peer| (peer.id.clone(), Arc::clone(&peer.name)))
            .collect();
        let Some(dc) = self.state.dc() else { return };
        for (id, name) in inactive {
            dc.lose_node(&mut self.cx, &id.to_string(), &name);
        }
        if dc.phase.is_joining() {
            dc.check_join(&mut self.cx);
        }
    }

    fn heed_quorum(&mut self, had: bool) {
        let quorate = self.cx.quorate;
        if quorate != had {
            let (level, text) = if quorate { (Level::Notice, "acquired") } else { (Level::Warning, "lost") };
            self.cx.log(level, format!("Quorum {text}"));
        }
        if had && !quorate {
            self.cx.withdraw_beginnings();
            self.cx.heed_loss_of_quorum();
        }
        if let Some(dc) = self.state.dc() {
            dc.write_quorum(&mut self.cx, had, false);
        }
    }
}
