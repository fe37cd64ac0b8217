// SPDX-License-Identifier: GPL-2.0-or-later
//! The folder `archive_status`, whose marks are the archiver's queue (rule D13).

use super::{Segment, Wal, segment_fields, segment_number};
use replication::{Archived, Log, Lsn, Position, Timeline};
use std::fs;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The archiver skips a file without a mark, and a primary never deletes one (`XLogArchiveCheckDone` in `xlogarchive.c`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    Ready,
    /// With `archive_mode=on`, a standby gives this to every segment that it receives.
    Done,
}

impl Mark {
    pub fn file(self, of: &Path) -> PathBuf {
        let suffix = if self == Mark::Ready { "ready" } else { "done" };
        of.with_file_name("archive_status")
            .join(format!("{}.{suffix}", of.file_name().unwrap_or_default().display()))
    }

    /// Looks in the order in which the archiver renames a mark.
    pub fn of(file: &Path) -> Option<Mark> {
        [Mark::Ready, Mark::Done].into_iter().find(|mark| mark.file(file).exists())
    }

    /// Does not sync the folder.
    pub fn set(self, file: &Path) -> io::Result<()> {
        let other = if self == Mark::Ready { Mark::Done } else { Mark::Ready };
        match fs::rename(other.file(file), self.file(file)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            // The mark's time shows how long the file has waited.
            _ => fs::File::create(self.file(file)).map(drop),
        }
    }
}

fn is_pending(file: &Path) -> bool {
    Mark::of(file) != Some(Mark::Done) && file.exists()
}

impl Wal {
    /// Lists the files with the mark `ready`, in the order of their names.
    pub fn ready(&self) -> Vec<PathBuf> {
        let marks = self.folder.join("archive_status").read_dir().into_iter().flatten().flatten();
        let file =
            |mark: fs::DirEntry| Some(self.folder.join(mark.file_name().to_str()?.strip_suffix(".ready")?));
        let mut files: Vec<PathBuf> = marks.filter_map(file).filter(|file| file.exists()).collect();
        files.sort();
        files
    }

    pub fn ready_segments(&self) -> Vec<PathBuf> {
        self.ready().into_iter().filter(|file| self.start_of(file).is_some()).collect()
    }

    /// Returns the first LSN of a segment; `None` for any other file.
    pub fn start_of(&self, file: &Path) -> Option<Lsn> {
        let [_, high, low] = segment_fields(file.file_name()?.to_str()?)?;
        Some(Lsn(segment_number(high, low, self.segment_bytes).saturating_mul(self.segment_bytes)))
    }

    /// Lists the present segments that a recovery along `log` reads, from the one with `from` up to the last whole one.
    fn whole_segments<'a>(&'a self, log: &'a Log, from: Lsn) -> impl Iterator<Item = Segment> + 'a {
        let numbers = from.0 / self.segment_bytes..log.end.lsn.0 / self.segment_bytes;
        let timeline = |number| {
            log.forks
                .iter()
                .find(|fork| fork.lsn.0 / self.segment_bytes > number)
                .unwrap_or(&log.end)
                .timeline
        };
        self.segments
            .iter()
            .copied()
            .filter(move |&(number, own)| numbers.contains(&number) && own == timeline(number))
    }

    /// Lists the files beyond `known` that a recovery along `log` reads, in the order of archiving.
    fn beyond(&self, known: &Archived, log: &Log) -> Vec<PathBuf> {
        let timelines = self.later_timelines(known.end.timeline).filter(|it| *it <= log.end.timeline);
        let segments = self.whole_segments(log, known.reach(log).unwrap_or_default());
        timelines.map(|it| self.history_file(it)).chain(segments.map(|it| self.segment_file(it))).collect()
    }

    /// Lists those of a primary's files beyond `known` that the archiver has not stored.
    pub fn pending(&self, known: &Archived, log: &Log) -> Vec<PathBuf> {
        self.beyond(known, log).into_iter().filter(|file| is_pending(file)).collect()
    }

    /// Returns how far the archiver of a primary has got by its marks, if nothing is known of earlier times.
    pub fn first_archived(&self, log: &Log) -> Archived {
        let is_ready = |file: PathBuf| Mark::of(&file) == Some(Mark::Ready);
        let ready = self.whole_segments(log, Lsn(0)).find(|&it| is_ready(self.segment_file(it)));
        let lsn =
            Lsn(ready.map_or(log.end.lsn.0 / self.segment_bytes, |(number, _)| number) * self.segment_bytes);
        let unknown =
            self.later_timelines(0).find(|&it| is_ready(self.history_file(it))).unwrap_or(Timeline::MAX);
        let last = log.forks.iter().chain([&log.end]).rfind(|it| it.timeline < unknown).unwrap_or(&log.end);
        Archived { end: Position { timeline: last.timeline, lsn }, since: lsn }
    }

    /// Returns `known`, extended up to a primary's first pending file.
    pub fn archived(&self, known: Archived, log: &Log) -> Archived {
        let lsn = match self.beyond(&known, log).into_iter().find(|file| is_pending(file)) {
            Some(file) => self.start_of(&file),
            None => Some(Lsn(log.end.lsn.0 - log.end.lsn.0 % self.segment_bytes)),
        };
        lsn.map_or(known, |lsn| Archived { end: Position { timeline: log.end.timeline, lsn }, ..known })
    }

    /// Queues what the earlier primaries are not known to have archived, and nothing that they have. The server is a standby.
    pub fn inherit(&self, known: &Archived, log: &Log) -> io::Result<()> {
        let needed = self.beyond(known, log);
        // These marks are from this member's own time as the primary, or have come with a rewind.
        let is_stale = |file: &&PathBuf| {
            let is_history = file.extension().is_some_and(|it| it == "history");
            (is_history || self.start_of(file).is_some()) && !needed.contains(file)
        };
        self.ready().iter().filter(is_stale).try_for_each(|file| Mark::Done.set(file))?;
        needed.iter().try_for_each(|file| Mark::Ready.set(file))?;
        // After a loss of power, a primary's old marks would pass for the archiver's.
        if needed.is_empty() {
            Ok(())
        } else {
            fs::File::open(self.folder.join("archive_status"))?.sync_all()
        }
    }

    /// Returns the WAL beyond `known` up to the last segment that this member lacks, if there is one.
    pub fn missing(&self, known: &Archived, log: &Log) -> Option<Range<Lsn>> {
        let from = known.reach(log)?;
        let present: Vec<Segment> = self.whole_segments(log, from).collect();
        let mut end = log.end.lsn.0 / self.segment_bytes;
        for (number, _) in present.into_iter().rev() {
            if number + 1 == end {
                end = number;
            }
        }
        Some(from..Lsn(end * self.segment_bytes)).filter(|range| !range.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEGMENT: u64 = 1 << 20;

    /// Timeline 1 has ended in segment 5, number 2 was skipped, and timeline 3 has reached segment 7.
    fn standby(folder: &Path, numbers: &[Segment]) -> (Wal, Log) {
        fs::create_dir(folder.join("archive_status")).unwrap();
        let (segments, histories) = (numbers.iter().copied().collect(), [2, 3].into());
        let wal =
            Wal { folder: folder.into(), segment_bytes: SEGMENT, page_bytes: 8192, segments, histories };
        for file in wal.files(Lsn(0), Lsn(u64::MAX)) {
            fs::write(&file, "").and_then(|()| Mark::Done.set(&file)).unwrap();
        }
        let at = |timeline, number: u64| Position { timeline, lsn: Lsn(number * SEGMENT + 100) };
        (wal, Log { end: at(3, 7), forks: vec![at(1, 5)] })
    }

    fn up_to(timeline: Timeline, number: u64) -> Archived {
        Archived { end: Position { timeline, lsn: Lsn(number * SEGMENT) }, since: Lsn(0) }
    }

    #[test]
    fn a_promotion_queues_exactly_what_a_recovery_would_miss() {
        let folder = tempfile::tempdir().unwrap();
        let (wal, log) = standby(folder.path(), &[(3, 1), (4, 1), (5, 1), (5, 3), (6, 3), (7, 3), (8, 3)]);
        [(3, 1), (5, 1)].into_iter().for_each(|stale| Mark::Ready.set(&wal.segment_file(stale)).unwrap());
        let known = up_to(1, 4);
        wal.inherit(&known, &log).unwrap();
        let [first, second, third] = [(4, 1), (5, 3), (6, 3)].map(|it| wal.segment_file(it));
        let [skipped, own] = [2, 3].map(|it| wal.history_file(it));
        assert_eq!(wal.pending(&known, &log), [&skipped, &own, &first, &second, &third].map(PathBuf::clone));
        assert_eq!((wal.ready().len(), wal.missing(&known, &log)), (5, None));

        let steps = [
            (own, known),
            (second, known),
            (skipped, up_to(3, 4)),
            (first, up_to(3, 6)),
            (third, up_to(3, 7)),
        ];
        for (stored, expected) in steps {
            Mark::Done.set(&stored).unwrap();
            assert_eq!(wal.archived(known, &log), expected, "{stored:?}");
        }
    }

    #[test]
    fn a_fresh_copy_names_what_it_cannot_archive() {
        let folder = tempfile::tempdir().unwrap();
        let (wal, log) = standby(folder.path(), &[(3, 1), (6, 3), (7, 3)]);
        assert_eq!(wal.missing(&up_to(1, 2), &log), Some(Lsn(2 * SEGMENT)..Lsn(6 * SEGMENT)));
        assert_eq!(wal.missing(&up_to(3, 6), &log), None);
    }
}
