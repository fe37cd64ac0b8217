// SPDX-License-Identifier: GPL-2.0-or-later
//! Tries the connections that this member would need after a failover. A standby whose `pg_hba.conf`, `listen_addresses` or
//! firewall admits no other works well until it is promoted.

use super::publisher::shortened;
use super::remote::Remote;
use model::NodeName;
use replication::{Report, State};
use std::collections::BTreeMap;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(10);
/// The interval after a failure. One failure is not reported, since the server may just have stopped.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

struct Attempt {
    due_at: Instant,
    failures: u32,
    error: String,
}

#[derive(Default)]
pub struct Access {
    peers: BTreeMap<NodeName, Attempt>,
    /// The probe runs beside the worker's loop, because a silent server takes seconds.
    running: Option<(NodeName, Child)>,
}

impl Access {
    pub fn poll(&mut self, remote: &Remote<'_>) {
        let ended = self.running.take_if(|(_, child)| !child.try_wait().is_ok_and(|status| status.is_none()));
        if let Some((node, Ok(output))) = ended.map(|(node, child)| (node, child.wait_with_output()))
            && let Some(attempt) = self.peers.get_mut(&node)
        {
            let (failures, pause) = if output.status.success() {
                (0, INTERVAL)
            } else {
                (attempt.failures.saturating_add(1), RETRY_INTERVAL)
            };
            let error =
                shortened(String::from_utf8_lossy(&output.stderr).trim_start_matches("psql: error: "));
            *attempt = Attempt { due_at: Instant::now() + pause, failures, error };
        }
        // The verdict on a standby lasts through an election, in which it matters.
        self.peers.retain(|node, _| remote.peers.get(node).is_some_and(|report| report.port != 0));
        for (node, _) in remote.peers.iter().filter(|(_, report)| is_serving(report)) {
            let first =
                || Attempt { due_at: Instant::now() + RETRY_INTERVAL, failures: 0, error: String::new() };
            let is_due = self.peers.entry(node.clone()).or_insert_with(first).due_at <= Instant::now();
            if is_due && self.running.is_none() {
                let psql = remote.conninfo(node).and_then(|conninfo| remote.question(&conninfo));
                let child = psql
                    .ok()
                    .and_then(|mut psql| psql.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().ok());
                self.running = child.map(|child| (node.clone(), child));
            }
        }
    }

    /// Returns the members that this one cannot connect to, with the errors.
    pub fn unreachable(&self) -> BTreeMap<NodeName, String> {
        self.peers
            .iter()
            .filter(|(_, it)| it.failures > 1)
            .map(|(node, it)| (node.clone(), it.error.clone()))
            .collect()
    }
}

fn is_serving(report: &Report) -> bool {
    matches!(report.state, State::Primary(_) | State::Streaming)
}
