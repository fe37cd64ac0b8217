// SPDX-License-Identifier: GPL-2.0-or-later
//! What it means for a node to have been fenced.
//!
//! Decides: when it is written down that a node is off and nothing runs on it; what this node does when it hears of its own
//! fencing. Given: the fencer's news, who is there. Leaves to others: what follows for the plan.
//!
//! A node that was fenced may be back before that is known: its device was slow, or who had asked for it is gone. To erase what
//! such a node does now would have its services started elsewhere as well.

use super::cib_calls::Purpose;
use super::context::Context;
use super::dc::Dc;
use super::executor::quotable;
use super::fencer::Unseen;
use super::node_state::Facets;
use super::peers::{Expected, JoinPhase, KnownOff};
use super::state::Signal;
use messages::core::Level;
use messages::fencer::FenceNotice;
use model::{ExitCode, Instant};
use std::time::Duration;

/// How long the cluster layer may take to see that a node is off. A node that is lost later is lost for another reason.
const DETECTION: Duration = Duration::from_secs(10);

impl Context {
    /// Whether a target's controller came after its fencing was asked for.
    pub fn is_back(&mut self, target: &str, asked_at: Instant) -> bool {
        let peer = self.peers.by_name(target).filter(|peer| peer.process.is_some());
        let is_back = peer.is_some_and(|peer| peer.came_at > asked_at);
        if is_back {
            self.log(Level::Notice, format!("Node {target} was fenced, and is back already"));
        }
        is_back
    }

    /// Whether a target that is gone has been back since its fencing was asked for. It may have been given work then, and be lost
    /// for another reason: a node that has stood still hears of all that before its fencer tells it the old news.
    pub fn has_come_and_gone(&mut self, notice: &FenceNotice) -> bool {
        let target = &notice.target;
        let peer = self.peers.by_name(target).filter(|peer| peer.process.is_none());
        let was_back = peer.is_some_and(|peer| peer.came_at > self.began(notice));
        if was_back {
            self.log(Level::Notice, format!("Node {target} was fenced, but may have been back since"));
        }
        was_back
    }

    /// For a node that is known to be off now.
    pub fn known_off(&self) -> KnownOff {
        KnownOff { at: self.now.instant, ring: self.quorate_ring }
    }

    /// Writes down what a fenced node is now: nothing, and nothing runs on it.
    pub fn write_fenced(&mut self, target: &str, target_id: &str) {
        if self.remotes.nodes.is_known(target) {
            return self.write_remote_fenced(target);
        }
        let never_seen = self.peers.by_name(target).is_none_or(|peer| !peer.is_known());
        self.peer_down(target);
        let known_off = self.known_off();
        if let Some(peer) = self.peers.by_name_mut(target) {
            peer.fenced.get_or_insert(known_off);
        }
        let facets = Facets { cluster: never_seen, ..Facets::INTENT };
        let state = self.node_state(target, facets, "update_node_state_after_fencing");
        let state = state.unwrap_or_else(|| {
            // Known from the configuration only.
            let gone = if self.states_are_times() { "0" } else { "false" };
            xml::Element::new("node_state")
                .with_attr("id", target_id)
                .with_attr("uname", target)
                .with_attr("in_ccm", gone)
                .with_attr("join", "down")
                .with_attr("expected", "down")
                .with_attr("crm-debug-origin", "update_node_state_after_fencing")
        });
        self.cib_create("status", state, Purpose::Fenced { target: target.to_owned() });
        self.erase_node_history(target);
        self.purge_attributes(target);
    }

    /// Removes all of a node's history from the CIB.
    pub fn erase_node_history(&mut self, node: &str) {
        let Some(name) = quotable(node) else { return };
        let what = format!("resource history for node {node}");
        self.log(Level::Info, format!("Deleting {what}"));
        self.cib_delete_xpath(
            &format!("//node_state[@uname='{name}']/lrm"),
            true,
            None,
            Purpose::Erase { what },
        );
    }

    /// Writes what happened while there was no DC.
    pub fn fencing_cleanup(&mut self) {
        for target in std::mem::take(&mut self.fencer.cleanup) {
            let text = format!("Marking {target}, target of a previous fencing action, as clean");
            self.log(Level::Notice, text);
            let id = self.peers.id_of(&target).map(|id| id.to_string()).unwrap_or_default();
            self.write_fenced(&target, &id);
        }
    }

    /// A node was fenced.
    pub fn peer_was_fenced(&mut self, notice: &FenceNotice, dc: Option<&mut Dc>) {
        let target = notice.target.as_str();
        self.remote_was_fenced(target);
        let remote = self.remotes.nodes.name_of(target).map(|name| name.to_string());
        let id = self.peers.id_of(target).map(|id| id.to_string());
        let Some(id) = id.or(remote) else { return };
        let ours = self.fencer.is_own(notice);
        let asked_at = if ours { self.fencer.notice_own(target) } else { None };
        if self.is_back(target, asked_at.unwrap_or_else(|| self.began(notice))) {
            // Or it had come back by itself before its turn came, and is off only now: it would be fenced for that again.
            let has_joined = self.peers.by_name(target).is_some_and(|peer| peer.join == JoinPhase::Confirmed);
            if dc.is_some() && !has_joined {
                self.await_loss(notice, true);
            }
            return;
        }
        if !ours && self.peers.is_active(target) {
            // It is not seen to be gone yet; or it was, and is back: whoever has had it fenced may have waited for long. What
            // it does now is known only when it is gone, or has joined.
            return self.await_loss(notice, false);
        }
        match dc {
            Some(dc) => {
                if !(ours && self.fencer.take_answered(target)) {
                    self.write_fenced(target, &id);
                }
                if !ours {
                    let client = notice.client_name.as_deref().unwrap_or("a client");
                    self.log(
                        Level::Info,
                        format!("External fencing operation from {client} fenced {target}"),
                    );
                    dc.restart(self, "External Fencing Operation", None);
                }
            }
            None if self.leader.as_ref().is_none_or(|leader| leader.name.eq_ignore_ascii_case(target)) => {
                let verb = if self.leader.is_some() { "was" } else { "may have been" };
                self.log(Level::Notice, format!("Fencing target {target} {verb} our DC"));
                // One node writes it now; whoever becomes DC will write it again, as CIBs are brought together then.
                if notice.delegate.as_deref().is_some_and(|by| self.is_local(by)) {
                    self.write_fenced(target, &id);
                }
                self.fencer.cleanup.push(target.to_owned());
            }
            None => {}
        }
        let known_off = self.known_off();
        if let Some(peer) = self.peers.by_name_mut(target) {
            peer.join = JoinPhase::None;
            peer.fenced = Some(known_off);
        }
        self.expect(target, Expected::Down);
    }

    /// When a fencing was asked for, as far as that is known.
    fn began(&self, notice: &FenceNotice) -> Instant {
        let lasted = Duration::from_millis(notice.lasted_ms.unwrap_or(0));
        Instant::since_origin(self.now.instant.elapsed().saturating_sub(lasted))
    }

    /// Keeps the news until the node is seen to go.
    fn await_loss(&mut self, notice: &FenceNotice, unless_joined: bool) {
        let (now, until) = (self.now.instant, self.now.instant + DETECTION);
        self.fencer.unseen.retain(|unseen| unseen.until >= now);
        self.fencer.unseen.push(Unseen { notice: notice.clone(), until, unless_joined });
    }

    /// The others believe that this node is off. Whatever the reason, it must not go on; unless it has begun since: then it was
    /// off, and is back before they were told.
    pub fn fenced_alive(&mut self, notice: &FenceNotice, by: &str) {
        let origin = &notice.origin;
        let came_at = self.peers.by_name(&self.local_name()).map(|peer| peer.came_at);
        let has_begun_since = came_at.is_some_and(|came_at| came_at > self.began(notice));
        if (!self.has_joined || has_begun_since) && !self.config.respawned {
            let text = format!("This node was fenced by {by} for {origin} before it started: going on");
            return self.log(Level::Notice, text);
        }
        let text = format!("We were allegedly just fenced by {by} for {origin}!");
        self.log(Level::Critical, text);
        self.stay_down = true;
        let code = if self.options.panic_when_fenced { ExitCode::PANIC } else { ExitCode::FATAL };
        self.raise_first(Signal::Exit(code));
    }
}
