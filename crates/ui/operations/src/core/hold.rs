// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds: location constraints and standby attributes that expire by a date rule.
//!
//! The scheduler reports the end of such a rule to the DC, which then schedules again without waiting for
//! `cluster-recheck-interval` (Pacemaker Explained, "Rules": date expressions other than `date_spec`).

use merge::{HOLD_PREFIX, is_hold};
use model::WallTime;
use xml::Element;

pub(crate) const STANDBY: &str = "standby";

/// The value of a held `standby`. Tools write `on` or `off` into the first nvpair of that name that they find, so any
/// other value is an administrator's.
const HELD: &str = "yes";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    Location {
        resource: String,
        /// `None` for all nodes.
        node: Option<String>,
        score: &'static str,
        /// Applies to the promoted role only.
        is_promoted: bool,
    },
    Standby {
        node: String,
    },
}

impl Hold {
    pub fn ban(resource: &str, node: Option<&str>, is_promoted: bool) -> Hold {
        Hold::Location {
            resource: resource.to_owned(),
            node: node.map(str::to_owned),
            score: "-INFINITY",
            is_promoted,
        }
    }

    pub fn pin(resource: &str, node: &str, is_promoted: bool) -> Hold {
        Hold::Location {
            resource: resource.to_owned(),
            node: Some(node.to_owned()),
            score: "INFINITY",
            is_promoted,
        }
    }

    fn add_to(&self, configuration: &mut Element, id: &str, end: WallTime) {
        let part =
            |tag: &'static str, suffix: &str| Element::new(tag).with_attr("id", format!("{id}-{suffix}"));
        let expiry = part("date_expression", "end").with_attr("operation", "lt").with_attr("end", date(end));
        match self {
            Hold::Location { resource, node, score, is_promoted } => {
                let mut rule = part("rule", "rule").with_attr("score", score).with_attr("boolean-op", "and");
                rule.set_attr_opt("role", is_promoted.then_some("Promoted"));
                rule.extend(node.iter().map(|node| {
                    let expression = part("expression", "node").with_attr("attribute", "#uname");
                    expression.with_attr("operation", "eq").with_attr("value", node)
                }));
                let location = Element::new("rsc_location").with_attr("id", id).with_attr("rsc", resource);
                configuration
                    .child_or_insert("constraints")
                    .push(location.with_child(rule.with_child(expiry)));
            }
            Hold::Standby { node } => {
                // Schemas before 3.9 require a score in every rule.
                let rule = part("rule", "rule").with_attr("score", 0).with_child(expiry);
                let pair = part("nvpair", STANDBY).with_attr("name", STANDBY).with_attr("value", HELD);
                let set =
                    Element::new("instance_attributes").with_attr("id", id).with_attr("score", "INFINITY");
                if let Some(entry) = node_entry(configuration, node) {
                    entry.push(set.with_child(rule).with_child(pair));
                }
            }
        }
    }
}

fn date(time: WallTime) -> String {
    output::date::utc(time.secs)
}

/// Returns `cib` with `holds` instead of the earlier holds of `owner`.
pub(crate) fn with_holds(cib: &Element, owner: &str, holds: &[Hold], end: WallTime) -> Element {
    let prefix = format!("{HOLD_PREFIX}{owner}-");
    let mut cib = without(cib, |hold| hold.id().is_some_and(|id| id.starts_with(&prefix)));
    for (number, hold) in holds.iter().enumerate() {
        hold.add_to(cib.child_or_insert("configuration"), &format!("{prefix}{number}"), end);
    }
    cib
}

/// Returns `cib` without the holds of any operation that have expired.
pub(crate) fn without_expired(cib: &Element, now: WallTime) -> Element {
    // Dates in this format sort as text.
    let now = date(now);
    without(cib, |hold| hold.descendants().filter_map(|part| part.attr("end")).any(|end| *end < *now))
}

fn without(cib: &Element, is_meant: impl Fn(&Element) -> bool) -> Element {
    let is_meant = |element: &Element| is_hold(element) && is_meant(element);
    let mut cib = cib.clone();
    let configuration = cib.child_or_insert("configuration");
    if let Some(constraints) = configuration.child_mut("constraints") {
        constraints.remove_elements(is_meant);
    }
    for node in configuration.child_mut("nodes").into_iter().flat_map(Element::elements_mut) {
        let pairs = node.elements().filter(|set| is_meant(set)).flat_map(|set| set.elements_named("nvpair"));
        let chosen =
            pairs.filter_map(|pair| pair.attr("value")).find(|value| *value != HELD).map(str::to_owned);
        node.remove_elements(is_meant);
        if let Some(value) = chosen {
            set_standby(node, &value);
        }
    }
    cib
}

/// Returns a node's entry. Adds one for a remote or guest node that has none, as `crm_attribute` does.
pub(crate) fn node_entry<'c>(configuration: &'c mut Element, name: &str) -> Option<&'c mut Element> {
    let nodes = configuration.child_or_insert("nodes");
    let is_it = |node: &Element| node.attr("uname").is_some_and(|uname| uname.eq_ignore_ascii_case(name));
    if !nodes.elements().any(is_it) {
        nodes.push(
            Element::new("node").with_attr("id", name).with_attr("type", "remote").with_attr("uname", name),
        );
    }
    nodes.elements_mut().find(|node| is_it(node))
}

/// Iterates over a node's sets that apply unconditionally.
pub(crate) fn plain_sets(node: &mut Element) -> impl Iterator<Item = &mut Element> {
    node.elements_mut().filter(|set| {
        set.name() == "instance_attributes" && set.id().is_some() && set.child("rule").is_none()
    })
}

/// Sets a node's permanent `standby` attribute, under the IDs that `crm_attribute` would choose.
pub(crate) fn set_standby(node: &mut Element, value: &str) {
    let pairs =
        plain_sets(node).flat_map(Element::elements_mut).filter(|pair| pair.attr("name") == Some(STANDBY));
    if pairs.map(|pair| pair.set_attr("value", value)).count() > 0 {
        return;
    }
    let id = xml::sanitized_id(&format!("nodes-{}", node.id().unwrap_or_default()));
    if plain_sets(node).next().is_none() {
        node.push(Element::new("instance_attributes").with_attr("id", &id));
    }
    if let Some(set) = plain_sets(node).next() {
        let pair = Element::new("nvpair").with_attr("id", format!("{id}-{STANDBY}"));
        set.push(pair.with_attr("name", STANDBY).with_attr("value", value));
    }
}
