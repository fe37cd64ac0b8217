// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures for how long an observation has held.

use model::Instant;
use std::time::Duration;

/// An observation, and the time since which it has been the same without a break.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Lasting<T = ()>(Option<(T, Instant)>);

impl<T> Default for Lasting<T> {
    fn default() -> Lasting<T> {
        Lasting(None)
    }
}

impl<T: PartialEq> Lasting<T> {
    pub fn observe(&mut self, now: Instant, seen: Option<T>) -> Option<Duration> {
        if self.get() != seen.as_ref() {
            self.0 = seen.map(|seen| (seen, now));
        }
        self.lasted(now)
    }

    pub fn get(&self) -> Option<&T> {
        self.0.as_ref().map(|(seen, _)| seen)
    }

    pub fn lasted(&self, now: Instant) -> Option<Duration> {
        self.0.as_ref().map(|(_, since)| now.since(*since))
    }
}

impl Lasting {
    pub fn holds(&mut self, now: Instant, is_true: bool) -> Option<Duration> {
        self.observe(now, is_true.then_some(()))
    }
}
