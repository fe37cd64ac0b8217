// SPDX-License-Identifier: GPL-2.0-or-later
//! The names of a configuration's revisions.

use std::fmt;
use std::str::FromStr;

/// A CIB's version without `num_updates`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RevisionId {
    pub admin_epoch: i32,
    pub epoch: i32,
}

impl RevisionId {
    pub const fn changes_since(self, earlier: RevisionId) -> i32 {
        if self.admin_epoch == earlier.admin_epoch { self.epoch.saturating_sub(earlier.epoch) } else { 1 }
    }
}

impl fmt::Display for RevisionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.admin_epoch, self.epoch)
    }
}

impl FromStr for RevisionId {
    type Err = std::num::ParseIntError;

    /// Parses the `Display` form.
    fn from_str(text: &str) -> Result<RevisionId, Self::Err> {
        let (admin_epoch, epoch) = text.split_once('.').unwrap_or((text, ""));
        Ok(RevisionId { admin_epoch: admin_epoch.parse()?, epoch: epoch.parse()? })
    }
}

const SET_ASIDE_PREFIX: &str = "aside-";

/// Returns the name of a configuration that a join has set aside, from a hash of it.
pub fn set_aside_id(hash: u64) -> String {
    format!("{SET_ASIDE_PREFIX}{:08x}", hash >> 32)
}

/// Whether a text is such a name, and so is safe in a path and in a command.
pub fn is_set_aside_id(text: &str) -> bool {
    let digits = text.strip_prefix(SET_ASIDE_PREFIX);
    digits.is_some_and(|digits| digits.len() == 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit()))
}
