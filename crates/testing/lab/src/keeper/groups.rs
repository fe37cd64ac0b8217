// SPDX-License-Identifier: GPL-2.0-or-later
//! Control groups: each machine has one, by which everything in it is ended at once. The hierarchy is mounted here for the lab
//! alone, so it makes no difference how the host has it.

use anyhow::{Context, Result};
use std::path::{Path, PathBuf};
use std::process::Command;

const MOUNTED: &str = "/sys/fs/cgroup";

#[derive(Clone)]
pub struct Group(PathBuf);

impl Group {
    /// The lab's own. Call it once, in the lab's own mount namespace.
    pub fn make(name: &str) -> Result<Group> {
        dev_support::check(Command::new("mount").args(["-t", "cgroup2", "cgroup2", MOUNTED]))?;
        let group = Group(Path::new(MOUNTED).join(name));
        group.renew()?;
        Ok(group)
    }

    pub fn below(&self, name: &str) -> Group {
        Group(self.0.join(name))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Makes it anew: what ran in it before may have left it in a state in which it takes no processes.
    pub fn renew(&self) -> Result<()> {
        self.remove()?;
        std::fs::create_dir(&self.0).with_context(|| format!("cannot make {}", self.0.display()))
    }

    /// Removes it and all below it. Nothing may run there any more.
    pub fn remove(&self) -> Result<()> {
        let Ok(entries) = std::fs::read_dir(&self.0) else { return Ok(()) };
        for entry in entries {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                Group(entry.path()).remove()?;
            }
        }
        std::fs::remove_dir(&self.0).with_context(|| format!("cannot remove {}", self.0.display()))
    }

    /// Kills all that runs in it, at once.
    pub fn kill(&self) -> std::io::Result<()> {
        std::fs::write(self.0.join("cgroup.kill"), "1")
    }
}
