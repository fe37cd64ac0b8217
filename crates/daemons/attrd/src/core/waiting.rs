// SPDX-License-Identifier: GPL-2.0-or-later
//! Clients that wait for an update to reach a sync point.

use messages::attrd::SyncPoint;
use messages::core::ClientId;
use model::{Instant, NodeName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Timeout for the confirmations of all peers.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(15);

/// The recipient of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Answer {
    pub client: ClientId,
    pub request: i32,
}

#[derive(Debug)]
struct Waiter {
    answer: Answer,
    point: SyncPoint,
    /// The nodes that have not confirmed yet, for [`SyncPoint::Cluster`].
    unconfirmed: BTreeSet<NodeName>,
    deadline: Option<Instant>,
}

/// The waiting clients, by the call ID in their broadcast.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    last_call: i32,
    waiters: BTreeMap<i32, Waiter>,
}

impl Waiting {
    /// Adds a client that waits for the local sync point, and returns the call ID.
    pub fn for_local(&mut self, answer: Answer) -> i32 {
        self.add(Waiter { answer, point: SyncPoint::Local, unconfirmed: BTreeSet::new(), deadline: None })
    }

    /// Adds a client that waits for these nodes to confirm, and returns the call ID.
    pub fn for_cluster(&mut self, answer: Answer, nodes: BTreeSet<NodeName>, now: Instant) -> i32 {
        let deadline = Some(now + CONFIRMATION_TIMEOUT);
        self.add(Waiter { answer, point: SyncPoint::Cluster, unconfirmed: nodes, deadline })
    }

    fn add(&mut self, waiter: Waiter) -> i32 {
        loop {
            self.last_call = self.last_call.checked_add(1).unwrap_or(1);
            if !self.waiters.contains_key(&self.last_call) {
                break;
            }
        }
        self.waiters.insert(self.last_call, waiter);
        self.last_call
    }

    /// Records that a call was applied locally. Returns the client to answer, if any.
    pub fn done_here(&mut self, call: i32) -> Option<Answer> {
        self.waiters.get(&call).filter(|waiter| waiter.point == SyncPoint::Local)?;
        self.waiters.remove(&call).map(|waiter| waiter.answer)
    }

    /// Records a confirmation, by node key. Returns the client to answer, if any.
    pub fn confirmed(&mut self, call: i32, node: &NodeName) -> Option<Answer> {
        let waiter = self.waiters.get_mut(&call).filter(|waiter| waiter.point == SyncPoint::Cluster)?;
        waiter.unconfirmed.remove(node);
        waiter.unconfirmed.is_empty().then_some(())?;
        self.waiters.remove(&call).map(|waiter| waiter.answer)
    }

    /// Returns the nodes that clients wait for, once for each client.
    pub fn unconfirmed(&self) -> impl Iterator<Item = &NodeName> {
        self.waiters.values().flat_map(|waiter| &waiter.unconfirmed)
    }

    /// Stops waiting for a node that cannot confirm. Returns the clients to answer.
    pub fn gone(&mut self, node: &NodeName) -> Vec<Answer> {
        let calls: Vec<i32> = self.waiters.keys().copied().collect();
        calls.into_iter().filter_map(|call| self.confirmed(call, node)).collect()
    }

    /// Removes a disconnected client.
    pub fn forget(&mut self, client: ClientId) {
        self.waiters.retain(|_, waiter| waiter.answer.client != client);
    }

    /// Removes and returns the clients that have timed out.
    pub fn expire(&mut self, now: Instant) -> Vec<Answer> {
        let late = |waiter: &Waiter| waiter.deadline.is_some_and(|deadline| deadline <= now);
        let answers =
            self.waiters.values().filter(|waiter| late(waiter)).map(|waiter| waiter.answer).collect();
        self.waiters.retain(|_, waiter| !late(waiter));
        answers
    }

    /// Returns the earliest deadline.
    pub fn next_timeout(&self) -> Option<Instant> {
        self.waiters.values().filter_map(|waiter| waiter.deadline).min()
    }
}
