// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks a running core's invariants now and then.

use std::time::{Duration, Instant};

const INTERVAL_MIN: Duration = Duration::from_secs(10);
/// A check takes at most this share of the daemon's time, however large its tables are.
const ONE_IN: u32 = 1000;

#[derive(Debug, Default)]
pub(crate) struct SelfCheck {
    not_before: Option<Instant>,
    last_violation: Option<String>,
}

impl SelfCheck {
    /// Runs the check if it is due. Returns a violation, unless the last check has found the same.
    pub fn run(&mut self, now: Instant, check: impl FnOnce() -> Result<(), String>) -> Option<&str> {
        if self.not_before.is_some_and(|due| now < due) {
            return None;
        }
        let before = std::mem::replace(&mut self.last_violation, check().err());
        self.not_before = Some(now + (now.elapsed() * ONE_IN).max(INTERVAL_MIN));
        self.last_violation.as_deref().filter(|violation| before.as_deref() != Some(violation))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_is_reported_once_and_checks_are_spaced() {
        let (mut checks, start) = (SelfCheck::default(), Instant::now() + Duration::from_secs(3600));
        for (after_s, violation, expected) in
            [(0, "a", Some("a")), (9, "b", None), (10, "a", None), (20, "b", Some("b"))]
        {
            assert_eq!(checks.run(start + Duration::from_secs(after_s), || Err(violation.into())), expected);
        }
    }
}
