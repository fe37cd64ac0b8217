// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts of a configuration that have one statement each.

use xml::{Element, Node};

/// The element by which crmsh's parser names a member of a group, clone or bundle.
pub(super) const MEMBER: &str = "crmsh-ref";
/// The one section that is an object as a whole.
pub(super) const TOPOLOGY: &str = "fencing-topology";

#[derive(Clone, Debug)]
pub(super) struct Object {
    /// The tag of its section.
    pub section: String,
    /// With a [`MEMBER`] in the place of each member.
    pub element: Element,
    /// The line of its statement; 0 if it has none.
    pub line: usize,
    /// It was written inside its container.
    pub is_nested: bool,
}

/// The section, the tag, and the ID or the node's name.
pub(super) type Key = (String, String, String);

pub(super) fn key(section: &str, element: &Element) -> Key {
    let name = element.attr("uname").map(str::to_ascii_lowercase).or(element.id().map(str::to_owned));
    (section.to_owned(), element.name().to_owned(), name.unwrap_or_default())
}

impl Object {
    pub fn key(&self) -> Key {
        key(&self.section, &self.element)
    }

    pub fn name(&self) -> &str {
        self.element.attr("uname").or(self.element.id()).unwrap_or(self.element.name())
    }

    /// Appends the objects of an element, members before their container. Recursion is bounded by the parser's depth.
    pub fn collect(section: &str, mut element: Element, line: usize, objects: &mut Vec<Object>) {
        for child in element.elements_mut().filter(|child| matches!(child.name(), "primitive" | "group")) {
            let mut reference = Element::new(MEMBER);
            reference.set_attr_opt("id", child.id());
            Object::collect(section, std::mem::replace(child, reference), line, objects);
            objects.iter_mut().rev().take(1).for_each(|member| member.is_nested = true);
        }
        objects.push(Object { section: section.to_owned(), element, line, is_nested: false });
    }
}

/// Returns the objects of a `<configuration>`, in its order.
pub(super) fn all(configuration: &Element) -> Vec<Object> {
    let mut objects = Vec::new();
    for section in configuration.elements().filter(|section| section.first_element().is_some()) {
        let elements = if section.name() == TOPOLOGY { vec![section] } else { section.elements().collect() };
        for element in elements {
            Object::collect(section.name(), element.clone(), 0, &mut objects);
        }
    }
    objects
}

/// Returns the lines of an element's own comments, without `#` and without those that have no text.
pub(super) fn comments(element: &Element) -> Vec<&str> {
    let texts = element.children().iter().filter_map(|node| match node {
        Node::Comment(text) => Some(&**text),
        Node::Element(_) | Node::Text(_) => None,
    });
    let lines = texts.flat_map(|text| text.split(['\n', '\r']));
    let is_frame = |letter: char| letter.is_whitespace() || matches!(letter, '#' | '\\');
    lines.map(|line| line.trim_matches(is_frame)).filter(|line| !line.is_empty()).collect()
}
