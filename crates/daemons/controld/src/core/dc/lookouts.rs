// SPDX-License-Identifier: GPL-2.0-or-later
//! Repeats the probes of parked nodes, so that a service which is started there at boot or by hand is noticed (rule P2). The
//! request to end a second copy of a unit is such a probe with a mark (rule T21).
//!
//! They are part of no transition: one of them is known to fail, and may hang, which must not delay a recovery.

use super::transitions::Transition;
use crate::core::context::Dispatcher;
use graph::{Action, TransitionGraph};
use model::{Instant, OcfCode};
use scheduler::LOOKOUT_META;
use std::collections::BTreeSet;
use std::time::Duration;

/// The pause between two batches, which is the usual interval of a monitor.
const INTERVAL: Duration = Duration::from_secs(10);

/// The probes of one batch. They bypass the nodes' action limits.
const BATCH_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Lookouts {
    /// Those of the latest plan.
    probes: Vec<Action>,
    /// The place of the next probe to send.
    next: usize,
    /// `None` while there is no probe.
    due: Option<Instant>,
}

impl Lookouts {
    /// Moves the probes out of a new graph, and has nothing wait for them there.
    pub fn take_from(&mut self, graph: &mut TransitionGraph, now: Instant) {
        let taken = graph.synapses.extract_if(.., |synapse| {
            synapse
                .actions
                .iter()
                .any(|action| action.identity.is_probe() && action.meta(LOOKOUT_META).is_some())
        });
        self.probes = taken.flat_map(|synapse| synapse.actions).collect();
        let ids = BTreeSet::from_iter(self.probes.iter().map(|probe| probe.identity.id));
        for synapse in graph.synapses.iter_mut().filter(|_| !ids.is_empty()) {
            synapse.inputs.retain(|input| !ids.contains(&input.id));
        }
        self.due = (!self.probes.is_empty()).then(|| self.due.unwrap_or(now));
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.due
    }

    /// Returns the batch that is due, if any.
    pub fn take_due(&mut self, now: Instant) -> Vec<Action> {
        if self.due.is_none_or(|due| now < due) {
            return Vec::new();
        }
        self.due = Some(now + INTERVAL);
        if self.next >= self.probes.len() {
            self.next = 0;
        }
        let batch = Vec::from_iter(self.probes.iter().skip(self.next).take(BATCH_MAX).cloned());
        self.next += batch.len();
        batch
    }
}

/// Requests a probe of the latest plan. A result that is recorded matches no action, and so aborts the transition.
pub(super) fn send(cx: &mut Dispatcher<'_>, latest: &Transition, probe: &Action) {
    let Some(node) = &probe.identity.node else { return };
    let router = probe.identity.router_node.as_deref().unwrap_or(&node.name);
    if !cx.view.peers.is_active(router) {
        return;
    }
    let mut payload = probe.to_xml();
    payload.set_attr("transition-key", latest.key(probe.identity.id, OcfCode::NOT_RUNNING));
    // A controller that does not know the task must not record a failure, for which its node would be fenced.
    payload.set_attr("operation", "");
    let request = cx.io.request(LOOKOUT_META, "lrmd", "tengine").to_host(router).with_payload(payload);
    if cx.view.is_local(router) {
        cx.operations().invoke(&request);
    } else {
        cx.io.send(&request, "send_lookout");
    }
}
