// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a job in a process of its own session, which survives the command and its terminal.
//!
//! The command writes the job to the worker's standard input as JSON, and reads a [`Message`] from each line of its standard
//! output. The command passes SIGINT and SIGTERM on as a request to cancel.

use crate::core::{Event, Job};
use crate::system::{Equipment, execute};
use cib_client::CibLocation;
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, setsid};
use serde::{Deserialize, Serialize};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

/// The worker's name in the table of programs.
pub const WORKER: &str = "operation-worker";
/// The worker's command line. Each binary that calls [`run`] must answer it with [`worker`].
pub const WORKER_COMMAND: [&str; 2] = ["systole", WORKER];

/// Limit on a job's size in bytes, above that of a command line.
const JOB_BYTES_MAX: u64 = 16 << 20;
/// The longest delay before a signal is passed on.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Serialize, Deserialize)]
enum Message {
    Event(Event),
    Done,
    Failed { code: i32, text: Option<String>, details: Vec<String> },
}

/// The time for which a command stays attached to its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Follow {
    ToEnd,
    UntilBegun,
}

/// Carries out a job on the CIB that the environment selects, and passes its progress to `report`.
///
/// Only the local CIB manager gets a worker: a remote one may ask for a password, and a file has no cluster to wait for.
/// Equipment cannot be handed to one. Without a worker, SIGHUP cancels too.
pub fn run(
    job: &Job,
    equipment: &mut Equipment,
    follow: Follow,
    report: &mut dyn FnMut(Event),
) -> Result<(), Failure> {
    if !equipment.is_empty() || !matches!(CibLocation::from_environment(), Ok(CibLocation::Live)) {
        let signal = catch(&[SIGHUP, SIGINT, SIGTERM]).map_err(os_failure)?;
        return execute(job, equipment, &signal, report);
    }
    let signal = catch(&[SIGINT, SIGTERM]).map_err(os_failure)?;
    let (mut child, lines) = start(job).map_err(os_failure)?;
    let mut is_cancelled = false;
    loop {
        if signal.swap(0, Ordering::Relaxed) != 0 {
            if std::mem::replace(&mut is_cancelled, true) {
                return Err(Failure::new(
                    ExitCode::ERROR,
                    "cancelled; the clean-up goes on in the background",
                ));
            }
            // If the worker has exited, its last line follows.
            let _ = i32::try_from(child.id()).map(|pid| kill(Pid::from_raw(pid), Signal::SIGINT));
            report(Event::Note("Cancelling".to_owned()));
        }
        let message = match lines.recv_timeout(SIGNAL_INTERVAL) {
            Ok(message) => message,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => {
                let status = child.wait().map_err(os_failure)?;
                let text = format!(
                    "the worker ended with {status}; its temporary settings expire by themselves, but a node whose update has begun stays in standby"
                );
                return Err(Failure::new(ExitCode::ERROR, text));
            }
        };
        let result = match message {
            Message::Event(Event::Begun) if follow == Follow::UntilBegun => return Ok(()),
            Message::Event(event) => {
                report(event);
                continue;
            }
            Message::Done => Ok(()),
            Message::Failed { code, text, details } => {
                Err(Failure { code: ExitCode::new(code), text, details })
            }
        };
        child.wait().map_err(os_failure)?;
        return result;
    }
}

fn start(job: &Job) -> io::Result<(Child, mpsc::Receiver<Message>)> {
    // This path still works after an upgrade has replaced the binary.
    let mut command = Command::new("/proc/self/exe");
    let [program, name] = WORKER_COMMAND;
    command.arg0(program).arg(name).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn()?;
    let (mut stdin, stdout) = child.stdin.take().zip(child.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
    stdin.write_all(&serde_json::to_vec(job)?)?;
    let (sender, lines) = mpsc::channel();
    std::thread::spawn(move || {
        let lines = BufReader::new(stdout).lines().map_while(Result::ok);
        lines.filter_map(|line| serde_json::from_str(&line).ok()).try_for_each(|message| sender.send(message))
    });
    Ok((child, lines))
}

/// Runs the worker; the job is on standard input.
pub fn worker(_args: Vec<OsString>) -> ExitCode {
    // Fails only if a shell made this process a group leader.
    let _ = setsid();
    // A command that is suspended must not block the renewal of holds, so a thread does the writing.
    let (sender, messages) = mpsc::channel::<Message>();
    let writer = std::thread::spawn(move || {
        // The command may be gone.
        messages.iter().try_for_each(|message| writeln!(io::stdout(), "{}", serde_json::to_string(&message)?))
    });
    let result = catch(&[SIGHUP, SIGINT, SIGTERM]).map_err(os_failure).and_then(|signal| {
        let job: Job = serde_json::from_reader(io::stdin().lock().take(JOB_BYTES_MAX))
            .map_err(|error| Failure::usage(format_args!("the worker got no valid job: {error}")))?;
        execute(&job, &mut Equipment::default(), &signal, &mut |event| {
            drop(sender.send(Message::Event(event)))
        })
    });
    let (code, last) = match result {
        Ok(()) => (ExitCode::OK, Message::Done),
        Err(Failure { code, text, details }) => (code, Message::Failed { code: code.value(), text, details }),
    };
    let _ = sender.send(last);
    drop(sender);
    let _ = writer.join();
    code
}

/// Returns a cell that receives the number of each of these signals.
fn catch(signals: &[i32]) -> io::Result<Arc<AtomicUsize>> {
    let cell = Arc::new(AtomicUsize::new(0));
    for &signal in signals {
        signal_hook::flag::register_usize(signal, cell.clone(), signal.unsigned_abs() as usize)?;
    }
    Ok(cell)
}

fn os_failure(error: io::Error) -> Failure {
    Failure::new(ExitCode::OSERR, format_args!("cannot run the worker: {}", os_error_text(&error)))
}
