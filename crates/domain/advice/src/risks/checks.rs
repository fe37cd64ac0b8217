// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the checks that have never passed on a running resource. They cause no recovery, but its next start waits for them (rule T9).

use super::{Hazard, Risk, Subject};
use crate::lint::facts::{Facts, at};
use crate::names::listed;
use model::Role;
use model::check::{NEVER_PASSED_REASON, PASSED_REASON};
use model::status::base_name;
use node_state::OpRecord;
use node_state::history::{doubt, entries};
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;
use xml::Element;

/// A check that is known to have passed on none of the nodes that run it.
pub(crate) struct Unproven {
    /// One of the instances.
    pub id: ResourceId,
    pub nodes: Vec<NodeId>,
    /// Otherwise, no monitor runs beside which it could be tried.
    pub has_failed: bool,
}

impl Unproven {
    pub fn all(cluster: &Cluster) -> Vec<Unproven> {
        let checked = checked(cluster);
        if checked.is_empty() {
            return Vec::new();
        }
        let mut histories = BTreeMap::<_, Vec<&Element>>::new();
        for state in node_state::all(&cluster.cib) {
            let Some(node) = state.attr("uname").and_then(|name| cluster.node_named(name)) else { continue };
            for entry in entries(state) {
                let name = base_name(entry.id().unwrap_or_default());
                if checked.contains_key(name) {
                    histories.entry((name, node)).or_default().push(entry);
                }
            }
        }
        let judge = |(name, (id, nodes)): (&str, (ResourceId, Vec<NodeId>))| {
            let of_node = |node: &NodeId| histories.get(&(name, *node)).into_iter().flatten().copied();
            let has_failed = nodes.iter().all(|node| of_node(node).any(has_never_passed));
            let is_untried = !has_monitor(cluster, id) && !nodes.iter().flat_map(of_node).any(has_passed);
            (has_failed || is_untried).then_some(Unproven { id, nodes, has_failed })
        };
        checked.into_iter().filter_map(judge).collect()
    }

    pub fn name<'c>(&self, cluster: &'c Cluster) -> &'c str {
        base_name(&cluster.resource(self.id).id)
    }

    /// A clause that names the resource.
    pub fn describe(&self, cluster: &Cluster) -> String {
        let name = self.name(cluster);
        match self.has_failed {
            true => {
                let nodes = listed(self.nodes.iter().map(|&node| &*cluster.node(node).name));
                format!("the check of {name} has never passed on {nodes}")
            }
            false => format!("the check of {name} has never been tried"),
        }
    }
}

/// Returns the active primitives whose checks are in effect, each with an instance and all their nodes.
pub(crate) fn checked(cluster: &Cluster) -> BTreeMap<&str, (ResourceId, Vec<NodeId>)> {
    let mut all = BTreeMap::new();
    for (id, resource) in (0..).map(ResourceId::new).zip(&cluster.resources) {
        let serves = resource.state.role == Role::Promoted || !cluster.is_promotable(id);
        if serves && !resource.state.active_on.is_empty() && cluster.supervision_of(id).check.is_some() {
            let (_, nodes) = all.entry(base_name(&resource.id)).or_insert((id, Vec::new()));
            nodes.extend(&resource.state.active_on);
        }
    }
    all
}

fn has_never_passed(entry: &Element) -> bool {
    doubt(entry).is_some_and(|reason| reason.starts_with(NEVER_PASSED_REASON))
}

fn has_passed(entry: &Element) -> bool {
    OpRecord::all(entry).any(|op| op.0.attr("exit-reason") == Some(PASSED_REASON))
}

fn has_monitor(cluster: &Cluster, id: ResourceId) -> bool {
    let operations = cluster.resource(id).xml.child("operations");
    let mut all = operations.into_iter().flat_map(|it| it.elements_named("op"));
    // A reference stands for operations elsewhere.
    operations.is_some_and(|it| it.attr("id-ref").is_some())
        || all
            .any(|op| op.attr("name") == Some("monitor") && crate::lint::rules::operations::interval(op) > 0)
}

pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let cluster = &*facts.cluster;
    for check in Unproven::all(cluster) {
        let risk = if check.has_failed { Risk::CheckNeverPassed } else { Risk::CheckUntried };
        let root = Subject::Resource(cluster.resource(cluster.root_of(check.id)).id.to_string());
        let place = at(&cluster.resource(check.id).xml, check.describe(cluster));
        found.push(risk.at(root, place.about(check.name(cluster))));
    }
}
