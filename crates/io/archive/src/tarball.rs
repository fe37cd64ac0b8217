// SPDX-License-Identifier: GPL-2.0-or-later
//! Streams the members of a tar archive.

use crate::stream::Stream;
use crate::walk::{Content, Walk};
use std::cell::Cell;
use std::io::{self, Read};
use std::path::Path;

/// The size of a report's archives after decompression, in bytes. Most of a report is logs, which are skipped.
const ARCHIVE_BYTES_MAX: u64 = 8 << 30;
/// The size of one member's headers, in bytes. The `tar` crate holds long names and PAX records in memory.
const HEADER_BYTES_MAX: u64 = 64 << 10;
/// The padding after the end marker that is read, in bytes.
const PADDING_BYTES_MAX: u64 = 8 << 20;

impl Walk<'_> {
    pub(crate) fn tarball(&mut self, source: Stream<'_>, label: &Path) -> io::Result<()> {
        let limit = Cell::new(HEADER_BYTES_MAX);
        let bounded = Bounded { source, position: 0, limit: &limit, is_cancelled: self.is_cancelled };
        let mut archive = tar::Archive::new(bounded);
        let mut previous_end = 0;
        for entry in archive.entries()? {
            let mut entry = entry?;
            self.count()?;
            let kind = entry.header().entry_type();
            let stored = if kind.is_gnu_sparse() { entry.header().entry_size()? } else { entry.size() };
            let end = entry.raw_file_position().saturating_add(stored);
            self.add_bytes(end.saturating_sub(previous_end))?;
            previous_end = end;
            limit.set(end + HEADER_BYTES_MAX);
            if kind.is_dir() || kind.is_pax_global_extensions() {
                continue;
            }
            let in_report = entry.path()?.into_owned();
            let modified = entry.header().mtime().ok().and_then(|time| time.try_into().ok()).unwrap_or(0);
            let content = if kind.is_file() { Content::File(&mut entry) } else { Content::Link };
            self.file(&label.join(&in_report), &in_report, modified, content)?;
        }
        // The compressor's checksum follows the archive's end marker.
        let mut rest = archive.into_inner().source.take(PADDING_BYTES_MAX);
        let padding = io::copy(&mut rest, &mut io::sink())?;
        self.add_bytes(padding)
    }

    fn add_bytes(&mut self, count: u64) -> io::Result<()> {
        self.bytes = self.bytes.saturating_add(count);
        if self.bytes > ARCHIVE_BYTES_MAX {
            return Err(
                self.abort(format!("unpacks to more than the limit of {} GiB", ARCHIVE_BYTES_MAX >> 30))
            );
        }
        Ok(())
    }
}

/// Fails beyond a position that the walk advances member by member, and at an end of file before the end marker.
struct Bounded<'a, R> {
    source: R,
    position: u64,
    limit: &'a Cell<u64>,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl<R: Read> Read for Bounded<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if (self.is_cancelled)() {
            return Err(io::Error::other("interrupted"));
        }
        if self.position > self.limit.get() {
            return Err(io::Error::other(format!(
                "a member's header exceeds {} KiB",
                HEADER_BYTES_MAX >> 10
            )));
        }
        let count = self.source.read(buffer)?;
        if count == 0 && !buffer.is_empty() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.position += count as u64;
        Ok(count)
    }
}
