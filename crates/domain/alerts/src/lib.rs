// SPDX-License-Identifier: GPL-2.0-or-later
//! Alerts: parses `<alerts>`, selects the recipients of an event, and builds each agent's environment.
//!
//! The controller and the attribute manager raise the events, and the executor runs the agents. This crate does no
//! I/O and reads no clock.

mod configured;
mod event;
mod timestamp;

pub use event::{Event, EventKind};
pub use rules::LocalTime;

use configured::Recipient;
use messages::execd::Alert;
use model::{CompatLevel, LegacyRc, WallTime};
use xml::Element;

/// The configured alerts and their recipients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alerts {
    /// In notification order.
    recipients: Vec<Recipient>,
}

impl Alerts {
    /// Parses `<alerts>` or its parent element, evaluating rules at `now`. Also returns warnings about invalid
    /// entries.
    pub fn read(found: Option<&Element>, now: WallTime, local: &LocalTime) -> (Alerts, Vec<String>) {
        let is_alerts = |element: &&Element| element.name() == "alerts";
        let alerts = found.and_then(|found| Some(found).filter(is_alerts).or_else(|| found.child("alerts")));
        let Some(alerts) = alerts else { return (Alerts::default(), Vec::new()) };
        let (mut recipients, issues) = configured::read(alerts, local.date_time(now));
        // The last configured recipient is notified first. Agents can see the order, because the executor numbers
        // alerts.
        recipients.reverse();
        (Alerts { recipients }, issues)
    }

    /// Reloads the alerts from the result of a CIB query, and returns warnings. A failed query keeps the current
    /// alerts.
    pub fn reload(
        &mut self,
        rc: LegacyRc,
        found: Option<&Element>,
        now: WallTime,
        local: &LocalTime,
    ) -> Vec<String> {
        // ENXIO means that no alerts are configured.
        if !rc.is_ok() && rc != LegacyRc::ENXIO {
            return vec![format!("Could not read alerts, keeping the previous configuration: {}", rc.text())];
        }
        let (alerts, issues) = Alerts::read(found.filter(|_| rc.is_ok()), now, local);
        *self = alerts;
        issues
    }

    /// Whether no alert is enabled.
    pub fn is_empty(&self) -> bool {
        self.recipients.is_empty()
    }

    /// Returns the executor requests for an event, one for each matching recipient.
    pub fn of(&self, event: &Event<'_>, now: WallTime, local: &LocalTime, compat: CompatLevel) -> Vec<Alert> {
        let wanting = self.recipients.iter().filter(|recipient| recipient.wants(&event.kind));
        let mut alerts = Vec::new();
        for recipient in wanting {
            let variables = event.variables(recipient, now, local, compat);
            alerts.push(Alert {
                id: recipient.id.clone(),
                path: recipient.path.clone(),
                timeout_ms: recipient.timeout_ms,
                variables,
            });
        }
        alerts
    }
}

/// Whether a CIB change with this path and content may affect alerts.
pub fn affects_alerts(path: &str, content: &Element) -> bool {
    path.starts_with("/cib/configuration/alerts")
        || matches!(path, "/cib" | "/cib/configuration")
            && content.descendants().any(|inner| inner.name() == "alerts")
}

#[cfg(test)]
mod tests;
