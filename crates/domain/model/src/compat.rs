// SPDX-License-Identifier: GPL-2.0-or-later
//! Compatibility levels: the Pacemaker release that a cluster behaves as, and each behaviour that depends on it.
//!
//! Feature sets and commits are those of upstream's `Pacemaker-X.Y.Z` tags (`CRM_FEATURE_SET` in `include/crm/crm.h`).

use crate::FeatureSet;
use std::fmt;
use std::str::FromStr;

/// The Pacemaker release whose feature set, status format, schema and messages a cluster uses.
///
/// A level is a feature set, not a release number: distributions ship snapshots between releases, and their nodes
/// refuse any feature set above their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CompatLevel(FeatureSet);

struct Release {
    name: &'static str,
    level: CompatLevel,
    /// The abbreviated commit that the release reports as its build.
    build: &'static str,
}

/// Oldest first. Some releases share a feature set, and so a level.
const RELEASES: [Release; 12] = [
    Release { name: "2.1.2", level: CompatLevel::V2_1_2, build: "ada5c3b36e2" },
    Release { name: "2.1.3", level: CompatLevel::V2_1_4, build: "da2fd79c89" },
    Release { name: "2.1.4", level: CompatLevel::V2_1_4, build: "dc6eb4362e" },
    Release { name: "2.1.5", level: CompatLevel::V2_1_5, build: "a3f44794f94" },
    Release { name: "2.1.6", level: CompatLevel::V2_1_6, build: "6fdc9deea29" },
    Release { name: "2.1.7", level: CompatLevel::V2_1_7, build: "0f7f88312" },
    Release { name: "2.1.8", level: CompatLevel::V2_1_8, build: "3980678f0" },
    Release { name: "2.1.9", level: CompatLevel::V2_1_10, build: "49aab9983" },
    Release { name: "2.1.10", level: CompatLevel::V2_1_10, build: "fdf796ebc8" },
    Release { name: "3.0.0", level: CompatLevel::V3_0_0, build: "d8340737c4" },
    Release { name: "3.0.1", level: CompatLevel::V3_0_1, build: "16e74fc4da" },
    Release { name: "3.0.2", level: CompatLevel::V3_0_2, build: "c75e25851c" },
];

impl CompatLevel {
    /// Pacemaker 2.1.2.
    pub const V2_1_2: CompatLevel = CompatLevel(FeatureSet::new(3, 11, 0));
    /// Pacemaker 2.1.3 and 2.1.4.
    pub const V2_1_4: CompatLevel = CompatLevel(FeatureSet::new(3, 15, 0));
    /// Pacemaker 2.1.5, as in Debian 12.
    pub const V2_1_5: CompatLevel = CompatLevel(FeatureSet::new(3, 16, 1));
    /// Pacemaker 2.1.6.
    pub const V2_1_6: CompatLevel = CompatLevel(FeatureSet::new(3, 17, 4));
    /// Pacemaker 2.1.7.
    pub const V2_1_7: CompatLevel = CompatLevel(FeatureSet::new(3, 19, 0));
    /// Pacemaker 2.1.8.
    pub const V2_1_8: CompatLevel = CompatLevel(FeatureSet::new(3, 19, 5));
    /// Pacemaker 2.1.9 to 2.1.11.
    pub const V2_1_10: CompatLevel = CompatLevel(FeatureSet::new(3, 19, 6));
    /// Pacemaker 3.0.0, as in Debian 13.
    pub const V3_0_0: CompatLevel = CompatLevel(FeatureSet::new(3, 20, 0));
    /// Pacemaker 3.0.1.
    pub const V3_0_1: CompatLevel = CompatLevel(FeatureSet::new(3, 20, 1));
    /// Pacemaker 3.0.2.
    pub const V3_0_2: CompatLevel = CompatLevel(FeatureSet::new(3, 20, 5));

    /// The lowest supported level.
    pub const OLDEST: CompatLevel = CompatLevel::V2_1_2;
    /// The highest supported level.
    pub const NEWEST: CompatLevel = CompatLevel::V3_0_2;

    /// The transient node attribute with the feature set of the highest level at which a node can be a member.
    pub const HIGHEST_ATTRIBUTE: &str = "#highest-feature-set";

    /// The same for the highest level that every program on the node reads.
    pub const READABLE_ATTRIBUTE: &str = "#readable-feature-set";

    /// Returns the level with this feature set, or `None` outside the supported range.
    pub fn of_feature_set(feature_set: FeatureSet) -> Option<CompatLevel> {
        Some(CompatLevel(feature_set)).filter(|level| (Self::OLDEST..=Self::NEWEST).contains(level))
    }

    /// Returns the level that a `crm_feature_set` attribute names, or `None` if it names no supported one.
    pub fn of_attribute(value: Option<&str>) -> Option<CompatLevel> {
        Self::of_feature_set(value?.parse().ok()?)
    }

    /// Lists the level of each release, lowest first, without repeats.
    pub fn released() -> Vec<CompatLevel> {
        let mut levels: Vec<CompatLevel> = RELEASES.iter().map(|release| release.level).collect();
        levels.dedup();
        levels
    }

    /// The feature set that nodes announce and the CIB records.
    pub const fn feature_set(self) -> FeatureSet {
        self.0
    }

    /// The newest release whose feature set is not above this level's.
    pub fn release(self) -> &'static str {
        self.newest_release().name
    }

    /// The build ID of [`CompatLevel::release`].
    pub fn build(self) -> &'static str {
        self.newest_release().build
    }

    fn newest_release(self) -> &'static Release {
        RELEASES.iter().rfind(|release| release.level <= self).unwrap_or(&RELEASES[0])
    }
}

/// Behaviour that differs between releases. Code elsewhere asks these methods and compares no levels itself.
///
/// Each threshold is the first upstream tag whose source has the behaviour.
impl CompatLevel {
    /// The newest CIB schema, as major and minor number.
    pub fn newest_schema(self) -> (u8, u8) {
        match self {
            _ if self >= Self::V3_0_0 => (4, 0),
            _ if self >= Self::V2_1_8 => (3, 10),
            _ if self >= Self::V2_1_5 => (3, 9),
            _ if self >= Self::V2_1_4 => (3, 8),
            _ => (3, 7),
        }
    }

    /// A CIB must name its schema in `validate-with`.
    pub fn requires_schema_name(self) -> bool {
        self >= Self::V3_0_0
    }

    /// The class `nagios` and the meta-attributes `restart-type` and `role_after_failure` take effect.
    pub fn has_retired_settings(self) -> bool {
        self < Self::V3_0_0
    }

    /// The start of a systemd unit takes up to 2 s longer than its job, so the resources after it find it ready.
    pub fn waits_after_units(self) -> bool {
        self < Self::V3_0_1
    }

    /// `node_state` has timestamps in `in_ccm` and `crmd`, not words.
    pub fn has_state_timestamps(self) -> bool {
        self.0 >= FeatureSet::new(3, 18, 0)
    }

    /// Every CIB manager executes transactions.
    pub fn has_cib_transactions(self) -> bool {
        self >= Self::V2_1_7
    }

    /// XML escaping, and so every digest, follows `pcmk__xml_escape()`.
    pub fn has_modern_escaping(self) -> bool {
        self >= Self::V2_1_8
    }

    /// `name++` and `name+=N` are expanded only in requests with the `cib_score_update` option.
    pub fn expands_scores_on_request(self) -> bool {
        self >= Self::V2_1_8
    }

    /// Create copies its input instead of merging it, and delete matches only elements (`lib/cib/cib_ops.c`).
    pub fn has_reworked_cib_operations(self) -> bool {
        self >= Self::V2_1_8
    }

    /// An XPath may select an attribute or comment itself, not its element, and is no section name
    /// (`pcmk__xpath_result()`).
    pub fn has_exact_xpath_results(self) -> bool {
        self >= Self::V3_0_1
    }

    /// Erase keeps the order of the root's attributes, and an empty CIB starts with `admin_epoch`
    /// (`cib__process_erase()`, `createEmptyCib()`).
    pub fn erases_in_place(self) -> bool {
        self >= Self::V3_0_2
    }

    /// Every added element counts for the CIB's version (`pcmk__xml_mark_created()`). Earlier releases miss one without
    /// attributes, and count one that Modify adds for lack of a match as a change of the status.
    pub fn counts_all_added_elements(self) -> bool {
        self >= Self::V2_1_8
    }

    /// Replacing an element by an equal one raises the CIB's version (`replace_node()`).
    pub fn counts_equal_replacement(self) -> bool {
        self >= Self::V2_1_10
    }

    /// Replacing the whole CIB by an equal one raises its version (`replace_cib()`).
    pub fn counts_equal_cib_replacement(self) -> bool {
        self >= Self::V3_0_2
    }

    /// A change with the `cib_inhibit_bcast` option leaves the CIB's version as it is (`cib_process_command()`).
    pub fn honours_inhibit_broadcast(self) -> bool {
        self < Self::V3_0_0
    }

    /// An attribute manager takes several updates in one message (attrd protocol 4).
    pub fn has_multiple_attribute_updates(self) -> bool {
        self >= Self::V2_1_5
    }

    /// IDs of transient attributes follow `pcmk__xml_sanitize_id()`, which keeps colons, not `crm_xml_sanitize_id()`.
    pub fn sanitizes_ids_as_xml_names(self) -> bool {
        self >= Self::V3_0_0
    }

    /// The attribute writer erases a removed node's transient attributes from the CIB; controllers did that before
    /// (`attrd_peer_remove()`).
    pub fn writer_erases_removed_nodes(self) -> bool {
        self >= Self::V3_0_2
    }

    /// CIB notifications name the client that made the change.
    pub fn names_client_in_notifications(self) -> bool {
        self >= Self::V2_1_7
    }

    /// Clients may subscribe to `cib_pre_notify` and the other notifications that are never sent.
    pub fn accepts_retired_notifications(self) -> bool {
        self < Self::V3_0_2
    }

    /// CIB notifications carry the request's input and the CIB's version (`cib_diff_notify()`).
    pub fn has_legacy_notifications(self) -> bool {
        self < Self::V3_0_0
    }

    /// Alert agents get `CRM_notify_*` variables, and the 2.1 series' words for results.
    pub fn has_legacy_alert_variables(self) -> bool {
        self < Self::V3_0_0
    }

    /// Large IPC messages are sent in parts, not compressed.
    pub fn has_multipart_ipc(self) -> bool {
        self >= Self::V3_0_1
    }

    /// The number of a scheduler's first transition (`transition_id` in `pcmk_graph_producer.c`).
    pub fn first_transition(self) -> i32 {
        i32::from(self >= Self::V2_1_10)
    }

    /// `fencing-enabled` and the other renamed cluster options are known by their new names (`lib/common/options.c`).
    pub fn has_new_option_names(self) -> bool {
        self >= Self::V3_0_2
    }

    /// Names such as `stonith-enabled`, which the shells of older releases write, are reported as deprecated.
    pub fn reports_deprecations(self) -> bool {
        self >= Self::V3_0_2
    }
}

impl Default for CompatLevel {
    fn default() -> CompatLevel {
        CompatLevel::NEWEST
    }
}

impl fmt::Display for CompatLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.release())
    }
}

/// The text names no supported Pacemaker release.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not a compatibility level; expected a Pacemaker release from {oldest} to {newest}",
    oldest = CompatLevel::OLDEST,
    newest = CompatLevel::NEWEST
)]
pub struct UnknownRelease(pub String);

impl FromStr for CompatLevel {
    type Err = UnknownRelease;

    /// Parses a release such as `2.1.7`. `2.1` means 2.1.5 and `3.0` means 3.0.2, as they do in `SYSTOLE_PROFILE`.
    fn from_str(text: &str) -> Result<CompatLevel, UnknownRelease> {
        let name = match text {
            "2.1" => "2.1.5",
            "2.1.11" => "2.1.10",
            "3.0" | "3.0.3" => "3.0.2",
            name => name,
        };
        let release = RELEASES.iter().find(|release| release.name == name);
        release.map(|release| release.level).ok_or_else(|| UnknownRelease(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_keeps_its_feature_set_and_behaves_as_the_release_before_it() {
        let level = CompatLevel::of_attribute(Some("3.16.2")).unwrap();
        assert_eq!((level.release(), level.feature_set().to_string().as_str()), ("2.1.5", "3.16.2"));
        assert_eq!(level.newest_schema(), (3, 9));
    }

    #[test]
    fn feature_sets_outside_the_range_name_no_level() {
        for value in [None, Some("3.0.0"), Some("3.10.2"), Some("3.20.6"), Some("4.0.0"), Some("new")] {
            assert_eq!(CompatLevel::of_attribute(value), None, "{value:?}");
        }
    }

    #[test]
    fn every_level_is_found_by_its_name() {
        assert!(RELEASES.is_sorted_by_key(|release| release.level));
        for level in CompatLevel::released() {
            assert_eq!(level.to_string().parse(), Ok(level));
        }
        assert_eq!("2.1".parse(), Ok(CompatLevel::V2_1_5));
        assert_eq!("2.1.11".parse(), Ok(CompatLevel::V2_1_10));
        assert_eq!("3.0".parse(), Ok(CompatLevel::V3_0_2));
        assert_eq!("3.0.3".parse(), Ok(CompatLevel::V3_0_2));
        assert!("2.0.5".parse::<CompatLevel>().unwrap_err().to_string().contains("from 2.1.2 to 3.0.2"));
    }
}
