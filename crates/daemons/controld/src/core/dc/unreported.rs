// SPDX-License-Identifier: GPL-2.0-or-later
//! The `post` notifications that aborted transitions still owe (rule T12).

use graph::walk::{ActionId, Walk};
use graph::{ActionKind, InstanceChange, Report};
use std::collections::BTreeSet;

/// The changes that the notifications of one transition have to report, each with the action that ends its round.
#[derive(Debug)]
pub(super) struct Reports(Vec<(ActionId, Report)>);

impl Reports {
    pub fn of(walk: &Walk) -> Reports {
        let actions = walk.graph().synapses.iter().flat_map(|synapse| &synapse.actions);
        let ends = actions
            .filter(|it| it.identity.kind == ActionKind::Pseudo && it.identity.operation == "notified");
        Reports(
            ends.flat_map(|end| Report::read_all(end).into_iter().map(|report| (end.identity.id, report)))
                .collect(),
        )
    }

    /// Removes and returns the changes that have taken place, and whose round can no longer end.
    fn take_lost(&mut self, walk: &Walk) -> Vec<InstanceChange> {
        self.0.retain(|(end, _)| !walk.is_confirmed(*end));
        if self.0.is_empty() {
            return Vec::new();
        }
        let unfinished = if walk.ending().is_none() { walk.unfinished() } else { Vec::new() };
        let unfinished = BTreeSet::from_iter(unfinished.iter().map(|action| action.identity.id));
        let is_lost = |(end, report): &mut (ActionId, Report)| {
            !unfinished.contains(end) && report.action.is_none_or(|id| walk.has_run(id))
        };
        self.0.extract_if(.., is_lost).map(|(_, report)| report.change).collect()
    }
}

#[derive(Debug, Default)]
pub(super) struct Unreported {
    due: BTreeSet<InstanceChange>,
    /// Those in the last scheduler input.
    listed: BTreeSet<InstanceChange>,
}

impl Unreported {
    pub fn collect(&mut self, reports: &mut Reports, walk: &Walk) {
        self.due.extend(reports.take_lost(walk));
    }

    /// Returns the changes for a scheduler input.
    pub fn list(&mut self) -> &BTreeSet<InstanceChange> {
        self.listed.clone_from(&self.due);
        &self.listed
    }

    /// Leaves the listed changes to the transition that was planned for them.
    pub fn hand_over(&mut self) {
        self.due = &self.due - &std::mem::take(&mut self.listed);
    }
}
