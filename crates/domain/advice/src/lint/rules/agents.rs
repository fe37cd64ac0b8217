// SPDX-License-Identifier: GPL-2.0-or-later
//! What well-known agents need of the configuration around them, and do not get.
//!
//! Which agents these are is known from their own documentation and refusals.

use crate::lint::facts::{Facts, agent, at, is_true, name};
use crate::lint::{Found, Rule, Severity};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL080",
        name: "agent-needs-notifications",
        severity: Severity::Danger,
        consequence: "the agent refuses to work: it has to be told what happens to the other instances",
        remedy: "put it into a clone with promotable=true and notify=true",
        check: not_notified,
    },
    Rule {
        id: "SL081",
        name: "local-filesystem-cloned",
        severity: Severity::Danger,
        consequence: "such a file system cannot be mounted on two nodes at once: the agent refuses, or the data is destroyed",
        remedy: "do not clone it; or use a cluster file system; or, if each node has a disk of its own, set force_clones=true",
        check: local_cloned,
    },
    Rule {
        id: "SL082",
        name: "one-thing-twice",
        severity: Severity::Warning,
        consequence: "each takes what the other has started for its own: both are stopped, or run on two nodes",
        remedy: "keep one of the resources, and let others be colocated with it",
        check: twice,
    },
    Rule {
        id: "SL083",
        name: "remote-connection-tied",
        severity: Severity::Warning,
        consequence: "when the other resource stops, moves or fails, the connection ends, and everything on the remote node is stopped",
        remedy: "leave the connection out of groups, colocations and orders; tie what runs on the remote node instead",
        check: connection_tied,
    },
];

/// Agents that have to be told.
const NOTIFIED: [&str; 2] = ["drbd", "pgsqlms"];

/// File systems for one node at a time.
const LOCAL: [&str; 10] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "reiserfs", "jfs", "vfat", "f2fs", "zfs"];

/// Agents, with the parameters that together are the thing there is only one of.
const UNIQUE: [(&str, &[&str]); 3] =
    [("IPaddr2", &["ip", "nic"]), ("IPaddr", &["ip", "nic"]), ("Filesystem", &["device", "directory"])];

fn agent_name(facts: &Facts<'_>, primitive: &Element) -> String {
    let template = primitive.attr("template").and_then(|id| facts.by_id.get(id)).copied();
    agent(primitive).or_else(|| agent(template?)).map(|(_, _, agent)| agent).unwrap_or_default()
}

fn clone_of<'a>(facts: &Facts<'a>, primitive: &Element) -> Option<&'a Element> {
    let holders = facts.holders(name(primitive));
    holders.into_iter().find(|holder| matches!(holder.name(), "clone" | "master"))
}

fn not_notified(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives() {
        let agent = agent_name(facts, primitive);
        if !NOTIFIED.contains(&&*agent) || is_true(facts.parameter(primitive, "ignore_missing_notifications"))
        {
            continue;
        }
        let clone = clone_of(facts, primitive);
        let promotable =
            clone.is_some_and(|clone| clone.name() == "master" || is_true(facts.meta(clone, "promotable")));
        let missing = match clone {
            None => "in no clone",
            Some(_) if !promotable => "in a clone that is not promotable",
            Some(clone) if !is_true(facts.meta(clone, "notify")) => "in a clone without notify=true",
            Some(_) => continue,
        };
        found.push(at(primitive, format!("{} ({agent}) is {missing}", name(primitive))));
    }
}

fn local_cloned(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives().filter(|primitive| agent_name(facts, primitive) == "Filesystem") {
        let Some(clone) = clone_of(facts, primitive) else { continue };
        let kind = facts.parameter(primitive, "fstype").unwrap_or_default();
        let forced = is_true(facts.parameter(primitive, "force_clones"));
        let one = facts.meta(clone, "clone-max") == Some("1");
        if LOCAL.contains(&kind) && !forced && !one {
            found.push(at(primitive, format!("{} is {kind}, and in clone {}", name(primitive), name(clone))));
        }
    }
}

fn twice(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let mut seen: BTreeMap<(String, Vec<&str>), &Element> = BTreeMap::new();
    for primitive in facts.primitives() {
        let agent = agent_name(facts, primitive);
        let Some((_, parameters)) = UNIQUE.iter().find(|(known, _)| *known == agent) else { continue };
        let value = |parameter: &&str| facts.parameter(primitive, parameter);
        if parameters.first().and_then(value).is_none() {
            continue;
        }
        let values: Vec<&str> = parameters.iter().map(|name| value(name).unwrap_or_default()).collect();
        let first = values.first().copied().unwrap_or_default();
        let thing = format!("{} {first}", parameters.first().unwrap_or(&""));
        if let Some(other) = seen.insert((agent, values), primitive) {
            found.push(at(primitive, format!("{} and {} both have {thing}", name(other), name(primitive))));
        }
    }
}

/// The connection to a remote node stands for the node: what holds it up holds up all that runs there.
fn connection_tied(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let is_connection = |primitive: &&Element| {
        agent(primitive)
            .is_some_and(|(_, provider, agent)| provider.as_deref() == Some("pacemaker") && agent == "remote")
    };
    let connections: BTreeSet<&str> =
        facts.primitives().filter(is_connection).filter_map(Element::id).collect();
    for &id in &connections {
        if let Some(group) = facts.holders(id).into_iter().find(|holder| holder.name() == "group") {
            found.push(at(
                group,
                format!("{id}, the connection to a remote node, is in group {}", name(group)),
            ));
        }
    }
    for constraint in facts.constraints("rsc_colocation").chain(facts.constraints("rsc_order")) {
        let named = ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| constraint.attr(name));
        let members = constraint.descendants().filter(|element| element.name() == "resource_ref");
        let mut named = named.chain(members.filter_map(Element::id));
        if let Some(id) = named.find(|id| connections.contains(id)) {
            found.push(at(constraint, format!("{id} is the connection to a remote node")));
        }
    }
}
