// SPDX-License-Identifier: GPL-2.0-or-later
//! Random CIB mutations that imitate administrators and cluster events. Mutations that violate the schema are
//! discarded.

mod constraints;
mod editor;
mod history;
mod options;
mod resources;
mod unmanaged;

use super::random_cib::{Choices, MOMENT};
use cib::schema::{SchemaVersion, is_valid};
use cib::upgrade::upgrade;
use editor::Editor;
use model::CompatLevel;
use xml::Element;

/// A mutation. Returns `None` if it does not apply.
type Change = fn(&mut Editor, &mut Choices) -> Option<()>;

/// The mutations, with their relative weights.
const CHANGES: [(usize, Change); 21] = [
    (8, unmanaged::restrict_resource),
    (6, options::cluster_option),
    (2, options::default_option),
    (4, options::node_attribute),
    (3, options::transient_attribute),
    (3, options::fail_count),
    (2, options::utilization),
    (5, options::node_state),
    (8, resources::meta_attribute),
    (2, resources::parameter),
    (5, resources::operation),
    (2, resources::operation_gone),
    (2, resources::resource_gone),
    (2, resources::into_clone),
    (1, resources::template),
    (1, resources::tag),
    (9, constraints::constraint),
    (2, constraints::constraint_gone),
    (8, history::result),
    (3, history::more),
    (2, history::gone),
];

/// Returns the CIB with several mutations and a fixed `execution-date`.
pub fn mutate(cib: &Element, choices: &mut Choices) -> Element {
    let mut cib = cib.clone();
    // Usually upgrade first: new features need the newest schema, which also loads faster.
    if !choices.chance(7) {
        cib = upgrade(&cib, None, CompatLevel::NEWEST).cib;
    }
    if cib.attr("execution-date").is_none() {
        let times =
            cib.descendants().filter_map(|element| element.attr("last-rc-change")?.parse::<i64>().ok());
        cib.set_attr("execution-date", times.max().map_or(MOMENT, |last| last + 60));
    }
    let all: usize = CHANGES.iter().map(|(weight, _)| weight).sum();
    for number in 0..1 + choices.next(14) {
        let mut which = choices.next(all);
        let change = CHANGES.iter().find(|(weight, _)| {
            let found = which < *weight;
            which = which.saturating_sub(*weight);
            found
        });
        if let Some((_, change)) = change {
            cib = changed(cib, number, *change, choices);
        }
    }
    cib
}

/// Returns the CIB with some resources unmanaged, blocked or disabled.
pub fn restrict_resources(cib: &Element, choices: &mut Choices) -> Element {
    (0..=choices.next(2))
        .fold(cib.clone(), |cib, number| changed(cib, number, unmanaged::restrict_resource, choices))
}

/// Applies a mutation. Returns the CIB unchanged if it does not apply or the result is invalid.
fn changed(cib: Element, number: usize, change: Change, choices: &mut Choices) -> Element {
    let newest = SchemaVersion::newest(CompatLevel::NEWEST);
    let version = cib.attr("validate-with").and_then(|text| text.parse().ok()).unwrap_or(newest);
    let mut editor = Editor::new(&cib, number);
    if change(&mut editor, choices).is_some() && is_valid(&editor.cib, version) { editor.cib } else { cib }
}
