// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of where a configuration comes from, and of the changes that it contains (rule C8).
//!
//! Epochs only count changes, so they cannot tell an outdated CIB from one that has changes of its own. A [`Lineage`]
//! can: it is a version vector, with one counter for each *series* of changes that a CIB manager has sent.

use crate::RevisionId;
use std::fmt;

/// Limits the series in a lineage, which is part of every join request. Older ones fall behind the horizon.
const SERIES_MAX: usize = 64;

/// Identifies a change of the configuration in all CIBs that have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ChangeId {
    /// A CIB manager begins a series whenever its peers or its CIB are replaced.
    pub series: u64,
    /// The position in that series, from 1.
    pub number: u32,
    /// The revision that the change has made.
    pub revision: RevisionId,
}

/// Whether a configuration contains a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Containment {
    Present,
    Absent,
    /// The change is not newer than the horizon.
    Unknown,
}

/// The default is that of a CIB that was created empty, and has not been changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Lineage {
    /// Identifies the cluster; `None` until it has a resource.
    origin: Option<u64>,
    /// A hash of the node list under which a partition with quorum last used the configuration.
    node_list: Option<u64>,
    /// Changes up to this revision are not recorded: another release has made them, or they were too many.
    horizon: RevisionId,
    /// The newest change that a majority of the nodes has reported as written.
    confirmed: Option<ChangeId>,
    /// The last change of each series, oldest first.
    latest: Vec<ChangeId>,
}

impl Lineage {
    /// Begins the record for a configuration of unknown descent.
    pub fn adopted(origin: u64, node_list: u64, revision: RevisionId) -> Lineage {
        Lineage { origin: Some(origin), node_list: Some(node_list), horizon: revision, ..Lineage::default() }
    }

    pub const fn origin(&self) -> Option<u64> {
        self.origin
    }

    pub const fn node_list(&self) -> Option<u64> {
        self.node_list
    }

    pub const fn set_node_list(&mut self, hash: u64) {
        self.node_list = Some(hash);
    }

    pub const fn horizon(&self) -> RevisionId {
        self.horizon
    }

    pub const fn confirmed(&self) -> Option<ChangeId> {
        self.confirmed
    }

    /// The last change of each series, oldest first.
    pub fn changes(&self) -> &[ChangeId] {
        &self.latest
    }

    pub fn last(&self) -> Option<ChangeId> {
        self.latest.last().copied()
    }

    /// Names the cluster, unless it has a name.
    pub fn found(&mut self, origin: u64) {
        self.origin.get_or_insert(origin);
    }

    /// Adds the next change of a series.
    pub fn record(&mut self, series: u64, revision: RevisionId) {
        let previous = self.latest.iter().position(|change| change.series == series);
        let number = previous.map_or(0, |index| self.latest.remove(index).number).saturating_add(1);
        if self.latest.len() == SERIES_MAX {
            self.horizon = self.horizon.max(self.latest.remove(0).revision);
        }
        self.latest.push(ChangeId { series, number, revision });
    }

    /// Records that a majority has written a change, and returns whether that is news.
    pub fn confirm(&mut self, change: ChangeId) -> bool {
        let is_news = self.confirmed.is_none_or(|known| known.revision < change.revision);
        if is_news {
            self.confirmed = Some(change);
        }
        is_news
    }

    pub fn containment(&self, change: ChangeId) -> Containment {
        if self.latest.iter().rev().any(|own| own.series == change.series && own.number >= change.number) {
            Containment::Present
        } else if change.revision <= self.horizon {
            Containment::Unknown
        } else {
            Containment::Absent
        }
    }

    /// Whether one of the other's changes is known to be absent here.
    pub fn lacks_changes_of(&self, other: &Lineage) -> bool {
        other.latest.iter().rev().any(|change| self.containment(*change) == Containment::Absent)
    }

    /// Whether the other is known to have all changes that this one records.
    pub fn is_within(&self, other: &Lineage) -> bool {
        self.latest.iter().all(|change| other.containment(*change) == Containment::Present)
    }

    /// Returns this lineage with further changes, without regard to the limit on their number.
    #[must_use]
    pub fn with_changes(&self, changes: impl IntoIterator<Item = ChangeId>) -> Lineage {
        Lineage { latest: self.latest.iter().copied().chain(changes).collect(), ..self.clone() }
    }

    /// Whether the other configuration was made from this one, by further changes.
    pub fn is_ancestor_of(&self, other: &Lineage) -> bool {
        let is_continued = || match self.last() {
            Some(last) => self.horizon <= other.horizon && other.containment(last) == Containment::Present,
            None => self.horizon == other.horizon,
        };
        self.last() != other.last()
            && is_continued()
            && !other.lacks_changes_of(self)
            && self.lacks_changes_of(other)
    }

    /// Parses the `Display` form.
    pub fn parse(text: &str) -> Option<Lineage> {
        let mut words = text.split(' ');
        let mut hash = || optional(words.next()?, |word| u64::from_str_radix(word, 16).ok());
        let (origin, node_list) = (hash()?, hash()?);
        let horizon = words.next()?.parse().ok()?;
        let confirmed = optional(words.next()?, ChangeId::parse)?;
        let latest: Vec<ChangeId> = words.take(SERIES_MAX + 1).map(ChangeId::parse).collect::<Option<_>>()?;
        (latest.len() <= SERIES_MAX).then_some(Lineage { origin, node_list, horizon, confirmed, latest })
    }
}

/// Stands for a missing value.
const NONE: &str = "none";

/// Parses a value that may be missing; the outer `None` if it is malformed.
fn optional<T>(word: &str, parse: impl Fn(&str) -> Option<T>) -> Option<Option<T>> {
    if word == NONE { Some(None) } else { parse(word).map(Some) }
}

impl ChangeId {
    /// Parses the `Display` form.
    pub fn parse(text: &str) -> Option<ChangeId> {
        let (series, rest) = text.split_once(':')?;
        let (number, revision) = rest.split_once('@')?;
        Some(ChangeId {
            series: u64::from_str_radix(series, 16).ok()?,
            number: number.parse().ok()?,
            revision: revision.parse().ok()?,
        })
    }
}

impl fmt::Display for ChangeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}:{}@{}", self.series, self.number, self.revision)
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [origin, node_list] = [self.origin, self.node_list]
            .map(|hash| hash.map_or(NONE.to_owned(), |hash| format!("{hash:x}")));
        let confirmed = self.confirmed.map_or(NONE.to_owned(), |change| change.to_string());
        write!(f, "{origin} {node_list} {} {confirmed}", self.horizon)?;
        self.latest.iter().try_for_each(|change| write!(f, " {change}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn revision(epoch: i32) -> RevisionId {
        RevisionId { admin_epoch: 0, epoch }
    }

    /// Continues a lineage with one change of each of these series.
    fn after(base: &Lineage, series: impl IntoIterator<Item = u64>) -> Lineage {
        let mut lineage = base.clone();
        for series in series {
            let last = lineage.last().map_or(lineage.horizon, |last| last.revision);
            lineage.record(series, revision(last.epoch + 1));
        }
        lineage
    }

    #[test]
    fn an_outdated_lineage_is_told_from_a_diverged_one() {
        let base = after(&Lineage::adopted(7, 8, revision(10)), [1, 2]);
        let (longer, other) = (after(&base, [1, 1, 3]), after(&base, [2]));
        assert!(base.is_ancestor_of(&longer) && base.is_ancestor_of(&other));
        assert!(!base.is_ancestor_of(&base) && !longer.is_ancestor_of(&base));
        assert!(!other.is_ancestor_of(&longer) && longer.lacks_changes_of(&other));
    }

    #[test]
    fn old_series_fall_behind_the_horizon() {
        let old = after(&Lineage::default(), [1000]);
        let full = after(&old, 0..SERIES_MAX as u64);
        assert_eq!((full.changes().len(), full.horizon()), (SERIES_MAX, revision(1)));
        assert_eq!(full.containment(old.last().unwrap()), Containment::Unknown);
        assert!(full.is_ancestor_of(&after(&full, [2000, 2001])));
    }

    #[test]
    fn adopted_lineages_with_other_horizons_are_no_ancestors() {
        let continued = after(&Lineage::adopted(7, 8, revision(10)), [1]);
        assert!(Lineage::adopted(7, 8, revision(10)).is_ancestor_of(&continued));
        assert!(!Lineage::adopted(7, 8, revision(9)).is_ancestor_of(&continued));
        assert!(!Lineage::adopted(7, 8, revision(12)).is_ancestor_of(&continued));
    }

    #[test]
    fn the_text_round_trips() {
        for text in ["none none 0.0 none", "3fa9 7e 1.10 ab:3@1.13 c:1@1.11 ab:4@1.14"] {
            assert_eq!(Lineage::parse(text).unwrap().to_string(), text);
        }
        let too_long = format!("1 2 0.1 none{}", " 1:1@0.2".repeat(SERIES_MAX + 1));
        for wrong in
            ["", "none", "x 2 0.0 none", "1 2 0 none", "1 2 0.1 none 1:1", "1 2 0.1 none ", &too_long]
        {
            assert_eq!(Lineage::parse(wrong), None, "{wrong}");
        }
    }
}
