// SPDX-License-Identifier: GPL-2.0-or-later
//! The server's processes. All of them have the data folder as their working directory.

use crate::journal::log;
use crate::resource::Resource;
use agents::native::{Error, Result};
use nix::sys::signal::{self, Signal};
use nix::unistd::Pid;
use process_table::{Process, Status};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// A killed process that has not exited by then hangs in a write.
const EXIT_TIME: Duration = Duration::from_secs(2);

/// A process that has exited has no working directory, even before it is reaped.
fn check_server(process: &Process, pgdata: &Path) -> std::result::Result<bool, process_table::Error> {
    Ok(Path::new(process.link("cwd")?.to_string_lossy().trim_end_matches(" (deleted)")) == pgdata
        && matches!(&*process.name()?, "postgres" | "postmaster")
        && !has_other_folder(process, pgdata))
}

pub(super) fn is_server(pid: i32, pgdata: &Path) -> bool {
    let process = Process::new(pid);
    check_server(&process, pgdata).unwrap_or(false) && !is_killed(&process)
}

/// A process that hangs in a write outlives SIGKILL, but runs no more of its program. So it answers no client.
fn is_killed(process: &Process) -> bool {
    let status = process_table::parse::<Status>(process.path("status"));
    status.is_ok_and(|status| (status.shdpnd | status.sigpnd) & 1 << (Signal::SIGKILL as u32 - 1) != 0)
}

pub fn is_stopped(pid: Pid) -> bool {
    Process::new(pid.as_raw()).stat().is_ok_and(|stat| matches!(stat.state, 'T' | 't'))
}

/// In a container, the same path can name another folder. Under our own root the path decides, since the server's folder may have
/// been deleted or unmounted.
fn has_other_folder(process: &Process, pgdata: &Path) -> bool {
    let identity = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    let differs = |link: &str, own: &Path| {
        identity(&process.path(link)).is_some_and(|other| Some(other) != identity(own))
    };
    differs("root", Path::new("/")) && differs("cwd", pgdata)
}

/// Returns the server's processes, and whether there may be more because some could not be read.
fn processes(resource: &Resource) -> (Vec<Process>, bool) {
    let all = process_table::all();
    let (mut found, mut is_partial) = (Vec::new(), all.is_err());
    for process in all.unwrap_or_default() {
        match check_server(&process, &resource.pgdata) {
            Ok(is_server) => found.extend(is_server.then_some(process)),
            Err(error) => is_partial |= !error.is_gone_or_foreign(),
        }
    }
    (found, is_partial)
}

/// Whether any process may still work.
pub fn has_processes(resource: &Resource) -> bool {
    let (found, is_partial) = processes(resource);
    is_partial || !found.iter().all(is_killed)
}

fn stopped(resource: &Resource) -> Vec<Pid> {
    let all = processes(resource).0.into_iter().map(|process| Pid::from_raw(process.pid));
    all.filter(|&pid| is_stopped(pid)).collect()
}

pub(super) fn has_stopped_process(resource: &Resource) -> bool {
    !stopped(resource).is_empty()
}

/// Continues the processes that a signal has stopped. An election must not wait for them (rule D3).
pub fn resume_processes(resource: &Resource) {
    for pid in stopped(resource) {
        if signal::kill(pid, Signal::SIGCONT).is_ok() {
            log(format_args!("Continuing the server's stopped process {pid}"));
        }
    }
}

/// Returns the state of the process that replays the WAL, as in proc_pid_stat(5).
pub fn startup_state(resource: &Resource) -> Option<char> {
    // Its title is "postgres: [CLUSTER: ]startup [ACTIVITY]" (`ps_status.c`).
    let is_startup =
        |process: &&Process| process.arguments().is_ok_and(|words| words.concat().contains(": startup"));
    Some(processes(resource).0.iter().find(is_startup)?.stat().ok()?.state)
}

/// Kills all of the server's processes, and returns whether there may have been any. A backend can still commit after its
/// postmaster's death.
pub fn kill_processes(resource: &Resource) -> bool {
    let (found, is_partial) = processes(resource);
    for process in &found {
        // Each backend leads a process group, with its `archive_command` or the like. It may have just exited.
        let _ =
            [-process.pid, process.pid].map(|target| signal::kill(Pid::from_raw(target), Signal::SIGKILL));
    }
    is_partial || !found.is_empty()
}

/// Ends the server by SIGKILL. A process that hangs in a write may stay; the next server waits for its end.
pub fn kill(resource: &Resource, deadline: Instant) -> Result<()> {
    let patience = Instant::now() + if has_processes(resource) { EXIT_TIME } else { Duration::ZERO };
    while kill_processes(resource) {
        if Instant::now() >= patience && !has_processes(resource) {
            break;
        }
        if Instant::now() >= deadline {
            return Err(Error::failed("PostgreSQL's processes cannot be killed"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}
