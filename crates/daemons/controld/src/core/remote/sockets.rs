// SPDX-License-Identifier: GPL-2.0-or-later
//! Handles the events of the connections' sockets.

use super::agent::AgentOutput;
use super::nodes;
use crate::core::Event;
use crate::core::context::Connections;
use crate::core::daemons::Purpose;
use crate::core::liveness::Fields;
use graph::Action;
use messages::core::{EffectId, Level};
use messages::execd::{Notify, Proxied};
use messages::fencer::SbdState;
use model::{ExecStatus, NodeName, OcfCode};
use xml::Element;

impl Connections<'_> {
    /// Handles an event on a socket that this module has opened.
    pub fn socket_event(&mut self, effect: EffectId, event: Event) {
        if self.remotes.sessions.has(effect) {
            return self.proxy().daemon_event(effect, event);
        }
        let found = self.remotes.known.values().find(|remote| remote.link.effect() == Some(effect));
        let Some(name) = found.map(|remote| remote.name.clone()) else { return };
        match event {
            Event::Opened => self.register(&name, effect),
            Event::Received { message, .. } => self.received(&name, effect, &message),
            Event::Closed { reason, is_permanent } => self.link_lost(&name, &reason, is_permanent),
            Event::Load(_) | Event::Checkup(_) | Event::Lockspaces(_) => {}
        }
    }

    fn received(&mut self, name: &NodeName, effect: EffectId, message: &Element) {
        if message.attr("lrmd_remote_msg_type") == Some("reply") {
            let call = message.attr("lrmd_remote_msg_id").and_then(|id| id.parse().ok()).unwrap_or(0);
            if !self.connection_answered(name, call, message) {
                self.operations().at_remote(name, |remote| remote.response(call, message));
            }
            return;
        }
        if let Some(proxied) = Proxied::from_xml(message) {
            return self.proxy().receive(name, effect, proxied);
        }
        if message.attr("lrmd_op") == Some(SbdState::ATTRIBUTE) {
            return self.remote_watchdogs().announced(name, message);
        }
        match Notify::from_xml(message) {
            Some(Notify::Executed(result)) => {
                if !self.remotes.get_mut(name).is_some_and(|remote| remote.agent.is_taken_over()) {
                    self.operations().at_remote(name, |remote| remote.remote_operation_ended(*result));
                }
            }
            Some(Notify::SecondCopies(units)) => {
                self.operations().at_remote(name, |remote| remote.second_copies_changed(&units));
            }
            Some(Notify::NewClient) => self.another_controller(name),
            Some(Notify::Handled { .. }) | None => {}
        }
    }

    /// Handles the connections' timers.
    pub fn tick(&mut self) {
        let due = self.remotes.known.values().filter(|remote| remote.agent.has_work(self.io.now.instant));
        let due: Vec<NodeName> = due.map(|remote| remote.name.clone()).collect();
        for name in due {
            self.connection_tick(&name);
        }
    }

    /// Processes the agents' next reply or result. Returns false if there is none.
    pub fn deliver_output(&mut self) -> bool {
        let Some(outputs) = self.remotes.outputs.pop_front() else { return false };
        match outputs {
            AgentOutput::Reply { call, reply } => self.operations().response(call, &reply.to_xml()),
            AgentOutput::Result(result) => self.operations().operation_ended(*result),
        }
        true
    }

    /// Fails the monitors of a fenced node's connection, whose socket may stay open for a while.
    pub fn node_fenced(&mut self, name: &str) {
        if self.remotes.link_to(name).is_some() {
            self.io.log(Level::Info, format!("Failing monitors on Pacemaker Remote node {name}"));
            let reason = Some("Lost connection to remote executor");
            self.end_monitors(name, OcfCode::UNKNOWN_ERROR, ExecStatus::Error, reason);
        }
    }

    /// Handles the pseudo actions that report guests stopped with their container, and changes of maintenance mode.
    pub fn pseudo_action(&mut self, action: &Action) {
        if action.identity.operation == "stonith" {
            for node in action.downed.iter().flatten().cloned().collect::<Vec<_>>() {
                self.remote_nodes().node_down(&node, true);
            }
        }
        if let Some(nodes) = action.to_xml().child("maintenance").cloned() {
            let order = self.io.request("maintenance_nodes", "crmd", "tengine").with_payload(action.to_xml());
            self.io.send(&order, "te_pseudo_action");
            self.set_maintenance(&nodes);
        }
    }

    /// Applies the maintenance mode of the listed remote nodes.
    pub fn set_maintenance(&mut self, maintenance: &Element) {
        for node in maintenance.elements_named("node") {
            let is_in_maintenance = nodes::is_in_maintenance(node);
            let Some(id) = node.id() else { continue };
            // The scheduler repeats the action until the CIB agrees, so a connection that starts later still gets it.
            let Some(remote) = self.remotes.get_mut(id).filter(|remote| remote.agent.is_active) else {
                continue;
            };
            remote.agent.is_in_maintenance = is_in_maintenance;
            if let Some(state) = self.view.node_state(id, Fields::NONE, "remote_ra_maintenance") {
                let state = state.with_attr("node_in_maintenance", u8::from(is_in_maintenance));
                self.cib().create("status", state, Purpose::NodeUpdate);
            }
        }
    }

    pub(super) fn log_remote(&mut self, level: Level, name: &str, text: &str) {
        self.io.log(level, format!("Pacemaker Remote node {name}: {text}"));
    }
}
