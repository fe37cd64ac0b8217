// SPDX-License-Identifier: GPL-2.0-or-later
//! I/O workers: one process for each disk, and the protocol by which it reports.
//!
//! An unresponsive disk blocks a process uninterruptibly. So a worker sends a heartbeat at every step, and is killed
//! after a timeout. It shares only a pipe with its parent: if it inherited standard output, the reader of that would
//! wait for its exit.

use crate::core::settings::Settings;
use crate::role::Role;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::process::{Child, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The first character of each line from a worker gives the line's type.
const STDOUT: char = 'o';
const STDERR: char = 'e';
const BEAT: char = '.';
const DONE: char = 'd';
const FAILED: char = 'f';

/// A worker's channel to its parent.
#[derive(Debug)]
pub struct Progress {
    last_beat: Option<Instant>,
    /// Whether reports are discarded.
    is_silent: bool,
}

impl Progress {
    /// Creates the channel, and has this process killed when its parent ends.
    pub fn of_worker() -> Progress {
        // It fails only for an invalid signal, see prctl(2). The first report notices a parent that has ended before.
        let _ = nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGKILL);
        let mut progress = Progress { last_beat: None, is_silent: false };
        progress.beat();
        progress
    }

    /// Creates a channel that discards reports, for callers that are not workers.
    pub const fn silent() -> Progress {
        Progress { last_beat: None, is_silent: true }
    }

    fn send_line(&mut self, kind: char, text: &str) {
        if self.is_silent {
            return;
        }
        self.last_beat = Some(Instant::now());
        let mut out = io::stdout().lock();
        if writeln!(out, "{kind}{text}").and_then(|()| out.flush()).is_err() {
            // The command has ended.
            std::process::exit(1);
        }
    }

    /// Sends a line for standard output.
    pub fn print_line(&mut self, line: &str) {
        self.send_line(STDOUT, line);
    }

    /// Sends a line for standard error.
    pub fn report_error(&mut self, line: &str) {
        self.send_line(STDERR, line);
    }

    /// Sends a heartbeat, at most every 200 ms.
    pub fn beat(&mut self) {
        if self.last_beat.is_none_or(|at| at.elapsed() > Duration::from_millis(200)) {
            self.send_line(BEAT, "");
        }
    }

    /// Sleeps while sending heartbeats.
    pub fn sleep(&mut self, duration: Duration) {
        let until = Instant::now() + duration;
        while let Some(left) = until.checked_duration_since(Instant::now()).filter(|left| !left.is_zero()) {
            std::thread::sleep(left.min(Duration::from_millis(500)));
            self.beat();
        }
    }

    /// Sends the result.
    pub fn end(&mut self, is_good: bool) {
        self.send_line(if is_good { DONE } else { FAILED }, "");
    }
}

/// A worker's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The index of the disk in the settings.
    pub disk: usize,
    /// Whether the task succeeded.
    pub is_good: bool,
}

/// Starts a worker for each of these disks, and passes their output and results to the callbacks until `ended` returns
/// false.
pub fn work(
    settings: &Settings,
    disks: &[usize],
    on_output: &mut dyn FnMut(&str),
    ended: &mut dyn FnMut(Outcome) -> bool,
) {
    let (sender, lines) = channel();
    let io_timeout = Duration::from_secs(u64::from(settings.io_s) + 1);
    let mut workers = Vec::new();
    for disk in disks.iter().copied() {
        match start(settings, disk, sender.clone()) {
            Ok(worker) => workers.push(worker),
            Err(error) => {
                eprintln!("sbd: cannot start a process: {error}");
                if !ended(Outcome { disk, is_good: false }) {
                    return;
                }
            }
        }
    }
    while !workers.is_empty() {
        let received = next(&lines, &workers, io_timeout);
        let outcome = match received {
            Some((disk, line)) => {
                for worker in workers.iter_mut().filter(|worker| worker.disk == disk) {
                    worker.last_report = Instant::now();
                }
                let Some(is_good) = forward_line(&line, on_output) else { continue };
                Outcome { disk, is_good }
            }
            None => {
                let silent = workers.iter().find(|worker| worker.last_report.elapsed() >= io_timeout);
                let Some(disk) = silent.map(|worker| worker.disk) else { continue };
                let path = settings.disks.get(disk).map(String::as_str).unwrap_or_default();
                eprintln!("{path}: I/O timed out after {}s", io_timeout.as_secs());
                Outcome { disk, is_good: false }
            }
        };
        workers.retain(|worker| worker.disk != outcome.disk);
        if !ended(outcome) {
            return;
        }
    }
}

fn next(
    lines: &Receiver<(usize, String)>,
    workers: &[Worker],
    io_timeout: Duration,
) -> Option<(usize, String)> {
    let oldest = workers.iter().map(|worker| worker.last_report.elapsed()).max().unwrap_or_default();
    match lines.recv_timeout(io_timeout.saturating_sub(oldest).max(Duration::from_millis(1))) {
        Ok((disk, line)) if workers.iter().any(|worker| worker.disk == disk) => Some((disk, line)),
        // A timeout, or a line from an abandoned worker.
        Ok(_) | Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => None,
    }
}

/// Forwards a worker's line. For the final line, returns whether the task succeeded.
fn forward_line(line: &str, on_output: &mut dyn FnMut(&str)) -> Option<bool> {
    let mut letters = line.chars();
    let kind = letters.next().unwrap_or(FAILED);
    match kind {
        STDOUT => on_output(letters.as_str()),
        // The reader may have closed the pipe.
        STDERR => drop(writeln!(io::stderr(), "{}", letters.as_str())),
        BEAT => {}
        DONE => return Some(true),
        _ => return Some(false),
    }
    None
}

/// Kills its process when dropped. That would otherwise write its message whenever its disk recovers (rule F7).
struct Worker {
    disk: usize,
    last_report: Instant,
    process: Arc<Mutex<Child>>,
}

impl Drop for Worker {
    fn drop(&mut self) {
        // The reader holds the lock only to reap a process that is exiting.
        if let Ok(mut process) = self.process.try_lock() {
            let _ = process.kill();
        }
    }
}

fn start(settings: &Settings, disk: usize, lines: Sender<(usize, String)>) -> io::Result<Worker> {
    let path = settings.disks.get(disk).cloned().unwrap_or_default();
    let mut command = Role::Worker(path.clone()).command();
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let pipe = child.stdout.take();
    let process = Arc::new(Mutex::new(child));
    let worker = Worker { disk, last_report: Instant::now(), process: Arc::clone(&process) };
    std::thread::spawn(move || {
        // The receiver ignores whatever follows a worker's result, and is dropped when it has enough.
        let send = |line| drop(lines.send((disk, line)));
        pipe.map(BufReader::new)
            .into_iter()
            .flat_map(|pipe| pipe.lines())
            .map_while(Result::ok)
            .for_each(send);
        let status = process.lock().unwrap_or_else(PoisonError::into_inner).wait();
        let how = status.map_or_else(|error| error.to_string(), |status| status.to_string());
        send(format!("{STDERR}{path}: I/O worker exited unexpectedly ({how})"));
        send(FAILED.to_string());
    });
    Ok(worker)
}
