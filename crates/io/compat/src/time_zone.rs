// SPDX-License-Identifier: GPL-2.0-or-later
//! The host's time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::os::unix::fs::MetadataExt as _;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const ZONE_FILE: &str = "/etc/localtime";
/// The time until a running program notices another zone. It saves a busy daemon most of the system calls.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

struct Loaded {
    zone: TimeZone,
    /// The device, inode and modification time of the zone's file.
    identity: Option<(u64, u64, i64, i64)>,
    checked_at: Instant,
}

/// Returns the host's time zone. Cheap enough for each line of a log.
pub fn time_zone() -> TimeZone {
    static LAST: Mutex<Option<Loaded>> = Mutex::new(None);
    let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(recent) = last.as_ref().filter(|last| last.checked_at.elapsed() < CHECK_INTERVAL) {
        return recent.zone.clone();
    }
    let identity =
        std::fs::metadata(ZONE_FILE).ok().map(|it| (it.dev(), it.ino(), it.mtime(), it.mtime_nsec()));
    let zone = last.take().filter(|last| last.identity == identity).map_or_else(read, |last| last.zone);
    last.insert(Loaded { zone, identity, checked_at: Instant::now() }).zone.clone()
}

/// Returns the local time's current offset from UTC.
pub fn utc_offset_secs() -> i32 {
    time_zone().to_offset(Timestamp::now()).seconds()
}

/// `TimeZone::system` first lists the whole zone database, which takes as long as the start of a tool. Without `TZ`, the zone is
/// that in /etc/localtime; see localtime(5).
fn read() -> TimeZone {
    let from_file = || TimeZone::tzif("Local", &std::fs::read(ZONE_FILE).ok()?).ok();
    std::env::var_os("TZ").is_none().then(from_file).flatten().unwrap_or_else(TimeZone::system)
}
