// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells a large transition, whose work is worth batching, from a small one, in which nothing should wait.

use std::time::{Duration, Instant};

/// A series of events without a quiet time.
#[derive(Debug, Default)]
pub struct Burst {
    last: Option<Instant>,
    events: usize,
}

impl Burst {
    /// Counts an event, and returns its number in the burst, from 1. A pause of `quiet_time` begins a new burst.
    pub fn count(&mut self, now: Instant, quiet_time: Duration) -> usize {
        let continues = self.last.replace(now).is_some_and(|last| now.duration_since(last) < quiet_time);
        self.events = if continues { self.events + 1 } else { 1 };
        self.events
    }
}
