// SPDX-License-Identifier: GPL-2.0-or-later
//! The host's time zone, for programs that must start quickly.

use jiff::Timestamp;
use jiff::tz::TimeZone;

/// Returns the current offset of local time from UTC.
///
/// `TimeZone::system` first lists the whole zone database, which takes as long as the start of a tool. Without `TZ`, the zone is
/// that in /etc/localtime; see localtime(5).
pub fn utc_offset_secs() -> i32 {
    let from_file = || TimeZone::tzif("Local", &std::fs::read("/etc/localtime").ok()?).ok();
    let zone = std::env::var_os("TZ").is_none().then(from_file).flatten();
    zone.unwrap_or_else(TimeZone::system).to_offset(Timestamp::now()).seconds()
}
