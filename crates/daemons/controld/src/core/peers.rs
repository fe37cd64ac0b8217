// SPDX-License-Identifier: GPL-2.0-or-later
//! The nodes the controller knows of: membership, place in the join, what is expected of them.
//!
//! Decides: what a new membership changes for each. Given: what the cluster layer says. Leaves to others: what follows
//! ([`super::membership`]), how it is written down ([`super::node_state`]).

use super::node_id::NodeId;
use super::node_list::{NodeList, online_cluster_node};
use messages::core::{ClusterNode, Incarnation, Member, Membership, Presence};
use model::{Instant, Now};
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// How far a node has come in the present join.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum JoinPhase {
    /// Refused.
    Nack,
    /// Not in it.
    #[default]
    None,
    /// Has been offered a place.
    Welcomed,
    /// Has asked for it.
    Integrated,
    /// Has been accepted.
    Finalized,
    /// Has sent its history.
    Confirmed,
}

impl JoinPhase {
    pub fn as_str(self) -> &'static str {
        match self {
            JoinPhase::Nack => "nack",
            JoinPhase::None => "none",
            JoinPhase::Welcomed => "welcomed",
            JoinPhase::Integrated => "integrated",
            JoinPhase::Finalized => "finalized",
            JoinPhase::Confirmed => "confirmed",
        }
    }
}

/// What the cluster thinks a node should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expected {
    Member,
    Down,
    Pending,
    Nack,
}

impl Expected {
    pub fn as_str(self) -> &'static str {
        match self {
            Expected::Member => "member",
            Expected::Down => "down",
            Expected::Pending => "pending",
            Expected::Nack => "banned",
        }
    }

    /// From the CIB.
    pub fn read(text: &str) -> Option<Expected> {
        const ALL: [Expected; 4] = [Expected::Member, Expected::Down, Expected::Pending, Expected::Nack];
        ALL.into_iter().find(|expected| expected.as_str() == text)
    }
}

/// When a fenced node was last known to run nothing. It may have come back since, among nodes that this one could not see.
#[derive(Clone, Copy, Debug)]
pub(super) struct KnownOff {
    pub at: Instant,
    /// The last ring with quorum that this node had been in by then.
    pub ring: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub id: NodeId,
    pub name: Arc<str>,
    pub presence: Presence,
    /// The process of its controller.
    pub process: Option<Incarnation>,
    /// Seconds since the epoch; 0 when it is none.
    pub member_since: i64,
    pub online_since: i64,
    /// When its controller was first seen.
    pub came_at: Instant,
    pub join: JoinPhase,
    /// What the CIB says is expected of it, or will say: a DC's to know.
    pub expected: Option<Expected>,
    /// This life of it is over or about to end in good order: it has asked for leave, or was fenced.
    pub farewell: bool,
    /// Its history may lack something that runs there, so its request for leave is no farewell unless it is let go.
    pub is_unsure: bool,
    /// It was fenced in this life.
    pub fenced: Option<KnownOff>,
    /// Its controller is connected, and does not answer.
    pub silent: bool,
    /// It was lost, and has not joined since it is back: others may have fenced it, and serve what it served.
    pub returned: bool,
    /// When it was asked for a sign of life that has not come yet.
    pub doubted: Option<Instant>,
    /// Its controller went without a word when there was no DC that could have written that down.
    pub unrecorded: bool,
    /// When its controller last went, and it stayed.
    pub headless_since: Option<Instant>,
    /// It was out of sight before this node had quorum: others may have had it, and have started that node.
    pub unwatched: bool,
}

impl Peer {
    fn new(id: NodeId, name: &Arc<str>) -> Peer {
        Peer {
            id,
            name: Arc::clone(name),
            presence: Presence::NeverSeen,
            process: None,
            member_since: 0,
            online_since: 0,
            came_at: Instant::default(),
            join: JoinPhase::None,
            expected: None,
            farewell: false,
            is_unsure: false,
            fenced: None,
            silent: false,
            returned: false,
            doubted: None,
            unrecorded: false,
            headless_since: None,
            unwatched: false,
        }
    }

    pub fn is_member(&self) -> bool {
        self.presence == Presence::Member
    }

    pub fn is_active(&self) -> bool {
        self.is_member() && self.process.is_some() && !self.silent
    }

    /// Whether its machine is there, and its controller is not.
    pub fn is_headless(&self) -> bool {
        self.is_member() && self.process.is_none()
    }

    /// Whether anything can be said of it. What runs on a node that was never seen, nobody knows.
    pub fn is_known(&self) -> bool {
        self.presence != Presence::NeverSeen
    }

    /// Whether it was seen, and has neither shut down cleanly nor been fenced since.
    fn may_have_resources(&self) -> bool {
        self.is_known() && !self.farewell && self.fenced.is_none() && self.expected != Some(Expected::Down)
    }

    /// Takes over how the cluster layer sees it.
    fn update(&mut self, seen: &Member, at: Now, changes: &mut Vec<Change>) {
        let now = at.wall.secs.max(2);
        let presence = match seen.presence {
            // This controller knows more than the cluster layer remembers: it was fenced, say.
            Presence::NeverSeen if self.is_known() => Presence::Lost,
            presence => presence,
        };
        let member = (presence != self.presence).then_some(presence == Presence::Member);
        if let Some(is_member) = member {
            self.member_since = if is_member { now } else { 0 };
            self.returned |= is_member && self.presence == Presence::Lost;
        }
        self.presence = presence;
        let before = std::mem::replace(&mut self.process, seen.process);
        let went = before.is_some() && before != seen.process;
        let came = seen.process.is_some() && before != seen.process;
        if went || came {
            // Whatever was agreed was agreed with a process that is no more.
            self.join = JoinPhase::None;
            self.online_since = if came { now } else { 0 };
            self.came_at = if came { at.instant } else { self.came_at };
            (self.silent, self.unrecorded) = (false, false);
            self.farewell &= !came;
            self.is_unsure &= !came;
            self.fenced = self.fenced.filter(|_| !came);
            // Whose controller has left in good order is in the cluster for a while longer. Who goes with all it has was cut off
            // before it had stopped everything, though it was about to.
            if self.farewell && (!self.is_member() || self.is_unsure) && self.fenced.is_none() {
                self.farewell = false;
                self.expected = self.expected.map(|_| Expected::Member);
            }
        }
        // One that took another's place: the old one goes, then the new one comes.
        let online = if went { Some(false) } else { came.then_some(true) };
        if member.is_some() || online.is_some() {
            changes.push(Change { id: self.id.clone(), member, online });
        }
        if went && came {
            changes.push(Change { id: self.id.clone(), member: None, online: Some(true) });
        }
    }
}

/// What a membership has changed for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub id: NodeId,
    /// `Some(now)` if membership in the cluster changed.
    pub member: Option<bool>,
    /// `Some(now)` if its controller came or went.
    pub online: Option<bool>,
}

/// All nodes, by their ids.
#[derive(Clone, Debug, Default)]
pub(super) struct Peers {
    nodes: BTreeMap<NodeId, Peer>,
    /// All that the CIB names, by name in lower case. The cluster layer need not know them.
    configured: BTreeMap<String, NodeId>,
    /// The nodes of the newest membership.
    list: NodeList,
    /// Of the newest membership.
    pub generation: u64,
}

impl Peers {
    pub fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.nodes.values()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Peer> {
        self.nodes.values_mut()
    }

    pub fn by_id(&self, id: &NodeId) -> Option<&Peer> {
        self.nodes.get(id)
    }

    pub fn by_id_mut(&mut self, id: &NodeId) -> Option<&mut Peer> {
        self.nodes.get_mut(id)
    }

    pub fn by_name(&self, name: &str) -> Option<&Peer> {
        self.nodes.values().find(|peer| peer.name.eq_ignore_ascii_case(name))
    }

    pub fn by_name_mut(&mut self, name: &str) -> Option<&mut Peer> {
        self.nodes.values_mut().find(|peer| peer.name.eq_ignore_ascii_case(name))
    }

    /// Takes over which nodes the CIB names (`<nodes>`).
    pub fn learn(&mut self, nodes: &Element) {
        let named = nodes.elements_named("node");
        let named =
            named.filter_map(|node| Some((node.attr("uname")?.to_ascii_lowercase(), node.id()?.into())));
        self.configured = named.collect();
        // This controller may have missed the purge.
        let is_configured = |id: &NodeId| self.configured.values().any(|configured| configured == id);
        self.nodes.retain(|id, peer| self.list.has(peer) || is_configured(id));
    }

    /// Whether the cluster layer has this node, under this ID and name.
    pub fn is_listed(&self, peer: &Peer) -> bool {
        self.list.has(peer)
    }

    /// Adds the nodes that are online by the status, and unknown here: only a peer can be recorded as lost.
    pub fn adopt_active(&mut self, status: &Element) {
        for node in status.elements_named("node_state").filter_map(online_cluster_node) {
            if self.by_name(&node.name).is_none() {
                self.meet(&node);
            }
        }
    }

    /// The id of a node, be it known from the CIB only.
    pub fn id_of(&self, name: &str) -> Option<NodeId> {
        let known = self.by_name(name).map(|peer| &peer.id);
        known.or_else(|| self.configured.get(&name.to_ascii_lowercase())).cloned()
    }

    pub fn is_active(&self, name: &str) -> bool {
        self.by_name(name).is_some_and(Peer::is_active)
    }

    /// Those that are members of the cluster layer, with a controller.
    pub fn active(&self) -> impl Iterator<Item = ClusterNode> {
        self.nodes.values().filter(|peer| peer.is_active()).filter_map(|peer| match peer.id {
            NodeId::Cluster(id) => Some(ClusterNode { id, name: Arc::clone(&peer.name) }),
            NodeId::Named(_) => None,
        })
    }

    pub fn forget(&mut self, id: Option<&NodeId>, name: Option<&str>) {
        self.nodes.retain(|_, peer| {
            let named = name.is_none_or(|name| peer.name.eq_ignore_ascii_case(name));
            let numbered = id.is_none_or(|id| peer.id == *id);
            peer.is_active() || (name.is_none() && id.is_none()) || !(named && numbered)
        });
    }

    pub fn count(&self, phase: JoinPhase) -> usize {
        self.nodes.values().filter(|peer| peer.join == phase).count()
    }

    /// A node that the cluster layer names.
    pub fn meet(&mut self, node: &ClusterNode) -> &mut Peer {
        let id = NodeId::from(node);
        self.nodes.entry(id.clone()).or_insert_with(|| Peer::new(id, &node.name))
    }

    /// Takes over who is there, by the rules in [`super::node_list`].
    pub fn update(&mut self, membership: &Membership, now: Now) -> Vec<Change> {
        self.generation = membership.generation;
        let is_first = self.list.is_empty();
        self.list = NodeList::of(membership);
        let mut changes = Vec::new();
        for member in &membership.nodes {
            let id = NodeId::from(&member.node);
            if is_first || member.is_member() {
                let name = &member.node.name;
                self.nodes.retain(|other, peer| {
                    *other == id || !peer.name.eq_ignore_ascii_case(name) || peer.is_member()
                });
                self.meet(&member.node).name = Arc::clone(name);
            }
            if let Some(peer) = self.nodes.get_mut(&id) {
                peer.update(member, now, &mut changes);
            }
        }
        for peer in self.nodes.values_mut().filter(|peer| peer.is_known()) {
            let NodeId::Cluster(id) = peer.id else { continue };
            if !membership.nodes.iter().any(|member| member.node.id == id) {
                let node = ClusterNode { id, name: Arc::clone(&peer.name) };
                peer.update(&Member::new(node, false, false), now, &mut changes);
            }
        }
        let is_changed = |id: &NodeId| changes.iter().any(|change| change.id == *id);
        self.nodes.retain(|id, peer| self.list.has(peer) || peer.may_have_resources() || is_changed(id));
        changes
    }

    /// Notes which nodes others may have started. Who has ever had quorum since it was started is fenced by others before they start
    /// anything; who has not may pass with them for down. With any quorum there was a node that knows: one of these, if their
    /// controllers are a majority; but not if there is quorum by the votes of nodes that run none.
    pub fn watch(&mut self, membership: &Membership, ever_quorate: bool) {
        let is_active =
            |member: &Member| self.by_id(&NodeId::from(&member.node)).is_some_and(Peer::is_active);
        let is_told = membership.quorate && membership.has_daemon_majority(is_active);
        for peer in self.nodes.values_mut() {
            peer.unwatched = !peer.is_member() && !is_told && (peer.unwatched || !ever_quorate);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::WallTime;

    fn membership(presence: Presence, process: Option<u64>) -> Membership {
        let node = ClusterNode { id: 3, name: "n3".into() };
        let member = Member { node, presence, process: process.map(Incarnation), votes: 1 };
        Membership { generation: 1, ring: 0, quorate: true, nodes: vec![member] }
    }

    /// What a membership changes: (member, online).
    fn update(
        peers: &mut Peers,
        presence: Presence,
        process: Option<u64>,
    ) -> Vec<(Option<bool>, Option<bool>)> {
        let now = Now { wall: WallTime::from_secs(100), ..Now::default() };
        let changes = peers.update(&membership(presence, process), now);
        changes.into_iter().map(|change| (change.member, change.online)).collect()
    }

    #[test]
    fn before_there_is_quorum_nobody_knows_whom_others_start() {
        let (mut peers, mut ever_quorate) = (Peers::default(), false);
        let mut unwatched = |active: &[u32], members: &[u32], quorate: bool| {
            let member = |id| {
                let node = ClusterNode { id, name: format!("n{id}").into() };
                Member::new(node, members.contains(&id), active.contains(&id))
            };
            let nodes = (1..=5).map(member).collect();
            let membership = Membership { generation: 1, ring: 0, quorate, nodes };
            peers.update(&membership, Now::default());
            ever_quorate |= quorate;
            peers.watch(&membership, ever_quorate);
            let found = peers.iter().filter(|peer| peer.unwatched).map(|peer| peer.id.to_string());
            found.collect::<Vec<_>>().join(" ")
        };
        assert_eq!(unwatched(&[1, 2], &[1, 2], false), "3 4 5");
        assert_eq!(unwatched(&[1, 2], &[1, 2, 3], true), "4 5", "its vote alone tells nothing");
        assert_eq!(unwatched(&[1], &[1, 2, 3], true), "4 5", "who goes now is seen to go");
        assert_eq!(unwatched(&[1, 2, 3], &[1, 2, 3], true), "", "one of them knows");
        assert_eq!(unwatched(&[1, 2], &[1, 2], false), "", "others fence this one first");
        assert_eq!(unwatched(&[1, 2], &[1, 2, 3], true), "");
    }

    #[test]
    fn quorum_by_a_device_or_tie_breaker_counts_if_every_member_has_a_controller() {
        let mut peers = Peers::default();
        for quorate in [false, true] {
            let member = |id| Member::new(ClusterNode { id, name: format!("n{id}").into() }, id < 3, id < 3);
            let membership =
                Membership { generation: 1, ring: 0, quorate, nodes: (1..=4).map(member).collect() };
            peers.update(&membership, Now::default());
            peers.watch(&membership, quorate);
            assert_eq!(peers.iter().any(|peer| peer.unwatched), !quorate);
        }
    }

    #[test]
    fn a_node_never_seen_is_no_news_and_a_lost_one_is() {
        let mut peers = Peers::default();
        assert_eq!(update(&mut peers, Presence::NeverSeen, None), []);
        assert!(!peers.by_name("N3").unwrap().is_known());
        assert_eq!(update(&mut peers, Presence::Member, None), [(Some(true), None)]);
        assert_eq!(update(&mut peers, Presence::Lost, None), [(Some(false), None)]);
        // The cluster layer has forgotten it: it is lost all the same.
        assert_eq!(update(&mut peers, Presence::NeverSeen, None), []);
        assert_eq!(peers.by_name("n3").unwrap().presence, Presence::Lost);
    }

    #[test]
    fn nothing_is_agreed_with_a_process_that_took_anothers_place() {
        let mut peers = Peers::default();
        assert_eq!(update(&mut peers, Presence::Member, Some(1)), [(Some(true), Some(true))]);
        peers.by_name_mut("n3").unwrap().join = JoinPhase::Confirmed;
        assert_eq!(update(&mut peers, Presence::Member, Some(1)), []);
        assert_eq!(peers.count(JoinPhase::Confirmed), 1);
        assert_eq!(update(&mut peers, Presence::Member, Some(2)), [(None, Some(false)), (None, Some(true))]);
        assert_eq!(peers.count(JoinPhase::Confirmed), 0);
    }
}
