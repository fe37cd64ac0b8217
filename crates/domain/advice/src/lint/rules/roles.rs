// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for constraints that involve roles and clones.

use crate::lint::facts::{Facts, at, is_true, name};
use crate::lint::{Found, Rule, Severity};
use model::options::meta;
use model::{Role, Score};
use scheduler::Variant;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL070",
        name: "after-promoted-not-with-it",
        severity: Severity::Warning,
        consequence: "the resource may start on any node, so an IP address may point to an unpromoted instance",
        remedy: "add a colocation constraint with with-rsc-role=Promoted if the resource must run with the promoted instance",
        check: after_not_with,
    },
    Rule {
        id: "SL071",
        name: "with-promoted-not-after-it",
        severity: Severity::Warning,
        consequence: "the resource may start before the instance that it depends on is promoted",
        remedy: "set first-action=promote and then-action=start in the ordering constraint",
        check: with_not_after,
    },
    Rule {
        id: "SL072",
        name: "promotion-score-missing-among-alike",
        severity: Severity::Warning,
        consequence: "the constraint allows nodes on which the agent cannot promote, so the wrong instance, or none, may be promoted",
        remedy: "check why the agent sets no promotion score there ('crm_mon --include=attributes'), or allow only nodes that have one",
        check: score_missing,
    },
    Rule {
        id: "SL073",
        name: "colocated-with-itself",
        severity: Severity::Warning,
        consequence: "the constraint has no effect: it cannot keep a clone's instances together",
        remedy: "remove the constraint; control promotion with location constraints that have role=Promoted",
        check: with_itself,
    },
    Rule {
        id: "SL074",
        name: "clone-with-single",
        severity: Severity::Warning,
        consequence: "a clone that is colocated with a primitive or group runs on only one node",
        remedy: "swap rsc and with-rsc, so that the primitive or group is placed with the clone",
        check: clone_with_single,
    },
    Rule {
        id: "SL075",
        name: "role-never-taken",
        severity: Severity::Warning,
        consequence: "the constraint has no effect, because the resource is never promoted",
        remedy: "set the role on the promotable clone's side (rsc-role applies to rsc, with-rsc-role to with-rsc), or \
                 set promotable=true on the clone",
        check: never_taken,
    },
];

/// Each entry is (constraint tag, role or action attribute, attribute with the resource it applies to).
const ROLES: [(&str, &str, &str); 5] = [
    ("rsc_colocation", "rsc-role", "rsc"),
    ("rsc_colocation", "with-rsc-role", "with-rsc"),
    ("rsc_location", "role", "rsc"),
    ("rsc_order", "first-action", "first"),
    ("rsc_order", "then-action", "then"),
];

fn role(element: &Element, attribute: &str) -> Option<Role> {
    element.attr(attribute).and_then(|role| role.parse().ok())
}

fn is_infinite(element: &Element) -> bool {
    let score = element.attr("score").map(|score| score.parse::<Score>().ok().map(Score::value));
    // A missing score counts as INFINITY.
    score.is_none_or(|score| score == Some(Score::INFINITY.value()))
}

fn is_mandatory(order: &Element) -> bool {
    order.attr("kind").is_none_or(|kind| kind == "Mandatory") && order.attr("score") != Some("0")
}

/// The promotable clone that a resource is, or is in.
fn promotable<'a>(facts: &Facts<'a>, id: &str) -> Option<&'a str> {
    let own = facts.by_id.get(id).copied();
    let clone = own.into_iter().chain(facts.holders(id));
    let is_it = |element: &&Element| {
        element.name() == "master"
            || element.name() == "clone" && is_true(facts.meta(element, meta::PROMOTABLE.name()))
    };
    clone.into_iter().find(is_it).and_then(Element::id)
}

fn is_single(facts: &Facts<'_>, id: &str) -> bool {
    matches!(facts.variant(facts.top(id)), Some(Variant::Primitive | Variant::Group))
}

/// Builds the undirected colocation graph of top-level resources.
fn together<'a>(facts: &Facts<'a>) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut near: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut join = |a: &'a str, b: &'a str| {
        near.entry(a).or_default().insert(b);
        near.entry(b).or_default().insert(a);
    };
    for colocation in facts.constraints("rsc_colocation").filter(|element| !is_apart(element)) {
        let sets =
            colocation.elements_named("resource_set").flat_map(|set| set.elements_named("resource_ref"));
        let own = ["rsc", "with-rsc"].into_iter().filter_map(|name| colocation.attr(name));
        let all: Vec<&str> = own.chain(sets.filter_map(Element::id)).map(|id| facts.top(id)).collect();
        if let Some((&first, others)) = all.split_first() {
            others.iter().for_each(|&other| join(first, other));
        }
    }
    near
}

fn is_apart(colocation: &Element) -> bool {
    colocation.attr("score").is_some_and(|score| score.starts_with('-'))
}

fn are_together(near: &BTreeMap<&str, BTreeSet<&str>>, a: &str, b: &str) -> bool {
    let mut seen = BTreeSet::from([a]);
    let mut open = vec![a];
    while let Some(at) = open.pop() {
        if at == b {
            return true;
        }
        open.extend(near.get(at).into_iter().flatten().copied().filter(|next| seen.insert(next)));
    }
    false
}

fn after_not_with(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let near = together(facts);
    for (first, then, order) in facts.pairs("rsc_order", "first", "then") {
        let Some(clone) = promotable(facts, first) else { continue };
        let promotes = order.attr("first-action") == Some("promote");
        if promotes
            && is_mandatory(order)
            && is_single(facts, then)
            && !are_together(&near, clone, facts.top(then))
        {
            found.push(at(
                order,
                format!("{then} is ordered after promotion of {first} but not colocated with it"),
            ));
        }
    }
}

fn with_not_after(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let orders = facts.pairs("rsc_order", "first", "then");
    for (dependent, primary, colocation) in facts.pairs("rsc_colocation", "rsc", "with-rsc") {
        let with_promoted =
            role(colocation, "with-rsc-role") == Some(Role::Promoted) && !is_apart(colocation);
        let Some(clone) = promotable(facts, primary).filter(|_| with_promoted) else { continue };
        let top = facts.top(dependent);
        let own = orders.iter().filter(|(first, then, order)| {
            facts.top(first) == clone && facts.top(then) == top && is_mandatory(order)
        });
        let starts = |order: &Element| matches!(order.attr("first-action"), None | Some("start"));
        let own: Vec<&Element> = own.map(|(.., order)| *order).collect();
        if !own.is_empty() && own.iter().all(|order| starts(order)) {
            let order = own[0];
            found.push(at(
                order,
                format!("{dependent} is colocated with promoted {primary} but ordered only after its start"),
            ));
        }
    }
}

/// Whether any primitive of the clone has a promotion score on the node.
fn has_score(facts: &Facts<'_>, clone: &str, node: &scheduler::Node) -> bool {
    let inner = facts.by_id.get(clone).into_iter().flat_map(|clone| clone.descendants());
    let primitives = inner.filter(|element| element.name() == "primitive").filter_map(Element::id);
    primitives.into_iter().any(|id| {
        let names = [format!("master-{id}"), format!("promotion-{id}")];
        names.iter().any(|name| node.attributes.contains_key(&**name))
    })
}

fn score_missing(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for (dependent, primary, colocation) in facts.pairs("rsc_colocation", "rsc", "with-rsc") {
        let both =
            ["rsc-role", "with-rsc-role"].iter().all(|name| role(colocation, name) == Some(Role::Promoted));
        let attribute = colocation.attr("node-attribute").filter(|name| *name != "#uname");
        let (Some(attribute), true) = (attribute, both && !is_apart(colocation)) else { continue };
        let (Some(dependent), Some(primary)) = (promotable(facts, dependent), promotable(facts, primary))
        else {
            continue;
        };
        let known = |clone| facts.cluster.nodes.iter().any(|node| has_score(facts, clone, node));
        // Before anything has run there are no scores at all.
        if dependent == primary || !known(dependent) || !known(primary) {
            continue;
        }
        let lacks = |node: &&scheduler::Node| {
            node.state.online && has_score(facts, primary, node) && !has_score(facts, dependent, node)
        };
        let nodes: Vec<&str> = facts.cluster.nodes.iter().filter(lacks).map(|node| &*node.name).collect();
        if !nodes.is_empty() {
            let nodes = nodes.join(", ");
            let text = format!(
                "{dependent} must be promoted on a node with the same {attribute} as {primary}, but has no promotion score on {nodes}"
            );
            found.push(at(colocation, text));
        }
    }
}

fn with_itself(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let clone =
        |id: &str| facts.holders(id).into_iter().find(|holder| matches!(holder.name(), "clone" | "master"));
    for (dependent, primary, colocation) in facts.pairs("rsc_colocation", "rsc", "with-rsc") {
        let whole = |id| clone(id).and_then(Element::id).unwrap_or(id);
        if whole(dependent) == whole(primary)
            && (dependent == primary || clone(dependent).is_none() || clone(primary).is_none())
        {
            found.push(at(colocation, format!("{} is colocated with itself", whole(dependent))));
        }
    }
}

fn clone_with_single(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for (dependent, primary, colocation) in facts.pairs("rsc_colocation", "rsc", "with-rsc") {
        let top = facts.top(dependent);
        let is_clone = facts.variant(top) == Some(Variant::Clone);
        // Colocating only one role is common.
        let by_role = role(colocation, "rsc-role").is_some_and(|role| role != Role::Started);
        let one =
            facts.by_id.get(top).is_some_and(|clone| facts.meta(clone, meta::CLONE_MAX.name()) == Some("1"));
        let by_name = colocation.attr("node-attribute").is_none_or(|attribute| attribute == "#uname");
        if is_clone && !by_role && !one && by_name && is_infinite(colocation) && is_single(facts, primary) {
            found.push(at(colocation, format!("{} runs only where {primary} does", name_of(facts, top))));
        }
    }
}

fn never_taken(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for (kind, what, whose) in ROLES {
        for constraint in facts.constraints(kind) {
            let (Some(value), Some(id)) = (constraint.attr(what), constraint.attr(whose)) else { continue };
            let is_promoted = match kind {
                "rsc_order" => matches!(value, "promote" | "demote"),
                _ => value.parse() == Ok(Role::Promoted),
            };
            // A bundle can be promotable, and an unknown ID may be a tag or template.
            let can_be = match facts.variant(facts.top(id)) {
                None | Some(Variant::Bundle) => true,
                Some(_) => promotable(facts, id).is_some(),
            };
            if is_promoted && !can_be {
                found.push(at(constraint, format!("{what} is {value}, but {id} is not promotable")));
            }
        }
    }
}

fn name_of<'a>(facts: &Facts<'a>, id: &'a str) -> &'a str {
    facts.by_id.get(id).map_or(id, |element| name(element))
}
