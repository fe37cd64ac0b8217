// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules that pass on the scheduler's complaints about the configuration, as `crm_verify` does.

use super::options::invalid_settings;
use crate::lint::facts::{Facts, at, overall};
use crate::lint::{Found, Rule, Severity, rule};
use model::{CompatLevel, FeatureSet};
use scheduler::{About, ConfigIssue, Topic};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL090",
        name: "rejected-setting",
        severity: Severity::Warning,
        consequence: "the cluster ignores, overrides or cannot carry out this part of the configuration; crm_verify reports it too",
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

/// The scheduler's topics, each with a rule whose finding is their cause.
const CAUSED_BY: [(Topic, &str); 5] = [
    (Topic::FencingDisabled, "SL001"),
    (Topic::UnfenceableNode, "SL001"),
    (Topic::NoFenceDevice, "SL002"),
    (Topic::UnfenceableNode, "SL002"),
    (Topic::LegacyName, "SL013"),
];
/// The same, each with a rule that may report the same element.
const SAME_AS: [(Topic, &str); 2] =
    [(Topic::DuplicateOperation, "SL021"), (Topic::UnknownReference, "SL060")];

/// The attributes that hold an ID.
const ID_ATTRIBUTES: [&str; 8] = ["id", "id-ref", "template", "rsc", "with-rsc", "first", "then", "dc-uuid"];
/// A suffix that no real ID has.
const MARK: &str = ".systole-lint-mark";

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
    let with_findings = |(topic, id): (Topic, &str)| (Some(topic), findings(facts, id));
    let (causes, equals) = (CAUSED_BY.map(with_findings), SAME_AS.map(with_findings));
    // Without node states, every node seems unclean.
    let has_status = node_state::all(facts.cib).next().is_some();
    // Below that level, the new names are what SL085 warns of.
    let wants_new_names = cib::compat::level_of(facts.cib).unwrap_or_default().reports_deprecations();
    let is_covered = |ConfigIssue { message, topic, .. }: &ConfigIssue| {
        let has_word = |wanted: &str| words(message).any(|word| word == wanted);
        let is_named = |found: &Found| found.id.as_deref().is_some_and(has_word);
        invalid.iter().any(|(setting, _)| has_word(setting.value) && message.contains(setting.name))
            || causes.iter().any(|(of, found)| of == topic && !found.is_empty())
            || equals.iter().any(|(of, found)| of == topic && found.iter().any(is_named))
            || (!has_status && *topic == Some(Topic::UnfenceableNode))
            || (!wants_new_names && *topic == Some(Topic::LegacyName))
    };
    // The scheduler repeats a message for each instance and node.
    let mut seen = BTreeSet::new();
    let issues = facts.scheduler_issues().iter().filter(|issue| issue.about == about);
    let messages: Vec<&str> = issues
        .filter(|it| seen.insert(&it.message) && !is_covered(it))
        .map(|it| it.message.as_str())
        .collect();
    let subjects = subjects(facts, &messages);
    found.extend(messages.into_iter().map(|message| match subjects.get(message) {
        Some(element) => at(element, message),
        None => overall("configuration", message),
    }));
}

/// Returns the first element that each message names, if any.
///
/// The scheduler's messages are plain text, and any of their words or values can be an ID by chance ("in a future
/// release"). So the scheduler runs again with those IDs marked: a word that stays unmarked is not one.
fn subjects<'a>(facts: &Facts<'a>, messages: &[&str]) -> BTreeMap<String, &'a Element> {
    let candidates: BTreeSet<&str> =
        messages.iter().flat_map(|it| words(it)).filter(|word| facts.by_id.contains_key(word)).collect();
    if candidates.is_empty() {
        return BTreeMap::new();
    }
    let mut cib = facts.cib.clone();
    mark(&mut cib, &candidates);
    let marked = Facts::new(&cib, facts.now, facts.agents);
    let subject = |message: &str| {
        let id = words(message).find_map(|word| word.strip_suffix(MARK))?;
        Some((message.replace(MARK, ""), *facts.by_id.get(id)?))
    };
    marked.scheduler_issues().iter().filter_map(|issue| subject(&issue.message)).collect()
}

/// Appends [`MARK`] to these IDs, and to the references to them. The parser limits the depth.
fn mark(element: &mut Element, ids: &BTreeSet<&str>) {
    for name in ID_ATTRIBUTES {
        if let Some(id) = element.attr(name).and_then(|id| ids.get(id)) {
            element.set_attr(name, format!("{id}{MARK}"));
        }
    }
    element.elements_mut().for_each(|child| mark(child, ids));
}

fn findings(facts: &Facts<'_>, id: &str) -> Vec<Found> {
    let mut found = Vec::new();
    rule(id).into_iter().for_each(|rule| (rule.check)(facts, &mut found));
    found
}

/// Splits a message so that IDs and values stand alone. An instance's number is split off too.
fn words(message: &str) -> impl Iterator<Item = &str> {
    message.split([' ', '\'', '"', ',', ':', '(', ')', '=']).filter(|word| !word.is_empty())
}
