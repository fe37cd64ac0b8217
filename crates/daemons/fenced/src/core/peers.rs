// SPDX-License-Identifier: GPL-2.0-or-later
//! Messages from other fencers, and membership changes.

use super::Fencer;
use super::admission::Incoming;
use super::io::ReplyTo;
use messages::core::{ClusterNode, Level, Membership};
use messages::fencer::{Command, FenceReply, QueryReply, Request, is_fencing_action};
use std::time::Duration;
use xml::Element;

impl Fencer {
    pub(super) fn peer_message(&mut self, from: &ClusterNode, message: &Element) {
        if !self.nodes.has_joined() {
            return;
        }
        self.announcer().heard_from(&from.name);
        if message.name() == "st-reply" {
            if let Some(reply) = QueryReply::from_xml(message) {
                self.coordinator().query_answered(&from.name, reply);
            } else if let Some(reply) = FenceReply::from_xml(message) {
                self.fence_answered(&from.name, &reply, message);
            } else {
                self.io.log(Level::Warning, format!("Ignoring malformed reply from {}", from.name));
            }
            return;
        }
        let mut command = match Command::from_xml(message) {
            Ok(command) => command,
            Err(error) => {
                self.io.log(Level::Warning, format!("Ignoring invalid message from {}: {error}", from.name));
                return;
            }
        };
        let reply_to = ReplyTo::Peer(from.name.to_string());
        match command.request.clone() {
            Request::Query { .. } => {
                self.coordinator().record_query(&command, &from.name);
                self.admit_from_peer(reply_to, command);
            }
            // The owner sees the same membership, and expects no reply.
            Request::Fence(fence) if is_fencing_action(&fence.action) && self.is_aborted(&command) => {}
            Request::Fence(fence) => {
                command.origin.get_or_insert_with(|| from.name.to_string());
                self.runner().fence_here(reply_to, command, fence);
            }
            Request::Relay(_) => self.admit_from_peer(reply_to, command),
            Request::Watchdogs(bulletin) => {
                let (uptime, has_stood_down) =
                    (Duration::from_millis(bulletin.uptime_ms), bulletin.has_stood_down);
                self.announcer().bulletin_received(&from.name, bulletin);
                self.coordinator().uptime_reported(&from.name, uptime, has_stood_down);
            }
            Request::History { target, known } => {
                let is_self = self.nodes.is_local(&from.name);
                self.coordinator().history_from_peer(is_self, &command, target.as_deref(), known.as_ref());
            }
            Request::TimeoutUpdate => self.io.pass_on_timeout(&command),
            // Other requests, such as a poke, only announce their sender.
            _ => {}
        }
    }

    fn is_aborted(&self, command: &Command) -> bool {
        command.remote_op.as_deref().is_some_and(|id| self.operations.is_aborted(id, &self.nodes))
    }

    fn abort_overtaken_jobs(&mut self) {
        let Fencer { devices, io, cib, nodes, topology, watchdog, operations, .. } = self;
        devices.runner(io, cib, nodes, topology, watchdog).abort(|id| operations.is_aborted(id, nodes));
    }

    fn admit_from_peer(&mut self, reply_to: ReplyTo, command: Command) {
        let admitted = self.gate().admit(Incoming { reply_to, command, user: None });
        self.proceed(admitted);
    }

    /// Handles the broadcast result of an operation, or a peer's result for a rehearsal or for one step.
    fn fence_answered(&mut self, from: &str, reply: &FenceReply, message: &Element) {
        if reply.is_broadcast {
            self.coordinator().result_received(from, reply, message);
            if self.operations.is_overtaken(&reply.remote_op) {
                self.abort_overtaken_jobs();
            } else {
                self.runner().operation_ended(&reply.remote_op);
            }
        } else if !self.rehearsals.answered(&mut self.io, &reply.remote_op, &reply.result) {
            self.coordinator().step_answered(from, reply);
        }
    }

    pub(super) fn membership(&mut self, membership: &Membership) {
        let change = self.nodes.update(membership);
        if !self.nodes.has_joined() {
            return;
        }
        self.watchdog.membership_changed(self.io.now.instant);
        self.announcer().read_timeouts();
        self.runner().owners_left(&change.left);
        self.abort_overtaken_jobs();
        self.coordinator().membership_changed(&change.left);
        if !change.joined.is_empty() {
            self.runner().targets_returned(&change.joined);
            self.coordinator().targets_returned(&change.joined);
            self.coordinator().share_history_with_new_peers(&change.joined);
        }
        self.announcer().exchange_with_new_peers(&change.joined);
        for node in change.removed.iter() {
            self.announcer().forget_watchdog(node);
        }
    }
}
