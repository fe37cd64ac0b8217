// SPDX-License-Identifier: GPL-2.0-or-later
//! Maintains the attribute that says why a remote node's watchdog may not fire.
//!
//! Each change rewrites the attribute for all nodes. Without watchdog fencing every node has a problem, which
//! the scheduler ignores, so those of nodes that connect together are written together.

use crate::core::context::RemoteWatchdogs;
use crate::core::daemons::Attribute;
use model::{Instant, NodeName};
use scheduler::WATCHDOG_PROBLEM;
use std::collections::BTreeMap;
use std::time::Duration;

/// The least time between two batches.
const BATCH_INTERVAL: Duration = Duration::from_secs(1);

/// The problems that have not been written yet.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct ProblemBatch {
    problems: BTreeMap<NodeName, &'static str>,
    not_before: Instant,
}

impl ProblemBatch {
    pub fn deadline(&self) -> Option<Instant> {
        (!self.problems.is_empty()).then_some(self.not_before)
    }

    pub(super) fn remove(&mut self, node: &str) {
        self.problems.remove(&node.into());
    }
}

impl RemoteWatchdogs<'_> {
    pub(super) fn publish_problem(&mut self, node: &str, problem: Option<&'static str>) {
        let batch = &mut self.remotes.watchdog_problems;
        let Some(problem) = problem else {
            batch.remove(node);
            return self.attrd().set(&[Attribute::unset(node, WATCHDOG_PROBLEM)]);
        };
        batch.problems.insert(node.into(), problem);
        self.write_due_problems();
    }

    pub fn write_due_problems(&mut self) {
        let batch = &mut self.remotes.watchdog_problems;
        let is_urgent = self.view.options.watchdog_timeout.is_some();
        if batch.deadline().is_none_or(|at| !is_urgent && at > self.io.now.instant) {
            return;
        }
        batch.not_before = self.io.now.instant + BATCH_INTERVAL;
        let problems = std::mem::take(&mut batch.problems).into_iter();
        let attributes = problems.map(|(node, problem)| Attribute::set(&node, WATCHDOG_PROBLEM, problem));
        self.attrd().set(&Vec::from_iter(attributes));
    }
}
