// SPDX-License-Identifier: GPL-2.0-or-later
//! Descriptions and times of violations.

use super::lane::{Run, micros};
use crate::checks::{self, Kind, Violation};
use crate::machines::{Allowed, Fact};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The maximum number of violations to locate in time. They come in bursts; the rest are shown without a time.
const LOCATED_MAX: usize = 40;

/// Returns the violations' page data and times, in order.
pub(super) fn find(
    run: &Run<'_>,
    violations: &[Violation],
    allowed: &BTreeMap<String, Allowed>,
) -> Vec<(Duration, Value)> {
    let mut found = Vec::new();
    for (number, violation) in violations.iter().enumerate() {
        let cause = (number < LOCATED_MAX).then(|| cause(violation, run.facts, allowed)).flatten();
        // Violations of the settled state are placed at the end of the run.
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

/// Returns the first fact with which the checks report the violation.
fn cause<'a>(
    violation: &Violation,
    facts: &'a [Fact],
    allowed: &BTreeMap<String, Allowed>,
) -> Option<&'a Fact> {
    let is_found = |count: usize| checks::always(&facts[..count], allowed).contains(violation);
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

/// Explains a failed check to an administrator.
fn meaning(check: &str) -> &'static str {
    match check {
        "active twice" => {
            "Something was active on more nodes than allowed. Concurrent writers can corrupt data."
        }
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
        "overlapping transitions" => {
            "An action began while a conflicting one of an earlier transition was in flight."
        }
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
        "acknowledged changes" => "An acknowledged configuration change was lost.",
        "no storm" => "The daemons exchanged messages endlessly.",
        _ => "",
    }
}

/// Strips `Debug` punctuation and the redundant time from a message.
fn plain(text: &str) -> String {
    let (what, _) = text.rsplit_once(", after ").unwrap_or((text, ""));
    what.replace(['[', ']', '{', '}', '"'], "")
}
