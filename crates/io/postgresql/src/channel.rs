// SPDX-License-Identifier: GPL-2.0-or-later
//! The link between the actions and the worker. An action writes the orders into a file, where a new worker finds them too.
//! Then it connects to the worker's socket, and gets a line after each decision that follows.

use crate::orders::Orders;
use crate::resource::Resource;
use crate::server::read_text;
use agents::native::{Error, Result};
use nix::fcntl::{Flock, FlockArg};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use process_table::Process;
use replication::Report;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::time::{Duration, Instant};

const LINE_BYTES_MAX: u64 = 1 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// A killed worker that has not exited by then hangs in a write.
const EXIT_TIME: Duration = Duration::from_millis(500);
/// The files that the worker, and one that is killed but hangs, hold a lock on.
const WORKER: &str = "worker.pid";
const FORMER_WORKER: &str = "former-worker.pid";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    pub report: Report,
    /// Whether a server that a promotion needs is starting, replaying or being promoted.
    pub is_working: bool,
    /// The reason why this member cannot be elected.
    pub objection: Option<String>,
    /// Whether an upgrade has replaced the worker's program.
    pub is_outdated: bool,
}

/// A marker file that an action leaves for later ones.
#[derive(Clone, Copy)]
pub enum Note {
    /// A promotion has failed, or the primary has given way. This outlasts the restart that follows.
    NotPromoted,
    /// The last monitor has found the server hanging.
    Hangs,
    /// The other member of a pair waits for a waiver that this node's disk does not take.
    CannotWaive,
}

impl Note {
    const fn file(self) -> &'static str {
        match self {
            Note::NotPromoted => "not-promoted",
            Note::Hangs => "hangs",
            Note::CannotWaive => "cannot-waive",
        }
    }
}

pub struct Channel(PathBuf);

impl Channel {
    pub fn of(resource: &Resource) -> Channel {
        Channel(resource.runtime_folder())
    }

    /// Returns `None` unless the resource was started, or found running.
    pub fn orders(&self) -> Option<Orders> {
        serde_json::from_str(&read_text(&self.0.join("orders")).ok()?).ok()
    }

    pub fn order(&self, orders: &Orders) -> Result<()> {
        let write = || sys::files::replace(&self.0.join("orders"), &serde_json::to_vec(orders)?);
        write().map_err(Error::during(format_args!("write to {}", self.0.display())))
    }

    pub fn remove_orders(&self) {
        // They are missing if the resource is stopped.
        let _ = ["orders", "pgpass"].map(|name| std::fs::remove_file(self.0.join(name)));
    }

    pub fn password_file(&self) -> PathBuf {
        self.0.join("pgpass")
    }

    pub fn note(&self, note: Note, is_true: bool) {
        let file = self.0.join(note.file());
        // Without a note, things only take longer.
        let _ = if is_true { std::fs::write(file, "\n") } else { std::fs::remove_file(file) };
    }

    /// Returns `None` if there is no such note.
    pub fn age(&self, note: Note) -> Option<Duration> {
        Some(self.0.join(note.file()).metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default())
    }

    /// Returns the lock that a worker holds for its life; `None` if one does.
    fn lock(&self, name: &str) -> io::Result<Option<Flock<File>>> {
        let file = File::options().create(true).truncate(false).write(true).open(self.0.join(name))?;
        Ok(Flock::lock(file, FlockArg::LockExclusiveNonblock).ok())
    }

    pub fn has_worker(&self) -> bool {
        self.lock(WORKER).is_ok_and(|lock| lock.is_none())
    }

    /// Whether a worker that was killed may still complete a write. Its successor leaves the disk alone meanwhile.
    pub fn has_former_worker(&self) -> bool {
        self.lock(FORMER_WORKER).is_ok_and(|lock| lock.is_none())
    }

    fn worker(&self) -> Option<i32> {
        read_text(&self.0.join(WORKER)).ok()?.trim().parse().ok().filter(|&pid| pid > 1)
    }

    /// Whether the worker is in an uninterruptible sleep. Another would get no further.
    pub fn waits_for_disk(&self) -> bool {
        self.worker().is_some_and(|pid| Process::new(pid).stat().is_ok_and(|stat| stat.state == 'D'))
    }

    /// Kills the worker with its rewind or copy. The server has a process group of its own.
    pub fn kill_worker(&self, deadline: Instant) -> Result<()> {
        let mut killed_at = None;
        while self.has_worker() {
            // The group may have just ended, or the worker has yet to write its ID.
            if self.worker().is_some_and(|pid| killpg(Pid::from_raw(pid), Signal::SIGKILL).is_ok()) {
                killed_at.get_or_insert_with(Instant::now);
            }
            if killed_at.is_some_and(|at| at.elapsed() > EXIT_TIME) && !self.has_former_worker() {
                return self.leave_worker().map_err(Error::during("leave the hanging worker behind"));
            }
            if Instant::now() >= deadline {
                return Err(Error::failed("The agent's worker does not exit; its disk may hang"));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// After SIGKILL it runs no more of its program, but keeps its lock and its socket until the write returns.
    fn leave_worker(&self) -> io::Result<()> {
        self.remove_socket()?;
        std::fs::rename(self.0.join(WORKER), self.0.join(FORMER_WORKER))
    }

    fn remove_socket(&self) -> io::Result<()> {
        match std::fs::remove_file(self.0.join("socket")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// The address of a socket has at most 107 bytes, which a resource's ID could exceed.
    fn with_socket<T>(&self, open: impl FnOnce(String) -> io::Result<T>) -> io::Result<T> {
        let folder = File::open(&self.0)?;
        open(format!("/proc/self/fd/{}/socket", folder.as_raw_fd()))
    }

    /// Waits for the worker's socket.
    pub fn watch(&self, deadline: Instant) -> Result<Watch> {
        loop {
            match self.with_socket(UnixStream::connect) {
                Ok(stream) => return Ok(Watch(BufReader::new(stream))),
                Err(error) if Instant::now() >= deadline => {
                    return Err(Error::during("reach the agent's worker")(error));
                }
                Err(_) => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Returns `None` if another worker runs.
    pub fn listen(&self) -> io::Result<Option<Listener>> {
        let Some(mut lock) = self.lock(WORKER)? else { return Ok(None) };
        lock.set_len(0)?;
        lock.write_all(format!("{}\n", std::process::id()).as_bytes())?;
        // A killed worker leaves its socket.
        self.remove_socket()?;
        let socket = self.with_socket(UnixListener::bind)?;
        socket.set_nonblocking(true)?;
        Ok(Some(Listener { _lock: lock, socket, watchers: Vec::new() }))
    }
}

/// An action's end of the socket.
pub struct Watch(BufReader<UnixStream>);

impl Watch {
    /// Returns the next status; `None` if the worker has exited, or is silent until `deadline`.
    pub fn next(&mut self, deadline: Instant) -> Option<Status> {
        self.0.get_ref().set_read_timeout(Some(deadline.checked_duration_since(Instant::now())?)).ok()?;
        let mut line = String::new();
        self.0.by_ref().take(LINE_BYTES_MAX).read_line(&mut line).ok()?;
        serde_json::from_str(&line).ok()
    }

    /// Returns whether there is something to read, or the worker has exited.
    pub fn wait(&mut self, timeout: Duration) -> bool {
        !self.0.buffer().is_empty() || is_readable([self.0.get_ref().as_fd()], timeout)
    }
}

/// An interruption only shortens the sleep.
fn is_readable<'f>(any: impl IntoIterator<Item = BorrowedFd<'f>>, timeout: Duration) -> bool {
    let timeout = PollTimeout::try_from(timeout).unwrap_or(PollTimeout::MAX);
    let mut any = Vec::from_iter(any.into_iter().map(|fd| PollFd::new(fd, PollFlags::POLLIN)));
    poll(&mut any, timeout).is_ok_and(|ready| ready > 0)
}

/// The worker's end.
pub struct Listener {
    _lock: Flock<File>,
    socket: UnixListener,
    watchers: Vec<UnixStream>,
}

impl Listener {
    /// Sleeps until an action connects or the process of `pidfd` exits. Returns whether an action has connected.
    pub fn wait(&mut self, timeout: Duration, pidfd: Option<OwnedFd>) -> bool {
        is_readable(pidfd.iter().map(OwnedFd::as_fd).chain([self.socket.as_fd()]), timeout);
        let known = self.watchers.len();
        let new = self.socket.incoming().map_while(io::Result::ok);
        self.watchers.extend(new.filter(|stream| stream.set_nonblocking(true).is_ok()));
        self.watchers.len() > known
    }

    pub fn tell(&mut self, status: &Status) {
        if !self.watchers.is_empty() {
            let line = serde_json::to_string(status).unwrap_or_default() + "\n";
            self.watchers.retain_mut(|stream| stream.write_all(line.as_bytes()).is_ok());
        }
    }
}
