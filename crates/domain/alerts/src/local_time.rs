// SPDX-License-Identifier: GPL-2.0-or-later
//! What clocks on the wall say where this machine is: a table of the offsets from UTC, as no core reads the system's.

use model::WallTime;
use rules::DateTime;

/// The offsets of a place, each from its moment on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalTime(Vec<(i64, i32)>);

impl LocalTime {
    /// From moments (seconds since the epoch) in order, each with the offset in seconds that holds from then on. The first one
    /// holds before its moment, too. Without any it is UTC.
    pub fn new(offsets: Vec<(i64, i32)>) -> LocalTime {
        LocalTime(offsets)
    }

    /// A moment, as it is spoken of here.
    pub fn date_time(&self, now: WallTime) -> DateTime {
        let begun = self.0.iter().take_while(|(from, _)| *from <= now.secs).last();
        let offset_s = begun.or(self.0.first()).map_or(0, |&(_, offset_s)| offset_s);
        DateTime::from_wall(now, offset_s)
    }
}
