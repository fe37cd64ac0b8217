// SPDX-License-Identifier: GPL-2.0-or-later
//! One node's compatibility level, and how it follows the cluster's.
//!
//! The cluster's level is the `crm_feature_set` of its CIB. A node follows that value unless it is pinned, up to the
//! highest level at which it can run safely.

use crate::{CompatLevel, FeatureSet};

/// The level at which a daemon runs, and the levels that it may adopt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeCompat {
    level: CompatLevel,
    ceiling: CompatLevel,
    is_pinned: bool,
}

impl NodeCompat {
    /// Starts at `level`, and follows the CIB up to `ceiling`.
    pub fn following(level: CompatLevel, ceiling: CompatLevel) -> NodeCompat {
        NodeCompat { level, ceiling, is_pinned: false }
    }

    /// Stays at `level`, as a node of that Pacemaker release does.
    pub fn pinned(level: CompatLevel) -> NodeCompat {
        NodeCompat { level, ceiling: level, is_pinned: true }
    }

    /// The current level.
    pub fn level(self) -> CompatLevel {
        self.level
    }

    /// The highest level that this node adopts.
    pub fn ceiling(self) -> CompatLevel {
        self.ceiling
    }

    /// Whether `SYSTOLE_PROFILE` fixes the level.
    pub fn is_pinned(self) -> bool {
        self.is_pinned
    }

    /// Adopts the level that a CIB's `crm_feature_set` names, if this node may. Returns whether the level changed.
    pub fn follow(&mut self, crm_feature_set: Option<&str>) -> bool {
        let adopted = CompatLevel::of_attribute(crm_feature_set)
            .filter(|level| !self.is_pinned && *level <= self.ceiling && *level != self.level);
        self.level = adopted.unwrap_or(self.level);
        adopted.is_some()
    }

    /// The feature set with which to join a DC. A node that was down during a raise has not seen the new CIB yet.
    pub fn feature_set_for(mut self, dc: FeatureSet) -> FeatureSet {
        if dc > self.level.feature_set() {
            self.follow(Some(&dc.min(self.ceiling.feature_set()).to_string()));
        }
        self.level.feature_set()
    }
}

impl From<CompatLevel> for NodeCompat {
    /// Starts at `level`, and follows the CIB to any supported level.
    fn from(level: CompatLevel) -> NodeCompat {
        NodeCompat::following(level, CompatLevel::NEWEST)
    }
}

impl Default for NodeCompat {
    fn default() -> NodeCompat {
        CompatLevel::NEWEST.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_follows_the_cib_in_both_directions() {
        let mut node = NodeCompat::from(CompatLevel::V3_0_0);
        assert!(node.follow(Some("3.16.1")) && node.level() == CompatLevel::V2_1_5);
        assert!(node.follow(Some("3.20.5")) && node.level() == CompatLevel::V3_0_2);
        for other in [Some("3.20.5"), Some("3.0.0"), Some("3.99.0"), None] {
            assert!(!node.follow(other) && node.level() == CompatLevel::V3_0_2);
        }
    }

    #[test]
    fn a_node_joins_a_newer_dc_only_up_to_its_ceiling() {
        let dc = CompatLevel::V3_0_2.feature_set();
        let old = CompatLevel::V2_1_5;
        assert_eq!(NodeCompat::from(old).feature_set_for(dc), dc);
        assert_eq!(NodeCompat::from(CompatLevel::V3_0_2).feature_set_for(old.feature_set()), dc);
        for mut node in [NodeCompat::pinned(old), NodeCompat::following(old, old)] {
            assert!(!node.feature_set_for(dc).may_join(dc));
            assert!(!node.follow(Some("3.20.5")));
        }
    }
}
