// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses `/proc/PID/stat`; see proc(5).

use nix::unistd::Pid;
use std::path::Path;

/// An entry of the process table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Process {
    /// False for a zombie.
    pub is_alive: bool,
    pub group: i32,
    /// The start time in clock ticks, which distinguishes processes that reuse a PID.
    pub began: u64,
}

impl Process {
    pub fn find(pid: Pid) -> Option<Process> {
        Process::read(&Path::new("/proc").join(pid.to_string()))
    }

    fn read(folder: &Path) -> Option<Process> {
        let stat = std::fs::read_to_string(folder.join("stat")).ok()?;
        // The name may contain any character. After it come state, parent and group; the 20th field is the start
        // time.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        Some(Process {
            is_alive: !matches!(*fields.first()?, "Z" | "X"),
            group: fields.get(2)?.parse().ok()?,
            began: fields.get(19)?.parse().ok()?,
        })
    }
}

/// Whether a process group has a live member. Assumes so if /proc is unreadable.
pub(super) fn has_living(group: Pid) -> bool {
    let Ok(processes) = std::fs::read_dir("/proc") else { return true };
    let mut found = processes.flatten().filter_map(|entry| Process::read(&entry.path()));
    found.any(|process| process.is_alive && process.group == group.as_raw())
}
