// SPDX-License-Identifier: GPL-2.0-or-later
//! Waits for the exit of a process that is not a child; see pidfd_open(2) and proc(5).

use crate::{Sources, Unavailable};
use nix::sys::resource::{Resource, getrlimit};
use nix::time::{ClockId, clock_gettime};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::time::{Instant, sleep};

/// Pidfds may use one in this many of the process's file descriptors. Agents and clients need the rest.
const DESCRIPTOR_SHARE: u64 = 2;

/// The unit of times in `/proc/PID/stat`. `USER_HZ` is 100 on all supported processors.
const TICK_MS: u64 = 10;

/// The time for a parent to reap a process. Until then, the agents' `kill -0` and `[ -d /proc/PID ]` succeed.
const REAP_TIMEOUT: Duration = Duration::from_millis(250);
const REAP_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A process that is being watched. The pidfd is close-on-exec, and keeps its meaning if the PID is reused.
#[derive(Debug)]
pub(crate) struct Process {
    pub pid: i32,
    start_ticks: u64,
    pidfd: AsyncFd<OwnedFd>,
    _counted: Arc<()>,
}

/// The way in which a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Exit code 0.
    Clean,
    /// A signal or another exit code.
    Crash,
    /// The parent has reaped the process before its status could be read.
    Unknown,
}

/// Fields of `/proc/PID/stat`.
struct Stat {
    is_zombie: bool,
    start_ticks: u64,
    wait_status: Option<i32>,
}

impl Stat {
    fn read(pid: i32) -> Option<Stat> {
        let stat = std::fs::read(format!("/proc/{pid}/stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // Field 2 is the name, which may contain any byte.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        let field = |number: usize| fields.get(number - 3).copied();
        Some(Stat {
            is_zombie: matches!(field(3)?, "Z" | "X"),
            start_ticks: field(22)?.parse().ok()?,
            wait_status: field(52).and_then(|status| status.parse().ok()),
        })
    }
}

impl Process {
    /// Opens a process, which may be a zombie; `None` if there is none with this ID.
    pub fn open(sources: &Sources, pid: i32) -> Result<Option<Process>, Unavailable> {
        let (limit, _) = getrlimit(Resource::RLIMIT_NOFILE).map_err(no_pidfd)?;
        if Arc::strong_count(&sources.pidfds) as u64 > limit / DESCRIPTOR_SHARE {
            return Err(no_pidfd(format!("the limit of {limit} open files is too low (raise LimitNOFILE)")));
        }
        let Some(id) = Pid::from_raw(pid.max(0)) else { return Ok(None) };
        let pidfd = match pidfd_open(id, PidfdFlags::empty()) {
            Ok(pidfd) => pidfd,
            // The latter two are for the ID of a thread, depending on the kernel's version.
            Err(Errno::SRCH | Errno::INVAL | Errno::NOENT) => return Ok(None),
            Err(error) => return Err(no_pidfd(format!("pidfd_open: {error}"))),
        };
        let Some(Stat { start_ticks, .. }) = Stat::read(pid) else { return Ok(None) };
        let pidfd = sys::register(pidfd, Interest::READABLE).map_err(no_pidfd)?;
        Ok(Some(Process { pid, start_ticks, pidfd, _counted: Arc::clone(&sources.pidfds) }))
    }

    /// Returns the time since the process was created.
    pub fn age(&self) -> Duration {
        let uptime = clock_gettime(ClockId::CLOCK_BOOTTIME).map_or(Duration::MAX, Duration::from);
        uptime.saturating_sub(Duration::from_millis(self.start_ticks.saturating_mul(TICK_MS)))
    }

    /// Returns the process's entry; `None` once it is reaped.
    fn stat(&self) -> Option<Stat> {
        Stat::read(self.pid).filter(|stat| stat.start_ticks == self.start_ticks)
    }

    pub fn is_running(&self) -> bool {
        self.stat().is_some_and(|stat| !stat.is_zombie)
    }

    /// Waits until the process has exited and is reaped, the latter for at most [`REAP_TIMEOUT`].
    pub async fn exit(&self) -> Result<Exit, Unavailable> {
        self.pidfd.readable().await.map_err(no_pidfd)?.retain_ready();
        let exit = match self.stat().and_then(|stat| stat.wait_status) {
            Some(0) => Exit::Clean,
            Some(_) => Exit::Crash,
            None => Exit::Unknown,
        };
        let deadline = Instant::now() + REAP_TIMEOUT;
        while self.stat().is_some() && Instant::now() < deadline {
            sleep(REAP_POLL_INTERVAL).await;
        }
        Ok(exit)
    }
}

fn no_pidfd(error: impl std::fmt::Display) -> Unavailable {
    Unavailable(format!("no further process can be watched: {error}"))
}
