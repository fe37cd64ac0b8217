// SPDX-License-Identifier: GPL-2.0-or-later
//! A DC that lacks its scheduler, fencer or attribute manager resigns, and is ineligible in elections until the daemon is back.
//! Its resources keep running meanwhile; respawning the daemon is up to pacemakerd.

use crate::core::Controld;
use crate::core::options::Options;
use crate::core::state::{Signal, State};
use crate::core::timer::{DAEMON_ABSENCE_TIMEOUT, RESIGNATION_BACKOFF_MAX};
use messages::core::Level;
use model::{Flaw, Instant, flaw};
use std::time::Duration;

/// The wait for a daemon for which there is work.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::core) struct Absence {
    deadline: Option<Instant>,
    /// The time at which this node last resigned for lack of the daemon, and the backoff until it may do so again.
    resignation: Option<(Instant, Duration)>,
    /// This node has resigned, and the daemon has not connected since (rule E6).
    blocks_eligibility: bool,
}

impl Absence {
    /// Starts the wait, unless it has begun.
    pub fn begin(&mut self, now: Instant) {
        self.deadline.get_or_insert(now + DAEMON_ABSENCE_TIMEOUT);
    }

    /// Records a connection to a daemon that has yet to answer.
    pub fn reconnected(&mut self) {
        self.blocks_eligibility = false;
    }

    pub fn end(&mut self) {
        *self = Absence::default();
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// Handles the deadline, and returns whether the DC has to resign. A DC that cannot do so now checks again later.
    fn expire(&mut self, now: Instant, is_dc: bool, can_resign: bool) -> bool {
        self.deadline = None;
        if !is_dc {
            return false;
        }
        let earliest = self.resignation.map_or(now, |(at, backoff)| at + backoff);
        if !can_resign || earliest > now {
            self.deadline = Some(earliest.max(now + DAEMON_ABSENCE_TIMEOUT));
            return false;
        }
        let backoff = self.resignation.map_or(DAEMON_ABSENCE_TIMEOUT, |(_, backoff)| backoff) * 2;
        self.resignation = Some((now, backoff.min(RESIGNATION_BACKOFF_MAX)));
        self.blocks_eligibility = true;
        true
    }
}

#[derive(Clone, Copy, Debug, Default)]
enum Scheduler {
    #[default]
    Absent,
    /// Absent, and needed by this time.
    Awaited(Instant),
    Connected,
}

/// This node's readiness to be DC.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::core) struct Candidacy {
    scheduler: Scheduler,
    /// Other nodes should win elections.
    ineligible: bool,
    /// How often `dc-deadtime` has expired since this node last joined a DC or was idle as one.
    dc_timeouts: u32,
}

impl Candidacy {
    pub fn has_scheduler(&self) -> bool {
        matches!(self.scheduler, Scheduler::Connected)
    }

    pub fn scheduler_deadline(&self) -> Option<Instant> {
        if let Scheduler::Awaited(deadline) = self.scheduler { Some(deadline) } else { None }
    }

    pub fn is_eligible(&self) -> bool {
        !self.ineligible
    }

    pub fn count_dc_timeout(&mut self) {
        self.dc_timeouts += 1;
    }

    pub fn reset_dc_timeouts(&mut self) {
        self.dc_timeouts = 0;
    }

    /// Returns how long this node waits for a DC before it starts an election. An ineligible node lets the others go first.
    pub fn dc_deadtime(&self, options: &Options) -> Duration {
        self.with_backoff(options.dc_deadtime, options) * if self.ineligible { 3 } else { 1 }
    }

    /// Doubles a timeout for each time that no DC appeared, until it covers an election with a missing vote and the join after it.
    /// Otherwise each election would be interrupted by the next one, forever.
    pub fn with_backoff(&self, timeout: Duration, options: &Options) -> Duration {
        let enough = (options.election_timeout * 2).max(timeout);
        timeout.saturating_mul(1 << self.dc_timeouts.min(16)).min(enough)
    }

    /// Sets or clears the deadline for a scheduler that is not connected.
    fn await_scheduler(&mut self, from: Option<Instant>) {
        if !self.has_scheduler() {
            self.scheduler =
                from.map_or(Scheduler::Absent, |now| Scheduler::Awaited(now + DAEMON_ABSENCE_TIMEOUT));
        }
    }
}

impl Controld {
    pub(in crate::core) fn scheduler_up(&mut self) {
        self.cx.candidacy.scheduler = Scheduler::Connected;
        self.daemon_returned();
    }

    pub(in crate::core) fn scheduler_down(&mut self) {
        self.cx.candidacy.scheduler = Scheduler::Awaited(self.cx.io.now.instant + DAEMON_ABSENCE_TIMEOUT);
        if let Some(dc) = self.state.dc() {
            dc.scheduler_lost(&mut self.cx.io);
        }
    }

    /// Starts the waits of a new DC.
    pub(in crate::core) fn require_daemons(&mut self) {
        let now = self.cx.io.now.instant;
        self.set_eligible(true);
        self.cx.attrd.await_if_needed(now);
        self.cx.candidacy.await_scheduler(Some(now));
    }

    /// Handles a scheduler that has been away for too long, or has not answered.
    pub(in crate::core) fn scheduler_absent(&mut self) {
        self.cx.candidacy.await_scheduler(None);
        if flaw::has(Flaw::LeadsWithoutScheduler) {
            return;
        }
        let is_dc = self.state.is_dc();
        if !self.cx.view.is_alone() {
            if is_dc {
                self.resign("scheduler");
            } else {
                self.set_eligible(false);
                // A candidate has to withdraw its vote (rule E5).
                if matches!(self.state, State::Election { .. }) {
                    self.cx.io.raise(Signal::Election);
                }
            }
        } else if is_dc && self.cx.view.shutting_down {
            self.cx.io.log(Level::Error, "Cannot shut down gracefully without the scheduler");
            self.cx.io.raise(Signal::Stop);
        } else {
            // Another node may join, or a shutdown may be requested.
            self.cx.candidacy.await_scheduler(Some(self.cx.io.now.instant));
        }
    }

    pub(in crate::core) fn fencer_absent(&mut self) {
        let (is_dc, can_resign) = (self.state.is_dc(), self.can_resign());
        if self.cx.fencer.absence.expire(self.cx.io.now.instant, is_dc, can_resign) {
            self.cx.fencer.drop_unsent();
            self.resign("fencer");
        }
    }

    pub(in crate::core) fn attrd_absent(&mut self) {
        let (is_dc, can_resign) = (self.state.is_dc(), self.can_resign());
        if self.cx.attrd.absence.expire(self.cx.io.now.instant, is_dc, can_resign) {
            self.cx.attrd.drop_shutdown_requests();
            self.resign("attribute manager");
        }
    }

    /// An election and a join take minutes if a member is unresponsive. A DC that resigned during them would never get to work.
    fn can_resign(&mut self) -> bool {
        !self.state.dc().is_some_and(|dc| dc.phase.is_joining()) && !self.cx.view.is_alone()
    }

    fn resign(&mut self, daemon: &str) {
        self.set_eligible(false);
        self.cx.io.log(Level::Error, format!("Yielding the DC role because the local {daemon} is down"));
        self.cx.io.raise(Signal::Election);
    }

    pub(in crate::core) fn daemon_returned(&mut self) {
        let is_blocked =
            self.cx.fencer.absence.blocks_eligibility || self.cx.attrd.absence.blocks_eligibility;
        if self.cx.candidacy.has_scheduler() && !is_blocked {
            self.set_eligible(true);
        }
    }

    pub(in crate::core) fn set_eligible(&mut self, is_eligible: bool) {
        self.cx.candidacy.ineligible = !is_eligible;
        if let Some(election) = &mut self.election {
            election.set_ineligible(!is_eligible);
        }
    }
}
