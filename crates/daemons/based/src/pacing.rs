// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides how long a history update may wait for others during a large transition.
//!
//! After any message, Corosync passes its token on at full speed until `seqno_unchanged_const` (30) rotations have
//! carried nothing (`message_handler_orf_token()` in `totemsrp.c` of 3.1.7). Those rotations cost far more CPU time than
//! the message, and messages that are sent together share them.

use crate::core::HistoryUpdate;
use runtime::Burst;
use std::time::{Duration, Instant};

/// The longest delay. Batches leave at multiples of this on the wall clock, so that nodes with synchronised clocks
/// send at the same time.
const PERIOD: Duration = Duration::from_millis(50);
/// The updates after a quiet time that never wait: the starts and first monitors of 16 resources.
const UNDELAYED_UPDATES: usize = 64;
/// The time without an update that ends a burst.
const QUIET_TIME: Duration = Duration::from_secs(1);

/// The current burst of the local controller's history updates.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    burst: Burst,
    /// The operations that began in this burst and have no result yet.
    running: usize,
}

impl Pacing {
    /// Counts an update, and returns its delay. `wall` is the time since the Unix epoch.
    pub fn delay(&mut self, update: HistoryUpdate, now: Instant, wall: Duration) -> Duration {
        let updates = self.burst.count(now, QUIET_TIME);
        if updates == 1 {
            self.running = 0;
        }
        self.running = match update {
            HistoryUpdate::Pending => self.running + 1,
            HistoryUpdate::Result => self.running.saturating_sub(1),
        };
        // With no operation running, no further update is to be expected before the DC has this one.
        if updates <= UNDELAYED_UPDATES || self.running == 0 {
            return Duration::ZERO;
        }
        PERIOD - Duration::from_nanos(u64::try_from(wall.as_nanos() % PERIOD.as_nanos()).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use HistoryUpdate::{Pending, Result};

    /// Returns the delays of updates that arrive at one time, in milliseconds.
    fn delays(pacing: &mut Pacing, start: Instant, at_ms: u64, updates: &[HistoryUpdate]) -> Vec<u128> {
        let at = Duration::from_millis(at_ms);
        updates.iter().map(|update| pacing.delay(*update, start + at, at).as_millis()).collect()
    }

    /// Returns a state in which the undelayed updates are used up, and no operation is running.
    fn busy(start: Instant) -> Pacing {
        let mut pacing = Pacing::default();
        for update in [Pending, Result] {
            let all = delays(&mut pacing, start, 0, &[update; UNDELAYED_UPDATES / 2]);
            assert_eq!(all, [0; UNDELAYED_UPDATES / 2]);
        }
        pacing
    }

    #[test]
    fn updates_of_a_long_burst_wait_for_the_same_instant() {
        let start = Instant::now();
        let mut pacing = busy(start);
        assert_eq!(delays(&mut pacing, start, 110, &[Pending, Pending]), [40, 40]);
        assert_eq!(delays(&mut pacing, start, 145, &[Result]), [5]);
    }

    #[test]
    fn the_result_of_the_last_running_operation_does_not_wait() {
        let start = Instant::now();
        let mut pacing = busy(start);
        assert_eq!(delays(&mut pacing, start, 10, &[Pending, Result, Pending, Result]), [40, 0, 40, 0]);
        // A recurring monitor reports without a pending entry.
        assert_eq!(delays(&mut pacing, start, 20, &[Result]), [0]);
    }

    #[test]
    fn a_quiet_time_ends_the_burst() {
        let start = Instant::now();
        let mut pacing = busy(start);
        assert_eq!(delays(&mut pacing, start, 10, &[Pending]), [40]);
        assert_eq!(delays(&mut pacing, start, 1010, &[Pending, Pending, Result]), [0; 3]);
    }
}
