// SPDX-License-Identifier: GPL-2.0-or-later
//! What the kernel says of a process: proc(5), `/proc/PID/stat`.

use nix::unistd::Pid;
use std::path::Path;

/// A process that is there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Process {
    /// More than an entry that nobody has collected yet.
    pub is_alive: bool,
    /// Its process group.
    pub group: i32,
    /// When it began, in the kernel's ticks: another one of the same number began at another time.
    pub began: u64,
}

impl Process {
    /// The one of a number.
    pub fn find(pid: Pid) -> Option<Process> {
        Process::read(&Path::new("/proc").join(pid.to_string()))
    }

    fn read(folder: &Path) -> Option<Process> {
        let stat = std::fs::read_to_string(folder.join("stat")).ok()?;
        // After the name, which may hold anything: state, parent, group, and as the twentieth the beginning.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        Some(Process {
            is_alive: !matches!(*fields.first()?, "Z" | "X"),
            group: fields.get(2)?.parse().ok()?,
            began: fields.get(19)?.parse().ok()?,
        })
    }
}

/// Whether a process group has living members. If that cannot be known, it has.
pub(super) fn has_living(group: Pid) -> bool {
    let Ok(processes) = std::fs::read_dir("/proc") else { return true };
    let mut found = processes.flatten().filter_map(|entry| Process::read(&entry.path()));
    found.any(|process| process.is_alive && process.group == group.as_raw())
}
