// SPDX-License-Identifier: GPL-2.0-or-later
//! Relays a request to fence the local node to a peer, because this node may not survive to report the result.
//!
//! The peer's query broadcast acknowledges the relay. After a timeout the next peer is tried; if none is left, this
//! node owns the operation itself.

use super::Fencer;
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{Command, Fence, Request, options};
use model::Now;
use std::time::Duration;

/// The wait for a peer's query. Well above message latency.
const RELAY_TIMEOUT: Duration = Duration::from_secs(5);

/// A relayed request that no peer has acknowledged yet.
#[derive(Debug)]
pub(super) struct Relay {
    command: Command,
    fence: Fence,
    /// The peers tried so far.
    asked: Vec<String>,
}

impl Fencer {
    /// Handles a client's request to fence the local node.
    pub(super) fn fence_self(&mut self, command: Command, fence: Fence, now: Now) {
        let id = self.create(&command, &fence, now);
        self.relays.insert(id.clone(), Relay { command, fence, asked: Vec::new() });
        self.relay_to_next_peer(&id, now);
    }

    /// Relays the request to the next untried peer.
    pub(super) fn relay_to_next_peer(&mut self, id: &str, now: Now) {
        let Some(mut relay) = self.relays.remove(id) else { return };
        if let Some(last) = relay.asked.last() {
            let text = format!("{last} did not act on the forwarded self-fencing request in time");
            self.log(Level::Warning, text);
        }
        let can_be_asked = |peer: &&String| !self.is_local(peer) && !relay.asked.contains(peer);
        let Some(peer) = self.peers.iter().find(can_be_asked).cloned() else {
            self.log(Level::Warning, "Will handle own fencing because no peer can".to_owned());
            self.forget_relayed(id);
            return self.initiate(&relay.command, &relay.fence, None, now);
        };
        self.log(Level::Notice, format!("Forwarding self-fencing request to {peer}"));
        let request = Request::Relay(relay.fence.clone());
        let relayed = Command { request, remote_op: Some(id.to_owned()), ..relay.command.clone() };
        self.send(Some(&peer), relayed.to_xml());
        relay.asked.push(peer);
        self.relays.insert(id.to_owned(), relay);
        self.timers.set(Timer::Relay(id.to_owned()), now.instant, RELAY_TIMEOUT);
    }

    /// Removes a relayed operation that another one replaces.
    pub(super) fn forget_relayed(&mut self, id: &str) {
        self.relays.remove(id);
        self.timers.clear(&Timer::Relay(id.to_owned()));
        self.operations.remove(id);
        for other in self.operations.values_mut() {
            other.duplicates.retain(|duplicate| duplicate != id);
        }
    }

    /// Handles a peer's relayed request to fence that peer.
    pub(super) fn relayed(&mut self, from: &str, mut command: Command, mut fence: Fence, now: Now) {
        if command.options & options::TARGET_IS_NODE_ID != 0 {
            fence.target = self.name_of(&fence.target);
        }
        let (action, target) = (&fence.action, &fence.target);
        self.log(
            Level::Notice,
            format!("Received forwarded fencing request from peer {from} to fence ({action}) peer {target}"),
        );
        let relay_of = command.remote_op.take();
        command.client.name = Some(format!("pacemaker-fenced.{}", self.config.pid));
        self.initiate(&command, &fence, relay_of, now);
    }
}
