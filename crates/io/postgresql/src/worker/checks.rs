// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the process that answers [role checks](crate::role_checks).

use crate::role_checks::{ACTION, Update};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const RETRY_PAUSE: Duration = Duration::from_secs(2);

struct Server {
    address: SocketAddr,
    child: Child,
    /// Never blocks. A process that does not read is replaced.
    input: UnixStream,
    told: Option<Update>,
    started_at: Instant,
}

#[derive(Default)]
pub struct Checks {
    server: Option<Server>,
    /// The last failure, until a process has run for some time.
    failure: Option<(String, Instant)>,
}

impl Checks {
    pub fn tell(&mut self, address: Option<SocketAddr>, update: Update) {
        if let Some(server) = self.server.take_if(|server| Some(server.address) != address) {
            server.end();
        }
        let Some(address) = address else { return self.failure = None };
        if self.server.is_none() && self.failure.as_ref().is_some_and(|(_, at)| at.elapsed() < RETRY_PAUSE) {
            return;
        }
        let server = self.server.take().map_or_else(|| Server::start(address), Ok);
        match server.and_then(|server| server.tell(update)) {
            Ok(server) => {
                self.failure.take_if(|_| server.started_at.elapsed() > RETRY_PAUSE);
                self.server = Some(server);
            }
            Err(error) => {
                self.failure = Some((format!("it answers no role checks: {error}"), Instant::now()))
            }
        }
    }

    pub fn error(&self) -> Option<String> {
        self.failure.as_ref().map(|(text, _)| text.clone())
    }
}

/// Ends the process that a dead worker has left on this address.
fn end_orphan(address: SocketAddr) -> io::Result<()> {
    let (arguments, begun) = ([crate::NAME, ACTION, &address.to_string()].map(str::to_owned), Instant::now());
    let mut all = process_table::all()?;
    all.retain(|it| it.arguments().is_ok_and(|its| its == arguments) && it.is_in_own_namespace("net"));
    for orphan in all {
        while kill(Pid::from_raw(orphan.pid), Signal::SIGKILL).is_ok()
            && !orphan.has_ended()
            && begun.elapsed() < RETRY_PAUSE
        {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    Ok(())
}

impl Server {
    fn start(address: SocketAddr) -> io::Result<Server> {
        end_orphan(address)?;
        let (input, theirs) = UnixStream::pair()?;
        input.set_nonblocking(true)?;
        let mut command = Command::new("/proc/self/exe");
        command
            .arg0(crate::NAME)
            .args([ACTION, &address.to_string()])
            .env_clear()
            .env("OCF_EXIT_REASON_PREFIX", "");
        let child = command.stdin(std::os::fd::OwnedFd::from(theirs)).stderr(Stdio::piped()).spawn()?;
        Ok(Server { address, child, input, told: None, started_at: Instant::now() })
    }

    fn tell(mut self, update: Update) -> io::Result<Server> {
        let line = (self.told.replace(update) != Some(update))
            .then(|| serde_json::to_string(&update))
            .transpose()?;
        let is_told = line.is_none_or(|line| self.input.write_all((line + "\n").as_bytes()).is_ok());
        if is_told && self.child.try_wait()?.is_none() { Ok(self) } else { Err(io::Error::other(self.end())) }
    }

    /// Returns its last words.
    fn end(mut self) -> String {
        match self.child.kill().and_then(|()| self.child.wait_with_output()) {
            Ok(output) if output.stderr.is_empty() => format!("its process has ended with {}", output.status),
            Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
            Err(error) => error.to_string(),
        }
    }
}
