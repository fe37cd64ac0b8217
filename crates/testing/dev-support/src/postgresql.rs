// SPDX-License-Identifier: GPL-2.0-or-later
//! An installed PostgreSQL, as a peer of tests.

use nix::unistd::{User, geteuid};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

pub struct Postgresql {
    pub bindir: PathBuf,
    /// The server refuses to run as root.
    pub user: User,
}

impl Postgresql {
    /// Returns the version in `SYSTOLE_TEST_POSTGRESQL`, or else Debian's newest; reports a skip if there is none.
    pub fn installed() -> Option<Postgresql> {
        let versions = Path::new("/usr/lib/postgresql").read_dir().into_iter().flatten().flatten();
        let newest =
            versions.map(|entry| entry.path()).max().unwrap_or_else(|| "/usr/lib/postgresql/15".into());
        let bindir = std::env::var_os("SYSTOLE_TEST_POSTGRESQL").map_or(newest.join("bin"), PathBuf::from);
        let user = if geteuid().is_root() { User::from_name("postgres") } else { User::from_uid(geteuid()) };
        let found = user.ok().flatten().filter(|_| bindir.join("postgres").exists());
        crate::skip::available(found.is_some(), &crate::Need::package("postgresql"));
        Some(Postgresql { bindir, user: found? })
    }

    /// Gives a folder to the user.
    pub fn take(&self, folder: &Path) -> std::io::Result<()> {
        std::os::unix::fs::chown(folder, Some(self.user.uid.as_raw()), None)
    }

    pub fn program(&self, name: &str) -> Command {
        let mut command = Command::new(self.bindir.join(name));
        command.env_clear().current_dir("/").uid(self.user.uid.as_raw());
        command
    }
}
