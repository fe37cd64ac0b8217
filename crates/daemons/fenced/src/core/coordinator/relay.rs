// SPDX-License-Identifier: GPL-2.0-or-later
//! Relays a request to fence the local node to a peer, because this node may not survive to report the result.
//!
//! The peer's query broadcast acknowledges the relay. After a timeout the next peer is tried; if none is left, this
//! node owns the operation itself.

use super::Coordinator;
use crate::core::timers::Timer;
use messages::core::Level;
use messages::fencer::{Command, Fence, Request, options};
use model::NodeName;
use std::time::Duration;

/// The wait for a peer's query. Well above message latency.
const RELAY_TIMEOUT: Duration = Duration::from_secs(5);

/// A relayed request that no peer has acknowledged yet.
#[derive(Clone, Debug)]
pub(super) struct Relay {
    command: Command,
    fence: Fence,
    /// The peers tried so far.
    asked: Vec<NodeName>,
}

impl Coordinator<'_> {
    /// Handles a client's request to fence the local node.
    pub(super) fn fence_self(&mut self, command: Command, fence: Fence) {
        let id = self.create(&command, &fence, None);
        self.operations.relays.insert(id.clone(), Relay { command, fence, asked: Vec::new() });
        self.relay_to_next_peer(&id);
    }

    /// Relays the request to the next untried peer.
    pub fn relay_to_next_peer(&mut self, id: &str) {
        let Some(mut relay) = self.operations.relays.remove(id) else { return };
        if let Some(last) = relay.asked.last() {
            let text = format!("{last} did not act on the forwarded self-fencing request in time");
            self.io.log(Level::Warning, text);
        }
        let can_be_asked = |peer: &&NodeName| !self.nodes.is_local(peer) && !relay.asked.contains(peer);
        let Some(peer) = self.nodes.peers().iter().find(can_be_asked).cloned() else {
            self.io.log(Level::Warning, "Will handle own fencing because no peer can".to_owned());
            self.forget_relayed(id);
            return self.initiate(&relay.command, &relay.fence, None);
        };
        self.io.log(Level::Notice, format!("Forwarding self-fencing request to {peer}"));
        let request = Request::Relay(relay.fence.clone());
        let relayed = Command { request, remote_op: Some(id.to_owned()), ..relay.command.clone() };
        self.io.send(Some(&peer), relayed.to_xml());
        relay.asked.push(peer);
        self.operations.relays.insert(id.to_owned(), relay);
        self.io.set_timer(Timer::Relay(id.to_owned()), RELAY_TIMEOUT);
    }

    /// Removes a relayed operation that another one replaces.
    pub(super) fn forget_relayed(&mut self, id: &str) {
        self.operations.relays.remove(id);
        self.io.timers.clear(&Timer::Relay(id.to_owned()));
        self.operations.by_id.remove(id);
    }

    /// Handles a peer's relayed request to fence that peer.
    pub fn relayed(&mut self, from: &str, mut command: Command, mut fence: Fence, own_pid: u32) {
        if command.options & options::TARGET_IS_NODE_ID != 0 {
            fence.target = self.nodes.name_of(&fence.target);
        }
        let (action, target) = (&fence.action, &fence.target);
        self.io.log(
            Level::Notice,
            format!("Received forwarded fencing request from peer {from} to fence ({action}) peer {target}"),
        );
        let relay_of = command.remote_op.take();
        command.client.name = Some(format!("pacemaker-fenced.{own_pid}"));
        self.initiate(&command, &fence, relay_of);
    }
}
