// SPDX-License-Identifier: GPL-2.0-or-later
//! The true contents of a write-ahead log. The LSN of a record is its number, counted from one.

use replication::{Log, Lsn, Position, Timeline};

/// The time of one server as a primary, as an index in the ledger. Unlike a timeline, it is unique whatever the agent does.
pub(super) type ReignId = u16;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    timeline: Timeline,
    reign: ReignId,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Wal(Vec<Entry>);

impl Wal {
    pub(super) fn append(&mut self, timeline: Timeline, reign: ReignId) {
        self.0.push(Entry { timeline, reign });
    }

    /// Appends the next record of `source`, which starts with this log.
    pub(super) fn receive(&mut self, source: &Wal) {
        self.0.extend(source.0.get(self.0.len()));
    }

    pub(super) fn up_to(&self, lsn: Lsn) -> Wal {
        Wal(self.0.iter().take(lsn.0 as usize).copied().collect())
    }

    pub(super) fn end(&self) -> Position {
        Position { timeline: self.0.last().map_or(0, |last| last.timeline), lsn: Lsn(self.0.len() as u64) }
    }

    pub(super) fn starts_with(&self, other: &Wal) -> bool {
        self.0.starts_with(&other.0)
    }

    pub(super) fn has_timeline(&self, timeline: Timeline) -> bool {
        self.0.iter().any(|entry| entry.timeline == timeline)
    }

    /// Whether it has the record that `reign` has written at `lsn`.
    pub(super) fn holds(&self, reign: ReignId, lsn: Lsn) -> bool {
        let entry = (lsn.0 as usize).checked_sub(1).and_then(|index| self.0.get(index));
        entry.is_some_and(|entry| entry.reign == reign)
    }

    /// Returns what the agent reads from the disk.
    pub(super) fn log(&self) -> Log {
        let switches = self.0.windows(2).zip(1..).filter(|(pair, _)| pair[0].timeline != pair[1].timeline);
        let forks = switches.map(|(pair, lsn)| Position { timeline: pair[0].timeline, lsn: Lsn(lsn) });
        Log { end: self.end(), forks: forks.collect() }
    }
}
