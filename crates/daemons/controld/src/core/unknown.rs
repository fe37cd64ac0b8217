// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes of which a DC cannot know by itself what they do: lost before it led, or connected and silent.
//!
//! Decides: what is taken to be expected of them, so that the scheduler has them fenced unless they are known to be harmless.
//! Given: what the last DC has written, who has said goodbye, who does not answer. Leaves to others: the rest of the join.
//!
//! What is expected of a node is the DC's to say, and the next DC's to read. Other controllers only remember farewells: the
//! DC may not have come to write them down.

use super::attributes::{FEATURE_SET, has_attribute};
use super::cib_calls::{CibReply, Purpose};
use super::context::Context;
use super::dc::Dc;
use super::leftovers::state_mut;
use super::node_id::NodeId;
use super::node_state::Facets;
use super::peers::{Expected, JoinPhase, Peer};
use super::state::Signal;
use messages::cib::CibMetadata;
use messages::core::{Level, Presence};
use model::status::{self, online_since};
use model::{Flaw, Instant, flaw};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

/// How long a controller has at least to answer whether it is there.
const TIME_FOR_A_SIGN: Duration = Duration::from_secs(5);

impl Peer {
    /// Its controller is connected, and does not answer.
    pub fn fell_silent(&mut self) {
        self.silent = true;
        self.join = JoinPhase::None;
        // The machine is there: it must not be taken for one that is still starting.
        (self.member_since, self.online_since) = (1, 0);
    }

    /// Who was down, has come back and says nothing runs no services. But its other daemons count: one of them may be the one
    /// that writes attributes, and does not.
    fn is_not_down(&mut self) {
        if self.silent && !self.farewell {
            self.expected = self.expected.filter(|expected| *expected != Expected::Down);
        }
    }

    /// Whatever made it pass for down no longer holds: it is to be fenced.
    fn may_be_active(&mut self) {
        (self.fenced, self.farewell, self.expected) = (None, false, Some(Expected::Member));
        // Of a node that was never seen nothing is written, and what the CIB says would stay.
        if !self.is_known() {
            self.presence = Presence::Lost;
        }
    }

    /// Whether this controller has ever seen one on that node.
    fn had_controller(&self) -> bool {
        self.came_at > Instant::default()
    }

    /// Whether it had a controller, and has gone on without one. Who was away meanwhile may only not have started it yet.
    fn has_lost_its_controller(&self) -> bool {
        let was_seen = self.is_member() && !self.returned && self.had_controller();
        self.process.is_none() && (self.farewell || was_seen)
    }

    /// Whether it cannot be asked what it does.
    fn is_out_of_reach(&self) -> bool {
        self.presence == Presence::Lost || self.silent
    }
}

impl Context {
    /// A controller has said something: it is not silent (any more). Says whether it was.
    pub fn heard_of(&mut self, name: &str) -> bool {
        if self.leader.as_ref().is_some_and(|leader| leader.name.eq_ignore_ascii_case(name)) {
            self.heard_of_dc();
        }
        let now = self.now.wall.secs.max(2);
        let Some(peer) = self.peers.by_name_mut(name) else { return false };
        peer.doubted = None;
        if !peer.silent {
            return false;
        }
        peer.silent = false;
        (peer.member_since, peer.online_since) = (now, now);
        self.log(Level::Notice, format!("Node {name} answers again"));
        self.raise(Signal::NodeJoin(Some(name.to_owned())));
        true
    }
}

/// What a DC has learned in minutes, the next one need not learn again: its join would wait as long, and its election before that.
impl Context {
    /// The nodes whose controllers are connected and do not answer, by their ids.
    pub fn silent_nodes(&self) -> String {
        ids_of(self.peers.iter().filter(|peer| peer.silent))
    }

    /// The DC has said which they are. Each is taken for one that answers as soon as it is heard of.
    pub fn note_silent(&mut self, ids: &str) {
        let local = self.local_id();
        for id in ids.split_whitespace().filter(|id| **id != *local) {
            let peer = self.peers.iter_mut().find(|peer| peer.id.to_string() == id);
            if let Some(peer) = peer.filter(|peer| peer.is_active()) {
                peer.fell_silent();
            }
        }
    }
}

impl Context {
    /// Whether all who make a quorum have told this DC what they know: one of them was in the quorum before.
    fn all_are_heard(&self) -> bool {
        self.quorate && self.peers.iter().all(|peer| !peer.is_member() || peer.join >= JoinPhase::Integrated)
    }

    /// The nodes that others may have started where this one could not see it, by their ids.
    pub fn unwatched_nodes(&self) -> String {
        ids_of(self.peers.iter().filter(|peer| peer.unwatched && peer.fenced.is_none()))
    }

    /// The DC has said which they are: its status calls them down, and this node may be the next DC.
    pub fn note_unwatched(&mut self, ids: &str) {
        for id in ids.split_whitespace() {
            let peer = self.peers.iter_mut().find(|peer| !peer.is_member() && peer.id.to_string() == id);
            peer.into_iter().for_each(|peer| peer.unwatched = true);
        }
    }

    /// Hides from the scheduler what attribute managers still tell of nodes that are gone, and whose history is missing or not to
    /// be trusted: a request to shut down would make them pass for clean, whatever runs there.
    pub fn drop_outlived_attributes(&self, cib: &mut Element) {
        for peer in self.peers.iter().filter(|peer| !peer.is_active()) {
            let state = state_mut(cib, &peer.id.to_string());
            let is_unknown = |state: &&mut Element| {
                let is_gone = state.attr("crmd").is_none_or(|crmd| online_since(crmd) == 0);
                let is_expected = state.attr("in_ccm").is_none() || state.attr("expected") == Some("member");
                is_gone && is_expected && (state.child("lrm").is_none() || peer.is_unsure && !peer.farewell)
            };
            if let Some(state) = state.filter(is_unknown) {
                state.remove_elements(|element| element.name() == "transient_attributes");
            }
        }
    }

    /// Shows to the scheduler as lost the nodes that would pass for harmless, and may not be: they are to be fenced first.
    pub fn doubt_the_harmless(&mut self, cib: &mut Element) {
        let mut reasons = Vec::new();
        for peer in self.peers.iter() {
            let is_unwatched = self.quorate && peer.unwatched && peer.fenced.is_none();
            let is_headless = peer.is_headless() && !peer.farewell;
            if !is_unwatched && !is_headless {
                continue;
            }
            let Some(state) = state_mut(cib, &peer.id.to_string()) else { continue };
            let name = &peer.name;
            if is_unwatched && is_called_down(state) {
                reasons.push(format!("Others may have started node {name} before there was quorum here"));
            } else if is_headless && state.attr("expected").is_none() && has_attribute(state, FEATURE_SET) {
                // As nothing is expected of it, it would pass for a machine that is only starting.
                reasons.push(format!("Node {name} had a controller before it came into sight"));
            } else {
                continue;
            }
            state.set_attr("expected", Expected::Member.as_str());
        }
        for reason in reasons {
            self.log(Level::Notice, format!("{reason}: it is to be fenced"));
        }
    }
}

/// As a DC tells them the others.
fn ids_of<'a>(peers: impl Iterator<Item = &'a Peer>) -> String {
    peers.map(|peer| peer.id.to_string()).collect::<Vec<_>>().join(" ")
}

/// The last ring with quorum that a node was in.
pub(super) fn last_ring(metadata: &CibMetadata) -> u64 {
    metadata.quorum_record.as_ref().map_or(0, |record| record.term)
}

/// Whether a status says that a node is not there, and should not be.
fn is_called_down(state: &Element) -> bool {
    // An entry that a change of membership has made says nothing of a join.
    status::is_called_down(state.attr("join").or(Some("down")), state.attr("expected"))
}

/// The nodes that may run something, by these metadata.
fn noted<'a>(metadata: impl Iterator<Item = &'a CibMetadata>) -> BTreeSet<NodeId> {
    let records = metadata.filter_map(|metadata| metadata.quorum_record.as_ref());
    records.flat_map(|record| &record.nodes).map(|&id| NodeId::Cluster(id)).collect()
}

impl Dc {
    /// Another DC may have led in between: its word counts, and it is in the CIB.
    pub fn forget_expectations(&mut self, cx: &mut Context) {
        self.join.have_expectations = false;
        for peer in cx.peers.iter_mut() {
            peer.expected = None;
        }
    }

    /// What was expected of the nodes when this one became DC.
    pub fn read_expectations(&mut self, cx: &mut Context, reply: &CibReply) {
        let Some(status) = reply.data.as_ref().filter(|_| reply.rc.is_ok()) else {
            let text = format!("Could not read what is expected of the nodes: {}", reply.rc.text());
            cx.raise(Signal::Error(text));
            return;
        };
        self.join.have_expectations = true;
        cx.peers.adopt_active(status);
        let (noted, last_noted) = (self.noted_from(0), self.last_noted());
        self.recall_left(cx, status, &last_noted);
        // Where nobody knows the status, startup-fencing says what it means that a node has none.
        let is_partial = self.best_metadata().is_some_and(|best| best.is_partial);
        let noted_since = if is_partial { BTreeSet::new() } else { self.noted_from(1) };
        let (mut out_of_reach, mut forgotten) = (Vec::new(), Vec::new());
        let (back, still_off) =
            (self.back_since_fencing(cx, status), cx.all_are_heard().then(|| cx.known_off()));
        // Of those that have a place in this join, the join has told what to expect.
        for peer in cx.peers.iter_mut().filter(|peer| peer.join < JoinPhase::Integrated) {
            // What others have noted of it would make up for that mistake.
            if flaw::has(Flaw::NeverSeenIsDown) && !peer.is_known() {
                continue;
            }
            let state = status.child_with_id("node_state", &peer.id.to_string());
            if peer.fenced.is_some() {
                if !back.contains(&peer.id) {
                    peer.fenced = still_off.or(peer.fenced);
                    continue;
                }
                peer.may_be_active();
                forgotten.push(Arc::clone(&peer.name));
                continue;
            }
            // Who has asked for leave may have been lost before it had stopped anything. The scheduler sees that by the
            // node's history, if the last DC had it: not if the node was lost before it asked.
            let has_history =
                |state: &Element| state.attr("join") == Some("member") && state.child("lrm").is_some();
            if peer.farewell && state.is_some_and(has_history) {
                peer.expected = Some(Expected::Down);
                continue;
            }
            // Or its controller has ended before anything was stopped, as that of a DC that leaves may. Whoever leaves in good order
            // is not noted.
            let is_forgotten = state.is_none_or(|state| state.child("lrm").is_none());
            // Nor does the last DC know it whose status is older than what others have noted.
            let is_outdated = peer.is_headless() && noted_since.contains(&peer.id);
            let is_unknown = peer.has_lost_its_controller() && is_forgotten && last_noted.contains(&peer.id);
            if is_unknown || is_outdated && state.is_none_or(is_called_down) {
                peer.may_be_active();
                forgotten.push(Arc::clone(&peer.name));
                continue;
            }
            let written = state.and_then(|state| state.attr("expected"));
            peer.expected = written.and_then(Expected::read);
            peer.is_not_down();
            let is_called_down = state.is_some_and(is_called_down);
            // It was lost when there was no DC to write it down, and this one has never seen it.
            let crmd = state.and_then(|state| state.attr("crmd"));
            if peer.presence == Presence::NeverSeen && crmd.is_some_and(|crmd| online_since(crmd) > 0) {
                peer.presence = Presence::Lost;
            }
            if is_called_down && (peer.unrecorded || !peer.is_member() && noted.contains(&peer.id)) {
                peer.may_be_active();
                forgotten.push(Arc::clone(&peer.name));
            }
            if peer.is_out_of_reach() {
                out_of_reach.push(Arc::clone(&peer.name));
            }
        }
        for name in forgotten {
            let text = format!("Node {name} was active when others last saw it, whatever the CIB says");
            cx.log(Level::Notice, text);
        }
        for name in out_of_reach {
            self.expect_of_lost(cx, &name);
        }
    }

    /// Fenced nodes that may have come back where this node could not see it: by another node's status, or by what one has noted that
    /// has had quorum elsewhere meanwhile.
    fn back_since_fencing(&self, cx: &Context, status: &Element) -> BTreeSet<NodeId> {
        let is_from_elsewhere = self.join.best.as_ref().is_some_and(|(best, _)| !cx.is_local(best));
        let is_back = |peer: &&Peer| {
            let Some(off) = peer.fenced else { return false };
            let state = status.child_with_id("node_state", &peer.id.to_string());
            let news = self.join.metadata.iter().filter(|(name, metadata)| {
                last_ring(metadata) > off.ring
                    && cx.peers.by_name(name).is_some_and(|witness| witness.came_at > off.at)
            });
            is_from_elsewhere && !state.is_none_or(is_called_down)
                || noted(news.map(|(_, metadata)| metadata)).contains(&peer.id)
        };
        cx.peers.iter().filter(is_back).map(|peer| peer.id.clone()).collect()
    }

    /// Nodes that may run something, by what was noted so many rings or more after whose CIB all were given knew the status.
    fn noted_from(&self, rings: u64) -> BTreeSet<NodeId> {
        let Some(best) = self.best_metadata() else { return BTreeSet::new() };
        let known = last_ring(best).saturating_add(rings);
        noted(self.join.metadata.values().filter(|metadata| last_ring(metadata) >= known))
    }

    /// Nodes that may run something, by what was noted last with quorum.
    fn last_noted(&self) -> BTreeSet<NodeId> {
        let last = self.last_ring();
        noted(self.join.metadata.values().filter(|metadata| last_ring(metadata) == last))
    }

    /// The last ring with quorum that any node was in.
    fn last_ring(&self) -> u64 {
        self.join.metadata.values().map(last_ring).max().unwrap_or(0)
    }

    /// What was said beside the CIB that all were given.
    fn best_metadata(&self) -> Option<&CibMetadata> {
        self.join.metadata.get(&self.join.best.as_ref()?.0)
    }

    /// What nodes leave running when they are shut down, as they do in maintenance, has been noted. Where the status does not
    /// say it any more, it is put back: else it would be started elsewhere as well.
    fn recall_left(&self, cx: &mut Context, status: &Element, last_noted: &BTreeSet<NodeId>) {
        let Some(best) = self.best_metadata() else { return };
        // Where nobody knows the status, all are heard. Whoever was shut down among nodes that were cut off is known to those alone,
        // which counts as long as the others have not seen that node go.
        let mut heard = if best.is_partial { self.join.metadata.values().collect() } else { vec![best] };
        heard.sort_by_key(|metadata| Reverse(last_ring(metadata)));
        let last = self.last_ring();
        let is_over = |metadata: &CibMetadata, state: &Element| {
            let id = state.id().map(NodeId::from);
            last_ring(metadata) < last && id.is_none_or(|id| !last_noted.contains(&id))
        };
        let left = heard.into_iter().flat_map(|metadata| {
            let states = metadata.left.iter().flat_map(Element::elements);
            states.filter(move |state| !is_over(metadata, state))
        });
        let mut recalled = BTreeSet::new();
        for state in left.filter(|state| state.name() == "node_state") {
            let (Some(id), Some(name)) = (state.id(), state.attr("uname")) else { continue };
            let has_joined = cx.peers.by_name(name).is_some_and(|peer| peer.join >= JoinPhase::Integrated);
            let known = status.child_with_id("node_state", id);
            if has_joined || known.is_some_and(|state| state.child("lrm").is_some()) || !recalled.insert(id) {
                continue;
            }
            let resources = state.descendants().filter(|element| element.name() == "lrm_resource");
            let resources: Vec<&str> = resources.filter_map(Element::id).collect();
            let text = format!("Node {name} may have left services running: {}", resources.join(", "));
            cx.log(Level::Notice, text);
            cx.cib_create("status", state.clone(), Purpose::NodeUpdate);
        }
    }

    /// A node is out of reach. If nobody has ever said what to expect of it, it is as unknown as one that was never seen, and
    /// is to be fenced as those are: not if `startup-fencing` is off and no controller was ever seen on it. Says whether that was so.
    pub fn expect_of_lost(&mut self, cx: &mut Context, name: &str) -> bool {
        let unknown = cx.peers.by_name(name).is_some_and(|peer| peer.expected.is_none());
        if unknown && flaw::has(Flaw::LostWithDc) {
            cx.expect(name, Expected::Down);
            return true;
        }
        if self.join.have_expectations && unknown {
            let is_unseen = cx.peers.by_name(name).is_some_and(|peer| !peer.had_controller());
            let is_trusted = is_unseen && !cx.options.startup_fencing;
            cx.expect(name, if is_trusted { Expected::Down } else { Expected::Member });
        }
        self.join.have_expectations && unknown
    }

    /// Goes on without those that have not come further than this in the join, and says whether there are any. Nobody knows
    /// what they do: each is taken for a node whose controller is gone.
    pub fn go_on_without(&mut self, cx: &mut Context, phase: JoinPhase) -> bool {
        if flaw::has(Flaw::SilentHoldsJoin) {
            return false;
        }
        let late = cx.peers.iter().filter(|peer| peer.join == phase);
        let late: Vec<(String, Arc<str>)> =
            late.map(|peer| (peer.id.to_string(), Arc::clone(&peer.name))).collect();
        for (id, name) in &late {
            if cx.is_local(name) {
                // Without its own answer a DC has no CIB to compare the others' with.
                cx.raise_first(Signal::Election);
                continue;
            }
            self.give_up(cx, id, name, &format!("join-{} phase={}", cx.join_id, phase.as_str()));
        }
        if !late.is_empty() {
            self.check_join(cx);
        }
        !late.is_empty()
    }

    /// A node has not sent a result in time. It is asked for a sign of life, and if that is still missing when the next result
    /// is late, its controller is taken for gone: without that, what is not recorded as failed would be asked for again for ever.
    pub fn doubt(&mut self, cx: &mut Context, name: &str) {
        let now = cx.now.instant;
        let is_local = cx.is_local(name);
        let Some(peer) = cx.peers.by_name_mut(name).filter(|peer| peer.is_active() && !is_local) else {
            return;
        };
        match peer.doubted {
            None => {
                peer.doubted = Some(now);
                let ping = cx.request("ping", "crmd", "dc").to_host(name);
                cx.send(&ping, "action_lost");
            }
            Some(since) if now.since(since) < TIME_FOR_A_SIGN => {}
            Some(_) => {
                let id = peer.id.to_string();
                self.give_up(cx, &id, name, "ping");
                if let Some(state) = cx.node_state(name, Facets::ALL, "action_lost") {
                    cx.cib_modify("status", state, Purpose::NodeUpdate);
                }
                self.restart(cx, "Node failure", None);
            }
        }
    }

    /// Takes a node whose controller is connected for lost.
    fn give_up(&mut self, cx: &mut Context, id: &str, name: &str, awaited: &str) {
        let text = format!("Node {name} has not answered in time and is taken for lost | {awaited}");
        cx.log(Level::Error, text);
        if let Some(peer) = cx.peers.by_name_mut(name) {
            peer.fell_silent();
            peer.is_not_down();
        }
        self.expect_of_lost(cx, name);
        self.pace.lose_node(cx.now.instant);
        self.lose_node(cx, id, name);
    }
}
