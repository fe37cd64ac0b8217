// SPDX-License-Identifier: GPL-2.0-or-later
//! Deferred replies: a configuration change is acknowledged once it is on a disk and the sync group has quorum (rule C5).

use super::descent::Descent;
use super::sync_group::{Peer, SyncGroup};
use crate::core::outbox::Outbox;
use crate::core::writes::Writes;
use merge::state::Author;
use messages::core::{ClientId, EffectId};
use model::{ChangeId, Instant, LegacyRc};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The time for which an agent's reply waits for a disk that finishes nothing. Its action's timeout is running.
const AGENT_PATIENCE: Duration = Duration::from_secs(1);
/// The same for other clients. It outlasts a busy disk, and is a quarter of an action's default timeout, because not
/// every agent is recognized.
const PATIENCE: Duration = Duration::from_secs(5);
/// The least wait, in which a peer with a sound disk reports its write.
const PEER_WRITE: Duration = Duration::from_millis(200);

/// The write that a reply waits for.
#[derive(Clone, Copy, Debug)]
pub struct Awaited {
    pub write: EffectId,
    /// `None` if the lineage does not record the change.
    pub change: Option<ChangeId>,
    pub deadline: Instant,
}

impl Awaited {
    /// Returns the time after which a reply does not wait for the local disk.
    pub fn deadline(now: Instant, author: Option<Author>, writes: &Writes) -> Instant {
        let patience = if author == Some(Author::Agent) { AGENT_PATIENCE } else { PATIENCE };
        (writes.stalled_since().unwrap_or(now) + patience).max(now + PEER_WRITE)
    }
}

/// A reply and its recipient.
#[derive(Clone, Debug)]
pub struct ClientReply {
    pub client: ClientId,
    /// The IPC request number, if the client waits for a response.
    pub request: Option<i32>,
    pub message: Element,
    /// Whether the client is a cluster daemon. Those do not wait for a sync.
    pub is_daemon: bool,
    pub author: Option<Author>,
}

#[derive(Clone, Debug)]
struct Deferred {
    reply: ClientReply,
    /// Of the request; `write` is that of the CIB which now holds its change.
    awaited: Awaited,
    /// Whether the reply still waits for that write.
    is_writing: bool,
    /// The managers that applied the same change and have been present ever since.
    witnesses: BTreeSet<Peer>,
}

impl Deferred {
    fn has_witness(&self, peer: Option<Peer>) -> bool {
        peer.is_some_and(|peer| self.witnesses.contains(&peer))
    }

    fn end_write(&mut self, is_stored: bool) {
        self.is_writing = false;
        if !is_stored {
            self.reply.message.set_attr("cib_rc", LegacyRc::EIO.value());
        }
    }

    fn send(self, out: &mut Outbox) {
        out.reply(self.reply.client, self.reply.request, self.reply.message);
    }
}

#[derive(Clone, Debug, Default)]
pub struct DeferredReplies(Vec<Deferred>);

impl DeferredReplies {
    pub fn push(&mut self, reply: ClientReply, awaited: Awaited, group: &SyncGroup) {
        self.0.push(Deferred { reply, awaited, is_writing: true, witnesses: group.present() });
    }

    /// Records the end of a write. If it failed, its replies report an I/O error.
    pub fn write_finished(&mut self, write: EffectId, succeeded: bool) {
        for deferred in self.0.iter_mut().filter(|it| it.is_writing && it.awaited.write == write) {
            deferred.end_write(succeeded);
        }
    }

    /// Makes all replies wait for the write of a synced CIB, which now holds their changes.
    pub fn wait_for(&mut self, write: EffectId, now: Instant, writes: &Writes) {
        for deferred in &mut self.0 {
            let deadline = Awaited::deadline(now, deferred.reply.author, writes);
            let deadline = if deferred.is_writing { deferred.awaited.deadline } else { deadline };
            (deferred.awaited, deferred.is_writing) = (Awaited { write, deadline, ..deferred.awaited }, true);
        }
    }

    /// The next time at which a reply stops waiting for the local disk.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.0.iter().filter(|it| it.is_writing).map(|it| it.awaited.deadline).min()
    }

    /// Sends the replies that no longer wait for anything. After its deadline, a peer's disk stands in for the local one.
    pub fn release(&mut self, now: Instant, awaits_sync: bool, descent: &Descent, out: &mut Outbox) {
        for late in self.0.iter_mut().filter(|it| it.is_writing && it.awaited.deadline <= now) {
            late.end_write(late.awaited.change.is_some_and(|change| descent.is_written_anywhere(change)));
        }
        let is_due = |it: &mut Deferred| !it.is_writing && (!awaits_sync || it.reply.is_daemon);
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

    pub fn check_invariants(&self, awaits_sync: bool, writes: &Writes) -> Result<(), String> {
        let is_waiting =
            |it: &Deferred| if it.is_writing { writes.is_pending(it.awaited.write) } else { awaits_sync };
        match self.0.iter().find(|deferred| !is_waiting(deferred)) {
            Some(stuck) => {
                Err(format!("a reply to {:?} waits for neither a write nor a sync", stuck.reply.client))
            }
            None => Ok(()),
        }
    }
}
