// SPDX-License-Identifier: GPL-2.0-or-later
//! Access control lists: a user's permissions, read filtering and write checks. The caller authenticates the
//! user and supplies group memberships.
//!
//! A permission marks the elements it selects as read, write or deny. Unmarked elements inherit from their
//! nearest marked ancestor; the default is no access. On one element, deny overrides write, and write
//! overrides read. Attributes and comments have no marks of their own. Creating an element requires write
//! access to it, except for scaffolding: elements outside the `acls` section with no attribute other than
//! `id`. See Pacemaker Explained, "Access Control Lists".
//!
//! Beyond Pacemaker, the denial of one secret masks all of them. A user with such a denial who may write nothing is a *viewer*.

mod annotate;
mod check;
mod facts;
mod filter;
mod marks;
mod note;
mod order;
mod past;
mod pattern;
mod permission;
mod secrets;

#[cfg(test)]
mod tests;

pub use annotate::{Annotated, Level, annotate};
pub use facts::{Facts, Groups, group_names};
pub use note::{Note, NoteKind};
pub use order::check_positions;
pub use past::view_of_past;

pub(crate) use check::{Change, check};
pub(crate) use filter::filter;

use crate::{Refusal, Request, find_section};
use marks::{Mark, Marks};
use permission::Permission;
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// Whether ACLs apply to a user. They do not apply to `root`, `hacluster` or an empty user name.
pub fn is_restricted(user: &str) -> bool {
    !user.is_empty() && !model::is_privileged(user)
}

/// A user's permissions.
#[derive(Clone, Debug)]
pub struct Acl {
    user: String,
    permissions: Vec<Permission>,
    /// Set if a group has not been looked up yet, which denies all access.
    unknown: bool,
}

impl Acl {
    /// Collects a user's permissions from the `acls` section, regardless of `enable-acl`.
    pub fn of(cib: &Element, user: &str, groups: &Groups) -> Acl {
        let mut acl = Acl { user: user.to_owned(), permissions: Vec::new(), unknown: false };
        let Some(section) = section(cib) else { return acl };
        for element in section.elements() {
            let name = element.attr("name").or_else(|| element.id());
            let concerns = match (element.name(), name) {
                ("acl_target", Some(name)) => name == user,
                ("acl_group", Some(name)) => {
                    let member = groups.has(name, user);
                    acl.unknown |= member.is_none();
                    member == Some(true)
                }
                _ => false,
            };
            if concerns {
                acl.permissions.extend(permission::of_holder(element, section));
            }
        }
        acl
    }

    /// Returns the permissions to enforce; `None` if ACLs are disabled or the user is unrestricted.
    pub(crate) fn enforced(cib: &Element, user: Option<&str>, facts: &Facts) -> Option<Acl> {
        let user = user.filter(|user| is_restricted(user))?;
        is_enabled(cib, facts).then(|| Acl::of(cib, user, &facts.groups))
    }

    pub fn user(&self) -> &str {
        &self.user
    }

    fn has(&self, mark: Mark) -> bool {
        self.permissions.iter().any(|permission| permission.mark.has(mark))
    }

    fn may_write(&self) -> bool {
        !self.is_empty() && self.has(Mark::WRITE)
    }

    /// Whether the user has no access at all.
    pub fn is_empty(&self) -> bool {
        self.permissions.is_empty() || self.unknown
    }

    fn denied_secrets(&self) -> impl Iterator<Item = &str> {
        self.permissions.iter().filter_map(Permission::denied_secret)
    }

    fn is_viewer(&self) -> bool {
        !self.has(Mark::WRITE) && self.denied_secrets().next().is_some()
    }

    /// Returns the permissions that decide which elements are shown. A viewer gets masks in place of gaps, which could hide a fault.
    fn for_reading(&self) -> Acl {
        let mut acl = self.clone();
        if self.is_viewer() {
            acl.permissions.retain(|permission| permission.denied_secret().is_none());
        }
        acl
    }

    fn hides_nothing(&self, cib: &Element) -> bool {
        !self.is_empty()
            && !self.has(Mark::DENY)
            && Marks::of(self, cib).on(&[cib], &[]).has(Mark::READ | Mark::WRITE)
    }
}

/// Returns what a user may read of a CIB; `None` if that is nothing.
pub fn view(cib: &Element, user: &str, facts: &Facts) -> Option<Element> {
    Acl::enforced(cib, Some(user), facts).map_or_else(|| Some(cib.clone()), |acl| filter(&acl, cib))
}

/// Whether a user may read whatever the CIB holds or has held. A denial counts even while it matches nothing.
pub fn reads_everything(cib: &Element, user: &str, facts: &Facts) -> bool {
    Acl::enforced(cib, Some(user), facts).is_none_or(|acl| acl.hides_nothing(cib))
}

/// Whether a user's view has every element, and differs from the CIB only by masks.
pub fn reads_all_but_secrets(cib: &Element, user: &str, facts: &Facts) -> bool {
    Acl::enforced(cib, Some(user), facts)
        .is_some_and(|acl| acl.is_viewer() && acl.for_reading().hides_nothing(cib))
}

/// Refuses a viewer's change without trying it: the result of a try would tell whether an XPath or a value matches a secret.
///
/// Only the node that receives a request makes this check, so that all nodes agree on the requests that they execute.
pub fn check_viewer(cib: &Element, request: &Request, facts: &Facts) -> Result<(), Refusal> {
    let viewer = Acl::enforced(cib, request.origin.user.as_deref(), facts).filter(Acl::is_viewer);
    viewer.map_or(Ok(()), |acl| Err(Refusal::denied(&acl, Vec::new())))
}

/// Whether a user may change any part of the CIB.
pub fn may_write(cib: &Element, user: &str, facts: &Facts) -> bool {
    Acl::enforced(cib, Some(user), facts).is_none_or(|acl| acl.may_write())
}

/// Returns the `acls` section; `None` unless there is exactly one.
fn section(cib: &Element) -> Option<&Element> {
    let mut sections = find_section(cib, Some("configuration"))?.elements_named("acls");
    sections.next().filter(|_| sections.next().is_none())
}

/// Whether the cluster option `enable-acl` is on.
pub fn is_enabled(cib: &Element, facts: &Facts) -> bool {
    let Some(config) = find_section(cib, Some("crm_config")) else { return false };
    let mut values: BTreeMap<Arc<str>, Arc<str>> = BTreeMap::new();
    let input = rules::Input { cib: Some(cib), ..rules::Input::at(facts.date()) };
    rules::unpack_blocks(config, "cluster_property_set", Some("cib-bootstrap-options"), &input, &mut values);
    values.get("enable-acl").is_some_and(|value| model::parse_bool(value) == Some(true))
}
