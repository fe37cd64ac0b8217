// SPDX-License-Identifier: GPL-2.0-or-later
//! Completes a bare `<configuration>`, as `cibadmin --query --scope configuration` and `pcs cluster cib --config` save it.

use ::cib::schema::{self, SchemaVersion};
use model::CompatLevel;
use xml::Element;

/// Wraps a `<configuration>` in a `<cib>` without status. Returns any other document as it is.
///
/// A fragment names no schema, so it gets the newest under which it is valid, or else the newest of all.
pub fn as_cib(document: Element) -> Element {
    if document.name() != "configuration" {
        return document;
    }
    let cib = ::cib::empty(CompatLevel::NEWEST).without_children().with_child(document);
    let claiming = |version: SchemaVersion| cib.clone().with_attr("validate-with", version);
    let is_valid = |&version: &SchemaVersion| {
        schema::is_valid(&claiming(version).with_child(Element::new("status")), version)
    };
    SchemaVersion::ALL.into_iter().rev().find(is_valid).map_or_else(|| cib.clone(), claiming)
}
