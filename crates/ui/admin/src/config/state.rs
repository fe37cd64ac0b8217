// SPDX-License-Identifier: GPL-2.0-or-later
//! Settings in which agents and fence handlers may keep state, such as which replica is current. An old value of one can
//! get stale data promoted. The CIB does not record a setting's author, so they are known by their place.

use super::document::Document;
use advice::explain::is_drbd_constraint;
use model::options::cluster_option;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The settings by which an administrator keeps the cluster off a node or its resources.
const MODES: [&str; 3] = ["standby", "maintenance", "maintenance-mode"];

/// The settings that a change must not touch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keep {
    State,
    /// Also standby and maintenance.
    StateAndModes,
}

/// Takes these settings out of both sides of a change. Returns the names of those that it would have changed.
pub(super) fn set_aside(base: &mut Document, proposed: &mut Document, keep: Keep) -> BTreeSet<String> {
    let [old, new] = [base, proposed].map(|document| take(&mut document.configuration, keep));
    let is_same = |name: &String| old.get(name).zip(new.get(name)).is_some_and(|(a, b)| merge::is_same(a, b));
    old.keys().chain(new.keys()).filter(|name| !is_same(name)).cloned().collect()
}

fn take(configuration: &mut Element, keep: Keep) -> BTreeMap<String, Element> {
    let mut taken = BTreeMap::new();
    let mut take_pairs = |holder: &mut Element, owner: &str, is_state: fn(&Element, &str) -> bool| {
        // Agents write no rules.
        for set in holder.elements_mut().filter(|set| set.child("rule").is_none()) {
            let head = set.without_children();
            let is_kept = |name: &&str| {
                if MODES.contains(name) { keep == Keep::StateAndModes } else { is_state(&head, name) }
            };
            take_children(set, &mut taken, |pair| {
                Some(format!("{} of {owner}", pair.attr("name").filter(is_kept)?))
            });
        }
        holder.remove_elements(|set| set.id().is_some() && set.children().is_empty());
    };
    for node in configuration.child_mut("nodes").into_iter().flat_map(Element::elements_mut) {
        let owner = node.attr("uname").unwrap_or_default().to_owned();
        take_pairs(node, &owner, |set, _| set.name() == "instance_attributes");
    }
    if let Some(options) = configuration.child_mut("crm_config") {
        take_pairs(options, "the cluster", |set, name| {
            set.id() != Some("cib-bootstrap-options") && cluster_option(name).is_none()
        });
    }
    if let Some(constraints) = configuration.child_mut("constraints") {
        take_children(constraints, &mut taken, |it| {
            it.id().filter(|id| is_drbd_constraint(id)).map(str::to_owned)
        });
    }
    taken
}

/// Moves the children that get a name.
fn take_children(
    parent: &mut Element,
    taken: &mut BTreeMap<String, Element>,
    name: impl Fn(&Element) -> Option<String>,
) {
    taken.extend(parent.elements().filter_map(|child| Some((name(child)?, child.clone()))));
    parent.remove_elements(|child| name(child).is_some());
}
