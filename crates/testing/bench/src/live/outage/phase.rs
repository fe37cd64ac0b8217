// SPDX-License-Identifier: GPL-2.0-or-later
//! The timing of faults. Polling notices a fault after whatever is left of the monitor's interval, so the faults are
//! spread evenly over it: the median wait is then half an interval, with any number of rounds.

use std::time::Duration;

/// Returns the time from a monitor's run until the fault: the middle of this round's share of the interval.
pub fn of_round(round: u32, rounds: u32, interval: Duration) -> Duration {
    interval * (2 * round + 1) / (2 * rounds)
}

/// Returns the first time from `earliest` on that is `phase` after a run of the monitor.
///
/// The interval begins when a run ends, so each run after `first_run` makes the real phase smaller by its duration.
/// Callers use this within two intervals.
pub fn next(first_run: Duration, interval: Duration, phase: Duration, earliest: Duration) -> Duration {
    let mut time = first_run + phase;
    while time < earliest {
        time += interval;
    }
    time
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_secs(10);

    #[test]
    fn phases_are_spread_evenly() {
        let phases = |rounds| {
            (0..rounds).map(|round| of_round(round, rounds, INTERVAL).as_millis()).collect::<Vec<_>>()
        };
        assert_eq!(phases(1), [5000]);
        assert_eq!(phases(4), [1250, 3750, 6250, 8750]);
    }

    #[test]
    fn a_missed_phase_comes_again_after_an_interval() {
        let seconds = Duration::from_secs;
        let next = |earliest| next(seconds(100), INTERVAL, seconds(3), seconds(earliest)).as_secs();
        assert_eq!([next(101), next(103), next(104), next(114)], [103, 103, 113, 123]);
    }
}
