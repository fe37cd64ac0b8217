// SPDX-License-Identifier: GPL-2.0-or-later
//! Opens files and folders whose paths lead through folders that other users can write, such as `/var/log/pacemaker`.
//!
//! A link in such a folder may have been placed to redirect the caller, so it is refused. Links in the folders of root
//! or of the caller are followed. Each component is opened relative to the last, so none can be exchanged in between.

use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, OFlag, openat, readlinkat};
use nix::sys::stat::{FileStat, Mode, SFlag, fstat, mkdirat};
use nix::sys::statfs::{PROC_SUPER_MAGIC, fstatfs};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::OwnedFd;
use std::path::Path;

/// The links that one path may contain, as in path_resolution(7).
const LINKS_MAX: usize = 40;

/// Opens a file for reading.
pub fn read(path: &Path) -> io::Result<File> {
    open(path, OFlag::O_RDONLY, 0)
}

/// Opens a file for appending. Creates it with `mode`, and its folders, if they are missing.
pub fn append(path: &Path, mode: u32) -> io::Result<File> {
    if let Some(parent) = path.parent() {
        open_below(parent, OFlag::O_PATH | OFlag::O_DIRECTORY, 0, Missing::Create)?;
    }
    open(path, OFlag::O_WRONLY | OFlag::O_APPEND | OFlag::O_CREAT, mode)
}

/// Creates a file with `mode`, or empties it.
pub fn create(path: &Path, mode: u32) -> io::Result<File> {
    // O_TRUNC would act before the file is checked.
    let file = open(path, OFlag::O_WRONLY | OFlag::O_CREAT, mode)?;
    file.set_len(0)?;
    Ok(file)
}

/// Replaces a file of the caller's own folder, atomically and durably. Only its owner can read the new one.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let new = path.with_file_name(format!(".{}.new", path.file_name().unwrap_or_default().display()));
    let mut file = create(&new, 0o600)?;
    file.write_all(content)?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    File::open(path.with_file_name("."))?.sync_all()
}

/// Opens a folder. Creates it and its parents if they are missing.
pub fn folder(path: &Path) -> io::Result<File> {
    open_below(path, OFlag::O_RDONLY | OFlag::O_DIRECTORY, 0, Missing::Create)
}

/// Whether an error of this module is the refusal of a link or a special file.
pub fn is_refusal(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Untrusted>())
}

#[derive(Debug)]
struct Untrusted {
    name: OsString,
    kind: &'static str,
}

impl std::fmt::Display for Untrusted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} is {} in a folder that other users can write; remove it", self.name, self.kind)
    }
}

impl std::error::Error for Untrusted {}

fn untrusted(name: &OsStr, kind: &'static str) -> io::Error {
    io::Error::other(Untrusted { name: name.to_owned(), kind })
}

/// The handling of a path component that does not exist.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Missing {
    Fail,
    /// Create it as a folder.
    Create,
}

fn open(path: &Path, flags: OFlag, mode: u32) -> io::Result<File> {
    open_below(path, flags, mode, Missing::Fail)
}

fn open_below(path: &Path, flags: OFlag, mode: u32, missing: Missing) -> io::Result<File> {
    let reversed = |path: &Path| path.iter().rev().map(OsStr::to_owned).collect::<Vec<_>>();
    let passing = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
    let mut at = openat(AT_FDCWD, if path.is_absolute() { "/" } else { "." }, passing, Mode::empty())?;
    let (mut names, mut links) = (reversed(path), 0);
    while let Some(name) = names.pop() {
        let name = name.as_os_str();
        let is_shared = is_shared(&fstat(&at)?);
        // The links in /proc lead to open files, which may have no path; see symlink(7) on magic links.
        let is_proc = fstatfs(&at).is_ok_and(|system| system.filesystem_type() == PROC_SUPER_MAGIC);
        if !is_proc && let Ok(target) = readlinkat(&at, name) {
            links += 1;
            if is_shared {
                return Err(untrusted(name, "a symbolic link"));
            } else if links > LINKS_MAX {
                return Err(Errno::ELOOP.into());
            }
            names.extend(reversed(Path::new(&target)));
            continue;
        }
        let mut flags = if names.is_empty() { flags | OFlag::O_CLOEXEC | OFlag::O_NOCTTY } else { passing };
        flags.set(OFlag::O_NOFOLLOW, !is_proc);
        // Opening a FIFO would wait for its other end.
        flags.set(OFlag::O_NONBLOCK, is_shared);
        let open = || openat(&at, name, flags, Mode::from_bits_truncate(mode));
        let next = match open() {
            Err(Errno::ENOENT) if missing == Missing::Create => {
                match mkdirat(&at, name, Mode::from_bits_truncate(0o777)) {
                    Ok(()) | Err(Errno::EEXIST) => open()?,
                    Err(error) => return Err(error.into()),
                }
            }
            // A socket, or a FIFO that nobody reads.
            Err(Errno::ENXIO | Errno::EISDIR) if is_shared => return Err(untrusted(name, "no regular file")),
            opened => opened?,
        };
        if is_shared && !flags.contains(OFlag::O_DIRECTORY) {
            check_plain(name, &next)?;
        }
        at = next;
    }
    Ok(File::from(at))
}

/// Whether a user other than root and ours can change a folder's entries. The group's bits also show the rights that an
/// access control list grants; see acl(5).
fn is_shared(folder: &FileStat) -> bool {
    folder.st_mode & 0o022 != 0 || ![0, nix::unistd::geteuid().as_raw()].contains(&folder.st_uid)
}

fn check_plain(name: &OsStr, file: &OwnedFd) -> io::Result<()> {
    let found = fstat(file)?;
    if SFlag::from_bits_truncate(found.st_mode) & SFlag::S_IFMT != SFlag::S_IFREG {
        Err(untrusted(name, "no regular file"))
    } else if found.st_nlink > 1 {
        Err(untrusted(name, "a hard link"))
    } else {
        Ok(())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;
    use std::fs::{self, Permissions};
    use std::io::Write;
    use std::os::unix::fs::{PermissionsExt, symlink};

    /// Returns a folder with `own/victim`, and `shared`, which its group can write.
    fn folders() -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (name, mode) in [("", 0o700), ("own", 0o755), ("shared", 0o770)] {
            fs::create_dir_all(root.path().join(name)).unwrap();
            fs::set_permissions(root.path().join(name), Permissions::from_mode(mode)).unwrap();
        }
        fs::write(root.path().join("own/victim"), "intact").unwrap();
        root
    }

    #[test]
    fn links_and_special_files_in_a_shared_folder_are_refused() {
        let root = folders();
        let at = |name: &str| root.path().join(name);
        symlink("../own/victim", at("shared/file")).unwrap();
        symlink("../own/new", at("shared/dangling")).unwrap();
        symlink("../own", at("shared/folder")).unwrap();
        symlink(at("shared/file"), at("own/indirect")).unwrap();
        fs::hard_link(at("own/victim"), at("shared/hard")).unwrap();
        nix::unistd::mkfifo(&at("shared/fifo"), Mode::S_IRWXU).unwrap();
        let names = "shared/file shared/dangling shared/folder/victim shared/folder/sub/new own/indirect shared/hard shared/fifo";
        for path in names.split(' ').map(at) {
            for opened in [read(&path), append(&path, 0o600), create(&path, 0o600)] {
                assert!(is_refusal(&opened.unwrap_err()), "{path:?}");
            }
        }
        assert!(is_refusal(&folder(&at("shared/folder")).unwrap_err()));
        assert_eq!(fs::read_to_string(at("own/victim")).unwrap(), "intact");
        assert_eq!(fs::read_dir(at("own")).unwrap().count(), 2);
    }

    #[test]
    fn own_links_are_followed_and_missing_folders_created() {
        let root = folders();
        let at = |name: &str| root.path().join(name);
        symlink("../shared", at("own/relative")).unwrap();
        symlink(at("own/relative"), at("own/absolute")).unwrap();
        for text in ["one", "two"] {
            append(&at("own/absolute/a/b/log"), 0o600).unwrap().write_all(text.as_bytes()).unwrap();
        }
        assert_eq!(io::read_to_string(read(&at("shared/a/b/log")).unwrap()).unwrap(), "onetwo");
        assert_eq!(create(&at("shared/a/b/log"), 0o600).unwrap().metadata().unwrap().len(), 0);
        symlink("loop", at("own/loop")).unwrap();
        assert_eq!(read(&at("own/loop")).unwrap_err().raw_os_error(), Some(Errno::ELOOP as i32));
        assert_eq!(read(&at("own/absent")).unwrap_err().kind(), io::ErrorKind::NotFound);
    }

    #[test]
    fn an_open_pipe_can_be_named() {
        let (reader, writer) = io::pipe().unwrap();
        let path = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&writer));
        append(Path::new(&path), 0o600).unwrap().write_all(b"line").unwrap();
        drop(writer);
        assert_eq!(io::read_to_string(reader).unwrap(), "line");
    }
}
