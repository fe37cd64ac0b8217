// SPDX-License-Identifier: GPL-2.0-or-later
//! Upgrades attribute names and values, and sorts attribute sets.
//!
//! Sets are moved after their siblings, in score order. That is the order in which they apply, so behaviour
//! is unchanged; later steps rely on it.

use super::{CHANGED, id, marked_changed};
use crate::upgrade::note::Note;
use crate::upgrade::walk::{self, Ancestors, Transform, descend, descend_in_order};
use model::options::RETIRED_NAMES;
use std::cmp::Ordering;
use xml::{Element, Node};

/// The highest index that a level of fencing can have.
const LAST_FENCING_LEVEL: f64 = 9.0;

/// The first step.
pub(in crate::upgrade) fn upgrade(cib: &Element, notes: &mut Vec<Note>) -> Element {
    walk::transform(cib, &mut Values { notes })
}

struct Values<'a> {
    notes: &'a mut Vec<Note>,
}

impl Transform for Values<'_> {
    fn element(&mut self, element: &Element, above: Option<&Ancestors<'_>>, out: &mut Vec<Node>) {
        let element = match element.name() {
            "cib" => element.clone().with_attr("validate-with", "pacemaker-4.0"),
            "nvpair" => match self.pair(element, above.map_or("", Ancestors::parent)) {
                Some(pair) => pair,
                None => return,
            },
            "date_spec" => self.date_spec(element),
            "fencing-level" if number(element.attr("index").unwrap_or_default()) > LAST_FENCING_LEVEL => {
                return;
            }
            _ => element.clone(),
        };
        out.push(self.with_sets_in_order(&element, above).into());
    }
}

impl Values<'_> {
    fn pair(&mut self, pair: &Element, parent: &str) -> Option<Element> {
        let name = pair.attr("name").unwrap_or_default();
        let is_property = parent == "cluster_property_set";
        if is_property && name == "remove-after-stop" {
            self.notes.push(Note::RemoveAfterStop { nvpair: id(pair).to_owned() });
            return None;
        }
        let value = pair.attr("value")?;
        if !is_property {
            return Some(pair.clone());
        }
        if let Some((_, new)) = RETIRED_NAMES.iter().find(|(old, _)| *old == name) {
            return Some(marked_changed(pair.clone().with_attr("name", new)));
        }
        if name == "stonith-action" && value == "poweroff" {
            return Some(marked_changed(pair.clone().with_attr("value", "off")));
        }
        Some(pair.clone())
    }

    fn date_spec(&mut self, date_spec: &Element) -> Element {
        let mut new = date_spec.clone();
        if new.remove_attr("moon") {
            self.notes.push(Note::Moon { date_spec: id(date_spec).to_owned() });
            new.set_attr(CHANGED, "1");
        }
        new
    }

    fn with_sets_in_order(&mut self, element: &Element, above: Option<&Ancestors<'_>>) -> Element {
        let is_set = |node: &Node| {
            node.element().is_some_and(|element| {
                matches!(
                    element.name(),
                    "cluster_property_set" | "instance_attributes" | "meta_attributes" | "utilization"
                )
            })
        };
        if !element.children().iter().any(is_set) {
            return descend(self, element, above);
        }
        let (mut sets, mut content): (Vec<&Node>, Vec<&Node>) =
            element.children().iter().partition(|node| is_set(node));
        sets.sort_by(|a, b| match (a.element(), b.element()) {
            (Some(a), Some(b)) => Rank::of(a).compare(&Rank::of(b)),
            _ => Ordering::Equal,
        });
        content.extend(sets);
        descend_in_order(self, element, content.into_iter(), above)
    }
}

/// The sort key of a set: `cib-bootstrap-options` first, then by descending score. Scores that are NaN in
/// XPath, such as `+9`, come last.
struct Rank {
    bootstrap: bool,
    group: u8,
    score: f64,
}

impl Rank {
    fn of(set: &Element) -> Rank {
        let bootstrap = set.name() == "cluster_property_set" && set.id() == Some("cib-bootstrap-options");
        let (group, score) = match set.attr("score") {
            None => (2, 0.0),
            Some("INFINITY" | "+INFINITY") => (0, 0.0),
            Some("-INFINITY") => (4, 0.0),
            Some(text) => match number(text) {
                score if score > 0.0 => (1, score),
                score if score < 0.0 => (3, score),
                score if score.is_nan() => (5, 0.0),
                _ => (2, 0.0),
            },
        };
        Rank { bootstrap, group, score }
    }

    fn compare(&self, other: &Rank) -> Ordering {
        other
            .bootstrap
            .cmp(&self.bootstrap)
            .then(self.group.cmp(&other.group))
            .then(other.score.total_cmp(&self.score))
    }
}

/// Parses a number as XPath does: optional minus, digits, optional fraction, surrounding whitespace.
/// Otherwise NaN.
fn number(text: &str) -> f64 {
    let text = text.trim_matches([' ', '\t', '\n', '\r']);
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_number = digits.bytes().any(|byte| byte.is_ascii_digit())
        && digits.bytes().filter(|byte| *byte == b'.').count() <= 1
        && digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if is_number { text.parse().unwrap_or(f64::NAN) } else { f64::NAN }
}
