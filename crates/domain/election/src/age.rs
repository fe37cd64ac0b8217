// SPDX-License-Identifier: GPL-2.0-or-later
//! The local node's age: the CPU time that its votes carry, and that it compares with its peers' votes.

use model::{Instant, Now};
use std::time::Duration;

/// The age is read again only after this long without a vote. If it grew while votes were in flight, two nodes
/// could each be older than the other's last vote, and challenge each other for ever.
const CACHE_LIFETIME: Duration = Duration::from_secs(20);

/// The age, held constant during an election.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct CachedAge {
    /// The time of the last use, and the age.
    cached: Option<(Instant, Duration)>,
}

impl CachedAge {
    pub fn get(&mut self, now: Now) -> Duration {
        let age = match self.cached {
            Some((used_at, age)) if now.instant.since(used_at) <= CACHE_LIFETIME => age,
            // Votes carry microseconds: with a finer value, two equal nodes would each be the older one. Zero is
            // reserved for ineligible nodes (rule E4).
            _ => Duration::from_micros(u64::try_from(now.cpu.as_micros()).unwrap_or(u64::MAX).max(1)),
        };
        self.cached = Some((now.instant, age));
        age
    }
}
