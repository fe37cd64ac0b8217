// SPDX-License-Identifier: GPL-2.0-or-later
//! A node's monotonic and wall clocks. Both drift at the same rate, and the wall clock can also jump.

use model::{Instant, Now, WallTime};
use std::time::Duration;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Clock {
    /// The drift, in milliseconds per second.
    gain: i8,
    /// The true time and the clock's reading when the drift last changed.
    since: (Duration, Duration),
    /// The true time and the clock's reading when the wall clock was last set.
    set: (Duration, Duration),
    /// The wall clock's offset, in seconds.
    seconds_off: i64,
}

impl Clock {
    fn pace(&self) -> u32 {
        1000_u32.saturating_add_signed(self.gain.into())
    }

    /// Returns the clock's reading at a true time.
    pub fn shows(&self, truly: Duration) -> Duration {
        let passed = truly.saturating_sub(self.since.0);
        self.since.1 + if self.gain == 0 { passed } else { passed * self.pace() / 1000 }
    }

    /// Returns the true time at which the clock reads `shown`, rounded up.
    pub fn reaches(&self, shown: Instant) -> Duration {
        let ahead = shown.elapsed().saturating_sub(self.since.1);
        if self.gain == 0 {
            return self.since.0 + ahead;
        }
        self.since.0 + ahead.saturating_mul(1000) / self.pace() + Duration::from_nanos(1)
    }

    /// Returns the time as a daemon sees it.
    pub fn read(&self, epoch: WallTime, truly: Duration) -> Now {
        let shown = self.shows(truly);
        let mut wall = epoch + (self.set.0 + shown.saturating_sub(self.set.1));
        wall.secs += self.seconds_off;
        Now { instant: Instant::since_origin(shown), wall, cpu: truly / 100 }
    }

    /// Sets the drift. Returns whether it changed.
    pub fn drift(&mut self, truly: Duration, gain: i8) -> bool {
        self.since = (truly, self.shows(truly));
        std::mem::replace(&mut self.gain, gain) != gain
    }

    /// Sets the wall clock's offset. Returns whether it changed.
    pub fn set_calendar(&mut self, truly: Duration, seconds_off: i64) -> bool {
        self.set = (truly, self.shows(truly));
        std::mem::replace(&mut self.seconds_off, seconds_off) != seconds_off
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_calendar_can_be_set_right() {
        let (mut clock, at) = (Clock::default(), Duration::from_secs);
        let read = |clock: &Clock, truly| {
            let now = clock.read(WallTime::from_secs(0), at(truly));
            (now.instant.elapsed().as_secs(), now.wall.secs)
        };
        clock.drift(at(100), 50);
        assert_eq!(read(&clock, 300), (310, 310));
        clock.drift(at(300), 0);
        clock.set_calendar(at(300), 0);
        assert_eq!(read(&clock, 400), (410, 400));
    }

    #[test]
    fn nobody_is_woken_too_early() {
        for gain in i8::MIN..=i8::MAX {
            let mut clock = Clock::default();
            clock.drift(Duration::from_secs(1), gain);
            let due = Duration::from_nanos(7_123_456_789);
            let shown = clock.shows(clock.reaches(Instant::since_origin(due)));
            assert!((due..due + Duration::from_micros(1)).contains(&shown), "{gain}");
        }
    }
}
