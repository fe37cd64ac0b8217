// SPDX-License-Identifier: GPL-2.0-or-later
//! Fuzzes patchsets: a generated one must turn the old CIB into the new one, and an arbitrary one must apply or fail
//! cleanly.
//!
//! The input is an element with two children: an old CIB, and either a new one or a patchset (`diff`).

use std::collections::BTreeSet;
use xml::{Element, Escaping};

pub fn run(data: &[u8]) {
    let Ok(pair) = xml::parse_bytes(data) else { return };
    let mut parts = pair.elements();
    let (Some(old), Some(second)) = (parts.next(), parts.next()) else { return };
    if second.name() == "diff" {
        check_arbitrary(old, second);
    } else if old.name() == second.name() {
        check_generated(old, second);
    }
}

fn check_arbitrary(old: &Element, patch: &Element) {
    if let Err(error) = cib::patch::versions(patch) {
        assert!(!error.to_string().is_empty());
    }
    for escaping in [Escaping::Modern, Escaping::Legacy] {
        match cib::patch::apply(old, patch, escaping) {
            Ok(applied) => assert!(!xml::write_compact(&applied.cib).is_empty()),
            Err(error) => assert!(!error.to_string().is_empty()),
        }
    }
    // Must not panic on any patchset.
    let _ = cib::patch::touches(patch, &["cib", "configuration"]);
}

fn check_generated(old: &Element, new: &Element) {
    // Patchsets address elements by ID, so duplicate or invalid IDs are ambiguous. A CIB's root has no ID.
    if !ids_are_good(old) || !ids_are_good(new) || old.id().is_some() || new.id().is_some() {
        let _ = cib::patch::make(old, new);
        return;
    }
    let Some(patch) = cib::patch::make(old, new) else {
        assert_eq!(sorted(old), sorted(new), "no patch, but a difference");
        return;
    };
    let patch = cib::patch::with_digest(patch, new, Escaping::Modern);
    let applied = cib::patch::apply_unversioned(old, &patch, Escaping::Modern);
    let shown = xml::write_indented(&patch);
    assert!(applied.is_ok(), "{applied:?} with {shown}");
    if let Ok(applied) = applied {
        assert_eq!(sorted(&applied.cib), sorted(new), "with {shown}");
    }
}

fn ids_are_good(tree: &Element) -> bool {
    let breaks = |c: char| matches!(c, '/' | '\'') || c.is_whitespace();
    let mut seen = BTreeSet::new();
    tree.descendants()
        .filter_map(Element::id)
        .all(|id| !id.is_empty() && !id.contains(breaks) && seen.insert(id))
}

/// Returns a digest that ignores attribute order.
fn sorted(tree: &Element) -> String {
    xml::digest_v1_sorted(tree, Escaping::Modern)
}
