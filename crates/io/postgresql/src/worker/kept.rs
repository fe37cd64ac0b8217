// SPDX-License-Identifier: GPL-2.0-or-later
//! The folder `kept`, with what a rewind, a copy or a demotion would have destroyed (rule D9). The agent deletes from it
//! only WAL that has reached the archive, and what it has marked as dispensable.

use super::tablespaces;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::copy_whole;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The folder of a copy that is being made. It is inside the data folder if that is a mount point.
pub const COPY: &str = "systole-copy";
const COMMITTED: &str = "committed";

/// Marks an entry whose acknowledged commits are all in the database. No copy or rewind passes a name with `pg_` on.
const DISPENSABLE: &str = "pg_dispensable";

/// The folder of the WAL that the archive may lack.
pub const UNARCHIVED: &str = "unarchived";

pub fn unarchived(resource: &Resource) -> Vec<PathBuf> {
    let files = content(&resource.state_folder().join("kept").join(UNARCHIVED)).unwrap_or_default();
    // An interrupted copy leaves a hidden file.
    files
        .into_iter()
        .filter(|file| !file.file_name().unwrap_or_default().as_encoded_bytes().starts_with(b"."))
        .collect()
}

/// Returns a new name for a folder, which sorts by time.
pub fn dated(kind: &str) -> String {
    format!("{}-{kind}", jiff::Timestamp::now().strftime("%Y-%m-%dT%H%M%S%.3fZ"))
}

pub fn create(resource: &Resource, name: &str) -> io::Result<PathBuf> {
    let folder = resource.state_folder().join("kept").join(name);
    fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
    folder.ancestors().skip(1).take(2).try_for_each(sync)?;
    Ok(folder)
}

pub fn mark(folder: &Path, is_dispensable: bool) -> io::Result<()> {
    let file = folder.join(DISPENSABLE);
    if is_dispensable { sys::files::replace(&file, b"") } else { remove(&file).and_then(|()| sync(folder)) }
}

pub fn is_dispensable(entry: &Path) -> bool {
    entry.join(DISPENSABLE).exists()
}

pub fn is_mount_point(folder: &Path) -> bool {
    let device = |path: &Path| path.metadata().map(|it| it.dev()).ok();
    device(folder).is_some_and(|own| Some(own) != device(&folder.join("..")))
}

fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Lists what belongs to a database.
pub fn content(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = folder.read_dir()?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    Ok(paths
        .into_iter()
        .filter(|path| !path.ends_with("lost+found") && !path.with_extension("").ends_with(COPY))
        .collect())
}

pub fn is_empty(folder: &Path) -> bool {
    content(folder).map_or_else(|error| error.kind() == io::ErrorKind::NotFound, |paths| paths.is_empty())
}

/// Copies files, and skips those that an interrupted attempt has finished. A link would not do, since PostgreSQL reuses segments.
pub fn save(resource: &Resource, name: &str, files: &[PathBuf]) -> io::Result<()> {
    let files: Vec<&PathBuf> = files.iter().filter(|file| file.exists()).collect();
    if files.is_empty() {
        return Ok(());
    }
    let folder = create(resource, name)?;
    for file in files {
        let copy = folder.join(file.file_name().unwrap_or_default());
        if !copy.exists() {
            copy_whole(file, &copy)?;
        }
    }
    log(format_args!("Saved WAL in {}", folder.display()));
    sync(&folder)
}

/// Saves a former primary's backlog, which a rewind or a copy would delete. A backlog is what usually fills a disk, and must not keep
/// the member down. So it takes half of the free space at most; the next primary reports any segment that it lacks (rule D13).
pub fn save_unarchived(resource: &Resource, segments: &[PathBuf]) -> io::Result<()> {
    let bytes: u64 = segments.iter().filter_map(|file| Some(file.metadata().ok()?.len())).sum();
    if bytes > crate::server::free_bytes(&resource.state_folder()) / 2 {
        log(format_args!("There is no room for a copy of {} segments that are not archived", segments.len()));
        return Ok(());
    }
    save(resource, UNARCHIVED, segments)
}

/// Decides that a complete copy replaces the data. Its name then tells how far [`replace_data`] has got.
pub fn commit_copy(copy: &Path) -> io::Result<()> {
    rename(copy, &copy.with_extension(COMMITTED))
}

/// Sets the data aside, and moves a committed copy into its place. The folder itself stays, since its parent may be root's.
pub fn replace_data(resource: &Resource, copy: &Path) -> io::Result<()> {
    let move_content = |from: &Path, to: &Path| {
        content(from)?.iter().try_for_each(|path| relocate(path, to))?;
        [from, to].into_iter().try_for_each(sync)
    };
    let (pgdata, old) = (&resource.pgdata, resource.state_folder().join("kept/unfinished"));
    let (committed, incoming) = (copy.with_extension(COMMITTED), copy.with_extension("incoming"));
    if committed.exists() {
        tablespaces::set_aside(pgdata, &committed)?;
        if !is_empty(pgdata) {
            move_content(pgdata, &create(resource, "unfinished")?)?;
        }
        if old.exists() {
            let folder = old.with_file_name(dated("data"));
            rename(&old, &folder)?;
            log(format_args!("Set the old data aside in {}", folder.display()));
        }
        rename(&committed, &incoming)?;
    }
    if incoming.exists() {
        tablespaces::move_in(&incoming)?;
        fs::set_permissions(pgdata, incoming.metadata()?.permissions())?;
        move_content(&incoming, pgdata)?;
        fs::remove_dir(&incoming)?;
    }
    Ok(())
}

/// Moves a file or folder into `folder`. An overlay file system, as in a container, does not rename a folder of its lower
/// layer. A repetition completes an interrupted attempt.
pub fn relocate(path: &Path, folder: &Path) -> io::Result<()> {
    match fs::rename(path, folder.join(path.file_name().unwrap_or_default())) {
        Err(error)
            if matches!(error.kind(), io::ErrorKind::CrossesDevices | io::ErrorKind::DirectoryNotEmpty) =>
        {
            copy_into(path, folder).and_then(|()| remove(path))
        }
        result => result,
    }
}

/// Copies a file or folder durably, with its links and modes.
pub fn copy_into(path: &Path, folder: &Path) -> io::Result<()> {
    let output = Command::new("cp")
        .args(["--archive", "--force", "--target-directory"])
        .args([folder, path])
        .output()?;
    if !output.status.success() {
        return Err(io::Error::other(String::from_utf8_lossy(&output.stderr)));
    }
    Ok(nix::unistd::syncfs(File::open(folder)?)?)
}

/// Removes a file or folder, if it exists.
pub fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync(&to.with_file_name("."))
}

/// Returns the size of the files in a folder. It does not follow links, and recursion is bounded by the length of a path.
pub fn size(folder: &Path) -> u64 {
    let size_of = |entry: fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size(&entry.path()),
        metadata => metadata.map_or(0, |it| it.len()),
    };
    folder.read_dir().into_iter().flatten().flatten().map(size_of).sum()
}
