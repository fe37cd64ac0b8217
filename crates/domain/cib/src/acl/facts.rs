// SPDX-License-Identifier: GPL-2.0-or-later
//! The inputs to ACL evaluation other than the CIB.

use model::WallTime;
use rules::DateTime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use xml::Element;

/// The inputs to ACL evaluation other than the CIB.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Facts {
    /// The current time, needed because `enable-acl` may depend on a rule.
    pub now: WallTime,
    /// The local time zone's offset, in seconds east of UTC.
    pub utc_offset_s: i32,
    /// The members of the groups that ACLs refer to.
    pub groups: Arc<Groups>,
}

impl Facts {
    pub(super) fn date(&self) -> DateTime {
        DateTime::from_wall(self.now, self.utc_offset_s)
    }
}

/// Group memberships from the system's group database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Groups {
    members: BTreeMap<String, BTreeSet<String>>,
}

impl Groups {
    /// Adds or replaces a group. Insert a nonexistent group with no members.
    pub fn insert(&mut self, group: impl Into<String>, members: impl IntoIterator<Item = String>) {
        self.members.insert(group.into(), members.into_iter().collect());
    }

    /// Whether a group has been looked up.
    pub fn knows(&self, group: &str) -> bool {
        self.members.contains_key(group)
    }

    /// Whether a user is a member of a group; `None` if the group has not been looked up.
    pub fn has(&self, group: &str, user: &str) -> Option<bool> {
        self.members.get(group).map(|members| members.contains(user))
    }
}

/// Returns the names of the groups that a CIB's ACLs refer to.
pub fn group_names(cib: &Element) -> BTreeSet<&str> {
    let groups = super::section(cib).into_iter().flat_map(|acls| acls.elements_named("acl_group"));
    groups.filter_map(|group| group.attr("name").or_else(|| group.id())).collect()
}
