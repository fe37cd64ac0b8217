// SPDX-License-Identifier: GPL-2.0-or-later
//! Filters and maps the nvpairs of an attribute set.

use xml::{Element, Node};

/// The treatment of children other than nvpairs. A comment belongs to the element that follows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rest {
    /// Keep other elements, and the comments of kept nvpairs.
    WithPairs,
    /// Keep everything. The comments of kept nvpairs then appear twice.
    Stays,
    /// Keep only the comments of kept nvpairs.
    Goes,
}

/// Returns the set's children, with each nvpair mapped or dropped by `pair`.
pub(super) fn sift(
    set: &Element,
    rest: Rest,
    mut pair: impl FnMut(&Element) -> Option<Element>,
) -> Vec<Node> {
    let mut out = Vec::with_capacity(set.children().len());
    let mut comments: Vec<Node> = Vec::new();
    for child in set.children().iter() {
        match child {
            Node::Element(element) if element.name() == "nvpair" => {
                if let Some(new) = pair(element) {
                    out.append(&mut comments);
                    out.push(new.into());
                }
                comments.clear();
            }
            Node::Element(_) => {
                comments.clear();
                if rest != Rest::Goes {
                    out.push(child.clone());
                }
            }
            other => {
                comments.push(other.clone());
                if rest == Rest::Stays {
                    out.push(other.clone());
                }
            }
        }
    }
    out
}
