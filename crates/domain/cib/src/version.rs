// SPDX-License-Identifier: GPL-2.0-or-later
//! CIB version numbers.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;
use xml::Element;

/// The three attributes, most significant first.
pub(crate) const FIELDS: [&str; 3] = ["admin_epoch", "epoch", "num_updates"];

/// A CIB's version, ordered lexicographically by its fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// Incremented by an administrator to make a CIB take precedence.
    pub admin_epoch: i32,
    /// Incremented by every configuration change.
    pub epoch: i32,
    /// Incremented by every other change, and reset by a configuration change.
    pub num_updates: i32,
}

impl Version {
    pub const fn new(admin_epoch: i32, epoch: i32, num_updates: i32) -> Version {
        Version { admin_epoch, epoch, num_updates }
    }

    pub const fn revision(self) -> model::RevisionId {
        model::RevisionId { admin_epoch: self.admin_epoch, epoch: self.epoch }
    }

    /// Reads a CIB's version. Missing or invalid fields are 0.
    pub fn of(cib: &Element) -> Version {
        Version::of_or(cib, 0)
    }

    /// Reads a CIB's version, using `missing` for missing or invalid fields.
    pub(crate) fn of_or(cib: &Element, missing: i32) -> Version {
        let field = |name| number(cib, name).unwrap_or(missing);
        Version::new(field(FIELDS[0]), field(FIELDS[1]), field(FIELDS[2]))
    }

    /// Reads a version; `None` if any field is missing or invalid.
    pub(crate) fn strict(element: &Element) -> Option<Version> {
        Some(Version::new(
            number(element, FIELDS[0])?,
            number(element, FIELDS[1])?,
            number(element, FIELDS[2])?,
        ))
    }
}

impl FromStr for Version {
    type Err = ParseIntError;

    /// Parses `admin_epoch.epoch.num_updates`. Omitted fields are 0.
    fn from_str(text: &str) -> Result<Version, ParseIntError> {
        let mut numbers = text.splitn(3, '.').map(str::parse);
        let mut next = || numbers.next().unwrap_or(Ok(0));
        Ok(Version::new(next()?, next()?, next()?))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.admin_epoch, self.epoch, self.num_updates)
    }
}

/// An attribute that is a number.
pub(crate) fn number(element: &Element, name: &str) -> Option<i32> {
    element.attr(name)?.trim().parse().ok()
}

/// Increments a version field. A missing or invalid one counts as 0.
pub(crate) fn raise(cib: &mut Element, field: &'static str) {
    let next = number(cib, field).unwrap_or(0).saturating_add(1);
    cib.set_attr(field, next);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_difference_decides() {
        let of = |text: &str| Version::of(&xml::parse(text).unwrap());
        let old = of("<cib admin_epoch='0' epoch='9' num_updates='7'/>");
        let new = of("<cib admin_epoch='0' epoch='10' num_updates='0'/>");
        assert!(old < new, "{old} {new}");
        assert_eq!(of("<cib epoch='x'/>"), Version::default());
    }
}
