// SPDX-License-Identifier: GPL-2.0-or-later
//! What a lab needs of its host, and how to get it.

use anyhow::{Result, ensure};
use std::collections::BTreeSet;

/// Programs, and Debian's packages that have them.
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

/// Says what is missing, all at once.
pub fn verify() -> Result<()> {
    ensure!(nix::unistd::geteuid().is_root(), "a lab of whole machines needs root");
    let path = std::env::var_os("PATH").unwrap_or_default();
    let there = |program: &str| std::env::split_paths(&path).any(|folder| folder.join(program).is_file());
    let missing: BTreeSet<&str> =
        TOOLS.iter().filter(|(program, _)| !there(program)).map(|(_, package)| *package).collect();
    let missing: Vec<&str> = missing.into_iter().collect();
    ensure!(missing.is_empty(), "programs are missing that a lab needs: apt install {}", missing.join(" "));
    Ok(())
}
