// SPDX-License-Identifier: GPL-2.0-or-later
//! Results that arrive while this node's history is on its way to the DC (rule J2).
//!
//! The DC overwrites the CIB's history with the one it was sent. Results recorded in between would be lost, and a failed monitor
//! does not report again. So the node records them a second time once its history is written.

use super::Executor;
use crate::core::context::Operations;
use messages::execd::OpResult;
use model::ExecStatus;
use xml::Element;

impl Executor {
    /// Notes that the history was sent. If this node is the DC, no result can come in between.
    pub fn history_sent(&mut self, to_another: bool) {
        self.since_history = to_another.then(Vec::new);
    }
}

impl Operations<'_> {
    /// Keeps a result that is being recorded or erased.
    pub(super) fn note_since_history(&mut self, result: &OpResult) {
        let Some(since) = &mut self.executor.since_history else { return };
        // One-shot operations share one entry, and each recurring operation has its own.
        since.retain(|known| {
            known.resource != result.resource
                || known.interval != result.interval
                || (!result.interval.is_zero() && known.action != result.action)
        });
        since.push(result.clone());
    }

    /// Records the kept results again if this diff is another node's write of this node's history.
    pub fn watch_own_history(&mut self, notification: &Element, diff: &Element) {
        let elsewhere = notification.attr("src").is_none_or(|node| !self.view.is_local(node));
        // Without transactions, the deletion comes first and the new history follows.
        let half_done = notification.attr("cib_op") == Some("cib_delete");
        if self.executor.since_history.is_none() || !elsewhere || half_done {
            return;
        }
        let own = format!("/cib/status/node_state[@id='{}']", self.executor.site.id);
        let touches = |change: &Element| change.attr("path").is_some_and(|path| path.starts_with(&own));
        if diff.elements_named("change").any(touches) {
            self.reassert_results();
        }
    }

    /// Records the kept results again. By now the history is in the CIB, or never will be.
    pub(super) fn reassert_results(&mut self) {
        for result in self.executor.since_history.take().into_iter().flatten() {
            if result.status == ExecStatus::Cancelled {
                self.erase_operation(&result);
            } else if let Some(agent) = self.executor.registered.get(&result.resource).cloned() {
                // A join keeps shutdown locks, so there is none to restore.
                self.record(&agent, &result, None);
            }
        }
    }
}
