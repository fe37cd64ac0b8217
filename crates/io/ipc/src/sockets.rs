// SPDX-License-Identifier: GPL-2.0-or-later
//! Where servers are found: by abstract names, or by files.
//!
//! Abstract names belong to a network, files to a tree of files. Containers that have their host's network but their own files
//! need files, or they would meet the host's daemons; libqb has a switch for that (`use_filesystem_sockets()` in its
//! `lib/ipc_socket.c`), and whoever talks to its programs has to look at the same one. Only the sockets at which servers are
//! called upon move: those of a connection have names that start with a slash, which are abstract in any case.

use crate::address::{NAME_BYTES, padded};
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Sockets are files if this is there, whatever is in it.
const SWITCH: &str = "/etc/libqb/force-filesystem-sockets";
/// And then they are in one of these: libqb's `SOCKETDIR`, which is the first unless it was built otherwise, as Debian has done it.
/// There is no asking it, so we listen and look in both. Only root may make files in the first.
const FOLDERS: [&str; 2] = ["/var/run", "/tmp"];

/// Where servers are found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Sockets {
    /// Where C's programs on this machine have them; but abstract if there is a prefix, since only we know such names.
    #[default]
    AsLibqb,
    /// By abstract names.
    Abstract,
    /// By files in these folders.
    Files(Vec<PathBuf>),
}

impl Sockets {
    /// The folders of files; none if names are abstract.
    pub(crate) fn folders(&self, prefix: &str) -> &[PathBuf] {
        // Looked up once, as libqb does: who has begun to listen one way is looked for that way.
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
    // As libqb asks: a switch that cannot be looked at is none.
    let is_set = switch.metadata().is_ok();
    folders.iter().filter(|_| is_set).map(PathBuf::from).collect()
}

/// What a stream may connect to for a server's name, best first; `None` if that is too long.
pub(crate) fn called(name: &str, folders: &[PathBuf]) -> Option<Vec<OsString>> {
    if folders.is_empty() {
        return padded(name).map(|name| vec![OsString::from_vec([&[0], name.as_slice()].concat())]);
    }
    folders.iter().map(|folder| file(name, folder).map(PathBuf::into_os_string)).collect()
}

/// The file of a server's name; `None` if its path is too long.
pub(crate) fn file(name: &str, folder: &Path) -> Option<PathBuf> {
    // Not joined: a name that starts with a slash would leave the folder.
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
        // A link into nowhere is none.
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
