// SPDX-License-Identifier: GPL-2.0-or-later
//! Alerts. Every controller reports all node and fencing events, and its own node's operations. The crate `alerts` decides which
//! agents get an event, and with which variables; the local executor runs them.

use crate::core::context::Alerter;
use crate::core::daemons::CibReply;
use crate::core::executor::target_rc;
use crate::core::{Io, NodeId};
use alerts::{Event, EventKind, LocalTime};
use messages::core::Level;
use messages::execd::{Command, OpResult, Request};
use messages::fencer::FenceNotice;

/// The CIB's `<alerts>`, and the time zone of their timestamps.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Alerts {
    configured: alerts::Alerts,
    local_time: LocalTime,
}

impl Alerts {
    pub fn set_local_time(&mut self, local_time: LocalTime) {
        self.local_time = local_time;
    }

    /// Applies the reply to a query of `<alerts>`.
    pub fn read(&mut self, io: &mut Io, reply: &CibReply) {
        for issue in self.configured.reload(reply.rc, reply.data.as_ref(), io.now.wall, &self.local_time) {
            io.log(Level::Warning, issue);
        }
    }
}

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
