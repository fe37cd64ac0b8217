// SPDX-License-Identifier: GPL-2.0-or-later
//! Attribute alerts, configured in the CIB's `<alerts>`, built by the `alerts` crate and run by the executor.
//!
//! As in Pacemaker, the writer sends them, for all values of each attribute that it writes.

use super::cib::Purpose;
use super::handlers::{Alerter, CibWriter};
use alerts::{Alerts, Event, EventKind, LocalTime};
use messages::cib::{Command, option};
use messages::core::{Level, Output, Service};
use messages::execd;
use model::{LegacyRc, Now};
use xml::Element;

/// The alert configuration, and the connection to the executor.
#[derive(Debug, Default)]
pub(super) struct AlertLink {
    pub local_time: LocalTime,
    configured: Alerts,
    executor_is_up: bool,
    last_call: i32,
}

impl Alerter<'_> {
    pub(super) fn executor_up(&mut self) {
        self.alerts.executor_is_up = true;
        let register = execd::Request::Register {
            client_name: execd::ATTRIBUTE_MANAGER.to_owned(),
            protocol_version: execd::PROTOCOL_VERSION.to_owned(),
            is_ipc_provider: false,
        };
        self.executor_call(register);
    }

    pub(super) fn executor_down(&mut self) {
        self.alerts.executor_is_up = false;
    }

    fn executor_call(&mut self, request: execd::Request) {
        self.alerts.last_call = self.alerts.last_call.checked_add(1).unwrap_or(1);
        let (call, message) = (self.alerts.last_call, execd::Command::new(request).to_xml());
        self.outbox.push(Output::Call { service: Service::Execd, call, respond: true, message });
    }

    /// Logs an executor reply if it is an error.
    pub(super) fn executor_answered(&mut self, message: &Element) {
        if let Ok(reply) = execd::Reply::from_xml(message)
            && reply.rc < 0
        {
            let text = format!("The executor refuses to send alerts: {}", LegacyRc::new(reply.rc).text());
            self.outbox.log(Level::Error, text);
        }
    }

    pub(super) fn alerts_read(&mut self, now: Now, rc: LegacyRc, found: Option<&Element>) {
        let AlertLink { configured, local_time, .. } = &mut self.alerts;
        for issue in configured.reload(rc, found, now.wall, local_time) {
            self.outbox.log(Level::Warning, issue);
        }
    }

    /// Sends the alerts for an attribute that has been written.
    pub(super) fn send_alerts(&mut self, now: Now, name: &str) {
        if self.alerts.configured.is_empty() || !self.alerts.executor_is_up {
            return;
        }
        let Some(attribute) = self.attributes.get(name) else { return };
        let mut alerts = Vec::new();
        for value in attribute.values.values() {
            // A value without a node ID was not written.
            let Some(id) = self.view.ids.of_value(value) else { continue };
            let id = id.parse().ok().filter(|_| !value.is_remote).unwrap_or(0);
            let kind = EventKind::Attribute { id, name, value: value.current.as_deref() };
            let event = Event { node: &value.node, kind };
            let (local_time, compat) = (&self.alerts.local_time, self.view.config.compat.level());
            alerts.extend(self.alerts.configured.of(&event, now.wall, local_time, compat));
        }
        for alert in alerts {
            let recipient = alert.variables.get("CRM_alert_recipient").map_or("", String::as_str);
            self.outbox.log(Level::Info, format!("Sending attribute alert via {} to {recipient}", alert.id));
            self.executor_call(execd::Request::Alert(alert));
        }
    }
}

impl CibWriter<'_> {
    /// Queries the alert configuration.
    pub(super) fn read_alerts(&mut self, now: Now) {
        let call = self.cib.next_call();
        let query = Command::new("cib_query", call, option::XPATH).section("/cib/configuration/alerts");
        self.cib_call(now, call, Purpose::Alerts, query.to_xml());
    }
}
