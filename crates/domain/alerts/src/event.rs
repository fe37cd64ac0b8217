// SPDX-License-Identifier: GPL-2.0-or-later
//! Alert events, and the `CRM_alert_*` variables that describe them.

use crate::configured::Recipient;
use crate::{LocalTime, timestamp};
use messages::execd::{OpResult, Parameters};
use messages::fencer::FenceNotice;
use model::{CompatLevel, ExecStatus, OcfCode, WallTime};

/// An event on a node that may trigger alerts.
#[derive(Clone, Copy, Debug)]
pub struct Event<'a> {
    /// The node's name.
    pub node: &'a str,
    pub kind: EventKind<'a>,
}

/// The type and details of an [`Event`].
#[derive(Clone, Copy, Debug)]
pub enum EventKind<'a> {
    /// The node joined or left the cluster.
    Node {
        /// The cluster-layer node ID; 0 if the node has none.
        id: u32,
        /// Whether it is a member of the cluster now.
        is_member: bool,
    },
    /// Fencing or unfencing of the node succeeded or failed.
    Fencing(&'a FenceNotice),
    /// A resource operation completed on the node.
    Resource {
        result: &'a OpResult,
        /// The expected exit code.
        target_rc: OcfCode,
    },
    /// A node attribute changed.
    Attribute {
        /// The cluster-layer node ID; 0 if the node has none.
        id: u32,
        name: &'a str,
        /// The new value; `None` if the attribute was deleted.
        value: Option<&'a str>,
    },
}

impl EventKind<'_> {
    const fn kind(&self) -> &'static str {
        match self {
            EventKind::Node { .. } => "node",
            EventKind::Fencing(_) => "fencing",
            EventKind::Resource { .. } => "resource",
            EventKind::Attribute { .. } => "attribute",
        }
    }
}

impl Event<'_> {
    /// Whether the event triggers alerts. Probes with the expected result do not.
    pub fn triggers_alerts(&self) -> bool {
        let EventKind::Resource { result, target_rc } = &self.kind else { return true };
        !(result.action == "monitor" && result.interval.is_zero() && result.rc == *target_rc)
    }

    pub(super) fn variables(
        &self,
        recipient: &Recipient,
        now: WallTime,
        local: &LocalTime,
        compat: CompatLevel,
    ) -> Parameters {
        let mut pairs = self.own(compat);
        let micros = now.nanos / 1000;
        pairs.push(("kind", self.kind.kind().to_owned()));
        pairs.push(("version", compat.release().to_owned()));
        pairs.push(("recipient", recipient.recipient.clone().unwrap_or_default()));
        let timestamp = timestamp::format(&recipient.timestamp_format, &local.date_time(now), micros);
        pairs.extend(timestamp.map(|text| ("timestamp", text)));
        pairs.push(("timestamp_epoch", now.secs.to_string()));
        pairs.push(("timestamp_usec", format!("{micros:06}")));
        let mut variables = Parameters::new();
        for (name, value) in pairs {
            if compat.has_legacy_alert_variables() {
                // For agents older than Pacemaker 1.1.15; Pacemaker 3 dropped these names.
                variables.insert(format!("CRM_notify_{name}"), value.clone());
            }
            variables.insert(format!("CRM_alert_{name}"), value);
        }
        variables.extend(recipient.variables.clone());
        variables
    }

    /// The variables specific to this event type.
    fn own(&self, compat: CompatLevel) -> Vec<(&'static str, String)> {
        let mut pairs = vec![("node", self.node.to_owned())];
        match &self.kind {
            EventKind::Node { id, is_member } => {
                pairs.push(("nodeid", id.to_string()));
                pairs.push(("desc", if *is_member { "member" } else { "lost" }.to_owned()));
            }
            EventKind::Fencing(notice) => {
                pairs.push(("task", "st_notify_fence".to_owned()));
                pairs.push(("desc", description(notice)));
                pairs.push(("rc", notice.result.legacy().value().to_string()));
            }
            EventKind::Resource { result, target_rc } => {
                let timed_out = result.status == ExecStatus::Timeout && result.exec_time_ms == 0;
                let exec_time_ms = if timed_out { result.timeout_ms } else { result.exec_time_ms };
                let desc = match result.status {
                    ExecStatus::Done => code_text(result.rc, compat),
                    status => status_text(status, compat),
                };
                pairs.push(("rsc", result.resource.clone()));
                pairs.push(("task", result.action.clone()));
                pairs.push(("interval", result.interval.as_ms().to_string()));
                pairs.push(("target_rc", target_rc.value().to_string()));
                pairs.push(("status", result.status.value().to_string()));
                pairs.push(("rc", result.rc.value().to_string()));
                pairs.push(("exec_time", exec_time_ms.to_string()));
                pairs.push(("desc", desc.to_owned()));
            }
            EventKind::Attribute { id, name, value } => {
                pairs.push(("nodeid", id.to_string()));
                pairs.push(("attribute_name", (*name).to_owned()));
                pairs.push(("attribute_value", value.unwrap_or_default().to_owned()));
            }
        }
        pairs
    }
}

/// The `CRM_alert_desc` of a fencing event.
fn description(notice: &FenceNotice) -> String {
    let FenceNotice { action, target, origin, remote_op, result, .. } = notice;
    let by = notice.delegate.as_deref().unwrap_or("the cluster");
    let client = notice.client_name.as_deref().unwrap_or("a client");
    let status = match result.status {
        ExecStatus::Done if result.is_ok() => "OK",
        ExecStatus::Done => ExecStatus::Error.as_str(),
        status => status.as_str(),
    };
    let reason = result.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!(
        "Operation {action} of {target} by {by} for {client}@{origin}: {status}{reason} (ref={remote_op})"
    )
}

/// The description of an agent's exit code, which differs between Pacemaker 2 and 3.
fn code_text(rc: OcfCode, compat: CompatLevel) -> &'static str {
    if compat.has_legacy_alert_variables() { rc.legacy_str() } else { rc.as_str() }
}

fn status_text(status: ExecStatus, compat: CompatLevel) -> &'static str {
    match status {
        ExecStatus::Timeout if compat.has_legacy_alert_variables() => "Timed Out",
        status => status.as_str(),
    }
}
