// SPDX-License-Identifier: GPL-2.0-or-later
//! Who is told of nodes, fencing and operations: alert agents, which this node's executor runs.
//!
//! Every controller tells of all nodes and of all fencing, as it sees them, and of its own node's operations. Given: the CIB's
//! `<alerts>`. Leaves to others: what they mean and what agents are told (`alerts`).

use super::Controld;
use super::cib_calls::{CibReply, Purpose};
use super::context::Context;
use super::history::target_rc;
use super::node_id::NodeId;
use alerts::{Event, LocalTime, What};
use messages::core::Level;
use messages::execd::{Command, OpResult, Request};
use messages::fencer::FenceNotice;

/// Who wants to hear what, and what time it is where they are.
#[derive(Clone, Debug, Default)]
pub(super) struct Alerts {
    configured: alerts::Alerts,
    local_time: LocalTime,
}

impl Controld {
    /// The same, in a place whose clocks are set so: alerts have the time as people there read it.
    #[must_use]
    pub fn with_local_time(mut self, local_time: LocalTime) -> Controld {
        self.cx.alerts.local_time = local_time;
        self
    }
}

impl Context {
    /// Asks for what is configured.
    pub fn read_alerts(&mut self) {
        self.cib_query_xpath("/cib/configuration/alerts", Purpose::Alerts);
    }

    pub fn alerts_read(&mut self, reply: &CibReply) {
        let Alerts { configured, local_time } = &mut self.alerts;
        for issue in configured.renew(reply.rc, reply.data.as_ref(), self.now.wall, local_time) {
            self.log(Level::Warning, issue);
        }
    }

    /// A node has come or gone.
    pub fn alert_node(&mut self, node: &str, id: &NodeId, is_member: bool) {
        let id = if let NodeId::Cluster(number) = id { *number } else { 0 };
        self.alert(&Event { node, what: What::Node { id, is_member } });
    }

    /// A node was fenced or unfenced, or could not be.
    pub fn alert_fencing(&mut self, notice: &FenceNotice) {
        self.alert(&Event { node: &notice.target, what: What::Fencing(notice) });
    }

    /// An operation has ended on a node that this controller speaks for.
    pub fn alert_operation(&mut self, node: &str, result: &OpResult) {
        self.alert(&Event { node, what: What::Resource { result, target_rc: target_rc(result) } });
    }

    fn alert(&mut self, event: &Event<'_>) {
        if self.alerts.configured.is_empty() || !self.executor.connected || !event.is_news() {
            return;
        }
        let (compat, local_time) = (self.config.compat.level(), &self.alerts.local_time);
        for alert in self.alerts.configured.of(event, self.now.wall, local_time, compat) {
            let told = |name: &str| alert.variables.get(name).cloned().unwrap_or_default();
            let (kind, recipient) = (told("CRM_alert_kind"), told("CRM_alert_recipient"));
            self.log(Level::Info, format!("Sending {kind} alert via {} to {recipient}", alert.id));
            let id = alert.id.clone();
            self.executor_send_alert(Command::new(Request::Alert(alert)), id);
        }
    }
}
