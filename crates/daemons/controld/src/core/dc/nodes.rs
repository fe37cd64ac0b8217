// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's reaction to nodes that come, go or stop answering: liveness events, status updates and aborts.

use super::Dc;
use crate::core::context::{Roster, StatusWriter};
use crate::core::daemons::{Attribute, CibReply, Purpose};
use crate::core::liveness::{Change, Event, Expected, Fields, JoinPhase, JoinReports, Peer, Takeover};
use crate::core::signal::Signal;
use crate::core::timer::PEER_PING_TIMEOUT;
use crate::core::{Io, View};
use messages::core::Level;
use model::{Flaw, NodeName, flaw};

impl Dc {
    /// Handles a membership change of one node. `peer` is its state right after that change.
    pub fn peer_changed(&mut self, cx: &mut StatusWriter<'_>, peer: &Peer, change: &Change) {
        let (name, now) = (peer.name(), cx.io.now.instant);
        let appeared = change.member == Some(true) || change.online == Some(true);
        self.join.forget_failed_sync(name);
        let mut fields = Fields { member: appeared, controller: true, ..Fields::NONE };
        if appeared && peer.is_active() {
            cx.io.raise_first(Signal::NodeJoin(None));
        }
        if change.member == Some(false) || change.online == Some(false) {
            self.peer_left(cx, peer, &mut fields);
        }
        let peers = &mut cx.view.peers;
        if change.online == Some(false) && peer.is_controller_down() {
            peers.apply(name, Event::ControllerLeft);
            fields.member = true;
            if peers.by_name(name).and_then(Peer::expected) == Some(Expected::Member) {
                peers.allow_restart(peer.id(), now);
            }
        }
        if change.member == Some(true) && peer.is_controller_down() && peer.expected().is_none() {
            // Either its controller is about to appear, or its attributes are, which show that it has had one.
            peers.allow_restart(peer.id(), now);
        }
        if change.member == Some(false) {
            peers.cancel_restart_grace();
        }
        if let Some(state) = cx.view.node_state(name, fields, "peer_update_callback") {
            cx.cib().create("status", state, Purpose::NodeUpdate);
        }
    }

    /// Handles the loss of a node or its controller, and adds the attributes that have to be written.
    fn peer_left(&mut self, cx: &mut StatusWriter<'_>, peer: &Peer, fields: &mut Fields) {
        let (id, name) = (peer.id().to_string(), peer.name());
        self.backoff.node_lost(cx.io.now.instant);
        self.restart_join_without(&mut cx.cib(), name);
        match self.down_action(&id) {
            // Recorded when the fencer reports it.
            Some("stonith") => {}
            Some("do_shutdown") => {
                *fields = Fields::ALL;
                cx.view.observe(cx.io, name, Event::ShutdownCompleted);
                // Normally the attribute goes with the node's attribute manager. If that died earlier, the attribute would stay
                // until the node reboots, and make an outdated status section look like a clean shutdown.
                cx.attrd().set(&[Attribute::unset(name, "shutdown")]);
                let progress =
                    if peer.is_member() || peer.has_controller() { "in progress" } else { "complete" };
                cx.io.log(Level::Notice, format!("do_shutdown of peer {name} is {progress}"));
                self.check_join(cx.io, &cx.view.peers);
            }
            _ => {
                let (level, text) =
                    if self.transitions.latest().is_some() && peer.expected() != Some(Expected::Down) {
                        (Level::Warning, "was not expected")
                    } else {
                        (Level::Info, "is unknown to the current DC")
                    };
                cx.io.log(level, format!("Fencing/shutdown of node {name} {text}"));
                cx.view.peers.apply(name, Event::JoinReset);
                if self.phase.is_joining() {
                    self.check_join(cx.io, &cx.view.peers);
                }
                self.restart(cx.io, "Node failure", None);
                self.fail_actions_on(cx.io, &id, name);
                fields.expected = self.account_for_loss(cx.io, cx.view, name);
                if flaw::has(Flaw::LostIsDown) {
                    cx.view.peers.apply(name, Event::ShutdownCompleted);
                    *fields = Fields::ALL;
                }
            }
        }
    }

    /// Fails the actions of all inactive nodes, and continues the join without them.
    pub fn reap_inactive(&mut self, io: &mut Io, view: &View) {
        for peer in view.peers.iter().filter(|peer| !peer.is_active()) {
            self.fail_actions_on(io, &peer.id().to_string(), peer.name());
        }
        if self.phase.is_joining() {
            self.check_join(io, &view.peers);
        }
    }

    /// Handles a `remote_state` message.
    pub fn remote_node_changed(&mut self, io: &mut Io, name: &str, is_member: bool) {
        if is_member {
            return self.restart_for_arrival(io, "Pacemaker Remote node integrated", name);
        }
        self.backoff.node_lost(io.now.instant);
        if self.down_action(name).is_none() {
            self.restart(io, "Node failure", Some(name));
            self.fail_actions_on(io, name, name);
        }
    }

    /// Sets `expected` for a lost node that has none, once the takeover has read the CIB's. Returns whether it did.
    fn account_for_loss(&self, io: &mut Io, view: &mut View, name: &str) -> bool {
        let is_unknown = view.peers.by_name(name).is_some_and(|peer| peer.expected().is_none());
        let is_due = is_unknown && (self.join.has_expectations || flaw::has(Flaw::LostWithDc));
        if is_due {
            let startup_fencing = view.options.startup_fencing;
            view.observe(io, name, Event::LostUnaccounted { startup_fencing });
        }
        is_due
    }

    /// Handles the status section of the CIB that the join has synced.
    pub fn read_expectations(&mut self, cx: &mut Roster<'_>, reply: &CibReply) {
        let Some(status) = reply.data.as_ref().filter(|_| reply.rc.is_ok()) else {
            return cx
                .io
                .raise(Signal::Error(format!("Could not read the node states: {}", reply.rc.text())));
        };
        self.join.has_expectations = true;
        let reports: JoinReports<'_> = self.join.reports();
        let takeover = Takeover {
            status,
            reports,
            is_foreign: reports.source.is_some_and(|source| !cx.view.is_local(source)),
            quorate: cx.view.peers.is_quorate(),
            startup_fencing: cx.view.options.startup_fencing,
            now: cx.view.known_off(cx.io),
        };
        for state in takeover.histories_to_restore(&cx.view.peers) {
            let resources = state.descendants().filter(|element| element.name() == "lrm_resource");
            let resources = resources.filter_map(xml::Element::id).collect::<Vec<_>>().join(", ");
            let name = state.attr("uname").unwrap_or_default();
            cx.io.log(Level::Notice, format!("Node {name} may have left services running: {resources}"));
            cx.cib().create("status", state, Purpose::NodeUpdate);
        }
        cx.view.peers.take_over(&takeover);
        if !self.phase.is_joining() {
            // A membership change has completed the join ahead of this reply, when lost nodes could not get an entry yet (rule L1).
            // The scheduler waits for both the reply and this update.
            cx.cib().write_nodes(Fields::ALL, "do_state_transition");
        }
    }

    /// Treats the nodes that are still in this join phase as unresponsive, and returns whether there are any (rule L4).
    pub fn drop_from_join(&mut self, io: &mut Io, view: &mut View, phase: JoinPhase) -> bool {
        let late = view.peers.iter().filter(|peer| peer.join() == phase && !flaw::has(Flaw::SilentHoldsJoin));
        let late: Vec<NodeName> = late.map(|peer| peer.name().clone()).collect();
        for name in &late {
            if view.is_local(name) {
                // Without its own request the DC has no CIB to compare the others with.
                io.raise_first(Signal::Election);
            } else {
                self.give_up_on(io, view, name, &format!("join-{} phase={}", view.join_id, phase.as_str()));
            }
        }
        if !late.is_empty() {
            self.check_join(io, &view.peers);
        }
        !late.is_empty()
    }

    /// Handles a missing result: pings the node, and gives up on it if the ping is still unanswered at the next one. Otherwise
    /// actions whose failure is not recorded would be repeated forever (rule L4).
    pub fn suspect(&mut self, cx: &mut Roster<'_>, name: &str) {
        let now = cx.io.now.instant;
        let Some(peer) =
            cx.view.peers.by_name(name).filter(|peer| peer.is_active() && !cx.view.is_local(name))
        else {
            return;
        };
        match peer.suspected_since() {
            None => {
                cx.view.peers.apply(name, Event::Suspected(now));
                let ping = cx.io.request("ping", "crmd", "dc").to_host(name);
                cx.io.send(&ping, "action_lost");
            }
            Some(since) if now.since(since) < PEER_PING_TIMEOUT => {}
            Some(_) => {
                self.give_up_on(cx.io, cx.view, name, "ping");
                if let Some(state) = cx.view.node_state(name, Fields::ALL, "action_lost") {
                    cx.cib().modify("status", state, Purpose::NodeUpdate);
                }
                self.restart(cx.io, "Node failure", None);
            }
        }
    }

    fn give_up_on(&mut self, io: &mut Io, view: &mut View, name: &str, awaited: &str) {
        let text = format!("Node {name} has not answered in time and is treated as lost | {awaited}");
        io.log(Level::Error, text);
        view.observe(io, name, Event::TimedOut);
        self.account_for_loss(io, view, name);
        self.backoff.node_lost(io.now.instant);
        let id = view.peers.id_of(name).map(|id| id.to_string()).unwrap_or_default();
        self.fail_actions_on(io, &id, name);
    }
}
