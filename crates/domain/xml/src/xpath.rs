// SPDX-License-Identifier: GPL-2.0-or-later
//! XPath 1.0 over the persistent tree, without variables and namespaces. Cluster documents use no namespaces,
//! so a prefix is part of a name.
//!
//! Expressions are untrusted: parsing limits their length and nesting, and evaluation has a work budget.
//! Elements have no parent pointers, so the evaluator tracks each node's ancestors.

mod address;
mod ast;
mod axis;
mod eval;
mod functions;
mod lexer;
mod parser;
mod place;
mod value;

#[cfg(test)]
mod tests;

use crate::Element;
use std::fmt;
use std::str::FromStr;

pub use ast::Kind;
pub use place::{Found, Selected, Target};

/// The maximum length of an expression.
pub const MAX_EXPRESSION_BYTES: usize = 1 << 16;
/// The nesting limit for brackets, function calls and operator chains.
pub const MAX_NESTING: usize = 100;
/// The default work budget of an evaluation. Visiting a node costs one step; a 30 MB CIB has about a million
/// XPath nodes.
pub const MAX_WORK: u64 = 50_000_000;

/// Quotes text for an expression. `None` if it has both kinds of quotes, since XPath 1.0 has no escapes.
pub fn xpath_literal(text: &str) -> Option<String> {
    let quote = ['\'', '"'].into_iter().find(|quote| !text.contains(*quote))?;
    Some(format!("{quote}{text}{quote}"))
}

/// An error from parsing or evaluating an XPath.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("XPath '{path}': {kind}")]
pub struct XPathError {
    /// The expression, truncated if long.
    pub path: String,
    pub kind: XPathErrorKind,
}

impl XPathErrorKind {
    fn of(self, text: &str) -> XPathError {
        const SHOWN: usize = 500;
        let mut path: String = text.chars().take(SHOWN).collect();
        if path.len() < text.len() {
            path.push_str("...");
        }
        XPathError { path, kind: self }
    }
}

/// The cause of an [`XPathError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum XPathErrorKind {
    /// The expression is not valid XPath.
    #[error("at character {column}: expected {expected}, found {found}")]
    Syntax {
        /// The character position, from 1.
        column: usize,
        expected: String,
        found: String,
    },
    /// There is no such function.
    #[error("at character {column}: there is no function '{name}' in XPath 1.0")]
    UnknownFunction {
        /// The character position, from 1.
        column: usize,
        name: String,
    },
    /// A function was given the wrong number of arguments.
    #[error("at character {column}: {name}() takes {expected}, not {given}")]
    Arguments {
        /// The character position, from 1.
        column: usize,
        name: &'static str,
        /// A description of the accepted argument count.
        expected: String,
        given: usize,
    },
    /// A set of nodes is needed.
    #[error("at character {column}: expected a set of nodes, found a {found}")]
    NotNodes {
        /// The character position, from 1.
        column: usize,
        found: Kind,
    },
    /// The expression does not evaluate to a node-set.
    #[error("the expression gives a {0}; expected one that selects nodes")]
    SelectsNothing(Kind),
    /// The expression is too long or too deeply nested.
    #[error("the expression has more than {limit} {what}")]
    TooMuch {
        /// The quantity that is limited.
        what: &'static str,
        limit: usize,
    },
    /// Evaluation exceeded its work budget.
    #[error("the evaluation needs more than {limit} steps; use a simpler or more specific expression")]
    TooMuchWork { limit: u64 },
}

/// The result of an expression.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    /// Nodes, in document order, each once.
    Nodes(Vec<Selected<'a>>),
    String(String),
    Number(f64),
    Boolean(bool),
}

/// A compiled expression that can be evaluated on any tree.
#[derive(Clone, Debug)]
pub struct XPath {
    text: String,
    expression: ast::Expr,
    /// The number of subexpressions cached during an evaluation.
    kept: usize,
}

impl XPath {
    /// Compiles an expression. Fails on a syntax or type error, or if it exceeds a limit.
    pub fn parse(text: &str) -> Result<XPath, XPathError> {
        let (expression, kept) = parser::parse(text).map_err(|kind| kind.of(text))?;
        Ok(XPath { text: text.to_owned(), expression, kept })
    }

    /// The expression as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the static result type.
    pub fn kind(&self) -> Kind {
        self.expression.kind()
    }

    /// Returns the matching nodes in document order, without duplicates. As in Pacemaker there is no context
    /// node, so only absolute paths (`/cib`, `//primitive`) match.
    ///
    /// Fails if the result is not a node-set, or if evaluation exceeds [`MAX_WORK`].
    pub fn select<'a>(&self, root: &'a Element) -> Result<Vec<Selected<'a>>, XPathError> {
        self.select_within(root, MAX_WORK)
    }

    /// Like [`XPath::select`], with a custom work budget.
    pub fn select_within<'a>(&self, root: &'a Element, work: u64) -> Result<Vec<Selected<'a>>, XPathError> {
        match self.evaluate_within(root, work)? {
            Value::Nodes(nodes) => Ok(nodes),
            Value::String(_) | Value::Number(_) | Value::Boolean(_) => {
                Err(XPathErrorKind::SelectsNothing(self.kind()).of(&self.text))
            }
        }
    }

    /// Like [`XPath::select`], but returns paths that do not borrow the tree.
    pub fn find(&self, root: &Element) -> Result<Vec<Found>, XPathError> {
        Ok(self.select(root)?.iter().map(Selected::found).collect())
    }

    /// Like [`XPath::select`], but returns only elements.
    pub fn elements<'a>(&self, root: &'a Element) -> Result<Vec<&'a Element>, XPathError> {
        Ok(self.select(root)?.iter().filter_map(Selected::element).collect())
    }

    /// Evaluates the expression without a context node. Fails if that exceeds [`MAX_WORK`].
    pub fn evaluate<'a>(&self, root: &'a Element) -> Result<Value<'a>, XPathError> {
        self.evaluate_within(root, MAX_WORK)
    }

    /// Like [`XPath::evaluate`], with a custom work budget.
    pub fn evaluate_within<'a>(&self, root: &'a Element, work: u64) -> Result<Value<'a>, XPathError> {
        self.evaluate_from(root, eval::Origin::Nowhere, work)
    }

    /// Evaluates with the document as the context node, as in standard XPath: `cib` equals `/cib`.
    pub fn evaluate_at_document<'a>(&self, root: &'a Element) -> Result<Value<'a>, XPathError> {
        self.evaluate_from(root, eval::Origin::Document, MAX_WORK)
    }

    fn evaluate_from<'a>(
        &self,
        root: &'a Element,
        origin: eval::Origin,
        work: u64,
    ) -> Result<Value<'a>, XPathError> {
        let value = eval::evaluate(&self.expression, self.kept, root, origin, work);
        Ok(match value.map_err(|kind| kind.of(&self.text))? {
            value::Value::Nodes(nodes) => {
                Value::Nodes(nodes.iter().map(|place| place.selected(root)).collect())
            }
            value::Value::Text(text) => Value::String(text),
            value::Value::Number(number) => Value::Number(number),
            value::Value::Boolean(truth) => Value::Boolean(truth),
        })
    }
}

impl FromStr for XPath {
    type Err = XPathError;
    fn from_str(text: &str) -> Result<XPath, XPathError> {
        XPath::parse(text)
    }
}

impl fmt::Display for XPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl PartialEq for XPath {
    fn eq(&self, other: &XPath) -> bool {
        self.text == other.text
    }
}

impl Eq for XPath {}
