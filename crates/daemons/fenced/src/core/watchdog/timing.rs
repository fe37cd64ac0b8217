// SPDX-License-Identifier: GPL-2.0-or-later
//! The least wait for a node's SBD, whatever is configured (rule F9).

use super::{Announcer, Watchdog};
use crate::core::Effect;
use crate::core::io::Purpose;
use crate::core::timers::Timer;
use messages::fencer::SbdState;
use model::reset_time::Timeouts;
use model::sbd::{WATCHDOG_DEFAULT_S, reset_within_s};
use std::time::Duration;

/// How soon a reload of Corosync is noticed. Each reading costs a connection to it.
const READING_INTERVAL: Duration = Duration::from_secs(5);

/// The value of `fencing-watchdog-timeout`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Timeout {
    /// Zero if no node is fenced by its watchdog.
    pub seconds: u32,
    /// The option is negative: twice the watchdog's timeout. `seconds` is based on the local watchdog then.
    pub is_automatic: bool,
}

impl Watchdog {
    /// Returns the wait for a node's watchdog: the configured one, unless that is too short.
    pub(super) fn wait_s(&self, node: &str) -> u32 {
        let configured_s = match self.exchange.announcements.get(node).map(|last| last.state) {
            Some(SbdState::Armed { timeout_s }) if self.timeout.is_automatic => timeout_s.saturating_mul(2),
            _ => self.timeout.seconds,
        };
        configured_s.max(self.reset_s(node))
    }

    /// Returns the time from a cut to the node's reset. The node's own word counts, and so does the local Corosync's, since a
    /// reload may have reached only one of the two. A node that has not said is taken to be set up like this one.
    fn reset_s(&self, node: &str) -> u32 {
        let last = self.exchange.announcements.get(node);
        let announced_s = last.map_or(0, |last| last.reset_s);
        let by_local_values = match (last.map(|last| last.state), self.timeouts.disk) {
            (Some(SbdState::Armed { timeout_s }), _) => {
                reset_within_s(timeout_s, self.timeouts.uncertainty_s)
            }
            (_, Some(disk)) if announced_s > 0 => {
                reset_within_s(disk.watchdog_s, self.timeouts.uncertainty_s)
            }
            _ => self.own_reset_s(),
        };
        announced_s.max(by_local_values)
    }

    pub(super) fn own_reset_s(&self) -> u32 {
        let configured_s =
            self.own.and_then(|own| u32::try_from(own.as_secs()).ok()).filter(|seconds| *seconds > 0);
        self.timeouts.reset_s(match (self.sbd, self.timeouts.disk) {
            (SbdState::Armed { timeout_s }, _) => timeout_s,
            (_, Some(disk)) => disk.watchdog_s,
            _ => configured_s.unwrap_or(WATCHDOG_DEFAULT_S),
        })
    }

    /// Returns how much longer than `msgwait` the node may run after a message was written to its slot.
    pub(super) fn beyond_msgwait_s(&self, node: &str) -> u32 {
        self.reset_s(node).saturating_sub(self.timeouts.disk.map_or(0, |disk| disk.msgwait_s))
    }

    /// Whether a device fences by a message on SBD's disks.
    pub fn is_disk_device(&self, id: &str) -> bool {
        self.disk_devices.iter().any(|device| device == id)
    }
}

impl Announcer<'_> {
    pub fn set_disk_devices(&mut self, ids: Vec<String>) {
        self.watchdog.disk_devices = ids;
        self.read_timeouts();
    }

    /// Reads the timeouts again, if any wait depends on them.
    pub fn read_timeouts(&mut self) {
        let Watchdog { sbd, timeout, disk_devices, timeouts, .. } = &*self.watchdog;
        let are_needed = *sbd != SbdState::Absent || timeout.seconds > 0 || !disk_devices.is_empty();
        if are_needed && !self.io.has_effect(&Purpose::Timeouts) {
            self.io.start_effect(Purpose::Timeouts, Effect::ReadTimeouts(*timeouts));
        }
    }

    pub fn timeouts_read(&mut self, timeouts: Timeouts) {
        self.watchdog.timeouts = timeouts;
        self.announce_local();
        self.io.set_timer(Timer::ReadTimeouts, READING_INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_covers_the_targets_own_watchdog() {
        let mut watchdog = Watchdog::new(model::Instant::default());
        watchdog.exchange.announcements.announce("N1", SbdState::Armed { timeout_s: 30 }, false);
        let mut wait_s = |seconds, is_automatic| {
            watchdog.timeout = Timeout { seconds, is_automatic };
            watchdog.wait_s("n1")
        };
        assert_eq!((wait_s(10, true), wait_s(10, false), wait_s(90, false)), (60, 35, 90));
    }
}
