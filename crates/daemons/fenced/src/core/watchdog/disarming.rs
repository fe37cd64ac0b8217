// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's part in `fencing-disarmed`: it fences nobody, reports which withdrawals it has stored, and ends the request when
//! its time is over (rules N1 to N4).

use super::{Announcer, Watchdog};
use crate::core::timers::Timer;
use messages::core::Level;
use messages::fencer::{Announcement, SbdState};
use model::disarming::{Report, Request, Stage};
use model::{Instant, NodeName};
use std::time::Duration;

/// The time between two looks at the evidence. The first follows an inspection of the local SBD.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time after which a report is written again, since a join may have replaced the status section.
const REPORT_LIFETIME: Duration = Duration::from_secs(10);
/// How long the membership must have been unchanged at the end. Nodes return one by one after work on the network, and the last
/// must not be fenced just before it does.
const SETTLING_TIME: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// No configuration has been read.
    #[default]
    Unknown,
    Armed,
    Suspended {
        request: Request,
        /// Counted from this fencer's first sight of the request, so no clock can make it early.
        ends_at: Instant,
    },
    /// The request has gone, and some nodes may still be disarmed.
    Ended,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Disarming {
    phase: Phase,
    /// The last report, and when it was written.
    written: Option<(Report, Instant)>,
}

impl Watchdog {
    pub fn is_suspended(&self) -> bool {
        matches!(self.disarming.phase, Phase::Suspended { .. })
    }

    /// Whether a state must not be announced now, since an SBD that has just started may disarm without waiting (rule N2).
    pub(super) fn withholds(&self, state: SbdState) -> bool {
        match self.disarming.phase {
            Phase::Unknown => state == SbdState::UsesDisks,
            Phase::Suspended { .. } => matches!(state, SbdState::Armed { .. } | SbdState::UsesDisks),
            Phase::Armed | Phase::Ended => false,
        }
    }

    pub fn membership_changed(&mut self, now: Instant) {
        if let Phase::Suspended { ends_at, .. } = &mut self.disarming.phase {
            *ends_at = (*ends_at).max(now + SETTLING_TIME);
        }
    }
}

impl Announcer<'_> {
    pub fn configure_disarming(&mut self, request: Option<Request>) {
        self.watchdog.disarming.phase = match (request, self.watchdog.disarming.phase) {
            (Some(new), Phase::Suspended { request, .. }) if new == request => return,
            (None, Phase::Armed | Phase::Ended) => return,
            (None, Phase::Unknown) => Phase::Armed,
            (None, Phase::Suspended { .. }) => {
                self.io.log(Level::Notice, "Fencing is no longer suspended".to_owned());
                Phase::Ended
            }
            (Some(request), _) => {
                self.io.log(
                    Level::Warning,
                    format!("Fencing is suspended for {}s (systole disarm)", request.duration_s),
                );
                Phase::Suspended { request, ends_at: self.io.now.instant + request.duration() }
            }
        };
        if self.watchdog.disarming.phase != Phase::Armed {
            self.io.set_timer(Timer::Disarming, CHECK_INTERVAL);
        }
        self.announce_local();
    }

    /// `is_fencing`: an operation from before the request is still under way.
    pub fn check_disarming(&mut self, is_fencing: bool) {
        match self.watchdog.disarming.phase {
            Phase::Unknown | Phase::Armed => return,
            Phase::Suspended { request, ends_at }
                if ends_at <= self.io.now.instant && self.nodes.is_quorate() =>
            {
                self.io.log(Level::Notice, "The time for which fencing was suspended is over".to_owned());
                self.cib.end_disarming(self.io, request);
            }
            Phase::Suspended { .. } if is_fencing || !self.watchdog.exchange.is_on_disk() => {}
            Phase::Suspended { request, .. } => self.write_report(self.report(Some(request))),
            Phase::Ended => {
                let mut report = self.report(None);
                report.nodes.retain(|_, (stage, _)| *stage != Stage::Armed);
                let is_over = report.nodes.is_empty();
                self.write_report(report);
                if is_over {
                    self.watchdog.disarming = Disarming { phase: Phase::Armed, written: None };
                    return;
                }
            }
        }
        self.io.set_timer(Timer::Disarming, CHECK_INTERVAL);
    }

    fn report(&self, request: Option<Request>) -> Report {
        let entry = |last: &Announcement| {
            let stage = stage_of(last.state).filter(|_| !last.is_idle)?;
            Some((NodeName::from(last.node.as_str()), (stage, last.sequence)))
        };
        let mut report =
            Report { request, nodes: self.watchdog.exchange.announcements.all().filter_map(entry).collect() };
        // The local state may have been withheld.
        if stage_of(self.watchdog.sbd) == Some(Stage::Armed) && request.is_some() {
            report.nodes.insert(self.nodes.local_name().into(), (Stage::Armed, 0));
        }
        report
    }

    fn write_report(&mut self, report: Report) {
        let now = self.io.now.instant;
        let is_current = |(last, at): &(Report, Instant)| {
            *last == report && (report.request.is_none() || now.since(*at) < REPORT_LIFETIME)
        };
        if !self.watchdog.disarming.written.as_ref().is_some_and(is_current) {
            let id = self.nodes.id_of(self.nodes.local_name().to_owned());
            self.cib.report_disarming(self.io, &id, &report);
            self.watchdog.disarming.written = Some((report, now));
        }
    }
}

/// Returns `None` if no SBD is known to run.
const fn stage_of(state: SbdState) -> Option<Stage> {
    match state {
        SbdState::Unannounced | SbdState::Absent | SbdState::Stopped => None,
        SbdState::Disarming => Some(Stage::Disarming),
        SbdState::Disarmed => Some(Stage::Disarmed),
        _ => Some(Stage::Armed),
    }
}
