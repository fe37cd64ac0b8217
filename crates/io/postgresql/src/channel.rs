// SPDX-License-Identifier: GPL-2.0-or-later
//! The link between the actions and the worker. An action writes the orders into a file, where a new worker finds them too.
//! Then it connects to the worker's socket, and gets a line after each decision that follows.

use crate::resource::Resource;
use crate::server::read_text;
use agents::native::{Error, Parameters, Result};
use nix::fcntl::{Flock, FlockArg};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use replication::{Goal, Hosts, Report};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::time::{Duration, Instant};

const LINE_BYTES_MAX: u64 = 1 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The role, and the parameters that can be reloaded. The worker of an earlier release may read this, so fields are only added.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Orders {
    pub goal: Goal,
    /// `None` if the parameter is invalid. That must not stop a database which has its members in its records.
    pub hosts: Option<Hosts>,
    pub password: Option<String>,
}

impl Orders {
    pub fn new(goal: Goal, parameters: &Parameters) -> Orders {
        let hosts = parameters.get("members").and_then(Hosts::parse);
        Orders { goal, hosts, password: parameters.get("password").map(str::to_owned) }
    }
}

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
    /// A promotion has failed. This outlasts the restart that follows.
    NotPromoted,
    /// The last monitor has found the server hanging.
    Hangs,
}

impl Note {
    const fn file(self) -> &'static str {
        match self {
            Note::NotPromoted => "not-promoted",
            Note::Hangs => "hangs",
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
    fn lock(&self) -> io::Result<Option<Flock<File>>> {
        let file =
            File::options().create(true).truncate(false).write(true).open(self.0.join("worker.pid"))?;
        Ok(Flock::lock(file, FlockArg::LockExclusiveNonblock).ok())
    }

    pub fn has_worker(&self) -> bool {
        self.lock().is_ok_and(|lock| lock.is_none())
    }

    /// Kills the worker with its rewind or copy. The server has a process group of its own.
    pub fn kill_worker(&self, deadline: Instant) -> Result<()> {
        while self.has_worker() {
            let pid = read_text(&self.0.join("worker.pid")).ok().and_then(|text| text.trim().parse().ok());
            // The group may have just ended.
            let _ = pid.filter(|&pid| pid > 1).map(|pid| killpg(Pid::from_raw(pid), Signal::SIGKILL));
            if Instant::now() >= deadline {
                return Err(Error::failed("The agent's worker does not exit; its disk may hang"));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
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
        let Some(mut lock) = self.lock()? else { return Ok(None) };
        lock.set_len(0)?;
        lock.write_all(format!("{}\n", std::process::id()).as_bytes())?;
        // A killed worker leaves its socket.
        let _ = std::fs::remove_file(self.0.join("socket"));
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
}

/// The worker's end.
pub struct Listener {
    _lock: Flock<File>,
    socket: UnixListener,
    watchers: Vec<UnixStream>,
}

impl Listener {
    /// Sleeps until an action connects, and returns whether one has.
    pub fn wait(&mut self, timeout: Duration) -> bool {
        let timeout = PollTimeout::try_from(timeout).unwrap_or(PollTimeout::MAX);
        // An interruption only shortens the sleep.
        let _ = poll(&mut [PollFd::new(self.socket.as_fd(), PollFlags::POLLIN)], timeout);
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
