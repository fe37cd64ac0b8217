// SPDX-License-Identifier: GPL-2.0-or-later
//! Resource roles.

use std::fmt;
use std::str::FromStr;

/// The role of a resource instance, ordered from least to most active.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    #[default]
    Unknown,
    /// Not running.
    Stopped,
    /// Running (and not promotable).
    Started,
    /// Running as an unpromoted instance of a promotable clone.
    Unpromoted,
    /// Running as a promoted instance of a promotable clone.
    Promoted,
}

impl Role {
    /// The name in the configuration and in tool output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Role::Unknown => "Unknown",
            Role::Stopped => "Stopped",
            Role::Started => "Started",
            Role::Unpromoted => "Unpromoted",
            Role::Promoted => "Promoted",
        }
    }

    /// Whether a resource in this role is running.
    pub const fn is_active(self) -> bool {
        matches!(self, Role::Started | Role::Unpromoted | Role::Promoted)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The text was not a role.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a role (expected Stopped, Started, Unpromoted or Promoted)")]
pub struct ParseRoleError(pub String);

impl FromStr for Role {
    type Err = ParseRoleError;

    /// Parses a role, ignoring case. Accepts the legacy names `Slave` and `Master`.
    fn from_str(text: &str) -> Result<Role, ParseRoleError> {
        const WORDS: [(&str, Role); 7] = [
            ("Unknown", Role::Unknown),
            ("Stopped", Role::Stopped),
            ("Started", Role::Started),
            ("Unpromoted", Role::Unpromoted),
            ("Slave", Role::Unpromoted),
            ("Promoted", Role::Promoted),
            ("Master", Role::Promoted),
        ];
        WORDS
            .iter()
            .find(|(word, _)| word.eq_ignore_ascii_case(text))
            .map(|&(_, role)| role)
            .ok_or_else(|| ParseRoleError(text.to_owned()))
    }
}
