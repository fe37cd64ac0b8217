// SPDX-License-Identifier: GPL-2.0-or-later
//! A node's permanent attributes, above all `standby`.

use super::snapshot::Snapshot;
use merge::hold::{self, STANDBY, is_plain_set};
use xml::Element;

pub(crate) const ON: &str = "on";

/// Returns whether a node is in standby, or will be when it is online.
pub(crate) fn is_in_standby(snapshot: &Snapshot, node: &str) -> bool {
    snapshot.cluster.node_named(node).map(|node| snapshot.cluster.node(node)).is_some_and(|node| {
        node.state.standby
            || node.attributes.get(STANDBY).and_then(|value| model::parse_bool(value)) == Some(true)
    })
}

/// Returns a node's entry. Adds one for a remote or guest node that has none, as `crm_attribute` does.
pub(crate) fn node_entry<'c>(configuration: &'c mut Element, name: &str) -> Option<&'c mut Element> {
    let nodes = configuration.child_or_insert("nodes");
    if !nodes.elements().any(|node| is_named(node, name)) {
        nodes.push(
            Element::new("node").with_attr("id", name).with_attr("type", "remote").with_attr("uname", name),
        );
    }
    nodes.elements_mut().find(|node| is_named(node, name))
}

fn is_named(node: &Element, name: &str) -> bool {
    node_state::is_named(node, name)
}

fn sets<'c>(cib: &'c Element, name: &str) -> impl Iterator<Item = &'c Element> {
    let mut nodes = cib.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
    nodes.find(|node| is_named(node, name)).into_iter().flat_map(Element::elements)
}

pub(crate) fn value<'c>(cib: &'c Element, node: &str) -> Option<&'c str> {
    attribute(cib, node, STANDBY)
}

pub(crate) fn attribute<'c>(cib: &'c Element, node: &str, name: &str) -> Option<&'c str> {
    let mut pairs = sets(cib, node).filter(|set| is_plain_set(set)).flat_map(Element::elements);
    pairs.find(|pair| pair.attr("name") == Some(name))?.attr("value")
}

pub(crate) fn with_value(cib: &Element, node: &str, new: Option<&str>) -> Element {
    with_attribute(cib, node, STANDBY, new)
}

/// Returns `cib` with an attribute set or, for `None`, deleted.
pub(crate) fn with_attribute(cib: &Element, node: &str, name: &str, new: Option<&str>) -> Element {
    let mut changed = cib.clone();
    if new.is_none() && attribute(cib, node, name).is_none() {
        return changed;
    }
    let has_name = |pair: &Element| pair.attr("name") == Some(name);
    match (node_entry(changed.child_or_insert("configuration"), node), new) {
        (Some(entry), Some(value)) => hold::set_attribute(entry, name, value),
        (Some(entry), None) => {
            entry.remove_elements(|set| {
                let count = set.elements().filter(|pair| has_name(pair)).count();
                is_plain_set(set) && count > 0 && count == set.children().len()
            });
            for set in entry.elements_mut().filter(|set| is_plain_set(set)) {
                set.remove_elements(has_name);
            }
        }
        (None, _) => {}
    }
    changed
}

pub(crate) fn with_attributes(cib: &Element, node: &str, values: &[(String, Option<String>)]) -> Element {
    values.iter().fold(cib.clone(), |cib, (name, value)| with_attribute(&cib, node, name, value.as_deref()))
}

/// Returns `cib` without the attribute and without the node's holds, which no DC may be there to end.
pub(crate) fn ended(cib: &Element, node: &str) -> Element {
    with_value(&hold::without(cib, |hold| sets(cib, node).any(|set| set.id() == hold.id())), node, None)
}
