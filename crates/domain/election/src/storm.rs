// SPDX-License-Identifier: GPL-2.0-or-later
//! Detects elections that do not end. The result is only logged.

use model::Instant;
use std::time::Duration;

/// The period over which won comparisons are counted, as in Pacemaker.
const INTERVAL: Duration = Duration::from_secs(2);

/// Counts won comparisons.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StormDetector {
    wins: usize,
    interval_end: Option<Instant>,
}

impl StormDetector {
    /// Counts a won comparison. Returns a warning if there have been too many for this number of members.
    pub fn count_win(&mut self, now: Instant, members: usize) -> Option<String> {
        if self.interval_end.is_none_or(|end| end < now) {
            *self = StormDetector { wins: 0, interval_end: Some(now + INTERVAL) };
            return None;
        }
        self.wins += 1;
        // Every member may legitimately outvote every other.
        (self.wins > (members + 1).pow(2)).then(|| {
            let wins = std::mem::take(&mut self.wins);
            format!("Election storm detected: {wins} wins in {} seconds", INTERVAL.as_secs())
        })
    }
}
