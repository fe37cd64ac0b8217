// SPDX-License-Identifier: GPL-2.0-or-later
//! Handles the loss and the return of a daemon.

use super::Scheduler;
use crate::core::Controld;
use crate::core::signal::Signal;
use crate::core::state::State;
use crate::core::timer::DAEMON_ABSENCE_TIMEOUT;
use messages::core::Level;
use model::{Flaw, flaw};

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
