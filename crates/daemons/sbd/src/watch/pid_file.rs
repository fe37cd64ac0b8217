// SPDX-License-Identifier: GPL-2.0-or-later
//! The file with the inquisitor's process: systemd finds it by that, and so do Pacemaker's daemons.

use std::io;
use std::path::{Path, PathBuf};

/// The file, as long as it is ours.
#[derive(Debug)]
pub struct PidFile(PathBuf);

impl PidFile {
    /// Writes it, unless another sbd runs that has.
    pub fn take(path: &Path) -> Result<PidFile, String> {
        let failed = |error: io::Error| format!("{}: {error}", path.display());
        let written = std::fs::read_to_string(path).unwrap_or_default();
        if let Some(other) = written.trim().parse::<u32>().ok().filter(|pid| is_like_us(*pid)) {
            return Err(format!("{}: sbd is already running as process {other}", path.display()));
        }
        replace(path, &format!("{:>10}", std::process::id())).map_err(failed)?;
        Ok(PidFile(path.to_owned()))
    }

    /// Removes it.
    pub fn remove(self) {
        // Somebody may have been quicker.
        let _ = std::fs::remove_file(self.0);
    }
}

/// Writes a file of one line. A reader finds the old one or the new one, whole.
pub fn replace(path: &Path, line: &str) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let new = folder.join(format!("{name}.{}", std::process::id()));
    std::fs::create_dir_all(folder)?;
    std::fs::write(&new, format!("{line}\n"))?;
    std::fs::rename(&new, path)
}

fn is_like_us(pid: u32) -> bool {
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
        // Somebody of old, whose number means nothing now.
        std::fs::write(&path, "4294967295\n").unwrap();
        let file = PidFile::take(&path).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("{:>10}\n", std::process::id()));
        file.remove();
        assert!(!path.exists());
    }
}
