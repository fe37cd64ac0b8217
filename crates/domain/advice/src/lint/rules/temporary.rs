// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for temporary settings that may have been forgotten, such as bans, standby and maintenance mode.

use crate::lint::facts::{Facts, at, is_false, is_true, name};
use crate::lint::{Found, Rule, Severity};
use model::options::{cluster as option, meta};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL030",
        name: "left-behind-constraint",
        severity: Severity::Warning,
        consequence: "the resource stays banned from the node, or pinned to it, until the constraint is cleared",
        remedy: "run 'crm_resource --clear --resource RESOURCE' when the move or ban is no longer needed",
        check: left_behind,
    },
    Rule {
        id: "SL031",
        name: "maintenance-mode",
        severity: Severity::Warning,
        consequence: "no resource is started, stopped or recovered",
        remedy: "set maintenance-mode=false after maintenance",
        check: maintenance_mode,
    },
    Rule {
        id: "SL032",
        name: "stop-all-resources",
        severity: Severity::Warning,
        consequence: "no resource can run",
        remedy: "set stop-all-resources=false after maintenance",
        check: stop_all,
    },
    Rule {
        id: "SL033",
        name: "unmanaged-resource",
        severity: Severity::Warning,
        consequence: "the resource is not recovered after a failure, or moved when its node leaves",
        remedy: "remove is-managed=false (or maintenance=true) after maintenance",
        check: unmanaged,
    },
    Rule {
        id: "SL034",
        name: "stopped-resource",
        severity: Severity::Notice,
        consequence: "the resource and its dependents stay stopped",
        remedy: "run 'systole start RESOURCE' to start it",
        check: stopped,
    },
    Rule {
        id: "SL035",
        name: "node-out-of-service",
        severity: Severity::Notice,
        consequence: "resources cannot fail over to the node, which reduces redundancy",
        remedy: "run 'systole node undrain NODE', or 'systole maintenance off NODE'",
        check: node_out,
    },
    Rule {
        id: "SL036",
        name: "expired-rule",
        severity: Severity::Notice,
        consequence: "the rule can never apply again and clutters the configuration",
        remedy: "remove it ('crm_resource --clear --expired' removes expired moves)",
        check: expired_rule,
    },
    Rule {
        id: "SL037",
        name: "maintenance-until-reboot",
        severity: Severity::Warning,
        consequence: "restarting the cluster on the node ends maintenance: manually stopped resources are recovered, or the node is fenced",
        remedy: "run 'crm_attribute --node NODE --name maintenance --update true' to make the attribute permanent",
        check: transient_maintenance,
    },
    Rule {
        id: "SL038",
        name: "managed-within-unmanaged",
        severity: Severity::Warning,
        consequence: "starts of the members are scheduled but never run, because their parent is unmanaged",
        remedy: "remove is-managed from the members, and remove is-managed=false from the parent after maintenance",
        check: managed_within,
    },
];

/// Reports a `maintenance` node attribute that is transient only.
fn transient_maintenance(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for state in node_state::all(facts.cib) {
        let sets = state.child("transient_attributes").into_iter().flat_map(Element::elements);
        let pairs = sets.flat_map(Element::elements).filter(|pair| pair.attr("name") == Some("maintenance"));
        let node = state.attr("uname").or(state.id()).unwrap_or_default();
        let lasting = facts.section("nodes").into_iter().flat_map(Element::elements).any(|known| {
            let sets = known.elements_named("instance_attributes").flat_map(Element::elements);
            let mut sets = sets.filter(|pair| pair.attr("name") == Some("maintenance"));
            known.attr("uname") == Some(node) && sets.any(|pair| is_true(pair.attr("value")))
        });
        for pair in pairs.filter(|pair| !lasting && is_true(pair.attr("value"))) {
            found.push(at(pair, format!("{node} is in maintenance only until it restarts")).about(node));
        }
    }
}

fn managed_within(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for resource in facts.resources() {
        let holder = facts.holders(name(resource)).into_iter().find(|holder| {
            own_meta(holder, meta::IS_MANAGED.name()).any(|pair| is_false(pair.attr("value")))
        });
        let Some(holder) = holder else { continue };
        for pair in own_meta(resource, meta::IS_MANAGED.name()).filter(|pair| is_true(pair.attr("value"))) {
            found.push(at(
                pair,
                format!("{} is managed, but its parent {} is not", name(resource), name(holder)),
            ));
        }
    }
}

fn left_behind(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for constraint in facts.constraints("rsc_location") {
        if crate::explain::is_cli_constraint(name(constraint)) {
            let resource = constraint.attr("rsc").unwrap_or_default();
            found.push(at(constraint, format!("left behind by a move or ban of {resource}")).about(resource));
        }
    }
}

fn maintenance_mode(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if let Some(pair) =
        facts.property(option::MAINTENANCE_MODE.name()).filter(|pair| is_true(pair.attr("value")))
    {
        found.push(at(pair, "the whole cluster is in maintenance mode"));
    }
}

fn stop_all(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if let Some(pair) =
        facts.property(option::STOP_ALL_RESOURCES.name()).filter(|pair| is_true(pair.attr("value")))
    {
        found.push(at(pair, "all resources are stopped"));
    }
}

/// Returns the nvpairs that set `meta` directly on a resource.
fn own_meta<'a>(resource: &'a Element, meta: &'a str) -> impl Iterator<Item = &'a Element> {
    let sets = resource.elements_named("meta_attributes");
    sets.flat_map(Element::elements).filter(move |pair| pair.attr("name") == Some(meta))
}

fn unmanaged(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for resource in facts.resources() {
        for pair in own_meta(resource, meta::IS_MANAGED.name()).filter(|pair| is_false(pair.attr("value"))) {
            found.push(at(pair, format!("{} is not managed", name(resource))));
        }
        for pair in own_meta(resource, meta::MAINTENANCE.name()).filter(|pair| is_true(pair.attr("value"))) {
            found.push(at(pair, format!("{} is in maintenance", name(resource))));
        }
    }
}

fn stopped(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for resource in facts.resources() {
        let is_stopped =
            |pair: &&Element| pair.attr("value").is_some_and(|v| v.eq_ignore_ascii_case("stopped"));
        for pair in own_meta(resource, meta::TARGET_ROLE.name()).filter(is_stopped) {
            found.push(at(pair, format!("{} has target-role=Stopped", name(resource))).about(name(resource)));
        }
    }
}

fn node_out(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for node in facts.section("nodes").into_iter().flat_map(Element::elements) {
        for pair in node.elements_named("instance_attributes").flat_map(Element::elements) {
            let word = pair.attr("name").unwrap_or_default();
            if matches!(word, "standby" | "maintenance") && is_true(pair.attr("value")) {
                let node = node.attr("uname").unwrap_or_else(|| name(node));
                found.push(at(pair, format!("{node} is in {word}")).about(node));
            }
        }
    }
}

fn expired_rule(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let Some(configuration) = facts.cib.child("configuration") else { return };
    let now = rules::DateTime::from_epoch(facts.now.secs, rules::utc_offset_s(facts.cib));
    for rule in configuration.descendants().filter(|element| element.name() == "rule") {
        let conditions: Vec<&Element> = rule.elements().collect();
        let is_over = |condition: &&Element| {
            let bounded = matches!(condition.attr("operation"), Some("lt" | "in_range") | None);
            condition.name() == "date_expression"
                && bounded
                && condition
                    .attr("end")
                    .and_then(|end| rules::DateTime::parse(end, &now).ok())
                    .is_some_and(|end| end.epoch_s() <= facts.now.secs)
        };
        let any = rule.attr("boolean-op").is_some_and(|op| op.eq_ignore_ascii_case("or"));
        let over = if any { conditions.iter().all(is_over) } else { conditions.iter().any(is_over) };
        if over && !conditions.is_empty() {
            let end = conditions.iter().find(|c| is_over(c)).and_then(|c| c.attr("end")).unwrap_or_default();
            found.push(at(rule, format!("the rule expired on {end}")));
        }
    }
}
