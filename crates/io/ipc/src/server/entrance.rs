// SPDX-License-Identifier: GPL-2.0-or-later
//! The socket at which a server is called upon. If it is a file, one that nobody listens on any more makes room for it, and it
//! is gone when its server is.

use crate::address::address;
use crate::sockets::file;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, UnixAddr, connect, socket};
use std::fs::{self, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

/// The file of a socket. Removed when dropped, unless another server has taken its place.
#[derive(Debug)]
pub struct Entrance {
    path: PathBuf,
    /// Its device and number.
    identity: (u64, u64),
}

/// Listens on a name: on an abstract one, or by a file in each folder where that is allowed.
pub fn open(name: &str, folders: &[PathBuf]) -> io::Result<Vec<(UnixListener, Option<Entrance>)>> {
    if folders.is_empty() {
        return Ok(vec![(UnixListener::bind_addr(&address(name)?)?, None)]);
    }
    let mut opened = Vec::new();
    let mut refusal = None;
    for folder in folders {
        match open_file(name, folder) {
            Ok((listener, entrance)) => opened.push((listener, Some(entrance))),
            // Daemons that are not root's may not write everywhere; clients look in all folders.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => refusal = Some(error),
            Err(error) => return Err(error),
        }
    }
    match refusal {
        Some(error) if opened.is_empty() => Err(error),
        _ => Ok(opened),
    }
}

fn open_file(name: &str, folder: &Path) -> io::Result<(UnixListener, Entrance)> {
    let path = file(name, folder).ok_or(io::ErrorKind::InvalidInput)?;
    make_room(&path)?;
    let listener = UnixListener::bind(&path)?;
    let identity = identity(&path)?;
    let entrance = Entrance { path, identity };
    // Everybody may call; who is let in is decided by who it is.
    fs::set_permissions(&entrance.path, Permissions::from_mode(0o777))?;
    Ok((listener, entrance))
}

/// Removes a socket that nobody listens on. (Libqb removes any, so that a daemon that is started twice takes the clients of the
/// first one; with abstract names it cannot do so, and here neither can we.)
fn make_room(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
        Ok(about) if !about.file_type().is_socket() => return Err(io::ErrorKind::AlreadyExists.into()),
        Ok(_) => {}
    }
    if is_served(path)? {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Whether somebody listens. Does not wait for one who is too busy to answer.
fn is_served(path: &Path) -> io::Result<bool> {
    let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
    let caller = socket(AddressFamily::Unix, SockType::Stream, flags, None)?;
    match connect(caller.as_raw_fd(), &UnixAddr::new(path)?) {
        Err(nix::Error::ECONNREFUSED | nix::Error::ENOENT) => Ok(false),
        Ok(()) | Err(nix::Error::EAGAIN) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

fn identity(path: &Path) -> io::Result<(u64, u64)> {
    let about = fs::symlink_metadata(path)?;
    Ok((about.dev(), about.ino()))
}

impl Drop for Entrance {
    fn drop(&mut self) {
        if identity(&self.path).is_ok_and(|found| found == self.identity) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_there_as_long_as_its_server_and_a_left_one_is_replaced() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("cib_rw");
        let (listener, entrance) = open_file("cib_rw", place.path()).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o777);
        let again = open("cib_rw", &[place.path().to_owned()]).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AddrInUse);
        // Killed, it leaves its file.
        drop(listener);
        std::mem::forget(entrance);
        assert!(path.exists());
        let (_listener, entrance) = open_file("cib_rw", place.path()).unwrap();
        drop(entrance);
        assert!(!path.exists());
    }

    #[test]
    fn the_file_of_another_server_or_of_no_server_is_left_alone() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("cib_rw");
        let (_first, entrance) = open_file("cib_rw", place.path()).unwrap();
        // As libqb does when it is started a second time.
        fs::rename(&path, place.path().join("old")).unwrap();
        let second = UnixListener::bind(&path).unwrap();
        drop(entrance);
        assert!(path.exists());
        drop(second);
        fs::remove_file(&path).unwrap();
        fs::write(&path, "a file").unwrap();
        let refused = open_file("cib_rw", place.path()).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"a file");
    }
}
