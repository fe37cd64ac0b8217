// SPDX-License-Identifier: GPL-2.0-or-later
//! Cgroups, one per machine, so that all its processes can be killed at once. The lab mounts the hierarchy privately,
//! so the host's layout does not matter.

use crate::wait;
use anyhow::{Context, Result};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const MOUNTED: &str = "/sys/fs/cgroup";
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub struct Cgroup(PathBuf);

impl Cgroup {
    /// Creates the lab's top-level cgroup. Call it once, in the lab's mount namespace.
    pub fn make(name: &str) -> Result<Cgroup> {
        dev_support::check(Command::new("mount").args(["-t", "cgroup2", "cgroup2", MOUNTED]))?;
        let group = Cgroup(Path::new(MOUNTED).join(name));
        group.renew()?;
        Ok(group)
    }

    pub fn below(&self, name: &str) -> Cgroup {
        Cgroup(self.0.join(name))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Recreates the cgroup: its previous user may have left it in a state that accepts no processes.
    pub fn renew(&self) -> Result<()> {
        // Killed processes keep their cgroup busy until they have exited.
        wait::retry(EXIT_TIMEOUT, wait::POLL_INTERVAL, || self.remove())?;
        std::fs::create_dir(&self.0).with_context(|| format!("cannot create {}", self.0.display()))
    }

    /// Removes the cgroup and its descendants, which must have no processes.
    pub fn remove(&self) -> Result<()> {
        let Ok(entries) = std::fs::read_dir(&self.0) else { return Ok(()) };
        for entry in entries {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                Cgroup(entry.path()).remove()?;
            }
        }
        std::fs::remove_dir(&self.0).with_context(|| format!("cannot remove {}", self.0.display()))
    }

    /// Stops or continues all processes of the cgroup, which cannot notice that.
    pub fn set_frozen(&self, is_frozen: bool) -> std::io::Result<()> {
        std::fs::write(self.0.join("cgroup.freeze"), if is_frozen { "1" } else { "0" })
    }

    /// Kills all processes of the cgroup at once.
    pub fn kill(&self) -> std::io::Result<()> {
        std::fs::write(self.0.join("cgroup.kill"), "1")
    }
}
