// SPDX-License-Identifier: GPL-2.0-or-later
//! Property tests of upgrades, and a comparison with Debian's Pacemaker, on random configurations.

use crate::random_cib;
use crate::random_cib::claiming;
use cib::schema::is_valid_for;
use cib::upgrade::{acceptable, relabel_valid, upgrade};
use cib::{CallOptions, Context, Operation, Request, perform};
use model::CompatLevel;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use std::path::Path;
use std::process::Command;
use xml::Element;

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    /// An upgrade never panics, never lowers the schema, gives a valid result and is idempotent. If the
    /// schema stays the same, so does the CIB.
    #[test]
    fn an_upgrade_keeps_its_word(cib in random_cib::cib(), pick in 0..30usize, claim in 0..26usize) {
        for compat in [CompatLevel::NEWEST, CompatLevel::V2_1_5] {
            let any = cib::schema::SchemaVersion::ALL[claim].to_string();
            let follows = claiming(&cib, pick, compat);
            for old in [Some(cib.clone().with_attr("validate-with", any)), follows].into_iter().flatten() {
                let new = upgrade(&old, None, compat);
                prop_assert!(new.to >= new.from);
                if !new.advanced() {
                    prop_assert_eq!(&new.cib, &old);
                    continue;
                }
                prop_assert!(is_valid_for(&new.cib, new.to.unwrap(), compat));
                let again = upgrade(&new.cib, None, compat);
                prop_assert!(!again.advanced() && again.cib == new.cib);
            }
        }
    }
}

/// Random configurations that follow what they claim, the same in every run.
fn samples(count: usize, compat: CompatLevel) -> Vec<Element> {
    let mut runner = TestRunner::deterministic();
    let strategy = (random_cib::cib(), 0..30usize);
    let mut samples = Vec::new();
    // Most follow some version; should that change, the test must not run for ever.
    for _ in 0..count * 10 {
        let (cib, pick) = strategy.new_tree(&mut runner).unwrap().current();
        samples.extend(claiming(&cib, pick, compat));
        if samples.len() == count {
            break;
        }
    }
    samples
}

#[test]
fn most_valid_configurations_reach_the_newest_schema() {
    let samples = samples(200, CompatLevel::NEWEST);
    assert_eq!(samples.len(), 200);
    let arrived = |old: &&Element| {
        let new = upgrade(old, None, CompatLevel::NEWEST);
        new.to == Some(cib::schema::SchemaVersion::newest(CompatLevel::NEWEST))
    };
    let arrived = samples.iter().filter(arrived).count();
    assert!(arrived >= 180, "only {arrived}");
    let old_enough = samples.iter().filter(|old| old.attr("validate-with") < Some("pacemaker-3.0")).count();
    assert!(old_enough >= 40, "only {old_enough} begin before the third series");
}

#[test]
fn the_shortcut_agrees_with_the_upgrade() {
    let (mut relabeled, mut left) = (0, 0);
    for sample in samples(200, CompatLevel::V2_1_5) {
        // With all removed syntax that the sample has, and with none.
        for compat in [CompatLevel::V2_1_5, CompatLevel::NEWEST] {
            let old = upgrade(&sample, None, compat).cib.with_attr("validate-with", "pacemaker-3.9");
            if !cib::schema::validate(&old).is_empty() {
                continue;
            }
            let new = relabel_valid(old.clone());
            if new == old {
                left += 1;
            } else {
                relabeled += 1;
                assert_eq!(new, acceptable(&old, CompatLevel::NEWEST).unwrap().cib);
            }
        }
    }
    assert!(relabeled >= 20 && left >= 20, "{relabeled} relabeled, {left} left");
}

const DEBIAN: &str = "/usr/sbin/cibadmin";

/// Returns the result of Debian's `cibadmin --upgrade`; `None` if it fails.
fn upgraded_by_debian(cib: &Element, folder: &Path) -> Option<Element> {
    let file = folder.join("cib.xml");
    std::fs::write(&file, xml::write_document(cib)).unwrap();
    let output = Command::new(DEBIAN)
        .args(["--upgrade", "--force"])
        .env("CIB_file", &file)
        .env("LC_ALL", "C")
        .output()
        .unwrap();
    output.status.success().then(|| xml::parse(&std::fs::read_to_string(&file).unwrap()).unwrap())
}

/// Strips the time and origin of the last change.
fn anonymous(mut cib: Element) -> Element {
    for attribute in ["cib-last-written", "update-origin", "update-client", "update-user"] {
        cib.remove_attr(attribute);
    }
    cib
}

#[test]
fn debians_pacemaker_comes_to_the_same() {
    if !dev_support::installed(DEBIAN, "pacemaker-cli-utils") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let context = Context { compat: CompatLevel::V2_1_5, ..Context::default() };
    let mut transformed = 0;
    for old in samples(60, CompatLevel::V2_1_5) {
        let request = Request::new(Operation::Upgrade).with(CallOptions::NO_MTIME);
        let ours = perform(&old, &request, &context).ok().map(|outcome| outcome.cib);
        let theirs = upgraded_by_debian(&old, folder.path());
        if ours.clone().map(anonymous) != theirs.clone().map(anonymous) {
            let shown =
                |cib: &Option<Element>| cib.as_ref().map_or("refused".to_owned(), xml::write_indented);
            panic!("of\n{}ours is\n{}theirs is\n{}", xml::write_indented(&old), shown(&ours), shown(&theirs));
        }
        let changed = |new: &Element| new.child("configuration") != old.child("configuration");
        transformed += usize::from(ours.as_ref().is_some_and(changed));
    }
    assert!(transformed >= 10, "only {transformed} had to be transformed");
}
