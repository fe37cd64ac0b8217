// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's timers and their table of deadlines.

use model::{Instant, NodeName};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// The delay before the configuration is read, after a change or a failed read.
    ReadCib,
    /// Date rules in the configuration need another evaluation.
    Recheck,
    /// The backoff after a failed metadata request.
    Describe(String),
    /// A job's delay, before its first or next try.
    Job(u64),
    /// A device search has timed out.
    Search(u64),
    /// A deadline of an operation that this fencer drives.
    Operation(Deadline, String),
    /// No peer has acknowledged a relayed request to fence this node.
    Relay(String),
    /// The fencer that was to try a device has not answered.
    Rehearsal(String),
    /// A request has waited too long for the CIB manager.
    Admission(u64),
    /// The local SBD's state is read again.
    InspectSbd,
    /// The timeouts of Corosync and SBD are read again.
    ReadTimeouts,
    /// The leases are read again, because an operation may end with one.
    InspectLeases,
    /// The progress and the time of `fencing-disarmed` are checked.
    Disarming,
    /// A peer that has sent other messages should have sent a bulletin.
    Bulletin(NodeName),
    /// The fencer's stop has waited too long for the CIB or for receipts.
    Withdrawal,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Deadline {
    /// Not all peers have answered the query.
    Query,
    /// The target's answer is no longer awaited if another peer can act.
    TargetReply,
    /// The peer that was asked has not answered.
    Peer,
    /// The target's watchdog must have fired.
    Watchdog,
    /// The operation has taken too long.
    Total,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Timers(BTreeMap<Timer, Instant>);

impl Timers {
    pub fn set(&mut self, timer: Timer, now: Instant, after: Duration) {
        self.0.insert(timer, now + after);
    }

    pub fn clear(&mut self, timer: &Timer) {
        self.0.remove(timer);
    }

    pub fn clear_operation(&mut self, id: &str) {
        self.0.retain(|timer, _| !matches!(timer, Timer::Operation(_, of) if of == id));
    }

    pub fn is_set(&self, timer: &Timer) -> bool {
        self.0.contains_key(timer)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Timer> {
        self.0.keys()
    }

    pub fn next(&self) -> Option<Instant> {
        self.0.values().min().copied()
    }

    /// Removes and returns the earliest expired timer.
    pub fn pop_due(&mut self, now: Instant) -> Option<Timer> {
        let due = self.0.iter().filter(|(_, at)| **at <= now).min_by_key(|(_, at)| **at)?;
        let timer = due.0.clone();
        self.0.remove(&timer);
        Some(timer)
    }
}
