// SPDX-License-Identifier: GPL-2.0-or-later
//! Has the executor run alert agents.

use super::Alerts;
use crate::core::NodeId;
use crate::core::context::Alerter;
use crate::core::executor::target_rc;
use alerts::{Event, EventKind};
use messages::core::Level;
use messages::execd::{Command, OpResult, Request};
use messages::fencer::FenceNotice;

impl Alerter<'_> {
    /// Reports a node that has joined or left the membership.
    pub fn node(&mut self, node: &str, id: &NodeId, is_member: bool) {
        let id = if let NodeId::Cluster(number) = id { *number } else { 0 };
        self.send(&Event { node, kind: EventKind::Node { id, is_member } });
    }

    /// Reports the result of a fencing or unfencing.
    pub fn fencing(&mut self, notice: &FenceNotice) {
        self.send(&Event { node: &notice.target, kind: EventKind::Fencing(notice) });
    }

    /// Reports a result of the current executor.
    pub fn operation(&mut self, result: &OpResult) {
        let node = &self.executor.site.name.clone();
        self.send(&Event { node, kind: EventKind::Resource { result, target_rc: target_rc(result) } });
    }

    fn send(&mut self, event: &Event<'_>) {
        let Alerts { configured, local_time } = self.alerts;
        if configured.is_empty() || !self.executor.connected || !event.triggers_alerts() {
            return;
        }
        for alert in configured.of(event, self.io.now.wall, local_time, self.view.compat()) {
            let variable = |name: &str| alert.variables.get(name).cloned().unwrap_or_default();
            let (kind, recipient) = (variable("CRM_alert_kind"), variable("CRM_alert_recipient"));
            self.io.log(Level::Info, format!("Sending {kind} alert via {} to {recipient}", alert.id));
            let id = alert.id.clone();
            self.executor.send_alert(self.io, &Command::new(Request::Alert(alert)), id);
        }
    }
}
