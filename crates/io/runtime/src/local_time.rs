// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows the system's time zone on behalf of the cores.

use jiff::Timestamp;
use messages::core::TimeZone;

/// The number of future offset changes to load: about ten years of daylight saving time.
const CHANGES: usize = 20;

pub(crate) struct ZoneWatch {
    known: Option<jiff::tz::TimeZone>,
    applies_to_rules: bool,
}

impl ZoneWatch {
    pub fn new(environment: &crate::Environment) -> ZoneWatch {
        ZoneWatch { known: None, applies_to_rules: environment.host.has_local_rule_time() }
    }

    /// Returns the time zone at the first call, and whenever it has changed.
    pub fn changed(&mut self) -> Option<TimeZone> {
        self.follow(compat::time_zone(), Timestamp::now)
    }

    fn follow(&mut self, zone: jiff::tz::TimeZone, now: impl FnOnce() -> Timestamp) -> Option<TimeZone> {
        if self.known.as_ref() == Some(&zone) {
            return None;
        }
        let (zone, now) = (self.known.insert(zone), now());
        let first = (now.as_second(), zone.to_offset(now).seconds());
        let later = zone.following(now).take(CHANGES);
        let later = later.map(|change| (change.timestamp().as_second(), change.offset().seconds()));
        let offsets = Vec::from_iter(std::iter::once(first).chain(later));
        Some(TimeZone {
            rule_offsets: if self.applies_to_rules { offsets.clone() } else { Vec::new() },
            offsets,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_new_zone_is_reported_once() {
        let mut watch = ZoneWatch { known: None, applies_to_rules: true };
        let mut follow = |hours| {
            let zone = jiff::tz::TimeZone::fixed(jiff::tz::offset(hours));
            watch.follow(zone, || Timestamp::UNIX_EPOCH).map(|zone| zone.rule_offsets)
        };
        assert_eq!([follow(1), follow(1), follow(9)], [Some(vec![(0, 3600)]), None, Some(vec![(0, 32_400)])]);
    }
}
