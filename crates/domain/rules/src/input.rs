// SPDX-License-Identifier: GPL-2.0-or-later
//! The inputs to rule evaluation, and `id-ref` resolution.

use crate::{DateTime, Submatches};
use model::Interval;
use std::borrow::Borrow;
use std::collections::BTreeMap;
use xml::Element;

/// A lookup of values by name.
pub trait Values {
    /// The value of a name.
    fn value(&self, name: &str) -> Option<&str>;
}

impl<K: Borrow<str> + Ord, V: AsRef<str>> Values for BTreeMap<K, V> {
    fn value(&self, name: &str) -> Option<&str> {
        self.get(name).map(AsRef::as_ref)
    }
}

/// The context in which a rule is evaluated. Fields that are unknown or do not apply are `None`.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    /// The evaluation time. A `date_spec` is evaluated in its time zone.
    pub now: DateTime,
    /// The CIB in which to resolve `id-ref`. With `None`, every reference is an error.
    pub cib: Option<&'a Element>,
    /// The attributes of the node in question.
    pub node_attributes: Option<&'a dyn Values>,
    /// The resource's instance attributes, for `value-source="param"`.
    pub parameters: Option<&'a dyn Values>,
    /// The resource's meta-attributes, for `value-source="meta"`.
    pub meta: Option<&'a dyn Values>,
    /// The standard of the resource's agent, such as `ocf`.
    pub standard: Option<&'a str>,
    /// The agent's provider, such as `heartbeat`.
    pub provider: Option<&'a str>,
    /// The agent's type, such as `IPaddr2`.
    pub agent: Option<&'a str>,
    /// The operation's name and interval.
    pub operation: Option<(&'a str, Interval)>,
    /// The submatches of `rsc-pattern` in the resource ID, for `%0` to `%9`.
    pub submatches: Option<&'a Submatches>,
}

impl<'a> Input<'a> {
    /// Creates an input with only the time set.
    pub fn at(now: DateTime) -> Input<'a> {
        Input {
            now,
            cib: None,
            node_attributes: None,
            parameters: None,
            meta: None,
            standard: None,
            provider: None,
            agent: None,
            operation: None,
            submatches: None,
        }
    }

    /// Resolves an element's `id-ref`, if any. The error is the unresolved ID.
    pub(crate) fn resolve<'e>(&self, element: &'e Element) -> Result<&'e Element, String>
    where
        'a: 'e,
    {
        let found = match self.cib {
            Some(cib) => resolve(element, cib),
            None => Some(element).filter(|element| element.attr("id-ref").is_none()),
        };
        found.ok_or_else(|| element.attr("id-ref").unwrap_or_default().to_owned())
    }
}

/// Returns the target of an element's `id-ref`, or the element itself if it has none. Returns `None` unless
/// exactly one element has the same name and that ID.
///
/// Each reference costs a walk of the configuration. References are rare, and an index would need rebuilding
/// after every CIB change, so callers that follow many must set a limit.
pub fn resolve<'e>(element: &'e Element, cib: &'e Element) -> Option<&'e Element> {
    let Some(reference) = element.attr("id-ref") else {
        return Some(element);
    };
    // Targets are always in the configuration, which is much smaller than the status.
    let within = cib.child("configuration").unwrap_or(cib);
    let wanted =
        |candidate: &&Element| candidate.name() == element.name() && candidate.id() == Some(reference);
    let mut found = within.descendants().filter(wanted);
    match (found.next(), found.next()) {
        (Some(one), None) => Some(one),
        _ => None,
    }
}
