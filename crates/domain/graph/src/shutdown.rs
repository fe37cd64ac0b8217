// SPDX-License-Identifier: GPL-2.0-or-later
//! Orders a node's shutdown after its probes.
//!
//! The scheduler orders a shutdown only after the node's stops. A node that is shutting down runs no probes,
//! so a resource that one would have found could stay active and also be started elsewhere.

use crate::{Input, TransitionGraph};
use std::sync::Arc;

impl TransitionGraph {
    /// Makes every shutdown wait for the probes on its node.
    pub fn order_probes_before_shutdown(&mut self) {
        let actions = self.synapses.iter().flat_map(|synapse| &synapse.actions);
        let probes: Vec<Arc<Input>> =
            actions.map(|action| &action.identity).filter(|action| action.is_probe()).cloned().collect();
        for synapse in &mut self.synapses {
            let Some(leaver) =
                synapse.actions.iter().find(|action| action.identity.operation == "do_shutdown")
            else {
                continue;
            };
            let node = &leaver.identity.node;
            synapse.inputs.extend(probes.iter().filter(|probe| probe.node == *node).cloned());
        }
    }
}
