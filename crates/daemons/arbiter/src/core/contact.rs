// SPDX-License-Identifier: GPL-2.0-or-later
//! The pace of the requests to the witness, and what their results say about it.

use super::pact::Access;
use model::Instant;
use std::time::Duration;

/// The time between two reads. It also keeps the connection open, which saves a claim three round trips.
const READ_INTERVAL: Duration = Duration::from_secs(3);
/// The pause after a failure, which grows from the first to the second: a claim may be waiting.
const RETRY_PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
/// The time without a usable witness after which the nodes do without it, if both lack it. Until then, the loss of one stops the other.
const PATIENCE: Duration = Duration::from_secs(8);
/// The latency above which a verdict may not fit into its usual time: the head start, an open request, a read and a write.
const SLOW_LATENCY: Duration = Duration::from_millis(600);
/// The least time that is allowed for those three requests.
const ALLOWANCE_MIN: Duration = Duration::from_millis(200);
/// Enough for a new connection, which takes three round trips, at that latency.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout after a slow answer or a failure, which may only show that the witness is slower still.
const SLOW_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default)]
pub(super) struct Contact {
    /// When the open request was made, and whether it is a write.
    open: Option<(Instant, bool)>,
    read_at: Option<Instant>,
    /// No request begins before this time.
    paused_until: Instant,
    /// The durations of the last requests that were answered, the latest first.
    latencies: [Duration; 3],
    /// See [`Contact::allowance`].
    allowance: Duration,
    unusable_since: Option<Instant>,
    /// The error of the last read, and (below) of the last write. A store can refuse only one of the two.
    read_error: Option<String>,
    write_error: Option<String>,
}

impl Contact {
    pub fn is_free(&self, now: Instant) -> bool {
        self.open.is_none() && self.paused_until <= now
    }

    pub fn is_read_due(&self, now: Instant) -> bool {
        self.read_at.is_none_or(|at| at + READ_INTERVAL <= now)
    }

    pub fn has_asked(&self) -> bool {
        self.read_at.is_some()
    }

    pub fn has_read_since(&self, time: Instant) -> bool {
        self.read_at.is_some_and(|at| at >= time)
    }

    pub fn begin(&mut self, now: Instant, is_write: bool) {
        self.open = Some((now, is_write));
    }

    /// `error` is `None` if the witness has answered, also with a conflict.
    pub fn end(&mut self, now: Instant, error: Option<String>) {
        let Some((began, is_write)) = self.open.take() else { return };
        if error.is_some() {
            let failing_for = self.unusable_since.map_or(Duration::ZERO, |since| now.since(since));
            self.paused_until = now + failing_for.clamp(RETRY_PAUSES.0, RETRY_PAUSES.1);
        } else {
            self.latencies = [now.since(began), self.latencies[0], self.latencies[1]];
            self.adjust_allowance();
        }
        if is_write {
            self.write_error = error;
        } else {
            (self.read_error, self.read_at) = (error, Some(began));
        }
    }

    /// Keeps a store that answers every write with a conflict from being flooded.
    pub fn pause(&mut self, now: Instant) {
        self.paused_until = now + RETRY_PAUSES.0;
    }

    pub fn has_failed_write(&self) -> bool {
        self.write_error.is_some()
    }

    /// Ends the doubt from a failed write that is no longer wanted.
    pub fn forget_write(&mut self) {
        self.write_error = None;
    }

    pub fn error(&self) -> Option<&str> {
        self.read_error.as_deref().or(self.write_error.as_deref())
    }

    pub fn latency(&self) -> Duration {
        self.latencies[0]
    }

    /// Returns the time to allow for a claim's requests.
    pub fn allowance(&self) -> Duration {
        self.allowance.max(ALLOWANCE_MIN)
    }

    /// Follows the median latency in steps, because each change reaches the CIB.
    fn adjust_allowance(&mut self) {
        let mut latencies = self.latencies;
        latencies.sort_unstable();
        let needed = 3 * latencies[1];
        if !(self.allowance() / 3..=self.allowance()).contains(&needed) {
            self.allowance = (needed + needed / 2).min(3 * SLOW_LATENCY);
        }
    }

    /// One late answer, as on a new connection, does not count.
    pub fn is_slow(&self) -> bool {
        self.latencies.iter().filter(|latency| **latency > SLOW_LATENCY).count() > 1
    }

    pub fn request_timeout(&self) -> Duration {
        let is_late = self.error().is_some() || self.latency() > SLOW_LATENCY || self.is_slow();
        if is_late { SLOW_REQUEST_TIMEOUT } else { REQUEST_TIMEOUT }
    }

    pub fn is_open(&self) -> bool {
        self.open.is_some()
    }

    pub fn judge(&mut self, now: Instant, sees_damage: bool) -> Access {
        if self.has_asked() && self.error().is_none() && !sees_damage {
            self.unusable_since = None;
            return Access::Good;
        }
        if now.since(*self.unusable_since.get_or_insert(now)) < PATIENCE {
            Access::Doubtful
        } else {
            Access::Bad
        }
    }

    /// Returns the times at which one of the answers above changes.
    pub fn deadlines(&self) -> impl Iterator<Item = Instant> {
        let others =
            [self.read_at.map(|at| at + READ_INTERVAL), self.unusable_since.map(|since| since + PATIENCE)];
        others.into_iter().flatten().chain([self.paused_until])
    }
}
