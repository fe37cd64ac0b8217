// SPDX-License-Identifier: GPL-2.0-or-later
//! The local node's beacons, its open promises, and the resulting deadline.

use super::ring::Votes;
use model::{Flaw, Instant, flaw};
use std::collections::VecDeque;
use std::time::Duration;

/// The number of beacons whose times are kept. An answer to an older one still confirms, but shows nothing about the present.
const REMEMBERED: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Promise {
    number: u64,
    ends_at: Instant,
    /// A witness counts by the list that the beacon names, so only a majority of that one can replace the promise.
    votes: Votes,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Holder {
    /// The number of the last beacon; the first has 1.
    last: u64,
    /// When the latest beacons were sent, the last one first.
    sent: VecDeque<Instant>,
    /// A peer may rely on any of these. None is added after the deadline, which limits their number.
    promises: Vec<Promise>,
}

impl Holder {
    /// Returns the time by which this node must have been reset.
    pub fn deadline(&self) -> Option<Instant> {
        self.promises.iter().map(|promise| promise.ends_at).min()
    }

    pub fn check_invariants(&self) -> Result<(), String> {
        let numbers = self.promises.iter().map(|promise| promise.number);
        if numbers.chain([self.last]).is_sorted() {
            Ok(())
        } else {
            Err("the open promises are not in the order of their beacons".to_owned())
        }
    }

    pub fn last_number(&self) -> u64 {
        self.last
    }

    pub fn sent_at(&self, number: u64) -> Option<Instant> {
        self.sent.get(usize::try_from(self.last.checked_sub(number)?).ok()?).copied()
    }

    /// Records a beacon, and returns its number. Its promise binds from now on, whether or not anybody hears it.
    pub fn send(&mut self, now: Instant, term: Option<Duration>, votes: &Votes) -> u64 {
        self.last += 1;
        self.sent.truncate(REMEMBERED - 1);
        self.sent.push_front(now);
        match term {
            Some(term) => {
                self.promises.push(Promise { number: self.last, ends_at: now + term, votes: votes.clone() });
            }
            None if flaw::has(Flaw::LeaseEndsUnconfirmed) => self.promises.clear(),
            None => {}
        }
        self.last
    }

    /// Drops each promise after which a majority has confirmed a beacon. `confirms_after` takes a node and a beacon's number.
    pub fn count(&mut self, confirms_after: impl Fn(u32, u64) -> bool) {
        let is_replaced = |promise: &Promise| {
            promise.votes.is_majority(|node| confirms_after(node, promise.number))
                || flaw::has(Flaw::LeaseByMinority)
        };
        self.promises.retain(|promise| promise.number == self.last || !is_replaced(promise));
    }

    /// Ends all promises without a confirmation.
    pub fn release(&mut self) {
        self.promises.clear();
    }
}
