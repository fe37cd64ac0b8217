// SPDX-License-Identifier: GPL-2.0-or-later
//! What is asked of the attribute manager: fail counts, shutdown requests, the forgetting of nodes.

use super::context::Context;
use super::handover::Missed;
use super::peers::{JoinPhase, Peer};
use messages::attrd::{Body, ClearFailure, Message, Update};
use messages::core::{Level, Service};
use model::{Instant, Interval};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use xml::Element;

/// How much is kept for an attribute manager that is away, or has not answered.
const QUEUE_LIMIT: usize = 1000;

/// What a controller sets for its node when it joins.
pub(super) const FEATURE_SET: &str = "#feature-set";

/// The connection to the attribute manager.
#[derive(Clone, Debug, Default)]
pub(super) struct Attributes {
    connected: bool,
    /// What it is to be told when it is back.
    unsent: VecDeque<Body>,
    /// What it was told, by the number of the call, and has not answered yet. One that dies before that knows nothing of it.
    unanswered: BTreeMap<i32, Body>,
    /// There is something to tell it.
    pub missed: Missed,
}

impl Attributes {
    pub fn disconnected(&mut self) {
        self.connected = false;
        let again = std::mem::take(&mut self.unanswered).into_values().rev();
        again.for_each(|body| self.unsent.push_front(body));
        self.unsent.truncate(QUEUE_LIMIT);
    }

    /// It has to answer soon, if there is anything to tell it.
    pub fn want(&mut self, now: Instant) {
        if !self.unsent.is_empty() || !self.unanswered.is_empty() {
            self.missed.want(now);
        }
    }

    pub fn answered(&mut self, call: i32, now: Instant) {
        self.unanswered.remove(&call);
        self.missed.is_back();
        self.want(now);
    }

    /// Who asks for leave asks the next DC again, and must not be told to leave once more when it is back.
    pub fn leave_to_others(&mut self) {
        let is_leave = |update: &Update| update.name.as_deref() == Some("shutdown");
        let stays = |body: &Body| !matches!(body, Body::Update(updates) if updates.iter().any(is_leave));
        self.unsent.retain(stays);
        self.unanswered.retain(|_, body| stays(body));
    }
}

/// An attribute of a node, and its new value.
pub(super) struct Attribute(Update);

impl Attribute {
    pub fn set(node: &str, name: &str, value: &str) -> Attribute {
        Attribute(Update::set(name, value).on(node))
    }

    /// Removes one.
    pub fn unset(node: &str, name: &str) -> Attribute {
        Attribute(Update::unset(name).on(node))
    }

    /// Removes one of a remote node.
    pub fn unset_remote(node: &str, name: &str) -> Attribute {
        let Attribute(update) = Attribute::unset(node, name);
        Attribute(Update { is_remote: true, ..update })
    }
}

impl Context {
    /// Changes attributes, all at once.
    pub fn set_attributes(&mut self, attributes: &[Attribute]) {
        let is_remote = |update: &Update| {
            update.is_remote || update.host.as_ref().is_some_and(|host| self.remotes.nodes.is_known(host))
        };
        let updates = attributes.iter().map(|Attribute(update)| update);
        let updates =
            updates.map(|update| Update { is_remote: is_remote(update), ..update.clone() }).collect();
        self.attrd_call(Body::Update(updates));
    }

    /// A node wants to leave: the scheduler is to find out how.
    pub fn note_leave(&mut self, node: &str) {
        let now = self.now.wall.to_string();
        self.set_attributes(&[Attribute::set(node, "shutdown", &now)]);
    }

    /// The attribute manager may have outlived a controller that asked for leave. This one has not: it would be told to go, and
    /// end with an error each time.
    pub fn withdraw_old_leave(&mut self) {
        self.set_attributes(&[Attribute::unset(&self.local_name(), "shutdown")]);
    }

    /// A node's attributes go when its attribute manager does, which a node that is about to leave does not start again. It still
    /// waits.
    pub fn renew_leaves(&mut self, status: &Element) {
        let has_leave = |id: &str| {
            let state = status.child_with_id("node_state", id);
            state.is_some_and(|state| attribute(state, "shutdown").is_some_and(model::requests_shutdown))
        };
        let waits = |peer: &&Peer| peer.farewell && peer.is_active() && peer.join == JoinPhase::Confirmed;
        let forgotten = self.peers.iter().filter(waits).filter(|peer| !has_leave(&peer.id.to_string()));
        let forgotten: Vec<_> = forgotten.map(|peer| Arc::clone(&peer.name)).collect();
        for name in forgotten {
            self.log(Level::Info, format!("Renewing the shutdown request of {name}"));
            self.note_leave(&name);
        }
    }

    /// Forgets a node's attributes (not the node).
    pub fn purge_attributes(&mut self, node: &str) {
        let body = Body::PeerRemove { host: Some(node.to_owned()), host_id: None, reap: Some(false) };
        self.attrd_call(body);
    }

    /// Forgets a resource's failures on a node: of one operation, or all.
    pub fn clear_failures(&mut self, node: &str, resource: &str, operation: Option<(&str, Interval)>) {
        let interval = operation.map(|(_, interval)| interval).filter(|interval| !interval.is_zero());
        self.attrd_call(Body::ClearFailure(ClearFailure {
            resource: Some(resource.to_owned()),
            operation: operation.map(|(action, _)| action.to_owned()),
            interval: interval.map(|interval| interval.to_string()),
            host: Some(node.to_owned()),
            ..ClearFailure::default()
        }));
    }

    fn attrd_call(&mut self, body: Body) {
        if self.attributes.connected {
            self.tell_attrd(body);
        } else if self.attributes.unsent.len() < QUEUE_LIMIT {
            self.attributes.unsent.push_back(body);
        }
        self.attributes.want(self.now.instant);
    }

    fn tell_attrd(&mut self, body: Body) {
        let message = Message::new("crmd", body.clone()).to_xml("attrd_update");
        let call = self.call(Service::Attrd, true, message);
        if self.attributes.unanswered.len() < QUEUE_LIMIT {
            self.attributes.unanswered.insert(call, body);
        }
    }

    /// The attribute manager is (back) there: tells it what it has missed.
    pub fn attrd_connect(&mut self) {
        self.attributes.connected = true;
        for body in std::mem::take(&mut self.attributes.unsent) {
            self.tell_attrd(body);
        }
    }
}

/// Whether a node's entry in the status has this attribute.
pub(super) fn has_attribute(state: &Element, name: &str) -> bool {
    attribute(state, name).is_some()
}

fn attribute<'a>(state: &'a Element, name: &str) -> Option<&'a str> {
    let mut pairs = state.child("transient_attributes")?.descendants();
    pairs.find(|pair| pair.attr("name") == Some(name))?.attr("value")
}

/// The name of the attribute that counts an operation's failures.
pub(super) fn failcount_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("fail-count-{resource}#{operation}_{}", interval.as_ms())
}

/// The name of the attribute that says when an operation failed last.
pub(super) fn lastfailure_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("last-failure-{resource}#{operation}_{}", interval.as_ms())
}
