// SPDX-License-Identifier: GPL-2.0-or-later
//! The journal's files: appended to, bounded in size, and tolerant of damage. [`history::line`] has their format.
//!
//! A damaged line is skipped, and an unfinished last one is removed before the next write. Both make the hour's digest differ from the
//! peers', so the lines are copied again.

use super::index::Index;
use history::line::{self, Hour, LINE_BYTES_MAX, Line};
use history::replication::{Journal, Summary};
use history::request::Cursor;
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::PathBuf;

/// The limit on the space of all files, in bytes. The oldest hours are deleted beyond it.
const JOURNAL_BYTES_MAX: u64 = 32 << 20;
/// The share of that space that one hour may take, so that a storm of events does not displace all others.
const HOUR_SHARE: u64 = 4;
/// The unit in which a file takes space.
const BLOCK_BYTES: u64 = 4096;

/// An hour that is being appended to.
struct OpenHour {
    hour: Hour,
    index: Index,
    /// The file's length up to the end of its last intact line.
    length: u64,
}

impl OpenHour {
    /// Counts a line of `bytes` bytes without its newline. Returns false if it is known already.
    fn add(&mut self, minute: usize, hash: u64, bytes: usize, summary: &mut Summary) -> bool {
        if !self.index.insert(minute, hash) {
            return false;
        }
        *summary =
            Summary { digest: summary.digest.wrapping_add(hash), bytes: summary.bytes + bytes as u64 + 1 };
        true
    }
}

pub(crate) struct Store {
    folder: PathBuf,
    bytes_max: u64,
    hours: BTreeMap<Hour, Summary>,
    /// The last two hours written, the latest last: the present one, and one that is being copied.
    open: Vec<OpenHour>,
    /// The error of the last write, if that has failed.
    failure: Option<String>,
}

impl Store {
    /// Reads the digests of the files in a folder.
    pub fn open(folder: PathBuf) -> Store {
        Store::with_limit(folder, JOURNAL_BYTES_MAX)
    }

    pub fn with_limit(folder: PathBuf, bytes_max: u64) -> Store {
        let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
        let hours: Vec<Hour> =
            entries.filter_map(|entry| line::hour_of_file(entry.file_name().to_str()?)).collect();
        let mut store = Store { folder, bytes_max, hours: BTreeMap::new(), open: Vec::new(), failure: None };
        for hour in hours {
            if let Err(error) = store.load(hour) {
                tracing::warn!("Could not read {}: {error}", store.path(hour).display());
            }
        }
        store
    }

    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Flushes the file that was written last, and its name, to the disk.
    pub fn sync(&self) {
        for path in self.open.last().map(|open| self.path(open.hour)).iter().chain([&self.folder]) {
            // The lines are written already, and only a power loss would show the difference.
            let _ = File::open(path).and_then(|file| file.sync_all());
        }
    }

    fn path(&self, hour: Hour) -> PathBuf {
        self.folder.join(line::file_name(hour))
    }

    fn hour_bytes_max(&self) -> u64 {
        self.bytes_max / HOUR_SHARE
    }

    /// Visits the intact lines, each with its minute and the position after it. Returns that position if `visit` has ended the scan.
    fn scan(&self, from: Cursor, mut visit: impl FnMut(&str, usize, u64) -> bool) -> io::Result<Option<u64>> {
        let mut file = File::open(self.path(from.hour))?;
        let length = file.metadata()?.len().saturating_sub(from.offset);
        file.seek(SeekFrom::Start(from.offset))?;
        let (mut reader, mut bytes, mut position) =
            (BufReader::new(file.take(length)), Vec::new(), from.offset);
        loop {
            bytes.clear();
            if reader.by_ref().take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut bytes)? == 0 {
                return Ok(None);
            }
            position += bytes.len() as u64;
            let text = str::from_utf8(&bytes).ok().and_then(|text| text.strip_suffix('\n'));
            let line = text.and_then(Line::parse).filter(|line| line.hour() == from.hour);
            if text.zip(line).is_some_and(|(text, line)| !visit(text, line.minute(), position)) {
                return Ok(Some(position));
            }
        }
    }

    fn load(&mut self, hour: Hour) -> io::Result<OpenHour> {
        let (mut lines, mut length) = (BTreeMap::new(), 0);
        self.scan(Cursor { hour, offset: 0 }, |text, minute, end| {
            length = end;
            lines.insert(line::hash(&[text]), (minute, text.len()));
            true
        })?;
        let (mut open, mut summary) =
            (OpenHour { hour, index: Index::default(), length }, Summary::default());
        // In this order, each hash is appended.
        for (hash, (minute, bytes)) in lines {
            open.add(minute, hash, bytes, &mut summary);
        }
        self.hours.insert(hour, summary);
        Ok(open)
    }

    /// Appends lines of one hour, each given with its minute.
    fn append_to(&mut self, hour: Hour, lines: &[(usize, &str)]) -> io::Result<usize> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let mut file = OpenOptions::new().append(true).create(true).mode(0o600).open(self.path(hour))?;
        let length = file.metadata()?.len();
        let cached = self.open.iter().position(|open| open.hour == hour).map(|at| self.open.remove(at));
        let is_usable = |open: &OpenHour| {
            open.length == length && lines.iter().all(|(minute, _)| open.index.covers(*minute))
        };
        let mut open = cached.filter(is_usable).map_or_else(|| self.load(hour), Ok)?;
        let last_minute = open.index.last_minute();
        if open.length < length {
            file.set_len(open.length)?;
        }
        let (mut summary, mut text, mut added) =
            (self.hours.get(&hour).copied().unwrap_or_default(), String::new(), 0);
        for &(minute, line) in lines {
            if summary.bytes < self.hour_bytes_max()
                && open.add(minute, line::hash(&[line]), line.len(), &mut summary)
            {
                text.extend([line, "\n"]);
                added += 1;
            }
        }
        // Late lines then make the hour be loaded at most once for each of its minutes.
        if open.index.last_minute() > last_minute {
            open.index.trim();
        }
        // After a failure the hour is not cached, so the next write finds out how much of this one is on the disk.
        file.write_all(text.as_bytes())?;
        open.length += text.len() as u64;
        self.hours.insert(hour, summary);
        self.open.drain(..self.open.len().saturating_sub(1));
        self.open.push(open);
        if summary.bytes >= self.hour_bytes_max() {
            return Err(io::Error::other(format!(
                "one hour's events exceed {} bytes",
                self.hour_bytes_max()
            )));
        }
        Ok(added)
    }

    fn delete_oldest(&mut self) {
        let mut bytes: u64 = self.hours.values().map(|hour| space(hour.bytes)).sum();
        while bytes > self.bytes_max {
            let Some((hour, summary)) = self.hours.pop_first() else { return };
            bytes -= space(summary.bytes);
            self.open.retain(|open| open.hour != hour);
            if let Err(error) = fs::remove_file(self.path(hour)) {
                tracing::warn!("Could not delete {}: {error}", self.path(hour).display());
            }
        }
    }
}

fn space(bytes: u64) -> u64 {
    bytes.div_ceil(BLOCK_BYTES).max(1).saturating_mul(BLOCK_BYTES)
}

impl Journal for Store {
    fn hours(&self) -> &BTreeMap<Hour, Summary> {
        &self.hours
    }

    fn read(&self, from: Cursor, visit: &mut dyn FnMut(&str) -> bool) -> Option<Cursor> {
        // A file that cannot be read counts as empty.
        self.scan(from, |text, _, _| visit(text)).ok()?.map(|offset| Cursor { offset, ..from })
    }

    fn append(&mut self, lines: &[String]) -> Option<usize> {
        let mut by_hour: BTreeMap<Hour, Vec<(usize, &str)>> = BTreeMap::new();
        for (line, text) in lines.iter().filter_map(|text| Some((Line::parse(text)?, text))) {
            by_hour.entry(line.hour()).or_default().push((line.minute(), text));
        }
        let mut added = Some(0);
        for (hour, lines) in by_hour {
            let result = self
                .append_to(hour, &lines)
                .map_err(|error| format!("{}: {error}", self.path(hour).display()));
            match (&result, &self.failure) {
                (Err(error), None) => tracing::warn!("Could not record the cluster's history in {error}"),
                (Ok(_), Some(_)) => tracing::info!("Recording the cluster's history again"),
                _ => {}
            }
            added = added.zip(result.as_ref().ok()).map(|(sum, count)| sum + count);
            self.failure = result.err();
            self.delete_oldest();
        }
        added
    }

    fn has_room(&self, hour: Hour, bytes: u64) -> bool {
        let newer: u64 =
            self.hours.range(hour..).filter(|(other, _)| **other > hour).map(|(_, it)| space(it.bytes)).sum();
        let own = self.hours.get(&hour).map_or(0, |own| own.bytes);
        own < self.hour_bytes_max() && newer.saturating_add(space(bytes.max(own))) <= self.bytes_max
    }
}
