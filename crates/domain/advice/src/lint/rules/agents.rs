// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for the requirements of well-known agents, taken from the agents' documentation and validation errors.

use crate::lint::facts::{Facts, agent, at, is_true, name};
use crate::lint::{Found, Rule, Severity};
use model::known_agents::{self, Provides, Replication};
use model::options::meta;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL080",
        name: "agent-needs-notifications",
        severity: Severity::Danger,
        consequence: "the agent requires clone notifications and fails without them",
        remedy: "put the resource in a clone with promotable=true and notify=true",
        check: not_notified,
    },
    Rule {
        id: "SL081",
        name: "local-filesystem-cloned",
        severity: Severity::Danger,
        consequence: "mounting a local file system on two nodes corrupts it, unless the agent refuses to start",
        remedy: "remove the clone or use a cluster file system; if each node has its own disk, set force_clones=true",
        check: local_cloned,
    },
    Rule {
        id: "SL082",
        name: "one-thing-twice",
        severity: Severity::Warning,
        consequence: "both resources control the same address or mount, so they stop each other or activate it on two nodes",
        remedy: "keep one of the resources, and colocate the dependent resources with it",
        check: twice,
    },
    Rule {
        id: "SL083",
        name: "remote-connection-tied",
        severity: Severity::Warning,
        consequence: "if the other resource stops, moves or fails, the connection and all resources on the remote node stop",
        remedy: "remove the connection from groups, colocations and orderings; constrain the remote node's resources instead",
        check: connection_tied,
    },
    Rule {
        id: "SL084",
        name: "primary-restarts-empty",
        severity: Severity::Danger,
        consequence: "a crashed primary restarts from its last snapshot and can be promoted again; its replicas then drop their newer data",
        remedy: "set migration-threshold=1, so that a replica takes over, and a failure-timeout",
        check: restarts_empty,
    },
];

/// File systems that only one node may mount at a time.
const LOCAL: [&str; 10] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "reiserfs", "jfs", "vfat", "f2fs", "zfs"];

/// Returns the parameters that together identify the object that a primitive manages, if its agent is known.
fn identifying_parameters(facts: &Facts<'_>, primitive: &Element) -> Option<&'static [&'static str]> {
    Some(known(facts, primitive).identity).filter(|names| !names.is_empty())
}

fn known(facts: &Facts<'_>, primitive: &Element) -> &'static known_agents::Agent {
    facts
        .agent_of(primitive)
        .map_or(&known_agents::OTHER, |(_, provider, agent)| known_agents::named(provider.as_deref(), &agent))
}

fn clone_of<'a>(facts: &Facts<'a>, primitive: &Element) -> Option<&'a Element> {
    let holders = facts.holders(name(primitive));
    holders.into_iter().find(|holder| matches!(holder.name(), "clone" | "master"))
}

/// `calculate_score` in `ocf:heartbeat:redis` does not look at an instance's data.
fn restarts_empty(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let cluster = &facts.cluster;
    for primitive in
        facts.primitives().filter(|primitive| known(facts, primitive).replication == Replication::Redis)
    {
        let Some(id) = cluster.resource_named(&format!("{}:0", name(primitive))) else { continue };
        let leaves_node = facts.operations(primitive).iter().any(|operation| {
            matches!(operation.xml.attr("role"), Some("Promoted" | "Master"))
                && matches!(operation.xml.attr("on-fail"), Some("fence" | "standby" | "block" | "stop"))
        });
        if cluster.is_promotable(id) && cluster.resource(id).state.migration_threshold != 1 && !leaves_node {
            found.push(at(
                primitive,
                format!(
                    "{} (redis) is restarted in place, because its migration-threshold is not 1",
                    name(primitive)
                ),
            ));
        }
    }
}

fn not_notified(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives() {
        let agent = known(facts, primitive);
        if !agent.needs_notifications || is_true(facts.parameter(primitive, "ignore_missing_notifications")) {
            continue;
        }
        let clone = clone_of(facts, primitive);
        let promotable = clone.is_some_and(|clone| {
            clone.name() == "master" || is_true(facts.meta(clone, meta::PROMOTABLE.name()))
        });
        let missing = match clone {
            None => "not in a clone",
            Some(_) if !promotable => "in a clone that is not promotable",
            Some(clone) if !is_true(facts.meta(clone, meta::NOTIFY.name())) => {
                "in a clone without notify=true"
            }
            Some(_) => continue,
        };
        found.push(at(primitive, format!("{} ({}) is {missing}", name(primitive), agent.name)));
    }
}

fn local_cloned(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in
        facts.primitives().filter(|primitive| matches!(known(facts, primitive).provides, Provides::Mount(_)))
    {
        let Some(clone) = clone_of(facts, primitive) else { continue };
        let kind = facts.parameter(primitive, "fstype").unwrap_or_default();
        let forced = is_true(facts.parameter(primitive, "force_clones"));
        let one = facts.meta(clone, meta::CLONE_MAX.name()) == Some("1");
        if LOCAL.contains(&kind) && !forced && !one {
            found.push(at(
                primitive,
                format!("{} has fstype={kind} but is in clone {}", name(primitive), name(clone)),
            ));
        }
    }
}

fn twice(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let mut seen: BTreeMap<(&[&str], Vec<&str>), &Element> = BTreeMap::new();
    for primitive in facts.primitives() {
        let Some(parameters) = identifying_parameters(facts, primitive) else { continue };
        let value = |parameter: &&str| facts.parameter(primitive, parameter);
        if parameters.first().and_then(value).is_none() {
            continue;
        }
        let values: Vec<&str> = parameters.iter().map(|name| value(name).unwrap_or_default()).collect();
        let first = values.first().copied().unwrap_or_default();
        let thing = format!("{} {first}", parameters.first().unwrap_or(&""));
        if let Some(other) = seen.insert((parameters, values), primitive) {
            found.push(at(primitive, format!("{} and {} both have {thing}", name(other), name(primitive))));
        }
    }
}

/// Anything that blocks a remote connection also blocks every resource on that node.
fn connection_tied(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let is_connection = |primitive: &&Element| {
        agent(primitive)
            .is_some_and(|(_, provider, agent)| provider.as_deref() == Some("pacemaker") && agent == "remote")
    };
    let connections: BTreeSet<&str> =
        facts.primitives().filter(is_connection).filter_map(Element::id).collect();
    for &id in &connections {
        if let Some(group) = facts.holders(id).into_iter().find(|holder| holder.name() == "group") {
            found.push(at(group, format!("remote connection {id} is in group {}", name(group))));
        }
    }
    for constraint in facts.constraints("rsc_colocation").chain(facts.constraints("rsc_order")) {
        let named = ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| constraint.attr(name));
        let members = constraint.descendants().filter(|element| element.name() == "resource_ref");
        let mut named = named.chain(members.filter_map(Element::id));
        if let Some(id) = named.find(|id| connections.contains(id)) {
            found.push(at(constraint, format!("the constraint references remote connection {id}")));
        }
    }
}
