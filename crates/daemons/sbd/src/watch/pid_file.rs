// SPDX-License-Identifier: GPL-2.0-or-later
//! The inquisitor's PID file, which systemd and Pacemaker's daemons read.

use std::io;
use std::path::{Path, PathBuf};

/// A PID file that this process owns.
#[derive(Debug)]
pub struct PidFile(PathBuf);

impl PidFile {
    /// Writes the file. Fails if it names another running sbd.
    pub fn take(path: &Path) -> Result<PidFile, String> {
        let failed = |error: io::Error| format!("{}: {error}", path.display());
        let written = std::fs::read_to_string(path).unwrap_or_default();
        if let Some(other) = written.trim().parse::<u32>().ok().filter(|pid| is_other_sbd(*pid)) {
            return Err(format!("{}: sbd is already running as process {other}", path.display()));
        }
        replace(path, &format!("{:>10}", std::process::id())).map_err(failed)?;
        Ok(PidFile(path.to_owned()))
    }

    pub fn remove(self) {
        // The file may have been removed already.
        let _ = std::fs::remove_file(self.0);
    }
}

/// Replaces a one-line file atomically.
pub fn replace(path: &Path, line: &str) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let new = folder.join(format!("{name}.{}", std::process::id()));
    std::fs::create_dir_all(folder)?;
    std::fs::write(&new, format!("{line}\n"))?;
    std::fs::rename(&new, path)
}

fn is_other_sbd(pid: u32) -> bool {
    let program = |pid: &str| std::fs::read_link(format!("/proc/{pid}/exe")).ok();
    pid != std::process::id() && program(&pid.to_string()).is_some_and(|other| Some(other) == program("self"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_is_one_at_a_time() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sbd.pid");
        // A stale PID.
        std::fs::write(&path, "4294967295\n").unwrap();
        let file = PidFile::take(&path).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("{:>10}\n", std::process::id()));
        file.remove();
        assert!(!path.exists());
    }
}
