// SPDX-License-Identifier: GPL-2.0-or-later
//! The paths of a lab's files. Labs with the same directory and release share their images; a lab's own directory is
//! removed when it stops.

use super::release::Release;
use anyhow::{Context, Result, ensure};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The mount point of the shared directory in the machines.
pub const INSIDE: &str = "/lab";

#[derive(Clone)]
pub struct LabPaths {
    folder: PathBuf,
    name: String,
    release: Release,
}

impl LabPaths {
    pub fn new(folder: &Path, name: &str) -> Result<LabPaths> {
        let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        ensure!(
            !name.is_empty() && name.chars().all(plain),
            "invalid lab name '{name}': use letters, digits, '-' and '_'"
        );
        let folder = std::path::absolute(folder)?;
        // These characters are special in overlay mount options.
        let text = folder.to_str().context("the path of the lab directory is not valid UTF-8")?;
        ensure!(
            !text.contains([':', ',', '\\']),
            "{text}: no ':', ',' or '\\' is allowed in the lab directory"
        );
        let paths = LabPaths { folder, name: name.to_owned(), release: Release::default() };
        let socket = paths.socket();
        ensure!(socket.as_os_str().len() < 108, "{}: too long for a socket path", socket.display());
        Ok(paths)
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn release(&self) -> Release {
        self.release
    }

    /// The same lab with the images of another release.
    pub fn with_release(&self, release: Release) -> LabPaths {
        LabPaths { release, ..self.clone() }
    }

    /// The paths of another lab with the same images, named after this one.
    pub fn sibling(&self, number: usize) -> Result<LabPaths> {
        Ok(LabPaths::new(&self.folder, &format!("{}-{number}", self.name))?.with_release(self.release))
    }

    /// The paths of the lab in which Pacemaker runs beside this one.
    pub fn control(&self) -> Result<LabPaths> {
        self.sibling(0)
    }

    /// Returns the arguments that run the subcommand `what` for this lab.
    pub fn arguments(&self, what: &str) -> Vec<String> {
        let folder = self.folder.display().to_string();
        ["lab", "--folder", &folder, "--name", &self.name, "--release", self.release.name(), what]
            .map(str::to_owned)
            .to_vec()
    }

    pub fn images(&self) -> PathBuf {
        self.folder.join(format!("images{}", self.release.suffix()))
    }

    /// The lab's own directory, which exists while the lab runs.
    pub fn lab(&self) -> PathBuf {
        self.folder.join("labs").join(&self.name)
    }

    /// The directory that all machines mount at [`INSIDE`].
    pub fn shared(&self) -> PathBuf {
        self.lab().join("shared")
    }

    /// The supervisor's socket, for clients on the host and fence agents in the machines.
    pub fn socket(&self) -> PathBuf {
        self.shared().join("switch")
    }

    /// The event trace, with one line per event.
    pub fn trace(&self) -> PathBuf {
        self.shared().join("trace")
    }

    pub fn machine(&self, node: &str) -> PathBuf {
        self.lab().join(node)
    }

    /// The file behind the shared disk.
    pub fn disk(&self) -> PathBuf {
        self.lab().join("disk")
    }

    /// The directory for a suite's results, and for the evidence of its cells.
    pub fn evidence(&self, suite: &str) -> PathBuf {
        self.folder.join("failed").join(&self.name).join(suite)
    }

    /// The name of the lab's cgroup: unique on the host, and stable across runs.
    pub fn control_group(&self) -> Result<String> {
        let folder =
            self.folder.metadata().with_context(|| format!("cannot read {}", self.folder.display()))?;
        Ok(format!("lab-{}-{}", folder.ino(), self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn siblings_and_child_processes_keep_the_release() {
        let paths = LabPaths::new(Path::new("/labs"), "a").unwrap();
        assert_eq!(paths.images(), Path::new("/labs/images"));
        let sibling = paths.with_release(Release::Trixie).sibling(2).unwrap();
        assert_eq!(sibling.images(), Path::new("/labs/images-trixie"));
        assert_eq!(
            sibling.arguments("keep").join(" "),
            "lab --folder /labs --name a-2 --release trixie keep"
        );
    }

    #[test]
    fn only_plain_names_make_a_place() {
        assert!(LabPaths::new(Path::new("/var/tmp/labs"), "two-nodes").is_ok());
        for (folder, name) in
            [("/tmp", ""), ("/tmp", "../x"), ("/tmp", "a b"), ("/tmp/a:b", "x"), ("/tmp/a,b", "x")]
        {
            assert!(LabPaths::new(Path::new(folder), name).is_err(), "{folder} {name}");
        }
        assert!(LabPaths::new(Path::new(&format!("/{}", "x".repeat(100))), "lab").is_err());
    }
}
