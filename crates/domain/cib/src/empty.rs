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

/// The configuration of an empty CIB.
pub(crate) fn empty_configuration() -> Element {
    ["crm_config", "nodes", "resources", "constraints"]
        .into_iter()
        .fold(Element::new("configuration"), |configuration, name| {
            configuration.with_child(Element::new(name))
        })
}
