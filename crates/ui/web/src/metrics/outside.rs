// SPDX-License-Identifier: GPL-2.0-or-later
//! What Corosync, SBD and DRBD say of themselves, by their own programs, where these are installed.

use super::{Family, corosync, drbd};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// How long one of them may take.
const PATIENCE: Duration = Duration::from_secs(3);
/// Where ClusterLabs' hook of DRBD notes that nodes have written without each other.
const SPLIT_BRAINS: &str = "/run/drbd/splitbrain";

/// All they said.
#[derive(Clone, Debug, Default)]
pub struct Outside {
    pub quorum: String,
    pub links: String,
    /// SBD's devices, and what is on each, if it can be read.
    pub devices: Vec<(String, Option<String>)>,
    pub drbd: String,
    /// Names of files.
    pub split_brains: Vec<String>,
}

impl Outside {
    /// Asks all that are there.
    pub fn ask() -> Outside {
        let on_it = |device: String| {
            let dump = run("sbd", &["-d", &device, "dump"]).filter(|(works, _)| *works);
            (device, dump.map(|(_, text)| text))
        };
        // Corosync's tools fail when something is wrong with the cluster, which is when their words matter.
        let words = |program, arguments| run(program, arguments).map(|(_, text)| text).unwrap_or_default();
        let notes = std::fs::read_dir(SPLIT_BRAINS).into_iter().flatten().flatten();
        Outside {
            quorum: words("corosync-quorumtool", &["-p"]),
            links: words("corosync-cfgtool", &["-s"]),
            devices: sbd::configured_disks().into_iter().map(on_it).collect(),
            drbd: words("drbdsetup", &["status", "--json", "--statistics"]),
            split_brains: notes.map(|note| note.file_name().to_string_lossy().into_owned()).collect(),
        }
    }

    pub fn families(&self) -> Vec<Family> {
        let mut all = corosync::families(&self.quorum, &self.links);
        all.extend(self.sbd());
        all.extend(drbd::families(&self.drbd, &self.split_brains));
        all
    }

    fn sbd(&self) -> [Family; 2] {
        let mut devices = Family::gauge("ha_cluster_sbd_devices", "The devices of SBD: one line for each");
        let mut timeouts = Family::gauge("ha_cluster_sbd_timeouts", "Timeouts on SBD's devices, in seconds");
        for (device, dump) in &self.devices {
            let status = if dump.is_some() { "healthy" } else { "unhealthy" };
            devices.add(&[("device", device), ("status", status)], 1.0);
            for kind in ["watchdog", "msgwait"] {
                let mut lines = dump.iter().flat_map(|dump| dump.lines());
                let line = lines.find_map(|line| line.strip_prefix(&format!("Timeout ({kind})")));
                let value = line.and_then(|rest| rest.trim_start_matches([' ', ':']).trim().parse().ok());
                if let Some(value) = value {
                    timeouts.add(&[("device", device), ("type", kind)], value);
                }
            }
        }
        [devices, timeouts]
    }
}

/// What a program prints, if it is there and takes no longer than it may; and whether it succeeds.
fn run(program: &str, arguments: &[&str]) -> Option<(bool, String)> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().ok()?;
    // Read beside it: what they print may be more than a pipe holds.
    let mut output = child.stdout.take()?;
    let reader = std::thread::spawn(move || {
        let mut text = Vec::new();
        std::io::Read::read_to_end(&mut output, &mut text).map(|_length| text)
    });
    let since = Instant::now();
    let status = loop {
        if let Some(status) = child.try_wait().ok()? {
            break status;
        }
        if since.elapsed() > PATIENCE {
            child.kill().ok()?;
            child.wait().ok()?;
            return None;
        }
        std::thread::sleep(Duration::from_millis(5));
    };
    let text = reader.join().ok()?.ok()?;
    Some((status.success(), String::from_utf8_lossy(&text).into_owned()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn what_fails_is_heard_and_what_hangs_is_ended() {
        assert_eq!(run("sh", &["-c", "echo no; exit 1"]).unwrap(), (false, "no\n".to_owned()));
        let long = run("sh", &["-c", "head -c 300000 /dev/zero"]).unwrap();
        assert_eq!((long.0, long.1.len()), (true, 300_000));
        assert!(run("/nowhere/sbd", &[]).is_none());
        let since = Instant::now();
        assert!(run("sleep", &["60"]).is_none());
        assert!(since.elapsed() < Duration::from_secs(30));
    }
}
