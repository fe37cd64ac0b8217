// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads files that unprivileged services can write or replace.

use nix::libc;
use std::fs::OpenOptions;
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::SystemTime;

/// Returns up to `limit` bytes of a regular file, and its modification time. A symbolic link is an error.
pub fn read_regular(path: &Path, limit: u64) -> io::Result<(String, SystemTime)> {
    // `O_PATH` does not open the object itself. Opening a FIFO blocks, and opening a watchdog device arms it.
    let handle = OpenOptions::new().read(true).custom_flags(libc::O_PATH | libc::O_NOFOLLOW).open(path)?;
    let metadata = handle.metadata()?;
    if !metadata.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    // Reopening the descriptor yields the same file, even if the path has changed. `O_NONBLOCK` is for leases.
    let same_file = format!("/proc/self/fd/{}", handle.as_raw_fd());
    let file = OpenOptions::new().read(true).custom_flags(libc::O_NONBLOCK).open(same_file)?;
    let mut bytes = Vec::new();
    // Files in /proc have size 0, and reading some of them has effects.
    file.take(limit.min(metadata.len())).read_to_end(&mut bytes)?;
    Ok((String::from_utf8_lossy(&bytes).into_owned(), metadata.modified()?))
}
