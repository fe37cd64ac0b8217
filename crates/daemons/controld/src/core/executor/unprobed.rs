// SPDX-License-Identifier: GPL-2.0-or-later
//! Resources that were cleaned up here and have not been probed since (rule L2).
//!
//! A node that has requested shutdown is judged by its history alone. If it left between a clean-up and the probe with the
//! resource active, in maintenance mode or because its controller failed, the resource would be started elsewhere as well. So the
//! node restores the history before it requests shutdown, and after every later clean-up.

use super::Site;
use super::history::ResourceHistory;
use crate::core::context::Operations;
use crate::core::daemons::Purpose;
use messages::core::Level;
use messages::execd::{Agent, OpResult};
use model::{ExecStatus, Instant};
use std::time::Duration;
use xml::Element;

/// A resource that the DC has not probed within this time is no longer configured, or not to be probed.
const REPROBE_TIMEOUT: Duration = Duration::from_secs(600);

/// The history of a resource before its clean-up.
#[derive(Clone, Debug)]
pub(super) struct Unprobed {
    since: Instant,
    history: ResourceHistory,
}

impl Operations<'_> {
    /// Moves a resource's history aside.
    pub(super) fn set_aside(&mut self, id: &str) {
        if let Some(history) = self.executor.history.remove(id) {
            let unprobed = Unprobed { since: self.io.now.instant, history };
            self.executor.unprobed.insert(id.to_owned(), unprobed);
        }
    }

    /// Adds the result of an operation that was pending during the clean-up.
    pub(super) fn ended_unprobed(&mut self, agent: &Agent, result: &OpResult) {
        self.track_activity(agent, result);
        let since = self.io.now.instant;
        let unprobed = self.executor.unprobed.entry(result.resource.clone());
        let unprobed =
            unprobed.or_insert_with(|| Unprobed { since, history: ResourceHistory::new(agent.clone()) });
        unprobed.history.record(result);
        self.restore_unprobed();
    }

    /// Drops the old history once there is a new result.
    pub(super) fn probed_again(&mut self, result: &OpResult) {
        if result.status != ExecStatus::Cancelled {
            self.executor.unprobed.remove(&result.resource);
        }
    }

    /// Restores the history of resources that may be active, if this node is shutting down.
    pub fn restore_unprobed(&mut self) {
        if !self.view.shutting_down {
            return;
        }
        let now = self.io.now.instant;
        let mut unprobed = std::mem::take(&mut self.executor.unprobed);
        unprobed.retain(|_, unprobed| now.since(unprobed.since) < REPROBE_TIMEOUT);
        if !unprobed.is_empty() && !self.executor.site.is_remote() {
            self.restore_history_section();
        }
        for (id, Unprobed { history, .. }) in unprobed {
            let Some(latest) = history.latest_if_active() else { continue };
            let text = format!("{id} may still be active here: it has not been probed since its clean-up");
            self.io.log(Level::Warning, text);
            let call = self.record(&history.agent, latest, None);
            self.cib.delay_shutdown_for(call);
            // The next join overwrites the CIB's history with the cache.
            self.remember(&history.agent, latest);
        }
    }

    /// Writes the `<lrm>` that a refresh has deleted. Without it the history reads as lost, not as empty, and the node is fenced.
    fn restore_history_section(&mut self) {
        let Site { id, name } = &self.executor.site;
        let lrm = Element::new("lrm").with_attr("id", id).with_child(Element::new("lrm_resources"));
        let state =
            Element::new("node_state").with_attr("id", id).with_attr("uname", &**name).with_child(lrm);
        let purpose = Purpose::History { operation: "the refresh".to_owned() };
        let call = self.cib().modify("status", Element::new("status").with_child(state), purpose);
        self.cib.delay_shutdown_for(call);
    }
}
