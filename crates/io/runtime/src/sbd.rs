// SPDX-License-Identifier: GPL-2.0-or-later
//! Detects the local SBD, and reads the SBD settings that affect the daemons.

use crate::Paths;
use compat::{Host, RunningSbd, SbdFiles};
use messages::fencer::SbdState;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Locates the files of this node's SBD.
pub fn files(paths: &Paths) -> SbdFiles {
    Host::new(&paths.root).sbd_files()
}

/// Returns the ID of the process that feeds the watchdog, if there is one.
pub fn locate(paths: &Paths) -> Option<u32> {
    files(paths).locate()
}

/// The watchdog's timeout (`SBD_WATCHDOG_TIMEOUT`); zero if it is not set.
pub fn watchdog_timeout() -> Duration {
    let text = std::env::var("SBD_WATCHDOG_TIMEOUT").unwrap_or_default();
    let ms = model::lenient::timeout_ms(&text).and_then(|ms| u64::try_from(ms).ok());
    Duration::from_millis(ms.unwrap_or(0))
}

/// The file in which our SBD publishes its process ID and its [`SbdState`], separated by a space.
pub fn state_file(paths: &Paths) -> PathBuf {
    files(paths).state_file()
}

/// Returns the state of this node's SBD. ClusterLabs' sbd publishes none, so its settings stand in for it.
pub fn state(paths: &Paths) -> SbdState {
    match files(paths).running() {
        Some(RunningSbd::Systole(state)) => SbdState::parse(&state),
        Some(RunningSbd::ClusterLabs) => state_by_settings(|name| std::env::var(name).unwrap_or_default()),
        None => SbdState::Absent,
    }
}

/// Whether ClusterLabs' sbd runs.
pub fn is_foreign(paths: &Paths) -> bool {
    files(paths).running() == Some(RunningSbd::ClusterLabs)
}

/// Returns the node name in `SBD_OPTS`, if ClusterLabs' sbd runs. That takes it on trust.
pub fn foreign_name(paths: &Paths) -> Option<String> {
    let options = std::env::var("SBD_OPTS").ok().filter(|_| is_foreign(paths))?;
    crate::reset_time::option(&options, "-n").map(str::to_owned)
}

/// The file in which our SBD publishes the watchdog timeout and `msgwait` of its disks' header, in seconds.
pub fn header_file(state_file: &Path) -> PathBuf {
    state_file.with_extension("header")
}

/// Returns those two values; `None` unless our SBD runs with disks.
pub fn header_timeouts_s(files: &SbdFiles) -> Option<(u32, u32)> {
    let RunningSbd::Systole(_) = files.running()? else { return None };
    let text = std::fs::read_to_string(header_file(&files.state_file())).ok()?;
    let (watchdog, msgwait) = text.trim().split_once(' ')?;
    Some((watchdog.parse().ok()?, msgwait.parse().ok()?))
}

/// Derives the state from the variables of `/etc/default/sbd`, with the defaults of sbd(8).
pub fn state_by_settings(setting: impl Fn(&str) -> String) -> SbdState {
    if setting("SBD_WATCHDOG_DEV").trim() == "/dev/null" {
        SbdState::NoWatchdog
    } else if model::parse_bool(setting("SBD_PACEMAKER").trim()) == Some(false) {
        SbdState::IgnoresPacemaker
    } else if !setting("SBD_DEVICE").trim().is_empty() {
        SbdState::UsesDisks
    } else {
        SbdState::Armed { timeout_s: model::sbd::watchdog_s(&setting("SBD_WATCHDOG_TIMEOUT")) }
    }
}

/// Whether Pacemaker and SBD synchronize their start and stop (`SBD_SYNC_RESOURCE_STARTUP`). Defaults to true, like
/// Debian's SBD, which resets the host if Pacemaker exits without the handshake.
pub fn syncs_startup() -> bool {
    let text = std::env::var("SBD_SYNC_RESOURCE_STARTUP").unwrap_or_default();
    model::parse_bool(text.trim()).unwrap_or(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn settings_tell_whether_the_watchdog_must_fire() {
        let with = |name: &str, value: &str| {
            state_by_settings(|asked| if asked == name { value.to_owned() } else { String::new() })
        };
        assert_eq!(with("SBD_PACEMAKER", "yes"), SbdState::Armed { timeout_s: 5 });
        for value in ["20", "20s", "20000ms"] {
            assert_eq!(with("SBD_WATCHDOG_TIMEOUT", value), SbdState::Armed { timeout_s: 20 });
        }
        assert_eq!(with("SBD_PACEMAKER", "no"), SbdState::IgnoresPacemaker);
        assert_eq!(with("SBD_DEVICE", "/dev/sdb"), SbdState::UsesDisks);
        assert_eq!(with("SBD_WATCHDOG_DEV", "/dev/null"), SbdState::NoWatchdog);
    }

    #[test]
    fn the_state_of_a_dead_sbd_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let paths = Paths::below(folder.path());
        fs::create_dir_all(&paths.run).unwrap();
        fs::write(state_file(&paths), format!("{} armed 5\n", std::process::id())).unwrap();
        assert_eq!(state(&paths), SbdState::Absent);
    }
}
