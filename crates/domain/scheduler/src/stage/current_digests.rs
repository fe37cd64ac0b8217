// SPDX-License-Identifier: GPL-2.0-or-later
//! Rewrites a history as if every operation had been run with the definition that is configured now.
//!
//! For tools that see only a part of the configuration, and so cannot compare digests.

use crate::notation::number;
use crate::{Cluster, NodeId, ResourceId};
use xml::Element;

impl Cluster {
    /// Returns `cib`, from which this cluster was unpacked, with digests that show no change of any definition.
    pub fn with_current_digests(mut self, mut cib: Element) -> Element {
        let owners = self.history_owners();
        for state in cib.child_mut("status").into_iter().flat_map(Element::elements_mut) {
            let Some(node) = state.attr("uname").and_then(|name| self.node_named(name)) else { continue };
            for set in state.child_mut("transient_attributes").into_iter().flat_map(Element::elements_mut) {
                // Without it, no fence device counts as changed since the node was unfenced.
                set.remove_elements(|pair| pair.attr("name") == Some("#digests-all"));
            }
            let list = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources"));
            for entry in list.into_iter().flat_map(Element::elements_mut) {
                let Some(owners) = entry.id().and_then(|id| owners.get(id)) else { continue };
                let active = owners.iter().find(|&&id| self.state(id).active_on.contains(&node));
                let Some(&resource) = active.or(owners.first()) else { continue };
                entry
                    .elements_mut()
                    .for_each(|operation| self.set_current_digests(resource, node, operation));
            }
        }
        cib
    }

    fn set_current_digests(&mut self, resource: ResourceId, node: NodeId, operation: &mut Element) {
        if operation.attr("op-digest").is_none() {
            return;
        }
        let task = operation.attr("operation").unwrap_or_default();
        let interval = number(operation, "interval").and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
        let has_restart_digest = operation.attr("op-restart-digest").is_some();
        let definition = self.define(resource, node, (task, interval), operation, has_restart_digest);
        operation.set_attr("op-digest", definition.all);
        operation.set_attr_opt("op-restart-digest", definition.restart);
    }
}
