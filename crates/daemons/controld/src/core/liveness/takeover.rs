// SPDX-License-Identifier: GPL-2.0-or-later
//! A new DC's decision about the nodes that take no part in its join (rule L5).
//!
//! The status section is only as good as the last DC that wrote it, and is lost when all nodes restart. The quorum records that
//! the joining nodes report, and the local controller's own observations, overrule it wherever they show later activity.

use super::node_list::cluster_node;
use super::{Entry, Event, Expected, FenceReason, Join, JoinPhase, KnownOff, NodeId, Peer, Peers, Recorded};
use messages::cib::{CibMetadata, StatusAge};
use model::{Flaw, NodeName, flaw};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Returns the last term of a node's status section. That is later than its own if it has joined without quorum since.
fn status_term(metadata: &CibMetadata) -> u64 {
    match metadata.provenance.as_ref().map(|provenance| provenance.status) {
        Some(StatusAge::Past(term) | StatusAge::Current(term)) => term.max(metadata.last_term()),
        Some(StatusAge::Unconfirmed) | None => metadata.last_term(),
    }
}

/// Returns the IDs of the resources that a node has left running, as far as the sender of this metadata knows (rule C7).
fn left_running<'a>(metadata: &'a CibMetadata, node: &NodeId) -> BTreeSet<&'a str> {
    let state =
        metadata.left.as_ref().and_then(|left| left.child_with_id(node_state::TAG, &node.to_string()));
    let resources = state.and_then(|state| state.descend(&["lrm", "lrm_resources"]));
    resources.into_iter().flat_map(Element::elements).filter_map(Element::id).collect()
}

/// The CIB metadata from the requests of one join.
#[derive(Clone, Copy, Debug)]
pub struct JoinReports<'a> {
    /// The metadata, by node name.
    pub by_node: &'a BTreeMap<NodeName, CibMetadata>,
    /// The node whose CIB all have adopted.
    pub source: Option<&'a NodeName>,
}

/// The evidence for [`Peers::take_over`].
#[derive(Clone, Copy, Debug)]
pub struct Takeover<'a> {
    /// The `<status>` of the adopted CIB.
    pub status: &'a Element,
    /// The joining nodes' reports.
    pub reports: JoinReports<'a>,
    /// The adopted CIB is another node's.
    pub is_foreign: bool,
    /// The local partition has quorum.
    pub quorate: bool,
    /// The cluster option `startup-fencing`.
    pub startup_fencing: bool,
    /// The current time and quorate term.
    pub now: KnownOff,
}

impl<'a> JoinReports<'a> {
    fn of_source(self) -> Option<&'a CibMetadata> {
        self.by_node.get(self.source?)
    }

    fn last_term(self) -> u64 {
        self.by_node.values().map(CibMetadata::last_term).max().unwrap_or(0)
    }

    /// Whether the quorum record of one of the selected nodes lists this node as possibly active.
    fn lists(self, node: &NodeId, selects: impl Fn(&str, u64) -> bool) -> bool {
        let NodeId::Cluster(id) = node else { return false };
        let records =
            self.by_node.iter().filter_map(|(name, metadata)| Some((name, metadata.quorum_record.as_ref()?)));
        records.into_iter().any(|(name, record)| selects(name, record.term) && record.nodes.contains(id))
    }

    fn is_in_last_record(self, node: &NodeId) -> bool {
        let last = self.last_term();
        self.lists(node, |_, term| term == last)
    }

    /// Whether a record lists the node that may be newer than its entry in the adopted status section. A record does not notice
    /// a shutdown without quorum, so only a newer one says anything against a node that was seen to stop.
    fn is_in_current_record(self, peer: &Peer, quorate: bool) -> bool {
        let Some(source) = self.of_source() else { return false };
        let adopted = left_running(source, peer.id());
        let is_stopped = peer.is_stopped()
            && self.by_node.values().all(|metadata| left_running(metadata, peer.id()).is_subset(&adopted));
        // Without quorum nothing starts, and a witness may still join. The node stays in doubt (rule L6).
        if is_stopped || !quorate {
            return self.lists(peer.id(), |_, term| term > status_term(source));
        }
        self.lists(peer.id(), |_, term| term >= source.last_term())
    }

    /// Whether a record lists the node that is newer than the adopted status section. If no node knows the status section,
    /// `startup-fencing` decides about nodes without an entry.
    fn is_in_newer_record(self, node: &NodeId) -> bool {
        let source = self.of_source().filter(|source| !source.is_partial);
        source.is_some_and(|source| self.lists(node, |_, term| term > status_term(source)))
    }
}

impl Takeover<'_> {
    /// Returns the saved `<node_state>`s of nodes that have left resources running, where the status section has lost their
    /// history. The DC restores them; otherwise those resources would be started elsewhere as well (rule L2).
    pub fn histories_to_restore(&self, peers: &Peers) -> Vec<Element> {
        let reports = self.reports;
        let Some(source) = reports.of_source() else { return Vec::new() };
        let is_witness = |(name, _): &(&NodeName, _)| source.is_partial || reports.source == Some(name);
        let mut witnesses = Vec::from_iter(reports.by_node.iter().filter(is_witness));
        witnesses.sort_by_key(|(_, metadata)| Reverse(metadata.last_term()));
        // Only a minority knows of a shutdown there. Its report holds unless the majority has seen the node go since.
        let is_obsolete = |metadata: &CibMetadata, id: &str| {
            metadata.last_term() < reports.last_term() && !reports.is_in_last_record(&NodeId::from(id))
        };
        let (mut ids, mut states) = (BTreeSet::new(), Vec::new());
        for (witness, metadata) in witnesses {
            for state in metadata.left.iter().flat_map(node_state::in_status) {
                let (Some(id), Some(name)) = (state.id(), state.attr("uname")) else { continue };
                // The node may have been renamed or renumbered since.
                let (by_id, by_name) = (peers.by_id(&id.into()), peers.by_name(name));
                let has_joined =
                    by_id.into_iter().chain(by_name).any(|peer| peer.join() >= JoinPhase::Integrated);
                let is_known = Recorded::find(self.status, &id.into()).is_some_and(|known| known.has_history);
                let is_outdated = is_obsolete(metadata, id)
                    || by_id.is_some_and(|peer| self.has_seen_fencing(peers, peer, witness));
                if !is_outdated && !has_joined && !is_known && ids.insert(id) {
                    // A history is erased by its node's current name.
                    let mut state = state.clone();
                    state.set_attr_opt("uname", by_id.map(Peer::name));
                    states.push(state);
                }
            }
        }
        states
    }

    /// Whether a witness was there when a node was fenced for the last time. A join waits for a fencing, so the witness's report can
    /// still have the history that this has erased.
    fn has_seen_fencing(&self, peers: &Peers, peer: &Peer, witness: &NodeName) -> bool {
        let fencing = peer.known_off().zip(peers.by_name(witness));
        fencing.is_some_and(|(off, witness)| !witness.has_started_since(off.at)) && !self.is_back(peers, peer)
    }

    /// Whether a fenced node has been active since: by another node's status section, or by the quorum record of a node that
    /// appeared after the fencing and has been in a later term (rule L3).
    fn is_back(&self, peers: &Peers, peer: &Peer) -> bool {
        let Some(off) = peer.known_off() else { return false };
        let is_recorded_up =
            Recorded::find(self.status, peer.id()).is_some_and(|known| !known.entry.is_down());
        let is_witness = |name: &str, term| {
            term > off.term && peers.by_name(name).is_some_and(|witness| witness.has_started_since(off.at))
        };
        (self.is_foreign && is_recorded_up) || self.reports.lists(peer.id(), is_witness)
    }

    /// Returns the evidence that a node which was not fenced may be active, whatever the status section says.
    fn evidence_against(&self, peer: &Peer, recorded: Option<Recorded>) -> Option<FenceReason> {
        let (id, reports) = (peer.id(), self.reports);
        let is_down = recorded.is_some_and(|recorded| recorded.entry.is_down());
        let has_history = recorded.is_some_and(|recorded| recorded.has_history);
        // A DC that is shutting down can exit before its resources have stopped. A clean shutdown removes it from the record.
        let is_forgotten = peer.has_lost_controller() && !has_history && reports.is_in_last_record(id);
        let is_outdated =
            peer.is_controller_down() && (is_down || recorded.is_none()) && reports.is_in_newer_record(id);
        if is_forgotten
            || is_outdated
            || (is_down && !peer.is_member() && reports.is_in_current_record(peer, self.quorate))
        {
            Some(FenceReason::InQuorumRecord)
        } else {
            (is_down && peer.left_unrecorded()).then_some(FenceReason::LostWithoutDc)
        }
    }

    /// Decides what to expect of a node that was not fenced.
    fn account_for(&self, peer: &mut Peer) {
        let recorded = Recorded::find(self.status, peer.id());
        let entry = recorded.map(|recorded| recorded.entry).unwrap_or_default();
        // The scheduler sees an unfinished shutdown in the node's history, provided that the last DC had it.
        let has_history = recorded.is_some_and(|recorded| recorded.has_history);
        if peer.is_leaving() && has_history && entry.join == Some(Join::Member) {
            return peer.adopt_expected(Some(Expected::Down));
        }
        if let Some(reason) = self.evidence_against(peer, recorded) {
            return peer.mark_unclean(reason);
        }
        peer.adopt_expected(entry.expected);
        if entry.is_online() {
            // It was lost while there was no DC, and this controller has never seen it.
            peer.become_known();
        }
        let is_out_of_reach = (peer.is_known() && !peer.is_member()) || peer.is_unresponsive();
        if is_out_of_reach && peer.expected().is_none() {
            peer.apply(Event::LostUnaccounted { startup_fencing: self.startup_fencing });
        }
    }
}

impl Peers {
    /// Sets `expected` for every node that takes no part in the join, once all joining nodes have the same CIB.
    pub fn take_over(&mut self, takeover: &Takeover<'_>) {
        // Only a peer can be recorded as lost.
        let online = node_state::in_status(takeover.status).filter(|state| Entry::read(state).is_online());
        for node in online.filter_map(cluster_node) {
            if self.by_name(&node.name).is_none() {
                self.add(&node);
            }
        }
        // Two quorums intersect, so if every member has reported, one of them would know of a fenced node's return.
        let all_reported = takeover.quorate
            && self.iter().all(|peer| !peer.is_member() || peer.join() >= JoinPhase::Integrated);
        let back = self.iter().filter(|peer| takeover.is_back(self, peer));
        let back: BTreeSet<NodeId> = back.map(|peer| peer.id().clone()).collect();
        for peer in self.iter_mut().filter(|peer| peer.join() < JoinPhase::Integrated) {
            match peer.known_off() {
                // The quorum records would make up for this mutant.
                _ if flaw::has(Flaw::NeverSeenIsDown) && !peer.is_known() => {}
                Some(_) if back.contains(peer.id()) => peer.mark_unclean(FenceReason::ActiveSinceFencing),
                Some(_) if all_reported => peer.confirm_off(takeover.now),
                Some(_) => {}
                None => takeover.account_for(peer),
            }
        }
    }
}
