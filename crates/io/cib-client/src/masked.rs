// SPDX-License-Identifier: GPL-2.0-or-later
//! CIBs whose passwords `crm_report` or another tool has masked, or that a viewer has saved.

use crate::filtered::without_definition_changes;
use merge::secrets::FREE_TEXT;
use model::WallTime;
use model::secret::has_mask;
use std::collections::BTreeSet;
use xml::Element;

/// Returns the IDs of the elements with a masked value; for a bundle's container, that of the bundle.
pub fn masked_values(document: &Element) -> Vec<&str> {
    let is_masked =
        |element: &&Element| FREE_TEXT.iter().any(|name| element.attr(name).is_some_and(has_mask));
    let parents = document.child("configuration").unwrap_or(document).descendants();
    let ids = parents
        .flat_map(|parent| parent.elements().filter(is_masked).filter_map(|it| it.id().or(parent.id())));
    ids.collect()
}

/// Whether an element of the status, or one below it, has a masked digest.
fn has_masked_digest(element: &Element) -> bool {
    element.descendants().any(|entry| entry.attr("op-digest").is_some_and(has_mask))
}

/// Returns a CIB in which resources with masked parameters or digests count as running with their present definition. Otherwise
/// each would seem due for a restart. The result must never be written back.
pub fn without_masked_changes(cib: Element, now: WallTime) -> Element {
    if masked_values(&cib).is_empty() && !cib.child("status").is_some_and(has_masked_digest) {
        return cib;
    }
    let resources =
        || cib.descend(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    let is_masked = |element: &&Element| {
        matches!(element.name(), "primitive" | "template") && !masked_values(element).is_empty()
    };
    let holders: BTreeSet<&str> = resources().filter(is_masked).filter_map(Element::id).collect();
    let heirs = resources().filter(|element| element.attr("template").is_some_and(|id| holders.contains(id)));
    let masked: BTreeSet<&str> = heirs.filter_map(Element::id).chain(holders.iter().copied()).collect();

    // Only digests differ, so the two trees have the same shape.
    let mut result = without_definition_changes(cib.clone(), now);
    let old_states = cib.child("status").into_iter().flat_map(Element::elements);
    for (state, old_state) in result.child_or_insert("status").elements_mut().zip(old_states) {
        let histories = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources"));
        let old_histories =
            old_state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements);
        for (history, old) in histories.into_iter().flat_map(Element::elements_mut).zip(old_histories) {
            let primitive = old.id().and_then(|id| id.split(':').next()).unwrap_or_default();
            if !masked.contains(primitive) && !has_masked_digest(old) {
                *history = old.clone();
            }
        }
    }
    result
}
