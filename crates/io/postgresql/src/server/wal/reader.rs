// SPDX-License-Identifier: GPL-2.0-or-later
//! Validates records as PostgreSQL's `xlogreader.c` does: by the page's address, the link to the previous record, and the CRC.
//! The layouts are those of `xlog_internal.h` and `xlogrecord.h`, which are the same from 9.5 to 18.

use super::Wal;
use crate::server::control::{u32_at, u64_at};
use replication::{Log, Lsn, Position, Timeline};
use std::os::unix::fs::FileExt as _;
use std::time::Instant;

const SHORT_HEADER_BYTES: u64 = 24;
const LONG_HEADER_BYTES: u64 = 40;
const RECORD_HEADER_BYTES: usize = 24;
/// The CRC covers the record's data, and then its header up to here.
const CRC_OFFSET: usize = 20;
const ALIGNMENT: u64 = 8;
/// `XLP_FIRST_IS_CONTRECORD`.
const CONTINUES: u16 = 1;
/// `XLP_FIRST_IS_OVERWRITE_CONTRECORD`: a crash has cut the record off, and the WAL goes on with this page.
const OVERWRITES: u16 = 8;
/// `XLOG_SWITCH`, of the resource manager 0. The rest of its segment is unused.
const SWITCH: u8 = 0x40;
/// The size of a read; a multiple of every page size that divides every segment size.
const CHUNK_BYTES: u64 = 1 << 17;

/// The last valid record that was found so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scan {
    start: u64,
    end: Position,
}

impl Scan {
    /// Reads the record of a checkpoint; `None` if it is missing or damaged.
    pub fn at(wal: &Wal, checkpoint: Position) -> Option<Scan> {
        let mut reader = Reader { wal, chunk: None };
        let later = wal.later_timelines(checkpoint.timeline).filter(|&it| is_ancestor(wal, checkpoint, it));
        let mut files = [checkpoint.timeline].into_iter().chain(later);
        let (start, end) = files.find_map(|file| reader.record(file, checkpoint.lsn.0, None))?;
        Some(Scan { start, end: Position { timeline: checkpoint.timeline, lsn: Lsn(end) } })
    }

    pub fn end(&self) -> Position {
        self.end
    }

    pub fn log(&self, wal: &Wal) -> Log {
        Log { end: self.end, forks: wal.forks(self.end.timeline) }
    }

    /// Reads on, up to `limit`. Like recovery, it prefers the latest timeline; but one without a valid record does not count.
    /// Returns whether it has reached the end before `deadline`.
    pub fn advance(&mut self, wal: &Wal, limit: Lsn, deadline: Instant) -> bool {
        let mut reader = Reader { wal, chunk: None };
        let later: Vec<Timeline> = wal.later_timelines(self.end.timeline).rev().collect();
        for latest in later.into_iter().chain([self.end.timeline]) {
            if latest != self.end.timeline && !is_ancestor(wal, self.end, latest) {
                continue;
            }
            let mut path = wal.forks(latest);
            path.push(Position { timeline: latest, lsn: Lsn(u64::MAX) });
            while let Some(next) = self.next(&mut reader, &path).filter(|next| next.end.lsn <= limit) {
                *self = next;
                if Instant::now() > deadline {
                    return false;
                }
            }
            if self.end.timeline == latest {
                break;
            }
        }
        true
    }

    /// `path` has the end of each timeline. A timeline's first segment begins with a copy of its parent's records.
    fn next(&self, reader: &mut Reader<'_>, path: &[Position]) -> Option<Scan> {
        let mut files =
            path.iter().filter(|it| it.timeline >= self.end.timeline && it.lsn > self.end.lsn).peekable();
        let timeline = files.peek()?.timeline;
        let (start, end) =
            files.find_map(|file| reader.record(file.timeline, self.end.lsn.0, Some(self.start)))?;
        Some(Scan { start, end: Position { timeline, lsn: Lsn(end) } })
    }
}

fn is_ancestor(wal: &Wal, position: Position, timeline: Timeline) -> bool {
    wal.forks(timeline).iter().any(|fork| fork.timeline == position.timeline && fork.lsn >= position.lsn)
}

struct Reader<'w> {
    wal: &'w Wal,
    /// The timeline, the address and the content of the last read.
    chunk: Option<(Timeline, u64, Vec<u8>)>,
}

impl Reader<'_> {
    /// Returns the flags and the content of the page with `lsn`. A recycled segment has pages with other addresses.
    fn page(&mut self, timeline: Timeline, lsn: u64) -> Option<(u16, &[u8])> {
        let Wal { segment_bytes, page_bytes, .. } = *self.wal;
        let (address, page) = (lsn - lsn % CHUNK_BYTES, lsn - lsn % page_bytes);
        if self.chunk.as_ref().is_none_or(|chunk| (chunk.0, chunk.1) != (timeline, address)) {
            let segment = self.wal.segment_of(timeline, lsn);
            let file = std::fs::File::open(self.wal.segment_file(segment)).ok()?;
            let mut bytes = vec![0; CHUNK_BYTES as usize];
            file.read_exact_at(&mut bytes, address % segment_bytes).ok()?;
            self.chunk = Some((timeline, address, bytes));
        }
        let bytes = self.chunk.as_ref()?.2.get((page - address) as usize..)?.get(..page_bytes as usize)?;
        (u64_at(bytes, 8) == page).then(|| (u16::from_ne_bytes([bytes[2], bytes[3]]), bytes))
    }

    fn after_header(&self, lsn: u64) -> u64 {
        match lsn {
            _ if lsn.is_multiple_of(self.wal.segment_bytes) => lsn + LONG_HEADER_BYTES,
            _ if lsn.is_multiple_of(self.wal.page_bytes) => lsn + SHORT_HEADER_BYTES,
            _ => lsn,
        }
    }

    /// Returns the start and the end of the record at `lsn` in the files of `timeline`, if it is valid.
    fn record(&mut self, timeline: Timeline, mut lsn: u64, previous: Option<u64>) -> Option<(u64, u64)> {
        let page_bytes = self.wal.page_bytes;
        // The arithmetic below stays far from an overflow.
        lsn = Some(lsn).filter(|lsn| *lsn < u64::MAX / 2)?;
        let (mut start, mut header, mut crc, mut left) = (self.after_header(lsn), Vec::new(), 0, None);
        while left != Some(0) {
            let at = self.after_header(lsn);
            let (flags, page) = self.page(timeline, at)?;
            if left.is_some() && flags & OVERWRITES != 0 {
                (start, header, crc, left) = (at, Vec::new(), 0, None);
            }
            let rest = page.get((at % page_bytes) as usize..)?;
            let length = match left {
                None => Some(u32_at(rest, 0) as usize).filter(|length| *length >= RECORD_HEADER_BYTES)?,
                Some(left) => {
                    Some(left).filter(|left| flags & CONTINUES != 0 && u32_at(page, 16) as usize == *left)?
                }
            };
            let part = &rest[..length.min(rest.len())];
            let (of_header, data) = part.split_at(part.len().min(RECORD_HEADER_BYTES - header.len()));
            header.extend_from_slice(of_header);
            (crc, left, lsn) =
                (crc32c::crc32c_append(crc, data), Some(length - part.len()), at + part.len() as u64);
        }
        let is_valid = crc32c::crc32c_append(crc, &header[..CRC_OFFSET]) == u32_at(&header, CRC_OFFSET)
            && previous.is_none_or(|previous| u64_at(&header, 8) == previous);
        let is_switch = header[17] == 0 && header[16] & 0xF0 == SWITCH;
        is_valid.then(|| {
            (start, lsn.next_multiple_of(if is_switch { self.wal.segment_bytes } else { ALIGNMENT }))
        })
    }
}
