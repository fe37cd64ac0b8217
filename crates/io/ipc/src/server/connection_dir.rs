// SPDX-License-Identifier: GPL-2.0-or-later
//! The per-connection directory with the control file that libqb clients map, and the connection's socket names.
//!
//! Socket names need only start with a slash, not lie in the directory, so the length of its path does not matter.

use crate::address::NAME_BYTES;
use crate::trust::{Peer, Trust};
use nix::unistd::{Gid, chown, geteuid, mkdtemp};
use std::fs::{self, DirBuilder, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Three pairs of 32-bit integers: the message count and flow control flag for requests, responses and events.
const CONTROL_BYTES: [u8; 24] = [0; 24];

/// Creates the parent of the connection directories, and removes those left by this user's dead servers.
pub fn prepare(directory: &Path) -> io::Result<()> {
    if !directory.is_dir() {
        DirBuilder::new().recursive(true).mode(0o755).create(directory)?;
    }
    for entry in fs::read_dir(directory)?.flatten() {
        let is_ours = entry.metadata().is_ok_and(|data| data.is_dir() && data.uid() == geteuid().as_raw());
        if is_ours && entry.file_name().to_str().and_then(server_of).is_some_and(is_dead) {
            clear(&entry.path());
        }
    }
    Ok(())
}

/// Extracts the server's PID from a directory name.
fn server_of(name: &str) -> Option<i32> {
    name.strip_prefix("qb-")?.split('-').next()?.parse().ok()
}

/// Whether a process does not exist or is a zombie.
fn is_dead(pid: i32) -> bool {
    match fs::read_to_string(format!("/proc/{pid}/stat")) {
        // The name, in parentheses, may contain any character.
        Ok(stat) => stat.rsplit(") ").next().is_some_and(|rest| rest.starts_with(['Z', 'X'])),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

/// Removes a directory that contains only a control file.
fn clear(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with("qb-control-") {
            let _ = fs::remove_file(entry.path());
        }
    }
    let _ = fs::remove_dir(folder);
}

/// The directory of one connection, removed on drop.
#[derive(Debug)]
pub struct ConnectionDir {
    directory: PathBuf,
    /// The path of the control file.
    pub control: PathBuf,
    /// The prefix of the datagram socket names.
    pub base: String,
}

impl ConnectionDir {
    /// Creates the directory and control file, accessible to the client but not to untrusted users.
    pub fn make(below: &Path, name: &str, client: Peer, trust: Trust) -> io::Result<ConnectionDir> {
        let template = below.join(format!("qb-{}-{}-XXXXXX", std::process::id(), client.pid));
        let directory = mkdtemp(&template)?;
        let base = base_name(&directory, name);
        let control = directory.join(format!("qb-control-{name}"));
        // From here on, dropping it cleans up.
        let connection_dir = ConnectionDir { directory, control, base };
        if connection_dir.base.len() + "-event-tx".len() > NAME_BYTES {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "the name is too long for its sockets"));
        }
        // The directory is opened to its group last. From then on, its members can replace the file with a link.
        let mut control =
            OpenOptions::new().write(true).create_new(true).mode(0o660).open(&connection_dir.control)?;
        control.set_permissions(Permissions::from_mode(0o660))?;
        control.write_all(&CONTROL_BYTES)?;
        // Root and the server's user have access anyway. Group members cannot be served unless the chown succeeds.
        if let Some(gid) = trust.cluster_gid().filter(|_| client.uid != 0 && client.uid != trust.own_uid()) {
            for path in [&connection_dir.control, &connection_dir.directory] {
                chown(path, None, Some(Gid::from_raw(gid)))?;
            }
        }
        fs::set_permissions(&connection_dir.directory, Permissions::from_mode(0o770))?;
        Ok(connection_dir)
    }
}

/// Returns `/qb-SERVER-CLIENT-RANDOM/qb-NAME`, regardless of the parent directory.
fn base_name(directory: &Path, name: &str) -> String {
    let own = directory.file_name().unwrap_or_default().to_string_lossy();
    format!("/{own}/qb-{name}")
}

impl Drop for ConnectionDir {
    fn drop(&mut self) {
        // libqb clients also remove both, and may be first.
        let _ = fs::remove_file(&self.control);
        let _ = fs::remove_dir(&self.directory);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_dead_servers_left_is_cleared_away() {
        let folder = tempfile::tempdir().unwrap();
        let make = |name: &str, file: &str| {
            fs::create_dir(folder.path().join(name)).unwrap();
            fs::write(folder.path().join(name).join(file), "").unwrap();
        };
        // No process has the largest number.
        make("qb-2147483647-5-abcdef", "qb-control-cib_rw");
        make("qb-2147483647-5-ghijkl", "qb-request-cib_rw-data");
        make(&format!("qb-{}-5-abcdef", std::process::id()), "qb-control-cib_rw");
        make("something", "qb-control-cib_rw");
        // A zombie, until it is waited for.
        let mut ended = std::process::Command::new("true").spawn().unwrap();
        while !is_dead(ended.id() as i32) {
            std::thread::yield_now();
        }
        make(&format!("qb-{}-5-abcdef", ended.id()), "qb-control-cib_rw");
        prepare(folder.path()).unwrap();
        ended.wait().unwrap();
        let mut left: Vec<String> = fs::read_dir(folder.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        left.sort();
        let own = format!("qb-{}-5-abcdef", std::process::id());
        let mut wanted = ["qb-2147483647-5-ghijkl".to_owned(), own, "something".to_owned()];
        wanted.sort();
        assert_eq!(left, wanted);
        assert!(folder.path().join("something/qb-control-cib_rw").exists());
    }
}
