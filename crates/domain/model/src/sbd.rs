// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD's settings, and the formulas for its timeouts (rules F9 and F10).

use std::collections::BTreeMap;
use std::time::Duration;

/// The watchdog's timeout unless it is configured, see sbd(8).
pub const WATCHDOG_DEFAULT_S: u32 = 5;

/// How long SBD keeps feeding the watchdog after its last healthy check, with the defaults of sbd(8): loop timeout (1 s), I/O
/// timeout (3 s), and one more loop.
pub const REACTION_S: u32 = 5;

/// Returns the time after which a node that was cut off has been reset. `uncertainty_s` is how long it may take to learn that it
/// has lost quorum.
pub const fn reset_within_s(watchdog_s: u32, uncertainty_s: u32) -> u32 {
    watchdog_s.saturating_add(uncertainty_s).saturating_add(REACTION_S)
}

/// The transient node attribute with [`LeaseTimes::wait`] in milliseconds, while the node holds a lease.
pub const LEASE_ATTRIBUTE: &str = "#watchdog-lease";

/// The transient node attribute at which an idle node with a lease lets its watchdog fire.
pub const TEST_ATTRIBUTE: &str = "#watchdog-test";

/// Returns for how long a watchdog is left unfed in that test. One that has not fired by then is taken for broken.
pub fn test_duration(watchdog: Duration) -> Duration {
    2 * watchdog + Duration::from_secs(2)
}

/// The times of a node's lease (rule F10).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseTimes {
    /// The time between two requests for a confirmation.
    pub interval: Duration,
    /// The time from a confirmed request to the node's reset.
    pub term: Duration,
}

impl LeaseTimes {
    /// Limits the traffic of a tuned ring.
    pub const INTERVAL_MIN: Duration = Duration::from_millis(100);
    /// Twice the interval adds to the recovery time.
    const INTERVAL_MAX: Duration = Duration::from_millis(250);
    /// The time for Corosync's recovery and synchronization after it has agreed on a ring.
    const RING_MARGIN: Duration = Duration::from_millis(500);
    /// How late a watchdog may fire. Intel's TCO timer counts in ticks of 0.6 s (`seconds_to_ticks` in Linux's `iTCO_wdt.c`).
    pub const WATCHDOG_MARGIN: Duration = Duration::from_millis(700);

    /// `detection` is the sum of Corosync's `token`, `consensus` and `join`, for which the loss of another node stops all messages.
    pub fn new(detection: Duration, watchdog: Duration) -> LeaseTimes {
        let interval = (detection / 8).clamp(Self::INTERVAL_MIN, Self::INTERVAL_MAX);
        // Before a stall, the last confirmed request is two intervals old and the last feeding one. A new confirmation takes another.
        LeaseTimes { interval, term: Self::longest_stall(detection).max(watchdog) + 4 * interval }
    }

    /// Returns the stall that a lease outlasts: two losses in a row. A watchdog timeout up to this adds nothing to the term.
    pub fn longest_stall(detection: Duration) -> Duration {
        2 * detection + Self::RING_MARGIN
    }

    /// Returns the time after which a term that another node has counted must have ended in its reset. No clock gains more than a
    /// ninth on another: chrony slews by a twelfth at most (`maxslewrate` in chrony.conf(5)).
    pub fn expiry(term: Duration) -> Duration {
        term + term / 9 + Self::WATCHDOG_MARGIN
    }

    /// Returns a time that certainly has passed on the local clock while `span` has on another.
    pub fn at_least(span: Duration) -> Duration {
        span - span / 10
    }

    /// Returns the longest time from a node's failure until the others know that it was reset.
    pub fn wait(self) -> Duration {
        Self::expiry(self.term) + 2 * self.interval
    }
}

/// Returns for how long SBD bears with unhealthy daemons. The lease lets a user shorten the watchdog's timeout below what an election
/// or a respawn needs.
pub fn patience_s(watchdog_s: u32, has_lease: bool) -> u32 {
    if has_lease { watchdog_s.max(WATCHDOG_DEFAULT_S) } else { watchdog_s }
}

/// Parses the `NAME="value"` lines of a settings file, and ignores all others.
pub fn parse_settings(text: &str) -> BTreeMap<String, String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with('#'));
    let pairs = lines.filter_map(|line| line.strip_prefix("export ").unwrap_or(line).split_once('='));
    let unquoted = |value: &str| {
        let value = value.trim();
        for quote in ['"', '\''] {
            if let Some(inner) = value.strip_prefix(quote) {
                return inner.split(quote).next().unwrap_or_default().to_owned();
            }
        }
        value.split(" #").next().unwrap_or_default().trim().to_owned()
    };
    pairs.map(|(name, value)| (name.trim().to_owned(), unquoted(value))).collect()
}

/// The disks of `SBD_DEVICE`: separated by semicolons.
pub fn disks(line: &str) -> Vec<String> {
    line.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}
