// SPDX-License-Identifier: GPL-2.0-or-later
//! Synchronization of values between attribute managers. The writer sends all values to new peers.

use super::handlers::{Replicator, Voter};
use super::voting::WRITER;
use messages::attrd::{Body, Update};
use messages::core::Level;
use model::{NodeName, Now};

impl Voter<'_> {
    /// Sends all known values to one peer, or to all.
    pub(super) fn sync_peers(&mut self, to: Option<&str>) {
        self.outbox.log(Level::Debug, format!("Syncing values to {}", to.unwrap_or("all peers")));
        let mut values = Vec::new();
        for attribute in self.attributes.values() {
            // Peers that do not know sessions would keep an absent node's values beyond its restart.
            let of = attribute.values.values().filter(|value| !self.sessions.is_absent(&value.node));
            values.extend(of.map(|value| attribute.update(value, self.view.ids.of(&value.node))));
        }
        let message = self.view.body(Body::SyncResponse(values));
        self.sender().send(to, message, "attrd_peer_sync");
    }
}

impl Replicator<'_> {
    /// Applies a peer's sync. This node's own values take priority, and are sent back if they differ.
    pub(super) fn sync_response(&mut self, now: Now, peer: &str, writer: Option<i32>, values: &[Update]) {
        let is_writer = writer == Some(WRITER);
        if is_writer {
            self.voter().peer_is_writer(now, peer);
        }
        if self.view.is_local(peer) {
            return;
        }
        self.outbox.log(Level::Info, format!("Processing sync-response from {peer}"));
        if is_writer {
            let values = self.attributes.values_mut().flat_map(|attribute| attribute.values.values_mut());
            values.for_each(|value| value.is_from_peer = false);
        }
        self.peer_updates(now, peer, values, true);
        if is_writer && self.writer_never_erases() {
            self.voter().erase_removed(now);
        }
        let recovers = self.sessions.is_recovering() && (is_writer || self.has_local_session(values));
        if recovers {
            self.recover_from_sync();
        }
        if is_writer || recovers {
            self.broadcast_unseen();
        }
    }

    /// Broadcasts this node's values that the writer's sync lacked.
    fn broadcast_unseen(&mut self) {
        let Some(local) = &self.view.local else { return };
        let own = NodeName::from(&local.name);
        let mut unseen = Vec::new();
        for attribute in self.attributes.values() {
            let Some(value) = attribute.values.get(&own).filter(|value| !value.is_from_peer) else {
                continue;
            };
            // The writer must write a dampened value even if it knows the value already.
            let force_write = !attribute.delay.is_zero();
            unseen.push(Update { force_write, ..attribute.update(value, self.view.ids.of(&value.node)) });
        }
        if !unseen.is_empty() {
            self.outbox.log(Level::Debug, "Broadcasting local-only values".into());
            let message = self.view.body(Body::SyncResponse(unseen));
            self.sender().send(None, message, "broadcast_unseen_local_values");
        }
    }
}
