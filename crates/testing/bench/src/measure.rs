// SPDX-License-Identifier: GPL-2.0-or-later
//! Timing helpers. They report the minimum, because other load on the host can only add time.

use std::hint::black_box;
use std::time::{Duration, Instant};

/// The time spent repeating one measurement.
const BUDGET: Duration = Duration::from_millis(600);
/// The minimum and maximum number of repetitions.
const TIMES: std::ops::RangeInclusive<usize> = 5..=20_000;

/// Returns the shortest time of repeated calls.
pub fn shortest<T>(mut work: impl FnMut() -> T) -> Duration {
    let begin = Instant::now();
    let mut shortest = Duration::MAX;
    for time in 1..=*TIMES.end() {
        let started = Instant::now();
        black_box(work());
        shortest = shortest.min(started.elapsed());
        if time >= *TIMES.start() && begin.elapsed() > BUDGET {
            break;
        }
    }
    shortest
}

/// Returns the time per call in the fastest batch of `count` calls, for work below the clock's resolution.
pub fn shortest_of_many<T>(count: u32, mut work: impl FnMut() -> T) -> Duration {
    let many = shortest(|| {
        for _ in 0..count {
            black_box(work());
        }
    });
    many / count
}
