// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests to the attribute manager. They are kept until it answers, and sent again to its successor.

mod client;

use crate::core::dc::Absence;
use messages::attrd::{Body, Update};
use model::{Instant, Interval};
use std::collections::{BTreeMap, VecDeque};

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

/// Returns the name of the attribute that counts an operation's failures.
pub(in crate::core) fn failcount_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("fail-count-{resource}#{operation}_{}", interval.as_ms())
}

/// Returns the name of the attribute that holds the time of an operation's last failure.
pub(in crate::core) fn lastfailure_name(resource: &str, operation: &str, interval: Interval) -> String {
    format!("last-failure-{resource}#{operation}_{}", interval.as_ms())
}
