// SPDX-License-Identifier: GPL-2.0-or-later
//! A subdaemon's request to panic the host, as an empty file in `/run/crm`.
//!
//! The request is the daemon's exit code, which only its parent can read. A pacemakerd that was restarted is not that parent,
//! and finds the file instead (rule F5).

use crate::Paths;
use std::fs::{self, File};
use std::io;

const FILE_NAME: &str = "panic-request";

/// Leaves a request.
pub(crate) fn leave(paths: &Paths) -> io::Result<()> {
    // The fencer runs as root in a directory of `hacluster`, so it must not follow a link.
    match File::create_new(paths.run.join(FILE_NAME)) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Removes the request, and returns whether there was one.
pub fn take(paths: &Paths) -> bool {
    fs::remove_file(paths.run.join(FILE_NAME)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_taken_once() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        fs::create_dir_all(&paths.run).unwrap();
        assert!(!take(&paths));
        leave(&paths).unwrap();
        leave(&paths).unwrap();
        assert!(take(&paths));
        assert!(!take(&paths));
    }
}
