// SPDX-License-Identifier: GPL-2.0-or-later
//! Copy-on-write elements and their child nodes.

use super::attributes::{Attribute, Attributes, Packer, Values};
use super::children::{ChildList, Children, Elements};
use super::key::Ids;
use super::marks::{CachedMarks, Mark, Marks};
use super::name::Name;
use super::shape::{self, Shape};
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// A child of an element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Node {
    /// A child element.
    Element(Element),
    /// Text between elements (kept only where the parser was asked to, as in agents' meta-data).
    Text(Arc<str>),
    /// A comment, without its delimiters.
    Comment(Arc<str>),
}

impl Node {
    /// The element, if it is one.
    pub fn element(&self) -> Option<&Element> {
        match self {
            Node::Element(element) => Some(element),
            Node::Text(_) | Node::Comment(_) => None,
        }
    }

    fn element_mut(&mut self) -> Option<&mut Element> {
        match self {
            Node::Element(element) => Some(element),
            Node::Text(_) | Node::Comment(_) => None,
        }
    }

    /// Whether both are pointer-equal elements, or comments with the same text.
    pub fn is_shared_with(&self, other: &Node) -> bool {
        match (self, other) {
            (Node::Element(one), Node::Element(other)) => one.ptr_eq(other),
            (Node::Comment(one), Node::Comment(other)) => one == other,
            _ => false,
        }
    }
}

impl From<Element> for Node {
    fn from(element: Element) -> Node {
        Node::Element(element)
    }
}

#[derive(Clone)]
struct Inner {
    shape: Arc<Shape>,
    values: Values,
    children: ChildList,
    /// The cached filter of descendant names.
    below: CachedMarks,
}

/// The recursion limit for computing name filters. Deeper subtrees are assumed to contain every name.
const MARKS_DEPTH: usize = 128;

impl Drop for Inner {
    /// Drops iteratively, so that a deep tree cannot overflow the stack.
    fn drop(&mut self) {
        if self.children.len() == 0 {
            return;
        }
        let mut nodes = Vec::new();
        std::mem::take(&mut self.children).dismantle(&mut nodes);
        while let Some(node) = nodes.pop() {
            if let Node::Element(element) = node
                && element.0.children.len() > 0
                && let Some(mut inner) = Arc::into_inner(element.0)
            {
                std::mem::take(&mut inner.children).dismantle(&mut nodes);
            }
        }
    }
}

/// A copy-on-write XML element with its descendants.
///
/// Cloning copies a pointer. A change copies the element and its ancestors with their child lists, or only
/// the affected blocks of long lists. Elements with the same element and attribute names share those names.
#[derive(Clone)]
pub struct Element(Arc<Inner>);

impl Element {
    /// An empty element.
    pub fn new(name: impl Into<Name>) -> Element {
        Element::of_shape(Arc::new(Shape::new(name.into(), Vec::new())), Values::default(), Vec::new())
    }

    /// An element of parts; there must be as many values as the shape has attributes.
    pub(crate) fn of_shape(shape: Arc<Shape>, values: Values, children: Vec<Node>) -> Element {
        Element(Arc::new(Inner { shape, values, children: children.into(), below: CachedMarks::default() }))
    }

    pub fn name(&self) -> &str {
        self.0.shape.name().as_str()
    }

    /// Returns the name in a form that is cheap to clone.
    pub fn name_shared(&self) -> &Name {
        self.0.shape.name()
    }

    pub(super) fn name_key(&self) -> u32 {
        self.0.shape.name_key()
    }

    /// Whether both point to the same allocation, which implies equality.
    pub fn ptr_eq(&self, other: &Element) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Returns a copy with only the name and attributes.
    #[must_use]
    pub fn without_children(&self) -> Element {
        Element::of_shape(Arc::clone(&self.0.shape), self.0.values.clone(), Vec::new())
    }

    /// Returns a copy that shares the list of children of `other` instead of its own.
    pub(crate) fn with_children_of(&self, other: &Element) -> Element {
        let mut copy = self.without_children();
        copy.children_mut().clone_from(&other.0.children);
        copy
    }

    // --- attributes ---------------------------------------------------------------------------------------------

    /// The value of an attribute.
    #[inline]
    pub fn attr(&self, name: &str) -> Option<&str> {
        self.attr_by(shape::place(name), name)
    }

    fn attr_by(&self, place: usize, name: &str) -> Option<&str> {
        let index = self.0.shape.position_by(place, name)?;
        Some(self.0.values.value(self.0.shape.attributes().len(), index))
    }

    /// The `id` attribute.
    pub fn id(&self) -> Option<&str> {
        self.attr("id")
    }

    /// All attributes, in order.
    pub fn attributes(&self) -> Attributes<'_> {
        Attributes::new(&self.0.shape, &self.0.values)
    }

    /// Sets an attribute. An existing one keeps its position; a new one is appended.
    pub fn set_attr(&mut self, name: impl Into<Name>, value: impl ToString) {
        self.set_text(name.into(), &value.to_string());
    }

    fn set_text(&mut self, name: Name, value: &str) {
        let (at, count) = (self.0.shape.position(&name), self.attributes().len());
        let index = at.unwrap_or(count);
        let inner = self.inner_mut();
        if !inner.values.set(count, index, value) {
            let mut packer = Packer::default();
            for other in 0..count.max(index + 1) {
                packer.push(if other == index { value } else { inner.values.value(count, other) });
            }
            inner.values = packer.finish();
        }
        if at.is_none() {
            Arc::make_mut(&mut inner.shape).push(name);
        }
    }

    /// Sets an attribute if there is a value for it.
    pub fn set_attr_opt(&mut self, name: impl Into<Name>, value: Option<impl ToString>) {
        if let Some(value) = value {
            self.set_attr(name, value);
        }
    }

    /// Sets some attributes, each as [`Element::set_attr`] does; no name may come twice.
    pub fn update_attrs(&mut self, changes: &[(Name, Cow<'_, str>)]) {
        let mut names = self.0.shape.attributes().to_vec();
        let mut packer = Packer::default();
        for attribute in self.attributes() {
            let new = changes.iter().find(|(name, _)| name == attribute.name());
            packer.push(new.map_or(attribute.value(), |(_, value)| value));
        }
        for (name, value) in changes {
            if self.0.shape.position(name).is_none() {
                names.push(name.clone());
                packer.push(value);
            }
        }
        self.put_attributes(names, packer);
    }

    /// Sets all attributes, in this order. If a name comes twice, its last value counts.
    pub fn set_attrs<N: Into<Name>, V: AsRef<str>>(&mut self, attributes: impl IntoIterator<Item = (N, V)>) {
        let mut names: Vec<Name> = Vec::new();
        let mut packer = Packer::default();
        let mut again = Vec::new();
        // The parameters of a resource can be thousands. Any other element is faster without a set.
        const SEARCHED_MAX: usize = 32;
        let mut further = std::collections::BTreeSet::new();
        for (name, value) in attributes {
            let name = name.into();
            if names.iter().take(SEARCHED_MAX).any(|known| *known == name)
                || names.len() >= SEARCHED_MAX && !further.insert(name.clone())
            {
                again.push((name, value));
                continue;
            }
            names.push(name);
            packer.push(value.as_ref());
        }
        self.put_attributes(names, packer);
        // Callers of this method tend to build many similar elements, so intern the shape.
        let shape = &mut self.inner_mut().shape;
        let names: Vec<&str> = shape.attributes().iter().map(Name::as_str).collect();
        *shape = Shape::shared(shape.name(), &names);
        for (name, value) in again {
            self.set_attr(name, value.as_ref());
        }
    }

    fn put_attributes(&mut self, names: Vec<Name>, mut packer: Packer) {
        let inner = self.inner_mut();
        if inner.shape.attributes() != names {
            inner.shape = Arc::new(Shape::new(inner.shape.name().clone(), names));
        }
        inner.values = packer.finish();
    }

    /// Removes an attribute, and returns whether it existed.
    pub fn remove_attr(&mut self, name: &str) -> bool {
        let there = self.0.shape.position(name).is_some();
        if there {
            self.retain_attrs(|attribute| attribute.name().as_str() != name);
        }
        there
    }

    /// Keeps the attributes for which `keep` returns true. Calls it once for each.
    pub fn retain_attrs(&mut self, mut keep: impl FnMut(&Attribute<'_>) -> bool) {
        let mut names = Vec::new();
        let mut packer = Packer::default();
        for attribute in self.attributes().iter().filter(|attribute| keep(attribute)) {
            names.push(attribute.name().clone());
            packer.push(attribute.value());
        }
        if names.len() < self.attributes().len() {
            self.put_attributes(names, packer);
        }
    }

    /// Sorts the attributes by name.
    pub fn sort_attrs(&mut self) {
        if self.0.shape.attributes().is_sorted() {
            return;
        }
        let mut sorted: Vec<Attribute<'_>> = self.attributes().iter().collect();
        sorted.sort_by(|a, b| a.name().cmp(b.name()));
        let names = sorted.iter().map(|attribute| attribute.name().clone()).collect();
        let mut packer = Packer::default();
        sorted.iter().for_each(|attribute| packer.push(attribute.value()));
        self.put_attributes(names, packer);
    }

    /// Replaces all attributes with those of `other`, in the same order.
    pub fn replace_attrs(&mut self, other: &Element) {
        let inner = self.inner_mut();
        if !inner.shape.has_same_attributes(&other.0.shape) {
            inner.shape = if inner.shape.name() == other.0.shape.name() {
                Arc::clone(&other.0.shape)
            } else {
                let names = other.0.shape.attributes().to_vec();
                Arc::new(Shape::new(inner.shape.name().clone(), names))
            };
        }
        inner.values = other.0.values.clone();
    }

    /// Builder form of [`Element::set_attr`].
    #[must_use]
    pub fn with_attr(mut self, name: impl Into<Name>, value: impl ToString) -> Element {
        self.set_attr(name, value);
        self
    }

    // --- children -----------------------------------------------------------------------------------------------

    /// All children: elements, comments, text.
    pub fn children(&self) -> Children<'_> {
        Children(&self.0.children)
    }

    /// The child elements, in order.
    pub fn elements(&self) -> Elements<'_> {
        Elements(self.children().iter())
    }

    /// The child elements of a name, in order.
    pub fn elements_named<'a>(
        &'a self,
        name: &'a str,
    ) -> impl DoubleEndedIterator<Item = &'a Element> + Clone {
        self.elements().filter(move |element| element.name() == name)
    }

    /// The first child element of a name.
    pub fn child(&self, name: &str) -> Option<&Element> {
        self.children().get(self.position(name, Ids::Any)?)?.element()
    }

    /// The first child element of a name and `id`.
    pub fn child_with_id(&self, name: &str, id: &str) -> Option<&Element> {
        self.children().get(self.position(name, Ids::Is(id))?)?.element()
    }

    /// Returns the position, among all children, of the first element with this name and ID.
    pub fn position(&self, name: &str, ids: Ids<'_>) -> Option<usize> {
        self.children().position(0..usize::MAX, name, ids)
    }

    /// The first child element.
    pub fn first_element(&self) -> Option<&Element> {
        self.elements().next()
    }

    /// Follows child names downwards, the first of each.
    pub fn descend(&self, path: &[&str]) -> Option<&Element> {
        path.iter().try_fold(self, |element, name| element.child(name))
    }

    /// Concatenates the direct text children.
    pub fn text(&self) -> String {
        let texts = self.children().iter().filter_map(|node| match node {
            Node::Text(text) => Some(&**text),
            Node::Element(_) | Node::Comment(_) => None,
        });
        texts.collect()
    }

    /// Adds a child at the end.
    pub fn push(&mut self, child: impl Into<Node>) {
        self.insert(usize::MAX, child);
    }

    /// Inserts a child at `index`, or appends it if `index` is out of range.
    pub fn insert(&mut self, index: usize, child: impl Into<Node>) {
        self.children_mut().insert(index, child.into());
    }

    /// Adds children at the end.
    pub fn extend<N: Into<Node>>(&mut self, children: impl IntoIterator<Item = N>) {
        let new: Vec<Node> = children.into_iter().map(Into::into).collect();
        if new.is_empty() {
            return;
        }
        let kids = self.children_mut();
        if kids.len() == 0 {
            *kids = new.into();
        } else {
            new.into_iter().for_each(|node| kids.insert(usize::MAX, node));
        }
    }

    /// Builder form of [`Element::push`].
    #[must_use]
    pub fn with_child(mut self, child: impl Into<Node>) -> Element {
        self.push(child);
        self
    }

    /// Builder form of [`Element::extend`].
    #[must_use]
    pub fn with_children<N: Into<Node>>(mut self, children: impl IntoIterator<Item = N>) -> Element {
        self.extend(children);
        self
    }

    /// Removes and returns the child at `index`; `None` if out of range.
    pub fn remove(&mut self, index: usize) -> Option<Node> {
        self.children().get(index)?;
        self.children_mut().remove(index)
    }

    /// Removes and returns the last child.
    pub fn pop(&mut self) -> Option<Node> {
        self.remove(self.children().len().checked_sub(1)?)
    }

    /// Replaces the child at `index`, and returns the old one. If out of range, changes nothing and returns
    /// `None`.
    pub fn replace(&mut self, index: usize, child: impl Into<Node>) -> Option<Node> {
        self.children().get(index)?;
        let slot = self.children_mut().get_mut(index)?;
        Some(std::mem::replace(slot, child.into()))
    }

    /// Replaces all children.
    pub fn set_children<N: Into<Node>>(&mut self, children: impl IntoIterator<Item = N>) {
        let nodes: Vec<Node> = children.into_iter().map(Into::into).collect();
        *self.children_mut() = nodes.into();
    }

    /// Removes all children.
    pub fn clear(&mut self) {
        if !self.children().is_empty() {
            *self.children_mut() = ChildList::default();
        }
    }

    /// Keeps the children for which `keep` returns true, calling it once for each. Returns the number
    /// removed; if that is 0, nothing is copied.
    pub fn retain(&mut self, mut keep: impl FnMut(&Node) -> bool) -> usize {
        let gone: Vec<usize> =
            self.children().iter().enumerate().filter(|(_, node)| !keep(node)).map(|(at, _)| at).collect();
        let count = self.children().len();
        if gone.len() > 4 && gone.len() * 8 > count {
            let mut left = gone.iter().copied().peekable();
            let stay = self.children().iter().enumerate().filter(|(at, _)| left.next_if_eq(at).is_none());
            let stay: Vec<Node> = stay.map(|(_, node)| node.clone()).collect();
            *self.children_mut() = stay.into();
        } else if !gone.is_empty() {
            let children = self.children_mut();
            gone.iter().rev().for_each(|&at| drop(children.remove(at)));
        }
        gone.len()
    }

    /// Removes the matching child elements, and returns their number.
    pub fn remove_elements(&mut self, mut matches: impl FnMut(&Element) -> bool) -> usize {
        self.retain(|node| !node.element().is_some_and(&mut matches))
    }

    /// Iterates mutably over the child elements. Always unshares the list, but copies only the elements that
    /// are changed.
    pub fn elements_mut(&mut self) -> impl Iterator<Item = &mut Element> {
        self.children_mut().all_mut().into_iter().filter_map(Node::element_mut)
    }

    /// Mutable form of [`Element::child`].
    pub fn child_mut(&mut self, name: &str) -> Option<&mut Element> {
        self.element_at_mut(self.position(name, Ids::Any)?)
    }

    /// Mutable form of [`Element::child_with_id`].
    pub fn child_with_id_mut(&mut self, name: &str, id: &str) -> Option<&mut Element> {
        self.element_at_mut(self.position(name, Ids::Is(id))?)
    }

    /// Returns the first child element with this name, appending an empty one if there is none.
    pub fn child_or_insert(&mut self, name: &'static str) -> &mut Element {
        let index = self.position(name, Ids::Any).unwrap_or_else(|| {
            self.push(Element::new(name));
            self.children().len() - 1
        });
        match self.children_mut().get_mut(index) {
            Some(Node::Element(element)) => element,
            _ => unreachable!("the index is that of an element"),
        }
    }

    /// Returns the child at `index` mutably; `None` if it is missing or not an element.
    pub fn element_at_mut(&mut self, index: usize) -> Option<&mut Element> {
        self.children().get(index)?.element()?;
        self.children_mut().get_mut(index)?.element_mut()
    }

    /// This element and all elements below, parents before children.
    pub fn descendants(&self) -> Descendants<'_> {
        Descendants { this: Some(self), levels: Vec::new() }
    }

    /// Whether a descendant may have this name, for pruning searches. False positives are possible, false
    /// negatives are not. The filter is cached, and partly recomputed on the first call after a change.
    pub fn may_hold(&self, name: &str) -> bool {
        self.may_hold_marked(Mark::of(name))
    }

    pub(crate) fn may_hold_marked(&self, mark: Mark) -> bool {
        self.marks_below(MARKS_DEPTH).has(mark)
    }

    fn marks_below(&self, depth: usize) -> Marks {
        if self.0.children.len() == 0 {
            return Marks::NONE;
        }
        let Some(depth) = depth.checked_sub(1) else { return Marks::ALL };
        self.0.below.get_or_compute(|| self.0.children.marks(depth))
    }

    /// Returns the filter of this element's name and those of its descendants, down to `depth`.
    pub(super) fn marks(&self, depth: usize) -> Marks {
        self.marks_below(depth).with(Mark::of_key(self.name_key()))
    }

    /// For changes of attributes only.
    fn inner_mut(&mut self) -> &mut Inner {
        Arc::make_mut(&mut self.0)
    }

    fn children_mut(&mut self) -> &mut ChildList {
        let inner = Arc::make_mut(&mut self.0);
        inner.below.forget();
        &mut inner.children
    }
}

/// Depth-first walk over elements, see [`Element::descendants`].
pub struct Descendants<'a> {
    this: Option<&'a Element>,
    /// The remaining children at each level.
    levels: Vec<Elements<'a>>,
}

impl<'a> Iterator for Descendants<'a> {
    type Item = &'a Element;

    fn next(&mut self) -> Option<&'a Element> {
        if let Some(this) = self.this.take() {
            self.levels.push(this.elements());
            return Some(this);
        }
        loop {
            match self.levels.last_mut()?.next() {
                Some(element) => {
                    if !element.children().is_empty() {
                        self.levels.push(element.elements());
                    }
                    return Some(element);
                }
                None => drop(self.levels.pop()),
            }
        }
    }
}

impl PartialEq for Element {
    /// Compares iteratively, skipping shared subtrees.
    fn eq(&self, other: &Element) -> bool {
        let (mut first, mut waiting) = (Some((self, other)), Vec::new());
        while let Some((a, b)) = first.take().or_else(|| waiting.pop()) {
            if a.ptr_eq(b) {
                continue;
            }
            let (old, new) = (a.children(), b.children());
            if a.name_shared() != b.name_shared()
                || a.attributes() != b.attributes()
                || old.len() != new.len()
            {
                return false;
            }
            for at in old.unshared(new, 0..old.len()) {
                match (old.get(at), new.get(at)) {
                    (Some(Node::Element(a)), Some(Node::Element(b))) => waiting.push((a, b)),
                    (Some(Node::Text(a)), Some(Node::Text(b))) if a == b => {}
                    _ => return false,
                }
            }
        }
        true
    }
}

impl Eq for Element {}

impl fmt::Display for Element {
    /// Formats as [`crate::write_compact`] does.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&crate::write_compact(self))
    }
}

impl fmt::Debug for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&crate::write_compact(self))
    }
}
