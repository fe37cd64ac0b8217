// SPDX-License-Identifier: GPL-2.0-or-later
//! Publishes the second copies of units that an executor has noticed, and ends one when the DC asks for that (rule T21).
//!
//! Neither is part of the history. The scheduler would take the resource for active twice, and restart the real copy too.

use crate::core::context::Operations;
use crate::core::daemons::Attribute;
use messages::core::Level;
use messages::execd::OpResult;
use model::unit::SECOND_COPIES_ATTRIBUTE;
use model::{ExecStatus, OcfCode};
use std::collections::BTreeSet;

impl Operations<'_> {
    /// Handles an executor's report.
    pub fn second_copies_changed(&mut self, units: &BTreeSet<String>) {
        let resources = self.watch_policies.resources_of(units);
        for id in resources.difference(&self.executor.second_copies) {
            let text =
                format!("{id} has started on {}, where the cluster does not run it", self.executor.site.name);
            self.io.log(Level::Warning, text);
        }
        if resources != self.executor.second_copies {
            self.executor.second_copies = resources;
            self.publish_second_copies();
        }
    }

    fn publish_second_copies(&mut self) {
        let node = &self.executor.site.name;
        let list = Vec::from_iter(self.executor.second_copies.iter().cloned()).join(" ");
        let attribute = match list.is_empty() {
            true => Attribute::unset(node, SECOND_COPIES_ATTRIBUTE),
            false => Attribute::set(node, SECOND_COPIES_ATTRIBUTE, &list),
        };
        self.attrd().set(&[attribute]);
    }

    /// Whether the DC is right about a copy. An earlier controller may have left the attribute, which is corrected then.
    pub(super) fn confirms_second_copy(&mut self, id: &str) -> bool {
        let is_reported = self.executor.second_copies.contains(id);
        if !is_reported {
            self.publish_second_copies();
        }
        is_reported && !self.executor.history.get(id).is_some_and(|known| known.is_active())
    }

    /// A failure gets no node fenced, since Pacemaker would not even have noticed the copy. The DC asks again.
    pub(super) fn second_copy_ended(&mut self, result: &OpResult) {
        let subject = format!("the second copy of {} on {}", result.resource, self.executor.site.name);
        if (result.status, result.rc) == (ExecStatus::Done, OcfCode::OK) {
            self.io.log(Level::Notice, format!("Stopped {subject}"));
        } else {
            let reason = result.exit_reason.clone().unwrap_or_else(|| result.status.to_string());
            self.io.log(Level::Warning, format!("Did not stop {subject}: {reason}"));
        }
    }
}
