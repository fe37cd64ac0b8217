// SPDX-License-Identifier: GPL-2.0-or-later
//! The local PostgreSQL: its processes, files and SQL interface.

pub mod archiver;
pub mod control;
mod postmaster;
mod processes;
pub mod settings;
pub mod sql;
pub mod state;
pub mod wal;

pub use postmaster::{Postmaster, shut_down, terminate};
pub use processes::{has_processes, is_stopped, kill, kill_processes, resume_processes, startup_state};

use crate::resource::Resource;
use agents::native::{Error, Result};
use sql::{Failure, Session};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;
use std::time::{Duration, Instant};

/// Earlier versions of `pg_rewind` cannot read a configuration outside the data folder.
pub const VERSION_MIN: u32 = 15;

/// Makes a server start as a standby. A promotion removes it.
pub const STANDBY_SIGNAL: &str = "standby.signal";

/// Makes a server recover from a backup. Beside [`STANDBY_SIGNAL`] it has no effect, and outlasts a promotion.
pub const RECOVERY_SIGNAL: &str = "recovery.signal";

/// Limits the text files that the agent reads.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The default size of a WAL segment.
const FREE_BYTES_MIN: u64 = 16 << 20;

pub fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > FILE_BYTES_MAX { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(bytes) }
}

pub fn read_text(path: &Path) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&read_bytes(path)?).into_owned())
}

/// Returns the end of a program's output; nothing if there is none.
pub fn read_tail(path: &Path, bytes_max: u64) -> String {
    let read = || {
        let (mut file, mut bytes) = (std::fs::File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(bytes_max)))?;
        file.take(bytes_max).read_to_end(&mut bytes).map(|_| bytes)
    };
    String::from_utf8_lossy(&read().unwrap_or_default()).into_owned()
}

/// Copies a file, so that even after a crash the new name has all of it or does not exist.
pub fn copy_whole(from: &Path, to: &Path) -> io::Result<()> {
    let new = to.with_file_name(".new");
    std::fs::copy(from, &new)?;
    std::fs::File::open(&new)?.sync_all()?;
    std::fs::rename(new, to)
}

pub fn free_bytes(path: &Path) -> u64 {
    nix::sys::statvfs::statvfs(path)
        .map_or(u64::MAX, |it| it.blocks_available().saturating_mul(it.fragment_size()))
}

/// Returns a clause that names the server's full disk, if it has one.
pub fn full_disk(resource: &Resource) -> Option<String> {
    let folders = [resource.pgdata.clone(), resource.pgdata.join("pg_wal")];
    folders.iter().find_map(|folder| lacks_room(folder))
}

/// Returns a clause that says so if a folder's file system has no room for a segment, or for another file.
pub fn lacks_room(folder: &Path) -> Option<String> {
    let lacks_inodes =
        nix::sys::statvfs::statvfs(folder).is_ok_and(|it| it.files() > 0 && it.files_available() == 0);
    (lacks_inodes || free_bytes(folder) < FREE_BYTES_MIN)
        .then(|| format!("the disk of {} is full", folder.display()))
}

/// Checks that this node can run the database.
pub fn check(resource: &Resource) -> Result<()> {
    if let Some(version) = resource.version().filter(|&version| version < VERSION_MIN) {
        return Err(Error::unsuitable_node(format!(
            "The data is of PostgreSQL {version}, expected {VERSION_MIN} or later"
        )));
    }
    resource.bindir().map(drop)
}

pub fn is_standby(resource: &Resource) -> bool {
    resource.pgdata.join(STANDBY_SIGNAL).exists()
}

pub enum Answer {
    Role { is_primary: bool },
    Silent,
    Absent,
}

/// Opens a new connection, as a client would. A server that refuses it is alive: a failover would not cure too many clients.
pub fn ask_role(resource: &Resource, database: &str, deadline: Instant) -> Answer {
    loop {
        let Some(postmaster) = Postmaster::find(resource) else { return Answer::Absent };
        let session = Session::open_in(database, resource, &postmaster, deadline);
        match session.and_then(|mut session| session.value("SELECT pg_is_in_recovery()", deadline)) {
            Ok(answer) => return Answer::Role { is_primary: answer.as_deref() == Some("f") },
            // A primary that is stopping or has crashed is awaited, to report its end.
            Err(Failure::Refused(refusal)) if is_standby(resource) || !refusal.is_transient => {
                return Answer::Role { is_primary: !is_standby(resource) };
            }
            Err(_) if Instant::now() >= deadline => return Answer::Silent,
            Err(_) => std::thread::sleep(Duration::from_millis(10)),
        }
    }
}

/// Writes the dirty buffers while the server still serves, which shortens its shutdown. Uses up to half of the time left.
pub fn checkpoint(resource: &Resource, deadline: Instant) {
    let limit = Instant::now() + deadline.saturating_duration_since(Instant::now()) / 2;
    let session = Postmaster::find(resource)
        .filter(|_| !processes::has_stopped_process(resource))
        .map(|it| Session::open(resource, &it, limit.min(Instant::now() + sql::PATIENCE)));
    if let Some(Ok(mut session)) = session {
        // The shutdown has a checkpoint of its own.
        let _ = session.value("CHECKPOINT", limit);
    }
}
