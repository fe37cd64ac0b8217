// SPDX-License-Identifier: GPL-2.0-or-later
//! The report tree: elements with typed attributes, from which both XML and JSON are written.

use xml::{Element, Node};

/// An attribute value. XML writes it as text; JSON keeps its type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// Text, including IDs and versions that look like numbers.
    Text(String),
    Number(i64),
    Flag(bool),
}

impl Value {
    /// Returns the XML representation.
    pub fn to_text(&self) -> String {
        match self {
            Value::Text(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            Value::Flag(flag) => flag.to_string(),
        }
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for Value {
    fn from(text: &T) -> Value {
        Value::Text(text.as_ref().to_owned())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Value {
        Value::Text(text)
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Value {
        Value::Flag(flag)
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Value {
        Value::Number(number)
    }
}

impl From<i32> for Value {
    fn from(number: i32) -> Value {
        Value::Number(number.into())
    }
}

impl From<u32> for Value {
    fn from(number: u32) -> Value {
        Value::Number(number.into())
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Value {
        Value::Number(i64::try_from(count).unwrap_or(i64::MAX))
    }
}

/// A child of an element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// An element that occurs at most once.
    One(Entry),
    /// A repeatable element.
    Item(Entry),
    Text(String),
    /// Verbatim text, such as a CIB.
    Raw(String),
}

/// An element of a report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub(super) name: String,
    pub(super) attributes: Vec<(String, Value)>,
    pub(super) content: Vec<Content>,
}

impl Entry {
    pub fn new(name: impl Into<String>) -> Entry {
        Entry { name: name.into(), attributes: Vec::new(), content: Vec::new() }
    }

    /// Creates an element with verbatim text (CDATA), for embedded XML.
    pub fn raw(name: impl Into<String>, text: impl Into<String>) -> Entry {
        let mut entry = Entry::new(name);
        entry.content.push(Content::Raw(text.into()));
        entry
    }

    /// Appends an attribute. The name must not be set already.
    pub fn attr(mut self, name: impl Into<String>, value: impl Into<Value>) -> Entry {
        self.attributes.push((name.into(), value.into()));
        self
    }

    /// Appends an attribute unless `value` is `None`.
    pub fn attr_opt(self, name: &str, value: Option<impl Into<Value>>) -> Entry {
        match value {
            Some(value) => self.attr(name, value),
            None => self,
        }
    }

    /// Appends text.
    pub fn text(mut self, text: impl Into<String>) -> Entry {
        self.content.push(Content::Text(text.into()));
        self
    }

    /// Appends an element that occurs at most once: an object in JSON.
    pub fn child(mut self, child: impl Into<Entry>) -> Entry {
        self.content.push(Content::One(child.into()));
        self
    }

    /// Appends a repeatable element: an array member in JSON.
    pub fn item(mut self, item: impl Into<Entry>) -> Entry {
        self.content.push(Content::Item(item.into()));
        self
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns an attribute as text, empty if it is missing.
    pub fn value(&self, name: &str) -> String {
        let found = self.attributes.iter().find(|(known, _)| known == name);
        found.map(|(_, value)| value.to_text()).unwrap_or_default()
    }

    /// Iterates over the child elements.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.content.iter().filter_map(|content| match content {
            Content::One(entry) | Content::Item(entry) => Some(entry),
            Content::Text(_) | Content::Raw(_) => None,
        })
    }

    /// Appends each element with [`Entry::item`].
    pub fn items<E: Into<Entry>>(mut self, items: impl IntoIterator<Item = E>) -> Entry {
        self.content.extend(items.into_iter().map(|item| Content::Item(item.into())));
        self
    }
}

/// Converts XML: all values are text, and all children are repeatable.
impl From<&Element> for Entry {
    // Recursion is bounded: trees come from the parser, which limits depth, or from code, which builds shallow ones.
    fn from(element: &Element) -> Entry {
        let mut entry = Entry::new(element.name());
        for attribute in element.attributes() {
            entry = entry.attr(&**attribute.name(), attribute.value());
        }
        for child in element.children().iter() {
            match child {
                Node::Element(child) => entry = entry.item(child),
                Node::Text(text) => entry = entry.text(&**text),
                Node::Comment(_) => {}
            }
        }
        entry
    }
}

impl From<Element> for Entry {
    fn from(element: Element) -> Entry {
        Entry::from(&element)
    }
}
