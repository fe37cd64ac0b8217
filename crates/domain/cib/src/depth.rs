// SPDX-License-Identifier: GPL-2.0-or-later
//! Limits on element nesting.
//!
//! Our parser has the same depth limit as libxml2, but operations can build a deeper tree than any parsed
//! input. Such a CIB could not be read back from disk or by a peer, so the operation is rejected. The limit
//! also bounds the stack use of all code that recurses over a CIB.

use xml::{Element, Node};

/// The maximum depth of a request's input, equal to the parser's limit.
pub(crate) const INPUT: usize = 256;

/// The maximum depth of a CIB, which leaves room for message envelopes.
pub(crate) const CIB: usize = 240;

/// Whether an element has more than `limit` levels, itself included.
pub(crate) fn exceeds(element: &Element, limit: usize) -> bool {
    change_exceeds(None, element, limit)
}

/// Whether `new` has more than `limit` levels, ignoring subtrees shared with `old`.
pub(crate) fn change_exceeds(old: Option<&Element>, new: &Element, limit: usize) -> bool {
    let mut waiting = vec![(old, new, 1)];
    while let Some((old, new, depth)) = waiting.pop() {
        if old.is_some_and(|old| old.ptr_eq(new)) {
            continue;
        }
        if depth > limit {
            return true;
        }
        let children = new.children();
        let (begin, end) = old.map_or((0, 0), |old| old.children().shared_ends(children));
        for (at, node) in (begin..).zip(children.range(begin..children.len() - end)) {
            if let Node::Element(child) = node {
                // The old child at this position is the likely original. If it is not, the whole subtree is
                // checked.
                let before = old.and_then(|old| old.children().get(at)?.element());
                waiting.push((before, child, depth + 1));
            }
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(levels: usize) -> Element {
        (1..levels).fold(Element::new("x"), |inner, _| Element::new("x").with_child(inner))
    }

    #[test]
    fn levels_are_counted_where_something_changed() {
        assert!(!exceeds(&nested(10), 10) && exceeds(&nested(11), 10));
        assert!(exceeds(&nested(100_000), 256));
        let old = Element::new("x").with_children([nested(3), nested(20), nested(3)]);
        let mut new = old.clone();
        new.insert(1, nested(9));
        // Existing excess depth does not count against the change.
        assert!(!change_exceeds(Some(&old), &new, 10) && exceeds(&new, 10));
        new.insert(0, nested(10));
        assert!(change_exceeds(Some(&old), &new, 10));
    }
}
