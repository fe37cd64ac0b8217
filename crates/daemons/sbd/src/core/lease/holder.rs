// SPDX-License-Identifier: GPL-2.0-or-later
//! The local node's lease: its requests, their confirmations, and the resulting deadline.

use super::ring::Ring;
use model::{Flaw, Instant, flaw};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// Limits the unconfirmed requests of a node that has no majority.
const REQUESTS_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Request {
    number: u64,
    sent_at: Instant,
    /// The node has promised its reset by then.
    ends_at: Option<Instant>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Holder {
    /// The last confirmed request and all later ones. A peer may rely on any of them.
    requests: VecDeque<Request>,
    /// The last request that each peer has confirmed.
    confirmed: BTreeMap<u32, u64>,
    /// When the last confirmed request was sent.
    confirmed_at: Option<Instant>,
}

impl Holder {
    /// Returns the time by which this node must have been reset.
    pub fn deadline(&self) -> Option<Instant> {
        self.requests.iter().filter_map(|request| request.ends_at).min()
    }

    pub fn confirmed_at(&self) -> Option<Instant> {
        self.confirmed_at
    }

    pub fn sent_at(&self, number: u64) -> Option<Instant> {
        self.requests.iter().find(|request| request.number == number).map(|request| request.sent_at)
    }

    pub fn request(&mut self, now: Instant, number: u64, term: Option<Duration>) {
        if self.requests.len() >= REQUESTS_MAX
            && let Some(dropped) = self.requests.remove(1)
            && let Some(first) = self.requests.front_mut()
        {
            // The promise stays in force until a later request is confirmed.
            first.ends_at = first.ends_at.into_iter().chain(dropped.ends_at).min();
        }
        self.requests.push_back(Request { number, sent_at: now, ends_at: term.map(|term| now + term) });
    }

    /// Records that a peer has heard a request, which also confirms the earlier ones.
    pub fn confirm(&mut self, peer: u32, number: u64) {
        if self.sent_at(number).is_some() {
            let last = self.confirmed.entry(peer).or_insert(number);
            *last = number.max(*last);
        }
    }

    /// Lets the last request that a majority has confirmed replace the earlier ones.
    pub fn count(&mut self, now: Instant, local: u32, ring: &Ring) {
        let is_confirmed = |request: &Request| {
            let confirms = |node| node == local || self.confirmed.get(&node) >= Some(&request.number);
            ring.is_majority(confirms) || flaw::has(Flaw::LeaseByMinority)
        };
        let Some(last) = self.requests.iter().rposition(is_confirmed) else { return };
        self.requests.drain(..last);
        let Some(request) = self.requests.front_mut() else { return };
        let is_new = self.confirmed_at.replace(request.sent_at) != Some(request.sent_at);
        if is_new && flaw::has(Flaw::LeaseFromAnswer) {
            request.ends_at = request.ends_at.map(|at| at + now.since(request.sent_at));
        }
    }

    /// Withdraws all promises without a confirmation.
    pub fn release(&mut self) {
        self.requests.iter_mut().for_each(|request| request.ends_at = None);
    }
}
