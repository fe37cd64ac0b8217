// SPDX-License-Identifier: GPL-2.0-or-later
//! Alerts: who wants to hear of an event, and what alert agents are told.
//!
//! Decides: what the configuration (`<alerts>`) means, which of it an event concerns, the variables of each agent's
//! environment. Given: the configuration, the event, the moment. Leaves to others: what is an event (the controller and the
//! attribute manager), running agents (the executor). No I/O, no clock.

mod configured;
mod event;
mod local_time;
mod timestamp;

pub use event::{Event, What};
pub use local_time::LocalTime;

use configured::Recipient;
use messages::execd::Alert;
use model::{CompatLevel, LegacyRc, WallTime};
use xml::Element;

/// All that want to hear of something.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alerts {
    /// In the order in which they are told.
    recipients: Vec<Recipient>,
}

impl Alerts {
    /// From `<alerts>`, or an element that has it inside; with what is wrong in it. Sets may have rules, which hold or do not at
    /// that moment.
    pub fn read(found: Option<&Element>, now: WallTime, local: &LocalTime) -> (Alerts, Vec<String>) {
        let is_alerts = |element: &&Element| element.name() == "alerts";
        let alerts = found.and_then(|found| Some(found).filter(is_alerts).or_else(|| found.child("alerts")));
        let Some(alerts) = alerts else { return (Alerts::default(), Vec::new()) };
        let (mut recipients, issues) = configured::read(alerts, local.date_time(now));
        // The last in the configuration is told first. Agents are told the order by the executor, so it shows.
        recipients.reverse();
        (Alerts { recipients }, issues)
    }

    /// Takes in what a query of the CIB has brought, and gives what there is to warn of. Those known stay if it has failed.
    pub fn renew(
        &mut self,
        rc: LegacyRc,
        found: Option<&Element>,
        now: WallTime,
        local: &LocalTime,
    ) -> Vec<String> {
        // No such thing there: none are configured.
        if !rc.is_ok() && rc != LegacyRc::ENXIO {
            return vec![format!("Could not read alerts, going on with those known: {}", rc.text())];
        }
        let (alerts, issues) = Alerts::read(found.filter(|_| rc.is_ok()), now, local);
        *self = alerts;
        issues
    }

    /// Whether nobody wants to hear anything.
    pub fn is_empty(&self) -> bool {
        self.recipients.is_empty()
    }

    /// What the executor has to send because of an event.
    pub fn of(&self, event: &Event<'_>, now: WallTime, local: &LocalTime, compat: CompatLevel) -> Vec<Alert> {
        let wanting = self.recipients.iter().filter(|recipient| recipient.wants(&event.what));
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

/// Whether a change of the CIB at that path, with that content, may be one of alerts.
pub fn are_touched(path: &str, content: &Element) -> bool {
    path.starts_with("/cib/configuration/alerts")
        || matches!(path, "/cib" | "/cib/configuration")
            && content.descendants().any(|inner| inner.name() == "alerts")
}

#[cfg(test)]
mod tests;
