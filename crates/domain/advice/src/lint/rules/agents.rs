// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for the requirements of well-known agents, taken from the agents' documentation and validation errors.

use crate::lint::facts::{Facts, agent, at, name};
use crate::lint::{Found, Rule, Severity};
use model::known_agents;
use model::unit::is_unit_class;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL082",
        name: "one-thing-twice",
        severity: Severity::Warning,
        consequence: "both resources control the same address, mount or unit, so they stop each other or activate it on two nodes",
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
];

/// Returns the parameters that together identify the object that a primitive manages, if its agent is known.
fn identifying_parameters(facts: &Facts<'_>, primitive: &Element) -> Option<&'static [&'static str]> {
    Some(known(facts, primitive).identity).filter(|names| !names.is_empty())
}

pub(crate) fn known(facts: &Facts<'_>, primitive: &Element) -> &'static known_agents::Agent {
    facts
        .agent_of(primitive)
        .map_or(&known_agents::OTHER, |(_, provider, agent)| known_agents::named(provider.as_deref(), &agent))
}

fn twice(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let mut seen: BTreeMap<(&[&str], Vec<&str>), &Element> = BTreeMap::new();
    let mut units = BTreeMap::new();
    for primitive in facts.primitives() {
        if let Some((_, _, unit)) = facts.agent_of(primitive).filter(|(class, ..)| is_unit_class(class)) {
            let other = units.insert(unit.trim_end_matches(".service").to_owned(), primitive);
            let text = |other| format!("{} and {} both have the unit {unit}", name(other), name(primitive));
            found.extend(other.map(|other| at(primitive, text(other))));
        }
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
