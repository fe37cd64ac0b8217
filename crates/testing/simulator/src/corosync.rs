// SPDX-License-Identifier: GPL-2.0-or-later
//! A model of Corosync's rings, node list and `votequorum`, which feeds each daemon's real [`Tracker`].
//!
//! Plain clusters get their memberships straight from [`Network`]; all other topologies get them from here.

use crate::AnyEvent;
use crate::network::{Network, Seat};
use crate::topology::{Feature, Topology};
use cluster::arbitration::{Filter, Item};
use cluster::corosync::{Listed, NODE_DOWN, NODE_UP, Process, QUORUM_LATE, Tracker};
use messages::core::{ClusterNode, Input};
use model::NodeName;
use model::witness::{Basis, Ruling, Verdict};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A new ring has the greatest number that any of its members has stored, plus this (`memb_state_commit_token_create` in
/// Corosync's `totemsrp.c`).
const RING_STEP: u64 = 4;

/// The rule for a partition with exactly half of the nodes (votequorum(5), corosync-qdevice(8)).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TieRule {
    /// No quorum.
    None,
    /// Quorum if the node has seen the other one since Corosync started (`two_node`, `wait_for_all`).
    TwoNode,
    /// A quorum device gives its vote to one such partition (`ffsplit`).
    Device,
    /// The partition with the lowest node ID has quorum (`auto_tie_breaker`).
    LowestId,
}

/// `last_man_standing_window`: the time for which a membership needs quorum before the expected votes follow it.
const LAST_MAN_WINDOW: Duration = Duration::from_secs(10);

/// The life of a ring that does not converge: about `token` plus `consensus`, after which Corosync begins the next (corosync.conf(5)).
const DOOMED_RING_LIFE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Ring {
    number: u64,
    members: BTreeSet<u32>,
    /// The number of nodes whose votes are expected, if `last_man_standing` has lowered it.
    expected: Option<usize>,
    formed_at: Duration,
    /// Until then quorum is unknown, and no message is delivered.
    synchronized_at: Duration,
    /// It breaks up before its synchronization ends, so no process learns of it, and it delivers nothing.
    is_doomed: bool,
}

/// A process in its group, with the state last reported to it.
struct Client {
    pid: u32,
    tracker: Tracker,
    list: Vec<Listed>,
    ring: Option<Ring>,
    processes: BTreeMap<u32, u32>,
    quorum: Option<(u64, bool)>,
    filter: Filter<Input<AnyEvent>>,
    /// The end of the filter's wait for a verdict.
    waits_until: Duration,
}

/// Corosync on all nodes.
pub(crate) struct Corosync {
    tie_rule: TieRule,
    /// The node list, which is reloaded on all nodes at once.
    pub list: BTreeMap<u32, NodeName>,
    /// `quorum_votes`, where it is not 1.
    pub votes: BTreeMap<u32, u32>,
    has_last_man_standing: bool,
    /// The ring numbers on the nodes' disks.
    pub stored: BTreeMap<u32, u64>,
    rings: BTreeMap<u32, Ring>,
    clients: BTreeMap<Seat, Client>,
    has_seen_all: BTreeSet<u32>,
    /// The partition that has the quorum device's vote.
    device_choice: BTreeSet<u32>,
    /// The quorum device's delay before it votes in a new ring.
    pub device_delay: Duration,
    /// By node: until when its link keeps every ring with other members from converging.
    pub bad_links: BTreeMap<u32, Duration>,
    /// The nodes that have a witness, each with what its arbiter has published.
    pub rulings: BTreeMap<u32, Ruling>,
}

impl Corosync {
    pub fn new(nodes: &[ClusterNode], topology: &Topology) -> Corosync {
        let tie_rule = match () {
            () if topology.is_pair() => TieRule::TwoNode,
            () if topology.has(Feature::QuorumDevice) => TieRule::Device,
            () if topology.has(Feature::TieBreaker) => TieRule::LowestId,
            () => TieRule::None,
        };
        Corosync {
            tie_rule,
            list: nodes.iter().map(|node| (node.id, node.name.clone())).collect(),
            votes: BTreeMap::new(),
            has_last_man_standing: topology.has(Feature::LastManStanding),
            stored: BTreeMap::new(),
            rings: BTreeMap::new(),
            clients: BTreeMap::new(),
            has_seen_all: BTreeSet::new(),
            device_choice: BTreeSet::new(),
            device_delay: Duration::ZERO,
            bad_links: BTreeMap::new(),
            rulings: BTreeMap::new(),
        }
    }

    /// The highest expectation among the members of a new ring wins, and a node that has just started expects all
    /// (`get_total_votes` and `recalculate_quorum` in Corosync's `votequorum.c`).
    fn expected_nodes(&self, members: &BTreeSet<u32>, now: Duration) -> Option<usize> {
        let of = |member: &u32| {
            let ring = self.rings.get(member).filter(|_| self.has_last_man_standing)?;
            let has_stood = self.is_quorate(*member) && ring.formed_at + LAST_MAN_WINDOW <= now;
            if has_stood { Some(ring.members.len()) } else { ring.expected }
        };
        members.iter().map(of).try_fold(members.len(), |highest, expected| Some(highest.max(expected?)))
    }

    fn listed(&self) -> Vec<Listed> {
        let entry = |(id, name): (&u32, &NodeName)| Listed {
            id: *id,
            name: Some(name.to_string()),
            votes: self.votes.get(id).copied(),
            ..Listed::default()
        };
        self.list.iter().map(entry).collect()
    }

    /// Forms the rings that the network allows. Returns after which delays the daemons have to be informed again.
    pub fn form_rings(&mut self, network: &Network, now: Duration) -> Vec<Duration> {
        self.rings.retain(|node, _| network.is_up(*node));
        self.has_seen_all.retain(|node| network.is_up(*node));
        let delay = if self.tie_rule == TieRule::Device { self.device_delay } else { Duration::ZERO };
        self.bad_links.retain(|_, until| now < *until);
        let (mut is_any_new, mut is_any_doomed) = (false, false);
        for node in network.nodes().iter().map(|node| node.id).filter(|node| network.is_up(*node)) {
            let members = network.members_with(node);
            let is_doomed =
                members.len() > 1 && members.iter().any(|member| self.bad_links.contains_key(member));
            let own = self.rings.get(&node).filter(|ring| {
                let has_broken_up = ring.is_doomed && ring.formed_at + DOOMED_RING_LIFE <= now;
                ring.members == members && ring.is_doomed == is_doomed && !has_broken_up
            });
            if own.is_some() && members.iter().all(|member| self.rings.get(member) == own) {
                continue;
            }
            let highest = members.iter().filter_map(|member| self.stored.get(member)).max();
            let number = highest.unwrap_or(&0) + RING_STEP;
            if members.len() == self.list.len() {
                self.has_seen_all.extend(&members);
            }
            let expected = self.expected_nodes(&members, now);
            let ring =
                Ring { number, members, expected, formed_at: now, synchronized_at: now + delay, is_doomed };
            for member in &ring.members {
                self.stored.insert(*member, number);
                self.rings.insert(*member, ring.clone());
            }
            is_any_new = true;
            is_any_doomed |= is_doomed;
        }
        let halves = self
            .rings
            .iter()
            .filter(|(node, ring)| ring.members.len() * 2 == self.list.len() && !network.is_unseen(**node));
        let halves: Vec<&BTreeSet<u32>> = halves.map(|(_, ring)| &ring.members).collect();
        if !halves.contains(&&self.device_choice) {
            self.device_choice = halves.first().map(|half| (*half).clone()).unwrap_or_default();
        }
        [QUORUM_LATE, delay]
            .into_iter()
            .filter(|after| is_any_new && !after.is_zero() && *after <= delay)
            .chain(is_any_doomed.then_some(DOOMED_RING_LIFE))
            .collect()
    }

    /// Whether the node's ring has enough votes.
    pub fn is_quorate(&self, node: u32) -> bool {
        let Some(ring) = self.rings.get(&node) else { return false };
        let wins_tie = match self.tie_rule {
            TieRule::None => false,
            TieRule::TwoNode => self.has_seen_all.contains(&node),
            TieRule::Device => self.device_choice == ring.members,
            TieRule::LowestId => self.list.keys().next().is_some_and(|first| ring.members.contains(first)),
        };
        let votes = |node: &u32| self.votes.get(node).map_or(1, |votes| *votes as usize);
        let expected = ring.expected.unwrap_or_else(|| self.list.keys().map(votes).sum());
        ring.members.iter().map(votes).sum::<usize>() * 2 + usize::from(wins_tie) > expected
    }

    fn ruling_for(&self, (group, node): Seat) -> Option<Ruling> {
        self.rulings.get(&node).copied().filter(|_| group != arbiter::core::GROUP)
    }

    /// Whether any process waits for its arbiter's verdict.
    pub fn awaits_verdict(&self) -> bool {
        self.clients.values().any(|client| client.filter.is_waiting())
    }

    /// Returns whether a node has quorum after its arbiter's verdict, and why. It keeps quorum while that is awaited.
    pub fn quorum(&self, node: u32, now: Duration) -> (bool, Basis) {
        let Some((ruling, ring)) = self.rulings.get(&node).zip(self.rings.get(&node)) else {
            return (self.is_quorate(node), Basis::Votes);
        };
        match ruling.alone.filter(|(number, _)| *number == ring.number).map(|(_, verdict)| verdict) {
            Some(Verdict::Contested) => (self.is_quorate(node), Basis::Contest),
            Some(verdict) => (verdict == Verdict::Won, Basis::Witness),
            None => (
                self.is_quorate(node)
                    && (ring.members.len() > 1 || now < ring.formed_at + ruling.verdict_timeout()),
                Basis::Witness,
            ),
        }
    }

    pub fn cancel_wait_for_all(&mut self, node: u32) {
        self.has_seen_all.insert(node);
    }

    /// Whether the node's ring waits for the quorum device.
    pub fn is_synchronizing(&self, node: u32, now: Duration) -> bool {
        self.rings.get(&node).is_some_and(|ring| !ring.is_doomed && now < ring.synchronized_at)
    }

    /// Whether the node's ring delivers no message.
    pub fn is_stalled(&self, node: u32, now: Duration) -> bool {
        self.rings.get(&node).is_some_and(|ring| ring.is_doomed || now < ring.synchronized_at)
    }

    /// The size of the node's ring; `None` if Corosync does not run there.
    pub fn ring_size(&self, node: u32) -> Option<usize> {
        self.rings.get(&node).map(|ring| ring.members.len())
    }

    /// Reports all changes to a process, and returns what its daemon receives.
    pub fn report(&mut self, seat: Seat, network: &Network, now: Duration) -> Vec<Input<AnyEvent>> {
        let ((group, node), ruling) = (seat, self.ruling_for(seat));
        let (quorate, list) = (self.is_quorate(node) && network.has_votes(), self.listed());
        let (Some(ring), Some(pid)) =
            (self.rings.get(&node).filter(|ring| !ring.is_doomed), network.process(seat))
        else {
            return Vec::new();
        };
        let is_synchronized = now >= ring.synchronized_at;
        if self.clients.get(&seat).is_none_or(|client| client.pid != pid) {
            self.clients.remove(&seat);
            // Corosync defers the request to join.
            if is_synchronized {
                self.clients.insert(seat, Client::new(node, pid, list.clone()));
            }
        }
        let Some(client) = self.clients.get_mut(&seat) else { return Vec::new() };
        let mut inputs = Vec::new();
        let is_new_ring = client.ring.as_ref() != Some(ring);
        if is_new_ring || is_synchronized {
            let process = |member: &u32| Some((*member, network.process((group, *member))?));
            client.change_processes(ring, ring.members.iter().filter_map(process).collect());
        }
        if is_new_ring {
            client.tracker.ring(ring.number, &ring.members.iter().copied().collect::<Vec<_>>());
            client.ring = Some(ring.clone());
            inputs.extend(client.tracker.waits_for_quorum().then_some(Input::QuorumUnknown));
        }
        if is_synchronized {
            if client.list != list {
                client.list.clone_from(&list);
                client.tracker.reload(list);
            }
            if client.quorum.replace((ring.number, quorate)) != Some((ring.number, quorate)) {
                client.tracker.quorum(ring.number, quorate);
            }
        } else if now >= ring.formed_at + QUORUM_LATE {
            client.tracker.quorum_is_late();
        }
        inputs.extend(client.tracker.take_memberships().into_iter().map(Input::Membership));
        client.arbitrate(inputs, ruling, now)
    }

    /// Returns what a daemon receives for a message: the memberships that the sender's name causes, then the message.
    pub fn receive(
        &mut self,
        seat: Seat,
        from: u32,
        message: &xml::Element,
        now: Duration,
    ) -> Vec<Input<AnyEvent>> {
        let ruling = self.ruling_for(seat);
        let (Some(client), Some(used)) = (self.clients.get_mut(&seat), self.list.get(&from)) else {
            return Vec::new();
        };
        let known = client.tracker.name_of(from).cloned();
        let Ok(name) = client.tracker.learn(from, used) else { return Vec::new() };
        let memberships =
            if known.as_ref() == Some(&name) { Vec::new() } else { client.tracker.take_memberships() };
        let message =
            Input::ClusterMessage { from: ClusterNode { id: from, name }, message: message.clone() };
        client.arbitrate(
            memberships.into_iter().map(Input::Membership).chain([message]).collect(),
            ruling,
            now,
        )
    }
}

impl Client {
    fn new(node: u32, pid: u32, list: Vec<Listed>) -> Client {
        let (tracker, _) = Tracker::new(node, list.clone());
        Client {
            pid,
            tracker,
            list,
            ring: None,
            processes: BTreeMap::new(),
            quorum: None,
            filter: Filter::new(node),
            waits_until: Duration::ZERO,
        }
    }

    /// Returns the inputs that the witness lets pass now, of these and of those that wait.
    fn arbitrate(
        &mut self,
        inputs: Vec<Input<AnyEvent>>,
        ruling: Option<Ruling>,
        now: Duration,
    ) -> Vec<Input<AnyEvent>> {
        for input in inputs {
            self.filter.push(match input {
                Input::Membership(membership) => Item::Membership(membership),
                Input::QuorumUnknown => Item::QuorumUnknown,
                input => Item::Other(input),
            });
        }
        let next = || {
            if !self.filter.is_waiting() {
                self.waits_until = now + ruling.unwrap_or_default().verdict_timeout();
            }
            self.filter.pop(ruling, self.waits_until <= now).or_else(|| self.filter.review(ruling))
        };
        let input = |item| match item {
            Item::Membership(membership) => Input::Membership(membership),
            Item::QuorumUnknown => Input::QuorumUnknown,
            Item::Other(input) => input,
        };
        std::iter::from_fn(next).map(input).collect()
    }

    /// Reports departures, then joins, as `cpg_sync_activate` in Corosync's `cpg.c` does.
    fn change_processes(&mut self, ring: &Ring, now: BTreeMap<u32, u32>) {
        let before = std::mem::replace(&mut self.processes, now);
        let was_member = |node: &u32| self.ring.as_ref().is_none_or(|old| old.members.contains(node));
        let (mut stayed, mut left, mut joined) = (Vec::new(), Vec::new(), Vec::new());
        for (&node, &pid) in &before {
            let reason = if ring.members.contains(&node) { 0 } else { NODE_DOWN };
            let list = if self.processes.get(&node) == Some(&pid) { &mut stayed } else { &mut left };
            list.push(Process { node, pid, reason });
        }
        for (&node, &pid) in self.processes.iter().filter(|(node, pid)| before.get(node) != Some(pid)) {
            joined.push(Process { node, pid, reason: if was_member(&node) { 0 } else { NODE_UP } });
        }
        if !left.is_empty() {
            self.tracker.processes(&stayed, &left, &[]);
        }
        if !joined.is_empty() {
            self.tracker.processes(&stayed, &[], &joined);
        }
    }
}
