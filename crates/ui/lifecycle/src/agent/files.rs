// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and writes the files that the nodes share. A file appears whole, with its final owner and mode, or not at all.

use super::{Fault, programs};
use crate::decide::request::{BUNDLE_BYTES_MAX, FILE_BYTES_MAX, File, Stamp};
use crate::decide::sbd;
use corosync_conf::{Conf, FILE};
use nix::unistd::{Gid, Group, Uid, User};
use std::fs::{self, Permissions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::Path;
use tempfile::NamedTempFile;

pub const REMOTE_KEY: &str = "/etc/pacemaker/authkey";
pub const SECRETS: &str = "/var/lib/pacemaker/lrm/secrets";
/// pcs gives all nodes the same certificate for a quorum device (`_add_device_model_net` in its `lib/commands/quorum.py`).
pub const DEVICE_CERTIFICATES: &str = "/etc/corosync/qdevice/net/nssdb";
/// What a node needs besides Corosync's key. crmsh writes the drop-in for a long `SBD_DELAY_START`.
const SHARED: [&str; 9] = [
    REMOTE_KEY,
    SECRETS,
    DEVICE_CERTIFICATES,
    "/etc/corosync/uidgid.d",
    "/etc/default/pacemaker",
    "/etc/default/systole",
    "/etc/sysconfig/pacemaker",
    "/etc/sysconfig/systole",
    "/etc/systemd/system/sbd.service.d/sbd_delay_start.conf",
];
/// The secrets have a folder for each resource.
const DEPTH_MAX: usize = 3;

/// Returns `None` if there is no such file.
pub fn read(path: &str, limit: u64) -> Result<Option<Vec<u8>>, String> {
    let mut bytes = Vec::new();
    let opened = fs::metadata(path).and_then(|it| {
        if it.is_file() { fs::File::open(path) } else { Err(io::Error::other("it is no regular file")) }
    });
    match opened.and_then(|file| file.take(limit + 1).read_to_end(&mut bytes)) {
        Ok(length) if length as u64 > limit => Err(format!("{path} has more than {limit} bytes")),
        Ok(_) => Ok(Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(format!("cannot read {path}: {error}")),
    }
}

pub fn read_text(path: &str, limit: u64) -> Result<Option<String>, String> {
    Ok(read(path, limit)?.map(|bytes| model::encoding::lossy(&bytes)))
}

/// The path at which pcs and crmsh look on this distribution.
pub fn sbd_file() -> &'static str {
    let usual = sbd::FILES[usize::from(!Path::new("/etc/debian_version").exists())];
    sbd::FILES.into_iter().find(|path| Path::new(path).exists()).unwrap_or(usual)
}

fn describe(path: &Path) -> Result<File, String> {
    let text = path.to_str().ok_or_else(|| format!("{} is not named in UTF-8", path.display()))?;
    let about = fs::metadata(path).map_err(|error| format!("cannot read {text}: {error}"))?;
    let owner = User::from_uid(Uid::from_raw(about.uid())).ok().flatten().map(|user| user.name);
    let group = Group::from_gid(Gid::from_raw(about.gid())).ok().flatten().map(|group| group.name);
    Ok(File {
        path: text.to_owned(),
        mode: about.mode() & 0o7777,
        owner: owner.unwrap_or_else(|| about.uid().to_string()),
        group: group.unwrap_or_else(|| about.gid().to_string()),
        content: if about.is_dir() { None } else { Some(read(text, FILE_BYTES_MAX)?.unwrap_or_default()) },
    })
}

/// Returns the folders that lead to a path, and then the path itself.
pub fn with_folders(path: &Path) -> Result<Vec<File>, String> {
    Vec::from_iter(path.ancestors()).into_iter().rev().skip(1).map(describe).collect()
}

pub fn stamp(path: &str) -> Result<Option<Stamp>, String> {
    Path::new(path).exists().then(|| Ok(describe(Path::new(path))?.stamp())).transpose()
}

pub fn shared() -> Result<Vec<File>, String> {
    let conf = Conf::new(read_text(FILE, corosync_conf::FILE_BYTES_MAX)?.unwrap_or_default());
    let mut files = Vec::new();
    for path in SHARED.into_iter().chain([conf.key_file()]).map(Path::new).filter(|path| path.exists()) {
        files.extend(with_folders(path)?);
        add_contents(path, DEPTH_MAX, &mut files)?;
    }
    Ok(files)
}

fn add_contents(path: &Path, depth: usize, files: &mut Vec<File>) -> Result<(), String> {
    if files.iter().map(|it| it.path.len() + it.content.as_ref().map_or(0, Vec::len)).sum::<usize>()
        > BUNDLE_BYTES_MAX
    {
        return Err(format!(
            "the cluster's files, up to {}, have more than {BUNDLE_BYTES_MAX} bytes",
            path.display()
        ));
    }
    if depth > 0 && path.is_dir() {
        let unreadable = |error| format!("cannot read {}: {error}", path.display());
        for entry in fs::read_dir(path).map_err(unreadable)? {
            let path = entry.map_err(unreadable)?.path();
            files.push(describe(&path)?);
            add_contents(&path, depth - 1, files)?;
        }
    }
    Ok(())
}

pub fn write(file: &File) -> Result<(), String> {
    let path = Path::new(&file.path);
    let written = match &file.content {
        None if path.is_dir() => Ok(()),
        None => ids(file).and_then(|ids| {
            fs::DirBuilder::new().mode(0o700).create(path)?;
            set_access(&fs::File::open(path)?, ids, file.mode)
        }),
        Some(content) => beside(file, content).and_then(|copy| replace(copy, path)),
    };
    written.map_err(|error| format!("cannot write {}: {error}", file.path))
}

/// Writes corosync.conf, unless Corosync would refuse to start with it.
pub fn write_conf(text: &str) -> Result<(), Fault> {
    let has_key = Conf::new(text).value(&["totem"], "key").is_some();
    let new = File::of_root(FILE, "root", if has_key { 0o600 } else { 0o644 }, None);
    let file = if Path::new(FILE).is_file() { describe(Path::new(FILE))? } else { new };
    let unwritable = |error| format!("cannot write {FILE}: {error}");
    let trial = beside(&file, Conf::new(text).logging_to_stderr().text().as_bytes()).map_err(unwritable)?;
    programs::run(&["corosync", "-t", "-c", &trial.path().to_string_lossy()])?;
    let copy = beside(&file, text.as_bytes()).map_err(unwritable)?;
    Ok(replace(copy, Path::new(FILE)).map_err(unwritable)?)
}

fn beside(file: &File, content: &[u8]) -> io::Result<NamedTempFile> {
    let mut copy =
        tempfile::Builder::new().prefix(".systole-").tempfile_in(folder_of(Path::new(&file.path)))?;
    copy.write_all(content)?;
    set_access(copy.as_file(), ids(file)?, file.mode)?;
    copy.as_file().sync_all().map(|()| copy)
}

fn replace(copy: NamedTempFile, path: &Path) -> io::Result<()> {
    if fs::symlink_metadata(path).is_ok_and(|it| !it.is_file()) {
        return Err(io::Error::other("it is a link, or no regular file"));
    }
    copy.persist(path)?;
    fs::File::open(folder_of(path))?.sync_all()
}

fn folder_of(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

/// A change of the owner clears the set-user-ID bit, so the mode follows it.
fn set_access(file: &fs::File, (user, group): (u32, u32), mode: u32) -> io::Result<()> {
    std::os::unix::fs::fchown(file, Some(user), Some(group))?;
    file.set_permissions(Permissions::from_mode(mode))
}

fn ids(file: &File) -> io::Result<(u32, u32)> {
    let user =
        User::from_name(&file.owner).ok().flatten().map(|it| it.uid.as_raw()).or(file.owner.parse().ok());
    let group =
        Group::from_name(&file.group).ok().flatten().map(|it| it.gid.as_raw()).or(file.group.parse().ok());
    user.zip(group)
        .ok_or_else(|| io::Error::other(format!("its owner {}:{} is unknown here", file.owner, file.group)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_and_its_missing_folder_keep_their_modes() {
        let root = tempfile::tempdir().unwrap();
        let (folder, path) = (root.path().join("a b"), root.path().join("a b/key"));
        fs::DirBuilder::new().mode(0o710).create(&folder).unwrap();
        fs::write(&path, [0, 255]).unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        let bundle = with_folders(&path).unwrap();
        fs::remove_dir_all(&folder).unwrap();
        assert_eq!(stamp(path.to_str().unwrap()), Ok(None));
        for _ in 0..2 {
            bundle.iter().try_for_each(write).unwrap();
            assert_eq!(
                (with_folders(&path).unwrap(), folder.read_dir().unwrap().count()),
                (bundle.clone(), 1)
            );
        }
    }

    #[test]
    fn a_link_is_not_written_through_and_a_large_file_is_not_read() {
        let root = tempfile::tempdir().unwrap();
        let (path, link) = (root.path().join("file"), root.path().join("link"));
        fs::write(&path, "old").unwrap();
        std::os::unix::fs::symlink(&path, &link).unwrap();
        let file = File { content: Some(b"new".to_vec()), ..describe(&link).unwrap() };
        assert!(write(&file).is_err_and(|text| text.contains("is a link")));
        assert_eq!(read(path.to_str().unwrap(), 3), Ok(Some(b"old".to_vec())));
        assert!(read(path.to_str().unwrap(), 2).is_err());
    }
}
