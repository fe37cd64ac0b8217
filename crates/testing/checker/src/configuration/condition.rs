// SPDX-License-Identifier: GPL-2.0-or-later
//! The rules of location constraints, evaluated on attributes of which some may be unknown.

use std::cmp::Ordering;
use xml::Element;

/// A node attribute's value, as far as the trace shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Value<'a> {
    Unknown,
    Undefined,
    Is(&'a str),
}

#[derive(Clone, Debug)]
pub(crate) enum Condition {
    All(Vec<Condition>),
    Any(Vec<Condition>),
    Defined {
        attribute: String,
        is_defined: bool,
    },
    /// The attribute compares to the value in one of the `accepted` ways.
    Compares {
        attribute: String,
        value: String,
        is_numeric: bool,
        accepted: &'static [Ordering],
    },
    /// The value depends on something that a trace does not show, such as the date.
    Undecidable,
}

impl Condition {
    pub fn node_is(name: &str) -> Condition {
        let (attribute, value) = ("#uname".to_owned(), name.to_owned());
        Condition::Compares { attribute, value, is_numeric: false, accepted: &[Ordering::Equal] }
    }

    /// Reads a `<rule>` or one of its expressions.
    pub fn read(element: &Element) -> Condition {
        use Ordering::{Equal, Greater, Less};
        let text = |name| element.attr(name).unwrap_or_default().to_owned();
        let accepted: &[Ordering] = match (element.name(), element.attr("operation")) {
            ("rule", _) if element.attr("id-ref").is_none() => {
                let parts = element.elements().map(Condition::read).collect();
                let is_any = element.attr("boolean-op") == Some("or");
                return if is_any { Condition::Any(parts) } else { Condition::All(parts) };
            }
            ("expression", Some(operation @ ("defined" | "not_defined"))) => {
                return Condition::Defined {
                    attribute: text("attribute"),
                    is_defined: operation == "defined",
                };
            }
            _ if element.attr("value-source").is_some() || element.attr("type") == Some("version") => &[],
            ("expression", Some("eq")) => &[Equal],
            ("expression", Some("ne")) => &[Less, Greater],
            ("expression", Some("lt")) => &[Less],
            ("expression", Some("gt")) => &[Greater],
            ("expression", Some("lte")) => &[Less, Equal],
            ("expression", Some("gte")) => &[Greater, Equal],
            _ => &[],
        };
        if accepted.is_empty() {
            return Condition::Undecidable;
        }
        let is_numeric = match element.attr("type") {
            Some(kind) => kind != "string",
            None => !matches!(element.attr("operation"), Some("eq" | "ne")),
        };
        Condition::Compares { attribute: text("attribute"), value: text("value"), is_numeric, accepted }
    }

    /// Whether it holds, whatever the unknown attributes are. No condition negates another, so an unknown one can count as false.
    pub fn holds<'a>(&self, attribute_of: &impl Fn(&str) -> Value<'a>) -> bool {
        match self {
            Condition::All(parts) => parts.iter().all(|part| part.holds(attribute_of)),
            Condition::Any(parts) => parts.iter().any(|part| part.holds(attribute_of)),
            Condition::Defined { attribute, is_defined } => match attribute_of(attribute) {
                Value::Unknown => false,
                known => (known != Value::Undefined) == *is_defined,
            },
            Condition::Compares { attribute, value, is_numeric, accepted } => {
                let Value::Is(actual) = attribute_of(attribute) else { return false };
                let numbers =
                    actual.parse::<f64>().ok().zip(value.parse::<f64>().ok()).filter(|_| *is_numeric);
                accepted.contains(&match numbers {
                    Some((actual, value)) => actual.total_cmp(&value),
                    None => actual.to_lowercase().cmp(&value.to_lowercase()),
                })
            }
            Condition::Undecidable => false,
        }
    }
}
