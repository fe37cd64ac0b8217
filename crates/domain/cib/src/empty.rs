// SPDX-License-Identifier: GPL-2.0-or-later
//! The initial CIB of a new cluster.

use crate::schema::SchemaVersion;
use model::CompatLevel;
use xml::Element;

/// Returns an empty CIB. Its version is 0.0.0, so any other CIB supersedes it.
pub fn empty(compat: CompatLevel) -> Element {
    let mut cib = Element::new("cib")
        .with_attr("crm_feature_set", compat.feature_set())
        .with_attr("validate-with", SchemaVersion::newest(compat).to_string());
    let order = if compat.erases_in_place() {
        ["admin_epoch", "epoch", "num_updates"]
    } else {
        ["epoch", "num_updates", "admin_epoch"]
    };
    for field in order {
        cib.set_attr(field, 0);
    }
    cib.with_child(empty_configuration()).with_child(Element::new("status"))
}

/// Adds a default stickiness to an [`empty`] CIB, with the IDs of a Pacemaker that was built with one.
pub fn with_stickiness(mut cib: Element, stickiness: Option<u32>) -> Element {
    if let Some(stickiness) = stickiness {
        let pair = Element::new("nvpair")
            .with_attr("id", "build-resource-stickiness")
            .with_attr("name", "resource-stickiness")
            .with_attr("value", stickiness);
        let set = Element::new("meta_attributes").with_attr("id", "build-resource-defaults").with_child(pair);
        cib.child_or_insert("configuration").child_or_insert("rsc_defaults").push(set);
    }
    cib
}

/// The configuration of an empty CIB.
pub(crate) fn empty_configuration() -> Element {
    ["crm_config", "nodes", "resources", "constraints"]
        .into_iter()
        .fold(Element::new("configuration"), |configuration, name| {
            configuration.with_child(Element::new(name))
        })
}
