// SPDX-License-Identifier: GPL-2.0-or-later
//! The grace periods in which the DC delays the scheduler, so that a node that is about to appear is not fenced (rule L8).

use super::{NodeId, Peer, WaitReason};
use crate::core::timer::{CONTROLLER_RESTART_GRACE, CONTROLLER_RESTART_INTERVAL_MIN};
use model::Instant;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Grace {
    /// The end of the grace for nodes that were never seen.
    startup: Option<Instant>,
    /// Members whose controller has exited, and the end of their grace.
    restarts: Vec<(NodeId, Instant)>,
    /// When each node's controller last exited.
    last_exit: BTreeMap<NodeId, Instant>,
}

impl Grace {
    pub fn allow_startup(&mut self, until: Instant) {
        self.startup = Some(until);
    }

    pub fn allow_restart(&mut self, id: &NodeId, now: Instant) {
        let last = self.last_exit.insert(id.clone(), now);
        if last.is_none_or(|last| now.since(last) >= CONTROLLER_RESTART_INTERVAL_MIN) {
            self.restarts.push((id.clone(), now + CONTROLLER_RESTART_GRACE));
        }
    }

    pub fn cancel_startup(&mut self) {
        self.startup = None;
    }

    pub fn cancel_restarts(&mut self) {
        self.restarts.clear();
    }

    pub fn expire(&mut self, now: Instant) {
        self.startup = self.startup.filter(|until| *until > now);
        self.restarts.retain(|(_, until)| *until > now);
    }

    /// Ends the periods of nodes that have appeared.
    pub fn settle(&mut self, nodes: &BTreeMap<NodeId, Peer>) {
        self.startup = self.startup.filter(|_| !nodes.values().all(Peer::is_known));
        self.restarts.retain(|(id, _)| nodes.get(id).is_some_and(Peer::is_controller_down));
        self.last_exit.retain(|id, _| nodes.contains_key(id));
    }

    pub fn of(&self, peer: &Peer) -> Option<WaitReason> {
        if self.startup.is_some() && !peer.is_known() {
            return Some(WaitReason::Startup);
        }
        self.restarts.iter().any(|(id, _)| id == peer.id()).then_some(WaitReason::ControllerRestart)
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.restarts.iter().map(|&(_, until)| until).chain(self.startup).min()
    }
}
