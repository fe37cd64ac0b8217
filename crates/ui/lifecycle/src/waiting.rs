// SPDX-License-Identifier: GPL-2.0-or-later
//! The one way to wait for a machine. A wait for the cluster belongs to an operation.

use std::time::{Duration, Instant};

/// The usual time between two looks.
pub const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Looks until `is_final` accepts the result or `patience` is over, and returns the last result.
pub fn until<T>(
    patience: Duration,
    pause: Duration,
    mut look: impl FnMut() -> T,
    mut is_final: impl FnMut(&T) -> bool,
) -> T {
    let end = Instant::now() + patience;
    loop {
        let seen = look();
        if is_final(&seen) || Instant::now() >= end {
            return seen;
        }
        std::thread::sleep(pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_ends_at_its_goal_and_looks_once_without_patience() {
        for (patience, last) in [(Duration::from_secs(600), 3), (Duration::ZERO, 1)] {
            let mut numbers = 1..;
            assert_eq!(until(patience, Duration::ZERO, || numbers.next(), |it| *it == Some(3)), Some(last));
        }
    }
}
