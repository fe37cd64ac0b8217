// SPDX-License-Identifier: GPL-2.0-or-later
//! The files in the data folder that belong to this node, such as its configuration, keys and logs. A rewind or a copy would
//! replace them by the primary's.

use super::kept::{content, copy_into, relocate, remove};
use crate::resource::Resource;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The beginnings of the names that PostgreSQL uses ("Database File Layout" in its manual).
const DATABASE: [&str; 8] = [
    "pg_",
    "pgsql_tmp",
    "PG_VERSION",
    "backup_",
    "tablespace_map",
    "postmaster.",
    "standby.signal",
    "recovery.signal",
];
const LOGS: [&str; 2] = ["log", "pg_log"];

fn is_own(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_database =
        ["base", "global"].contains(&&*name) || DATABASE.iter().any(|start| name.starts_with(start));
    !is_database || name.contains(".conf") || LOGS.contains(&&*name)
}

fn list(resource: &Resource) -> io::Result<Vec<PathBuf>> {
    Ok(content(&resource.pgdata)?.into_iter().filter(|path| is_own(path)).collect())
}

fn stash(resource: &Resource) -> PathBuf {
    resource.state_folder().join("own-files")
}

/// Moves them out of the way of a rewind.
pub fn take_out(resource: &Resource) -> io::Result<()> {
    let stash = stash(resource);
    fs::create_dir_all(&stash)?;
    list(resource)?.iter().try_for_each(|path| relocate(path, &stash))?;
    fs::File::open(stash)?.sync_all()
}

/// Undoes [`take_out`], also after an interruption.
pub fn put_back(resource: &Resource) -> io::Result<()> {
    let stash = stash(resource);
    if !stash.exists() {
        return Ok(());
    }
    for path in content(&stash)? {
        remove(&resource.pgdata.join(path.file_name().unwrap_or_default()))?;
        relocate(&path, &resource.pgdata)?;
    }
    fs::File::open(&resource.pgdata)?.sync_all()?;
    fs::remove_dir(stash)
}

/// Gives them to a copy. The logs stay with the old data.
pub fn pass_on(resource: &Resource, copy: &Path) -> io::Result<()> {
    for path in list(resource)?.iter().filter(|path| !LOGS.iter().any(|name| path.ends_with(name))) {
        remove(&copy.join(path.file_name().unwrap_or_default()))?;
        copy_into(path, copy)?;
    }
    Ok(())
}
