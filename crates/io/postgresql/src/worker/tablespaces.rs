// SPDX-License-Identifier: GPL-2.0-or-later
//! Copies of tablespaces. Like the data folder, each has a folder with the suffix `.systole` beside it, for the copy and for
//! what that replaces. So an interrupted copy leaves nothing in the tablespace, and only names have to change (rule D9).

use super::kept::{COPY, content, is_mount_point, relocate, remove};
use crate::resource::Resource;
use crate::server::control::backup_checkpoint;
use crate::server::read_text;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

const SUFFIX: &str = "systole";

/// Lists the links in a data folder, with their targets.
pub fn links(data: &Path) -> Vec<(PathBuf, PathBuf)> {
    let all = content(&data.join("pg_tblspc")).unwrap_or_default().into_iter();
    all.filter_map(|link| Some((link.clone(), link.read_link().ok()?))).collect()
}

/// Returns the part of a tablespace that belongs to this major version.
pub fn version_folder(location: &Path, version: Option<u32>) -> Option<PathBuf> {
    let prefix = format!("PG_{}_", version?);
    let is_own =
        |path: &PathBuf| path.file_name().is_some_and(|it| it.to_string_lossy().starts_with(&prefix));
    content(location).ok()?.into_iter().find(is_own)
}

/// Returns a clause that names a tablespace whose volume is not mounted, or has failed. PostgreSQL starts without it
/// (`ResetUnloggedRelationsInTablespaceDir` in `reinit.c`), and a replay then creates its files anew, with only the pages
/// that have changed (`TablespaceCreateDbspace` in `tablespace.c`).
pub fn missing(resource: &Resource) -> Option<String> {
    let is_missing =
        |link: &Path| resource.version().is_some_and(|it| version_folder(link, Some(it)).is_none());
    let (_, location) = links(&resource.pgdata).into_iter().find(|(link, _)| is_missing(link))?;
    Some(format!("the tablespace in {} is missing, or cannot be read", location.display()))
}

/// Whether a tablespace may have more than temporary objects, whose files begin with a letter ("Database File Layout" in the manual).
pub fn has_tables(location: &Path) -> bool {
    // The levels are the version, the database and the relation.
    fn search(folder: &Path, depth: u32) -> io::Result<bool> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let counts = if depth == 0 {
                name.starts_with("PG_")
            } else {
                name.starts_with(|it: char| it.is_ascii_digit())
            };
            if counts && (depth == 2 || search(&entry.path(), depth + 1)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }
    search(location, 0).unwrap_or(true)
}

fn beside(location: &Path) -> PathBuf {
    let mut name = location.as_os_str().to_owned();
    name.push(format!(".{SUFFIX}"));
    name.into()
}

/// Returns the folder in which a tablespace's copy is made.
pub fn copy_folder(location: &Path) -> PathBuf {
    if is_mount_point(location) { location.join(COPY) } else { beside(location).join(COPY) }
}

/// Returns the tablespace of a [`copy_folder`].
fn location_of(target: &Path) -> Option<PathBuf> {
    let parent = target.parent().filter(|_| target.ends_with(COPY))?;
    Some(if parent.extension().is_some_and(|it| it == SUFFIX) {
        parent.with_extension("")
    } else {
        parent.into()
    })
}

/// Whether a link of a data folder that was set aside leads to its own tablespace, which nothing else uses.
pub fn is_kept(target: &Path) -> bool {
    let folder = target.parent().filter(|it| it.ends_with("kept")).and_then(Path::parent);
    folder.and_then(Path::extension).is_some_and(|it| it == SUFFIX)
}

fn relink(link: &Path, target: &Path) -> io::Result<()> {
    // In the data folder itself, a leftover is not taken for a tablespace.
    let new = link.with_file_name("../pg_tblspc.new");
    remove(&new).and_then(|()| std::os::unix::fs::symlink(target, &new))?;
    fs::rename(new, link)?;
    fs::File::open(link.with_file_name("."))?.sync_all()
}

/// Moves the old content of all tablespaces away, and has the old data's links follow. A repetition completes it.
pub fn set_aside(pgdata: &Path, copy: &Path) -> io::Result<()> {
    let version = read_text(&copy.join("PG_VERSION"))?.trim().parse().ok();
    let name = format!("before-{:X}", backup_checkpoint(copy).unwrap_or_default().lsn.0);
    let old: Vec<_> = links(pgdata).into_iter().filter(|(_, target)| !is_kept(target)).collect();
    let incoming = links(copy).into_iter().filter_map(|(_, target)| location_of(&target));
    for location in old.iter().map(|(_, target)| target.clone()).chain(incoming) {
        let kept = beside(&location).join("kept").join(&name);
        if let Some(folder) = version_folder(&location, version) {
            fs::create_dir_all(&kept).and_then(|()| relocate(&folder, &kept))?;
            [&location]
                .into_iter()
                .map(PathBuf::as_path)
                .chain(kept.ancestors().take(3))
                .try_for_each(|it| fs::File::open(it)?.sync_all())?;
        }
        old.iter().filter(|(_, target)| *target == location).try_for_each(|(link, _)| relink(link, &kept))?;
    }
    Ok(())
}

/// Moves the copies into their tablespaces. A repetition completes it.
pub fn move_in(copy: &Path) -> io::Result<()> {
    for (link, target) in links(copy) {
        let Some(location) = location_of(&target) else { continue };
        content(&target)?.iter().try_for_each(|folder| relocate(folder, &location))?;
        fs::File::open(&location)?.sync_all()?;
        relink(&link, &location).and_then(|()| remove(&target))?;
    }
    Ok(())
}
