// SPDX-License-Identifier: GPL-2.0-or-later
//! Streams the members of a tar archive, within limits.
//!
//! Nothing is extracted here. A member's path is only a label, so `..`, absolute paths and links lead nowhere.

use crate::workspace::Workspace;
use std::cell::Cell;
use std::io::{self, Read};
use std::path::Path;

/// The size of an archive after decompression, in bytes. Most of a report is logs, which are skipped.
const ARCHIVE_BYTES_MAX: u64 = 8 << 30;
/// The size of one member's headers, in bytes. The `tar` crate holds long names and PAX records in memory.
const HEADER_BYTES_MAX: u64 = 64 << 10;

pub struct Member<'a> {
    pub path: &'a Path,
    /// Seconds since the epoch.
    pub modified: i64,
    /// `None` for a link or special file.
    pub content: Option<&'a mut dyn Read>,
}

/// Recognises a POSIX or GNU archive by its first block.
pub fn is_tar(start: &[u8]) -> bool {
    start.get(257..262) == Some(b"ustar")
}

/// Calls `visit` for each member but folders. An error ends the walk; earlier members have been visited by then.
pub fn walk(
    source: impl Read,
    workspace: &Workspace,
    mut visit: impl FnMut(Member<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let limit = Cell::new(HEADER_BYTES_MAX);
    let mut archive = tar::Archive::new(Bounded { source, position: 0, limit: &limit, workspace });
    for entry in archive.entries()? {
        let mut entry = entry?;
        let kind = entry.header().entry_type();
        let stored = if kind.is_gnu_sparse() { entry.header().entry_size()? } else { entry.size() };
        let end = entry.raw_file_position().saturating_add(stored);
        if end > ARCHIVE_BYTES_MAX {
            return Err(io::Error::other(format!(
                "unpacks to more than the limit of {} GiB",
                ARCHIVE_BYTES_MAX >> 30
            )));
        }
        limit.set(end + HEADER_BYTES_MAX);
        if !kind.is_dir() {
            let path = entry.path()?.into_owned();
            let modified = entry.header().mtime().ok().and_then(|time| time.try_into().ok()).unwrap_or(0);
            visit(Member {
                path: &path,
                modified,
                content: kind.is_file().then_some(&mut entry as &mut dyn Read),
            })?;
        }
    }
    // The compressor's checksum follows the archive's end marker.
    let mut rest = archive.into_inner().source.take(ARCHIVE_BYTES_MAX >> 10);
    io::copy(&mut rest, &mut io::sink()).map(drop)
}

/// Fails beyond a position that the walk advances member by member, and at an end of file before the end marker.
struct Bounded<'a, R> {
    source: R,
    position: u64,
    limit: &'a Cell<u64>,
    workspace: &'a Workspace,
}

impl<R: Read> Read for Bounded<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.workspace.is_interrupted() {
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
