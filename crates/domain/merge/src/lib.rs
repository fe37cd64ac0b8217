// SPDX-License-Identifier: GPL-2.0-or-later
//! The three-way merge of `<configuration>` sections, and which of their settings are [`state`], [`secrets`] or [`safeguards`].
//! The crate does no I/O.
//!
//! Elements are matched by tag and ID within their parent, and merged attribute by attribute. The order of children is
//! merged too. Changes that contradict each other are conflicts, and so are changes that only fail together, such as a
//! new constraint on a resource that was deleted.
//!
//! ```
//! let group = |members: &str| {
//!     let members: String = members.split(' ').map(|id| format!("<primitive id='{id}'/>")).collect();
//!     xml::parse(&format!("<configuration><resources><group id='g'>{members}</group></resources></configuration>"))
//! };
//! let merged = merge::merge(&group("ip web")?, &group("disk ip web")?, &group("ip web mail")?);
//! assert_eq!(merged, Ok(group("disk ip web mail")?));
//! # Ok::<(), xml::ParseError>(())
//! ```

pub mod client;
mod consistency;
pub mod held_role;
pub mod hold;
mod managed;
mod order;
pub mod safeguards;
pub mod secrets;
pub mod state;
mod tree;

#[cfg(test)]
mod tests;

pub use managed::{HOLD_PREFIX, PAUSE_PREFIX, is_hold, is_pause, without_managed};
pub use tree::is_same;

use secrets::SecretNames;
use std::fmt;
use xml::Element;

/// Two changes of one element that cannot both be kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The element's tag.
    pub element: String,
    pub id: Option<String>,
    text: String,
    /// The disputed values, which continue the text.
    values: Option<Disputed>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Disputed {
    attribute: String,
    /// The cluster's version of the element, and the change's.
    versions: [Element; 2],
}

impl Conflict {
    /// Describes a conflict at `element`, which belongs to the resource or node `owner`, if any.
    fn new(element: &Element, owner: Option<&Element>, problem: impl fmt::Display) -> Conflict {
        let owner = owner.map(|owner| format!(" in {}", label(owner))).unwrap_or_default();
        Conflict {
            element: element.name().to_owned(),
            id: element.id().map(str::to_owned),
            text: format!("{}{owner}: {problem}", label(element)),
            values: None,
        }
    }

    pub fn describe(&self, secrets: &SecretNames) -> String {
        let Some(Disputed { attribute, versions: [current, proposed] }) = &self.values else {
            return self.text.clone();
        };
        let [is, wanted] = secrets.quoted([current, proposed], attribute);
        format!("{} is now {is} in the cluster, and {wanted} in this change", self.text)
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe(&SecretNames::default()))
    }
}

/// Applies the changes from `base` to `proposed` to `current`. Returns `current` itself if it has them all.
pub fn merge(base: &Element, current: &Element, proposed: &Element) -> Result<Element, Vec<Conflict>> {
    let mut conflicts = Vec::new();
    let merged = tree::merge(tree::Versions { base, current, proposed }, None, &mut conflicts);
    if conflicts.is_empty() && merged != *current {
        conflicts = consistency::check(tree::Versions { base, current, proposed }, &merged);
    }
    if conflicts.is_empty() { Ok(merged) } else { Err(conflicts) }
}

fn label(element: &Element) -> String {
    let tag = element.name();
    match (tag, element.attr("name"), element.attr("uname").or(element.id())) {
        ("nvpair", Some(name), Some(id)) => format!("{name} (nvpair {id})"),
        (_, _, Some(id)) => format!("{tag} {id}"),
        (_, _, None) => tag.to_owned(),
    }
}

/// Whether an element is a resource or a template.
pub fn is_resource(element: &Element) -> bool {
    matches!(element.name(), "primitive" | "template" | "group" | "clone" | "master" | "bundle")
}

fn is_nvset(element: &Element) -> bool {
    matches!(
        element.name(),
        "instance_attributes" | "meta_attributes" | "utilization" | "cluster_property_set"
    )
}
