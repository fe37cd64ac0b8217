// SPDX-License-Identifier: GPL-2.0-or-later
//! The retries of fencing that has failed too often to be repeated at once (rule F6).

use super::{Dc, Phase};
use crate::core::daemons::Fencer;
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

impl Dc {
    /// Returns the time of the retry, which waits for the checks of devices and for targets that may be booting.
    pub fn fencing_retry_deadline(&self) -> Option<Instant> {
        let at = self.fencing_retry.deadline()?;
        [self.device_checks.boot_deadline(), self.device_checks.answer_deadline()]
            .into_iter()
            .flatten()
            .chain([at])
            .max()
    }

    /// Runs the scheduler, which asks for the fencing again if it is still needed.
    pub fn retry_fencing(&mut self, io: &mut Io) {
        let is_idle = matches!(self.phase, Phase::Idle { .. });
        self.restart(io, "Fencing retry", None);
        self.fencing_retry = if is_idle { FencingRetry::Scheduling } else { FencingRetry::None };
    }

    /// Returns the fencings of the latest plan whose last attempt has failed.
    pub fn failed_fencings(&self, fencer: &Fencer) -> Vec<FailedFencing> {
        let actions = self.transitions.latest().into_iter().flat_map(|latest| latest.walk.actions());
        let failed = actions.filter(|(action, _)| action.is_fencing()).filter_map(|(action, _)| {
            let target = &action.identity.node.as_ref()?.name;
            let series = fencer.failures.of(target)?;
            let next = match self.fencing_retry.deadline() {
                _ if fencer.has_call(target) => NextAttempt::InProgress,
                Some(at) => NextAttempt::At(self.device_checks.boot_deadline().map_or(at, |end| end.max(at))),
                None if matches!(self.phase, Phase::Idle { .. }) => NextAttempt::GivenUp,
                None => NextAttempt::InProgress,
            };
            Some(FailedFencing {
                target: target.clone(),
                action: action.meta("stonith_action")?.to_owned(),
                failures: series.count,
                last_error: series.last_error.clone(),
                failed_at: series.failed_at,
                next,
            })
        });
        failed.collect()
    }
}
