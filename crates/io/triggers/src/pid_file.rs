// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches the process in a pid file, and follows the file to each successor.
//!
//! A daemon that exits cleanly removes its pid file, and one that replaces itself rewrites it. A file that still names
//! the dead process therefore indicates a crash. The file's content is untrusted, and is never logged.

use crate::process::{Exit, Process};
use crate::{PidFile, Sources, Subscription, Unavailable, files, web_servers};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::{Instant, sleep};

/// The bytes read of a pid file. The PID is its first word; PostgreSQL's has further lines.
const READ_MAX: u64 = 64;

/// The margin by which a process may be younger than its pid file, for clock steps and file servers' clocks. A
/// younger one has reused the PID.
const CLOCK_MARGIN: Duration = Duration::from_secs(10);

/// The time for a forked successor to rewrite the file, if the exit status of its parent is unknown.
const HANDOVER_GRACE: Duration = Duration::from_millis(20);

/// The first interval at which the file is read while a successor may appear.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The content of a pid file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Entry {
    pid: i32,
    written: SystemTime,
}

pub(crate) async fn subscribe(sources: Arc<Sources>, file: PidFile) -> Result<Subscription, Unavailable> {
    let state_folder = sources.state_folder.clone();
    let path = sources.blocking(move || locate(file, &state_folder)).await?;
    let entry = read(&sources, &path).await?.ok_or_else(|| unusable(&path, "missing or empty"))?;
    let Some(mut process) = open(&sources, &path, entry)? else {
        return Ok(crate::completed(format!("pid file {} names no running process", path.display())));
    };
    Ok(Box::pin(async move {
        loop {
            let exit = process.exit().await?;
            let exited = Instant::now();
            match successor(&sources, &path, process.pid, exit).await? {
                Some(successor) => process = successor,
                None => {
                    let text = format!("process {} of pid file {} has exited", process.pid, path.display());
                    return Ok(crate::Trigger { text, age: exited.elapsed() });
                }
            }
        }
    }))
}

/// Waits for the file to name a running process. Only a crash ends that wait: whoever has stopped the daemon, such as a certificate's
/// renewal, may start it again at any time.
async fn successor(
    sources: &Sources,
    path: &Path,
    previous: i32,
    exit: Exit,
) -> Result<Option<Process>, Unavailable> {
    let exited = Instant::now();
    let mut is_cleaned_up = false;
    loop {
        let entry = read(sources, path).await?;
        if let Some(entry) = entry
            && let Some(process) = open(sources, path, entry)?.filter(Process::is_running)
        {
            return Ok(Some(process));
        }
        is_cleaned_up |= entry.is_none_or(|entry| entry.pid != previous);
        let grace = match (exit, is_cleaned_up) {
            (Exit::Clean, _) | (Exit::Unknown, true) => Duration::MAX,
            (Exit::Unknown, false) => HANDOVER_GRACE,
            // Its supervisor may start it again.
            (Exit::Crash, true) => sources.restart_grace,
            (Exit::Crash, false) => Duration::ZERO,
        };
        let remaining = grace.saturating_sub(exited.elapsed());
        if remaining.is_zero() {
            return Ok(None);
        }
        sleep(remaining.min(crate::pause(exited.elapsed(), POLL_INTERVAL))).await;
    }
}

impl PidFile {
    /// Returns the process that the file names. It blocks.
    pub fn pid(self, state_folder: &Path) -> Option<u32> {
        let (text, _) = files::read_regular(&locate(self, state_folder).ok()?, READ_MAX).ok()?;
        text.split_whitespace().next()?.parse().ok().filter(|&pid| pid > 1)
    }
}

fn locate(file: PidFile, state_folder: &Path) -> Result<PathBuf, Unavailable> {
    let path = match file {
        PidFile::Path(path) => PathBuf::from(path),
        PidFile::InStateFolder(name) => state_folder.join(name),
        PidFile::Nginx { config } => web_servers::nginx_pid_file(config.as_deref())?,
        PidFile::Apache { config, envfiles, resource } => {
            web_servers::apache_pid_file(config.as_deref(), envfiles.as_deref(), &resource)?
        }
    };
    if path.is_absolute() { Ok(path) } else { Err(unusable(&path, "not an absolute path")) }
}

/// Reads the file; `None` if it is missing, or empty as it is while being written.
async fn read(sources: &Sources, path: &Path) -> Result<Option<Entry>, Unavailable> {
    let path = path.to_owned();
    let read = move || {
        let (text, written) = match files::read_regular(&path, READ_MAX) {
            Ok(content) => content,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(unusable(&path, error)),
        };
        let Some(word) = text.split_whitespace().next() else { return Ok(None) };
        let pid = word.parse().ok().filter(|&pid| pid > 1);
        let pid = pid.ok_or_else(|| unusable(&path, "expected a process ID above 1"))?;
        Ok(Some(Entry { pid, written }))
    };
    sources.blocking(read).await
}

fn open(sources: &Sources, path: &Path, entry: Entry) -> Result<Option<Process>, Unavailable> {
    let file_age = entry.written.elapsed().unwrap_or_default();
    match Process::open(sources, entry.pid)? {
        Some(process) if file_age.saturating_sub(process.age()) > CLOCK_MARGIN => {
            Err(unusable(path, "stale, because it is older than the process that it names"))
        }
        process => Ok(process),
    }
}

fn unusable(path: &Path, problem: impl std::fmt::Display) -> Unavailable {
    Unavailable(format!("pid file {}: {problem} (check monitor-pid-file)", path.display()))
}
