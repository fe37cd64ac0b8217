// SPDX-License-Identifier: GPL-2.0-or-later
//! The queries and inputs that let several transitions run side by side (rule T7).

use super::step::{Progress, StepState};
use super::{ActionId, Usage, Walk};
use crate::Action;
use model::Instant;
use std::collections::BTreeMap;

impl Walk {
    /// Skips the graph's held actions and their dependents. A simulation has no earlier transitions, and runs them all.
    #[must_use]
    pub fn without_held(mut self) -> Walk {
        for id in self.graph.options.held.clone().unwrap_or_default() {
            if let Some(&(at, _)) = self.places.get(&id) {
                self.abandon(at);
            }
        }
        self
    }

    /// Whether an abort has cancelled the synapses of ordinary priority.
    pub fn is_aborted(&self) -> bool {
        self.abort_priority > 0
    }

    /// Returns when the last action that needs a result was initiated; `None` if none is in flight.
    pub fn waiting_since(&self) -> Option<Instant> {
        (self.pending > 0).then_some(self.last_initiated)
    }

    /// Returns the number of confirmed actions, failed ones included.
    pub fn confirmed_count(&self) -> usize {
        self.confirmed
    }

    /// Whether a synapse has all its inputs and has not fired. After [`Walk::poll`], only a limit can be the cause.
    pub fn is_throttled(&self) -> bool {
        self.due.find(0, |&at| !self.is_cancelled(at)).is_some()
    }

    /// Sets the work of the other transitions.
    pub fn share_limits(&mut self, others: Usage) {
        self.loads.others = others;
    }

    /// Returns the actions that are in flight, or will be initiated if those succeed.
    pub fn unfinished(&self) -> Vec<&Action> {
        let fired = self.steps.iter().enumerate().filter(|(_, step)| step.state == StepState::Fired);
        let due = self.due.iter().filter(|&at| !self.is_cancelled(at));
        let mut open: Vec<usize> = fired.map(|(at, _)| at).chain(due).collect();
        let mut inputs_reached = BTreeMap::<usize, usize>::new();
        let mut found = Vec::new();
        while let Some(at) = open.pop() {
            let actions = self.graph.synapses[at].actions.iter().zip(&self.steps[at].actions);
            for (action, _) in actions.filter(|(_, progress)| **progress != Progress::Confirmed) {
                found.push(action);
                for dependent in self.waiting_for(action.identity.id) {
                    let reached = inputs_reached.entry(dependent).or_default();
                    *reached += 1;
                    if *reached == self.steps[dependent].inputs_left.len() {
                        open.push(dependent);
                    }
                }
            }
        }
        found
    }

    /// Iterates over the synapses that still wait for an action, and are not cancelled.
    fn waiting_for(&self, id: ActionId) -> impl Iterator<Item = usize> {
        let dependents = self.dependents.get(&id).into_iter().flatten().copied();
        dependents.filter(move |&at| {
            let step = &self.steps[at];
            step.state == StepState::Waiting && step.inputs_left.contains(&id) && !self.is_cancelled(at)
        })
    }
}
