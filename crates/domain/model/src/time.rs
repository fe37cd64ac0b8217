// SPDX-License-Identifier: GPL-2.0-or-later
//! Timestamps. A core never reads a clock: it receives `Now` with every input.

use std::fmt;
use std::ops::Add;
use std::time::Duration;

/// A monotonic timestamp, comparable only within one process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(Duration);

impl Instant {
    /// The instant at `elapsed` after the clock's origin.
    pub const fn since_origin(elapsed: Duration) -> Instant {
        Instant(elapsed)
    }

    /// The time since the clock's origin.
    pub const fn elapsed(self) -> Duration {
        self.0
    }

    /// The time since `earlier`, saturating at zero.
    pub fn since(self, earlier: Instant) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;
    fn add(self, span: Duration) -> Instant {
        Instant(self.0.saturating_add(span))
    }
}

/// A wall-clock timestamp: seconds and nanoseconds since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallTime {
    /// Seconds since the epoch.
    pub secs: i64,
    /// Nanoseconds within the second, 0 to 999,999,999.
    pub nanos: u32,
}

impl WallTime {
    /// Creates a timestamp from Unix time.
    pub const fn from_secs(secs: i64) -> WallTime {
        WallTime { secs, nanos: 0 }
    }
}

impl Add<Duration> for WallTime {
    type Output = WallTime;
    fn add(self, span: Duration) -> WallTime {
        let nanos = self.nanos + span.subsec_nanos();
        let carry = i64::from(nanos / 1_000_000_000);
        let secs = i64::try_from(span.as_secs()).unwrap_or(i64::MAX);
        WallTime { secs: self.secs.saturating_add(secs).saturating_add(carry), nanos: nanos % 1_000_000_000 }
    }
}

impl fmt::Display for WallTime {
    /// Formats as seconds since the epoch, as in the CIB.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.secs)
    }
}

/// The clock readings that a core receives with every input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time, for timers and durations.
    pub instant: Instant,
    /// Wall-clock time, for recorded timestamps.
    pub wall: WallTime,
    /// The process's user CPU time. Elections prefer the process with the most.
    pub cpu: Duration,
}
