// SPDX-License-Identifier: GPL-2.0-or-later
//! A client on a machine outside the cluster, which inserts rows through the database's own console and records each acknowledgement.

use super::database::Database;
use crate::tour::testbed::Testbed;
use crate::trace;
use anyhow::{Context, Result};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

pub(super) const WRITE_INTERVAL: Duration = Duration::from_millis(200);

/// The time after which the client gives up on a write, and connects again.
pub(super) const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Copy)]
pub(super) struct Pace {
    pub interval: Duration,
    pub timeout: Duration,
    pub reconnect_delay: Duration,
}

/// Slow enough for several labs on a loaded host.
pub(super) const PATIENT: Pace =
    Pace { interval: WRITE_INTERVAL, timeout: WRITE_TIMEOUT, reconnect_delay: Duration::from_millis(500) };

#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledged {
    pub row: u64,
    /// When the client began this write, on the trace's clock.
    pub sent_at: Duration,
    pub at: Duration,
}

/// The client writes until its last clone is dropped.
#[derive(Clone)]
pub(super) struct Client(Arc<Mutex<Vec<Acknowledged>>>);

impl Client {
    /// Starts it on the first machine without Corosync. Its connections go to the `hosts` in turn.
    pub fn start(testbed: &Testbed, database: Database, hosts: &[&str], pace: Pace) -> Result<Client> {
        let console = |host: &&str| {
            let mut console = testbed.inside(&testbed.remotes()[0])?;
            console.args(database.console(host).split(' ')).process_group(0);
            console.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
            Ok(console)
        };
        let consoles = hosts.iter().map(console).collect::<Result<_>>()?;
        let client = Client(Arc::default());
        let log = Arc::downgrade(&client.0);
        std::thread::spawn(move || write(consoles, database, pace, &log));
        Ok(client)
    }

    pub fn acknowledged(&self) -> Vec<Acknowledged> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn last(&self) -> Option<Acknowledged> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).last().copied()
    }

    pub fn has_written_since(&self, since: Duration) -> bool {
        self.last().is_some_and(|last| last.at > since)
    }
}

fn write(mut consoles: Vec<Command>, database: Database, pace: Pace, log: &Weak<Mutex<Vec<Acknowledged>>>) {
    let mut session = None;
    for row in 1.. {
        let Some(log) = log.upgrade() else { return };
        session = session.or_else(|| Session::open(&mut consoles[0]).ok());
        let sent_at = trace::now();
        if session.as_mut().is_some_and(|session| session.commit(&database.insert(row), pace.timeout)) {
            log.lock().unwrap_or_else(PoisonError::into_inner).push(Acknowledged {
                row,
                sent_at,
                at: trace::now(),
            });
            std::thread::sleep(pace.interval);
        } else {
            session = None;
            consoles.rotate_left(1);
            std::thread::sleep(pace.reconnect_delay);
        }
    }
}

struct Session {
    console: Child,
    replies: Receiver<String>,
}

impl Session {
    fn open(console: &mut Command) -> Result<Session> {
        let (mut console, (sender, replies)) = (console.spawn()?, channel());
        let output = BufReader::new(console.stdout.take().context("the console has no output")?);
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Session { console, replies })
    }

    fn commit(&mut self, statements: &str, timeout: Duration) -> bool {
        self.console.stdin.as_mut().is_some_and(|input| writeln!(input, "{statements}").is_ok())
            && self.replies.recv_timeout(timeout).is_ok_and(|reply| reply == "1")
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // `nsenter` runs the console as its child.
        let _ = killpg(Pid::from_raw(self.console.id().cast_signed()), Signal::SIGKILL);
        let _ = self.console.wait();
    }
}
