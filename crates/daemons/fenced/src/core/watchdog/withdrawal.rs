// SPDX-License-Identifier: GPL-2.0-or-later
//! Withdraws the evidence of nodes that stop cleanly, which disarms their SBD.
//!
//! The fencer stops after the controller and before the CIB manager, so the CIB's status shows what the node leaves active.
//! Three rules keep a withdrawal from going unnoticed:
//!
//! 1. The fencer exits only when its peers have stored the withdrawal.
//! 2. A node that leaves resources active, and has lost quorum and a peer, cannot inform that peer. It resets itself.
//!    So it does if the peers that are down, and have no warning, could form a quorum.
//! 3. A stopping fencer misses later withdrawals. It marks the peers that have unmanaged resources as unobserved; they announce
//!    themselves again to the fencers that remain.

use super::Announcer;
use crate::core::timers::Timer;
use messages::core::{Level, Output};
use messages::fencer::{Announcement, SbdState};
use model::{ExitCode, NodeName};
use scheduler::Cluster;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// How long a stop waits for the CIB, and for receipts if the node leaves nothing active.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a node that leaves resources active waits for receipts. Corosync reports a lost peer much sooner, and pacemakerd
/// kills a daemon only after three minutes.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(60);

/// Progress of the fencer's own stop.
#[derive(Clone, Debug, Default)]
enum Stop {
    #[default]
    NotRequested,
    ReadingStatus(ExitCode),
    Announced {
        code: ExitCode,
        state: SbdState,
        is_idle: bool,
        /// Peers whose receipt is missing.
        awaited: BTreeSet<NodeName>,
        /// Peers that were marked as unobserved.
        unobserved: BTreeSet<NodeName>,
    },
}

/// Withdrawals in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Withdrawal {
    stop: Stop,
    /// Remote nodes whose connections have ended, with the sequence number of their announcement at that time.
    remotes: BTreeMap<String, u64>,
}

impl Withdrawal {
    /// Returns the state that the local node has announced for its stop, and whether it is idle.
    pub fn announced(&self) -> Option<(SbdState, bool)> {
        match self.stop {
            Stop::Announced { state, is_idle, .. } => Some((state, is_idle)),
            Stop::NotRequested | Stop::ReadingStatus(_) => None,
        }
    }

    /// Whether the announcement would undo rule 3.
    pub fn ignores(&self, announcement: &Announcement) -> bool {
        matches!(announcement.state, SbdState::Armed { .. })
            && matches!(&self.stop, Stop::Announced { unobserved, .. } if unobserved.iter().any(|node| *node == announcement.node))
    }
}

/// The resources that the CIB's status shows as possibly active.
struct Activity<'a> {
    cib: &'a Element,
    cluster: Cluster,
}

impl Activity<'_> {
    /// Whether any is active on the node; `None` if the status has no history of it.
    fn any_on(&self, node: &str) -> Option<bool> {
        node_state::named(self.cib, node)?.child("lrm")?;
        Some(self.cluster.possibly_active_on(self.cluster.node_named(node)?).next().is_some())
    }

    fn any_unmanaged_on(&self, node: &str) -> bool {
        let Some(node) = self.cluster.node_named(node) else { return false };
        let is_in_maintenance = self.cluster.node(node).state.maintenance;
        self.cluster.possibly_active_on(node).any(|resource| is_in_maintenance || !resource.state.managed)
    }
}

impl Announcer<'_> {
    /// Exits with this code, after the withdrawal if there is anything to withdraw.
    pub fn stop(&mut self, code: ExitCode) {
        if !self.announces_itself() {
            return self.io.push(Output::Exit { code });
        }
        if !matches!(self.watchdog.withdrawal.stop, Stop::NotRequested) {
            return;
        }
        self.watchdog.withdrawal.stop = Stop::ReadingStatus(code);
        self.io.set_timer(Timer::Withdrawal, STEP_TIMEOUT);
        if !self.cib.read_status(self.io) {
            self.status_read(None);
        }
    }

    /// Handles the end of a remote node's connection. An armed node whose connection has failed is about to be reset.
    pub(super) fn withdraw_remote(&mut self, node: &str, was_stopped: bool) {
        let Some(last) = self.watchdog.exchange.announcements.get(node) else { return };
        let is_armed = self.watchdog.exchange.announcements.is_armed(node);
        if last.state != SbdState::Unannounced && (was_stopped || !is_armed) {
            self.watchdog.withdrawal.remotes.insert(last.node.clone(), last.sequence);
            self.cib.read_status(self.io);
        }
    }

    /// Continues with the whole CIB; `None` if it cannot be read.
    pub fn status_read(&mut self, cib: Option<&Element>) {
        let activity = cib.map(|cib| Activity { cib, cluster: scheduler::unpack(cib, self.io.now.wall).0 });
        for (node, sequence) in std::mem::take(&mut self.watchdog.withdrawal.remotes) {
            let is_idle = activity.as_ref().is_some_and(|activity| activity.any_on(&node) != Some(true));
            let unchanged =
                self.watchdog.exchange.announcements.get(&node).filter(|last| last.sequence == sequence);
            if let Some(state) = unchanged.map(|last| after_stop(last.state)).filter(|_| is_idle) {
                self.announce(&node, state, true);
            }
        }
        if let Stop::ReadingStatus(code) = self.watchdog.withdrawal.stop {
            self.announce_stop(code, activity.as_ref());
        }
    }

    fn announce_stop(&mut self, code: ExitCode, activity: Option<&Activity<'_>>) {
        let local = self.nodes.local_name().to_owned();
        let inherited = self.watchdog.exchange.inherited_resources(&local);
        let is_idle = activity.is_some_and(|activity| !activity.any_on(&local).unwrap_or(inherited));
        let mut awaited = self.watchdog.exchange.announcers().clone();
        awaited.remove(&local.into());
        let may_leave_resources = |peer: &&NodeName| {
            self.watchdog.exchange.announcements.is_armed(peer)
                && activity.is_some_and(|activity| activity.any_unmanaged_on(peer))
        };
        let unobserved: BTreeSet<NodeName> = awaited.iter().filter(may_leave_resources).cloned().collect();
        for peer in &unobserved {
            self.announce(peer, SbdState::Unobserved, false);
        }
        let state = if self.watchdog.sbd == SbdState::Absent { SbdState::Absent } else { SbdState::Stopped };
        self.watchdog.withdrawal.stop = Stop::Announced { code, state, is_idle, awaited, unobserved };
        self.announce_local();
        self.broadcast_evidence(true);
        self.io.set_timer(Timer::Withdrawal, if is_idle { STEP_TIMEOUT } else { RECEIPT_TIMEOUT });
        self.continue_withdrawal();
    }

    pub(super) fn receipt_received(&mut self, from: &str) {
        if let Stop::Announced { awaited, .. } = &mut self.watchdog.withdrawal.stop {
            awaited.remove(&from.into());
            self.watchdog.witnesses.informed(from);
        }
        self.continue_withdrawal();
    }

    /// Exits if the withdrawal is stored here and on all peers that are still active.
    pub(super) fn continue_withdrawal(&mut self) {
        let Stop::Announced { awaited, .. } = &self.watchdog.withdrawal.stop else { return };
        if self.watchdog.exchange.is_saved() && awaited.is_disjoint(self.nodes.peers()) {
            self.finish_withdrawal();
        }
    }

    pub fn withdrawal_timed_out(&mut self) {
        match self.watchdog.withdrawal.stop {
            Stop::ReadingStatus(_) => self.status_read(None),
            Stop::Announced { .. } | Stop::NotRequested => self.finish_withdrawal(),
        }
    }

    fn finish_withdrawal(&mut self) {
        let Stop::Announced { mut code, is_idle, .. } = self.watchdog.withdrawal.stop else { return };
        let is_relied_on = matches!(self.watchdog.sbd, SbdState::Armed { .. } | SbdState::Disarming)
            && self.watchdog.is_for(self.nodes.local_name());
        let local = self.nodes.local_name();
        let was_warned = self.watchdog.exchange.inherited_resources(local);
        let misled =
            self.lost_peer().filter(|_| !self.nodes.is_quorate()).or_else(|| self.unwarned_peer(was_warned));
        if let Some(peer) = misled.filter(|_| is_relied_on && !is_idle) {
            let text = format!(
                "Resetting this node: it leaves resources active, and {peer} may count on its watchdog"
            );
            self.io.log(Level::Critical, text);
            code = ExitCode::PANIC;
        }
        self.io.push(Output::Exit { code });
    }

    /// Finds a node that could be part of a quorum in which nobody knows of the withdrawal. Pacemaker nodes cannot be told.
    fn unwarned_peer(&self, was_warned: bool) -> Option<&NodeName> {
        let Announcer { nodes, watchdog, .. } = self;
        let knows = |node: &str| nodes.is_active(node) || watchdog.witnesses.is_warned(node, was_warned);
        nodes
            .listed()
            .find(|node| watchdog.is_announced(node) && !knows(node))
            .filter(|_| !nodes.are_majority(knows))
    }

    /// Finds a cluster node that has gone without a withdrawal.
    fn lost_peer(&self) -> Option<&NodeName> {
        let was_running = |last: &Announcement| {
            !last.is_idle && !matches!(last.state, SbdState::Stopped | SbdState::Unannounced)
        };
        let mut gone = self.nodes.listed().filter(|node| !self.nodes.is_active(node));
        gone.find(|node| self.watchdog.exchange.announcements.get(node).is_some_and(was_running))
    }
}

/// Returns the state of a remote node whose connection has ended with nothing active.
const fn after_stop(state: SbdState) -> SbdState {
    if matches!(state, SbdState::Armed { .. }) { SbdState::Stopped } else { state }
}
