// SPDX-License-Identifier: GPL-2.0-or-later
//! The connection to the CIB manager, and its pending calls.

use super::Attrd;
use super::handlers::CibWriter;
use super::write::Scope;
use messages::cib;
use messages::core::{Level, Output, Service};
use model::{Instant, Now};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// Timeout of a CIB call, which may have to wait for a DC election.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The purpose of a CIB call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The last call of a write of this attribute.
    Write(String),
    /// An earlier call of a write of this attribute.
    PartOfWrite(String),
    /// Erases this node's attributes.
    Erase(String),
    /// Reads the alert configuration.
    Alerts,
    /// Asks whether a user may read or change values.
    AclCheck,
}

#[derive(Debug)]
struct Call {
    purpose: Purpose,
    deadline: Instant,
}

/// The state of the CIB connection.
#[derive(Debug, Default)]
pub(super) struct CibLink {
    is_up: bool,
    last_call: i32,
    calls: BTreeMap<i32, Call>,
    /// Nodes to be erased as soon as there is a connection.
    pub unsent_erasures: Vec<String>,
}

impl CibLink {
    pub fn is_up(&self) -> bool {
        self.is_up
    }

    pub fn next_call(&mut self) -> i32 {
        self.last_call = self.last_call.checked_add(1).unwrap_or(1);
        self.last_call
    }

    /// Removes a pending call, and returns its purpose.
    pub fn take(&mut self, call: i32) -> Option<Purpose> {
        self.calls.remove(&call).map(|call| call.purpose)
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.calls.values().map(|call| call.deadline).min()
    }

    /// Whether this call is pending, and is the last one of a write of this attribute.
    pub fn is_writing(&self, call: i32, attribute: &str) -> bool {
        self.calls
            .get(&call)
            .is_some_and(|call| matches!(&call.purpose, Purpose::Write(name) if name == attribute))
    }

    pub fn check_invariants(&self) -> Result<(), String> {
        match self.calls.values().next() {
            Some(call) if !self.is_up => {
                Err(format!("{:?} is pending without a CIB connection", call.purpose))
            }
            _ => Ok(()),
        }
    }

    fn take_late(&mut self, now: Instant) -> Vec<(i32, Purpose)> {
        let late: Vec<i32> =
            self.calls.iter().filter(|(_, call)| call.deadline <= now).map(|(number, _)| *number).collect();
        late.into_iter().filter_map(|number| Some((number, self.take(number)?))).collect()
    }
}

impl CibWriter<'_> {
    /// Sends a command, and records it as pending under its call ID.
    pub(super) fn cib_call(&mut self, now: Now, call: i32, purpose: Purpose, message: Element) {
        self.cib.calls.insert(call, Call { purpose, deadline: now.instant + CALL_TIMEOUT });
        self.outbox.push(Output::Call { service: Service::Based, call, respond: false, message });
    }
}

impl Attrd {
    pub(super) fn cib_connected(&mut self, now: Now) {
        if self.view.config.stand_alone {
            return;
        }
        let call = self.cib.next_call();
        let register = cib::register("attrd", call);
        self.outbox.push(Output::Call { service: Service::Based, call, respond: true, message: register });
        let call = self.cib.next_call();
        let message = cib::subscribe(cib::DIFF_NOTIFY, true);
        self.outbox.push(Output::Call { service: Service::Based, call, respond: true, message });
        self.cib.is_up = true;
        self.outbox.log(Level::Info, "CIB connection active".into());
        self.cib_writer().read_alerts(now);
        if !self.view.is_started {
            return self.start_if_ready(now);
        }
        self.client_server().check_next(now);
        for node in std::mem::take(&mut self.cib.unsent_erasures) {
            // A node that has come back since has values again, which must stay.
            let has_values = self
                .attributes
                .values()
                .any(|attribute| !attribute.is_private && attribute.value(&node).is_some());
            if !has_values {
                self.cib_writer().erase(now, &node);
            }
        }
        if self.writership.is_writer() {
            // Writes that were in flight may have been lost.
            self.cib_writer().write_all(now, Scope::All, false);
        }
    }

    /// Handles the loss of the CIB connection. Pending work is repeated after the reconnect.
    pub(super) fn cib_lost(&mut self, now: Now) {
        if !std::mem::replace(&mut self.cib.is_up, false) {
            return;
        }
        self.voter().begin_cib_outage(now);
        if !self.view.is_shutting_down {
            self.outbox
                .log(Level::Warning, "Lost connection to the CIB manager, waiting to reconnect".into());
        }
        for (_, call) in std::mem::take(&mut self.cib.calls) {
            match call.purpose {
                Purpose::Erase(node) => self.cib.unsent_erasures.push(node),
                // Alerts are read again after the reconnect.
                Purpose::Alerts => {}
                Purpose::AclCheck => self.acl.cib_lost(),
                Purpose::Write(name) | Purpose::PartOfWrite(name) => {
                    if let Some(attribute) = self.attributes.get_mut(&name) {
                        attribute.write_call = None;
                        attribute.is_changed = true;
                    }
                }
            }
        }
    }

    pub(super) fn cib_timeouts(&mut self, now: Now) {
        for (call, purpose) in self.cib.take_late(now.instant) {
            self.cib_result(now, call, purpose, model::LegacyRc::ETIME, None);
        }
    }
}
