// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds, reads and writes the `<node_state>` elements of the CIB's status section.
//!
//! This is not part of the crate `cib`, so that the scheduler and the controller do not depend on its store and schemas.

mod entry;
pub mod history;
mod record;
pub mod set_aside;
mod tracker;

pub use entry::{Entry, Expected, Fields, Join, Since};
pub use record::OpRecord;
pub use tracker::{Replacement, Tracker};
use xml::Element;

/// The name of the element, for paths and patches.
pub const TAG: &str = "node_state";

/// Creates a state that has only an ID.
pub fn new(node_id: impl ToString) -> Element {
    Element::new(TAG).with_attr("id", node_id)
}

/// Iterates over the states of a CIB, which may lack the status section.
pub fn all(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.child("status").into_iter().flat_map(in_status)
}

/// Iterates over the states of a status section.
pub fn in_status(status: &Element) -> impl Iterator<Item = &Element> {
    status.elements_named(TAG)
}

/// Whether a `<node>` or a state is that of the named node.
pub fn is_named(element: &Element, name: &str) -> bool {
    element.attr("uname").is_some_and(|uname| model::NodeName::same(uname, name))
}

/// Looks a node up by its ID.
pub fn find<'c>(cib: &'c Element, node_id: &str) -> Option<&'c Element> {
    cib.child("status")?.child_with_id(TAG, node_id)
}

/// Like [`find`], for a change.
pub fn find_mut<'c>(cib: &'c mut Element, node_id: &str) -> Option<&'c mut Element> {
    cib.child_mut("status")?.child_with_id_mut(TAG, node_id)
}

/// Looks a node up by its name, ignoring case.
pub fn named<'c>(cib: &'c Element, name: &str) -> Option<&'c Element> {
    all(cib).find(|state| is_named(state, name))
}

/// Whether the state is that of a remote or guest node.
pub fn is_remote(state: &Element) -> bool {
    state.attr("remote_node").and_then(model::parse_bool) == Some(true)
}
