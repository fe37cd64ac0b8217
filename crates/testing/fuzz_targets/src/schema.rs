// SPDX-License-Identifier: GPL-2.0-or-later
//! Fuzzes schema validation and upgrades: validation is deterministic, an upgraded CIB is valid under its new schema,
//! and every transform terminates.

use cib::schema::{SchemaVersion, is_valid, validate};
use cib::upgrade::{steps, upgrade};
use model::CompatLevel;
use xml::Element;

pub fn run(data: &[u8]) {
    let Ok(tree) = xml::parse_bytes(data) else { return };
    let verdict = validation_errors(&tree);
    assert_eq!(verdict, validation_errors(&tree));
    let upgraded = upgrade(&tree, None, CompatLevel::NEWEST);
    for event in &upgraded.events {
        assert!(!event.to_string().is_empty());
    }
    match upgraded.to {
        Some(version) if upgraded.advanced() => {
            assert!(
                is_valid(&upgraded.cib, version),
                "not {version}: {}",
                xml::write_indented(&upgraded.cib)
            );
            assert_eq!(validation_errors(&upgraded.cib), Vec::<String>::new());
        }
        _ => assert_eq!(upgraded.cib, tree, "changed, but no newer"),
    }
    // Each transform must tolerate invalid input.
    for version in SchemaVersion::ALL {
        for step in steps(version) {
            if let Err(error) = step.run(&tree, &mut Vec::new()) {
                assert!(!error.to_string().is_empty());
            }
        }
    }
}

/// Returns the validation errors as text.
fn validation_errors(tree: &Element) -> Vec<String> {
    validate(tree).iter().map(ToString::to_string).inspect(|text| assert!(!text.is_empty())).collect()
}
