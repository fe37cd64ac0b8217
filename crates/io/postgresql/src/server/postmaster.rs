// SPDX-License-Identifier: GPL-2.0-or-later
//! The server's main process, and its shutdown.

use super::archiver::Archiver;
use super::control::Control;
use super::processes::{self, POLL_INTERVAL, is_server};
use super::read_text;
use super::sql::{self, Failure, Session};
use crate::journal::log;
use crate::resource::Resource;
use agents::native::Result;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use replication::Lsn;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The time for the standbys and the archiver to get the shutdown's checkpoint. A stalled one would take a minute, or for ever.
/// The next primary archives what is left (rule D13).
const HANDOVER_GRACE: Duration = Duration::from_millis(500);
/// The time for a standby to get as far as the best, before a shutdown.
const CATCH_UP_GRACE: Duration = Duration::from_millis(200);
/// The best standby has stalled too if it confirms nothing for this long.
const STALL_TIME: Duration = Duration::from_secs(3);
/// The time for the sessions to end. The shutdown's checkpoint waits for them, and meanwhile no client is served.
const SESSIONS_GRACE: Duration = Duration::from_secs(10);
/// The time for the archiver when the worker restarts a server.
const LINGER_MAX: Duration = Duration::from_secs(2);
/// The time for an immediate shutdown.
const QUIT_GRACE: Duration = Duration::from_secs(1);

/// The content of `postmaster.pid` (`pidfile.h`), while its process runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Postmaster {
    pub pid: Pid,
    pub port: u16,
    /// The first of `unix_socket_directories`.
    socket_folder: PathBuf,
    /// Empty until the server handles signals.
    status: String,
}

fn pid_file(resource: &Resource) -> Option<String> {
    read_text(&resource.pgdata.join("postmaster.pid")).ok()
}

impl Postmaster {
    pub fn find(resource: &Resource) -> Option<Postmaster> {
        let text = pid_file(resource)?;
        let line = |number: usize| text.lines().nth(number - 1).unwrap_or_default().trim();
        let pid = line(1).parse().ok().filter(|&pid| pid > 1 && is_server(pid, &resource.pgdata))?;
        Some(Postmaster {
            pid: Pid::from_raw(pid),
            port: line(4).parse().unwrap_or_default(),
            socket_folder: resource.pgdata.join(line(5)),
            status: line(8).to_owned(),
        })
    }

    /// Returns the ID in a pid file that a dead server has left. A server in single-user mode writes it with a minus sign.
    pub fn stale_pid(resource: &Resource) -> Option<i32> {
        let pid = pid_file(resource)?.lines().next()?.trim().trim_start_matches('-').parse().ok()?;
        (!is_server(pid, &resource.pgdata)).then_some(pid)
    }

    pub fn socket(&self) -> PathBuf {
        self.socket_folder.join(format!(".s.PGSQL.{}", self.port))
    }

    /// Whether it neither has just been launched nor is shutting down.
    pub fn takes_orders(&self) -> bool {
        !matches!(self.status.as_str(), "" | "stopping")
    }

    /// Ends a server that has completed its shutdown's checkpoint some time ago, and may wait for its archiver for ever.
    pub fn end_if_lingering(&self, resource: &Resource) {
        let written = resource.pgdata.join("global/pg_control").metadata().and_then(|it| it.modified());
        let is_old = written.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > LINGER_MAX));
        if is_old && Control::read(&resource.pgdata).is_ok_and(|it| it.is_shut_down) {
            self.signal(Signal::SIGQUIT);
        }
    }

    pub fn signal(&self, signal: Signal) {
        // The postmaster may have just exited, which the caller finds out by looking again.
        let _ = kill(self.pid, signal);
    }
}

/// The shutdown's checkpoint waits for each WAL sender, and one with a full socket does not react until `wal_sender_timeout`.
/// So this ends those that do not catch up, except for a best one that moves, and returns them.
fn end_stalled_senders(session: &mut Session, has_successor: bool) -> std::result::Result<Vec<i32>, Failure> {
    let rows = session.rows("SELECT pg_current_wal_flush_lsn() AS lsn WHERE NOT pg_is_in_recovery()")?;
    let Some(lsn) = rows.first().and_then(|row| row.get::<Lsn>("lsn")) else { return Ok(Vec::new()) };
    let goal = match has_successor && best_moves(session, lsn)? {
        true => format!("least('{lsn}', (SELECT max(flush_lsn) FROM pg_stat_replication))"),
        false => format!("'{lsn}'"),
    };
    let behind = format!("SELECT pid FROM pg_stat_replication WHERE flush_lsn < {goal}");
    let limit = Instant::now() + CATCH_UP_GRACE;
    while !session.rows(&behind)?.is_empty() && Instant::now() < limit {
        std::thread::sleep(POLL_INTERVAL);
    }
    let ended = session.rows(&format!("SELECT pid, pg_terminate_backend(pid) FROM ({behind}) AS behind"))?;
    Ok(ended.iter().filter_map(|row| row.get("pid")).collect())
}

fn best_moves(session: &mut Session, end: Lsn) -> std::result::Result<bool, Failure> {
    let mut best = || {
        let rows = session.rows("SELECT max(flush_lsn) AS lsn FROM pg_stat_replication")?;
        Ok::<_, Failure>(rows.first().and_then(|row| row.get::<Lsn>("lsn")).unwrap_or(end))
    };
    let (first, limit) = (best()?, Instant::now() + STALL_TIME);
    while first < end && best()? == first {
        if Instant::now() >= limit {
            return Ok(false);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(true)
}

fn until(limit: Instant, is_done: impl Fn() -> bool) {
    while !is_done() && Instant::now() < limit {
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Lists the processes of the clients and of extensions.
fn sessions(session: &mut Session) -> std::result::Result<Vec<i32>, Failure> {
    let rows = session
        .rows("SELECT pid FROM pg_stat_activity WHERE datid IS NOT NULL AND backend_type <> 'walsender'")?;
    Ok(rows.iter().filter_map(|row| row.get("pid")).collect())
}

/// Tries a fast shutdown, and leaves time for [`terminate`]. Without a successor, it waits for no standby: a node that has lost
/// all others has only seconds before its watchdog fires.
pub fn shut_down(resource: &Resource, has_successor: bool, deadline: Instant) {
    // A shutdown waits for each process.
    let found = Postmaster::find(resource).filter(|_| !processes::has_stopped_process(resource));
    let Some(postmaster) = found else { return };
    let limit = Instant::now() + deadline.saturating_duration_since(Instant::now()).mul_f32(0.8);
    let session = Session::open(resource, &postmaster, limit.min(Instant::now() + sql::PATIENCE));
    let prepare = |mut session| {
        Ok((
            Archiver::read(&mut session)?,
            end_stalled_senders(&mut session, has_successor)?,
            sessions(&mut session)?,
        ))
    };
    let (archiver, stalled, sessions) = match session.and_then(prepare) {
        // A server that hangs would use up all the time.
        Err(Failure::Timeout) => return,
        result => result.unwrap_or_default(),
    };
    let has_exited = || Postmaster::find(resource).is_none();
    postmaster.signal(Signal::SIGINT);
    let sessions_end = Instant::now() + SESSIONS_GRACE;
    let is_held_up =
        || Instant::now() > sessions_end && sessions.iter().any(|&pid| is_server(pid, &resource.pgdata));
    until(limit, || {
        // A sender blocks again when it tells its standby of the first signal. It may have exited just now.
        let senders = stalled.iter().filter(|&&pid| is_server(pid, &resource.pgdata));
        senders.for_each(|&pid| _ = kill(Pid::from_raw(pid), Signal::SIGTERM));
        has_exited() || is_held_up() || Control::read(&resource.pgdata).is_ok_and(|it| it.is_shut_down)
    });
    if is_held_up() {
        return log("A session does not end, so the server is shut down without a checkpoint");
    }
    until(limit.min(Instant::now() + HANDOVER_GRACE), has_exited);
    if !has_exited() && archiver.leave_command(resource) {
        // Until the postmaster has reaped the archiver, it would pass a signal on to the command.
        until(limit.min(Instant::now() + QUIT_GRACE), has_exited);
    }
}

/// Tries an immediate shutdown, and then SIGKILL.
pub fn terminate(resource: &Resource, deadline: Instant) -> Result<()> {
    if let Some(postmaster) = Postmaster::find(resource) {
        postmaster.signal(Signal::SIGQUIT);
        until(deadline.min(Instant::now() + QUIT_GRACE), || Postmaster::find(resource).is_none());
    }
    processes::kill(resource, deadline)
}
