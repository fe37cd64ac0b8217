// SPDX-License-Identifier: GPL-2.0-or-later
//! Sends requests to the attribute manager.

use super::{Attribute, QUEUE_MAX};
use crate::core::context::AttrdClient;
use crate::core::liveness::{JoinPhase, Recorded};
use messages::attrd::{Body, ClearFailure, Message, Update};
use messages::core::{Level, Service};
use model::Interval;
use xml::Element;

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
