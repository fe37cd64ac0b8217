// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses between abstract sockets and socket files for listening sockets.
//!
//! Abstract names are scoped to a network namespace, so a container that shares the host's network needs files to
//! avoid the host's daemons. libqb has a switch for this (`use_filesystem_sockets()` in its `lib/ipc_socket.c`),
//! which its peers must follow. Per-connection sockets have names that start with a slash, and are always abstract.

use crate::address::{NAME_BYTES, padded};
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Socket files are used if this file exists, whatever it contains.
const SWITCH: &str = "/etc/libqb/force-filesystem-sockets";
/// The candidates for libqb's `SOCKETDIR`: the upstream default, which only root can write to, and Debian's. It
/// cannot be queried, so both are used.
const FOLDERS: [&str; 2] = ["/var/run", "/tmp"];

/// The kind and location of listening sockets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Sockets {
    /// Follow the host's libqb setting. Prefixed names, which only Systole uses, are always abstract.
    #[default]
    AsLibqb,
    /// Abstract sockets.
    Abstract,
    /// Socket files in these directories.
    Files(Vec<PathBuf>),
}

impl Sockets {
    /// The socket directories; empty for abstract sockets.
    pub(crate) fn folders(&self, prefix: &str) -> &[PathBuf] {
        // Read once, as in libqb, so that a process never switches between the two kinds.
        static OF_LIBQB: OnceLock<Vec<PathBuf>> = OnceLock::new();
        match self {
            Sockets::AsLibqb if prefix.is_empty() => {
                OF_LIBQB.get_or_init(|| chosen(Path::new(SWITCH), &FOLDERS))
            }
            Sockets::AsLibqb | Sockets::Abstract => &[],
            Sockets::Files(folders) => folders,
        }
    }
}

fn chosen(switch: &Path, folders: &[&str]) -> Vec<PathBuf> {
    // As in libqb, the switch is off if `stat` fails.
    let is_set = switch.metadata().is_ok();
    folders.iter().filter(|_| is_set).map(PathBuf::from).collect()
}

/// The addresses to try for a server, in order; `None` if the name is too long.
pub(crate) fn called(name: &str, folders: &[PathBuf]) -> Option<Vec<OsString>> {
    if folders.is_empty() {
        return padded(name).map(|name| vec![OsString::from_vec([&[0], name.as_slice()].concat())]);
    }
    folders.iter().map(|folder| file(name, folder).map(PathBuf::into_os_string)).collect()
}

/// The socket path for a name; `None` if it is too long.
pub(crate) fn file(name: &str, folder: &Path) -> Option<PathBuf> {
    // `Path::join` would let a name that starts with a slash escape the directory.
    let mut path = folder.as_os_str().to_owned();
    path.push("/");
    path.push(name);
    (path.as_bytes().len() <= NAME_BYTES).then(|| PathBuf::from(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_makes_files_of_sockets() {
        let place = tempfile::tempdir().unwrap();
        let switch = place.path().join("switch");
        assert!(chosen(&switch, &["/run"]).is_empty());
        std::fs::write(&switch, "").unwrap();
        assert_eq!(chosen(&switch, &["/run", "/tmp"]), [PathBuf::from("/run"), "/tmp".into()]);
        // A dangling symlink does not count.
        std::fs::remove_file(&switch).unwrap();
        std::os::unix::fs::symlink("nowhere", &switch).unwrap();
        assert!(chosen(&switch, &["/run"]).is_empty());
    }

    #[test]
    fn names_are_as_long_as_libqb_has_them() {
        let abstract_name = called("cib_rw", &[]).unwrap().remove(0).into_vec();
        assert_eq!((abstract_name.len(), abstract_name.starts_with(b"\0cib_rw\0")), (108, true));
        let folders = ["/var/run", "/tmp"].map(PathBuf::from);
        assert_eq!(called("cib_rw", &folders).unwrap(), ["/var/run/cib_rw", "/tmp/cib_rw"]);
        // Nine bytes for the folder; the last of 108 is a NUL.
        assert!(called(&"x".repeat(98), &folders).is_some());
        assert_eq!(called(&"x".repeat(99), &folders), None);
        assert_eq!(called(&"x".repeat(108), &[]), None);
    }

    #[test]
    fn names_that_only_we_know_stay_abstract() {
        assert!(Sockets::AsLibqb.folders("test-").is_empty());
        assert!(Sockets::Abstract.folders("").is_empty());
        assert_eq!(Sockets::Files(vec!["/run".into()]).folders("test-"), [PathBuf::from("/run")]);
    }
}
