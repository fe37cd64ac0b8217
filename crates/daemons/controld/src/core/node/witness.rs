// SPDX-License-Identifier: GPL-2.0-or-later
//! The messages of rule L6: the controllers' doubts about absent nodes, and the DC's word that none is left.

use crate::core::context::AttrdClient;
use crate::core::daemons::Attribute;
use crate::core::liveness::Peers;
use crate::core::{Io, NodeId, View};
use messages::attrd::{QueryReply, WITNESS_ATTRIBUTE};
use messages::controller::Envelope;
use xml::Element;

/// The attribute of a join's request and acknowledgement that lists the sender's doubts.
const DOUBTS: &str = "systole_doubts";

/// The attribute of the DC's `noop` that lists the nodes which have become witnesses.
const WITNESSES: &str = "systole_witnesses";

pub(in crate::core) fn with_doubts(message: Envelope, peers: &Peers) -> Envelope {
    message.with_extra(DOUBTS, NodeId::write_list(&peers.doubts()))
}

pub(in crate::core) fn compare_doubts(peers: &mut Peers, message: &Envelope) {
    peers.compare_doubts(message.extra(DOUBTS).map(NodeId::read_list).as_deref());
}

/// As DC: tells these nodes that their quorum leaves no node to be fenced.
pub(in crate::core) fn announce(io: &mut Io, nodes: &[NodeId]) {
    let message = io.request("noop", "crmd", "crmd").with_extra(WITNESSES, NodeId::write_list(nodes));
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
    }
}

/// Handles any reply of the attribute manager.
pub(in crate::core) fn read_attribute(peers: &mut Peers, reply: &Element) {
    let Ok(QueryReply { name, values }) = QueryReply::from_xml(reply) else { return };
    if name.as_deref() == Some(WITNESS_ATTRIBUTE) && values.iter().any(|(_, value)| value.is_some()) {
        peers.become_witness();
    }
}

impl AttrdClient<'_> {
    pub fn store_witness(&mut self) {
        self.set(&[Attribute::private(&self.view.local_name(), WITNESS_ATTRIBUTE, "true")]);
    }

    pub fn restore_witness(&mut self) {
        if self.view.config.respawned {
            self.query_local(WITNESS_ATTRIBUTE);
        }
    }
}
