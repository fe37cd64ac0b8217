// SPDX-License-Identifier: GPL-2.0-or-later
//! The IDs that statements leave out. They are formed like crmsh's (`new` in its `idmgmt.py`), since a file may refer to them.

use super::object::{MEMBER, TOPOLOGY};
use std::collections::{BTreeMap, BTreeSet};
use xml::{Element, sanitized_id};

/// Whether the element's `id` names another element.
pub(super) fn is_reference(element: &Element) -> bool {
    matches!(element.name(), MEMBER | "resource_ref" | "obj_ref" | "role" | "role_ref")
}

/// Returns the IDs that an element and its descendants define. Those of nodes and ACL users need not be unique.
pub(super) fn defined(element: &Element) -> impl Iterator<Item = &str> {
    let is_unique = |it: &&Element| !matches!(it.name(), "node" | "acl_target" | "acl_group" | "acl_user");
    element.descendants().filter(is_unique).filter(|it| !is_reference(it)).filter_map(Element::id)
}

/// Returns the words by which a configuration may refer to the elements inside of objects.
pub(super) fn referenced(configuration: &Element) -> BTreeSet<&str> {
    let mut words = BTreeSet::new();
    for element in configuration.descendants() {
        words.extend(element.attr("id-ref").into_iter().chain(element.attr("reference")));
        words.extend(element.id().filter(|_| is_reference(element)));
        words.extend(element.attr("xpath").into_iter().flat_map(|xpath| xpath.split(['"', '\''])));
    }
    words
}

pub(super) struct Generator {
    used: BTreeSet<String>,
    /// The next suffix for each ID that was wanted twice.
    suffixes: BTreeMap<String, usize>,
}

impl Generator {
    pub fn avoiding(used: BTreeSet<String>) -> Generator {
        Generator { used, suffixes: BTreeMap::new() }
    }

    /// Gives an ID to each element that needs one. Recursion is bounded by the parser's depth.
    pub fn complete(&mut self, element: &mut Element, prefix: &str) {
        if element.id().is_none() {
            let id = match element.attr("uname") {
                Some(node) => Some(node.to_owned()),
                None => wanted(element, prefix).map(|wanted| self.unique(sanitized_id(&wanted))),
            };
            element.set_attr_opt("id", id);
        }
        let own =
            element.attr("uname").or(element.id()).or((element.name() == TOPOLOGY).then_some("fencing"));
        let prefix = own.unwrap_or(prefix).to_owned();
        element.elements_mut().for_each(|child| self.complete(child, &prefix));
    }

    fn unique(&mut self, wanted: String) -> String {
        let mut id = wanted.clone();
        while !self.used.insert(id.clone()) {
            let suffix = self.suffixes.entry(wanted.clone()).or_default();
            id = format!("{wanted}-{suffix}");
            *suffix += 1;
        }
        id
    }
}

/// Returns `None` for an element that has no ID.
fn wanted(element: &Element, prefix: &str) -> Option<String> {
    let name = element.attr("name").unwrap_or_default();
    Some(match element.name() {
        _ if element.attr("id-ref").is_some() => return None,
        "operations" | TOPOLOGY | "network" | "storage" | "docker" | "podman" | "rkt" => return None,
        tag if tag.starts_with("select") => return None,
        "nvpair" | "attribute" => format!("{prefix}-{name}"),
        "op" => format!("{prefix}-{name}-{}", element.attr("interval").unwrap_or("0")),
        "date_expression" | "op_expression" | "rsc_expression" => format!("{prefix}-expression"),
        "resource_set" | "fencing-level" => prefix.to_owned(),
        tag => format!("{prefix}-{tag}"),
    })
}
