// SPDX-License-Identifier: GPL-2.0-or-later
//! Positions in the write-ahead log (WAL), and the ancestry of timelines.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// Each promotion begins a timeline. Rule D5 makes its number unique, so it serves as the term of the election.
pub type Timeline = u32;

/// A log sequence number: an offset in the WAL, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Lsn(pub u64);

impl fmt::Display for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 as u32)
    }
}

impl FromStr for Lsn {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Lsn, Self::Err> {
        let (high, low) = text.split_once('/').unwrap_or((text, ""));
        Ok(Lsn(u64::from(u32::from_str_radix(high, 16)?) << 32 | u64::from(u32::from_str_radix(low, 16)?)))
    }
}

/// The end of a record, and the timeline on which it was written. The order of the fields is the rank (rule D6).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Position {
    pub timeline: Timeline,
    pub lsn: Lsn,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.timeline, self.lsn)
    }
}

/// The WAL of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Log {
    /// The end of the last valid record (rule D4).
    pub end: Position,
    /// The last position on each earlier timeline, oldest first, as in a history file.
    pub forks: Vec<Position>,
}

impl Log {
    /// The forks that a report carries. A member that is further behind counts as diverged.
    pub(crate) const FORKS_MAX: usize = 100;

    /// Whether all records up to `other` are in this log, or will be once its timeline has grown.
    pub fn descends_from(&self, other: Position) -> bool {
        other.timeline == self.end.timeline
            || self.forks.iter().any(|fork| fork.timeline == other.timeline && fork.lsn >= other.lsn)
    }

    /// Whether all records up to `other` are in this log.
    pub fn contains(&self, other: Position) -> bool {
        self.descends_from(other) && self.end >= other
    }

    /// Returns an LSN up to which two logs are certainly equal.
    pub fn common_end(&self, other: &Log) -> Lsn {
        let points = |log: &Log| log.forks.iter().copied().chain([log.end]).collect::<Vec<_>>();
        let theirs = points(other);
        let shared =
            |own: Position| Some(theirs.iter().find(|it| it.timeline == own.timeline)?.lsn.min(own.lsn));
        points(self).into_iter().filter_map(shared).max().unwrap_or_default()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The last pair is the end.
    pub(crate) fn log(points: &[(Timeline, u64)]) -> Log {
        let mut forks: Vec<_> =
            points.iter().map(|&(timeline, lsn)| Position { timeline, lsn: Lsn(lsn) }).collect();
        Log { end: forks.pop().unwrap(), forks }
    }

    #[test]
    fn an_lsn_has_the_notation_of_postgresql() {
        assert_eq!("1A/B000028".parse(), Ok(Lsn(0x1A_0B00_0028)));
        assert_eq!(Lsn(0x1A_0B00_0028).to_string(), "1A/B000028");
        assert!(["", "1", "1/", "1/100000000", "x/1"].iter().all(|text| text.parse::<Lsn>().is_err()));
    }

    #[test]
    fn a_log_contains_its_ancestors_up_to_their_forks() {
        let own = log(&[(1, 10), (3, 20)]);
        let contained = [(1, 10), (1, 11), (2, 5), (3, 20), (3, 21)].map(|it| own.contains(log(&[it]).end));
        assert_eq!(contained, [true, false, false, true, false]);
        assert!(own.descends_from(log(&[(3, 21)]).end));
        assert_eq!(own.common_end(&log(&[(1, 12), (2, 30)])), Lsn(10));
    }
}
