// SPDX-License-Identifier: GPL-2.0-or-later
//! The messages of rule L6: what the controllers tell each other about absent nodes, the DC's word that no doubt is left, and
//! the attribute in which a witness leaves both to its successor.

use crate::core::context::{AttrdClient, Roster};
use crate::core::daemons::{Attribute, CibReply, Purpose};
use crate::core::liveness::{JoinPhase, Peer, Peers, Recorded, Testimony};
use crate::core::{Io, NodeId, View};
use messages::attrd::{QueryReply, WITNESS_ATTRIBUTE};
use messages::controller::Envelope;
use xml::Element;

/// The attribute of a join's request and acknowledgement that lists the sender's doubts.
const DOUBTS: &str = "systole_doubts";

/// The attribute of those messages that says whether the sender is a witness.
const IS_WITNESS: &str = "systole_witness";

/// The attribute of those messages, and of the DC's `noop`, that lists the nodes which the sender knows as stopped.
const STOPPED: &str = "systole_stopped";

/// The attribute of the DC's `noop` that lists the nodes which have become witnesses.
const WITNESSES: &str = "systole_witnesses";

/// The first word of [`WITNESS_ATTRIBUTE`]. The IDs of the stopped nodes follow.
const WITNESS_VALUE: &str = "true";

pub(in crate::core) fn with_doubts(message: Envelope, peers: &Peers) -> Envelope {
    let Testimony { doubts, stopped, is_witness } = peers.testimony();
    let message = message.with_extra(DOUBTS, NodeId::write_list(&doubts));
    message.with_extra(STOPPED, NodeId::write_list(&stopped)).with_extra(IS_WITNESS, is_witness)
}

pub(in crate::core) fn compare_doubts(peers: &mut Peers, message: &Envelope) {
    let testimony = message.extra(DOUBTS).map(|doubts| Testimony {
        doubts: NodeId::read_list(doubts),
        stopped: read_stopped(message),
        is_witness: message.extra(IS_WITNESS).and_then(model::parse_bool) == Some(true),
    });
    peers.adopt_testimony(message.src.as_deref().unwrap_or_default(), testimony.as_ref());
}

fn read_stopped(message: &Envelope) -> Vec<NodeId> {
    NodeId::read_list(message.extra(STOPPED).unwrap_or_default())
}

/// As DC: tells the nodes that have joined that their quorum leaves no node to be fenced.
pub(in crate::core) fn announce(io: &mut Io, peers: &Peers) {
    let joined = peers.iter().filter(|peer| peer.join() == JoinPhase::Confirmed).map(Peer::id);
    let message = io
        .request("noop", "crmd", "crmd")
        .with_extra(WITNESSES, NodeId::write_list(joined))
        .with_extra(STOPPED, NodeId::write_list(&peers.stopped()));
    io.send(&message, "announce_witnesses");
}

pub(in crate::core) fn read_announcement(view: &mut View, message: &Envelope) {
    // An announcement from before the join is for an earlier controller.
    if view.has_joined
        && message
            .extra(WITNESSES)
            .is_some_and(|ids| NodeId::read_list(ids).contains(&view.local_id().as_str().into()))
    {
        view.peers.become_witness();
        view.peers.add_stopped(&read_stopped(message));
    }
}

/// Handles any reply of the attribute manager.
pub(in crate::core) fn read_attribute(cx: &mut Roster<'_>, reply: &Element) {
    let Ok(QueryReply { name, values }) = QueryReply::from_xml(reply) else { return };
    let value = values.into_iter().find_map(|(_, value)| value);
    let Some(value) = value.filter(|_| name.as_deref() == Some(WITNESS_ATTRIBUTE)) else { return };
    cx.view.peers.become_witness();
    let nodes = NodeId::read_list(value.strip_prefix(WITNESS_VALUE).unwrap_or_default());
    if !nodes.is_empty() {
        cx.cib().query_status(Purpose::Stopped { nodes });
    }
}

/// Handles the reply to that query. The last controller may have exited before it learned of a node's return.
pub(in crate::core) fn restore_stopped(peers: &mut Peers, mut nodes: Vec<NodeId>, reply: &CibReply) {
    let Some(status) = reply.data.as_ref().filter(|_| reply.rc.is_ok()) else { return };
    nodes.retain(|node| Recorded::find(status, node).is_some_and(|recorded| recorded.entry.is_down()));
    peers.add_stopped(&nodes);
}

/// The state that this controller has stored for its successor.
#[derive(Debug, Default)]
pub(in crate::core) struct StoredWitness {
    /// `None` until it is a witness.
    stopped: Option<Vec<NodeId>>,
}

impl StoredWitness {
    /// Sets the attribute if it is outdated.
    pub fn update(&mut self, attrd: &mut AttrdClient<'_>) {
        let peers = &attrd.view.peers;
        let Some(stopped) = peers.is_witness().then(|| peers.stopped()) else { return };
        if self.stopped.as_ref() != Some(&stopped) {
            let value = format!("{WITNESS_VALUE} {}", NodeId::write_list(&stopped));
            attrd.set(&[Attribute::private(&attrd.view.local_name(), WITNESS_ATTRIBUTE, value.trim_end())]);
            self.stopped = Some(stopped);
        }
    }
}

impl AttrdClient<'_> {
    pub fn restore_witness(&mut self) {
        if self.view.config.respawned {
            self.query_local(WITNESS_ATTRIBUTE);
        }
    }
}
