// SPDX-License-Identifier: GPL-2.0-or-later
//! The transient attributes, tickets and quorum, as a trace shows them.
//!
//! A change is known to have reached the DC only if the cluster was stable around it. Otherwise its subject is unknown.

use crate::Event;
use crate::activity::Activity;
use crate::configuration::{Value, pairs};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

#[derive(Debug, Default)]
pub(crate) struct Settings {
    /// By node and name, each with the time of its change.
    attributes: BTreeMap<(String, String), (Option<String>, Duration)>,
    /// The tickets that have been granted, with the time of their revocation if that is certain.
    tickets: BTreeMap<String, Option<Duration>>,
    /// Since when each controller has known that it lacks quorum; `None` while it believes to have it.
    outvoted: BTreeMap<String, Option<Duration>>,
    /// The last time at which a controller that was out of contact believed to have quorum.
    outdated_at: Duration,
    /// An attribute that is not listed is undefined.
    is_complete: bool,
}

impl Settings {
    /// Reads the `<status>` of a cluster at rest.
    pub fn read(status: &Element) -> Settings {
        let mut this = Settings { is_complete: true, ..Settings::default() };
        for state in status.elements_named("node_state") {
            let node = state.attr("uname").unwrap_or_default();
            let all = state.child("transient_attributes").into_iter();
            for (name, value) in all.flat_map(|it| pairs(it, "instance_attributes")) {
                this.attributes.insert((node.into(), name.into()), (Some(value.into()), Duration::ZERO));
            }
        }
        let tickets = status.child("tickets").into_iter().flat_map(Element::elements);
        let granted = tickets.filter(|it| it.attr("granted") == Some("true")).filter_map(Element::id);
        this.tickets = granted.map(|id| (id.to_owned(), None)).collect();
        this
    }

    /// `activity` does not have the event yet.
    pub fn apply(&mut self, at: Duration, event: &Event, activity: &Activity) {
        if self.has_outdated_controller(activity) {
            self.outdated_at = at;
        }
        match event {
            Event::Attribute { node, name, value } if activity.is_stable() => {
                self.attributes.insert((node.clone(), name.clone()), (value.clone(), at));
            }
            Event::Ticket { name, is_granted: true } => _ = self.tickets.insert(name.clone(), None),
            Event::Ticket { name, .. } if activity.is_stable() => {
                self.tickets.entry(name.clone()).and_modify(|revoked_at| _ = revoked_at.get_or_insert(at));
            }
            Event::Quorum { node, is_quorate } => {
                let since = self.outvoted.entry(node.clone()).or_default();
                *since = (!is_quorate).then_some(since.unwrap_or(at));
            }
            Event::On { node } | Event::Off { node, .. } | Event::Contact { node, .. } => {
                self.attributes.clear();
                for revoked_at in self.tickets.values_mut() {
                    revoked_at.take_if(|revoked_at| at < *revoked_at + activity.latency);
                }
                if !matches!(event, Event::Contact { .. }) {
                    self.outvoted.remove(node);
                }
            }
            _ => {}
        }
    }

    fn has_outdated_controller(&self, activity: &Activity) -> bool {
        self.outvoted.iter().any(|(node, since)| since.is_none() && !activity.is_sound(node))
    }

    /// Returns a transient attribute, if it has not changed after `time`.
    pub fn attribute(&self, node: &str, name: &str, time: Duration) -> Value<'_> {
        match self.attributes.get(&(node.to_owned(), name.to_owned())) {
            Some((value, since)) if *since <= time => value.as_deref().map_or(Value::Undefined, Value::Is),
            None if self.is_complete && !name.starts_with('#') => Value::Undefined,
            _ => Value::Unknown,
        }
    }

    /// Whether the cluster has lacked a ticket ever since `time`.
    pub fn lacks_ticket(&self, name: &str, time: Duration) -> bool {
        self.tickets.get(name).is_none_or(|revoked_at| revoked_at.is_some_and(|at| at <= time))
    }

    /// Whether a node, and every other that may be its DC, has known since `time` that it lacks quorum.
    pub fn lacks_quorum(&self, node: &str, time: Duration, activity: &Activity) -> bool {
        let since = self.outvoted.get(node).copied().flatten();
        since.is_some_and(|since| since.max(self.outdated_at) <= time)
            && !self.has_outdated_controller(activity)
    }
}
