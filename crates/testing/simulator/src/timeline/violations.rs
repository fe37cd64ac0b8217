// SPDX-License-Identifier: GPL-2.0-or-later
//! Descriptions and times of violations.

use super::lane::{Run, micros};
use crate::checks::{self, Kind, Violation};
use crate::machines::{Allowed, Fact};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// So many are looked for in the run; the others are shown without their moment. They come in crowds.
const LOCATED_MAX: usize = 40;

/// What the page shows of each, with its moment, in their order.
pub(super) fn find(
    run: &Run<'_>,
    violations: &[Violation],
    allowed: &BTreeMap<String, Allowed>,
) -> Vec<(Duration, Value)> {
    let mut found = Vec::new();
    for (number, violation) in violations.iter().enumerate() {
        let cause = (number < LOCATED_MAX).then(|| cause(violation, run.facts, allowed)).flatten();
        // What is not well in the end has no other moment.
        let at = cause.map_or(run.end, |fact| fact.at.elapsed());
        let value = json!({
            "at": micros(at),
            "node": cause.map(|fact| fact.node.as_str()),
            "unsafe": violation.kind == Kind::Safety,
            "meaning": meaning(violation.check),
            "text": plain(&violation.text),
        });
        found.push((at, value));
    }
    found.sort_by_key(|(at, _)| *at);
    found
}

/// The fact that made it so: without it, the same checkers find nothing yet.
fn cause<'a>(
    violation: &Violation,
    facts: &'a [Fact],
    allowed: &BTreeMap<String, Allowed>,
) -> Option<&'a Fact> {
    let is_found = |count: usize| checks::always(&facts[..count], allowed, true).contains(violation);
    if !is_found(facts.len()) {
        return None;
    }
    let (mut without, mut with) = (0, facts.len());
    while with - without > 1 {
        let middle = without.midpoint(with);
        if is_found(middle) { with = middle } else { without = middle }
    }
    facts.get(without)
}

/// What a checker's complaint means for who runs a cluster.
fn meaning(check: &str) -> &'static str {
    match check {
        "active twice" => "Something ran in more places than it may. Two that write the same data damage it.",
        "recovered before fencing" => {
            "Something was started while another node might still have it: nobody had made sure that node was off."
        }
        "unsafe plan" => {
            "The scheduler planned a start that does not wait until the resource has ended elsewhere."
        }
        "started without quorum" => {
            "Something was started where there was no quorum: those who had it may have started it, too."
        }
        "order of a graph" => "The DC did not keep to the order of its own plan.",
        "one key, one action" => {
            "Two actions had the same name: the result of one could pass for that of the other."
        }
        "everything runs" => "When all faults were over, the cluster did not get everything to run again.",
        "goes on without some" => {
            "Most nodes were well, and did nothing, because of others that stood still or had lost a daemon."
        }
        "attributes are written" => "Nobody wrote node attributes into the CIB: failures were not counted.",
        "one DC" => {
            "When all faults were over, the nodes did not agree on one DC, or it did not come to rest."
        }
        "one CIB" => "When all faults were over, nodes that hear each other had different configurations.",
        "acknowledged changes" => {
            "A change of the configuration is lost, though somebody was told that it is in."
        }
        "no storm" => "The daemons talked to each other without an end.",
        _ => "",
    }
}

/// Lists of names without the marks of a program, and the moment not twice.
fn plain(text: &str) -> String {
    let (what, _) = text.rsplit_once(", after ").unwrap_or((text, ""));
    what.replace(['[', ']', '{', '}', '"'], "")
}
