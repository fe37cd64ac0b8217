// SPDX-License-Identifier: GPL-2.0-or-later
//! The recent failures of a service on this node. They slow its events down, and mark its monitors' results for `systole status`.
//!
//! The CIB has a resource's fail count and its last failure, which do not tell a series from crashes that were months apart.

use crate::core::operation::{Ended, Op, OpNumber};
use model::status::HAS_FAILED_META;
use model::{Flaw, Instant, Interval, flaw};
use std::time::Duration;

/// Two failures are a series if the resource has lasted no longer than this. The monitor's interval is added.
const SERIES_GAP_MAX: Duration = Duration::from_secs(300);

/// A series ends after twice its last gap without a failure, but no sooner than this.
const RECOVERY_MIN: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Relapses {
    last_failure: Option<Instant>,
    /// No monitor has succeeded and no start has ended since then, so another failed monitor has found the same failure.
    is_down: bool,
    /// A recurring monitor has failed, and none has succeeded for a whole interval since.
    is_convalescent: bool,
    /// The time from which a successful monitor ends the series; `None` without one.
    series_until: Option<Instant>,
    /// The monitor that an event has not advanced, until its next result.
    unheeded: Option<OpNumber>,
}

impl Relapses {
    pub fn started(&mut self) {
        self.is_down = false;
    }

    pub fn failed(&mut self, interval: Interval, now: Instant) {
        if std::mem::replace(&mut self.is_down, true) {
            return;
        }
        let gap = self.last_failure.replace(now).map(|last| now.since(last));
        if let Some(gap) = gap.filter(|gap| *gap <= SERIES_GAP_MAX + Duration::from(interval)) {
            self.series_until = self.series_until.max(Some(now + RECOVERY_MIN.max(gap * 2)));
        }
    }

    /// Notes a monitor's result before it is reported.
    pub fn monitored(&mut self, number: OpNumber, monitor: &Op, ended: &Ended, now: Instant) {
        if ended.is_active() {
            self.is_down = false;
            self.series_until.take_if(|until| *until <= now);
        } else if monitor.last_rc().is_none() || monitor.has_found_active() {
            self.failed(monitor.exec.interval, now);
        }
        self.unheeded.take_if(|unheeded| *unheeded == number);
    }

    /// The same afterwards.
    pub fn reported(&mut self, monitor: &Op) {
        self.is_convalescent =
            !monitor.has_found_active() || self.is_convalescent && !monitor.has_stayed_active();
    }

    /// Whether the service has failed, on whichever node, and has not lasted for an interval of this monitor since.
    pub fn must_keep_interval(&self, monitor: &Op) -> bool {
        let has_failed = self.is_convalescent
            || monitor.exec.parameters.contains_key(&format!("CRM_meta_{HAS_FAILED_META}"));
        has_failed && !monitor.has_stayed_active() && !flaw::has(Flaw::EventsAfterFailure)
    }

    pub fn disregard_event(&mut self, monitor: OpNumber) {
        self.unheeded = Some(monitor);
    }

    pub fn is_failing(&self, monitors: &[OpNumber]) -> bool {
        self.series_until.is_some() || self.unheeded.is_some_and(|monitor| monitors.contains(&monitor))
    }
}
