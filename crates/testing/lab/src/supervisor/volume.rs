// SPDX-License-Identifier: GPL-2.0-or-later
//! A container's data volume: an ext4 file system in the host's memory, which is checked and mounted at each boot.

use anyhow::Result;
use std::path::{Path, PathBuf};
use std::process::Command;

pub struct Volume {
    /// The machine's folder on the host.
    files: PathBuf,
    /// The mount point in the machine.
    folder: String,
}

impl Volume {
    /// Creates the volume, and moves the content of `folder` to it.
    pub fn make(files: &Path, folder: &str) -> Result<Volume> {
        let volume = Volume { files: files.to_owned(), folder: folder.to_owned() };
        volume.run("make_volume").map(|()| volume)
    }

    pub fn attach(&self) -> Result<()> {
        self.run("attach")
    }

    /// Lets killed processes exit. They cannot while they wait for a frozen file system.
    pub fn release_writers(&self) -> Result<()> {
        self.run("release_writers")
    }

    fn run(&self, function: &str) -> Result<()> {
        let mut command = Command::new("sh");
        command.args(["-ec", &format!("{}{function}", include_str!("volume.sh"))]);
        dev_support::output(command.env("files", &self.files).env("data", &self.folder)).map(drop)
    }
}
