// SPDX-License-Identifier: GPL-2.0-or-later
//! The local time zone as a table of UTC offsets, because cores may not read the system's time zone.

use model::WallTime;
use rules::DateTime;

/// A time zone's UTC offsets, each with the time at which it takes effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalTime(Vec<(i64, i32)>);

impl LocalTime {
    /// Takes ascending pairs of Unix time and UTC offset, both in seconds. The first offset also applies before its
    /// time. An empty list means UTC.
    pub fn new(offsets: Vec<(i64, i32)>) -> LocalTime {
        LocalTime(offsets)
    }

    /// Converts a timestamp to local time.
    pub fn date_time(&self, now: WallTime) -> DateTime {
        let begun = self.0.iter().take_while(|(from, _)| *from <= now.secs).last();
        let offset_s = begun.or(self.0.first()).map_or(0, |&(_, offset_s)| offset_s);
        DateTime::from_wall(now, offset_s)
    }
}
