// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds the CIB that a change would produce. A backup or an edited copy carries the status of the time when it was
//! taken, but the cluster acts on what runs now.

use xml::Element;

/// Attributes of the root that are runtime state, and so go with the status.
const RUNTIME_ATTRIBUTES: [&str; 5] =
    ["have-quorum", "dc-uuid", "execution-date", "no-quorum-panic", "crm_feature_set"];

/// Whether a CIB's status section has any content.
pub fn has_status(cib: &Element) -> bool {
    cib.child("status").is_some_and(|status| status.first_element().is_some())
}

/// Returns `new`, a `cib` or `configuration` element, as a CIB with the status of `old`; `None` for any other element.
pub fn combined(old: &Element, new: &Element) -> Option<Element> {
    let mut combined = match new.name() {
        "cib" => new.clone(),
        "configuration" => {
            let mut cib = old.clone();
            *cib.child_mut("configuration")? = new.clone();
            cib
        }
        _ => return None,
    };
    *combined.child_or_insert("status") =
        old.child("status").cloned().unwrap_or_else(|| Element::new("status"));
    for name in RUNTIME_ATTRIBUTES {
        combined.set_attr_opt(name, old.attr(name));
    }
    Some(combined)
}

/// Returns a patchset without its changes to the status, which a diff of two queries has, and which may no longer apply.
pub fn without_status_changes(mut patch: Element) -> Element {
    let count = patch.elements().count();
    patch.remove_elements(|change| {
        let rest = change.attr("path").and_then(|path| path.strip_prefix("/cib/status"));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    });
    if patch.elements().count() != count {
        patch.remove_attr("digest");
    }
    patch
}

/// Adds the cluster members that `<nodes>` lacks, as the DC does at once, and returns their names. The scheduler ignores
/// the history of a node without an entry, so it would plan starts where the cluster moves resources.
pub fn restore_members(cib: &mut Element) -> Vec<String> {
    let is_member =
        |state: &&Element| node_state::Entry::read(state).is_member() && !node_state::is_remote(state);
    let status = cib.child("status").cloned();
    let Some(nodes) = cib.child_mut("configuration").and_then(|part| part.child_mut("nodes")) else {
        return Vec::new();
    };
    let mut added = Vec::new();
    for state in status.iter().flat_map(node_state::in_status).filter(is_member) {
        let (Some(id), Some(name)) = (state.id(), state.attr("uname")) else { continue };
        let is_it = |node: &Element| node.id() == Some(id) || node_state::is_named(node, name);
        if !nodes.elements().any(is_it) {
            nodes.push(Element::new("node").with_attr("id", id).with_attr("uname", name));
            added.push(name.to_owned());
        }
    }
    added
}
