// SPDX-License-Identifier: GPL-2.0-or-later
//! The retries of fencing that has failed too often to be repeated at once (rule F6).

mod steps;

use crate::core::timer::{FENCING_RETRY_MIN, FENCING_RETRY_PAUSE_MIN};
use crate::core::{Io, View};
use model::{Flaw, Instant, flaw};
use std::time::Duration;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::core) enum FencingRetry {
    /// No fencing has been given up since the last transition began.
    #[default]
    None,
    /// The scheduler runs again at this time.
    At(Instant),
    /// The scheduler runs for no other reason than the retry.
    Scheduling,
}

impl FencingRetry {
    pub fn deadline(self) -> Option<Instant> {
        if let FencingRetry::At(at) = self { Some(at) } else { None }
    }

    /// Notes another reason to run the scheduler.
    pub(super) fn abort(&mut self) {
        if *self == FencingRetry::Scheduling {
            *self = FencingRetry::None;
        }
    }

    /// Schedules the retry of an attempt that began at `began`, after so many earlier retries. Returns the time until then; `None`
    /// if retries are turned off.
    pub(super) fn schedule(
        &mut self,
        io: &Io,
        view: &View,
        began: Instant,
        retries: u32,
    ) -> Option<Duration> {
        let longest = view.options.fencing_retry_interval.filter(|_| !flaw::has(Flaw::FencingGivesUp))?;
        let now = io.now.instant;
        let pause = FENCING_RETRY_MIN.saturating_mul(1 << retries.min(20)).min(longest);
        let at = (began + pause).max(now + FENCING_RETRY_PAUSE_MIN);
        // One scheduler run serves all targets.
        let at = self.deadline().map_or(at, |earlier| earlier.min(at));
        *self = FencingRetry::At(at);
        Some(at.since(now))
    }
}

/// A fencing of the latest plan whose last attempt has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::core) struct FailedFencing {
    pub target: String,
    /// `reboot` or `off`; `on` for unfencing.
    pub action: String,
    /// The number of failures in a row, including those under earlier DCs.
    pub failures: u32,
    pub last_error: String,
    pub failed_at: Instant,
    pub next: NextAttempt,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::core) enum NextAttempt {
    /// The attempt has been requested, or is being planned.
    InProgress,
    At(Instant),
    /// Retries are turned off, so the attempt waits for another cause to run the scheduler.
    GivenUp,
}
