// SPDX-License-Identifier: GPL-2.0-or-later
//! A server's listening sockets. A socket file replaces a stale one, and is removed when the server stops.

use crate::address::address;
use crate::sockets::file;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, UnixAddr, connect, socket};
use std::fs::{self, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

/// A socket file. Removed on drop, unless another server has replaced it.
#[derive(Debug)]
pub struct SocketFile {
    path: PathBuf,
    /// The device and inode numbers.
    identity: (u64, u64),
}

/// Listens on a socket file in each writable directory, or on an abstract socket if `folders` is empty.
pub fn open(name: &str, folders: &[PathBuf]) -> io::Result<Vec<(UnixListener, Option<SocketFile>)>> {
    if folders.is_empty() {
        return Ok(vec![(UnixListener::bind_addr(&address(name)?)?, None)]);
    }
    let mut opened = Vec::new();
    let mut refusal = None;
    for folder in folders {
        match open_file(name, folder) {
            Ok((listener, socket_file)) => opened.push((listener, Some(socket_file))),
            // Non-root daemons cannot write to every directory; clients search all of them.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => refusal = Some(error),
            Err(error) => return Err(error),
        }
    }
    match refusal {
        Some(error) if opened.is_empty() => Err(error),
        _ => Ok(opened),
    }
}

fn open_file(name: &str, folder: &Path) -> io::Result<(UnixListener, SocketFile)> {
    let path = file(name, folder).ok_or(io::ErrorKind::InvalidInput)?;
    remove_stale(&path)?;
    let listener = UnixListener::bind(&path)?;
    let identity = identity(&path)?;
    let socket_file = SocketFile { path, identity };
    // Any user may connect; the handshake checks credentials.
    fs::set_permissions(&socket_file.path, Permissions::from_mode(0o777))?;
    Ok((listener, socket_file))
}

/// Removes a stale socket file. libqb also removes a live one, which lets a second daemon take over the name; this
/// fails instead, as with abstract sockets.
fn remove_stale(path: &Path) -> io::Result<()> {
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

/// Whether a server is listening. Does not block on a full backlog.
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

impl Drop for SocketFile {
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
        let (listener, socket_file) = open_file("cib_rw", place.path()).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o777);
        let again = open("cib_rw", &[place.path().to_owned()]).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AddrInUse);
        // A killed server leaves its file.
        drop(listener);
        std::mem::forget(socket_file);
        assert!(path.exists());
        let (_listener, socket_file) = open_file("cib_rw", place.path()).unwrap();
        drop(socket_file);
        assert!(!path.exists());
    }

    #[test]
    fn the_file_of_another_server_or_of_no_server_is_left_alone() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("cib_rw");
        let (_first, socket_file) = open_file("cib_rw", place.path()).unwrap();
        // As libqb does when it is started a second time.
        fs::rename(&path, place.path().join("old")).unwrap();
        let second = UnixListener::bind(&path).unwrap();
        drop(socket_file);
        assert!(path.exists());
        drop(second);
        fs::remove_file(&path).unwrap();
        fs::write(&path, "a file").unwrap();
        let refused = open_file("cib_rw", place.path()).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"a file");
    }
}
