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
        "active twice" => "Something was active on more nodes than allowed. Concurrent writers can corrupt data.",
        "recovered before fencing" => {
            "Something was started while another node might still have it: nobody had made sure that node was off."
        }
        "unsafe plan" => {
            "The scheduler planned a start that does not wait until the resource has ended elsewhere."
        }
        "started without quorum" => {
            "Something was started without quorum: the quorate partition may also have started it."
        }
        "order of a graph" => "The DC violated the ordering of its transition graph.",
        "one key, one action" => {
            "Two actions had the same transition key: the result of one could confirm the other."
        }
        "everything runs" => "Some resources were not running after all faults were repaired.",
        "goes on without some" => {
            "A healthy majority was blocked by nodes that were suspended or had lost a daemon."
        }
        "attributes are written" => "Node attributes were not written to the CIB: failures were not counted.",
        "one DC" => {
            "After all faults were repaired, the nodes did not agree on one DC, or it did not become idle."
        }
        "one CIB" => "After all faults were repaired, connected nodes had different CIBs.",
        "acknowledged changes" => {
            "An acknowledged configuration change was lost."
        }
        "no storm" => "The daemons exchanged messages endlessly.",
        _ => "",
    }
}

/// Lists of names without the marks of a program, and the moment not twice.
fn plain(text: &str) -> String {
    let (what, _) = text.rsplit_once(", after ").unwrap_or((text, ""));
    what.replace(['[', ']', '{', '}', '"'], "")
}
