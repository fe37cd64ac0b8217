// SPDX-License-Identifier: GPL-2.0-or-later
//! Tries the connections that this member would need after a failover. A standby whose `pg_hba.conf`, `listen_addresses` or
//! firewall admits no other works well until it is promoted.

use super::publisher::shortened;
use super::remote::Remote;
use model::NodeName;
use replication::{Names, Report, State};
use std::collections::BTreeMap;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(10);
/// The interval after a failure, and while the primary cannot commit. One failure is not reported, since the server may just
/// have stopped.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// A server can accept the connection and then hang.
const ATTEMPT_TIME: Duration = Duration::from_secs(15);
/// The time that a primary gets to recover before a standby offers to go on without it. TCP resumes only some seconds after a
/// network has returned.
const GRACE: Duration = Duration::from_secs(3);

/// A rewind and a copy also connect to the database `postgres`. This does so without one of the clients' connections.
const TO_DATABASE: &str = "\\connect -reuse-previous=on replication=database";

struct Peer {
    /// The attempt runs beside the worker's loop, because a silent server takes seconds.
    running: Option<Child>,
    begun_at: Instant,
    /// The start of the last attempt, if it has succeeded.
    reached_at: Option<Instant>,
    failures: u32,
    error: String,
    /// The attempts in a row that could replicate, but not connect to a database.
    refusals: u32,
}

#[derive(Default)]
pub struct Access {
    peers: BTreeMap<NodeName, Peer>,
    /// The end of the grace of a primary that cannot commit.
    alarm: Option<Instant>,
}

impl Access {
    pub fn poll(&mut self, remote: &Remote<'_>) {
        let now = Instant::now();
        let is_ailing = remote.peers.values().any(Report::is_ailing_primary);
        self.alarm = is_ailing.then(|| self.alarm.unwrap_or(now + GRACE));
        self.peers.values_mut().for_each(Peer::collect);
        // The verdict on a standby lasts through an election, in which it matters.
        let has_server = |node: &NodeName| remote.peers.get(node).is_some_and(|report| report.port != 0);
        self.peers.retain(|node, peer| peer.running.is_some() || has_server(node));
        for (node, _) in remote.peers.iter().filter(|(node, report)| is_serving(node, report)) {
            let new = || Peer {
                running: None,
                begun_at: now,
                reached_at: None,
                failures: 0,
                error: String::new(),
                refusals: 0,
            };
            let peer = self.peers.entry(node.clone()).or_insert_with(new);
            let interval = if peer.reached_at.is_some() && !is_ailing { INTERVAL } else { RETRY_INTERVAL };
            let is_asked = self.alarm.is_some_and(|alarm| (peer.begun_at..now).contains(&alarm));
            if peer.running.is_none() && (is_asked || now >= peer.begun_at + interval) {
                peer.begin(remote, node);
            }
        }
    }

    /// Whether the primary cannot commit, so that the worker should look often.
    pub const fn is_alarmed(&self) -> bool {
        self.alarm.is_some()
    }

    /// Returns the value of [`Report::reaches`].
    pub fn reached(&self) -> Option<Names> {
        let alarm = self.alarm.filter(|alarm| *alarm <= Instant::now())?;
        let reached = self.peers.iter().filter(|(_, peer)| peer.reached_at >= Some(alarm));
        Some(reached.map(|(node, _)| node.clone()).collect())
    }

    /// Whether the last attempt began after this time, and has succeeded.
    pub fn has_reached(&self, node: &NodeName, since: Instant) -> bool {
        self.peers.get(node).is_some_and(|peer| peer.reached_at >= Some(since))
    }

    /// Names a member that admits this one's replication, but not its rewind or copy.
    pub fn error(&self) -> Option<String> {
        let (node, peer) = self.peers.iter().find(|(_, peer)| peer.refusals > 1)?;
        Some(format!("it could be neither rewound nor copied from {node}: {}", peer.error))
    }

    /// Returns the members that this one cannot connect to, with the errors.
    pub fn unreachable(&self) -> BTreeMap<NodeName, String> {
        let failing = self.peers.iter().filter(|(_, peer)| peer.failures > 1);
        failing.map(|(node, peer)| (node.clone(), peer.error.clone())).collect()
    }
}

impl Peer {
    fn begin(&mut self, remote: &Remote<'_>, node: &NodeName) {
        self.begun_at = Instant::now();
        let psql = remote.conninfo(node).and_then(|conninfo| remote.question(&conninfo));
        let spawn = |mut psql: std::process::Command| {
            psql.args(["-q", "-c", TO_DATABASE])
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .map_err(|it| format!("psql: {it}"))
        };
        match psql.map_err(|error| error.reason).and_then(spawn) {
            Ok(child) => self.running = Some(child),
            Err(error) => self.fail(&error),
        }
    }

    fn collect(&mut self) {
        let is_late = self.begun_at.elapsed() > ATTEMPT_TIME;
        let has_ended = |child: &mut Child| is_late || !child.try_wait().is_ok_and(|status| status.is_none());
        let Some(mut child) = self.running.take_if(has_ended) else { return };
        match child.kill().and_then(|()| child.wait_with_output()) {
            Ok(output) if !output.stdout.is_empty() => {
                (self.failures, self.reached_at) = (0, Some(self.begun_at));
                self.refusals = if output.status.success() { 0 } else { self.refusals.saturating_add(1) };
                self.error =
                    shortened(String::from_utf8_lossy(&output.stderr).trim_start_matches("\\connect: "));
            }
            Ok(output) if output.stderr.is_empty() => self.fail("the server does not answer"),
            Ok(output) => {
                self.fail(String::from_utf8_lossy(&output.stderr).trim_start_matches("psql: error: "))
            }
            Err(error) => self.fail(&error.to_string()),
        }
    }

    fn fail(&mut self, error: &str) {
        (self.failures, self.reached_at, self.error) =
            (self.failures.saturating_add(1), None, shortened(error));
    }
}

/// A replica is never anybody's source.
fn is_serving(node: &NodeName, report: &Report) -> bool {
    matches!(report.state, State::Primary(_) | State::Streaming | State::Connecting) && report.is_member(node)
}
