// SPDX-License-Identifier: GPL-2.0-or-later
//! Visits the files of a folder or archive, and counts them against the limits.

use crate::layout::{self, Kind};
use crate::stream::{Stream, decompressed, open};
use std::io::{self, Read};
use std::path::Path;

/// The number of files, links and folders in one walk.
const ENTRIES_MAX: usize = 1_000_000;
/// The number of archives inside each other. `sos collect` has two.
const NESTING_MAX: usize = 2;

/// A file of a report.
pub struct Member<'a> {
    /// The path in the archive, or in the file system if `is_on_disk`.
    pub path: &'a Path,
    /// `None` for a file that is common to all nodes, and for the files of a backup.
    pub node: Option<&'a str>,
    pub kind: Kind,
    /// Seconds since the epoch.
    pub modified: i64,
    /// The member is a file of its own, which can be opened again later.
    pub is_on_disk: bool,
    pub content: Content<'a>,
}

pub enum Content<'a> {
    /// The bytes as stored, which may be compressed.
    File(&'a mut dyn Read),
    /// A link or special file. Links are not followed.
    Link,
    /// A subfolder or inner archive that could not be read to its end. The walk continues.
    Unreadable(io::Error),
}

/// Calls `visit` for each file of a folder or tar archive. See [`Walk::path`].
pub fn walk(path: &Path, mut visit: impl FnMut(Member<'_>) -> io::Result<()>) -> io::Result<()> {
    Walk::new(&mut visit).path(path)
}

/// A walk over one report. Its limits apply to the report as a whole, inner archives included.
pub struct Walk<'a> {
    visit: &'a mut dyn FnMut(Member<'_>) -> io::Result<()>,
    pub(crate) is_cancelled: &'a dyn Fn() -> bool,
    entries: usize,
    /// The unpacked size of the archives' members so far.
    pub(crate) bytes: u64,
    nesting: usize,
    /// The visitor or a limit has ended the walk, so an error is not merely that of an inner archive.
    is_aborted: bool,
}

impl<'a> Walk<'a> {
    pub fn new(visit: &'a mut dyn FnMut(Member<'_>) -> io::Result<()>) -> Walk<'a> {
        Walk { visit, is_cancelled: &|| false, entries: 0, bytes: 0, nesting: 0, is_aborted: false }
    }

    /// Ends the walk with an error as soon as `is_cancelled` returns true, even within a large member.
    pub fn cancelled_by(self, is_cancelled: &'a dyn Fn() -> bool) -> Walk<'a> {
        Walk { is_cancelled, ..self }
    }

    /// Visits a folder's files in the order of their names, or an archive's as they are stored.
    ///
    /// Fails on any other file, a damaged archive, a limit, or an error of the visitor. Earlier members have been visited
    /// by then.
    pub fn path(mut self, path: &Path) -> io::Result<()> {
        if path.is_dir() { self.folder(path) } else { self.stream(decompressed(open(path)?)?) }
    }

    /// Visits the members of an archive that is already open. See [`Walk::path`].
    pub fn stream(mut self, stream: Stream<'_>) -> io::Result<()> {
        self.archive(stream, Path::new(""))
    }

    /// `label` precedes the paths of the members.
    fn archive(&mut self, stream: Stream<'_>, label: &Path) -> io::Result<()> {
        if !stream.is_tar() {
            return Err(io::Error::other("expected a tar archive (plain, gzip, bzip2 or xz) or a folder"));
        }
        if self.nesting == NESTING_MAX {
            return Err(io::Error::other(format!(
                "more than the limit of {NESTING_MAX} archives inside each other"
            )));
        }
        self.nesting += 1;
        let walked = self.tarball(stream, label);
        self.nesting -= 1;
        walked
    }

    /// Returns an error that ends the whole walk.
    pub(crate) fn abort(&mut self, reason: String) -> io::Error {
        self.is_aborted = true;
        io::Error::other(reason)
    }

    /// Counts a file, link or folder.
    pub(crate) fn count(&mut self) -> io::Result<()> {
        self.entries += 1;
        if (self.is_cancelled)() {
            Err(self.abort("interrupted".to_owned()))
        } else if self.entries > ENTRIES_MAX {
            Err(self.abort(format!("more than the limit of {ENTRIES_MAX} files")))
        } else {
            Ok(())
        }
    }

    /// Visits a file, or the members of an inner archive. `in_report` is the path from the report's top folder on.
    pub(crate) fn file(
        &mut self,
        path: &Path,
        in_report: &Path,
        modified: i64,
        content: Content<'_>,
    ) -> io::Result<()> {
        let content = match content {
            Content::File(source) if layout::is_sos_archive(path) => {
                match decompressed(source).and_then(|stream| self.archive(stream, path)) {
                    Err(error) if !self.is_aborted => Content::Unreadable(error),
                    walked => return walked,
                }
            }
            // Rebuilt, because `Content` is invariant in its lifetime.
            Content::File(source) => Content::File(source),
            Content::Link => Content::Link,
            Content::Unreadable(error) => Content::Unreadable(error),
        };
        let node = layout::node_of(in_report);
        let (kind, is_on_disk) = (Kind::of(path), self.nesting == 0);
        let member = Member { path, node: node.as_deref(), kind, modified, is_on_disk, content };
        (self.visit)(member).inspect_err(|_| self.is_aborted = true)
    }
}
