// SPDX-License-Identifier: GPL-2.0-or-later
//! The connection to one node's agent.

use crate::agent::{AGENT, Fault, GREETING, PATH};
use crate::decide::request::Request;
use crate::wire::{self, HEARTBEAT_INTERVAL};
use serde::de::DeserializeOwned;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;

/// The time to type a password, or to check a host key.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(300);
/// The lines that a login script may print.
const BANNER_LINES_MAX: usize = 1000;
/// The reason for a failure is at the end of the error output, after the server's banner.
const ERROR_BYTES_MAX: u64 = 4096;
const ERROR_LINES_MAX: usize = 8;
/// These notice a node that is gone. The user, the keys and the check of host keys are left to the user's configuration.
const SSH_OPTIONS: [&str; 7] =
    ["-T", "-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=6"];

pub struct Session {
    child: Child,
    requests: Sender<String>,
    lines: wire::Lines,
    /// The standard error of ssh and of the agent. ssh asks its questions on the terminal.
    errors: std::fs::File,
}

impl Session {
    /// Starts the agent on a host, or on this machine.
    pub fn open(host: Option<&str>) -> Result<Session, String> {
        let command = match host {
            Some(host) => ssh(host),
            None => {
                let mut command = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
                // Ctrl-C must not end a step halfway, such as between a node's power-off and its power-on.
                command.arg(AGENT).process_group(0);
                // These would turn it to a file or to another cluster.
                ["CIB_file", "CIB_shadow", "CIB_port"].iter().for_each(|name| _ = command.env_remove(name));
                command
            }
        };
        Session::start(command)
    }

    fn start(mut command: Command) -> Result<Session, String> {
        let program = command.get_program().display().to_string();
        let mut session =
            Session::spawn(&mut command).map_err(|error| format!("cannot run {program}: {error}"))?;
        for _ in 0..BANNER_LINES_MAX {
            match session.line(LOGIN_TIMEOUT)? {
                line if line == GREETING.as_bytes() => return Ok(session),
                line if line.starts_with(GREETING.trim_end_matches(|it| it != ' ').as_bytes()) => break,
                _ => {}
            }
        }
        Err("its agent is not understood: install the same release of Systole".to_owned())
    }

    fn spawn(command: &mut Command) -> io::Result<Session> {
        let errors = tempfile::tempfile()?;
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?).spawn()?;
        let (input, output) =
            child.stdin.take().zip(child.stdout.take()).ok_or_else(|| io::Error::other("no pipes"))?;
        let (requests, queue) = mpsc::channel();
        std::thread::Builder::new().spawn(move || forward(&queue, input))?;
        Ok(Session { child, requests, lines: wire::lines(output)?, errors })
    }

    pub fn send(&mut self, request: &Request) -> Result<(), String> {
        let line = serde_json::to_string(request).map_err(|error| error.to_string())?;
        self.requests.send(line).map_err(|_| self.last_words())
    }

    /// The outer error means that the session is of no further use.
    pub fn receive<T: DeserializeOwned>(&mut self, timeout: Duration) -> Result<Result<T, Fault>, String> {
        // The parser's error could quote a key.
        serde_json::from_slice(&self.line(timeout)?)
            .map_err(|_| "its answer is not understood: install the same release of Systole".to_owned())
    }

    fn line(&mut self, timeout: Duration) -> Result<Vec<u8>, String> {
        match self.lines.recv_timeout(timeout) {
            Ok(line) => line.map_err(|error| error.to_string()),
            Err(RecvTimeoutError::Timeout) => Err(format!("no answer within {} s", timeout.as_secs())),
            Err(RecvTimeoutError::Disconnected) => Err(self.last_words()),
        }
    }

    fn last_words(&self) -> String {
        let text = self.end_of_errors().unwrap_or_default();
        let lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty()));
        match lines.len().checked_sub(ERROR_LINES_MAX) {
            _ if lines.is_empty() => "the connection was closed".to_owned(),
            None | Some(0) => lines.join("\n"),
            Some(skipped) => format!("...\n{}", lines[skipped..].join("\n")),
        }
    }

    /// Leaves the file's position alone, which ssh shares.
    fn end_of_errors(&self) -> io::Result<String> {
        let mut bytes = [0; ERROR_BYTES_MAX as usize];
        let start = self.errors.metadata()?.len().saturating_sub(ERROR_BYTES_MAX);
        let length = self.errors.read_at(&mut bytes, start)?;
        Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
    }

    /// Ends the session at once. An agent behind ssh still finishes its request.
    pub fn abort(mut self) {
        // It may have exited.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Writes the requests, and heartbeats between them. The session learns of a failed write from the end of the agent's output.
fn forward(queue: &Receiver<String>, mut input: ChildStdin) -> io::Result<()> {
    loop {
        let line = match queue.recv_timeout(HEARTBEAT_INTERVAL) {
            Ok(request) => request,
            Err(RecvTimeoutError::Timeout) => String::new(),
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        };
        input.write_all((line + "\n").as_bytes())?;
    }
}

/// The remote command is the same for every node and request, and means the same to every shell.
fn ssh(host: &str) -> Command {
    let mut command = Command::new("ssh");
    command.args(SSH_OPTIONS).args(["--", host, &format!("env PATH={PATH} systole {AGENT}")]);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(script: &str) -> Result<Session, String> {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Session::start(command)
    }

    #[test]
    fn a_banner_is_skipped_and_a_loss_has_its_reason() {
        let script =
            format!("echo Welcome; echo '{GREETING}'; read -r request; echo '{{\"Ok\":7}}'; echo gone >&2");
        let mut session = session(&script).unwrap();
        session.send(&Request::Clock).unwrap();
        assert_eq!(session.receive::<i64>(LOGIN_TIMEOUT).unwrap().unwrap(), 7);
        assert_eq!(session.receive::<i64>(LOGIN_TIMEOUT).unwrap_err(), "gone");
    }

    #[test]
    fn a_long_banner_does_not_hide_the_reason() {
        let script =
            "seq -f 'Authorized use only, paragraph %g' 500 >&2; echo 'sudo: a password is required' >&2";
        let text = session(script).err().unwrap();
        assert!(text.ends_with("paragraph 500\nsudo: a password is required"), "{text}");
        assert_eq!(text.lines().count(), ERROR_LINES_MAX + 1);
    }

    #[test]
    fn an_idle_command_sends_heartbeats() {
        let script = format!("echo '{GREETING}'; read -r line; echo '{{\"Ok\":'${{#line}}'}}'");
        assert_eq!(session(&script).unwrap().receive::<i64>(LOGIN_TIMEOUT).unwrap().unwrap(), 0);
    }

    #[test]
    fn another_protocol_or_an_endless_banner_is_refused() {
        for script in ["echo systole-cluster-agent 99", "while echo noise; do :; done"] {
            assert!(session(script).is_err_and(|text| text.contains("same release")), "{script}");
        }
    }
}
