// SPDX-License-Identifier: GPL-2.0-or-later
//! The backoff between failing transitions (rule T5).
//!
//! A failure is normally resolved within a few transitions. If a resource fails at every start, or a wrong clock makes each
//! failure look expired, transitions would follow each other at full speed indefinitely. The loss of a node ends the backoff,
//! unless nodes are lost repeatedly.

use crate::core::timer::{TRANSITION_BACKOFF_MAX, TRANSITION_BACKOFF_MIN, TRANSITION_BACKOFF_RESET};
use model::{Flaw, Instant, flaw};

/// More than it takes to try a resource on every node.
const FAILURES_WITHOUT_BACKOFF: u32 = 30;

/// A series of transitions with failures, each soon after the last. Successful transitions may lie in between.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::core) struct Backoff {
    began: Instant,
    /// A failure has occurred since the last transition ended, even an ignored one.
    has_failure: bool,
    /// The end of the last transition with a failure.
    last: Instant,
    failed: u32,
    until: Option<Instant>,
    /// The time of the last loss of a node.
    lost_at: Option<Instant>,
}

impl Backoff {
    /// Notes the start of a transition.
    pub fn begin(&mut self, now: Instant) {
        self.began = now;
    }

    pub fn count_failure(&mut self) {
        self.has_failure = true;
    }

    /// Notes the end of a transition. Returns true if the backoff begins with it.
    pub fn end(&mut self, now: Instant) -> bool {
        if !std::mem::take(&mut self.has_failure) || flaw::has(Flaw::NoPauses) {
            return false;
        }
        if now.since(self.last) > TRANSITION_BACKOFF_RESET {
            self.failed = 0;
        }
        self.last = now;
        self.failed = self.failed.saturating_add(1);
        let Some(doublings) = self.failed.checked_sub(FAILURES_WITHOUT_BACKOFF) else { return false };
        let pause = TRANSITION_BACKOFF_MIN.saturating_mul(1 << doublings.min(10)).min(TRANSITION_BACKOFF_MAX);
        self.until = Some(self.began + pause);
        doublings == 0
    }

    /// Ends the pause: recovery from the loss of a node is unrelated to earlier failures.
    pub fn node_lost(&mut self, now: Instant) {
        let is_rare = self.lost_at.is_none_or(|at| now.since(at) > TRANSITION_BACKOFF_RESET);
        if is_rare {
            *self = Backoff { began: self.began, ..Backoff::default() };
        }
        (self.lost_at, self.until) = (Some(now), None);
    }

    /// Returns the earliest time for the next transition; `None` if there is no pause.
    pub fn deadline(&self) -> Option<Instant> {
        self.until
    }

    pub fn expire(&mut self, now: Instant) {
        self.until = self.until.filter(|until| *until > now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn at(ms: u64) -> Instant {
        Instant::since_origin(Duration::from_millis(ms))
    }

    /// Runs a failing transition, and returns whether the backoff begins with it.
    fn fail(backoff: &mut Backoff, from: u64, to: u64) -> bool {
        backoff.begin(at(from));
        backoff.count_failure();
        backoff.end(at(to))
    }

    #[test]
    fn only_what_fails_again_and_again_is_slowed_down() {
        let mut backoff = Backoff::default();
        for _ in 1..FAILURES_WITHOUT_BACKOFF {
            assert_eq!((fail(&mut backoff, 7, 8), backoff.deadline()), (false, None));
            // The transition that clears the failure succeeds.
            backoff.begin(at(8));
            assert_eq!((backoff.end(at(9)), backoff.deadline()), (false, None));
        }
        assert_eq!((fail(&mut backoff, 7, 8), backoff.deadline()), (true, Some(at(107))));
        assert_eq!((fail(&mut backoff, 107, 108), backoff.deadline()), (false, Some(at(307))));
        (0..100).for_each(|_| _ = fail(&mut backoff, 107, 108));
        assert_eq!(backoff.deadline(), Some(at(2107)));
        backoff.expire(at(2107));
        assert_eq!(backoff.deadline(), None);
        assert_eq!((fail(&mut backoff, 5108, 5108), backoff.deadline()), (false, Some(at(7108))));
        // Occasional failures cause no backoff.
        backoff.expire(at(7108));
        assert_eq!((fail(&mut backoff, 10_109, 10_109), backoff.deadline()), (false, None));
    }

    #[test]
    fn who_loses_a_node_does_not_wait_unless_one_is_lost_all_the_time() {
        let mut backoff = Backoff::default();
        (0..FAILURES_WITHOUT_BACKOFF).for_each(|_| _ = fail(&mut backoff, 7, 8));
        backoff.node_lost(at(9));
        assert_eq!((fail(&mut backoff, 9, 10), backoff.deadline()), (false, None));
        for second in 1..FAILURES_WITHOUT_BACKOFF {
            backoff.node_lost(at(u64::from(second) * 1000));
            fail(&mut backoff, u64::from(second) * 1000, u64::from(second) * 1000 + 1);
        }
        assert_eq!(backoff.deadline(), Some(at(29_100)));
        backoff.node_lost(at(29_050));
        assert_eq!(backoff.deadline(), None);
    }

    #[test]
    fn what_fails_between_two_plans_counts_as_well() {
        let mut backoff = Backoff::default();
        for _ in 0..FAILURES_WITHOUT_BACKOFF {
            backoff.count_failure();
            backoff.begin(at(7));
            backoff.end(at(8));
        }
        assert_eq!(backoff.deadline(), Some(at(107)));
    }
}
