// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects the status of Corosync, SBD and DRBD by running their tools, if installed.

use super::{Family, Scrape, corosync, drbd};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A command is killed after this time.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(3);
/// The directory in which ClusterLabs' DRBD hook records split brains.
const SPLIT_BRAINS: &str = "/run/drbd/splitbrain";

/// The raw output of the tools.
#[derive(Clone, Debug, Default)]
pub struct Outside {
    pub quorum: String,
    pub links: String,
    /// SBD devices with their header dumps; `None` if unreadable.
    pub devices: Vec<(String, Option<String>)>,
    pub drbd: String,
    /// Names of split-brain marker files.
    pub split_brains: Vec<String>,
    pub scrapes: Vec<Scrape>,
}

impl Outside {
    /// Runs the installed tools.
    pub fn collect() -> Outside {
        let on_it = |device: String| {
            let dump = run("sbd", &["-d", &device, "dump"]).filter(|(works, _)| *works);
            (device, dump.map(|(_, text)| text))
        };
        // Corosync's tools exit nonzero on a degraded cluster, which is when their output matters.
        let words = |program, arguments| run(program, arguments).map(|(_, text)| text).unwrap_or_default();
        let notes = std::fs::read_dir(SPLIT_BRAINS).into_iter().flatten().flatten();
        let split_brains = notes.map(|note| note.file_name().to_string_lossy().into_owned()).collect();
        let mut all = Outside { split_brains, ..Outside::default() };
        let corosync = Scrape::of("corosync", || {
            all.quorum = words("corosync-quorumtool", &["-p"]);
            all.links = words("corosync-cfgtool", &["-s"]);
            !all.quorum.is_empty() && !all.links.is_empty()
        });
        let sbd = Scrape::of("sbd", || {
            all.devices = compat::sbd_disks().into_iter().map(on_it).collect();
            true
        });
        let drbd = Scrape::of("drbd", || {
            all.drbd = words("drbdsetup", &["status", "--json", "--statistics"]);
            serde_json::from_str::<serde_json::Value>(&all.drbd).is_ok()
        });
        // Like the exporter, report no failure for what is not installed.
        let scrapes = [("corosync-quorumtool", corosync), ("sbd", sbd), ("drbdsetup", drbd)];
        all.scrapes =
            scrapes.into_iter().filter(|(tool, _)| is_installed(tool)).map(|(_, scrape)| scrape).collect();
        all
    }

    pub fn families(&self) -> Vec<Family> {
        let mut all = corosync::families(&self.quorum, &self.links);
        all.extend(self.sbd());
        all.extend(super::drill::last());
        all.extend(drbd::families(&self.drbd, &self.split_brains));
        all
    }

    fn sbd(&self) -> [Family; 2] {
        let mut devices = Family::gauge("ha_cluster_sbd_devices", "SBD devices, one series each");
        let mut timeouts = Family::gauge("ha_cluster_sbd_timeouts", "SBD device timeouts, in seconds");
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

fn is_installed(program: &str) -> bool {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())
        .any(|folder| folder.join(program).is_file())
}

/// Returns whether a program succeeded, and its output; `None` if it is missing or times out.
fn run(program: &str, arguments: &[&str]) -> Option<(bool, String)> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().ok()?;
    // Read concurrently: the output may exceed the pipe buffer.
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
        if since.elapsed() > COMMAND_TIMEOUT {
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
        // Longer than a test may take, so that waiting for it is a failure.
        assert!(run("sleep", &["1200"]).is_none());
    }
}
