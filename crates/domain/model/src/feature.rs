// SPDX-License-Identifier: GPL-2.0-or-later
//! CRM feature sets: the version number of a node's capabilities.

use std::fmt;
use std::str::FromStr;

/// A feature set such as `3.20.5`. Ordered by its numbers, not its text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FeatureSet {
    /// Must be equal on all nodes of a cluster.
    pub major: u32,
    /// A joining node's must be at least the DC's.
    pub minor: u32,
    /// Does not affect joining.
    pub patch: u32,
}

impl FeatureSet {
    pub const fn new(major: u32, minor: u32, patch: u32) -> FeatureSet {
        FeatureSet { major, minor, patch }
    }

    /// Whether a node with this feature set may join a cluster whose DC has `dc`'s.
    pub const fn may_join(self, dc: FeatureSet) -> bool {
        self.major == dc.major && self.minor >= dc.minor
    }
}

impl fmt::Display for FeatureSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// The text was not a feature set.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a feature set (expected numbers with dots, such as 3.20.5)")]
pub struct ParseFeatureSetError(pub String);

impl FromStr for FeatureSet {
    type Err = ParseFeatureSetError;

    /// Parses one to three numbers. Missing ones are zero, because old CIBs have only two.
    fn from_str(text: &str) -> Result<FeatureSet, ParseFeatureSetError> {
        let mut numbers = [0u32; 3];
        let mut parts = text.split('.');
        for slot in &mut numbers {
            let Some(part) = parts.next() else { break };
            *slot = part.parse().map_err(|_| ParseFeatureSetError(text.to_owned()))?;
        }
        if parts.next().is_some() {
            return Err(ParseFeatureSetError(text.to_owned()));
        }
        let [major, minor, patch] = numbers;
        Ok(FeatureSet { major, minor, patch })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_by_number() {
        let old: FeatureSet = "3.9.0".parse().unwrap();
        let new: FeatureSet = "3.16.1".parse().unwrap();
        assert!(old < new);
        assert!(new.may_join(old) && !old.may_join(new));
        assert_eq!("3.1".parse(), Ok(FeatureSet::new(3, 1, 0)));
        assert!("3.x".parse::<FeatureSet>().is_err() && "1.2.3.4".parse::<FeatureSet>().is_err());
    }
}
