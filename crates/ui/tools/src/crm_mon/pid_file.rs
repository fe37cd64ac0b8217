// SPDX-License-Identifier: GPL-2.0-or-later
//! `--pid-file`, by which `ocf:heartbeat:ClusterMon` finds the daemon.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// A file that exists for as long as this value.
pub(super) struct PidFile<'a> {
    path: &'a Path,
    file: File,
}

impl PidFile<'_> {
    /// Replaces a regular file, and follows no link: the usual place is a folder that all can write.
    pub fn create(path: &Path) -> io::Result<PidFile<'_>> {
        if path.symlink_metadata().is_ok_and(|old| old.is_file()) {
            fs::remove_file(path)?;
        }
        Ok(PidFile { path, file: File::create_new(path)? })
    }

    /// Writes the process ID, which is known only after the fork.
    pub fn fill(&self) -> io::Result<()> {
        (&self.file).write_all(format!("{}\n", std::process::id()).as_bytes())
    }
}

impl Drop for PidFile<'_> {
    fn drop(&mut self) {
        // A successor may have replaced it. A file that stays is harmless: its readers check the process.
        if fs::read_to_string(self.path).is_ok_and(|text| text.trim().parse() == Ok(std::process::id())) {
            let _ = fs::remove_file(self.path);
        }
    }
}
