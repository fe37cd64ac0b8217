// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks the machines that have the shared disk mounted, from the kernel's mount tables. If a line of the trace names
//! two, both had it mounted at the same time.

use super::machine::Machine;
use crate::trace::Trace;
use anyhow::Result;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::fs::File;
use std::io::Read;
use std::os::fd::AsFd as _;
use std::sync::Arc;

/// The longest delay in detecting a power change. Mounts are detected at once.
const POLL_INTERVAL_MS: u16 = 100;

/// Starts a thread that writes each change to the trace, for the lifetime of the lab.
pub fn watch(device: String, machines: Vec<Arc<Machine>>, trace: Arc<Trace>) -> Result<()> {
    let watch = move || {
        let mut known = Vec::new();
        loop {
            let (tables, mut holders) = scan(&machines, &device);
            if holders.len() > 1 {
                // The tables are read in turn. Only machines found in both passes had the disk mounted at the same
                // time.
                let (_, still) = scan(&machines, &device);
                holders.retain(|name| still.contains(name));
            }
            if holders != known {
                trace.line(&["disk", "mounted", &holders.join(" ")]);
                known = holders;
            }
            let mut changes: Vec<PollFd<'_>> =
                tables.iter().map(|table| PollFd::new(table.as_fd(), PollFlags::POLLPRI)).collect();
            let _ = poll(&mut changes, PollTimeout::from(POLL_INTERVAL_MS));
        }
    };
    std::thread::Builder::new().name("holders".into()).spawn(watch)?;
    Ok(())
}

/// Returns the open mount tables, to poll for changes, and the machines that have the device mounted.
fn scan<'a>(machines: &'a [Arc<Machine>], device: &str) -> (Vec<File>, Vec<&'a str>) {
    let (mut tables, mut holders) = (Vec::new(), Vec::new());
    for machine in machines {
        let Some(table) = machine.mounts().and_then(|path| File::open(path).ok()) else { continue };
        if is_mounted(&table, device) {
            holders.push(machine.name());
        }
        tables.push(table);
    }
    (tables, holders)
}

/// Whether a table in the format of /proc/PID/mountinfo lists the device.
fn is_mounted(mut table: impl Read, device: &str) -> bool {
    let mut text = String::new();
    table.read_to_string(&mut text).is_ok() && text.lines().any(|line| line.split(' ').nth(2) == Some(device))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_mount_is_known_by_its_device() {
        let table = "21 1 7:0 / /srv rw - ext4 /dev/shared rw\n22 1 0:5 /loop0 /dev/shared rw - devtmpfs devtmpfs rw\n";
        assert!(super::is_mounted(table.as_bytes(), "7:0"));
        assert!(!super::is_mounted(table.as_bytes(), "7:1"));
        assert!(!super::is_mounted("".as_bytes(), "7:0"));
    }
}
