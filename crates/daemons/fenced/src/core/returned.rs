// SPDX-License-Identifier: GPL-2.0-or-later
//! Targets that rejoin while their fencing is pending, because the device reports late.
//!
//! Such a node may have started resources since the device acted. A new request must fence it again, and is not merged
//! into the earlier operation (rule F2).

use super::Fencer;
use model::Now;
use std::collections::BTreeSet;

impl Fencer {
    /// Marks the jobs and operations whose targets have just joined.
    pub(super) fn targets_returned(&mut self, before: &BTreeSet<String>, now: Now) {
        let new: Vec<String> = self.peers.difference(before).cloned().collect();
        if new.is_empty() {
            return;
        }
        let is_back = |target: &str| new.iter().any(|peer| peer.eq_ignore_ascii_case(target));
        let number = self.next_number();
        for job in self.jobs.values_mut().filter(|job| job.is_active()) {
            if job.target.as_deref().is_some_and(is_back) {
                job.returned = Some(number);
            }
        }
        let mut merged = Vec::new();
        for operation in self.operations.values_mut().filter(|operation| operation.state.is_pending()) {
            if is_back(&operation.target) {
                operation.has_returned = true;
                merged.append(&mut operation.duplicates);
            }
        }
        // Merged requests restart. They may date from after the rejoin, which this node may have seen late.
        for id in merged {
            if self.operations.get(&id).is_some_and(|operation| operation.is_owner) {
                self.broadcast_query(&id, now);
            }
        }
    }
}
