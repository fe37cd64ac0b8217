// SPDX-License-Identifier: GPL-2.0-or-later
//! The surroundings of the feature `services`: the backend, the service network and the gateway, and what agents and watches see
//! of them.

use super::{Due, Machines, Signal};
use checker::Event;
use checker::sample::{ADDRESS, CLIENT, PING_ATTRIBUTE};
use execd::core::Run;
use model::{Flaw, Instant, OcfCode, Role, flaw};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

#[derive(Debug, Default)]
pub struct Surroundings {
    pub without_gateway: BTreeSet<String>,
    pub best_replica: Option<String>,
    backend_back_at: Instant,
    /// The time from a client's start to its crash, while the backend is away.
    client_life: Duration,
    carrier_back_at: Instant,
    /// By node, for the blips that an event has made a monitor see.
    link_back_at: BTreeMap<String, Instant>,
}

impl Surroundings {
    pub(super) fn is_sound(&self, now: Instant) -> bool {
        self.without_gateway.is_empty()
            && self.best_replica.is_none()
            && self.backend_back_at.max(self.carrier_back_at) <= now
    }
}

impl Machines {
    /// Crashes the clients, and again `life` after each of their starts, until the backend is back.
    pub fn lose_backend(&mut self, away: Duration, life: Duration) {
        (self.surroundings.backend_back_at, self.surroundings.client_life) = (self.now + away, life);
        self.instances_of(CLIENT).iter().for_each(|(node, id)| self.crashed(self.now, node, id));
    }

    /// Takes the service network's link down: on one node, or else its carrier on all.
    pub fn blip(&mut self, only: Option<&str>, lasts: Duration) {
        if only.is_none() {
            self.surroundings.carrier_back_at = self.now + lasts;
        }
        // The model of `triggers::address`, for which a link that goes down is no event.
        if flaw::has(Flaw::LinkDownIsEvent) && self.has_watches {
            self.surroundings.link_back_at.extend(only.map(|node| (node.to_owned(), self.now + lasts)));
            let addresses = self
                .instances_of(ADDRESS)
                .into_iter()
                .filter(|(node, _)| only.is_none_or(|only| only == node));
            self.signals.extend(addresses.map(|(node, resource)| Signal::Gone { node, resource }));
        }
    }

    /// Returns the exit code of an address's agent during a blip. Like IPaddr2, it overlooks an address on an interface that is down.
    pub(super) fn result_in_blip(&self, node: &str, resource: &str, action: &str) -> Option<OcfCode> {
        let is_down = self.surroundings.link_back_at.get(node).is_some_and(|back_at| self.now < *back_at);
        let has_no_carrier = self.now < self.surroundings.carrier_back_at;
        match action {
            _ if !resource.starts_with(ADDRESS) => None,
            "monitor" if is_down => Some(OcfCode::NOT_RUNNING),
            "stop" if is_down => Some(OcfCode::OK),
            "start" if is_down || has_no_carrier => Some(OcfCode::UNKNOWN_ERROR),
            "monitor" if has_no_carrier && self.role_on(resource, node).is_some() => {
                Some(OcfCode::UNKNOWN_ERROR)
            }
            _ => None,
        }
    }

    /// Schedules what follows from an action that ends at `end`: a client's crash, or an attribute's update.
    pub(super) fn follow_up(&mut self, end: Instant, node: &str, run: &Run) {
        let crash_at = end + self.surroundings.client_life;
        if run.action == "start"
            && run.resource.starts_with(CLIENT)
            && crash_at < self.surroundings.backend_back_at
        {
            self.later(crash_at, Due::Crash { node: node.to_owned(), resource: run.resource.clone() });
        }
        if let Some(name) = run.parameters.get("sets").filter(|_| run.action != "notify").cloned() {
            self.later(end, Due::Attribute { node: node.to_owned(), resource: run.resource.clone(), name });
        }
    }

    /// Sets the attribute of a resource's agent, or deletes it if the resource does not run.
    pub(super) fn update_attribute(&mut self, at: Instant, node: String, resource: &str, name: String) {
        let value = self.role_on(resource, &node).map(|role| match role {
            _ if name == PING_ATTRIBUTE => u32::from(!self.surroundings.without_gateway.contains(&node)),
            _ if self.surroundings.best_replica.as_ref() == Some(&node) => 1000,
            Role::Promoted => 10,
            _ => 5,
        });
        if self.attributes.insert((node.clone(), name.clone()), value).flatten() != value {
            let (node, name, value) = (node.clone(), name.clone(), value.map(|value| value.to_string()));
            self.trace(at, Event::Attribute { node, name, value });
        }
        self.signals.push(Signal::Attribute { node, name, value });
    }

    /// Returns the node and the ID of each active instance whose ID has this prefix.
    fn instances_of(&self, prefix: &str) -> Vec<(String, String)> {
        let matching = self.running.iter().filter(|(id, _)| id.starts_with(prefix));
        matching.flat_map(|(id, nodes)| nodes.keys().map(|node| (node.clone(), id.clone()))).collect()
    }
}
