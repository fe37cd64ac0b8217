// SPDX-License-Identifier: GPL-2.0-or-later
//! A persistent XML tree with a parser, a serializer, XPath 1.0 and digests. Attribute order is preserved,
//! and output is byte-identical to Pacemaker's. The crate does no I/O.
//!
//! Cloning an [`Element`] copies a pointer, and a change copies only the path from the root to the changed
//! element. Every clone is therefore an independent snapshot.
//!
//! ```
//! let mut nodes = xml::parse("<nodes><node id='1'/></nodes>")?;
//! let snapshot = nodes.clone();
//! nodes.push(xml::Element::new("node").with_attr("id", 2));
//! assert_eq!(xml::write_compact(&nodes), r#"<nodes><node id="1"/><node id="2"/></nodes>"#);
//!
//! let xpath = xml::XPath::parse("//node[@id='2']")?;
//! assert_eq!(xpath.select(&nodes)?.len(), 1);
//! assert!(xpath.select(&snapshot)?.is_empty());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod characters;
mod delta;
mod digest;
mod id;
mod markup;
mod parse;
mod size;
#[cfg(test)]
mod tests;
mod tree;
mod write;
mod xpath;

pub use delta::Delta;
pub use digest::{digest_of_parameters, digest_v1, digest_v1_sorted, digest_v2};
pub use id::sanitized_id;
pub use markup::{Markup, TextMarkup, TreeMarkup};
pub use parse::{
    ChunkError, ChunkParser, Limits, ParseError, ParseErrorKind, Position, TextPolicy, locate, locate_all,
    locate_attribute, parse, parse_bytes, parse_with, text_of,
};
pub use size::Size;
pub use tree::{
    Attribute, Attributes, AttributesIter, Children, ChildrenIter, Descendants, Element, Elements, Ids, Name,
    Node,
};
pub use write::{Escaping, Style, write_compact, write_document, write_indented, write_with};
pub use xpath::{
    Found, Kind, MAX_EXPRESSION_BYTES, MAX_NESTING, MAX_WORK, Selected, Target, Value, XPath, XPathError,
    XPathErrorKind, xpath_literal,
};
