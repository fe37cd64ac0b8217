// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds out what the archive has beyond a member's WAL, for a forced promotion (rule D22). An archive can only be asked for one file at a time.

use crate::{Archived, Log, Lsn, Position, Timeline, View};
use serde::{Deserialize, Serialize};

/// The missing history files or segments in a row that end the search. An archiver may have been interrupted, or a request have failed.
const GAP_MAX: Timeline = 3;
/// Limits the work for a `restore_command` that succeeds for every name.
const TIMELINES_MAX: Timeline = 1000;
const SEGMENTS_MAX: u64 = 1 << 32;

/// A line of a history file.
#[derive(Clone, Copy, Debug)]
pub struct Fork {
    pub at: Position,
    /// Whether a recovery has ended there at its target. Otherwise a server was promoted with all that it had.
    pub is_targeted: bool,
}

/// The administrator's `restore_command`. It cannot tell a missing file from a failure.
pub trait Shelf {
    fn segment_bytes(&self) -> u64;
    /// A number that was skipped has no forks.
    fn history(&mut self, timeline: Timeline) -> Option<Vec<Fork>>;
    fn has_segment(&mut self, timeline: Timeline, number: u64) -> bool;
}

/// The member on whose behalf the archive is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    log: Log,
    last_timeline: Timeline,
    archived: Option<Archived>,
    is_replaced: bool,
}

/// The result of a [`Survey`]. Its logs end with their last segment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Holdings {
    /// The member's position at that time.
    pub of: Position,
    /// Whether any file was found.
    pub is_readable: bool,
    /// The highest with a history file.
    pub last_timeline: Timeline,
    /// The newest history that continues the member's WAL.
    pub continuation: Option<Log>,
    /// A still newer one that does not, with whether it comes from a failover. Otherwise it comes from a restore.
    pub rival: Option<(Log, bool)>,
}

impl Survey {
    pub(crate) fn of(view: &View) -> Option<Survey> {
        let (record, log) = (view.record.as_ref()?, view.log()?.clone());
        let last_timeline = view.last_timeline(record.system);
        Some(Survey { log, last_timeline, archived: record.archived, is_replaced: view.is_replaced() })
    }

    pub const fn position(&self) -> Position {
        self.log.end
    }

    pub fn run(&self, shelf: &mut impl Shelf) -> Holdings {
        let own = self.log.end;
        let mut holdings = Holdings { of: own, ..Holdings::default() };
        let mut histories = vec![(own.timeline, Vec::new())];
        for timeline in (own.timeline..own.timeline.saturating_add(TIMELINES_MAX)).filter(|&it| it > 1) {
            if timeline > self.last_timeline.max(holdings.last_timeline).saturating_add(GAP_MAX) {
                break;
            }
            if let Some(forks) = shelf.history(timeline) {
                (holdings.is_readable, holdings.last_timeline) = (true, timeline);
                histories.extend((timeline > own.timeline && !forks.is_empty()).then_some((timeline, forks)));
            }
        }
        for (timeline, lines) in histories.into_iter().rev() {
            let is_restored = lines.iter().any(|fork| fork.is_targeted && !self.log.forks.contains(&fork.at));
            let (forks, begin) = match lines.last() {
                Some(last) => (lines.iter().map(|fork| fork.at).collect(), last.at.lsn),
                None => (self.log.forks.clone(), own.lsn),
            };
            let Some(lsn) = extent(shelf, timeline, begin) else { continue };
            let log = Log { end: Position { timeline, lsn }, forks };
            holdings.is_readable = true;
            // A restore that the cluster does not know of was somebody's test.
            if log.descends_from(own) && (self.is_replaced || !is_restored) {
                holdings.continuation = Some(log);
                break;
            }
            holdings.rival.get_or_insert((log, !is_restored && !self.is_replaced));
        }
        holdings.is_readable = holdings.is_readable || self.finds_known_segment(shelf);
        holdings
    }

    fn finds_known_segment(&self, shelf: &mut impl Shelf) -> bool {
        let Some(known) = self.archived.filter(|known| known.since < known.end.lsn) else { return false };
        let number = known.end.lsn.0.div_ceil(shelf.segment_bytes()) - 1;
        let fork = self.log.forks.iter().find(|fork| fork.lsn.0 / shelf.segment_bytes() > number);
        shelf.has_segment(fork.unwrap_or(&self.log.end).timeline, number)
    }
}

/// Returns the end of a timeline's last segment, if the archive has any from `from` on. A failed request must not hide the later ones.
fn extent(shelf: &mut impl Shelf, timeline: Timeline, from: Lsn) -> Option<Lsn> {
    let (mut next, mut end) = (from.0 / shelf.segment_bytes(), None);
    while let Some(first) = (next..=next + u64::from(GAP_MAX)).find(|&it| shelf.has_segment(timeline, it)) {
        next = last_in_a_row(shelf, timeline, first) + 1;
        end = Some(Lsn(next.saturating_mul(shelf.segment_bytes())));
        if next >= SEGMENTS_MAX {
            break;
        }
    }
    end
}

/// Returns a segment from `last` on whose successor is missing. The steps double, and then halve.
fn last_in_a_row(shelf: &mut impl Shelf, timeline: Timeline, mut last: u64) -> u64 {
    let mut step = 1;
    while step < SEGMENTS_MAX && shelf.has_segment(timeline, last + step) {
        (last, step) = (last + step, 2 * step);
    }
    while step > 1 {
        step /= 2;
        if shelf.has_segment(timeline, last + step) {
            last += step;
        }
    }
    last
}

/// The WAL that a forced promotion would get from the archive. `systole postgresql promote` prints it before it asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Prospect {
    /// The member is reading the archive.
    Pending,
    Unreadable,
    Known {
        /// The end of the WAL that the member would have; `None` if the archive adds nothing.
        gain: Option<Position>,
        /// Whether it has diverged from that WAL, and is first replaced by a backup.
        needs_backup: bool,
        /// The end of a newer history that it would not have.
        left_out: Option<Position>,
    },
}

impl Holdings {
    /// Returns the history that a forced promotion should have, and whether that needs a backup.
    pub(crate) fn goal(&self, has_backups: bool) -> Option<(&Log, bool)> {
        match &self.rival {
            Some((log, true)) if has_backups => Some((log, true)),
            _ => Some((self.continuation.as_ref()?, false)),
        }
    }

    pub(crate) fn prospect(&self, has_backups: bool) -> Prospect {
        if !self.is_readable {
            return Prospect::Unreadable;
        }
        let goal = self.goal(has_backups);
        let needs_backup = goal.is_some_and(|(_, needs_backup)| needs_backup);
        let left_out = self.rival.as_ref().filter(|_| !needs_backup).map(|(log, _)| log.end);
        Prospect::Known { gain: goal.map(|(log, _)| log.end), needs_backup, left_out }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::tests::log;
    use crate::view::tests::standby;

    /// Each history, with whether its last fork had a target. A segment has 10 bytes.
    struct Histories(Vec<(Log, bool)>, u32);

    impl Shelf for Histories {
        fn segment_bytes(&self) -> u64 {
            10
        }

        fn history(&mut self, timeline: Timeline) -> Option<Vec<Fork>> {
            let (log, is_targeted) = self.0.iter().find(|(log, _)| log.end.timeline == timeline)?;
            Some(log.forks.iter().map(|&at| Fork { at, is_targeted: *is_targeted }).collect())
        }

        fn has_segment(&mut self, timeline: Timeline, number: u64) -> bool {
            self.1 += 1;
            self.0.iter().any(|(log, _)| log.end.timeline == timeline && number < log.end.lsn.0 / 10)
        }
    }

    /// The member is at 1:25.
    fn prospect(archive: &[(&[(Timeline, u64)], bool)], has_backups: bool) -> (Timeline, Prospect) {
        let mut shelf = Histories(archive.iter().map(|(points, it)| (log(points), *it)).collect(), 0);
        let holdings = Survey::of(&standby(&[(1, 25)])).unwrap().run(&mut shelf);
        assert!(shelf.1 < 50, "{} segments were fetched", shelf.1);
        (holdings.last_timeline, holdings.prospect(has_backups))
    }

    fn known(
        gain: Option<(Timeline, u64)>,
        needs_backup: bool,
        left_out: Option<(Timeline, u64)>,
    ) -> Prospect {
        let [gain, left_out] = [gain, left_out].map(|point| Some(log(&[point?]).end));
        Prospect::Known { gain, needs_backup, left_out }
    }

    #[test]
    fn the_newest_history_that_continues_the_members_is_found_with_few_requests() {
        let archive = [
            (&[(1, 40)][..], false),
            (&[(1, 33), (3, 123_450)], false),
            (&[(1, 33), (3, 123_455), (6, 0)], false),
        ];
        assert_eq!(prospect(&archive, true), (6, known(Some((3, 123_450)), false, None)));
        assert_eq!(prospect(&archive[..1], true), (0, known(Some((1, 40)), false, None)));
        assert_eq!(prospect(&[], true), (0, Prospect::Unreadable));
    }

    #[test]
    fn a_segment_that_cannot_be_fetched_does_not_hide_the_later_ones() {
        struct Lacking(u64);
        impl Shelf for Lacking {
            fn segment_bytes(&self) -> u64 {
                10
            }

            fn history(&mut self, _: Timeline) -> Option<Vec<Fork>> {
                None
            }

            fn has_segment(&mut self, _: Timeline, number: u64) -> bool {
                number < 40 && number != self.0
            }
        }
        for missing in 2..39 {
            assert_eq!(extent(&mut Lacking(missing), 1, Lsn(25)), Some(Lsn(400)), "without {missing}");
        }
    }

    #[test]
    fn a_diverged_member_needs_a_backup_and_a_trial_restore_is_left_out() {
        let failover = [(&[(1, 24), (2, 90)][..], false)];
        assert_eq!(prospect(&failover, true).1, known(Some((2, 90)), true, None));
        assert_eq!(prospect(&failover, false).1, known(None, false, Some((2, 90))));
        let trial = [(&[(1, 70)][..], false), (&[(1, 30), (2, 50)], true)];
        assert_eq!(prospect(&trial, true), (2, known(Some((1, 70)), false, Some((2, 50)))));
    }
}
