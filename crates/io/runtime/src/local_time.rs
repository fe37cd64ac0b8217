// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the system's time zone on behalf of the cores.

use jiff::Timestamp;

/// The number of future offset changes to load: about ten years of daylight saving time.
const CHANGES: usize = 20;

/// Returns the current and upcoming UTC offsets, as pairs of start (Unix time) and offset in seconds. A change of
/// time zone takes effect when the daemon restarts.
pub fn utc_offsets() -> Vec<(i64, i32)> {
    let (zone, now) = (compat::time_zone(), Timestamp::now());
    let first = (now.as_second(), zone.to_offset(now).seconds());
    let later = zone.following(now).take(CHANGES);
    let later = later.map(|change| (change.timestamp().as_second(), change.offset().seconds()));
    std::iter::once(first).chain(later).collect()
}

impl crate::Environment {
    /// Like [`utc_offsets`], for date rules; none if the host reads them in UTC.
    pub fn rule_offsets(&self) -> Vec<(i64, i32)> {
        if self.host.has_local_rule_time() { utc_offsets() } else { Vec::new() }
    }
}
