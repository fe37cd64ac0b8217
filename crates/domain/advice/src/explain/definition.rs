// SPDX-License-Identifier: GPL-2.0-or-later
//! Infers from operation digests which parameter has changed since a resource was started.
//!
//! The history holds no values, only digests of all parameters and of those that force a restart. A new parameter is
//! found by omitting each in turn; a changed value can only be narrowed down to a set of candidates.

use super::View;
use node_state::OpRecord;
use scheduler::{Digests, NodeId, Parameters, ResourceId};
use xml::{Element, Escaping, digest_v1_sorted};

/// Maximum number of candidate parameters worth listing.
const NAMES_MAX: usize = 6;

impl View<'_> {
    /// Describes the changed parameter; `None` if the digests do not narrow it down.
    pub(super) fn changed_definition(&self, id: ResourceId) -> Option<String> {
        let active_on = &self.cluster.resource(id).state.active_on;
        active_on.iter().find_map(|&node| self.changed_on(id, node))
    }

    fn changed_on(&self, id: ResourceId, node: NodeId) -> Option<String> {
        let resource = self.cluster.resource(id);
        let history_id = resource.history_id.as_deref().unwrap_or(&resource.id);
        let node_id = &*self.cluster.node(node).id;
        let status = self.cluster.cib.child("status")?;
        let history = status.child_with_id(node_state::TAG, node_id)?.descend(&["lrm", "lrm_resources"])?;
        let history = history.child_with_id("lrm_resource", history_id)?;
        history.elements_named("lrm_rsc_op").find_map(|operation| {
            let recorded = operation.attr("op-digest")?;
            let task = OpRecord(operation).action().filter(|task| matches!(*task, "start" | "monitor"))?;
            let interval_ms = OpRecord(operation).interval().as_ms();
            let key = (task, interval_ms);
            let now = self.cluster.digests(id, node, key, Some(operation), &Parameters::new());
            (now.all.hash != recorded).then(|| describe_change(&now, recorded, operation))?
        })
    }
}

fn describe_change(now: &Digests, recorded: &str, operation: &Element) -> Option<String> {
    let all = names(&now.all.parameters);
    let is_new = |name: &&String| {
        let mut without = now.all.parameters.clone();
        without.remove_attr(name);
        digest_v1_sorted(&without, Escaping::Modern) == recorded
    };
    if let Some(name) = all.iter().find(is_new) {
        return Some(format!("its parameter {name} was not set when it was started"));
    }
    let candidates = match &now.restart {
        Some(restart) if operation.attr("op-restart-digest") == Some(&restart.hash) => {
            let fixed = names(&restart.parameters);
            all.into_iter().filter(|name| !fixed.contains(name)).collect()
        }
        Some(restart) => names(&restart.parameters),
        None => all,
    };
    match &*candidates {
        [only] => Some(format!("its parameter {only} changed since it was started")),
        [] => None,
        several if several.len() > NAMES_MAX => None,
        several => Some(format!("a parameter changed since it was started ({})", several.join(" or "))),
    }
}

fn names(parameters: &Element) -> Vec<String> {
    let names = parameters.attributes().iter().map(|attribute| attribute.name().as_str().to_owned());
    names.filter(|name| !model::is_meta(name)).collect()
}
