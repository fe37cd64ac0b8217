// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows operations and clean-ups, and writes results back for a shutdown.

use super::Record;
use crate::core::context::Operations;
use crate::core::daemons::Purpose;
use crate::core::executor::{Site, history};
use messages::core::Level;
use messages::execd::{Agent, OpResult};
use model::ExecStatus;
use model::status::{brings_up, may_run_after};
use xml::Element;

impl Operations<'_> {
    /// Notes the beginning or the result of an operation.
    pub(in crate::core::executor) fn track_activity(&mut self, agent: &Agent, op: &OpResult) {
        if !op.interval.is_zero() || !crate::core::executor::is_recordable(&op.action) {
            return;
        }
        let may_be_active = match op.status {
            ExecStatus::Pending if brings_up(&op.action) => true,
            ExecStatus::Pending | ExecStatus::Cancelled => return,
            // The source of a migration is stopped afterwards.
            _ => op.action == "migrate_to" || may_run_after(&op.action, op.interval, op.rc),
        };
        let is_queued = |next: &crate::core::executor::ActiveOp| {
            next.result.resource == op.resource && brings_up(&next.result.action)
        };
        if may_be_active {
            let record = self.executor.possibly_active.records.entry(op.resource.clone());
            let record =
                record.or_insert_with(|| Record { agent: agent.clone(), last: None, erased_at: None });
            record.agent.clone_from(agent);
            if op.status != ExecStatus::Pending {
                record.last = Some(op.clone());
            }
        } else if !self.executor.ops.iter().any(is_queued) {
            self.executor.possibly_active.records.remove(&op.resource);
        }
    }

    /// Drops the cached history of one resource, or of all. Returns the entries that have to stay in the CIB.
    pub(in crate::core::executor) fn erase_cached(&mut self, only: Option<&str>) -> Vec<Element> {
        match only {
            Some(id) => drop(self.executor.history.remove(id)),
            None => self.executor.history.clear(),
        }
        self.expire_marks();
        self.executor.possibly_active.erase(only, self.io.now);
        let kept = self.executor.possibly_active.entries(only);
        self.consider_release(only, &kept);
        kept
    }

    /// Adds the result of an operation that was pending during the clean-up.
    pub(in crate::core::executor) fn ended_unprobed(&mut self, agent: &Agent, result: &OpResult) {
        self.track_activity(agent, result);
        self.executor.possibly_active.erase(Some(&result.resource), self.io.now);
        self.restore_unprobed();
    }

    /// Writes the last results of the unprobed resources back, if this node is shutting down.
    pub fn restore_unprobed(&mut self) {
        if !self.view.shutting_down || !std::mem::take(&mut self.executor.possibly_active.is_erased) {
            return;
        }
        self.expire_marks();
        if !self.executor.site.is_remote() {
            self.restore_history_section();
        }
        for (id, record) in self.executor.possibly_active.records.clone() {
            let Record { agent, last: Some(last), erased_at: Some(_) } = record else { continue };
            let text = format!("{id} may still be active here: it has not been probed since its clean-up");
            self.io.log(Level::Warning, text);
            let call = self.record(&agent, &last, None);
            self.delay_shutdown_for(call);
            // The next join overwrites the CIB's history with the cache.
            self.remember(&agent, &last);
        }
    }

    /// A remote node may be out of reach for any time, so its marks do not expire.
    fn expire_marks(&mut self) {
        if !self.executor.site.is_remote() {
            self.executor.possibly_active.expire(self.io.now.instant);
        }
    }

    /// Writes the `<lrm>` that a refresh has deleted. Without it the history reads as lost, not as empty, and the node is fenced.
    fn restore_history_section(&mut self) {
        let Site { id, name } = &self.executor.site;
        let status =
            Element::new("status").with_child(history::with_entries(&id.to_string(), name, Vec::new()));
        let call =
            self.cib().modify("status", status, Purpose::History { operation: "the refresh".to_owned() });
        self.delay_shutdown_for(call);
    }

    fn delay_shutdown_for(&mut self, call: i32) {
        self.executor.possibly_active.restored_by = Some(call);
        self.cib.delay_shutdown_for(call);
    }

    /// Has the next shutdown request write the history back again, if this call was the last to do so. Returns whether it was.
    pub fn restore_again(&mut self, call: i32) -> bool {
        let is_own = self.executor.possibly_active.restored_by == Some(call);
        self.executor.possibly_active.is_erased |= is_own;
        is_own
    }
}
