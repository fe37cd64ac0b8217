// SPDX-License-Identifier: GPL-2.0-or-later
//! Answers that say that a change is in the configuration: given when it is there to stay.
//!
//! Decides: when that is so, and who has to say it again.

use super::Based;
use super::lineage::Peer;
use messages::core::{ClientId, EffectId};
use model::LegacyRc;
use std::collections::BTreeSet;
use xml::Element;

/// An answer that is held back.
#[derive(Debug)]
pub(super) struct Promise {
    client: ClientId,
    request: Option<i32>,
    reply: Element,
    /// What has to be on disk first, if it is not yet.
    unwritten: Option<EffectId>,
    /// Whoever asks does not wait for other nodes.
    is_daemon: bool,
    /// Those who have made the same change, and were never away since.
    witnesses: BTreeSet<Peer>,
}

impl Promise {
    fn is_known_to(&self, peer: Option<Peer>) -> bool {
        peer.is_some_and(|peer| self.witnesses.contains(&peer))
    }
}

impl Based {
    /// Holds an answer back until its change is on disk, and with enough nodes.
    pub(super) fn promise(
        &mut self,
        client: ClientId,
        request: Option<i32>,
        reply: Element,
        unwritten: EffectId,
        is_daemon: bool,
    ) {
        let (unwritten, witnesses) = (Some(unwritten), self.lineage.present.keys().copied().collect());
        self.promises.push(Promise { client, request, reply, unwritten, is_daemon, witnesses });
    }

    /// Something is on disk, or never will be.
    pub(super) fn written(&mut self, effect: EffectId, is_written: bool) {
        for promise in self.promises.iter_mut().filter(|promise| promise.unwritten == Some(effect)) {
            promise.unwritten = None;
            if !is_written {
                promise.reply.set_attr("cib_rc", LegacyRc::EIO.value());
            }
        }
        self.keep_promises();
    }

    /// What is promised is in another CIB now, which has to be on disk first.
    pub(super) fn wait_for(&mut self, effect: EffectId) {
        for promise in &mut self.promises {
            promise.unwritten = Some(effect);
        }
    }

    /// Gives the answers that nothing holds back any more.
    pub(super) fn keep_promises(&mut self) {
        let is_settled = self.lineage.deadline.is_none();
        let promises = std::mem::take(&mut self.promises);
        let (due, open): (Vec<_>, Vec<_>) = promises
            .into_iter()
            .partition(|promise| promise.unwritten.is_none() && (is_settled || promise.is_daemon));
        self.promises = open;
        for Promise { client, request, reply, .. } in due {
            self.answer(client, request, reply);
        }
    }

    /// This node's CIB has just given way to another node's. If that was not there when a change was made, whoever still waits to
    /// hear that his change is in has to say it again.
    pub(super) fn give_way_to(&mut self, node: &str) {
        let promises = std::mem::take(&mut self.promises);
        let peer = self.lineage.peer(node);
        let (kept, broken): (Vec<_>, Vec<_>) =
            promises.into_iter().partition(|promise| promise.is_known_to(peer));
        self.promises = kept;
        for Promise { client, request, mut reply, .. } in broken {
            reply.set_attr("cib_rc", LegacyRc::EAGAIN.value());
            self.answer(client, request, reply);
        }
    }

    /// Another node's CIB was refused here. Others may have taken it, and do not have the changes any more that it lacks.
    pub(super) fn doubt_witnesses(&mut self, node: &str) {
        let (peer, local) = (self.lineage.peer(node), self.local.as_ref().map(|local| local.id));
        for promise in self.promises.iter_mut().filter(|promise| !promise.is_known_to(peer)) {
            promise.witnesses.retain(|(id, _)| Some(*id) == local);
        }
    }

    /// Who has gone is nobody's witness any more.
    pub(super) fn count_witnesses(&mut self) {
        for promise in &mut self.promises {
            promise.witnesses.retain(|witness| self.lineage.present.contains_key(witness));
        }
    }
}
