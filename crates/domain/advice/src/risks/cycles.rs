// SPDX-License-Identifier: GPL-2.0-or-later
//! Detects cycles among start actions, through ordering constraints (including sets) and the order of group members.

use super::{Hazard, Risk, Subject};
use crate::lint::facts::{Facts, at, is_false, is_resource};
use model::options::meta;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// An edge of the ordering graph.
#[derive(Clone, Copy)]
struct Step<'a> {
    /// The primitive that starts later, or a resource set that serves as an intermediate vertex.
    to: &'a str,
    /// The constraint; `None` for the order within a group.
    by: Option<&'a Element>,
    /// The `first` and `then` IDs as written in the constraint.
    names: (Option<&'a str>, Option<&'a str>),
}

type Steps<'a> = BTreeMap<&'a str, Vec<Step<'a>>>;

/// The primitive in a resource that starts first, or last.
fn outermost<'a>(facts: &Facts<'a>, id: &'a str, last: bool) -> &'a str {
    let mut at = id;
    while let Some(element) = facts.by_id.get(at).copied().filter(|element| is_resource(element)) {
        let mut inner = element.elements().filter(|child| is_resource(child)).filter_map(Element::id);
        let Some(next) = (if last { inner.next_back() } else { inner.next() }) else { break };
        at = next;
    }
    at
}

fn is_mandatory(order: &Element) -> bool {
    order.attr("kind").is_none_or(|kind| kind == "Mandatory") && order.attr("score") != Some("0")
}

fn starts(element: &Element, action: &str) -> bool {
    element.attr(action).is_none_or(|action| action == "start")
}

fn steps<'a>(facts: &Facts<'a>) -> Steps<'a> {
    let mut steps = Steps::new();
    let is_ordered =
        |it: &&'a Element| it.name() == "group" && !is_false(facts.meta(it, meta::GROUP_ORDERED.name()));
    for group in facts.resources().filter(is_ordered) {
        let members: Vec<&str> = group.elements_named("primitive").filter_map(Element::id).collect();
        for pair in members.windows(2) {
            steps.entry(pair[0]).or_default().push(Step { to: pair[1], by: None, names: (None, None) });
        }
    }
    for order in facts.constraints("rsc_order").filter(|order| is_mandatory(order)) {
        let mut add = |first: &'a str, then: &'a str, names| {
            let (from, to) = (outermost(facts, first, true), outermost(facts, then, false));
            steps.entry(from).or_default().push(Step { to, by: Some(order), names });
        };
        if let (Some(first), Some(then)) = (order.attr("first"), order.attr("then"))
            && starts(order, "first-action")
            && starts(order, "then-action")
        {
            add(first, then, (Some(first), Some(then)));
        }
        let mut before: Vec<&str> = Vec::new();
        for set in order.elements_named("resource_set").filter(|set| starts(set, "action")) {
            let members: Vec<&str> = set.elements_named("resource_ref").filter_map(Element::id).collect();
            let in_turn = set.attr("sequential").and_then(model::parse_bool).unwrap_or(true);
            let (first, last) = match (members.first(), members.last()) {
                (Some(first), Some(last)) if in_turn => (vec![*first], vec![*last]),
                _ => (members.clone(), members.clone()),
            };
            // Link two sets through one vertex, the second set's ID, to avoid a quadratic number of edges.
            if let Some(between) = set.id().filter(|_| !before.is_empty()) {
                before.iter().for_each(|&id| add(id, between, (Some(id), None)));
                first.iter().for_each(|&id| add(between, id, (None, Some(id))));
            }
            if in_turn && is_mandatory(set) {
                members.windows(2).for_each(|pair| add(pair[0], pair[1], (Some(pair[0]), Some(pair[1]))));
            }
            // Any one member will do for the next set.
            before = if is_false(set.attr("require-all")) && members.len() > 1 { Vec::new() } else { last };
        }
    }
    steps
}

/// Reports each ordering cycle once.
pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let steps = steps(facts);
    // Every cycle reachable from a finished vertex is already reported.
    let mut done: BTreeSet<&str> = BTreeSet::new();
    for &start in steps.keys() {
        // Depth-first stack of (vertex, edges visited, incoming edge).
        let mut path: Vec<(&str, usize, Option<Step<'_>>)> = vec![(start, 0, None)];
        let mut depths = BTreeMap::from([(start, 0)]);
        while let Some((here, taken, _)) = path.last().copied() {
            let step = steps.get(here).and_then(|steps| steps.get(taken)).copied();
            if let Some(last) = path.last_mut() {
                last.1 += 1;
            }
            let Some(step) = step else {
                done.insert(here);
                path.pop();
                continue;
            };
            if done.contains(step.to) {
                continue;
            }
            // A vertex that has a depth and is not done is on the path.
            match *depths.entry(step.to).or_insert(path.len()) {
                depth if depth == path.len() => path.push((step.to, 0, Some(step))),
                from => {
                    let inner = path.iter().skip(from + 1).filter_map(|(.., step)| *step);
                    report_cycle(&inner.chain([step]).collect::<Vec<_>>(), found);
                }
            }
        }
    }
}

/// Reports a cycle at its last constraint, using the IDs as written in the constraints.
fn report_cycle(cycle: &[Step<'_>], found: &mut Vec<Hazard>) {
    let mut names: Vec<&str> = Vec::new();
    for name in cycle.iter().flat_map(|step| [step.names.0, step.names.1]).flatten() {
        if names.last() != Some(&name) {
            names.push(name);
        }
    }
    if names.len() < 2 || names.first() != names.last() {
        names.extend(names.first().copied());
    }
    if let Some(constraint) = cycle.iter().rev().find_map(|step| step.by) {
        found.push(Risk::OrderLoop.at(Subject::Cluster, at(constraint, names.join(" -> "))));
    }
}
