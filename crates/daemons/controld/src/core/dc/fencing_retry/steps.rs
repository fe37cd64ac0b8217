// SPDX-License-Identifier: GPL-2.0-or-later
//! Repeats a fencing, and reports the next attempt.

use super::{FailedFencing, FencingRetry, NextAttempt};
use crate::core::Io;
use crate::core::daemons::Fencer;
use crate::core::dc::{Dc, Phase};
use model::Instant;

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
