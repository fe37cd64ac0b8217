// SPDX-License-Identifier: GPL-2.0-or-later
//! Messages from other fencers, and membership changes.

use super::Fencer;
use super::job::ReplyTo;
use messages::core::{ClusterNode, Level, Membership};
use messages::fencer::{Command, FenceReply, QueryReply, Request};
use model::Now;
use std::collections::BTreeSet;
use xml::Element;

impl Fencer {
    pub(super) fn peer_message(&mut self, from: &ClusterNode, message: &Element, now: Now) {
        if self.local.is_none() {
            return;
        }
        if message.name() == "st-reply" {
            if let Some(reply) = QueryReply::from_xml(message) {
                self.query_answered(&from.name, reply, now);
            } else if let Some(reply) = FenceReply::from_xml(message) {
                self.fence_answered(&from.name, &reply, message, now);
            } else {
                self.log(Level::Warning, format!("Ignoring malformed reply from {}", from.name));
            }
            return;
        }
        let mut command = match Command::from_xml(message) {
            Ok(command) => command,
            Err(error) => {
                self.log(Level::Warning, format!("Ignoring invalid message from {}: {error}", from.name));
                return;
            }
        };
        let reply_to = ReplyTo::Peer(from.name.to_string());
        match command.request.clone() {
            Request::Query { .. } => {
                self.record_query(&command, &from.name, now);
                self.admit(reply_to, None, command, now);
            }
            Request::Fence(fence) => {
                command.origin.get_or_insert_with(|| from.name.to_string());
                self.fence_here(reply_to, command, fence, now);
            }
            Request::Relay(_) => self.admit(reply_to, None, command, now),
            Request::Watchdogs(bulletin) => self.bulletin_received(&from.name, bulletin, now),
            Request::History { target, known } => {
                let is_self = self.is_local(&from.name);
                self.history_from_peer(is_self, &command, target.as_deref(), known.as_ref(), now);
            }
            Request::TimeoutUpdate => self.pass_on_timeout(&command),
            // Other requests, such as a poke, only announce their sender.
            _ => {}
        }
    }

    pub(super) fn membership(&mut self, membership: &Membership, now: Now) {
        let peers: BTreeSet<String> = membership.peers().map(|node| node.name.to_string()).collect();
        let before = std::mem::replace(&mut self.peers, peers);
        let names = membership.nodes.iter().map(|m| (m.node.id, m.node.name.to_string())).collect();
        let listed_before = std::mem::replace(&mut self.names, names);
        self.is_quorate = membership.quorate;
        self.track_lingering_targets(membership);
        if self.local.is_none() {
            return;
        }
        self.peers_left(&before, now);
        self.targets_returned(&before, now);
        self.share_history_with_new_peers(&before);
        self.exchange_with_new_peers(&before, now);
        for node in listed_before.values() {
            if !self.names.values().any(|listed| listed.eq_ignore_ascii_case(node)) {
                self.forget_watchdog(node, now);
            }
        }
    }
}
