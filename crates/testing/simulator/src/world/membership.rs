// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster layer as the daemons see it: messages between nodes, memberships, and the node list.

use super::{Delivery, Place, World};
use crate::additions;
use crate::timeline::{Event, Message};
use crate::topology::{Feature, RENAMED};
use messages::core::{ClusterNode, Input};
use model::NodeName;
use model::witness::Basis;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

impl World {
    /// Whether the node's ring has its token, has converged, and is not waiting for a quorum device.
    pub(super) fn can_send(&self, node: u32) -> bool {
        !self.corosync.as_ref().is_some_and(|corosync| corosync.is_stalled(node, self.clock))
            && !self.network.partition_of(node).is_some_and(|it| self.without_token.contains(&it))
    }

    pub(super) fn send(&mut self, from: Place, to: Option<&str>, message: &Element) {
        let (Some(source), Some(group)) = (self.cluster_node(from.0), from.1.group()) else { return };
        if !self.can_send(from.0) {
            let incarnation = self.processes.get(&from).map_or(0, |process| process.incarnation);
            self.unsent.push((from, incarnation, to.map(Arc::from), message.clone()));
            return;
        }
        let is_addressed = |id: &u32| {
            to.is_none_or(|to| self.cluster_node(*id).is_some_and(|node| NodeName::same(to, &node.name)))
        };
        let nodes = self.network.nodes().iter().map(|node| node.id);
        let receivers: Vec<u32> =
            nodes.filter(is_addressed).filter(|id| self.network.can_hear(from.0, *id)).collect();
        self.witness(from.0, || Event::Sent(Message::read(from.1, message, receivers.clone())));
        for id in receivers {
            let is_plain = |id| self.physics.is_pacemaker_peer(id);
            // The stand-in for a Pacemaker node has Systole's controller, which waits for the fencer to hear itself (rule F4).
            let is_echo = id == from.0 && message.attr("st_op") == Some("poke");
            let stripped =
                (!is_echo && (is_plain(id) || is_plain(from.0))).then(|| additions::strip(message));
            let message = stripped.as_ref().unwrap_or(message);
            let Some(corosync) = &mut self.corosync else {
                let input = Input::ClusterMessage { from: source.clone(), message: message.clone() };
                self.deliver_in_order((id, from.1), input);
                continue;
            };
            for input in corosync.receive((group, id), from.0, message, self.clock) {
                self.deliver_in_order((id, from.1), input);
            }
        }
    }

    /// Sends each daemon its group's membership, in order with cluster messages.
    pub(super) fn announce_membership(&mut self) {
        self.without_token.clear();
        let delays = self.corosync.as_mut().map(|corosync| corosync.form_rings(&self.network, self.clock));
        for delay in delays.unwrap_or_default() {
            self.schedule(delay, Delivery::Announce);
        }
        self.note_quorum();
        let places: Vec<Place> = self.processes.keys().copied().collect();
        for place in places {
            let Some(group) = place.1.group() else { continue };
            let inputs = match &mut self.corosync {
                Some(corosync) => corosync.report((group, place.0), &self.network, self.clock),
                None => vec![Input::Membership(self.network.membership(group, place.0))],
            };
            // The peer is back before the witness has decided (rule W1).
            let verdicts = inputs.iter().filter_map(|input| match input {
                Input::Membership(membership) if membership.basis == Basis::Witness => {
                    Some(membership.quorate)
                }
                _ => None,
            });
            self.outvoted.extend(verdicts.eq([false, true]).then_some(place.0));
            for input in inputs {
                self.deliver_in_order(place, input);
            }
        }
        self.announce_to_leases();
        self.announce_to_servants();
        self.announce_to_arbiters();
        for (from, incarnation, to, message) in std::mem::take(&mut self.unsent) {
            let sender = self.processes.get(&from);
            // A wait for a quorum device is long enough for the sender to be replaced.
            if sender.is_some_and(|process| process.incarnation == incarnation || self.corosync.is_none()) {
                self.send(from, to.as_deref(), &message);
            }
        }
    }

    fn note_quorum(&mut self) {
        let has_votes = |node: &u32| match &self.corosync {
            Some(corosync) => corosync.quorum(*node, self.clock).0,
            None => self.network.members_with(*node).len() * 2 > self.network.nodes().len(),
        };
        let up = self.network.nodes().iter().map(|node| node.id).filter(|node| self.network.is_up(*node));
        let (quorate, others): (BTreeSet<u32>, BTreeSet<u32>) =
            up.partition(|node| self.network.has_votes() && has_votes(node));
        self.outvoted.extend(self.quorate.intersection(&others));
        self.quorate = quorate;
    }

    /// Whether a node is in the only partition with quorum, and gets its messages in time.
    pub fn is_in_contact(&self, node: &str) -> bool {
        let Some(id) = self.node(node).map(|node| node.id) else { return false };
        let is_late = self.lag.get(&id).is_some_and(|lag| !lag.is_zero())
            || self.line.get(&id).is_some_and(|last| *last > self.clock + super::CLUSTER_DELAY)
            || self.corosync.as_ref().is_some_and(|corosync| corosync.is_stalled(id, self.clock));
        !is_late
            && self.quorate.contains(&id)
            && self
                .quorate
                .iter()
                .all(|&other| self.network.partition_of(other) == self.network.partition_of(id))
    }

    /// The nodes that have truly lost quorum since the last call.
    pub fn take_outvoted(&mut self) -> Vec<String> {
        std::mem::take(&mut self.outvoted).into_iter().map(|node| self.name(node)).collect()
    }

    /// The machine's entry in the node list.
    pub(super) fn cluster_node(&self, id: u32) -> Option<ClusterNode> {
        match &self.corosync {
            Some(corosync) => Some(ClusterNode { id, name: corosync.list.get(&id)?.clone() }),
            None => self.network.nodes().iter().find(|node| node.id == id).cloned(),
        }
    }

    /// Whether the node list has this machine.
    pub fn is_listed(&self, node: &str) -> bool {
        self.node(node).and_then(|node| self.cluster_node(node.id)).is_some()
    }

    /// The name by which the cluster knows a machine.
    pub fn uname(&self, node: &str) -> String {
        self.physics.uname(node)
    }

    /// Stops Corosync on a machine whose Pacemaker is stopped.
    pub fn stop_corosync(&mut self, node: &str) {
        let Some(id) = self.node(node).map(|node| node.id).filter(|_| self.is_off(node)) else { return };
        self.stop_sbd(id);
        self.network.lose(id);
        self.announce_membership();
    }

    /// Adds a machine to the node list or removes it, and reloads the list on all nodes.
    pub fn set_listed(&mut self, node: &str, is_listed: bool) {
        let (name, Some(machine)) = (self.uname(node), self.node(node)) else { return };
        let Some(corosync) = &mut self.corosync else { return };
        corosync.list.remove(&machine.id);
        corosync.list.extend(is_listed.then(|| (machine.id, name.as_str().into())));
        self.note(
            node,
            format_args!("is {} the node list as {name}", if is_listed { "in" } else { "no longer in" }),
        );
        // Nobody fences a node that has been removed.
        if !is_listed && !self.physics.has_power(node) {
            let unconfirmed = checker::Event::Contact { node: node.to_owned(), is_sound: false };
            self.physics.trace(self.now().instant, unconfirmed);
        }
        self.announce_membership();
    }

    /// Gives a machine its other name in the node list.
    pub fn rename(&mut self, node: &str) {
        if self.physics.unames.remove(node).is_none() {
            self.physics.unames.insert(node.to_owned(), format!("{node}{RENAMED}"));
        }
        self.set_listed(node, true);
    }

    /// Corosync's ring number on a machine's disk.
    pub fn ring_number(&self, node: &str) -> Option<u64> {
        self.corosync.as_ref()?.stored.get(&self.node(node)?.id).copied()
    }

    /// Replaces or deletes that number.
    pub fn set_ring_number(&mut self, node: &str, number: Option<u64>) {
        if let (Some(node), Some(corosync)) = (self.node(node), &mut self.corosync) {
            corosync.stored.remove(&node.id);
            corosync.stored.extend(number.map(|number| (node.id, number)));
        }
    }

    /// Sets a node's votes, and reloads the list on all nodes.
    pub fn set_node_votes(&mut self, node: &str, votes: u32) {
        if let (Some(node), Some(corosync)) = (self.node(node), &mut self.corosync) {
            corosync.votes.insert(node.id, votes);
            self.announce_membership();
        }
    }

    /// The members of a node's partition, if that has quorum and no other has.
    pub fn sole_quorum(&self, node: &str) -> Option<Vec<String>> {
        self.is_in_contact(node).then(|| self.quorate.iter().map(|id| self.name(*id)).collect())
    }

    /// Whether the votes are unequal, and a node's ring lacks quorum. It may still have most of the nodes.
    pub fn is_short_of_votes(&self, node: &str) -> bool {
        let corosync = self.corosync.as_ref().filter(|_| self.physics.topology.has(Feature::Votes));
        corosync.zip(self.node(node)).is_some_and(|(corosync, node)| !corosync.is_quorate(node.id))
    }

    /// Whether Corosync runs on a machine, as it does after a stop of Pacemaker.
    pub fn runs_corosync(&self, node: &str) -> bool {
        self.node(node).is_some_and(|it| self.network.is_up(it.id)) && self.physics.has_power(node)
    }

    /// Keeps the rings that have this node and another from converging, for some time.
    pub fn spoil_link(&mut self, node: &str, lasts: Duration) {
        let (Some(node), Some(corosync)) = (self.node(node), &mut self.corosync) else { return };
        corosync.bad_links.insert(node.id, self.clock + lasts);
        self.schedule(lasts, Delivery::Announce);
        self.announce_membership();
    }

    /// Ends all such faults.
    pub fn mend_links(&mut self) {
        if self.corosync.as_mut().is_some_and(|corosync| !std::mem::take(&mut corosync.bad_links).is_empty())
        {
            self.announce_membership();
        }
    }

    /// Whether a link keeps rings from converging.
    pub fn has_bad_link(&self) -> bool {
        self.corosync.as_ref().is_some_and(|corosync| !corosync.bad_links.is_empty())
    }

    /// Sets how long the quorum device takes to vote in a new ring.
    pub fn set_device_delay(&mut self, delay: Duration) {
        if let Some(corosync) = &mut self.corosync {
            corosync.device_delay = delay;
        }
    }
}
