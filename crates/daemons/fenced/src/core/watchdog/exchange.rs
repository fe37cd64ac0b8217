// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the [`Announcements`] equal on all fencers, and on disk.
//!
//! A fencer announces its own node's state, and that of the remote nodes whose connections its controller hosts. It broadcasts
//! all it knows when a peer joins. A cluster without SBD and without remote nodes exchanges nothing.

use super::Announcer;
use super::announcements::Announcements;
use crate::core::Effect;
use crate::core::evidence::Presence;
use crate::core::io::Purpose;
use crate::core::nodes::Names;
use crate::core::timers::Timer;
use messages::core::Level;
use messages::fencer::{Announcement, Bulletin, Command, RemoteReport, Request, SbdState, options};
use model::{Instant, NodeName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How often the local SBD's state is read. Equal to SBD's loop timeout.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(1);
/// The same while the node's resources wait for it.
const URGENT_INSPECTION_INTERVAL: Duration = Duration::from_millis(20);

/// A peer that has sent no bulletin this long after its first other message is treated as a Pacemaker node. Ours send one at once.
const BULLETIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Progress of writing the evidence to disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Saving {
    #[default]
    Done,
    Running,
    /// The evidence has changed since the running write began.
    Outdated,
}

/// The state of the exchange.
#[derive(Clone, Debug, Default)]
pub(super) struct Exchange {
    pub announcements: Announcements,
    /// The ID of this machine's boot, and (below) that in each peer's last bulletin.
    pub boot: Option<u64>,
    pub boots: BTreeMap<NodeName, u64>,
    pub has_stood_down: bool,
    started_at: Instant,
    /// Active peers that have sent a bulletin.
    announcers: BTreeSet<NodeName>,
    /// Those of them that follow rule F11.
    aborters: BTreeSet<NodeName>,
    /// Those of them whose last bulletin has not called their own announcement outdated, and (below) whether this fencer's last broadcast has.
    current: BTreeSet<NodeName>,
    was_outdated: bool,
    /// Peers that get a receipt when the evidence is on disk.
    owed_receipts: BTreeSet<String>,
    saving: Saving,
    has_last_save_failed: bool,
    /// Whether the previous life of this node left resources active; `None` until this life has superseded its announcement.
    inherited_resources: Option<bool>,
}

impl Exchange {
    pub fn new(now: Instant) -> Exchange {
        Exchange { started_at: now, ..Exchange::default() }
    }

    pub fn announcers(&self) -> &BTreeSet<NodeName> {
        &self.announcers
    }

    pub fn can_abort(&self, peer: &NodeName) -> bool {
        self.aborters.contains(peer)
    }

    pub fn is_current(&self, peer: &NodeName) -> bool {
        self.current.contains(peer)
    }

    pub fn is_saved(&self) -> bool {
        self.saving == Saving::Done
    }

    /// Whether a restart of this fencer would find the evidence.
    pub fn is_on_disk(&self) -> bool {
        self.is_saved() && !self.has_last_save_failed
    }

    /// Whether resources were left active when the cluster software last stopped on the local node.
    pub fn inherited_resources(&mut self, local: &str) -> bool {
        let last = self.announcements.get(local);
        let were_left = last.is_some_and(|last| last.state == SbdState::Stopped && !last.is_idle);
        *self.inherited_resources.get_or_insert(were_left)
    }
}

impl Announcer<'_> {
    pub fn restore(&mut self, saved: Result<Vec<Announcement>, String>) {
        if let Err(problem) = &saved {
            let text =
                format!("Ignoring the saved watchdog states, which the other nodes will send: {problem}");
            self.io.log(Level::Error, text);
        }
        for announcement in saved.unwrap_or_default() {
            self.watchdog.exchange.announcements.merge(announcement);
        }
    }

    /// Whether other fencers need to know the state of the local SBD.
    pub(super) fn announces_itself(&self) -> bool {
        let local = self.nodes.local_name();
        let is_known = self.watchdog.exchange.announcements.get(local).is_some();
        self.nodes.has_joined()
            && (self.watchdog.sbd != SbdState::Absent || self.watchdog.is_for(local) || is_known)
    }

    /// Announces the local state, unless the evidence has it already. A running node overrides what others say about it.
    pub fn announce_local(&mut self) {
        let (state, is_idle) = self.watchdog.withdrawal.announced().unwrap_or((self.watchdog.sbd, false));
        // A node starts no resource before its admission, so its last announcement still holds.
        if self.announces_itself() && state != SbdState::Starting && !self.watchdog.withholds(state) {
            self.announce_own(state, is_idle);
        }
    }

    pub(super) fn announce_own(&mut self, state: SbdState, is_idle: bool) {
        let local = self.nodes.local_name().to_owned();
        self.watchdog.exchange.inherited_resources(&local);
        let reset_s = self.watchdog.own_reset_s();
        let new = self.watchdog.exchange.announcements.announce_with(&local, state, is_idle, reset_s);
        self.publish(new);
    }

    pub(super) fn announce(&mut self, node: &str, state: SbdState, is_idle: bool) {
        let new = self.watchdog.exchange.announcements.announce(node, state, is_idle);
        self.publish(new);
    }

    fn publish(&mut self, new: Option<Announcement>) {
        let Some(new) = new else { return };
        let Announcement { node, state, is_idle, .. } = &new;
        self.io.log(Level::Info, format!("Announcing the SBD state of {node}: {state} | idle={is_idle}"));
        self.send_bulletin(None, Bulletin { announcements: vec![new], ..Bulletin::default() });
        self.save_evidence();
    }

    pub(super) fn send_bulletin(&mut self, to: Option<&str>, mut bulletin: Bulletin) {
        let uptime = self.io.now.instant.since(self.watchdog.exchange.started_at);
        (bulletin.can_abort, bulletin.boot) = (true, self.watchdog.exchange.boot);
        bulletin.has_stood_down = self.watchdog.exchange.has_stood_down;
        bulletin.is_outdated = self.is_outdated();
        if to.is_none() {
            self.watchdog.exchange.was_outdated = bulletin.is_outdated;
        }
        bulletin.uptime_ms = u64::try_from(uptime.as_millis()).unwrap_or(u64::MAX);
        self.io.send(to, Command::new(Request::Watchdogs(bulletin), 0, options::DISCARD_REPLY, 0).to_xml());
    }

    fn is_outdated(&self) -> bool {
        self.announces_itself() && self.current_announcement().is_none()
    }

    pub(super) fn broadcast_evidence(&mut self, wants_receipt: bool) {
        let announcements = self.watchdog.exchange.announcements.all().cloned().collect();
        self.send_bulletin(None, Bulletin { announcements, wants_receipt, ..Bulletin::default() });
    }

    /// Handles a change of the set of active fencers.
    pub fn exchange_with_new_peers(&mut self, new: &Names) {
        for peer in self.watchdog.exchange.announcers.difference(self.nodes.peers()) {
            self.watchdog.witnesses.left(peer);
        }
        for peer in new.iter() {
            self.watchdog.witnesses.joined(peer);
            self.io.timers.clear(&Timer::Bulletin(peer.clone()));
        }
        self.watchdog.exchange.announcers.retain(|peer| self.nodes.peers().contains(peer));
        self.watchdog.exchange.aborters.retain(|peer| self.nodes.peers().contains(peer));
        self.watchdog.exchange.current.retain(|peer| self.nodes.peers().contains(peer));
        if !new.is_empty() && (self.announces_itself() || !self.watchdog.exchange.announcements.is_empty()) {
            self.announce_local();
            self.broadcast_evidence(false);
        }
        self.continue_withdrawal();
    }

    pub fn bulletin_received(&mut self, from: &str, bulletin: Bulletin) {
        self.watchdog.exchange.announcers.insert(from.into());
        self.io.timers.clear(&Timer::Bulletin(from.into()));
        self.watchdog.exchange.aborters.extend(bulletin.can_abort.then(|| from.into()));
        if self.nodes.is_local(from) {
            return self.own_bulletin_delivered(&bulletin);
        }
        self.watchdog.exchange.boots.extend(bulletin.boot.map(|id| (from.into(), id)));
        if bulletin.is_outdated {
            self.watchdog.exchange.current.remove(&from.into());
        } else {
            self.watchdog.exchange.current.insert(from.into());
        }
        let mut is_changed = false;
        for announcement in bulletin.announcements {
            let is_warning = matches!(announcement.state, SbdState::Unobserved | SbdState::Stopped)
                && !announcement.is_idle;
            if bulletin.wants_receipt && is_warning && self.nodes.is_local(&announcement.node) {
                self.watchdog.witnesses.became_wary(from);
            }
            if !self.watchdog.withdrawal.ignores(&announcement) {
                is_changed |= self.watchdog.exchange.announcements.merge(announcement);
            }
        }
        if is_changed {
            self.save_evidence();
            self.announce_local();
        }
        if bulletin.wants_receipt {
            self.watchdog.exchange.owed_receipts.insert(from.to_owned());
            self.send_receipts();
        }
        if bulletin.is_receipt {
            self.receipt_received(from);
        }
        self.answer_awaited();
    }

    /// Notes any message of a peer. Silence shows nothing, since a fencer of ours may hang. Pacemaker's sends a `poke` whenever it sees a
    /// node come or go (`st_peer_update_callback` in its fencer).
    pub fn heard_from(&mut self, peer: &NodeName) {
        let timer = Timer::Bulletin(peer.clone());
        let is_doubtful =
            self.watchdog.is_announced(peer) && !self.watchdog.exchange.announcers.contains(peer);
        if is_doubtful && !self.io.timers.is_set(&timer) {
            self.io.set_timer(timer, BULLETIN_TIMEOUT);
        }
    }

    /// Discards the announcement of a node that has gone back to software that announces nothing.
    pub fn bulletin_timed_out(&mut self, peer: &str) {
        if self.nodes.is_active(peer) && !self.watchdog.exchange.announcers.contains(&peer.into()) {
            self.announce(peer, SbdState::Unannounced, false);
            self.answer_awaited();
        }
    }

    /// Discards the announcement of a node that was removed from the cluster.
    pub fn forget_watchdog(&mut self, node: &str) {
        if !self.nodes.is_active(node) {
            self.announce(node, SbdState::Unannounced, false);
        }
    }

    /// Records that a fencing has ended whatever a node had active. An armed node that is back announces itself.
    pub fn record_fenced(&mut self, node: &str) {
        use SbdState::{Armed, Disarmed, Disarming, Stopped, Unobserved};
        match self.watchdog.exchange.announcements.get(node).map(|last| last.state) {
            Some(state @ (Stopped | Unobserved | Disarming | Disarmed)) => self.announce(node, state, true),
            Some(state @ Armed { .. }) if self.nodes.presence(node) == Presence::Absent => {
                self.announce(node, state, true);
            }
            _ => {}
        }
    }

    pub fn remote_reported(&mut self, node: &str, report: RemoteReport) {
        match report {
            RemoteReport::State(state) => self.announce(node, state, false),
            RemoteReport::Stopped => self.withdraw_remote(node, true),
            RemoteReport::Lost => self.withdraw_remote(node, false),
        }
    }

    pub fn inspect_sbd(&mut self) {
        if self.watchdog.sbd != SbdState::Absent || self.awaits_sbd() {
            self.request_inspection();
        }
    }

    pub(super) fn request_inspection(&mut self) {
        if !self.io.has_effect(&Purpose::Sbd) {
            self.io.start_effect(Purpose::Sbd, Effect::InspectSbd);
        }
    }

    pub fn sbd_inspected(&mut self, state: SbdState) {
        self.watchdog.sbd = state;
        self.announce_local();
        self.continue_admitting();
        if self.watchdog.exchange.was_outdated && !self.is_outdated() {
            self.repeat_own();
        }
        let interval = if self.awaits_sbd() { URGENT_INSPECTION_INTERVAL } else { INSPECTION_INTERVAL };
        self.io.set_timer(Timer::InspectSbd, interval);
    }

    fn save_evidence(&mut self) {
        let exchange = &mut self.watchdog.exchange;
        if !exchange.is_saved() {
            exchange.saving = Saving::Outdated;
            return;
        }
        exchange.saving = Saving::Running;
        let saved = exchange.announcements.to_xml();
        self.io.start_effect(Purpose::Watchdog, Effect::SaveWatchdogs(saved));
    }

    pub fn evidence_saved(&mut self, result: Result<(), String>) {
        self.watchdog.exchange.has_last_save_failed = result.is_err();
        if let Err(problem) = result {
            self.io.log(Level::Error, format!("Could not save the nodes' watchdog states: {problem}"));
        }
        if std::mem::take(&mut self.watchdog.exchange.saving) == Saving::Outdated {
            self.save_evidence();
        }
        self.send_receipts();
        self.continue_withdrawal();
    }

    fn send_receipts(&mut self) {
        if self.watchdog.exchange.is_saved() {
            for peer in std::mem::take(&mut self.watchdog.exchange.owed_receipts) {
                self.send_bulletin(Some(&peer), Bulletin { is_receipt: true, ..Bulletin::default() });
            }
        }
    }
}
