// SPDX-License-Identifier: GPL-2.0-or-later
//! File operations whose errors name the action and the path.

use super::StoreError;
use super::backups::Ring;
use super::disk::{Disk, Owner};
use std::io;
use std::path::{Path, PathBuf};

fn at<T>(action: &'static str, path: &Path, result: io::Result<T>) -> Result<T, StoreError> {
    result.map_err(|source| StoreError::Io { action, path: path.to_owned(), source })
}

/// The signature file of a CIB file.
pub(super) fn signature_of(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".sig");
    PathBuf::from(name)
}

pub(super) fn read(disk: &dyn Disk, path: &Path) -> Result<Vec<u8>, StoreError> {
    at("read", path, disk.read(path))
}

pub(super) fn read_text(disk: &dyn Disk, path: &Path) -> Result<String, StoreError> {
    String::from_utf8(read(disk, path)?)
        .map_err(|error| StoreError::Corrupt { path: path.to_owned(), why: format!("not UTF-8: {error}") })
}

/// Creates, writes and syncs a file, replacing any left by an interrupted write. Removes it if writing fails.
pub(super) fn write_new(
    disk: &dyn Disk,
    path: &Path,
    content: &[u8],
    owner: Option<Owner>,
) -> Result<(), StoreError> {
    remove(disk, path)?;
    at("create", path, disk.create(path, owner))?;
    let written = overwrite(disk, path, content);
    if written.is_err() {
        // A full disk should not be kept full by half a CIB.
        let _ = disk.remove(path);
    }
    written
}

/// Overwrites a file in place and syncs it.
pub(super) fn overwrite(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<(), StoreError> {
    at("write", path, disk.write(path, content))?;
    at("sync", path, disk.sync(path))
}

pub(super) fn rename(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StoreError> {
    at("rename to", to, disk.rename(from, to))
}

/// Removes a file if it exists.
pub(super) fn remove(disk: &dyn Disk, path: &Path) -> Result<(), StoreError> {
    match disk.remove(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => at("remove", path, Err(error)),
        _ => Ok(()),
    }
}

/// Creates a hard link, replacing `to`.
pub(super) fn link_over(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StoreError> {
    remove(disk, to)?;
    at("link", to, disk.link(from, to))
}

pub(super) fn sync_folder(disk: &dyn Disk, folder: &Path) -> Result<(), StoreError> {
    at("sync", folder, disk.sync_folder(folder))
}

/// Moves files into a new folder, if they are there.
pub(super) fn archive(disk: &dyn Disk, folder: &Path, names: &[&str]) -> Result<PathBuf, StoreError> {
    for number in 0..1_000 {
        let aside = folder.join(format!("cib.auto.{number:03}"));
        match disk.make_folder(&aside) {
            Ok(()) => {
                for name in names {
                    match disk.rename(&folder.join(name), &aside.join(name)) {
                        Err(error) if error.kind() != io::ErrorKind::NotFound => {
                            return at("move", &folder.join(name), Err(error));
                        }
                        _ => {}
                    }
                }
                return Ok(aside);
            }
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return at("create", &aside, Err(error)),
        }
    }
    at("create", &folder.join("cib.auto.999"), Err(io::ErrorKind::AlreadyExists.into()))
}

/// Lists the backups, newest first.
pub(super) fn backups_newest_first(disk: &dyn Disk, folder: &Path, ring: &Ring) -> Vec<PathBuf> {
    let mut files = disk.files(folder);
    files.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with(ring.prefix) && !name.ends_with(".sig")
    });
    files
}
