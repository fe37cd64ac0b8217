// SPDX-License-Identifier: GPL-2.0-or-later
//! A DC that lacks its scheduler, fencer or attribute manager resigns, and is ineligible in elections until the daemon is back.
//! Its resources keep running meanwhile; respawning the daemon is up to pacemakerd.

mod events;

use crate::core::options::Options;
use crate::core::timer::{DAEMON_ABSENCE_TIMEOUT, RESIGNATION_BACKOFF_MAX};
use model::Instant;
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
