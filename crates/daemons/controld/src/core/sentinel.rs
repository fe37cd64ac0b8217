// SPDX-License-Identifier: GPL-2.0-or-later
//! Learns what may be active on members that run only Corosync (rule L12).
//!
//! A controller leaves a *note* on its node. While the daemons are down, the node's sentinel gives it to any DC that asks.

use super::context::Inquirer;
use super::daemons::Purpose;
use super::executor::{Executor, may_be_active};
use super::liveness::{Event, Expected, Fields, NodeId, Peer};
use super::{Effect, Io, View};
use messages::core::{ClusterNode, EffectId, Level, Output};
use std::collections::BTreeSet;
use xml::Element;

const NOTE: &str = "left_active";

/// The DC's questions to sentinels.
#[derive(Debug, Default)]
pub(super) struct Inquiry {
    /// Members that have had no controller since they were asked.
    asked: BTreeSet<NodeId>,
    /// Those of them that had a note.
    with_notes: BTreeSet<NodeId>,
    /// The nodes of the open question; `None` if there is none.
    awaited: Option<BTreeSet<NodeId>>,
    /// Another partition may have used a node since this controller saw it leave.
    was_inquorate: bool,
}

/// Notes that anything may be active here.
pub(super) fn note_join(io: &mut Io) {
    leave(io, Some(Element::new(NOTE)));
}

/// Notes the history at a clean exit, unless nothing is active.
pub(super) fn note_exit(io: &mut Io, view: &View, executor: &Executor) {
    let Some(lrm) = executor.node_state(view).and_then(|state| state.child("lrm").cloned()) else { return };
    let is_active =
        lrm.child("lrm_resources").is_some_and(|resources| resources.elements().any(may_be_active));
    leave(io, is_active.then(|| Element::new(NOTE).with_child(lrm)));
}

fn leave(io: &mut Io, note: Option<Element>) {
    io.push(Output::Effect { id: EffectId(0), effect: Effect::LeaveNote(note) });
}

impl Inquiry {
    pub fn membership_changed(&mut self, view: &View) {
        self.was_inquorate |= !view.peers.is_quorate();
        for nodes in [&mut self.asked, &mut self.with_notes].into_iter().chain(&mut self.awaited) {
            nodes.retain(|id| view.peers.by_id(id).is_some_and(Peer::is_controller_down));
        }
    }

    /// A join may have replaced the status section, with the answers in it.
    pub fn forget_answers(&mut self) {
        self.asked.retain(|id| !self.with_notes.contains(id));
    }

    fn is_due(&self, peer: &Peer) -> bool {
        let is_doubted = (self.was_inquorate && peer.has_returned())
            || (self.with_notes.contains(peer.id()) && peer.known_off().is_none());
        let is_accounted = peer.is_leaving() && !is_doubted;
        // A node that is expected to be up is fenced anyway.
        peer.is_controller_down()
            && peer.expected() != Some(Expected::Member)
            && !is_accounted
            && !self.asked.contains(peer.id())
    }
}

impl Inquirer<'_> {
    /// Asks the members that nobody accounts for. Returns whether the scheduler has to wait for their answers.
    pub fn ask(&mut self) -> bool {
        let Inquirer { io, view, inquiry, .. } = self;
        let due: BTreeSet<NodeId> =
            view.peers.iter().filter(|peer| inquiry.is_due(peer)).map(|peer| peer.id().clone()).collect();
        if due.is_empty() {
            inquiry.was_inquorate = !view.peers.is_quorate();
            return false;
        }
        if inquiry.awaited.is_none() {
            inquiry.awaited = Some(due);
            io.push(Output::Effect { id: EffectId(0), effect: Effect::AskSentinels });
        }
        true
    }

    /// Records the answers. A node without a sentinel has left nothing.
    pub fn answered(&mut self, notes: Vec<(ClusterNode, Element)>, is_dc: bool) {
        let Some(awaited) = self.inquiry.awaited.take().filter(|_| is_dc) else { return };
        for (node, note) in notes.iter().filter(|(node, _)| awaited.contains(&node.into())) {
            let (name, history) = (&node.name, note.child("lrm"));
            self.io.log(
                Level::Notice,
                format!("Node {name} runs only Corosync, and may have left services running"),
            );
            let event = if history.is_some() { Event::ShutdownCompleted } else { Event::ReportedCrash };
            self.view.observe(self.io, name, event);
            if let Some(state) = self.view.node_state(name, Fields::ALL, "sentinel") {
                self.cib().create("status", state.with_children(history.cloned()), Purpose::NodeUpdate);
            }
            self.inquiry.with_notes.insert(node.into());
        }
        self.inquiry.asked.extend(awaited);
    }
}
