// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for settings that remove a premise of the protection against double runs (`docs/internals/premises.md`).

use crate::lint::facts::{Facts, at, name};
use crate::lint::{Found, Rule, Severity};
use model::options::{cluster as option, meta};
use model::{Role, Score};
use scheduler::{Cluster, Discovery, NodeId, ResourceId};
use std::collections::BTreeMap;
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL130",
        name: "probes-off",
        severity: Severity::Danger,
        consequence: "a resource that is active on the node goes unnoticed after a restart of the cluster, and is started a second time",
        remedy: "remove the setting, or turn probes off only on nodes that a score of -INFINITY bans the resource from",
        check: probes_off,
    },
    Rule {
        id: "SL131",
        name: "recovered-without-fencing",
        severity: Severity::Warning,
        consequence: "the resource is started or promoted elsewhere while a lost node may still be running it",
        remedy: "remove the meta-attribute requires, unless two copies of the resource do no harm",
        check: without_fencing,
    },
];

fn probes_off(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let cluster = &facts.cluster;
    if !cluster.options.startup_probes {
        let pair = facts.property(option::ENABLE_STARTUP_PROBES.name());
        return found.extend(pair.map(|pair| at(pair, "no resource is probed on any node")));
    }
    found.extend(cluster.nodes.iter().filter(|node| node.state.discovery_disabled).map(|node| Found {
        element: "node".to_owned(),
        id: Some(node.name.to_string()),
        text: format!("no resource is probed on {}", node.name),
    }));
    for location in cluster.locations.iter().filter(|location| location.discovery == Discovery::Never) {
        let Some(constraint) = location.constraint.as_ref().and_then(|id| facts.by_id.get(&**id)) else {
            continue;
        };
        let resource = cluster.resource(location.resource);
        // The fencer's registration is all that runs of a fence device.
        if resource.state.fence_device {
            continue;
        }
        let allowed = location.nodes.iter().filter(|(node, _)| may_run(cluster, location.resource, *node));
        let nodes = Vec::from_iter(allowed.map(|(node, _)| &*cluster.node(*node).name)).join(", ");
        if !nodes.is_empty() {
            found
                .push(at(constraint, format!("{} may run on {nodes}, but is not probed there", resource.id)));
        }
    }
}

/// Whether the location constraints of a resource, and of those that contain it, allow it on the node.
fn may_run(cluster: &Cluster, resource: ResourceId, node: NodeId) -> bool {
    let holders = Vec::from_iter(std::iter::successors(Some(resource), |id| cluster.resource(*id).parent));
    let locations =
        cluster.locations.iter().filter(|it| holders.contains(&it.resource) && it.role != Role::Promoted);
    let scores = locations.flat_map(|location| &location.nodes).filter(|(other, _)| *other == node);
    scores.fold(Score::ZERO, |sum, (_, score)| sum + *score) >= Score::ZERO
}

fn without_fencing(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let is_promotable = |clone: &&Element| {
        clone.name() == "master"
            || facts.meta(clone, meta::PROMOTABLE.name()).and_then(model::parse_bool) == Some(true)
    };
    // Any instance stands for a cloned primitive. It has the inherited and default meta-attributes.
    let by_id = BTreeMap::from_iter(facts.cluster.resources.iter().map(|it| (name(&it.xml), it)));
    for primitive in facts.primitives().filter(|_| facts.is_fencing_enabled()) {
        let holders = facts.holders(name(primitive));
        // Their instances are meant to run side by side.
        if holders.iter().any(|holder| holder.name() != "group" && !is_promotable(holder)) {
            continue;
        }
        let Some(resource) = by_id.get(name(primitive)) else { continue };
        let is_connection =
            facts.cluster.node_named(&resource.id).is_some() && primitive.attr("type") == Some("remote");
        let requires =
            resource.meta.get(meta::REQUIRES.name()).filter(|it| matches!(&***it, "quorum" | "nothing"));
        if let Some(requires) = requires.filter(|_| !resource.state.fence_device && !is_connection) {
            found.push(at(primitive, format!("{} has requires={requires}", name(primitive))));
        }
    }
}
