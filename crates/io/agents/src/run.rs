// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs an agent: one process, its own group, a time limit, its output kept within limits.
//!
//! Decides: how it is started, ended and watched. Given: an [`Invocation`]. Leaves to others: what the [`Outcome`] means,
//! and what must not be done as long as something is left of an agent that was killed ([`Remains`]).
//!
//! Who runs agents may end before they do: they go on then, and are in the [`Ledger`] if there is one.

mod ledger;
mod process;
mod remains;

pub use ledger::{Ledger, Orphan};
pub use remains::Remains;

use crate::standard::Call;
use crate::surroundings::PRIVATE;
use nix::sys::signal::Signal;
use nix::unistd::{Gid, Pid, Uid};
use std::future::Future;
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};

/// Of each output this much is kept; the rest is read and dropped, so that the agent is not held up.
pub const OUTPUT_LIMIT: usize = 1 << 20;

/// How long a killed agent may take to be gone before that is told: it is stuck in the system.
const KILL_WAIT: Duration = Duration::from_secs(5);

/// Output may still be in the pipe when the agent has gone. If what it started holds the pipe open there is no end to
/// wait for, so this is how long the pipe has to be silent.
const SILENCE: Duration = Duration::from_millis(20);

/// What it started may also go on talking. What the agent itself said last is read long before this.
const LAST_WORDS: Duration = Duration::from_secs(1);

/// What to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invocation {
    /// The file.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// Variables besides the inherited ones.
    pub environment: Vec<(String, String)>,
    /// Where it begins.
    pub folder: PathBuf,
    /// What it reads.
    pub stdin: String,
    /// How long it may take; zero for no limit.
    pub timeout_ms: u64,
    /// If it has to be killed, what it has started lives.
    pub dies_alone: bool,
    /// As whom it runs, if not as ourselves. It has no other groups then.
    pub user: Option<(Uid, Gid)>,
}

/// How it ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// By itself, with this code.
    Exited(i32),
    /// By this signal, which we did not send.
    Signalled(String),
    /// It was killed at its time limit.
    TimedOut,
    /// It was killed because nobody wants it any more.
    Cancelled,
    /// It could not be started.
    NotStarted {
        /// What kind of error.
        kind: ErrorKind,
        /// The error.
        message: String,
    },
}

/// The end of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Its process.
    pub pid: Option<u32>,
    /// How it ended.
    pub end: End,
    /// What it wrote.
    pub stdout: String,
    /// What it complained.
    pub stderr: String,
}

/// Runs it to its end; kills it (and all in its group) when its time is over or `cancel` is ready.
pub async fn run(invocation: &Invocation, cancel: impl Future<Output = ()>) -> Outcome {
    watch(invocation, None, cancel).await.0
}

/// The same. If it was killed and something of it is still there a while later, that is given back, too. As long as it is there,
/// the ledger tells of it.
pub async fn watch(
    invocation: &Invocation,
    ledger: Option<(&Ledger, &Call<'_>)>,
    cancel: impl Future<Output = ()>,
) -> (Outcome, Option<Remains>) {
    let mut command = Command::new(&invocation.program);
    command
        .args(&invocation.arguments)
        .envs(invocation.environment.iter().map(|(name, value)| (name, value)))
        .stdin(if invocation.stdin.is_empty() { Stdio::null() } else { Stdio::piped() })
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .current_dir(&invocation.folder)
        .process_group(0);
    for name in PRIVATE {
        command.env_remove(name);
    }
    if let Some((user, group)) = invocation.user {
        // Whoever sets the user has other groups dropped, too (std::os::unix::process::CommandExt::uid).
        command.uid(user.as_raw()).gid(group.as_raw());
    }
    let mut child = match spawn(&mut command).await {
        Ok(child) => child,
        Err(error) => {
            let message = error.to_string();
            let message = message.split(" (os error").next().unwrap_or_default().to_owned();
            let end = End::NotStarted { kind: error.kind(), message };
            return (Outcome { pid: None, end, stdout: String::new(), stderr: String::new() }, None);
        }
    };
    let pid = child.id();
    let leader = pid.and_then(|pid| i32::try_from(pid).ok()).map(Pid::from_raw);
    let mut entry = ledger.zip(leader).and_then(|((ledger, call), pid)| ledger.begun(pid, call));
    let (mut stdout, mut stderr) = (Gathered::default(), Gathered::default());
    let (mut out, mut err, stdin) = (child.stdout.take(), child.stderr.take(), child.stdin.take());
    let feed = async {
        if let Some(mut pipe) = stdin {
            // An agent that does not read its options has itself to blame: what it does then is its result.
            let _ = pipe.write_all(invocation.stdin.as_bytes()).await;
        }
    };
    let limit = async {
        match invocation.timeout_ms {
            0 => std::future::pending().await,
            ms => tokio::time::sleep(Duration::from_millis(ms)).await,
        }
    };
    let end = {
        let gather = async {
            tokio::join!(stdout.fill(&mut out), stderr.fill(&mut err), feed);
            std::future::pending::<()>().await;
        };
        tokio::select! {
            biased;
            status = child.wait() => status.map_or_else(|error| lost(&error), ended),
            () = limit => End::TimedOut,
            () = cancel => End::Cancelled,
            () = gather => End::Cancelled,
        }
    };
    // What is left of its group after a normal end (a daemon it started) is meant to stay.
    let mut left = None;
    if matches!(end, End::TimedOut | End::Cancelled) {
        let entry = entry.take().map(ledger::Entry::killed);
        let mut remains = Remains::killed(child, invocation.dies_alone, entry);
        if tokio::time::timeout(KILL_WAIT, remains.gone()).await.is_err() {
            tracing::error!("{} (process {pid:?}) does not end after SIGKILL", invocation.program.display());
            left = Some(remains);
        }
    } else if let Some(entry) = entry {
        entry.over();
    }
    let rest = async { tokio::join!(stdout.drain(&mut out), stderr.drain(&mut err)) };
    // What was read until then is kept.
    let _ = tokio::time::timeout(LAST_WORDS, rest).await;
    (Outcome { pid, end, stdout: stdout.into_text(), stderr: stderr.into_text() }, left)
}

/// A file that was just written may still be open for writing in a process that is being forked: then try again.
async fn spawn(command: &mut Command) -> std::io::Result<Child> {
    for _ in 0..20 {
        match spawn_with_default_priority(command) {
            Err(error) if error.kind() == ErrorKind::ExecutableFileBusy => {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            other => return other,
        }
    }
    spawn_with_default_priority(command)
}

/// Keeps the daemon's nice value and scheduling policy from agents and the services they start, as `action_launch_child` in
/// Pacemaker's `services_linux.c` does. A child inherits both from the thread that spawns it.
fn spawn_with_default_priority(command: &mut Command) -> std::io::Result<Child> {
    if sys::process::has_default_priority() {
        return command.spawn();
    }
    let runtime = tokio::runtime::Handle::current();
    let spawn = || {
        if let Err(error) = sys::process::reset_priority() {
            tracing::debug!("Could not reset the priority of an agent: {error}");
        }
        let _context = runtime.enter();
        command.spawn()
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, spawn)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn ended(status: ExitStatus) -> End {
    match (status.code(), status.signal()) {
        (Some(code), _) => End::Exited(code),
        (None, Some(signal)) => {
            End::Signalled(Signal::try_from(signal).map_or_else(|_| signal.to_string(), |s| s.to_string()))
        }
        (None, None) => End::Signalled("an unknown".to_owned()),
    }
}

fn lost(error: &std::io::Error) -> End {
    End::NotStarted { kind: error.kind(), message: format!("its end cannot be learnt: {error}") }
}

#[derive(Default)]
struct Gathered {
    bytes: Vec<u8>,
    ended: bool,
}

impl Gathered {
    async fn fill(&mut self, pipe: &mut Option<impl AsyncRead + Unpin>) {
        while self.read_once(pipe).await {}
    }

    async fn drain(&mut self, pipe: &mut Option<impl AsyncRead + Unpin>) {
        while matches!(tokio::time::timeout(SILENCE, self.read_once(pipe)).await, Ok(true)) {}
    }

    /// Whether there may be more. Cancel-safe: what was read is kept at once.
    async fn read_once(&mut self, pipe: &mut Option<impl AsyncRead + Unpin>) -> bool {
        let Some(pipe) = pipe.as_mut().filter(|_| !self.ended) else { return false };
        let mut chunk = [0; 8192];
        match pipe.read(&mut chunk).await {
            Ok(0) | Err(_) => self.ended = true,
            Ok(count) => {
                let room = OUTPUT_LIMIT.saturating_sub(self.bytes.len()).min(count);
                self.bytes.extend_from_slice(chunk.get(..room).unwrap_or_default());
            }
        }
        !self.ended
    }

    /// As text that a message or the CIB can have in it.
    fn into_text(self) -> String {
        let text = String::from_utf8_lossy(&self.bytes);
        let readable = |c: char| !c.is_control() || matches!(c, '\n' | '\t' | '\r');
        let shown = text.chars().filter(|&c| c != '\0');
        shown.map(|c| if readable(c) { c } else { char::REPLACEMENT_CHARACTER }).collect()
    }
}
