// SPDX-License-Identifier: GPL-2.0-or-later
//! Synchronization of values between attribute managers. The writer sends all values to new peers.

use super::Attrd;
use super::table::key;
use super::voting::WRITER;
use messages::attrd::{Body, PROTOCOL_ATTRIBUTE, Update};
use messages::core::Level;
use model::Now;

impl Attrd {
    /// Sends all known values to one peer, or to all.
    pub(super) fn sync_peers(&mut self, to: Option<&str>) {
        self.log(Level::Debug, format!("Syncing values to {}", to.unwrap_or("all peers")));
        let mut values = Vec::new();
        for attribute in self.attributes.values() {
            // Peers that do not know sessions would keep an absent node's values beyond its restart.
            let of = attribute.values.values().filter(|value| !self.sessions.is_absent(&value.node));
            values.extend(of.map(|value| attribute.update(value, self.ids.of(&value.node))));
        }
        let message = self.body(Body::SyncResponse(values));
        self.send(to, message, "attrd_peer_sync");
    }

    /// Applies a peer's sync. This node's own values take priority, and are sent back if they differ.
    pub(super) fn sync_response(&mut self, now: Now, peer: &str, writer: Option<i32>, values: &[Update]) {
        let is_writer = writer == Some(WRITER);
        if is_writer {
            self.peer_is_writer(now, peer);
        }
        if self.is_local(peer) {
            return;
        }
        self.log(Level::Info, format!("Processing sync-response from {peer}"));
        if is_writer {
            let values = self.attributes.values_mut().flat_map(|attribute| attribute.values.values_mut());
            values.for_each(|value| value.is_from_peer = false);
        }
        self.peer_updates(now, peer, values, true);
        if is_writer && self.writer_never_erases() {
            self.erase_removed(now);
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
        let Some(local) = &self.local else { return };
        let own = key(&local.name);
        let mut unseen = Vec::new();
        for attribute in self.attributes.values() {
            let Some(value) = attribute.values.get(&own).filter(|value| !value.is_from_peer) else {
                continue;
            };
            // The writer must write a dampened value even if it knows the value already.
            let force_write = !attribute.delay.is_zero();
            unseen.push(Update { force_write, ..attribute.update(value, self.ids.of(&value.node)) });
        }
        if !unseen.is_empty() {
            self.log(Level::Debug, "Broadcasting local-only values".into());
            let message = self.body(Body::SyncResponse(unseen));
            self.send(None, message, "broadcast_unseen_local_values");
        }
    }

    /// Sends this node's protocol version, a private attribute, to one peer or to all.
    pub(super) fn announce_protocol(&mut self, to: Option<&str>) {
        let Some(local) = &self.local else { return };
        let update = Update {
            is_private: true,
            host_id: Some(local.id.to_string()),
            ..Update::set(PROTOCOL_ATTRIBUTE, &messages::attrd::PROTOCOL.to_string()).on(&local.name)
        };
        let message = self.body(Body::Update(vec![update]));
        self.send(to, message, "attrd_send_protocol");
    }
}
