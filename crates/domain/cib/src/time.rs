// SPDX-License-Identifier: GPL-2.0-or-later
//! The timestamp format of `cib-last-written`.

use model::WallTime;
use rules::DateTime;

/// Formats `cib-last-written`, such as `Sun Nov 22 04:39:53 2026`, in the zone `utc_offset_secs` east of UTC.
pub fn last_written(now: WallTime, utc_offset_secs: i32) -> String {
    const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let local = DateTime::from_wall(now, utc_offset_secs);
    let (year, month, day) = local.calendar();
    let weekday = local.week_date().weekday;
    let weekday = usize::try_from(weekday - 1).ok().and_then(|day| DAYS.get(day)).unwrap_or(&"Mon");
    let month = usize::try_from(month - 1).ok().and_then(|month| MONTHS.get(month)).unwrap_or(&"Jan");
    let (hour, minute, second) = local.time_of_day();
    format!("{weekday} {month} {day:2} {hour:02}:{minute:02}:{second:02} {year}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_ctime_writes_it() {
        let at = |secs, offset| last_written(WallTime::from_secs(secs), offset);
        assert_eq!(at(0, 0), "Thu Jan  1 00:00:00 1970");
        assert_eq!(at(1_795_322_393, 0), "Sun Nov 22 04:39:53 2026");
        assert_eq!(at(951_782_400, 0), "Tue Feb 29 00:00:00 2000");
        assert_eq!(at(0, -3_600), "Wed Dec 31 23:00:00 1969");
        assert_eq!(at(4_102_444_800, 0), "Fri Jan  1 00:00:00 2100");
    }
}
