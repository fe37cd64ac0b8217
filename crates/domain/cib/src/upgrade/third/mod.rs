// SPDX-License-Identifier: GPL-2.0-or-later
//! The upgrade from schema 3.x to 4.0, which converts or drops deprecated syntax.
//!
//! References are expanded first ([`references::expand`]), because their meaning may depend on context.
//! Then come [`values`], [`legacy`], [`lifetime`] and [`unsupported`]. Finally copies become references
//! again; if the original was dropped, the first copy replaces it ([`references::restore`]).
//!
//! Two temporary attributes, which no schema allows, carry state between the steps: [`ORIGINAL`] is `0` on
//! elements that were not in the input, and [`CHANGED`] marks elements with a changed attribute.

pub(super) mod legacy;
pub(super) mod lifetime;
pub(super) mod references;
#[cfg(test)]
mod tests;
pub(super) mod unsupported;
pub(super) mod values;

use xml::{Element, Node};

/// The prefix of generated IDs.
const PREFIX: &str = "pcmk__3_10_upgrade-";

/// Marks a copied or new element.
pub(super) const ORIGINAL: &str = "original";

/// Marks an element with a changed attribute.
pub(super) const CHANGED: &str = "changed";

fn id(element: &Element) -> &str {
    element.id().unwrap_or_default()
}

fn marked_new(element: Element) -> Element {
    element.with_attr(ORIGINAL, "0")
}

fn marked_changed(element: Element) -> Element {
    element.with_attr(CHANGED, "1")
}

fn is_original(element: &Element) -> bool {
    element.attr(ORIGINAL).is_none()
}

/// The element and everything in it, marked as a copy.
fn as_copy(element: &Element) -> Element {
    let content = element.children().iter().map(|child| match child {
        Node::Element(child) => as_copy(child).into(),
        other => other.clone(),
    });
    let content: Vec<Node> = content.collect();
    marked_new(super::walk::with_children(element, content))
}
