// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells new peers this node's protocol version, unless they learn it from the writer's sync (rule A7).
//!
//! Every node reads every message. If all greeted each new peer, a cluster's start would cost each the square of their number.

use super::Attrd;
use super::session::has_session;
use super::table::Attributes;
use super::voting::Writership;
use messages::core::Membership;
use model::{Instant, NodeName, Now};
use std::time::Duration;

/// The time that a new peer has to announce a session, which Pacemaker does not, and the writer to make itself known.
const SESSION_WAIT: Duration = Duration::from_millis(250);

fn needs_greeting(writership: &Writership, attributes: &Attributes, peer: &NodeName) -> bool {
    writership.writer.is_none() || !has_session(attributes, peer)
}

impl Attrd {
    /// Plans the greeting of these new peers.
    pub(super) fn plan_greeting(&mut self, now: Now, joined: &[NodeName], membership: &Membership) {
        if !self.view.is_started || self.writership.is_writer() {
            return;
        }
        let is_known =
            self.view.local.as_ref().is_some_and(|local| membership.is_name_configured(&local.name));
        if !is_known {
            return self.greet(joined);
        }
        for (_, peer) in self.view.peers.iter_mut().filter(|(name, _)| joined.contains(name)) {
            peer.greet_at = Some(now.instant + SESSION_WAIT);
        }
    }

    /// Returns the peers that need a greeting, each with its time.
    pub(super) fn ungreeted(&self) -> impl Iterator<Item = (&NodeName, Instant)> {
        let planned = self.view.peers.iter().filter_map(|(name, peer)| Some((name, peer.greet_at?)));
        planned.filter(|(name, _)| needs_greeting(&self.writership, &self.attributes, name))
    }

    /// They have no timer, and the loss of the writer would revive them.
    pub(super) fn expire_needless_greetings(&mut self, now: Now) {
        for (name, peer) in &mut self.view.peers {
            peer.greet_at.take_if(|at| {
                *at <= now.instant && !needs_greeting(&self.writership, &self.attributes, name)
            });
        }
    }

    pub(super) fn greet_if_due(&mut self, now: Now) {
        let due = self.ungreeted().filter(|(_, at)| *at <= now.instant).map(|(name, _)| name.clone());
        self.greet(&Vec::from_iter(due));
        for peer in self.view.peers.values_mut() {
            peer.greet_at.take_if(|at| *at <= now.instant);
        }
    }

    fn greet(&mut self, peers: &[NodeName]) {
        match peers {
            [] => {}
            [peer] => self.sender().announce_protocol(Some(peer)),
            _ => self.sender().announce_protocol(None),
        }
    }
}
