// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests every lint rule with a configuration that violates it and a similar one that does not.
//!
//! Each case in `tests/lint/cases` has a rule ID, `bad` or `good`, and edits of `tests/lint/sound.xml`. An edit is a
//! line `- TEXT`, which must match exactly once, and a line `+ TEXT` with the replacement. `* COUNT TEXT` adds that
//! many copies to the replacement, with their numbers in place of `@`.

use crate::health::Health;
use crate::lint::{self, Agent, Agents, Parameter, Recommendation, Severity, lint};
use crate::verdict::{Level, Sight, Verdict};
use model::WallTime;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// 2026-01-01.
const NOW: WallTime = WallTime::from_secs(1_767_225_600);

fn read(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lint").join(name)).unwrap()
}

/// Describes `ocf:pacemaker:Dummy`, which most test resources use, and a few agents for the rules on parameters.
fn advice() -> Agents {
    let advised = |action: &str, timeout_ms, interval_ms| Recommendation {
        action: action.to_owned(),
        timeout_ms: Some(timeout_ms),
        interval_ms,
    };
    let actions = vec![
        advised("start", 15_000, None),
        advised("stop", 20_000, None),
        advised("promote", 60_000, None),
        advised("monitor", 20_000, Some(10_000)),
    ];
    let ocf = |provider: &str, kind: &str| ("ocf".to_owned(), Some(provider.to_owned()), kind.to_owned());
    let optional = |name: &str| Parameter { name: name.to_owned(), ..Parameter::default() };
    let typed = |name, kind: &str| Parameter { kind: kind.to_owned(), ..optional(name) };
    let mail = vec![
        typed("retries", "integer"),
        typed("verbose", "boolean"),
        Parameter { description: "A number, or \"auto\".".to_owned(), ..typed("workers", "integer") },
        Parameter { default: Some("forever".to_owned()), ..typed("lifetime", "integer") },
        Parameter { is_required: true, replaces: vec!["to".to_owned()], ..optional("recipient") },
        Parameter { choices: vec!["plain".to_owned(), "starttls".to_owned()], ..typed("security", "select") },
        optional("to"),
        optional("priority"),
    ];
    let described = BTreeMap::from([
        (ocf("pacemaker", "Dummy"), Agent { recommendations: actions, parameters: vec![optional("state")] }),
        (
            ocf("systole", "process"),
            Agent { parameters: vec![typed("kill_after", "integer")], ..Agent::default() },
        ),
        (ocf("site", "Mail"), Agent { parameters: mail, ..Agent::default() }),
    ]);
    let installed: Vec<_> = described.keys().cloned().collect();
    let missing =
        [ocf("pacemaker", "Dumy"), ocf("pacemakr", "Dummy"), ocf("vendor", "Dummy"), ocf("vendor", "App")];
    Agents {
        described,
        missing: missing.map(|name| (name, installed.clone())).into(),
        is_cluster_node: false,
        corosync_obstacles: vec![corosync_conf::Obstacle::ChangedDefault],
        settings: [("paf", "ANY 1 (*)"), ("named-paf", "ANY 1 (n1, n2, n3)")]
            .map(|(id, names)| (id.into(), names.into()))
            .into(),
    }
}

/// The ids of the rules that a configuration breaks.
fn broken(text: &str) -> BTreeSet<&'static str> {
    broken_except(text, &BTreeSet::new())
}

fn broken_except(text: &str, ignored: &BTreeSet<String>) -> BTreeSet<&'static str> {
    let cib = xml::parse(text).unwrap();
    lint(&cib, NOW, &advice(), ignored).iter().map(|finding| finding.rule.id).collect()
}

struct Case {
    rule: String,
    bad: bool,
    line: usize,
    /// Only its own rule is checked, to save time.
    is_large: bool,
    edits: Vec<(String, String)>,
}

impl Case {
    fn edited(&self, sound: &str) -> String {
        self.edits.iter().fold(sound.to_owned(), |text, (old, new)| {
            assert_eq!(
                text.matches(old.as_str()).count(),
                1,
                "cases:{}: '{old}' is not there once",
                self.line
            );
            text.replace(old.as_str(), new)
        })
    }
}

fn cases() -> Vec<Case> {
    let mut cases: Vec<Case> = Vec::new();
    for (index, line) in read("cases").lines().enumerate() {
        if let Some(text) = line.strip_prefix("- ") {
            cases.last_mut().unwrap().edits.push((text.to_owned(), String::new()));
        } else if let Some(text) = line.strip_prefix("+ ") {
            cases.last_mut().unwrap().edits.last_mut().unwrap().1 += text;
        } else if let Some((count, text)) = line.strip_prefix("* ").and_then(|rest| rest.split_once(' ')) {
            let copies =
                (0..count.parse().unwrap()).map(|number: usize| text.replace('@', &number.to_string()));
            let case = cases.last_mut().unwrap();
            case.edits.last_mut().unwrap().1.extend(copies);
            case.is_large = true;
        } else if line.starts_with("SL") {
            let (rule, kind) = line.split_once(' ').unwrap();
            let bad = match kind {
                "bad" => true,
                "good" => false,
                _ => panic!("line {}: neither bad nor good", index + 1),
            };
            cases.push(Case {
                rule: rule.to_owned(),
                bad,
                line: index + 1,
                is_large: false,
                edits: Vec::new(),
            });
        }
    }
    cases
}

#[test]
fn a_sound_configuration_breaks_no_rule() {
    assert_eq!(broken(&read("sound.xml")), BTreeSet::new());
}

#[test]
fn every_rule_flags_its_bad_cases_and_passes_its_good_ones() {
    let sound = read("sound.xml");
    let mut seen: BTreeMap<(String, bool), usize> = BTreeMap::new();
    for case in cases() {
        let text = case.edited(&sound);
        let others =
            lint::rules().map(|rule| rule.id.to_owned()).filter(|id| case.is_large && *id != case.rule);
        let found = broken_except(&text, &others.collect());
        assert_eq!(
            found.contains(case.rule.as_str()),
            case.bad,
            "cases:{}: {} (broken: {found:?})",
            case.line,
            case.rule
        );
        *seen.entry((case.rule, case.bad)).or_default() += 1;
    }
    for rule in lint::rules() {
        for bad in [true, false] {
            assert!(
                seen.contains_key(&(rule.id.to_owned(), bad)),
                "{} has no case that is bad={bad}",
                rule.id
            );
        }
    }
}

#[test]
fn status_has_each_danger_of_the_bad_cases() {
    let (sound, mut seen) = (read("sound.xml"), BTreeSet::new());
    let is_danger = |rule: &&lint::Rule| rule.severity == Severity::Danger;
    let others = lint::rules().filter(|rule| !is_danger(rule)).map(|rule| rule.id.to_owned()).collect();
    for case in cases().iter().filter(|case| case.bad && !case.is_large) {
        let cib = xml::parse(&case.edited(&sound)).unwrap();
        // Without the present state, only a risk can raise the level.
        let verdict =
            Verdict::of(&scheduler::unpack(&cib, NOW).0, &Health::default(), Sight::Whole, &advice());
        let alarms = verdict.concerns().iter().filter(|it| it.kind.level() >= Level::Warning);
        let shown = BTreeSet::from_iter(alarms.filter_map(|it| Some(it.risk?.answers().lint?.id)));
        for finding in lint(&cib, NOW, &advice(), &others) {
            assert!(shown.contains(finding.rule.id), "cases:{}: {finding:?}", case.line);
            seen.insert(finding.rule.id);
        }
    }
    assert_eq!(seen, lint::rules().filter(is_danger).map(|rule| rule.id).collect());
}

#[test]
fn a_word_of_a_scheduler_message_is_not_taken_for_an_id() {
    let places = |old: &str, new: &str| -> Vec<(String, Option<String>)> {
        let alerts = "<alerts><alert id='a' path='/a'/><alert id='for' path='/b'/><alert id='value' path='/c'/></alerts>";
        let text = read("sound.xml")
            .replace(old, new)
            .replace("</configuration>", &format!("{alerts}</configuration>"));
        let found = lint(&xml::parse(&text).unwrap(), NOW, &advice(), &BTreeSet::new());
        let found = found.into_iter().filter(|finding| ["SL090", "SL091"].contains(&finding.rule.id));
        found.map(|finding| (finding.element, finding.id)).collect()
    };
    let default = places("name=\"priority\" value=\"1\"", "name='resource-stickiness' value='#default'");
    assert_eq!(default, [("configuration".to_owned(), None)]);
    // "Ignoring clone-node-max of 2 for base": 2 is a node's ID too.
    let limit = "<meta_attributes id='x'><nvpair id='y' name='clone-node-max' value='2'/>\
                 <nvpair id='z' name='globally-unique' value='false'/></meta_attributes>";
    let clone = places("<clone id=\"base\">", &format!("<clone id='base'>{limit}"));
    assert_eq!(clone, [("clone".to_owned(), Some("base".to_owned()))]);
}

#[test]
fn ids_and_names_are_unique_and_rules_can_be_ignored() {
    let rules: Vec<_> = lint::rules().collect();
    assert!(rules.windows(2).all(|pair| pair[0].id < pair[1].id), "ids are in order");
    let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name).collect();
    assert_eq!(names.len(), rules.len());
    let bad = read("sound.xml")
        .replace("name=\"fencing-enabled\" value=\"true\"", "name=\"fencing-enabled\" value=\"false\"");
    assert!(broken(&bad).contains("SL001"));
    let cib = xml::parse(&bad).unwrap();
    for ignored in ["SL001", "sl001", "fencing-disabled"] {
        let left = lint(&cib, NOW, &advice(), &BTreeSet::from([ignored.to_owned()]));
        assert!(left.iter().all(|finding| finding.rule.id != "SL001"), "{ignored}");
    }
}
