// SPDX-License-Identifier: GPL-2.0-or-later
//! The blackbox: an in-memory buffer of a daemon's recent messages at all levels, dumped on request or after a
//! critical error.
//!
//! Files are those that `qb-blackbox` reads: a dump of libqb's ring buffer (`ringbuffer.c`) with libqb's records in
//! it (`log_blackbox.c`), as of libqb 2.0.

use crate::syslog::severity;
use messages::core::Level;
use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The buffer size. The oldest messages are dropped beyond it.
const BYTES_MAX: usize = 4 << 20;
/// The longest message that libqb reads: `QB_LOG_MAX_LEN` minus the format string and two NULs.
const TEXT_MAX: usize = 512 - 4;
/// Limits the origin, because a record must fit into twice `QB_LOG_MAX_LEN`.
const ORIGIN_MAX: usize = 64;
/// The file header of the format with nanosecond timestamps.
const HEADER: [u32; 5] = [0, 0xCCBB_CCBB, 0xBBCC_BBCC, 2, 0];
/// The magic number between each record's size and its data.
const CHUNK: u32 = 0xA1A1_A1A1;
/// libqb's buffers are whole pages.
const PAGE_WORDS: usize = 1024;

/// A bounded buffer of recent log messages.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    /// The records, already in the file format.
    records: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The number of dumps so far.
    files: u32,
    last: Option<Duration>,
}

pub(crate) struct Dump {
    pub path: PathBuf,
    pub bytes: Vec<u8>,
}

impl Dump {
    pub fn save(&self) -> io::Result<()> {
        // The messages may contain secrets.
        sys::files::create(&self.path, 0o600)?.write_all(&self.bytes)
    }
}

impl Recorder {
    /// Records a message. `at` is the time since the Unix epoch.
    pub fn keep(&mut self, at: Duration, origin: &str, level: Level, text: &str) {
        for line in text.lines() {
            let record = record(at, origin, level, line);
            self.bytes += record.len();
            self.records.push_back(record);
        }
        while self.bytes > BYTES_MAX
            && let Some(oldest) = self.records.pop_front()
        {
            self.bytes -= oldest.len();
        }
    }

    /// Empties the buffer into a dump for the next `PREFIX.N`. Unless `asked`, does nothing and
    /// returns `None` within a second of the last dump.
    pub fn take(&mut self, prefix: &Path, at: Duration, asked: bool) -> Option<Dump> {
        if !asked && self.last.is_some_and(|last| at.abs_diff(last) < Duration::from_secs(1)) {
            return None;
        }
        self.last = Some(at);
        self.files += 1;
        let mut path = prefix.as_os_str().to_owned();
        path.push(format!(".{}", self.files));
        let dump = Dump { path: path.into(), bytes: self.dump() };
        self.records.clear();
        self.bytes = 0;
        Some(dump)
    }

    fn dump(&self) -> Vec<u8> {
        let mut words = Vec::new();
        for record in &self.records {
            words.extend(size(record.len()).to_ne_bytes());
            words.extend(CHUNK.to_ne_bytes());
            words.extend(record);
            words.resize(words.len().next_multiple_of(4), 0);
        }
        let end = words.len() / 4;
        // A completely full ring would be read as empty.
        let count = (end + 1).next_multiple_of(PAGE_WORDS);
        words.resize(count * 4, 0);
        let (count, written, read, version) = (size(count), size(end), 0, 1);
        let ring = [count, written, read, version, count + written + read + version];
        let head = HEADER.into_iter().chain(ring).flat_map(u32::to_ne_bytes);
        head.chain(words).collect()
    }
}

/// Converts a length. No buffer is large enough to saturate.
fn size(length: usize) -> u32 {
    u32::try_from(length).unwrap_or(u32::MAX)
}

/// Encodes a record: source line and tags (both zero), severity, origin, timestamp, format string and argument.
fn record(at: Duration, origin: &str, level: Level, text: &str) -> Vec<u8> {
    let (origin, text) = (cut(origin, ORIGIN_MAX), cut(text, TEXT_MAX));
    let mut record = vec![0; 8];
    record.push(severity(level));
    record.extend(size(origin.len() + 1).to_ne_bytes());
    record.extend(origin.bytes().chain([0]));
    record.extend(at.as_secs().to_ne_bytes());
    record.extend(u64::from(at.subsec_nanos()).to_ne_bytes());
    record.extend(size(3 + text.len() + 1).to_ne_bytes());
    record.extend(b"%s\0");
    // An embedded NUL would end the string.
    record.extend(text.bytes().map(|byte| if byte == 0 { b'?' } else { byte }).chain([0]));
    record
}

fn cut(text: &str, most: usize) -> &str {
    let mut end = text.len().min(most);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    &text[..end]
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    const AT: Duration = Duration::new(1_800_000_000, 250_000_000);

    #[test]
    fn the_oldest_give_way() {
        let mut recorder = Recorder::default();
        let text = "x".repeat(TEXT_MAX);
        for _ in 0..2 * BYTES_MAX / TEXT_MAX {
            recorder.keep(AT, "core", Level::Debug, &text);
        }
        assert!(recorder.bytes <= BYTES_MAX && recorder.bytes > BYTES_MAX - 2 * TEXT_MAX);
        assert_eq!(recorder.dump().len() % (4 * PAGE_WORDS), 40);
    }

    #[test]
    fn files_are_numbered_and_not_too_many() {
        let folder = tempfile::tempdir().unwrap();
        let prefix = folder.path().join("pacemaker-based-7");
        let mut recorder = Recorder::default();
        let mut write = |millis, asked| {
            let at = AT + Duration::from_millis(millis);
            recorder.keep(at, "core", Level::Info, "x");
            recorder.take(&prefix, at, asked).map(|dump| dump.path.extension().unwrap().to_owned())
        };
        assert_eq!(write(0, false).unwrap(), "1");
        assert_eq!(write(10, false), None);
        assert_eq!(write(20, true).unwrap(), "2");
        assert_eq!(write(1100, false).unwrap(), "3");
    }

    #[test]
    fn qb_blackbox_reads_it() {
        let folder = tempfile::tempdir().unwrap();
        let mut recorder = Recorder::default();
        recorder.keep(AT, "core", Level::Critical, "100 % of \"it\" %s is lost\nand more");
        recorder.keep(AT, "a function", Level::Debug, &"ä".repeat(600));
        let dump = recorder.take(&folder.path().join("x"), AT, true).unwrap();
        dump.save().unwrap();
        let output = match Command::new("qb-blackbox").arg(dump.path).env("TZ", "UTC").output() {
            Ok(output) => String::from_utf8(output.stdout).unwrap(),
            Err(_) => {
                dev_support::skip(&dev_support::Need::package("libqb-tools"));
                return;
            }
        };
        let lines: Vec<&str> = output.lines().filter(|line| line.contains("Jan 15 08:00:00.250")).collect();
        assert_eq!(lines.len(), 3, "{output}");
        assert!(
            lines[0].starts_with("crit ") && lines[0].ends_with("core(0):0: 100 % of \"it\" %s is lost"),
            "{output}"
        );
        assert!(lines[1].ends_with("and more") && lines[2].contains("a function(0):0: ää"), "{output}");
    }
}
