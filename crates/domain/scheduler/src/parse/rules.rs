// SPDX-License-Identifier: GPL-2.0-or-later
//! Adapts the `rules` crate for the scheduler. Times without an offset are in the zone that the input records, or
//! else UTC.

use crate::cluster::Parameters;
use model::WallTime;
use rules::{DateTime, Input, RuleError, evaluate};
use xml::Element;

fn date_time(now: WallTime, cib: &Element) -> DateTime {
    DateTime::from_wall(now, rules::utc_offset_s(cib))
}

/// Returns a rule input with only the time and the CIB.
pub fn rule_input(now: WallTime, cib: &Element) -> Input<'_> {
    Input { cib: Some(cib), ..Input::at(date_time(now, cib)) }
}

/// Seconds since the epoch of an ISO 8601 date and time.
pub fn parse_timestamp(text: &str, now: WallTime, cib: &Element) -> Option<i64> {
    DateTime::parse(text, &date_time(now, cib)).ok().map(|timestamp| timestamp.epoch_s())
}

/// By-products of rule evaluation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleEffects {
    /// The next time at which a result may change, in seconds since the epoch.
    pub recheck: Option<i64>,
    /// Errors in the rules and in their name/value sets.
    pub issues: Vec<RuleError>,
}

impl RuleEffects {
    /// Starts from a known recheck time.
    pub fn since(recheck: Option<i64>) -> RuleEffects {
        RuleEffects { recheck, issues: Vec::new() }
    }

    fn add(&mut self, next_change: Option<DateTime>, issues: Vec<RuleError>) {
        if let Some(when) = next_change.map(|change| change.epoch_s())
            && self.recheck.is_none_or(|known| when < known)
        {
            self.recheck = Some(when);
        }
        self.issues.extend(issues);
    }
}

/// Returns whether a rule is satisfied, and adds its next change and errors to `effects`.
pub fn evaluate_rule(rule: &Element, input: &Input<'_>, effects: &mut RuleEffects) -> bool {
    let evaluation = evaluate(rule, input);
    let satisfied = evaluation.is_satisfied();
    effects.add(evaluation.next_change, evaluation.issues);
    satisfied
}

/// Adds the values of all applicable `block` children to `values`, keeping existing ones. Adds the rules' next change
/// and errors to `effects`.
pub fn unpack_blocks(
    parent: &Element,
    block: &str,
    input: &Input<'_>,
    effects: &mut RuleEffects,
    values: &mut Parameters,
) {
    unpack_blocks_after(None, parent, block, input, effects, values);
}

/// Like `unpack_blocks`, but the block with `first_id` takes precedence regardless of score.
pub fn unpack_blocks_after(
    first_id: Option<&str>,
    parent: &Element,
    block: &str,
    input: &Input<'_>,
    effects: &mut RuleEffects,
    values: &mut Parameters,
) {
    let unpacked = rules::unpack_blocks(parent, block, first_id, input, values);
    effects.add(unpacked.next_change, unpacked.issues);
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    /// 2005-01-20 00:00:00Z.
    const START_S: i64 = 1_106_179_200;

    fn block() -> Element {
        let text = "<r><meta_attributes id='m'><nvpair id='p' name='a' value='1'/><rule id='x'>\
                    <date_expression id='d' start='2005-01-20' end='2005-01-21'/></rule></meta_attributes></r>";
        xml::parse(text).unwrap()
    }

    #[test]
    fn blocks_report_their_next_change() {
        let block = block();
        for (now, known, applies, expected) in [
            (START_S - 1, None, false, Some(START_S)),
            (START_S - 1, Some(START_S - 1), false, Some(START_S - 1)),
            (START_S, Some(i64::MAX), true, Some(START_S + 86_401)),
            (START_S + 86_401, None, false, None),
        ] {
            let input = rule_input(WallTime::from_secs(now), &block);
            let (mut effects, mut values) = (RuleEffects::since(known), Parameters::new());
            unpack_blocks(&block, "meta_attributes", &input, &mut effects, &mut values);
            assert_eq!((effects.recheck, values.contains_key("a")), (expected, applies), "{now}");
            let mut effects = RuleEffects::since(known);
            let rule = block.descendants().find(|element| element.name() == "rule").unwrap();
            assert_eq!(evaluate_rule(rule, &input, &mut effects), applies, "{now}");
            assert_eq!(effects, RuleEffects::since(expected), "{now}");
        }
    }

    #[test]
    fn existing_values_are_kept() {
        let block = block();
        let mut values = Parameters::from([(Arc::from("a"), Arc::from("0"))]);
        let input = rule_input(WallTime::from_secs(START_S), &block);
        unpack_blocks(&block, "meta_attributes", &input, &mut RuleEffects::default(), &mut values);
        assert_eq!(values.get("a").map(|value| &**value), Some("0"));
    }

    #[test]
    fn times_without_an_offset_are_utc() {
        for text in ["2005-01-20", "2005-020", "2005-01-20 00:00", "2005-01-20T02:00+02:00"] {
            assert_eq!(parse_timestamp(text, WallTime::from_secs(0), &block()), Some(START_S), "{text}");
        }
        assert_eq!(parse_timestamp("today", WallTime::from_secs(0), &block()), None);
    }
}
