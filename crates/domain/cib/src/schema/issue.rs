// SPDX-License-Identifier: GPL-2.0-or-later
//! Schema validation errors and their messages.

use super::version::UnknownSchema;
use std::fmt;
use xml::{Element, Position};

/// A schema violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Issue {
    /// The element's child positions from the root down, counting elements and comments from 0. Empty for the
    /// root.
    pub path: Vec<usize>,
    /// The source position of the element or attribute; `None` until [`locate`] sets it.
    pub at: Option<Position>,
    /// The element's name.
    pub element: String,
    pub id: Option<String>,
    pub problem: Problem,
}

/// The kind of a schema violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// The root element is not `<cib>`.
    Root,
    /// `validate-with` is missing.
    NoSchema,
    /// `validate-with` names an unknown schema.
    UnknownSchema(UnknownSchema),
    /// The element is not allowed here.
    Misplaced {
        /// The parent element's name.
        parent: String,
        /// The elements allowed at this position.
        expected: Vec<String>,
        hint: Hint,
    },
    /// Required content is missing. Any one of these would satisfy the schema.
    Missing(Vec<Wanted>),
    /// The attribute is not allowed here.
    MisplacedAttribute {
        attribute: String,
        /// The attributes that are still allowed.
        expected: Vec<String>,
        hint: Hint,
    },
    /// An attribute's value is not of its type.
    BadValue {
        attribute: String,
        /// The value, truncated if long.
        value: String,
        /// A description of the allowed values.
        expected: String,
        hint: Hint,
    },
    /// Another element has the same id.
    RepeatedId {
        /// The attribute that is the id.
        attribute: String,
        id: String,
        /// The other element's name.
        other: String,
    },
    /// A reference to an ID that does not exist.
    DanglingReference {
        /// The attribute that refers.
        attribute: String,
        /// The missing ID.
        value: String,
        hint: Hint,
    },
    /// Text where only elements may be.
    Text(String),
    /// A namespace declaration; a CIB uses no namespaces.
    Namespace(String),
    /// Nesting exceeds this limit.
    TooDeep(usize),
    /// The built-in schema table is invalid. Tests rule this out.
    BrokenTable(String),
}

/// The name of a required attribute or element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wanted {
    Attribute(String),
    Element(String),
}

/// Suggestions appended to an error message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hint {
    /// The closest valid spelling.
    pub nearest: Option<String>,
    /// The reason why a known name or value is not allowed at this position or in this schema version.
    pub known: Option<String>,
}

impl fmt::Display for Hint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(known) = &self.known {
            write!(f, "; {known}")?;
        }
        match &self.nearest {
            Some(nearest) => write!(f, "; did you mean '{nearest}'?"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for Wanted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wanted::Attribute(name) => write!(f, "attribute '{name}'"),
            Wanted::Element(name) => write!(f, "<{name}>"),
        }
    }
}

/// The maximum number of alternatives listed in a message.
const MAX_LISTED: usize = 20;

fn listed(words: &[String]) -> String {
    match words.len() {
        0 => "nothing more".to_owned(),
        count if count > MAX_LISTED => {
            format!("{} and {} others", words[..MAX_LISTED].join(", "), count - MAX_LISTED)
        }
        _ => super::suggest::either(words),
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Problem::Root => f.write_str("the root element must be <cib>"),
            Problem::NoSchema => {
                f.write_str("attribute 'validate-with' is missing; expected the name of a schema")
            }
            Problem::UnknownSchema(unknown) => write!(f, "validate-with: {unknown}"),
            Problem::Misplaced { parent, expected, hint } => {
                write!(f, "is not expected in <{parent}>; expected {}{hint}", listed(expected))
            }
            Problem::Missing(wanted) => {
                let words: Vec<String> = wanted.iter().map(ToString::to_string).collect();
                match words.as_slice() {
                    [only] => write!(f, "{only} is missing"),
                    several => write!(f, "one of these is missing: {}", listed(several)),
                }
            }
            Problem::MisplacedAttribute { attribute, expected, hint } => {
                write!(f, "attribute '{attribute}' is not expected; expected {}{hint}", listed(expected))
            }
            Problem::BadValue { attribute, value, expected, hint } => {
                write!(f, "{attribute}=\"{value}\" is not valid; expected {expected}{hint}")
            }
            Problem::RepeatedId { attribute, id, other } => {
                write!(
                    f,
                    "{attribute}=\"{id}\" is already the id of another element, <{other}>; choose another"
                )
            }
            Problem::DanglingReference { attribute, value, hint } => write!(
                f,
                "{attribute}=\"{value}\" refers to nothing; expected the id of an element of the configuration{hint}"
            ),
            Problem::Text(text) => write!(f, "text is not expected: '{text}'"),
            Problem::Namespace(name) => write!(f, "namespace '{name}': namespaces are not allowed in a CIB"),
            Problem::TooDeep(limit) => write!(f, "elements are nested more than {limit} levels deep"),
            Problem::BrokenTable(problem) => write!(f, "the built-in schema is invalid: {problem}"),
        }
    }
}

impl fmt::Display for Issue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.at {
            Some(at) => write!(f, "{at}: {}", self.message()),
            None => f.write_str(&self.message()),
        }
    }
}

impl Issue {
    /// Returns the message without the source position.
    pub fn message(&self) -> String {
        let id = self.id.as_ref().map(|id| format!(" id=\"{id}\"")).unwrap_or_default();
        let joint = if matches!(self.problem, Problem::Misplaced { .. }) { " " } else { ": " };
        format!("<{}{id}>{joint}{}", self.element, self.problem)
    }

    /// Creates an issue without a source position.
    pub(super) fn new(path: Vec<usize>, element: &Element, problem: Problem) -> Issue {
        let (name, id) = (short(element.name()), element.id().map(short));
        Issue { path, at: None, element: name, id, problem }
    }
}

/// Sets the source position of each issue from the parsed text. Issues must be in document order, as
/// validation returns them. Dropped text nodes and an appended `status` do not affect the result.
pub fn locate(issues: &mut [Issue], text: &str) {
    let places: Vec<(&[usize], Option<&str>)> =
        issues.iter().map(|issue| (issue.path.as_slice(), issue.problem.attribute())).collect();
    let positions = xml::locate_all(text, &places);
    for (issue, position) in issues.iter_mut().zip(positions) {
        issue.at = position;
    }
}

impl Problem {
    /// Returns the name of the offending attribute, if the element has it.
    pub fn attribute(&self) -> Option<&str> {
        match self {
            Problem::MisplacedAttribute { attribute, .. }
            | Problem::BadValue { attribute, .. }
            | Problem::RepeatedId { attribute, .. }
            | Problem::DanglingReference { attribute, .. } => Some(attribute),
            Problem::Namespace(_) => Some("xmlns"),
            Problem::UnknownSchema(_) => Some("validate-with"),
            _ => None,
        }
    }
}

/// Names and values longer than this are cut in messages.
const MAX_SHOWN: usize = 100;

/// Truncates text for a message.
pub(super) fn short(text: &str) -> String {
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
