// SPDX-License-Identifier: GPL-2.0-or-later
//! The abort that lets queued remote connections start (rule T10).
//!
//! Each connection that comes up aborts the transition. If that cancelled those that wait for a job slot, a hundred remote nodes
//! would need dozens of scheduler runs.

use super::step::{self, StepState};
use super::{Next, Walk};
use crate::Action;
use model::{Instant, Score};
use std::collections::BTreeSet;

/// The synapses that may fire although the transition is aborted.
#[derive(Clone, Debug)]
pub(super) struct Spared {
    pub synapses: BTreeSet<usize>,
    pub until: Instant,
}

impl Walk {
    /// Like [`Walk::abort`] with infinite priority, but the probes and starts of connections can fire until the given time, if they
    /// wait only for a limit or for such probes. A repetition does not extend that, and any other abort ends it.
    pub fn abort_sparing_connections(&mut self, until: Instant, reason: &str) -> bool {
        let spared = if self.is_aborted() { self.spared.take() } else { self.queued_connections(until) };
        let is_new = self.abort(Score::INFINITY.value(), Next::Restart, reason);
        for &at in spared.iter().flat_map(|spared| &spared.synapses) {
            if self.steps[at].state == StepState::Waiting && self.steps[at].inputs_left.is_empty() {
                self.due.insert(at);
            }
        }
        self.spared = spared;
        is_new
    }

    /// Whether nothing but monitors and the starts of connections is left, so that no service waits for the next plan. Cancelled and
    /// held actions count as left.
    pub fn only_connects(&self) -> bool {
        let is_routine = |action: &Action| {
            action.identity.operation == "monitor" || step::is_connection_action(action, "start")
        };
        let mut synapses = self.steps.iter().zip(&self.graph.synapses);
        synapses.all(|(step, synapse)| {
            step.state == StepState::Confirmed || synapse.actions.iter().all(is_routine)
        })
    }

    /// Cancels the spared synapses that have not fired.
    pub fn stop_sparing(&mut self) {
        if self.spared.is_some() {
            self.raise_abort_priority(self.abort_priority);
        }
    }

    fn queued_connections(&self, until: Instant) -> Option<Spared> {
        let is_probe =
            |action: &Action| step::is_connection_action(action, "monitor") && action.identity.is_probe();
        let connects = |action| is_probe(action) || step::is_connection_action(action, "start");
        let is_queued = |&at: &usize| {
            self.steps[at].state == StepState::Waiting
                && self.graph.synapses[at].actions.iter().all(connects)
                && self.steps[at].inputs_left.iter().all(|&id| self.action(id).is_some_and(is_probe))
        };
        let synapses = BTreeSet::from_iter((0..self.steps.len()).filter(is_queued));
        (!synapses.is_empty()).then_some(Spared { synapses, until })
    }
}
