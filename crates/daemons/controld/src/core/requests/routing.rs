// SPDX-License-Identifier: GPL-2.0-or-later
//! The routing of messages to this controller, its DC role, its executor, a local client or another node.
//!
//! As in Pacemaker, a message for the DC is broadcast, and all others ignore it.

use super::Origin;
use crate::core::Controld;
use crate::core::liveness::{Event, Peer};
use crate::core::signal::Signal;
use crate::core::state::State;
use messages::activity;
use messages::controller::{Direction, Envelope};
use messages::core::{ClusterNode, Level, Service};
use xml::Element;

impl Controld {
    /// Handles a message from the cluster layer.
    pub(in crate::core) fn cluster_message(&mut self, from: &ClusterNode, message: &Element) {
        let mut message = match Envelope::from_xml(message) {
            Ok(message) => message,
            Err(error) => {
                let text = format!("Ignoring invalid message from node {}: {error}", from.name);
                self.cx.io.log(Level::Warning, text);
                return;
            }
        };
        message.src = Some(from.name.to_string());
        // A controller that cannot finish starting still concedes elections, and the next join would wait for it again.
        if message.task != "no-vote" {
            self.peer_responded(&from.name);
        }
        let is_own = self.cx.view.is_local(&from.name);
        if self.state.is_dc() {
            if message.sys_from == "dc" && !is_own {
                let text = format!("Another DC detected: {} (op={})", from.name, message.task);
                if matches!(self.state, State::Election { .. }) {
                    self.cx.io.log(Level::Info, text);
                } else {
                    self.cx.io.log(Level::Warning, text);
                    self.cx.io.raise(Signal::Election);
                }
                return;
            }
        } else if message.sys_to == "dc" {
            return;
        }
        self.admit(message, Origin::Cluster);
    }

    fn peer_responded(&mut self, name: &str) {
        let cx = &mut self.cx;
        if cx.view.dc_is(name) {
            cx.heartbeat.reset(cx.io.now.instant);
        }
        let was_unresponsive = cx.view.peers.by_name(name).is_some_and(Peer::is_unresponsive);
        cx.view.peers.apply(name, Event::Responded(cx.io.now.wall));
        if was_unresponsive {
            cx.io.log(Level::Notice, format!("Node {name} is responsive again"));
            cx.io.raise(Signal::NodeJoin(Some(name.to_owned())));
            self.update_voters();
        }
    }

    /// Delivers or forwards a message.
    pub(in crate::core) fn route(&mut self, message: Envelope, from: Origin) {
        if message.task == "hello" {
            return;
        }
        if message.server != Service::Controld {
            let (reference, server) = (&message.reference, message.server.ipc_name());
            let text = format!("Ignoring invalid message {reference} with type '{server}' (not 'crmd')");
            self.cx.io.log(Level::Warning, text);
            return;
        }
        if activity::is_request(&message) && self.reports_activity(from) {
            return self.report_activity_to_user(message, from);
        }
        let is_for = |system: &str| message.sys_to.eq_ignore_ascii_case(system);
        let host = message.host_to.as_deref().filter(|host| !host.is_empty());
        if is_for("dc") && message.task == "ping" && self.cx.view.dc.is_none() && from != Origin::Cluster {
            let reply = self.ping_reply(&message);
            self.cx.ipc().deliver_without_dc(&reply);
            return;
        }
        if is_for("dc") || is_for("dcib") || is_for("tengine") {
            return self.route_to_dc(message, from);
        }
        let for_controller = is_for("crmd") || is_for("cib");
        let is_local = match host {
            None if is_for("crmd") => {
                from == Origin::Cluster || matches!(message.task.as_str(), "node-info" | "list-nodes")
            }
            None => true,
            Some(host) => self.cx.view.is_local(host) || (is_for("crmd") && only_in_cib(&message)),
        };
        if !is_local {
            if let Some(host) = host.filter(|host| self.cx.view.peers.by_name(host).is_none()) {
                let text = format!("Ignoring message {} because node {host} is unknown", message.reference);
                self.cx.io.log(Level::Warning, text);
                return;
            }
            self.cx.io.send(&message, "relay_message");
        } else if for_controller {
            self.handle(message, from);
        } else if is_for("lrmd") {
            self.cx.operations().invoke(&message);
        } else {
            let (system, reference) = (message.sys_to.clone(), message.reference.clone());
            if !self.cx.ipc().deliver(message) {
                let text = format!("Dropping message {reference} for unknown subsystem '{system}'");
                self.cx.io.log(Level::Info, text);
            }
        }
    }

    fn route_to_dc(&mut self, message: Envelope, from: Origin) {
        if self.state.is_dc() {
            if message.sys_to == "tengine" {
                if let Some(dc) = self.state.dc() {
                    dc.direct_result(&mut self.cx.result_recorder(), &message);
                }
            } else {
                self.handle(message, from);
            }
            return;
        }
        let internal = matches!(message.sys_from.as_str(), "pengine" | "tengine");
        if from != Origin::Cluster && !internal {
            self.cx.io.send(&message, "relay_message");
        }
    }

    fn handle(&mut self, message: Envelope, from: Origin) {
        match message.direction {
            Direction::Request => self.request(message, from),
            Direction::Response => {
                self.cx.sickness_reporter().answered(&message);
                let expected = ["vote", "req_shutdown", "do_shutdown", "node-info", "ping"];
                if !expected.contains(&message.task.as_str()) {
                    let src = message.src.as_deref().unwrap_or("unknown");
                    let text = format!("Unexpected response (op={}, src={src})", message.task);
                    self.cx.io.log(Level::Warning, text);
                }
            }
        }
    }
}

/// Whether a request deletes an offline node's history from the CIB, which any controller can do.
pub(in crate::core) fn only_in_cib(message: &Envelope) -> bool {
    let mode = message.payload.as_ref().and_then(|data| data.attr("mode"));
    message.task == "lrm_delete" && mode == Some("cib")
}
