// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds a tree from tokens, checking nesting and size limits.

use super::scan::{Fault, InTag, Raw, Scanner, Token};
use super::shapes::{DuplicateName, Place, Shapes};
use super::{Limits, ParseErrorKind, TextPolicy};
use crate::characters;
use crate::tree::{Packer, Shape, Values};
use crate::{Element, Node};
use std::sync::Arc;

type Result<T> = std::result::Result<T, Fault>;

/// The initial room for one element's attributes, which spares a small document most reallocations.
const USUAL_ATTRIBUTES: usize = 24;

/// Reads a document.
pub(super) fn build(text: &str, policy: TextPolicy, limits: Limits) -> Result<Element> {
    let mut builder = Builder::new(policy, limits);
    builder.take(text)?;
    builder.finish().map_err(|kind| Fault { at: text.len(), kind })
}

/// An element whose end tag has not been read yet.
struct Open {
    shape: Arc<Shape>,
    values: Values,
    /// The index of its first child in `Builder::nodes`.
    children: usize,
}

/// The partially built tree.
pub(super) struct Builder {
    policy: TextPolicy,
    limits: Limits,
    /// Whether the document declares ASCII encoding; `None` before the first chunk.
    begun: Option<bool>,
    shapes: Shapes,
    /// The values of the tag that is being read.
    values: Packer,
    /// A scratch buffer for unescaping a value.
    value: String,
    open: Vec<Open>,
    /// The children so far of all open elements, one after another.
    nodes: Vec<Node>,
    count: usize,
    /// The text node being accumulated.
    piece: String,
    root: Option<Element>,
}

impl Builder {
    pub fn new(policy: TextPolicy, limits: Limits) -> Builder {
        Builder {
            policy,
            limits,
            begun: None,
            shapes: Shapes::reuse(),
            values: Packer::with_capacity(USUAL_ATTRIBUTES),
            value: String::new(),
            open: Vec::new(),
            nodes: Vec::new(),
            count: 0,
            piece: String::new(),
            root: None,
        }
    }

    /// Parses the next chunk, which must end at a token boundary.
    pub fn take(&mut self, text: &str) -> Result<()> {
        let scanner = match self.begun {
            None => Scanner::new(text, self.limits)?,
            Some(true) if !text.is_ascii() => {
                let kind = ParseErrorKind::Encoding(
                    "ASCII is declared, but the text has other characters".to_owned(),
                );
                return Err(Fault { at: 0, kind });
            }
            Some(_) => Scanner::later(text, self.limits),
        };
        self.begun.get_or_insert(scanner.ascii);
        let mut reading = Reading { scanner, names: Vec::with_capacity(USUAL_ATTRIBUTES), to: self };
        while reading.step()? {}
        Ok(())
    }

    /// Returns the root element. Fails if the document is incomplete.
    pub fn finish(self) -> std::result::Result<Element, ParseErrorKind> {
        self.shapes.keep();
        match (self.open.last(), self.root) {
            (Some(open), _) => Err(ParseErrorKind::Unclosed(open.shape.name().to_string())),
            (None, Some(root)) => Ok(root),
            (None, None) => Err(ParseErrorKind::Empty),
        }
    }

    fn place(&mut self, at: usize, node: Node) -> Result<()> {
        self.count += 1;
        if self.count > self.limits.nodes {
            let limit = self.limits.nodes;
            return Err(Fault { at, kind: ParseErrorKind::TooMuch { what: "elements and comments", limit } });
        }
        match node {
            Node::Element(root) if self.open.is_empty() => self.root = Some(root),
            node => self.nodes.push(node),
        }
        Ok(())
    }

    /// Text and CDATA in a row are one piece of text.
    fn text(&mut self, raw: Raw<'_>, unescape: fn(&str, &mut String)) {
        if self.policy == TextPolicy::Keep && !self.open.is_empty() {
            if raw.plain { self.piece.push_str(raw.text) } else { unescape(raw.text, &mut self.piece) }
        }
    }

    fn end_text(&mut self, at: usize) -> Result<()> {
        if self.piece.is_empty() {
            return Ok(());
        }
        let text = Arc::from(self.piece.as_str());
        self.piece.clear();
        self.place(at, Node::Text(text))
    }

    fn value(&mut self, value: Raw<'_>) {
        if value.plain {
            return self.values.push(value.text);
        }
        self.value.clear();
        characters::unescape_value(value.text, &mut self.value);
        self.values.push(&self.value);
    }
}

/// The parser state for one chunk.
struct Reading<'t, 'b> {
    scanner: Scanner<'t>,
    /// The names of the attributes of the tag that is being read, each with its place in the text.
    names: Vec<(&'t str, usize)>,
    to: &'b mut Builder,
}

impl<'t> Reading<'t, '_> {
    /// Processes one token. Returns false at the end of the chunk.
    fn step(&mut self) -> Result<bool> {
        let at = self.scanner.at;
        match self.scanner.token()? {
            Token::Open(name) => self.element(at, name)?,
            Token::Close(name) => self.close(at, name)?,
            Token::Text(raw) => {
                if self.to.open.is_empty() && !raw.text.bytes().all(characters::is_blank) {
                    return Err(Fault { at, kind: ParseErrorKind::StrayText });
                }
                self.to.text(raw, characters::unescape_text);
            }
            Token::Data(_) if self.to.open.is_empty() => {
                return Err(Fault { at, kind: ParseErrorKind::StrayText });
            }
            Token::Data(raw) => self.to.text(raw, characters::normalize_line_ends),
            Token::Comment(raw) => {
                self.to.end_text(at)?;
                if !self.to.open.is_empty() {
                    let text = if raw.plain {
                        Arc::from(raw.text)
                    } else {
                        let mut text = String::with_capacity(raw.text.len());
                        characters::normalize_line_ends(raw.text, &mut text);
                        text.into()
                    };
                    self.to.place(at, Node::Comment(text))?;
                }
            }
            Token::Instruction => {}
            Token::End => return Ok(false),
        }
        Ok(true)
    }

    fn element(&mut self, at: usize, name: &'t str) -> Result<()> {
        self.to.end_text(at)?;
        if self.to.open.is_empty()
            && let Some(root) = &self.to.root
        {
            return Err(Fault { at, kind: ParseErrorKind::Trailing(root.name().to_owned()) });
        }
        let mut place = self.to.shapes.element(name);
        self.names.clear();
        let empty = loop {
            let full = self.names.len() >= self.to.limits.attributes;
            if let Some((next, lead)) = self.to.shapes.likely(place).filter(|_| !full) {
                let at = self.scanner.at + 1;
                if let Some((attribute, value)) = self.scanner.likely(lead) {
                    place = next;
                    self.names.push((attribute, at));
                    self.to.values.push(value);
                    continue;
                }
            }
            match self.scanner.attribute()? {
                InTag::Attribute { at, name: attribute, value } => {
                    place = self.to.shapes.attribute(place, attribute).map_err(|DuplicateName| {
                        let (attribute, element) = (attribute.to_owned(), name.to_owned());
                        Fault { at, kind: ParseErrorKind::DuplicateAttribute { attribute, element } }
                    })?;
                    if full {
                        let limit = self.to.limits.attributes;
                        let kind = ParseErrorKind::TooMuch { what: "attributes in one element", limit };
                        return Err(Fault { at, kind });
                    }
                    self.to.shapes.begins(place, self.scanner.lead(at, attribute, value).unwrap_or_default());
                    self.names.push((attribute, at));
                    self.to.value(value);
                }
                InTag::End => break false,
                InTag::EmptyEnd => break true,
            }
        };
        let shape = self.shape(place, name)?;
        let values = self.to.values.finish();
        if empty {
            return self.to.place(at, Element::of_shape(shape, values, Vec::new()).into());
        }
        if self.to.open.len() >= self.to.limits.depth {
            let kind = ParseErrorKind::TooMuch { what: "levels of elements", limit: self.to.limits.depth };
            return Err(Fault { at, kind });
        }
        self.to.open.push(Open { shape, values, children: self.to.nodes.len() });
        Ok(())
    }

    fn shape(&mut self, place: Place, name: &'t str) -> Result<Arc<Shape>> {
        if let Some(known) = self.to.shapes.known(place) {
            return Ok(known);
        }
        if place.is_none()
            && let Some((at, attribute)) = self.twice()
        {
            let (attribute, element) = (attribute.to_owned(), name.to_owned());
            return Err(Fault { at, kind: ParseErrorKind::DuplicateAttribute { attribute, element } });
        }
        let names: Vec<&str> = self.names.iter().map(|(name, _)| *name).collect();
        Ok(self.to.shapes.shape(place, name, &names))
    }

    fn close(&mut self, at: usize, name: &str) -> Result<()> {
        self.to.end_text(at)?;
        match self.to.open.pop() {
            Some(open) if open.shape.name().as_str() == name => {
                let children = self.to.nodes.split_off(open.children);
                self.to.place(at, Element::of_shape(open.shape, open.values, children).into())
            }
            Some(open) => {
                let (found, open) = (name.to_owned(), open.shape.name().to_string());
                Err(Fault { at, kind: ParseErrorKind::Mismatch { found, open } })
            }
            None => Err(Fault { at, kind: ParseErrorKind::Unopened(name.to_owned()) }),
        }
    }

    /// Returns the offset and name of the first duplicate attribute.
    fn twice(&self) -> Option<(usize, &'t str)> {
        let mut sorted = self.names.clone();
        sorted.sort_unstable();
        let pairs = sorted.windows(2).filter_map(|pair| match pair {
            [(a, _), (b, at)] if a == b => Some((*at, *b)),
            _ => None,
        });
        pairs.min()
    }
}
