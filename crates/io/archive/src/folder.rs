// SPDX-License-Identifier: GPL-2.0-or-later
//! Walks an unpacked report.

use crate::stream::open;
use crate::walk::{Content, Walk};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

impl Walk<'_> {
    pub(crate) fn folder(&mut self, top: &Path) -> io::Result<()> {
        // The layout depends on the folder's name, which `.` does not show.
        let name = PathBuf::from(top.canonicalize()?.file_name().unwrap_or_default());
        let mut pending = Vec::new();
        self.list(top, &mut pending)??;
        while let Some(path) = pending.pop() {
            let in_report = name.join(path.strip_prefix(top).unwrap_or(&path));
            let mut file = LazyFile { path: &path, file: None };
            let (modified, content) = match path.symlink_metadata() {
                Ok(data) if data.is_dir() => match self.list(&path, &mut pending)? {
                    Ok(()) => continue,
                    Err(error) => (data.mtime(), Content::Unreadable(error)),
                },
                Ok(data) if data.is_file() => (data.mtime(), Content::File(&mut file)),
                Ok(data) => (data.mtime(), Content::Link),
                Err(error) => (0, Content::Unreadable(error)),
            };
            self.file(&path, &in_report, modified, content)?;
        }
        Ok(())
    }

    /// Pushes a folder's entries so that they pop in the order of their names. The outer error ends the walk.
    fn list(&mut self, folder: &Path, pending: &mut Vec<PathBuf>) -> io::Result<io::Result<()>> {
        let entries = match fs::read_dir(folder) {
            Ok(entries) => entries,
            Err(error) => return Ok(Err(error)),
        };
        let mut paths = Vec::new();
        for entry in entries {
            self.count()?;
            paths.push(entry?.path());
        }
        paths.sort_unstable();
        pending.extend(paths.into_iter().rev());
        Ok(Ok(()))
    }
}

/// A file that is opened at the first read, since visitors skip most.
struct LazyFile<'a> {
    path: &'a Path,
    file: Option<File>,
}

impl Read for LazyFile<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.file {
            Some(file) => file.read(buffer),
            None => self.file.insert(open(self.path)?).read(buffer),
        }
    }
}
