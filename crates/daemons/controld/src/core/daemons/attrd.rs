// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests to the attribute manager. They are kept until it answers, and sent again to its successor.

use crate::core::context::AttrdClient;
use crate::core::dc::Absence;
use crate::core::liveness::{JoinPhase, Recorded};
use messages::attrd::{Body, ClearFailure, Message, Update};
use messages::core::{Level, Service};
use model::{Instant, Interval};
use std::collections::{BTreeMap, VecDeque};
use xml::Element;

/// Limits the unsent requests, and the unanswered ones.
const QUEUE_MAX: usize = 1000;

/// The state of the connection to the attribute manager.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct AttrdQueue {
    connected: bool,
    unsent: VecDeque<Body>,
    /// By call number.
    unanswered: BTreeMap<i32, Body>,
    pub absence: Absence,
}

impl AttrdQueue {
    pub fn disconnected(&mut self) {
        self.connected = false;
        let again = std::mem::take(&mut self.unanswered).into_values().rev();
        again.for_each(|body| self.unsent.push_front(body));
        self.unsent.truncate(QUEUE_MAX);
    }

    /// Starts the wait for the attribute manager if any request is open.
    pub fn await_if_needed(&mut self, now: Instant) {
        if !self.unsent.is_empty() || !self.unanswered.is_empty() {
            self.absence.begin(now);
        }
    }

    pub fn answered(&mut self, call: i32, now: Instant) {
        self.unanswered.remove(&call);
        self.absence.end();
        self.await_if_needed(now);
    }

    /// Drops the `shutdown` updates of a DC that resigns. The nodes repeat their requests to the next DC, and a late update would
    /// shut them down again after their return.
    pub fn drop_shutdown_requests(&mut self) {
        let is_shutdown = |update: &Update| update.name.as_deref() == Some("shutdown");
        let stays = |body: &Body| !matches!(body, Body::Update(updates) if updates.iter().any(is_shutdown));
        self.unsent.retain(stays);
        self.unanswered.retain(|_, body| stays(body));
    }
}

/// An update of a transient node attribute.
pub(in crate::core) struct Attribute(Update);

impl Attribute {
    pub fn set(node: &str, name: &str, value: &str) -> Attribute {
        Attribute(Update::set(name, value).on(node))
    }

    /// An attribute that is not written to the CIB.
    pub fn private(node: &str, name: &str, value: &str) -> Attribute {
        Attribute(Update { is_private: true, ..Update::set(name, value).on(node) })
    }

    pub fn unset(node: &str, name: &str) -> Attribute {
        Attribute(Update::unset(name).on(node))
    }
}

impl AttrdClient<'_> {
    /// Sends the queued requests to an attribute manager that has come up.
    pub fn connect(&mut self) {
        self.attrd.connected = true;
        for body in std::mem::take(&mut self.attrd.unsent) {
            self.send(body);
        }
    }

    /// Updates attributes in one request.
    pub fn set(&mut self, attributes: &[Attribute]) {
        let is_remote =
            |update: &Update| update.host.as_ref().is_some_and(|host| self.view.remote_nodes.is_known(host));
        let updates = attributes
            .iter()
            .map(|Attribute(update)| Update { is_remote: is_remote(update), ..update.clone() });
        self.request(Body::Update(updates.collect()));
    }

    pub fn query_local(&mut self, name: &str) {
        self.request(Body::Query {
            name: Some(name.to_owned()),
            host: Some(self.view.local_name().to_string()),
        });
    }

    /// Sets a node's `shutdown` attribute, which makes the scheduler stop its resources.
    pub fn request_shutdown(&mut self, node: &str) {
        self.set(&[Attribute::set(node, "shutdown", &self.io.now.wall.to_string())]);
    }

    /// Clears the request of an earlier controller on this node. The DC would order the new one to shut down, again and again.
    pub fn clear_stale_shutdown(&mut self) {
        self.set(&[Attribute::unset(&self.view.local_name(), "shutdown")]);
    }

    /// Restores the `shutdown` attribute of nodes that still wait for approval. It is lost if their attribute manager exits, and a
    /// node that is shutting down does not respawn that.
    pub fn renew_shutdown_requests(&mut self, status: &Element) {
        for peer in self.view.peers.iter() {
            let waits = peer.is_leaving() && peer.is_active() && peer.join() == JoinPhase::Confirmed;
            if waits && !Recorded::find(status, peer.id()).is_some_and(|recorded| recorded.requests_shutdown)
            {
                self.io.log(Level::Info, format!("Renewing the shutdown request of {}", peer.name()));
                self.request_shutdown(peer.name());
            }
        }
    }

    /// Removes all attributes of a node, but not the node.
    pub fn purge(&mut self, node: &str) {
        self.request(Body::PeerRemove { host: Some(node.to_owned()), host_id: None, reap: Some(false) });
    }

    /// Clears a resource's fail counts on a node: of one operation, or of all.
    pub fn clear_failures(&mut self, node: &str, resource: &str, operation: Option<(&str, Interval)>) {
        let interval = operation.map(|(_, interval)| interval).filter(|interval| !interval.is_zero());
        self.request(Body::ClearFailure(ClearFailure {
            resource: Some(resource.to_owned()),
            operation: operation.map(|(action, _)| action.to_owned()),
            interval: interval.map(|interval| interval.to_string()),
            host: Some(node.to_owned()),
            ..ClearFailure::default()
        }));
    }

    fn request(&mut self, body: Body) {
        if self.attrd.connected {
            self.send(body);
        } else if self.attrd.unsent.len() < QUEUE_MAX {
            self.attrd.unsent.push_back(body);
        }
        self.attrd.await_if_needed(self.io.now.instant);
    }

    fn send(&mut self, body: Body) {
        let call =
            self.io.call(Service::Attrd, true, Message::new("crmd", body.clone()).to_xml("attrd_update"));
        if self.attrd.unanswered.len() < QUEUE_MAX {
            self.attrd.unanswered.insert(call, body);
        }
    }
}

/// Returns the name of the attribute that counts an operation's failures.
pub(in crate::core) fn failcount_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("fail-count-{resource}#{operation}_{}", interval.as_ms())
}

/// Returns the name of the attribute that holds the time of an operation's last failure.
pub(in crate::core) fn lastfailure_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("last-failure-{resource}#{operation}_{}", interval.as_ms())
}
