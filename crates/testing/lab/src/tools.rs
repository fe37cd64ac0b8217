// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the host's prerequisites for a lab.

use anyhow::{Result, ensure};
use std::collections::BTreeSet;

/// Required programs, and their Debian packages.
const TOOLS: [(&str, &str); 9] = [
    ("systemd-nspawn", "systemd-container"),
    ("debootstrap", "debootstrap"),
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("losetup", "mount"),
    ("mount", "mount"),
    ("unshare", "util-linux"),
    ("nsenter", "util-linux"),
    ("journalctl", "systemd"),
];

/// Fails unless run as root with all required programs. The error lists all missing packages.
pub fn verify() -> Result<()> {
    ensure!(nix::unistd::geteuid().is_root(), "the lab must be run as root");
    let path = std::env::var_os("PATH").unwrap_or_default();
    let there = |program: &str| std::env::split_paths(&path).any(|folder| folder.join(program).is_file());
    let missing: BTreeSet<&str> =
        TOOLS.iter().filter(|(program, _)| !there(program)).map(|(_, package)| *package).collect();
    let missing: Vec<&str> = missing.into_iter().collect();
    ensure!(missing.is_empty(), "required programs are missing: apt install {}", missing.join(" "));
    Ok(())
}
