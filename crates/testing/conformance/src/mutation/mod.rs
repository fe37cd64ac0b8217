// SPDX-License-Identifier: GPL-2.0-or-later
//! CIBs as their operators and their clusters would change them: several changes at once, of every kind.
//!
//! Decides: what is changed. Given: a CIB, choices. Leaves to others: what comes of it. What the schema forbids is not done.

mod alone;
mod constraints;
mod history;
mod options;
mod resources;
mod site;

use super::random_cib::{Choices, MOMENT};
use cib::schema::{SchemaVersion, is_valid};
use cib::upgrade::upgrade;
use model::CompatLevel;
use site::Site;
use xml::Element;

/// A change; false if there was nothing to change.
type Change = fn(&mut Site, &mut Choices) -> Option<()>;

/// What is changed, and how often one of its kind is.
const CHANGES: [(usize, Change); 21] = [
    (8, alone::left_alone),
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

/// A CIB with some changes, and what time it is in it.
pub fn mutate(cib: &Element, choices: &mut Choices) -> Element {
    let mut cib = cib.clone();
    // What is new can be said only in new words; and they are read faster.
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

/// A CIB in which some resources have to be left alone.
pub fn leave_alone(cib: &Element, choices: &mut Choices) -> Element {
    (0..=choices.next(2)).fold(cib.clone(), |cib, number| changed(cib, number, alone::left_alone, choices))
}

/// The CIB with a change, if that can be and what comes of it is valid.
fn changed(cib: Element, number: usize, change: Change, choices: &mut Choices) -> Element {
    let newest = SchemaVersion::newest(CompatLevel::NEWEST);
    let version = cib.attr("validate-with").and_then(|text| text.parse().ok()).unwrap_or(newest);
    let mut site = Site::new(&cib, number);
    if change(&mut site, choices).is_some() && is_valid(&site.cib, version) { site.cib } else { cib }
}
