// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides when to try the connections that this member would need after a failover, and what their results show. A standby whose
//! `pg_hba.conf`, `listen_addresses` or firewall admits no other works well until it is promoted.

use crate::{Names, Report, Reports, State, View};
use model::{Instant, NodeName};
use std::collections::BTreeMap;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(10);
/// The interval after a failure, and while the primary cannot commit. One failure is not reported, since the server may just
/// have stopped.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The time that a primary gets to recover before a standby offers to go on without it. TCP resumes only some seconds after a
/// network has returned.
const GRACE: Duration = Duration::from_secs(3);

/// The result of one attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Contact {
    Reached,
    /// Replication works, but the connection to a database, which a rewind and a copy need, has this error.
    Refused(String),
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Peer {
    begun_at: Instant,
    is_running: bool,
    /// The start of the last attempt, if it could replicate.
    reached_at: Option<Instant>,
    /// The last result, and whether the one before was of the same kind.
    last: Option<(Contact, bool)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Contacts {
    peers: BTreeMap<NodeName, Peer>,
    /// The end of the grace of a primary that cannot commit.
    alarm: Option<Instant>,
}

impl Contacts {
    /// Returns the members for which an attempt is to begin now.
    pub fn begin(&mut self, now: Instant, reports: &Reports) -> Vec<NodeName> {
        let is_ailing = reports.values().any(Report::is_ailing_primary);
        self.alarm = is_ailing.then(|| self.alarm.unwrap_or(now + GRACE));
        // The verdict on a standby lasts through an election, in which it matters.
        self.peers.retain(|node, peer| peer.is_running || reports.get(node).is_some_and(|it| it.port != 0));
        let mut due = Vec::new();
        for (node, _) in reports.iter().filter(|(node, report)| is_serving(node, report)) {
            let new = Peer { begun_at: now, is_running: false, reached_at: None, last: None };
            let peer = self.peers.entry(node.clone()).or_insert(new);
            let interval = if peer.reached_at.is_some() && !is_ailing { INTERVAL } else { RETRY_INTERVAL };
            let is_asked = self.alarm.is_some_and(|alarm| peer.begun_at < alarm && alarm <= now);
            if !peer.is_running && (is_asked || now >= peer.begun_at + interval) {
                (peer.begun_at, peer.is_running) = (now, true);
                due.push(node.clone());
            }
        }
        due
    }

    pub fn end(&mut self, node: &NodeName, result: Contact) {
        let Some(peer) = self.peers.get_mut(node) else { return };
        let kind = std::mem::discriminant(&result);
        let is_repeated = peer.last.as_ref().is_some_and(|(last, _)| std::mem::discriminant(last) == kind);
        peer.is_running = false;
        peer.reached_at = (!matches!(result, Contact::Failed(_))).then_some(peer.begun_at);
        peer.last = Some((result, is_repeated));
    }

    /// Whether the primary cannot commit, so that the worker should look often.
    pub const fn is_alarmed(&self) -> bool {
        self.alarm.is_some()
    }

    /// Whether the last attempt began after this time, and has succeeded.
    pub fn has_reached(&self, node: &NodeName, since: Instant) -> bool {
        self.peers.get(node).is_some_and(|peer| peer.reached_at >= Some(since))
    }

    /// Names a member that admits this one's replication, but not its rewind or copy.
    pub fn error(&self) -> Option<String> {
        self.peers.iter().find_map(|(node, peer)| match &peer.last {
            Some((Contact::Refused(error), true)) => {
                Some(format!("it could be neither rewound nor copied from {node}: {error}"))
            }
            _ => None,
        })
    }

    /// Adds the results to the member's report.
    pub fn complete(&self, now: Instant, view: &View, report: &mut Report) {
        let failing = self.peers.iter().filter_map(|(node, peer)| match &peer.last {
            Some((Contact::Failed(error), true)) => Some((node.clone(), error.clone())),
            _ => None,
        });
        report.unreachable = failing.collect();
        // Once it has replayed its WAL, it may well connect and cure the primary.
        let is_ready =
            report.state == State::Streaming || report.state == State::Connecting && !view.is_replaying();
        let reached =
            |alarm| Names::from_iter(self.peers.keys().filter(|it| self.has_reached(it, alarm)).cloned());
        report.reaches = self.alarm.filter(|alarm| is_ready && *alarm <= now).map(reached);
    }
}

/// A replica is never anybody's source.
fn is_serving(node: &NodeName, report: &Report) -> bool {
    matches!(report.state, State::Primary(_) | State::Streaming | State::Connecting) && report.is_member(node)
}
