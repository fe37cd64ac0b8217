// SPDX-License-Identifier: GPL-2.0-or-later
//! The inquisitor's use of the lease: whether this watchdog may carry one (rule F13), and what its deadline forbids (rule F12).

use super::Action;
use crate::core::lease::{Input, Lease};
use crate::core::trust::ArmedWatchdog;
use model::lease::{LeaseReport, Proof, Standing, WATCHDOG_MARGIN};
use model::{Instant, Level};
use std::collections::BTreeSet;
use std::time::Duration;

/// Beacons are many events, and each feeding of a BMC's watchdog is an IPMI command.
const FEEDING_PAUSE: Duration = Duration::from_millis(100);

/// The lease's state relative to its deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tenure {
    /// There is no promise, or a watchdog that is fed now keeps it.
    Safe,
    /// The watchdog must not be fed. A confirmation can still end that.
    Ending { left: Duration },
    /// The other nodes may count this one as reset.
    RunOut,
}

#[derive(Debug)]
pub(super) struct Leasing {
    lease: Lease,
    /// `fencing-watchdog-lease`.
    is_on: bool,
    watchdog: ArmedWatchdog,
    proof: Proof,
    is_kept: bool,
    fed_at: Option<Instant>,
    /// The standing in the log, and (below) whether that shows the lease as ending.
    logged: Standing,
    was_ending: bool,
}

impl Leasing {
    pub fn new(watchdog: ArmedWatchdog) -> Leasing {
        Leasing {
            lease: Lease::default(),
            is_on: false,
            watchdog,
            proof: Proof::Untested,
            is_kept: false,
            fed_at: None,
            logged: Standing::Off,
            was_ending: false,
        }
    }

    pub fn is_on(&self) -> bool {
        self.is_on
    }

    pub fn turn(&mut self, is_on: bool) {
        self.is_on = is_on;
    }

    pub fn watchdog(&self) -> ArmedWatchdog {
        self.watchdog
    }

    pub fn set_watchdog(&mut self, watchdog: ArmedWatchdog) {
        self.watchdog = watchdog;
    }

    pub fn set_proof(&mut self, proof: Proof) {
        self.proof = proof;
    }

    pub fn set_kept(&mut self, is_kept: bool) {
        self.is_kept = is_kept;
    }

    pub fn handle(&mut self, now: Instant, input: Input) {
        self.lease.handle(now, input);
    }

    /// Pacemaker has stopped, after the withdrawal of rule F4. Its last CIB decides nothing any more.
    pub fn stopped_cleanly(&mut self, now: Instant) {
        self.lease.release();
        self.lease.handle(now, Input::Condemned(BTreeSet::new()));
    }

    /// Ends the lease at once, since every fencer has stored this node's withdrawal (rule N2).
    pub fn release(&mut self) {
        self.lease.release();
    }

    pub fn check_invariants(&self) -> Result<(), String> {
        self.lease.check_invariants()
    }

    pub fn is_release_unknown(&self) -> bool {
        self.lease.is_release_unknown()
    }

    pub fn is_bound(&self) -> bool {
        self.lease.deadline().is_some()
    }

    /// Returns by how much a test has found the watchdog later than this timeout. The usual wait has to cover that too (rule F13).
    pub fn lateness(&self, timeout: Duration) -> Duration {
        let late = self.watchdog.measured(self.proof).map(|measured| measured.saturating_sub(timeout));
        late.filter(|late| *late > WATCHDOG_MARGIN).unwrap_or_default()
    }

    /// Returns the time from a feeding to the reset, or why this node wants no lease.
    fn bound(&self, can_promise: bool) -> Result<Duration, Standing> {
        if self.is_on && can_promise { self.watchdog.trusted(self.proof) } else { Err(Standing::Off) }
    }

    pub fn needs_keeper(&self, can_promise: bool) -> bool {
        self.bound(can_promise).is_ok() || self.is_bound()
    }

    pub fn report(&self, now: Instant, can_promise: bool) -> LeaseReport {
        let report = self.lease.report(now);
        LeaseReport { standing: self.bound(can_promise).err().unwrap_or(report.standing), ..report }
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.lease.next_timeout().into_iter().chain(self.lease.deadline()).min()
    }

    /// Sends the beacon that is due, and judges the deadline.
    pub fn advance(&mut self, now: Instant, can_promise: bool, orders: &mut Vec<Action>) -> Tenure {
        self.lease.want(self.bound(can_promise).ok().filter(|_| self.is_kept));
        orders.extend(self.lease.poll(now).map(Action::Send));
        let tenure = match self.lease.deadline() {
            Some(deadline) if deadline <= now => Tenure::RunOut,
            Some(deadline) if !self.lease.allows_feeding(now) => Tenure::Ending { left: deadline.since(now) },
            _ => Tenure::Safe,
        };
        self.log_changes(self.report(now, can_promise).standing, tenure, orders);
        tenure
    }

    fn log_changes(&mut self, standing: Standing, tenure: Tenure, orders: &mut Vec<Action>) {
        if std::mem::replace(&mut self.logged, standing) != standing {
            orders.push(Action::Log(Level::Notice, format!("Lease: {standing}")));
        }
        let was_ending = std::mem::replace(&mut self.was_ending, tenure != Tenure::Safe);
        match tenure {
            Tenure::Ending { left } if !was_ending => {
                let text = format!("The lease awaits a majority: it runs out in {:.1}s", left.as_secs_f32());
                orders.push(Action::Log(Level::Warning, text));
            }
            Tenure::Safe if was_ending => {
                let text = if self.is_bound() {
                    "A majority has answered: the lease is safe"
                } else {
                    "The lease was given up in time"
                };
                orders.push(Action::Log(Level::Notice, text.to_owned()));
            }
            _ => {}
        }
    }

    /// Returns whether to feed the watchdog at this event, and assumes that it is fed then.
    pub fn takes_feeding(&mut self, now: Instant) -> bool {
        let is_due = !self.lease.is_active() || self.fed_at.is_none_or(|at| now.since(at) >= FEEDING_PAUSE);
        if is_due {
            self.fed_at = Some(now);
        }
        is_due
    }
}
