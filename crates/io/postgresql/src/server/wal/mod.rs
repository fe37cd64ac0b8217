// SPDX-License-Identifier: GPL-2.0-or-later
//! The folder `pg_wal`: its segments and history files, and the end of its last valid record (rule D4).

mod marks;
mod reader;
#[cfg(test)]
mod tests;

pub use marks::Mark;
pub use reader::Scan;

use super::control::u32_at;
use replication::{Fork, Log, Lsn, Position, Timeline};
use std::collections::BTreeSet;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// A segment's number and timeline.
pub type Segment = (u64, Timeline);

/// The names in the folder at one moment.
pub struct Wal {
    folder: PathBuf,
    segment_bytes: u64,
    page_bytes: u64,
    segments: BTreeSet<Segment>,
    /// The timelines that have a history file.
    histories: BTreeSet<Timeline>,
}

impl Wal {
    /// Fails if the folder has no segment.
    pub fn list(pgdata: &Path) -> io::Result<Wal> {
        let folder = pgdata.join("pg_wal");
        let names: Vec<String> =
            folder.read_dir()?.flatten().filter_map(|it| it.file_name().into_string().ok()).collect();
        let segments = || names.iter().filter_map(|name| Some((name, segment_fields(name)?)));
        let sizes = segments().find_map(|(name, _)| sizes(&folder.join(name)));
        let (segment_bytes, page_bytes) = sizes.ok_or(io::ErrorKind::NotFound)?;
        let number = |high, low| segment_number(high, low, segment_bytes);
        let timeline = |name: &String| u32::from_str_radix(name.strip_suffix(".history")?, 16).ok();
        Ok(Wal {
            segments: segments().map(|(_, [timeline, high, low])| (number(high, low), timeline)).collect(),
            histories: names.iter().filter_map(timeline).collect(),
            folder,
            segment_bytes,
            page_bytes,
        })
    }

    pub fn segment_file(&self, (number, timeline): Segment) -> PathBuf {
        let per_id = (1 << 32) / self.segment_bytes;
        self.folder.join(format!("{timeline:08X}{:08X}{:08X}", number / per_id, number % per_id))
    }

    /// Returns the segment in which `timeline` has an address. Those before its first are its ancestors' (`XLogFileReadAnyTLI` in
    /// `xlogrecovery.c`), so one record can span the files of two timelines.
    fn segment_of(&self, timeline: Timeline, lsn: u64) -> Segment {
        let number = lsn / self.segment_bytes;
        let ancestor = self.forks(timeline).into_iter().find(|fork| fork.lsn.0 / self.segment_bytes > number);
        (number, ancestor.map_or(timeline, |fork| fork.timeline))
    }

    /// Returns the file in which `timeline` has an address, and the start of the next segment.
    pub fn file_with(&self, timeline: Timeline, lsn: Lsn) -> (PathBuf, Lsn) {
        let segment = self.segment_of(timeline, lsn.0);
        (self.segment_file(segment), Lsn((segment.0 + 1).saturating_mul(self.segment_bytes)))
    }

    pub fn history_file(&self, timeline: Timeline) -> PathBuf {
        self.folder.join(format!("{timeline:08X}.history"))
    }

    /// Returns the start of the oldest segment.
    pub fn oldest(&self) -> Lsn {
        Lsn(self.segments.first().map_or(0, |(number, _)| number.saturating_mul(self.segment_bytes)))
    }

    /// Lists the segments with the WAL between two positions, and all history files.
    pub fn files(&self, from: Lsn, to: Lsn) -> Vec<PathBuf> {
        let numbers = from.0 / self.segment_bytes..=to.0 / self.segment_bytes;
        let segments = self.segments.iter().filter(|(number, _)| numbers.contains(number));
        segments
            .map(|&it| self.segment_file(it))
            .chain(self.histories.iter().map(|&it| self.history_file(it)))
            .collect()
    }

    /// Puts back the segments that a standby on one of the log's earlier timelines needs.
    ///
    /// A sender reads a timeline's last segment from the next timeline's file (`WalSndSegmentOpen` in `walsender.c`). If that timeline
    /// has ended in the same segment, a promotion with archiving has renamed the file (`CleanupAfterArchiveRecovery` in `xlog.c`).
    pub fn restore_partial(&self, log: &Log) -> io::Result<()> {
        for (fork, next) in log.forks.iter().zip(log.forks.iter().skip(1)) {
            let file = self.segment_file((fork.lsn.0 / self.segment_bytes, next.timeline));
            let partial = file.with_extension("partial");
            if partial.exists() && !file.exists() {
                // The archive must not get it under this name, which the timeline's own primary may have used for more.
                sys::files::replace(&Mark::Done.file(&file), b"")?;
                super::copy_whole(&partial, &file)?;
            }
        }
        Ok(())
    }

    pub fn later_timelines(&self, timeline: Timeline) -> impl DoubleEndedIterator<Item = Timeline> {
        self.histories.iter().copied().filter(move |&it| it > timeline)
    }

    pub fn forks(&self, timeline: Timeline) -> Vec<Position> {
        let text = super::read_text(&self.history_file(timeline)).unwrap_or_default();
        parse_history(&text).into_iter().map(|fork| fork.at).collect()
    }

    pub const fn segment_bytes(&self) -> u64 {
        self.segment_bytes
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }
}

/// Reads lines of a timeline, the LSN at which it ended, and a reason (`timeline.c`; `getRecoveryStopReason` in `xlogrecovery.c`).
pub fn parse_history(text: &str) -> Vec<Fork> {
    let fork = |line: &str| {
        let mut words = line.split_whitespace();
        let at = Position { timeline: words.next()?.parse().ok()?, lsn: words.next()?.parse().ok()? };
        Some(Fork { at, is_targeted: !line.contains("no recovery target specified") })
    };
    text.lines().filter_map(fork).collect()
}

fn segment_number(high: u32, low: u32, segment_bytes: u64) -> u64 {
    (u64::from(high) << 32) / segment_bytes + u64::from(low)
}

fn segment_fields(name: &str) -> Option<[u32; 3]> {
    let field = |at: usize| u32::from_str_radix(name.get(at..at + 8)?, 16).ok();
    (name.len() == 24).then_some([field(0)?, field(8)?, field(16)?])
}

/// Reads the sizes of segments and pages from a segment's first header (`XLogLongPageHeaderData`). An unused segment has zeros.
fn sizes(file: &Path) -> Option<(u64, u64)> {
    let mut header = [0; 40];
    std::fs::File::open(file).ok()?.read_exact(&mut header).ok()?;
    let size = |at, range: std::ops::RangeInclusive<u32>| {
        Some(u32_at(&header, at)).filter(|size| size.is_power_of_two() && range.contains(size)).map(u64::from)
    };
    Some((size(32, 1 << 20..=1 << 30)?, size(36, 1 << 10..=1 << 16)?))
}
