// SPDX-License-Identifier: GPL-2.0-or-later
//! How this machine's clocks on the wall go, for cores, which never read the time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// So many changes of the clocks are known ahead: those of some ten years, where they are changed twice a year.
const CHANGES: usize = 20;

/// The offsets from UTC that hold here from now on: from which moment (seconds since the epoch), and how many seconds. A new
/// time zone is heard of when the daemon is started again.
pub fn utc_offsets() -> Vec<(i64, i32)> {
    let (zone, now) = (TimeZone::system(), Timestamp::now());
    let first = (now.as_second(), zone.to_offset(now).seconds());
    let later = zone.following(now).take(CHANGES);
    let later = later.map(|change| (change.timestamp().as_second(), change.offset().seconds()));
    std::iter::once(first).chain(later).collect()
}
