// SPDX-License-Identifier: GPL-2.0-or-later
//! Deferred replies: a configuration change is acknowledged once it is on disk and the sync group has quorum.

use super::sync_group::{Peer, SyncGroup};
use crate::core::outbox::Outbox;
use messages::core::{ClientId, EffectId};
use model::LegacyRc;
use std::collections::BTreeSet;
use xml::Element;

/// A reply and its recipient.
#[derive(Clone, Debug)]
pub struct ClientReply {
    pub client: ClientId,
    /// The IPC request number, if the client waits for a response.
    pub request: Option<i32>,
    pub message: Element,
    /// Whether the client is a cluster daemon. Those do not wait for a sync.
    pub is_daemon: bool,
}

#[derive(Clone, Debug)]
struct Deferred {
    reply: ClientReply,
    /// The write that must finish first; `None` once it has.
    write: Option<EffectId>,
    /// The managers that applied the same change and have been present ever since.
    witnesses: BTreeSet<Peer>,
}

impl Deferred {
    fn has_witness(&self, peer: Option<Peer>) -> bool {
        peer.is_some_and(|peer| self.witnesses.contains(&peer))
    }

    fn send(self, out: &mut Outbox) {
        out.reply(self.reply.client, self.reply.request, self.reply.message);
    }
}

#[derive(Clone, Debug, Default)]
pub struct DeferredReplies(Vec<Deferred>);

impl DeferredReplies {
    pub fn push(&mut self, reply: ClientReply, write: EffectId, group: &SyncGroup) {
        self.0.push(Deferred { reply, write: Some(write), witnesses: group.present() });
    }

    /// Records the end of a write. If it failed, its replies report an I/O error.
    pub fn write_finished(&mut self, write: EffectId, succeeded: bool) {
        for deferred in self.0.iter_mut().filter(|deferred| deferred.write == Some(write)) {
            deferred.write = None;
            if !succeeded {
                deferred.reply.message.set_attr("cib_rc", LegacyRc::EIO.value());
            }
        }
    }

    /// Makes all replies wait for the write of a synced CIB, which now holds their changes.
    pub fn wait_for(&mut self, write: EffectId) {
        for deferred in &mut self.0 {
            deferred.write = Some(write);
        }
    }

    /// Sends the replies that no longer wait for anything.
    pub fn release(&mut self, awaits_sync: bool, out: &mut Outbox) {
        let is_due = |it: &mut Deferred| it.write.is_none() && (!awaits_sync || it.reply.is_daemon);
        self.0.extract_if(.., is_due).for_each(|deferred| deferred.send(out));
    }

    /// Handles the replacement of the local CIB by the sender's. Changes that the sender did not witness fail with
    /// `EAGAIN`.
    pub fn sync_accepted(&mut self, sender: Option<Peer>, out: &mut Outbox) {
        for mut lost in self.0.extract_if(.., |deferred| !deferred.has_witness(sender)) {
            lost.reply.message.set_attr("cib_rc", LegacyRc::EAGAIN.value());
            lost.send(out);
        }
    }

    /// Handles a sync that this node rejected. Peers may have accepted it, and lost the changes that its sender did not
    /// witness.
    pub fn sync_rejected(&mut self, sender: Option<Peer>, local: Option<u32>) {
        for deferred in self.0.iter_mut().filter(|deferred| !deferred.has_witness(sender)) {
            deferred.witnesses.retain(|(id, _)| Some(*id) == local);
        }
    }

    /// Drops the witnesses that have left.
    pub fn membership_changed(&mut self, group: &SyncGroup) {
        for deferred in &mut self.0 {
            deferred.witnesses.retain(|witness| group.is_present(witness));
        }
    }

    pub fn check_invariants(&self, awaits_sync: bool, writes: &BTreeSet<EffectId>) -> Result<(), String> {
        let is_waiting = |it: &Deferred| it.write.map_or(awaits_sync, |write| writes.contains(&write));
        match self.0.iter().find(|deferred| !is_waiting(deferred)) {
            Some(stuck) => {
                Err(format!("a reply to {:?} waits for neither a write nor a sync", stuck.reply.client))
            }
            None => Ok(()),
        }
    }
}
