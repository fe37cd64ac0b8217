// SPDX-License-Identifier: GPL-2.0-or-later
//! The fail counts that the DC has sent to the attribute manager, and that its CIB does not show yet (rule T1).
//!
//! A transition that is planned without them is aborted by their arrival. If it fences a remote node, the next one puts the
//! resources back on that node, and they wait for a connection that may never start.

use super::record::in_path;
use crate::core::timer::FAIL_COUNT_TIMEOUT;
use model::Instant;
use std::collections::BTreeSet;
use xml::Element;

#[derive(Debug, Default)]
pub(in crate::core) struct PendingFailCounts {
    /// Node IDs and attribute names.
    pending: BTreeSet<(String, String)>,
    /// The end of the wait. Further failures do not extend it.
    deadline: Option<Instant>,
}

impl PendingFailCounts {
    pub fn expect(&mut self, node_id: &str, name: &str, now: Instant) {
        self.pending.insert((node_id.to_owned(), name.to_owned()));
        self.deadline.get_or_insert(now + FAIL_COUNT_TIMEOUT);
    }

    /// Stops waiting for the counts that a CIB diff writes.
    pub fn confirm(&mut self, diff: &Element) {
        self.pending.retain(|(node_id, name)| {
            !diff.elements_named("change").any(|change| writes_attribute(change, node_id, name))
        });
        self.deadline = self.deadline.filter(|_| !self.pending.is_empty());
    }

    /// Returns the time until which the scheduler waits; `None` if it does not.
    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// Gives up on the counts that have not arrived.
    pub fn expire(&mut self) {
        *self = PendingFailCounts::default();
    }
}

fn writes_attribute(change: &Element, node_id: &str, name: &str) -> bool {
    change.attr("path").and_then(|path| in_path(path, node_state::TAG)).is_some_and(|id| id == node_id)
        && change.descendants().any(|pair| pair.name() == "nvpair" && pair.attr("name") == Some(name))
}
