// SPDX-License-Identifier: GPL-2.0-or-later
//! Top-down tree traversal for transforms, with access to each element's ancestors.
//!
//! Unchanged subtrees stay shared with the input. The traversal is recursive, so callers reject deep trees
//! with [`deeper_than`].

use xml::{Element, Node};

/// The nesting limit, equal to the parser's.
pub(super) const MAX_DEPTH: usize = 256;

/// An element's ancestors, as a linked list.
#[derive(Clone, Copy)]
pub(super) struct Ancestors<'a> {
    element: &'a Element,
    next: Option<&'a Ancestors<'a>>,
}

impl Ancestors<'_> {
    /// The parent's name.
    pub fn parent(&self) -> &str {
        self.element.name()
    }

    /// The parent's id.
    pub fn parent_id(&self) -> &str {
        self.element.id().unwrap_or_default()
    }

    /// The name of the parent's parent.
    pub fn grandparent(&self) -> &str {
        self.next.map_or("", Ancestors::parent)
    }
}

/// A transform: a rule for every element it wants to change.
pub(super) trait Transform {
    /// Appends an element's replacement (zero or more nodes) to `out`. Implementations default to
    /// [`descend`].
    fn element(&mut self, element: &Element, above: Option<&Ancestors<'_>>, out: &mut Vec<Node>);
}

/// The whole tree, transformed. A root for which there is not exactly one element afterwards stays as it was.
pub(super) fn transform(root: &Element, rules: &mut impl Transform) -> Element {
    let mut out = Vec::with_capacity(1);
    rules.element(root, None, &mut out);
    match out.pop() {
        Some(Node::Element(new)) if out.is_empty() => new,
        _ => root.clone(),
    }
}

/// The element, with everything below it transformed.
pub(super) fn descend<T: Transform>(
    rules: &mut T,
    element: &Element,
    above: Option<&Ancestors<'_>>,
) -> Element {
    descend_in_order(rules, element, element.children().iter(), above)
}

/// The element, with its children transformed in an order of the caller's.
pub(super) fn descend_in_order<'a, T: Transform>(
    rules: &mut T,
    element: &Element,
    children: impl ExactSizeIterator<Item = &'a Node>,
    above: Option<&Ancestors<'_>>,
) -> Element {
    let mut out = Vec::with_capacity(children.len());
    let here = Ancestors { element, next: above };
    for child in children {
        match child {
            Node::Element(child) => rules.element(child, Some(&here), &mut out),
            other => out.push(other.clone()),
        }
    }
    with_children(element, out)
}

/// The element with other children; itself if they are the ones it has.
pub(super) fn with_children(element: &Element, children: Vec<Node>) -> Element {
    let same = |(old, new): (&Node, &Node)| old.is_shared_with(new);
    if element.children().len() == children.len() && element.children().iter().zip(&children).all(same) {
        return element.clone();
    }
    element.without_children().with_children(children)
}

/// The element with its attributes and children under another name.
pub(super) fn renamed(element: &Element, name: &'static str) -> Element {
    let mut renamed = Element::new(name);
    renamed.replace_attrs(element);
    renamed.with_children(element.children().iter().cloned())
}

/// Whether the tree has more than `max` levels.
pub(super) fn deeper_than(root: &Element, max: usize) -> bool {
    let mut open = vec![(root, 1)];
    while let Some((element, depth)) = open.pop() {
        if depth > max {
            return true;
        }
        open.extend(element.elements().map(|child| (child, depth + 1)));
    }
    false
}
