// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks the state of each node.

use super::{Lane, Span, State};
use std::collections::BTreeMap;

/// A node's liveness. An incident is the one in which it was entered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Presence {
    #[default]
    Unknown,
    /// The cluster services have started, and the node has not joined yet.
    Starting,
    Online,
    ShuttingDown(usize),
    /// The controller is down, and the resources still run.
    ControllerDown(usize),
    /// Corosync is down, and the resources still run.
    CorosyncDown(usize),
    Lost(usize),
    Fenced(usize),
    Offline,
}

#[derive(Debug, Default)]
pub(super) struct Node<'a> {
    lane: Lane<'a>,
    presence: Presence,
    /// The state while it is online, unless that is just `Online`.
    mode: Option<State>,
    /// The incident and the time of the fencing request that has no result yet.
    fencing: Option<(usize, i64)>,
}

impl Node<'_> {
    pub fn presence(&self) -> Presence {
        self.presence
    }

    /// The incident in which the other nodes have given this one up, until it is back.
    pub fn lost_in(&self) -> Option<usize> {
        match self.presence {
            Presence::Lost(incident) | Presence::Fenced(incident) => Some(incident),
            _ => None,
        }
    }

    pub fn is_lost(&self) -> bool {
        self.lost_in().is_some()
    }

    /// The incident that has made the node unclean.
    pub fn unclean_in(&self) -> Option<usize> {
        match self.presence {
            Presence::Lost(it) | Presence::ControllerDown(it) | Presence::CorosyncDown(it) => Some(it),
            _ => None,
        }
    }

    pub fn fencing(&self) -> Option<(usize, i64)> {
        self.fencing
    }

    /// Sets the pending fencing request, and returns the previous one.
    pub fn set_fencing(&mut self, fencing: Option<(usize, i64)>) -> Option<(usize, i64)> {
        std::mem::replace(&mut self.fencing, fencing)
    }

    pub fn set_mode(&mut self, mode: Option<State>, at_ms: i64) {
        self.mode = mode;
        self.enter(self.presence, at_ms);
    }

    pub fn enter(&mut self, presence: Presence, start_ms: i64) {
        self.presence = presence;
        let state = match presence {
            Presence::Unknown => State::Unknown,
            Presence::Online | Presence::ShuttingDown(_) => self.mode.unwrap_or(State::Online),
            Presence::ControllerDown(_) | Presence::CorosyncDown(_) | Presence::Lost(_) => State::Lost,
            Presence::Starting | Presence::Fenced(_) | Presence::Offline => State::Offline,
        };
        let incident = self.unclean_in().or(self.lost_in());
        self.lane.enter(Span { start_ms, state, nodes: Vec::new(), incident });
    }
}

#[derive(Debug, Default)]
pub(super) struct Nodes<'a>(BTreeMap<&'a str, Node<'a>>);

impl<'a> Nodes<'a> {
    pub fn get(&mut self, name: &'a str) -> &mut Node<'a> {
        self.0.entry(name).or_insert_with(|| Node { lane: Lane::new(name), ..Node::default() })
    }

    pub fn is_any_online(&self) -> bool {
        self.0.values().any(|node| node.presence == Presence::Online)
    }

    pub fn online(&self) -> Vec<&'a str> {
        self.0.iter().filter(|(_, node)| node.presence == Presence::Online).map(|(name, _)| *name).collect()
    }

    pub fn are_all_online(&self) -> bool {
        self.0.values().all(|node| matches!(node.presence, Presence::Online | Presence::Unknown))
    }

    pub fn finish(self) -> Vec<Lane<'a>> {
        self.0.into_values().map(|node| node.lane).filter(|lane| !lane.name.is_empty()).collect()
    }
}
