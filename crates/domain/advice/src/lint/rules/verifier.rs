// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules that pass on the scheduler's complaints about the configuration, as `crm_verify` does.

use super::options::invalid_settings;
use crate::lint::facts::{Facts, at, overall};
use crate::lint::{Found, Rule, Severity, rule};
use model::{CompatLevel, FeatureSet};
use scheduler::About;
use std::collections::BTreeSet;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL090",
        name: "rejected-setting",
        severity: Severity::Warning,
        consequence: "the cluster ignores or overrides this part of the configuration, and crm_verify reports it",
        remedy: "correct or remove the setting",
        check: rejected,
    },
    Rule {
        id: "SL091",
        name: "deprecated-setting",
        severity: Severity::Notice,
        consequence: "a future release of Pacemaker will not support the setting",
        remedy: "replace it, once all nodes support the replacement",
        check: deprecated,
    },
];

/// Parts of the scheduler's messages, each with the rule that reports the same in more detail.
const COVERED: [(&str, &str); 2] =
    [("since no fencing resources have been defined", "SL002"), ("Support for legacy name", "SL013")];

fn rejected(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let own = CompatLevel::NEWEST.feature_set();
    let is_newer = |text: &&str| text.parse::<FeatureSet>().is_ok_and(|theirs| theirs > own);
    if let Some(theirs) = facts.cib.attr("crm_feature_set").filter(is_newer) {
        found.push(overall("cib", format!("the feature set {theirs} is newer than this release's {own}")));
    }
    pass_on(facts, About::Configuration, found);
}

fn deprecated(facts: &Facts<'_>, found: &mut Vec<Found>) {
    pass_on(facts, About::Deprecation, found);
}

fn pass_on(facts: &Facts<'_>, about: About, found: &mut Vec<Found>) {
    let invalid = invalid_settings(facts);
    let is_covered = |message: &str| {
        let names_invalid = |word: &str| {
            invalid.iter().any(|(setting, _)| setting.value == word && message.contains(setting.name))
        };
        words(message).any(names_invalid)
            || COVERED.iter().any(|(part, id)| message.contains(part) && has_findings(facts, id))
    };
    // The scheduler repeats a message for each instance and node.
    let mut seen = BTreeSet::new();
    for issue in facts.scheduler_issues().iter().filter(|issue| issue.about == about) {
        let message = issue.message.as_str();
        if seen.insert(message) && !is_covered(message) {
            found.push(match words(message).find_map(|word| facts.by_id.get(word)) {
                Some(element) => at(element, message),
                None => overall("configuration", message),
            });
        }
    }
}

fn has_findings(facts: &Facts<'_>, id: &str) -> bool {
    let mut found = Vec::new();
    rule(id).into_iter().for_each(|rule| (rule.check)(facts, &mut found));
    !found.is_empty()
}

/// Splits a message so that IDs and values stand alone. An instance's number is split off too.
fn words(message: &str) -> impl Iterator<Item = &str> {
    message.split([' ', '\'', '"', ',', ':', '(', ')', '=']).filter(|word| !word.is_empty())
}
