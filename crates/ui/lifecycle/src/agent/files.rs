// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and writes the files that the nodes share. A file appears whole, with its final owner, mode and attributes, or not at all.

use super::{Fault, attributes, programs};
use crate::decide::request::{BUNDLE_BYTES_MAX, FILE_BYTES_MAX, File, Stamp};
use crate::decide::sbd;
use corosync_conf::{Conf, FILE};
use nix::unistd::{Gid, Group, Uid, User};
use std::fs::{self, Permissions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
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
/// The limits of a folder that is copied. Its files are in memory once for each node.
const TREE_ENTRIES_MAX: usize = 2000;
const TREE_BYTES_MAX: usize = 32 << 20;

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

pub fn random(length: usize) -> Result<Vec<u8>, String> {
    let mut bytes = vec![0; length];
    let read = fs::File::open("/dev/urandom").and_then(|mut source| source.read_exact(&mut bytes));
    read.map(|()| bytes).map_err(|error| format!("cannot make a key: {error}"))
}

/// Returns an empty one if the file is missing.
pub fn conf() -> Result<Conf, String> {
    Ok(Conf::new(read_text(FILE, corosync_conf::FILE_BYTES_MAX)?.unwrap_or_default()))
}

/// The path at which pcs and crmsh look on this distribution.
pub fn sbd_file() -> &'static str {
    let usual = sbd::FILES[usize::from(!Path::new("/etc/debian_version").exists())];
    sbd::FILES.into_iter().find(|path| Path::new(path).exists()).unwrap_or(usual)
}

pub(super) fn describe(path: &Path) -> Result<File, String> {
    let text = path.to_str().ok_or_else(|| format!("{} is not named in UTF-8", path.display()))?;
    let unreadable = |error| format!("cannot read {text}: {error}");
    let about = fs::metadata(path).map_err(unreadable)?;
    Ok(File {
        path: text.to_owned(),
        mode: about.mode() & 0o7777,
        owner: user_name(about.uid()),
        group: group_name(about.gid()),
        link: None,
        attributes: attributes::read(path).map_err(unreadable)?,
        content: if about.is_dir() { None } else { Some(read(text, FILE_BYTES_MAX)?.unwrap_or_default()) },
    })
}

/// Returns the folders that lead to a path, and then the path itself.
pub fn with_folders(path: &Path) -> Result<Vec<File>, String> {
    Vec::from_iter(path.ancestors()).into_iter().rev().skip(1).map(describe).collect()
}

/// Returns `None` unless the path is a symbolic link.
fn describe_link(path: &Path) -> Result<Option<File>, String> {
    let Some(about) = fs::symlink_metadata(path).ok().filter(fs::Metadata::is_symlink) else {
        return Ok(None);
    };
    let target = fs::read_link(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let (path, target) = path
        .to_str()
        .zip(target.to_str())
        .ok_or_else(|| format!("{} or its target is not named in UTF-8", path.display()))?;
    let link = File::of_root(path, &group_name(about.gid()), 0o777, None);
    Ok(Some(File { owner: user_name(about.uid()), link: Some(target.to_owned()), ..link }))
}

/// Returns a file, or a folder and all that it holds. Each comes after the folders that lead to it. Only `path` itself is followed
/// if it is a link.
pub fn tree(path: &Path) -> Result<Vec<Vec<File>>, String> {
    let (mut bundles, mut bytes) = (vec![with_folders(path)?], 0);
    let mut next = 0;
    while let Some(bundle) = bundles.get(next).cloned() {
        next += 1;
        let Some(folder) = bundle.last().filter(|last| last.is_folder()) else { continue };
        for entry in entries(Path::new(&folder.path))? {
            let file = describe_link(&entry)?.map_or_else(|| describe(&entry), Ok)?;
            bytes += file.content.as_ref().map_or(0, Vec::len);
            bundles.push([bundle.clone(), vec![file]].concat());
            if bundles.len() > TREE_ENTRIES_MAX || bytes > TREE_BYTES_MAX {
                return Err(format!(
                    "{} holds more than {TREE_ENTRIES_MAX} files or {} MiB: use rsync for data",
                    path.display(),
                    TREE_BYTES_MAX >> 20
                ));
            }
        }
    }
    Ok(bundles)
}

fn entries(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let listed = fs::read_dir(folder).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> =
        listed.map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
    paths.sort();
    Ok(paths)
}

pub fn stamp(path: &str) -> Result<Option<Stamp>, String> {
    let (path, link) = (Path::new(path), describe_link(Path::new(path))?);
    let file = match link {
        // Its target may be missing, or be no file to read.
        Some(link) => {
            describe(path).map_or_else(|_| link.clone(), |file| File { link: link.link.clone(), ..file })
        }
        None if path.exists() => describe(path)?,
        None => return Ok(None),
    };
    Ok(Some(file.stamp()))
}

pub fn shared() -> Result<Vec<File>, String> {
    let conf = conf()?;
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
        for path in entries(path)? {
            files.push(describe(&path)?);
            add_contents(&path, depth - 1, files)?;
        }
    }
    Ok(())
}

pub fn write(file: &File) -> Result<(), String> {
    let path = Path::new(&file.path);
    let written = match (&file.content, &file.link) {
        (Some(content), _) => beside(file, content).and_then(|copy| replace(copy, path)),
        (None, Some(target)) => create_link(file, target),
        (None, None) if path.is_dir() => Ok(()),
        (None, None) => create_folder(file),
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

fn create_folder(folder: &File) -> io::Result<()> {
    fs::DirBuilder::new().mode(0o700).create(&folder.path)?;
    // The next run would leave an unfinished folder as it is.
    let finished = fs::File::open(&folder.path).and_then(|new| set_access(&new, folder));
    finished.or_else(|error| fs::remove_dir(&folder.path).and(Err(error)))
}

/// Takes the place of a file or another link, but not of a folder.
fn create_link(link: &File, target: &str) -> io::Result<()> {
    let ((user, group), folder) = (owner_ids(link)?, folder_of(Path::new(&link.path)));
    let new = tempfile::Builder::new().prefix(".systole-").make_in(folder, |path| symlink(target, path))?;
    std::os::unix::fs::lchown(new.path(), Some(user), Some(group))?;
    new.persist(&link.path).map_err(|error| error.error)?;
    fs::File::open(folder)?.sync_all()
}

fn beside(file: &File, content: &[u8]) -> io::Result<NamedTempFile> {
    let mut copy =
        tempfile::Builder::new().prefix(".systole-").tempfile_in(folder_of(Path::new(&file.path)))?;
    copy.write_all(content)?;
    set_access(copy.as_file(), file)?;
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

/// A change of the owner clears the set-user-ID bit and the capabilities, so it comes first. The mode comes last: without the ACL, it
/// would give that one's mask to the group.
fn set_access(new: &fs::File, file: &File) -> io::Result<()> {
    let (user, group) = owner_ids(file)?;
    std::os::unix::fs::fchown(new, Some(user), Some(group))?;
    attributes::write(new, &file.attributes)?;
    new.set_permissions(Permissions::from_mode(file.mode))
}

fn owner_ids(file: &File) -> io::Result<(u32, u32)> {
    let ids = user_id(&file.owner).zip(group_id(&file.group));
    ids.ok_or_else(|| io::Error::other(format!("its owner {}:{} is unknown here", file.owner, file.group)))
}

/// Returns the number if it has no name, as does [`group_name`].
pub(super) fn user_name(id: u32) -> String {
    User::from_uid(Uid::from_raw(id)).ok().flatten().map_or_else(|| id.to_string(), |user| user.name)
}

pub(super) fn group_name(id: u32) -> String {
    Group::from_gid(Gid::from_raw(id)).ok().flatten().map_or_else(|| id.to_string(), |group| group.name)
}

pub(super) fn user_id(name: &str) -> Option<u32> {
    User::from_name(name).ok().flatten().map(|it| it.uid.as_raw()).or(name.parse().ok())
}

pub(super) fn group_id(name: &str) -> Option<u32> {
    Group::from_name(name).ok().flatten().map(|it| it.gid.as_raw()).or(name.parse().ok())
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
    fn a_folder_keeps_its_files_links_and_empty_folders() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("nginx");
        ["enabled", "empty"].iter().for_each(|name| fs::create_dir_all(folder.join(name)).unwrap());
        fs::write(folder.join("site"), "listen").unwrap();
        for (name, target) in [("site", "../site"), ("loop", ".."), ("dangling", "/no/such")] {
            symlink(target, folder.join("enabled").join(name)).unwrap();
        }
        let bundles = tree(&folder).unwrap();
        assert_eq!(bundles.len(), 7);
        fs::remove_dir_all(&folder).unwrap();
        for _ in 0..2 {
            bundles.iter().flatten().try_for_each(write).unwrap();
            assert_eq!(tree(&folder).unwrap(), bundles);
        }
        for file in bundles.iter().filter_map(|bundle| bundle.last()) {
            assert!(stamp(&file.path).unwrap().unwrap().is_of(file), "{file:?}");
        }
        (0..TREE_ENTRIES_MAX).for_each(|number| fs::write(folder.join(number.to_string()), "").unwrap());
        assert!(tree(&folder).is_err_and(|text| text.contains("more than 2000 files")));
    }

    const ACCESS: &str = "system.posix_acl_access";
    const DEFAULT: &str = "system.posix_acl_default";

    /// As after `setfacl -m u:USER:r` on a file with mode 700.
    fn list_for(user: u32) -> Vec<u8> {
        let entries =
            [(1_u16, 7_u16, u32::MAX), (2, 4, user), (4, 0, u32::MAX), (16, 4, u32::MAX), (32, 0, u32::MAX)];
        let bytes = entries.map(|(tag, rights, id)| {
            [&tag.to_le_bytes()[..], &rights.to_le_bytes(), &id.to_le_bytes()].concat()
        });
        [2_u32.to_le_bytes().to_vec(), bytes.concat()].concat()
    }

    fn set(path: &Path, name: &str, value: &[u8]) {
        rustix::fs::setxattr(path, name, value, rustix::fs::XattrFlags::empty()).unwrap();
    }

    fn get(path: &Path, name: &str) -> Option<Vec<u8>> {
        let mut value = [0; 256];
        rustix::fs::getxattr(path, name, &mut value[..]).ok().map(|length| value[..length].to_vec())
    }

    #[test]
    fn a_file_and_its_missing_folder_keep_their_acls() {
        let root = tempfile::tempdir().unwrap();
        let (folder, path) = (root.path().join("keys"), root.path().join("keys/key"));
        fs::create_dir(&folder).unwrap();
        fs::write(&path, "secret").unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o740)).unwrap();
        let plain = stamp(path.to_str().unwrap());
        let lists = [(&path, ACCESS, 0), (&folder, ACCESS, 54_321), (&folder, DEFAULT, 54_322)];
        lists.iter().for_each(|(path, name, user)| set(path, name, &list_for(*user)));
        assert_ne!(stamp(path.to_str().unwrap()), plain);
        let bundle = with_folders(&path).unwrap();
        fs::remove_dir_all(&folder).unwrap();
        bundle.iter().try_for_each(write).unwrap();
        lists.iter().for_each(|(path, name, user)| assert_eq!(get(path, name), Some(list_for(*user))));
    }

    #[test]
    fn an_acl_travels_by_name_and_nothing_is_written_without_it() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("keys");
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("key"), "secret").unwrap();
        for path in [folder.join("key"), folder] {
            set(&path, ACCESS, &list_for(0));
            let mut file = describe(&path).unwrap();
            let name = file.attributes.lists.get_mut(ACCESS).unwrap()[1].name.replace("no-such-user".into());
            assert_eq!(name, Some(user_name(0)));
            fs::remove_file(&path).or_else(|_| fs::remove_dir(&path)).unwrap();
            assert!(write(&file).is_err_and(|text| text.contains("no-such-user, which is unknown here")));
            assert_eq!(folder_of(&path).read_dir().unwrap().count(), 0);
        }
    }

    #[test]
    fn other_attributes_are_kept() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("key");
        fs::write(&path, "secret").unwrap();
        // tmpfs has such attributes only since Linux 6.6.
        let is_set =
            rustix::fs::setxattr(&path, "user.origin", b"ca", rustix::fs::XattrFlags::empty()).is_ok();
        write(&describe(&path).unwrap()).unwrap();
        assert_eq!(get(&path, "user.origin"), is_set.then(|| b"ca".to_vec()));
    }

    #[test]
    fn a_copy_inherits_no_acl_from_its_folder() {
        let root = tempfile::tempdir().unwrap();
        let (folder, path) = (root.path().join("keys"), root.path().join("keys/key"));
        fs::create_dir(&folder).unwrap();
        fs::write(&path, "secret").unwrap();
        let bundle = with_folders(&path).unwrap();
        fs::remove_dir_all(&folder).unwrap();
        set(root.path(), DEFAULT, &list_for(54_321));
        bundle.iter().try_for_each(write).unwrap();
        assert_eq!([get(&path, ACCESS), get(&folder, ACCESS), get(&folder, DEFAULT)], [None, None, None]);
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
