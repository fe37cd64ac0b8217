// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's notifications: when a fenced node is recorded as down, and what a node does on hearing of its own fencing.
//!
//! A fenced node can be back before the notification arrives, if the device is slow or the requester is gone. Erasing its history
//! then would start its resources a second time, so a fencing counts only for the controller that ran when it began (rule L3).

use crate::core::Context;
use crate::core::context::NodeRecorder;
use crate::core::daemons::{Purpose, describe};
use crate::core::dc::{Dc, Unplanned};
use crate::core::liveness::{Entry, Event, Expected, Fields, Join, JoinPhase, Peer, Since};
use crate::core::signal::Signal;
use messages::core::Level;
use messages::fencer::{ActionResult, FenceNotice, POWER_TEST_CLIENT};
use model::{ExitCode, Instant};
use std::time::Duration;

impl NodeRecorder<'_> {
    /// Counts a failure, or resets the count on success.
    pub fn count_fencing_result(&mut self, target: &str, result: &ActionResult) {
        if result.is_ok() {
            self.fencer.failures.forget(target);
        } else {
            self.fencer.failures.count(target, describe(result), self.io.now.instant, &self.view.options);
        }
    }

    /// Whether the target's current controller started after the fencing was requested.
    pub fn has_restarted(&self, target: &str, requested_at: Instant) -> bool {
        let is_back = |peer: &Peer| peer.has_controller() && peer.has_started_since(requested_at);
        self.view.peers.by_name(target).is_some_and(is_back)
    }

    /// Parks a node that is due for it, and whose controller was back before the DC's own fencing of it succeeded. No join ends
    /// during a fencing, so the node has been sent no action, and its history is that of its previous boot (rule P2).
    pub fn park_restarted(&mut self, target: &str) {
        if self.view.park_due.contains(target) && self.view.peers.join_phase(target) < JoinPhase::Finalized {
            self.cib().erase_node_history(target);
            self.cib().park_if_due(target);
        }
    }

    /// Records a fenced node as down, and erases its history and transient attributes.
    pub fn record_fenced(&mut self, target: &str, target_id: &str, unplanned: Unplanned) {
        const ORIGIN: &str = "update_node_state_after_fencing";
        self.cib().query_node_state(target, Purpose::LastState(unplanned));
        if self.view.remote_nodes.is_known(target) {
            return self.remote_nodes().record_fenced(target);
        }
        if target_id.is_empty() {
            // The node was purged meanwhile. An entry without an ID would hide its history if it is added again.
            return;
        }
        let never_seen = self.view.peers.by_name(target).is_none_or(|peer| !peer.is_known());
        let off = self.view.known_off(self.io);
        self.view.observe(self.io, target, Event::FencingRecorded(off));
        // Until Corosync misses the node, its old time of membership would get it fenced again (rule L6).
        let would_time_out = self.view.options.has_pending_timeout
            && self.view.peers.by_name(target).is_some_and(Peer::is_controller_down);
        let fields = Fields { member: never_seen || would_time_out, controller: false, ..Fields::ALL };
        let state = self.view.node_state(target, fields, ORIGIN).unwrap_or_else(|| {
            // Only the configuration knows this node.
            let mut state = node_state::new(target_id).with_attr("uname", target);
            let (member, join, expected) = (Some(Since::No), Some(Join::Down), Some(Expected::Down));
            Entry { member, controller: None, join, expected }
                .write(&mut state, self.view.has_state_timestamps());
            state.with_attr("crm-debug-origin", ORIGIN)
        });
        self.cib().create("status", state, Purpose::Fenced { target: target.to_owned() });
        self.cib().erase_node_history(target);
        self.cib().park_if_due(target);
        self.attrd().purge(target);
    }
}

impl Context {
    /// Handles the notification of a fencing or unfencing, successful or not.
    pub fn fence_notice(&mut self, notice: &FenceNotice, dc: Option<&mut Dc>) {
        let by = notice.delegate.as_deref().unwrap_or("the cluster");
        let client = notice.client_name.as_deref().unwrap_or("a client");
        let (target, origin, action) = (&notice.target, &notice.origin, &notice.action);
        let (succeeded, outcome) = (notice.result.is_ok(), describe(&notice.result));
        let is_dc_failure = !succeeded && client.starts_with("pacemaker-controld");
        if !is_dc_failure || self.fencer.failures.admit_alert(target, self.io.now.instant, &self.view.options)
        {
            self.alerter().fencing(notice);
        }
        if action == "on" && succeeded {
            let text = format!("{target} was unfenced by {by} at the request of {client}@{origin}");
            return self.io.log(Level::Notice, text);
        } else if action == "on" {
            return self.io.log(Level::Error, format!("Unfencing of {target} by {by} failed ({outcome})"));
        } else if succeeded && self.view.is_local(target) {
            return self.local_node_fenced(notice, by);
        }
        if dc.is_none() {
            self.node_recorder().count_fencing_result(target, &notice.result);
        }
        let text = format!(
            "Peer {target} was{} terminated ({action}) by {by} on behalf of {client}@{origin}: {outcome} | event={}",
            if succeeded { "" } else { " not" },
            notice.remote_op
        );
        self.io.log(Level::Notice, text);
        // A DC starts nothing on a node while it waits for its fencing.
        let is_awaited = dc.is_some() && self.fencer.is_own(notice);
        if succeeded && (is_awaited || !self.has_come_and_gone(notice)) {
            self.apply_fencing(notice, dc);
        }
    }

    /// Whether the target has had a controller or a connection since the fencing was requested, and may have been given resources.
    /// A stalled node can learn all of that before its fencer delivers the old notification.
    fn has_come_and_gone(&mut self, notice: &FenceNotice) -> bool {
        let (target, requested_at) = (&notice.target, self.requested_at(notice));
        let was_back = |peer: &Peer| !peer.has_controller() && peer.has_started_since(requested_at);
        // If a remote node was hit after its new connection, that connection's monitor fails.
        let was_back = self.view.peers.by_name(target).is_some_and(was_back)
            || self.view.remote_nodes.has_connected_since(target, requested_at);
        if was_back {
            self.io.log(Level::Notice, format!("Node {target} was fenced, but may have rejoined since"));
        }
        was_back
    }

    /// Returns when a fencing was requested. A Pacemaker fencer does not report that, so it is the time of the notification.
    fn requested_at(&self, notice: &FenceNotice) -> Instant {
        let lasted = Duration::from_millis(notice.lasted_ms.unwrap_or(0));
        Instant::since_origin(self.io.now.instant.elapsed().saturating_sub(lasted))
    }

    /// Handles the successful fencing of another node.
    pub fn apply_fencing(&mut self, notice: &FenceNotice, dc: Option<&mut Dc>) {
        let (target, now) = (notice.target.as_str(), self.io.now.instant);
        self.connections().node_fenced(target);
        let remote = self.view.remote_nodes.name_of(target).map(|name| name.to_string());
        let Some(id) = self.view.peers.id_of(target).map(|id| id.to_string()).or(remote) else { return };
        let is_own = self.fencer.is_own(notice);
        let requested_at = if is_own { self.fencer.mark_notified(target) } else { None };
        let requested_at = requested_at.unwrap_or_else(|| self.requested_at(notice));
        if self.node_recorder().has_restarted(target, requested_at) {
            self.io.log(Level::Notice, format!("Node {target} was fenced and has already rejoined"));
            // It may have rebooted by itself before the device acted, and be about to disappear.
            if dc.is_some() && self.view.peers.join_phase(target) != JoinPhase::Confirmed {
                self.fencer.defer(notice, now, true);
            }
            return;
        }
        if !is_own && self.view.peers.is_active(target) {
            // Either its loss is not detected yet, or it is back and the requester waited long.
            return self.fencer.defer(notice, now, false);
        }
        match dc {
            Some(_) if is_own && self.fencer.take_recorded(target) => {}
            Some(_) if is_own => self.node_recorder().record_fenced(target, &id, Unplanned::Unprobed),
            Some(dc) => {
                self.node_recorder().record_fenced(target, &id, Unplanned::All);
                let client = notice.client_name.as_deref().unwrap_or("a client");
                self.io.log(Level::Info, format!("External fencing operation from {client} fenced {target}"));
                dc.restart(&mut self.io, "External Fencing Operation", None);
            }
            None if self.view.dc.is_none() || self.view.dc_is(target) => {
                let verb = if self.view.dc.is_some() { "was" } else { "may have been" };
                self.io.log(Level::Notice, format!("Fencing target {target} {verb} our DC"));
                // One node records it now. The next DC does so again, because its join may replace the CIB.
                if notice.delegate.as_deref().is_some_and(|by| self.view.is_local(by)) {
                    self.node_recorder().record_fenced(target, &id, Unplanned::All);
                }
                self.fencer.fenced_without_dc(target);
            }
            None => {}
        }
        let off = self.view.known_off(&self.io);
        self.view.observe(&mut self.io, target, Event::Fenced(off));
        if notice.action == "reboot" {
            self.view.peers.apply(target, Event::Rebooted);
        }
    }

    /// The peers treat this node as off, so it must not go on, unless the notification is about an earlier boot.
    fn local_node_fenced(&mut self, notice: &FenceNotice, by: &str) {
        let (origin, view) = (&notice.origin, &self.view);
        let local = view.peers.by_name(&view.local_name());
        let has_started_since = local.is_some_and(|peer| peer.has_started_since(self.requested_at(notice)));
        if (!view.has_joined || has_started_since) && !view.config.respawned {
            let text = format!("Ignoring fencing of this node by {by} for {origin}: it predates this start");
            return self.io.log(Level::Notice, text);
        }
        self.io.log(Level::Critical, format!("We were allegedly just fenced by {by} for {origin}!"));
        let may_have_resources = view.config.respawned || self.executor.active_resources() > 0;
        // The tester would take this node's departure for proof that the device has cut its power.
        let is_test = notice.client_name.as_deref().is_some_and(|name| name.starts_with(POWER_TEST_CLIENT));
        if is_test && !may_have_resources {
            return self
                .io
                .log(Level::Error, "This node still has power, so its fence device has failed the test");
        }
        self.io.inhibit_respawn();
        // A node that has lost its SBD disk misses the message there, and a clean exit would disarm its watchdog (rule F5).
        let owes_reset = view.config.have_watchdog && may_have_resources;
        let code =
            if view.options.panic_when_fenced || owes_reset { ExitCode::PANIC } else { ExitCode::FATAL };
        self.io.raise_first(Signal::Exit(code));
    }
}
