// SPDX-License-Identifier: GPL-2.0-or-later
//! The size of a tree in its compact form, measured without writing it, and updated at the cost of a change.

use crate::write::{Escaping, Sink, escape};
use crate::{Element, Limits, Node};

/// The extent of what [`crate::write_compact`] writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    pub bytes: usize,
    /// Elements and comments.
    pub nodes: usize,
    /// Elements that the parser would refuse, for the number of their attributes or the length of a value.
    pub unreadable: usize,
}

struct Counter(usize);

impl Sink for Counter {
    fn push(&mut self, text: &str) {
        self.0 += text.len();
    }
}

impl Size {
    pub fn of(root: &Element) -> Size {
        let mut size = Size::default();
        root.descendants().for_each(|element| {
            size.add_tags(element);
            element.children().iter().for_each(|node| size.add_comment(node));
        });
        size
    }

    /// Returns the size of `new`, given that `self` is that of `old`. Shared subtrees are skipped.
    #[must_use]
    pub fn after(self, old: &Element, new: &Element) -> Size {
        let (mut removed, mut added) = (Size::default(), self);
        let mut pairs = vec![(old, new)];
        while let Some((old, new)) = pairs.pop() {
            removed.add_tags(old);
            added.add_tags(new);
            // Any pairing gives the right sum, and that by position usually finds what is shared.
            for pair in old.children().unshared_pairs(new.children()) {
                match pair {
                    (Some(Node::Element(old)), Some(Node::Element(new))) => pairs.push((old, new)),
                    (old, new) => {
                        old.into_iter().for_each(|node| removed.add_node(node));
                        new.into_iter().for_each(|node| added.add_node(node));
                    }
                }
            }
        }
        Size {
            bytes: added.bytes.saturating_sub(removed.bytes),
            nodes: added.nodes.saturating_sub(removed.nodes),
            unreadable: added.unreadable.saturating_sub(removed.unreadable),
        }
    }

    fn add_node(&mut self, node: &Node) {
        self.add_comment(node);
        if let Some(size) = node.element().map(Size::of) {
            self.bytes += size.bytes;
            self.nodes += size.nodes;
            self.unreadable += size.unreadable;
        }
    }

    fn add_comment(&mut self, node: &Node) {
        if let Node::Comment(text) = node {
            self.bytes += "<!---->".len() + text.len();
            self.nodes += 1;
        }
    }

    /// Adds an element without its children.
    fn add_tags(&mut self, element: &Element) {
        let limits = Limits::default();
        let (mut count, mut longest) = (0, 0);
        for attribute in element.attributes() {
            let mut value = Counter(0);
            escape(attribute.value(), Escaping::Modern, &mut value);
            self.bytes += " =\"\"".len() + attribute.name().len() + value.0;
            (count, longest) = (count + 1, longest.max(value.0));
        }
        let name = element.name().len();
        let is_empty = element.children().iter().all(|node| matches!(node, Node::Text(_)));
        self.bytes += if is_empty { "</>".len() + name } else { "<></>".len() + 2 * name };
        self.nodes += 1;
        self.unreadable += usize::from(count > limits.attributes || longest > limits.value_bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{parse, write_compact};

    #[test]
    fn size_is_that_of_the_compact_form_after_any_edit() {
        let mut tree = parse("<a x='&lt;\"ä'><!-- c --><b><c/></b><d/></a>").unwrap();
        tree.extend((0..100).map(|number| Element::new("e").with_attr("id", number)));
        let mut size = Size::of(&tree);
        assert_eq!((size.bytes, size.nodes), (write_compact(&tree).len(), 105));
        let edits: [fn(&mut Element); 6] = [
            |tree| tree.child_or_insert("d").push(Element::new("long-name")),
            |tree| tree.insert(50, Element::new("f").with_child(Element::new("g"))),
            |tree| drop(tree.remove_at(&[0])),
            |tree| {
                assert_eq!(tree.remove_elements(|child| child.id().is_some_and(|id| id.ends_with('7'))), 10)
            },
            |tree| tree.child_or_insert("e").set_attr("y", "&\n"),
            |tree| *tree = Element::new("other"),
        ];
        for edit in edits {
            let old = tree.clone();
            edit(&mut tree);
            size = size.after(&old, &tree);
            assert_eq!((size, size.bytes), (Size::of(&tree), write_compact(&tree).len()));
        }
    }

    #[test]
    fn unreadable_elements_are_those_that_the_parser_refuses() {
        let limits = Limits::default();
        let with_attributes = |count| {
            (0..count).fold(Element::new("a"), |element, number| element.with_attr(format!("n{number}"), 1))
        };
        let with_quotes = |count| Element::new("a").with_attr("v", "\"".repeat(count));
        let quotes = limits.value_bytes / "&quot;".len();
        let elements = [
            (with_attributes(limits.attributes), 0),
            (with_attributes(limits.attributes + 1), 1),
            (with_quotes(quotes), 0),
            (with_quotes(quotes + 1), 1),
        ];
        for (element, unreadable) in elements {
            assert_eq!(Size::of(&element).unreadable, unreadable);
            assert_eq!(parse(&write_compact(&element)).is_err(), unreadable == 1);
        }
    }
}
