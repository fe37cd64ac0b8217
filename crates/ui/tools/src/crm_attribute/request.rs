// SPDX-License-Identifier: GPL-2.0-or-later
//! The request type shared by the attribute tools.

use messages::attrd::SyncPoint;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Command {
    #[default]
    Query,
    Update(String),
    Delete,
}

/// A command and the attributes that it applies to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Request {
    pub command: Command,
    /// A CIB section or a node attribute lifetime (`reboot`, `forever`). `None` infers it from the other fields.
    pub section: Option<String>,
    /// The attribute is a promotion score.
    pub is_promotion: bool,
    /// Selects utilization attributes.
    pub utilization: bool,
    pub node: Option<String>,
    /// The attribute's name.
    pub name: Option<String>,
    /// A regular expression that selects attributes by name.
    pub pattern: Option<String>,
    /// The id of the set that the attribute is in.
    pub set: Option<String>,
    /// The id of the attribute.
    pub id: Option<String>,
    /// The value to print if the attribute is unset.
    pub default: Option<String>,
    /// The sync point to wait for before exiting.
    pub sync_point: Option<SyncPoint>,
}

impl Request {
    /// Returns the CIB section, resolving lifetimes and the default.
    pub fn section(&self) -> &str {
        match &self.section {
            None if self.is_promotion => "status",
            None if self.node.is_some() => "nodes",
            None => "crm_config",
            Some(section) if section.eq_ignore_ascii_case("reboot") => "status",
            Some(section) if section.eq_ignore_ascii_case("forever") => "nodes",
            Some(section) => section,
        }
    }
}
