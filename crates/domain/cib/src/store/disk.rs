// SPDX-License-Identifier: GPL-2.0-or-later
//! The store's file system primitives, behind a trait so that tests can simulate a full disk or a crash at
//! any call.

use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The maximum number of bytes read from a file.
const MAX_BYTES: u64 = model::limits::DOCUMENT_BYTES_MAX as u64;

/// The owner of newly created files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner {
    pub uid: u32,
    pub gid: u32,
}

/// File system operations.
pub(super) trait Disk: fmt::Debug + Send + Sync {
    /// The content of a file.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;
    /// The first byte of a file that is not empty, and its length.
    fn peek(&self, path: &Path) -> io::Result<(u8, usize)>;
    /// Creates an empty file with mode 0600. Fails if the path exists.
    fn create(&self, path: &Path, owner: Option<Owner>) -> io::Result<()>;
    /// Overwrites an existing file in place, reusing its blocks. The file must not be longer than `content`.
    fn write(&self, path: &Path, content: &[u8]) -> io::Result<()>;
    /// Flushes a file to disk.
    fn sync(&self, path: &Path) -> io::Result<()>;
    /// Flushes a directory's entries to disk.
    fn sync_folder(&self, folder: &Path) -> io::Result<()>;
    /// Renames a file, replacing `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Creates a hard link. Fails if `to` exists.
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Unlinks a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Creates a directory. Fails if the path exists.
    fn make_folder(&self, path: &Path) -> io::Result<()>;
    /// Lists a directory's files, newest ctime first.
    fn files(&self, folder: &Path) -> Vec<PathBuf>;
}

/// The real file system.
#[derive(Clone, Copy, Debug)]
pub(super) struct RealDisk;

impl Disk for RealDisk {
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = File::open(path)?;
        // `take` hides the size, so `read_to_end` would grow its buffer from 32 bytes.
        let mut bytes = Vec::with_capacity(limited_length(&file)?);
        file.take(MAX_BYTES).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn peek(&self, path: &Path) -> io::Result<(u8, usize)> {
        let (mut file, mut first) = (File::open(path)?, [0]);
        file.read_exact(&mut first)?;
        Ok((first[0], limited_length(&file)?))
    }

    fn create(&self, path: &Path, owner: Option<Owner>) -> io::Result<()> {
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
        match owner {
            Some(Owner { uid, gid }) => std::os::unix::fs::fchown(file, Some(uid), Some(gid)),
            None => Ok(()),
        }
    }

    fn write(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        OpenOptions::new().write(true).open(path)?.write_all(content)
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        OpenOptions::new().write(true).open(path)?.sync_all()
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        File::open(folder)?.sync_all()
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn make_folder(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(path)
    }

    fn files(&self, folder: &Path) -> Vec<PathBuf> {
        let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
        let mut files: Vec<((i64, i64), PathBuf)> = entries
            .filter_map(Result::ok)
            .filter_map(|entry| {
                let data = entry.metadata().ok().filter(fs::Metadata::is_file)?;
                Some(((data.ctime(), data.ctime_nsec()), entry.path()))
            })
            .collect();
        files.sort();
        files.reverse();
        files.into_iter().map(|(_, path)| path).collect()
    }
}

fn limited_length(file: &File) -> io::Result<usize> {
    Ok(usize::try_from(file.metadata()?.len().min(MAX_BYTES)).unwrap_or(0))
}
