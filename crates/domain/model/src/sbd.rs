// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD's settings, and the formulas for its timeouts (rules F5 and F9).

use crate::lease::WATCHDOG_MARGIN;
use std::fmt;
use std::time::Duration;

/// The watchdog's timeout unless it is configured, see sbd(8).
pub const WATCHDOG_DEFAULT_S: u32 = 5;

/// Returns the seconds that a value of `SBD_WATCHDOG_TIMEOUT` stands for. It may have a unit.
pub fn watchdog_s(setting: &str) -> u32 {
    let seconds = crate::lenient::timeout_ms(setting).and_then(|ms| u32::try_from(ms / 1000).ok());
    seconds.filter(|seconds| *seconds > 0).unwrap_or(WATCHDOG_DEFAULT_S)
}

/// How long SBD keeps feeding the watchdog after its last healthy check, with the defaults of sbd(8): loop timeout (1 s), I/O
/// timeout (3 s), and one more loop.
pub const REACTION_S: u32 = 5;

/// Returns the time after which a node that was cut off has been reset. `uncertainty_s` is how long it may take to learn that it
/// has lost quorum.
pub const fn reset_within_s(watchdog_s: u32, uncertainty_s: u32) -> u32 {
    watchdog_s.saturating_add(uncertainty_s).saturating_add(REACTION_S)
}

/// The transient node attribute at which an idle node lets its watchdog fire.
pub const TEST_ATTRIBUTE: &str = "#watchdog-test";

/// The private node attribute with the [`WatchdogTest`] that is in progress.
pub const TEST_PROGRESS_ATTRIBUTE: &str = "#watchdog-unfed";

/// A sign of life of a node whose watchdog is being tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchdogTest {
    /// The time since the last feeding.
    pub unfed_ms: u32,
    /// The timeout that the driver reports.
    pub timeout_ms: u32,
    /// That timeout less the driver's pretimeout.
    pub earliest_ms: u32,
    /// The digest of the machine, the driver and its timeouts.
    pub setup: u64,
}

impl WatchdogTest {
    /// The time between two signs of life, and so the precision of the result.
    pub const INTERVAL: Duration = Duration::from_millis(100);

    /// Whether the reports have ended too soon for the watchdog to be the cause. The last one may not have left the node.
    pub fn is_early(self) -> bool {
        Duration::from_millis(self.earliest_ms.saturating_sub(self.unfed_ms).into())
            > WATCHDOG_MARGIN + Self::INTERVAL
    }

    /// Whether the watchdog is taken for broken, and fed again.
    pub fn is_given_up(self) -> bool {
        self.unfed_ms >= self.timeout_ms.saturating_mul(2).saturating_add(2000)
    }

    /// Parses what `Display` writes.
    pub fn parse(text: &str) -> Option<WatchdogTest> {
        let [unfed_ms, timeout_ms, earliest_ms, setup] = Vec::from_iter(text.split('/'))[..] else {
            return None;
        };
        Some(WatchdogTest {
            unfed_ms: unfed_ms.parse().ok()?,
            timeout_ms: timeout_ms.parse().ok()?,
            earliest_ms: earliest_ms.parse().ok()?,
            setup: setup.parse().ok()?,
        })
    }
}

impl fmt::Display for WatchdogTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}/{}", self.unfed_ms, self.timeout_ms, self.earliest_ms, self.setup)
    }
}

/// Returns for how long SBD bears with unhealthy daemons (rule F5). With `fencing-watchdog-lease`, the watchdog's timeout may be
/// shorter than an election or a respawn.
pub fn patience_s(watchdog_s: u32, uses_leases: bool) -> u32 {
    if uses_leases { watchdog_s.max(WATCHDOG_DEFAULT_S) } else { watchdog_s }
}

/// The disks of `SBD_DEVICE`: separated by semicolons.
pub fn disks(line: &str) -> Vec<String> {
    line.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}
