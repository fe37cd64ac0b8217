// SPDX-License-Identifier: GPL-2.0-or-later
//! Configuration errors in rules and nvpair sets.

use crate::TimeError;
use xml::Element;

/// A problem in a rule or nvpair set. Never fatal: at worst the element fails or is ignored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// An invalid rule or condition, treated as unsatisfied.
    #[error("Treating {element} {id} as not passing because {problem}")]
    NotPassing {
        /// The element's name.
        element: String,
        /// The element's ID, or `without id`.
        id: String,
        problem: Box<RuleProblem>,
    },
    /// A rule without conditions, treated as satisfied.
    #[error("Ignoring rule {id} because it contains no conditions")]
    Empty { id: String },
    /// An invalid nvpair, set or location rule, which is skipped.
    #[error("Ignoring {element} {id} because {problem}")]
    Ignored {
        /// The element's name.
        element: String,
        /// The element's ID, or `without id`.
        id: String,
        problem: Box<RuleProblem>,
    },
    /// A set with an invalid score, treated as 0.
    #[error("Using 0 as {id} score because '{value}' is not a valid score: Bad input value provided")]
    Score { id: String, value: String },
    /// An nvpair with the deprecated value `#default`.
    #[error(
        "Support for setting meta-attributes (such as {name}) to the explicit value '#default' is deprecated and will be \
         removed in a future release"
    )]
    ExplicitDefault {
        /// The id of the pair.
        id: String,
        name: String,
    },
}

/// The cause of a [`RuleError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleProblem {
    /// An attribute is missing.
    #[error("it has no {0}")]
    Missing(&'static str),
    /// An attribute has an invalid value.
    #[error("'{value}' is not a valid {name} (expected {expected})")]
    Value {
        /// The attribute.
        name: &'static str,
        value: String,
        /// A description of the allowed values.
        expected: &'static str,
    },
    /// A number that is too large, or too small.
    #[error("{name} '{value}' is out of range (expected a 32-bit integer)")]
    OutOfRange {
        /// The attribute.
        name: &'static str,
        value: String,
    },
    /// `value` is given with `defined` or `not_defined`.
    #[error("value is not allowed when operation is {0}")]
    NeedlessValue(String),
    /// An invalid date or time.
    #[error("{name} is invalid: {error}")]
    Time {
        /// The attribute.
        name: &'static str,
        error: Box<TimeError>,
    },
    /// `in_range` has neither `start` nor `end`.
    #[error("in_range requires at least one of start or end")]
    NoRange,
    /// A `duration` is given without `start`.
    #[error("it has a duration but no start")]
    NoStart,
    /// A child element is missing.
    #[error("it has no {0} subelement")]
    NoChild(&'static str),
    /// An unknown condition element.
    #[error("{0} is not a valid condition type")]
    Condition(String),
    /// An `id-ref` has no target, or more than one.
    #[error("id-ref '{0}' does not reference a valid object")]
    Reference(String),
    /// An evaluation limit was exceeded.
    #[error("it has more than {limit} {what}")]
    TooMuch {
        /// The quantity that is limited.
        what: &'static str,
        limit: usize,
    },
    /// Rules are nested too deeply, or references form a cycle.
    #[error("it is nested more than {0} levels deep")]
    Nesting(usize),
}

impl RuleError {
    pub(crate) fn is_out_of_range(&self) -> bool {
        matches!(self, RuleError::NotPassing { problem, .. } if matches!(**problem, RuleProblem::OutOfRange { .. }))
    }
}

impl RuleProblem {
    pub(crate) fn of(self, element: &Element) -> RuleError {
        RuleError::NotPassing {
            element: element.name().to_owned(),
            id: id_of(element),
            problem: Box::new(self),
        }
    }

    pub(crate) fn ignores(self, element: &Element) -> RuleError {
        RuleError::Ignored { element: element.name().to_owned(), id: id_of(element), problem: Box::new(self) }
    }
}

pub(crate) fn id_of(element: &Element) -> String {
    element.id().filter(|id| !id.is_empty()).unwrap_or("without id").to_owned()
}
