// SPDX-License-Identifier: GPL-2.0-or-later
//! Fuzzes rule evaluation: every rule has a result at any time, and its next change is never in the past.

use model::Interval;
use rules::{Checker, DateTime, Input, Pattern, Verdict, evaluate, role_of, score_of, unpack_blocks};
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// Unix times: the epoch, an ordinary day, the last second of a leap day, and both extremes.
const TIMESTAMPS: [i64; 5] = [0, 1_700_000_000, 1_709_251_199, i64::MIN, i64::MAX];
/// Bounds the work per input, so that many rules do not look like a hang.
const RULES_MAX: usize = 50;

pub fn run(data: &[u8]) {
    let Ok(cib) = xml::parse_bytes(data) else { return };
    let attributes = BTreeMap::from([("#uname", "node1"), ("cpus", "8"), ("load", "0.75"), ("os", "10.2.1")]);
    let parameters = BTreeMap::from([("ip", "10.0.0.1"), ("cpus", "4")]);
    let found = Pattern::parse("^([a-z]+)-(.*)$").ok().and_then(|pattern| pattern.find("ip-8"));
    for (timestamp, offset_s) in TIMESTAMPS.into_iter().zip([0, 3600, -16_200, 50_400, -43_200]) {
        let input = Input {
            cib: Some(&cib),
            node_attributes: Some(&attributes),
            parameters: Some(&parameters),
            meta: Some(&parameters),
            standard: Some("ocf"),
            provider: Some("heartbeat"),
            agent: Some("IPaddr2"),
            operation: Some(("monitor", Interval::from_ms(10_000))),
            submatches: found.as_ref(),
            ..Input::at(DateTime::from_epoch(timestamp, offset_s))
        };
        evaluate_all(&cib, &input);
        sets(&cib, &input);
    }
}

fn evaluate_all(cib: &Element, input: &Input<'_>) {
    let checker = Checker::of(cib);
    for rule in cib.descendants().filter(|element| element.name() == "rule").take(RULES_MAX) {
        let evaluation = evaluate(rule, input);
        if let Some(change) = evaluation.next_change {
            // Equality occurs at the maximum timestamp.
            assert!(change >= input.now, "changed already: {rule:?}");
        }
        if evaluation.verdict == Verdict::Invalid {
            assert!(!evaluation.issues.is_empty(), "no diagnostic for invalid rule {rule:?}");
        }
        for issue in &evaluation.issues {
            assert!(!issue.to_string().is_empty());
        }
        if let Ok(score) = score_of(rule, input) {
            let _ = score.value(input);
        }
        let _ = role_of(rule, input);
        if let Some(id) = rule.id() {
            let _ = checker.check(id, &input.now);
        }
    }
}

fn sets(cib: &Element, input: &Input<'_>) {
    for parent in cib.descendants().take(RULES_MAX) {
        let mut values = BTreeMap::from([(Arc::from("known"), Arc::from("before"))]);
        for name in ["instance_attributes", "meta_attributes", "cluster_property_set"] {
            unpack_blocks(parent, name, Some("cib-bootstrap-options"), input, &mut values);
        }
    }
}
