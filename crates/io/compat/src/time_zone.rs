// SPDX-License-Identifier: GPL-2.0-or-later
//! The host's time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The time until a running program notices another zone.
const LIFETIME: Duration = Duration::from_secs(300);

/// Returns the host's time zone. Cheap enough for each line of a log.
pub fn time_zone() -> TimeZone {
    static LAST: Mutex<Option<(Instant, TimeZone)>> = Mutex::new(None);
    let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
    last.take_if(|(read_at, _)| read_at.elapsed() > LIFETIME);
    last.get_or_insert_with(|| (Instant::now(), read())).1.clone()
}

/// Returns the local time's current offset from UTC.
pub fn utc_offset_secs() -> i32 {
    time_zone().to_offset(Timestamp::now()).seconds()
}

/// `TimeZone::system` first lists the whole zone database, which takes as long as the start of a tool. Without `TZ`, the zone is
/// that in /etc/localtime; see localtime(5).
fn read() -> TimeZone {
    let from_file = || TimeZone::tzif("Local", &std::fs::read("/etc/localtime").ok()?).ok();
    std::env::var_os("TZ").is_none().then(from_file).flatten().unwrap_or_else(TimeZone::system)
}
