// SPDX-License-Identifier: GPL-2.0-or-later
//! The XML parser, with size limits for untrusted input and a line and column in every error.
//!
//! Well-formedness follows libxml2, with two restrictions: no DTDs, and thus no custom or external entities;
//! and no encoding other than UTF-8.

mod build;
mod position;
mod scan;
mod shapes;

#[cfg(test)]
mod tests;

use crate::Element;

pub use position::{Position, locate, locate_all, locate_attribute};
pub(crate) use shapes::Shapes;

/// Size limits for a parsed document.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum element nesting.
    pub depth: usize,
    /// The maximum document size.
    pub bytes: usize,
    /// The maximum total of elements, comments and text nodes.
    pub nodes: usize,
    /// The maximum number of attributes per element.
    pub attributes: usize,
    /// The maximum size of an attribute value, before unescaping.
    pub value_bytes: usize,
}

impl Limits {
    const NONE: Limits = Limits {
        depth: usize::MAX,
        bytes: usize::MAX,
        nodes: usize::MAX,
        attributes: usize::MAX,
        value_bytes: usize::MAX,
    };
}

impl Default for Limits {
    /// Returns limits that admit the largest CIB in a message or file. `cib::Extent` has the test that holds them to
    /// `model::limits`.
    fn default() -> Limits {
        Limits { depth: 256, bytes: 1 << 30, nodes: 1 << 22, attributes: 1_000, value_bytes: 10_000_000 }
    }
}

/// The treatment of text between elements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TextPolicy {
    /// Drop text, as Pacemaker does for the CIB and messages. CDATA is dropped too; Pacemaker keeps it, but
    /// then rejects it in validated content and fails an assertion on a change next to it.
    #[default]
    Drop,
    /// Keep text, as agent metadata requires.
    Keep,
}

/// A parse error and its position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{at}: {kind}")]
pub struct ParseError {
    pub at: Position,
    pub kind: ParseErrorKind,
}

/// The cause of a [`ParseError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseErrorKind {
    /// A lexical error.
    #[error("not well-formed: {0}")]
    Syntax(String),
    /// The document has no root element.
    #[error("no element found; expected one root element")]
    Empty,
    /// An element follows the root element.
    #[error("content after the end of the root element <{0}>")]
    Trailing(String),
    /// Text outside the root.
    #[error("text outside the root element")]
    StrayText,
    /// The input ends inside this element.
    #[error("the text ends inside <{0}>; expected </{0}>")]
    Unclosed(String),
    /// A name that XML does not allow.
    #[error(
        "'{0}' is not a name; names begin with a letter or '_' and hold letters, digits, '.', '-', '_', ':'"
    )]
    BadName(String),
    /// An attribute appears twice in one element.
    #[error("attribute '{attribute}' appears twice in <{element}>")]
    DuplicateAttribute {
        attribute: String,
        /// The element it is in.
        element: String,
    },
    /// An unknown entity or a malformed reference.
    #[error("unknown or malformed reference in '{0}'; known are &lt; &gt; &amp; &quot; &apos; and &#N;")]
    BadReference(String),
    /// An end tag does not match its start tag.
    #[error("</{found}> closes <{open}>; expected </{open}>")]
    Mismatch {
        /// The name in the closing tag.
        found: String,
        /// The innermost element that is open.
        open: String,
    },
    /// A closing tag where nothing is open.
    #[error("</{0}> has no matching start tag")]
    Unopened(String),
    /// A character that XML does not allow.
    #[error("character U+{0:04X} is not allowed in XML")]
    BadCharacter(u32),
    /// A `<!DOCTYPE>` declaration, which is unsupported.
    #[error("document type declarations are not accepted")]
    DocumentType,
    /// The bytes are not UTF-8, which is the only encoding taken.
    #[error("not UTF-8 text: {0}")]
    Encoding(String),
    /// A size limit was exceeded.
    #[error("more than {limit} {what}")]
    TooMuch {
        /// The quantity that is limited.
        what: &'static str,
        limit: usize,
    },
}

/// Reads a document, dropping text between elements, within the default limits.
pub fn parse(text: &str) -> Result<Element, ParseError> {
    parse_with(text, TextPolicy::Drop, Limits::default())
}

/// Reads a document from bytes, which must be UTF-8, as [`parse`] does.
pub fn parse_bytes(bytes: &[u8]) -> Result<Element, ParseError> {
    parse(text_of(bytes)?)
}

/// Validates UTF-8 as [`parse_bytes`] does, for callers that need the text as well as the tree.
pub fn text_of(bytes: &[u8]) -> Result<&str, ParseError> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(text),
        Err(error) => {
            let good = bytes.get(..error.valid_up_to()).unwrap_or_default();
            let good = std::str::from_utf8(good).unwrap_or_default();
            let said = match bytes {
                [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
                    "it is UTF-16; convert it (iconv -f UTF-16 -t UTF-8)".to_owned()
                }
                // A declared encoding gives the more helpful message.
                _ => match scan::Scanner::new(good, Limits::default()) {
                    Err(scan::Fault { kind: ParseErrorKind::Encoding(said), .. }) => said,
                    _ => error.to_string(),
                },
            };
            Err(ParseError { at: Position::of(good, good.len()), kind: ParseErrorKind::Encoding(said) })
        }
    }
}

/// Parses a document in chunks, so that its whole text is never in memory. Otherwise equivalent to [`parse`].
pub struct ChunkParser {
    builder: build::Builder,
    bytes_left: usize,
}

/// A chunked parse failed: the document is invalid, or a chunk ended inside a token. Use [`parse`] on the
/// whole text for the result or a precise error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkError;

impl ChunkParser {
    /// Creates a parser with the default limits.
    #[allow(clippy::new_without_default)]
    pub fn new() -> ChunkParser {
        let limits = Limits::default();
        ChunkParser { builder: build::Builder::new(TextPolicy::Drop, limits), bytes_left: limits.bytes }
    }

    /// Parses the next chunk. All but the last should end after a `>`, which is a token boundary in generated
    /// XML.
    pub fn take(&mut self, piece: &[u8]) -> Result<(), ChunkError> {
        self.bytes_left = self.bytes_left.checked_sub(piece.len()).ok_or(ChunkError)?;
        let text = std::str::from_utf8(piece).map_err(|_| ChunkError)?;
        self.builder.take(text).map_err(|_| ChunkError)
    }

    /// Returns the root element. Fails if the document is incomplete.
    pub fn finish(self) -> Result<Element, ChunkError> {
        self.builder.finish().map_err(|_| ChunkError)
    }
}

/// Parses a document with the given text policy and limits.
pub fn parse_with(text: &str, policy: TextPolicy, limits: Limits) -> Result<Element, ParseError> {
    if text.len() > limits.bytes {
        let kind = ParseErrorKind::TooMuch { what: "bytes", limit: limits.bytes };
        return Err(ParseError { at: Position { line: 1, column: 1 }, kind });
    }
    let tree = build::build(text, policy, limits);
    tree.map_err(|fault| ParseError { at: Position::of(text, fault.at), kind: fault.kind })
}
