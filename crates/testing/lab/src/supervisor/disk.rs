// SPDX-License-Identifier: GPL-2.0-or-later
//! The shared disk, a loop device. The supervisor keeps it open, and the kernel detaches it on the last close.

use anyhow::{Context, Result};
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

pub struct Disk {
    number: String,
    _held: File,
}

impl Disk {
    pub fn make(file: &Path, megabytes: u32) -> Result<Disk> {
        File::create(file)?.set_len(u64::from(megabytes) << 20)?;
        let output = Command::new("losetup").args(["--find", "--show"]).arg(file).output()?;
        anyhow::ensure!(output.status.success(), "losetup: {}", String::from_utf8_lossy(&output.stderr));
        let device = PathBuf::from(String::from_utf8(output.stdout)?.trim_end());
        let held = File::open(&device).with_context(|| format!("cannot open {}", device.display()))?;
        // On an open device, this only sets the autoclear flag.
        dev_support::check(Command::new("losetup").arg("--detach").arg(&device))?;
        let device = held.metadata()?.rdev();
        let number = format!("{}:{}", nix::sys::stat::major(device), nix::sys::stat::minor(device));
        Ok(Disk { number, _held: held })
    }

    /// The device number as `MAJOR:MINOR`, as in /proc/PID/mountinfo.
    pub fn number(&self) -> &str {
        &self.number
    }
}
