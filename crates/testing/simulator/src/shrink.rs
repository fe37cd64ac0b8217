// SPDX-License-Identifier: GPL-2.0-or-later
//! Minimizes a failing scenario while the same check fails.

use crate::scenario::{Moment, Scenario};
use std::time::Duration;

/// Pauses below this are not worth shortening.
const PAUSE: Duration = Duration::from_secs(2);

/// Removes faults and shortens pauses while `breaks` reports the same failure.
pub fn shrink(scenario: &Scenario, mut breaks: impl FnMut(&Scenario) -> bool) -> Scenario {
    let mut best = scenario.clone();
    // Each reduction may enable further ones.
    while leave_out(&mut best, &mut breaks) | hurry(&mut best, &mut breaks) {}
    let whole = Scenario { absent: Vec::new(), ..best.clone() };
    if !best.absent.is_empty() && breaks(&whole) { whole } else { best }
}

/// Removes faults in chunks of decreasing size. Returns whether any were removed.
fn leave_out(best: &mut Scenario, breaks: &mut impl FnMut(&Scenario) -> bool) -> bool {
    let count = best.faults.len();
    let mut size = count.div_ceil(2);
    while size > 0 {
        let mut from = 0;
        let mut is_shorter = false;
        while from < best.faults.len() {
            let left_out = from..(from + size).min(best.faults.len());
            let kept =
                |(index, moment): (usize, &Moment)| (!left_out.contains(&index)).then(|| moment.clone());
            let faults = best.faults.iter().enumerate().filter_map(kept).collect();
            let candidate = Scenario { faults, ..best.clone() };
            if breaks(&candidate) {
                *best = candidate;
                is_shorter = true;
            } else {
                from += size;
            }
        }
        // Retry the same size after progress: more faults may have become unnecessary.
        if !is_shorter {
            size /= 2;
        }
    }
    best.faults.len() < count
}

/// Cuts pauses to a fifth or three quarters. Returns whether the plan became significantly shorter.
fn hurry(best: &mut Scenario, breaks: &mut impl FnMut(&Scenario) -> bool) -> bool {
    let lasts = |scenario: &Scenario| scenario.faults.last().map_or(Duration::ZERO, |moment| moment.at);
    let before = lasts(best);
    for index in 0..best.faults.len() {
        for (part, of) in [(1, 5), (3, 4)] {
            let times = |index: usize| best.faults.get(index).map_or(Duration::ZERO, |moment| moment.at);
            let pause =
                times(index).saturating_sub(if index == 0 { Duration::ZERO } else { times(index - 1) });
            let millis = u64::try_from(pause.as_millis()).unwrap_or(0);
            let less = Duration::from_millis(millis * (of - part) / of);
            if less < PAUSE {
                break;
            }
            let mut candidate = best.clone();
            candidate.faults.iter_mut().skip(index).for_each(|moment| moment.at -= less);
            if breaks(&candidate) {
                *best = candidate;
                break;
            }
        }
    }
    lasts(best) < before * 3 / 4
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generate;

    #[test]
    fn what_does_not_matter_is_left_out() {
        let scenario = generate::scenario(3, 5, 100);
        let needed = [scenario.faults[13].clone(), scenario.faults[77].clone()];
        let breaks = |scenario: &Scenario| needed.iter().all(|moment| scenario.faults.contains(moment));
        let short = shrink(&scenario, breaks);
        assert_eq!(short.faults, needed);
    }

    #[test]
    fn long_pauses_that_do_not_matter_are_shortened() {
        let text = "# x\nnodes 3\nseed 1\n100.5 heal\n400 crash n1\n1000 start n1\n";
        let takes_a_minute = |scenario: &Scenario| match scenario.faults.as_slice() {
            [.., off, on] => on.at - off.at >= Duration::from_secs(60),
            _ => false,
        };
        let short = shrink(&text.parse().unwrap(), takes_a_minute);
        let [off, on] = short.faults.as_slice() else { panic!("{short}") };
        assert!(off.at < Duration::from_secs(10) && on.at < Duration::from_secs(100), "{short}");
        assert_eq!(short.to_string().parse(), Ok(short));
    }
}
