// SPDX-License-Identifier: GPL-2.0-or-later
//! The local time zone as a table of UTC offsets, because cores may not read the system's time zone.

use crate::DateTime;
use model::WallTime;
use xml::Element;

/// The attribute of `<status>` with the seconds east of UTC. Only there do the schemas allow an attribute of ours.
const UTC_OFFSET: &str = "utc-offset";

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

    /// Returns a CIB with only this `<configuration>`, whose date rules the scheduler reads in this zone.
    pub fn cib_of(&self, configuration: Element, now: WallTime) -> Element {
        with_utc_offset(Element::new("cib").with_child(configuration), self.date_time(now).offset_s())
    }
}

/// Records the time zone of a CIB's rules, in a copy for the scheduler.
pub fn with_utc_offset(mut cib: Element, offset_s: i64) -> Element {
    if i64::from(utc_offset_s(&cib)) != offset_s {
        cib.child_or_insert("status").set_attr(UTC_OFFSET, offset_s);
    }
    cib
}

/// The offset that [`with_utc_offset`] has recorded; 0 if there is no valid one.
pub fn utc_offset_s(cib: &Element) -> i32 {
    let recorded = cib.child("status").and_then(|status| status.attr(UTC_OFFSET)?.parse().ok());
    recorded.filter(|offset_s| (-86_399..86_400).contains(offset_s)).unwrap_or(0)
}
