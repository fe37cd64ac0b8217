// SPDX-License-Identifier: GPL-2.0-or-later
//! What becomes of a DC that cannot plan, fence or set attributes, because the daemon that does it is gone or does not answer.
//!
//! Decides: how long they are waited for, and that another node leads after that. What runs on this node goes on
//! meanwhile. Given: the connections to them, the time. Leaves to others: starting it again (`pacemakerd`), the
//! election.

use super::Controld;
use super::state::{Signal, State};
use messages::core::Level;
use model::{Flaw, Instant, flaw};
use std::time::Duration;

/// How long a daemon may be away that a DC needs: one that has crashed is back in a second or two.
pub(super) const ABSENCE: Duration = Duration::from_secs(20);

/// How long another node has to make up for what is missing here, before the next one is let lead.
const YIELDS_EVERY: Duration = Duration::from_secs(300);

/// Whether there is something to do for a daemon that is not there.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Missed {
    /// Until then it has to be back.
    by: Option<Instant>,
    /// When another node was let lead, as it was not.
    yielded_at: Option<Instant>,
}

impl Missed {
    pub fn want(&mut self, now: Instant) {
        self.by.get_or_insert(now + ABSENCE);
    }

    pub fn is_back(&mut self) {
        *self = Missed::default();
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.by
    }

    /// Whether a DC is to leave its work to another node now, as it has been missed for long. If that was done a short while ago,
    /// the others may have none either; if nobody can take over now, somebody may later: then it is asked again.
    fn is_to_yield(&mut self, now: Instant, is_dc: bool, can_yield: bool) -> bool {
        if self.by.take_if(|at| *at <= now).is_none() || !is_dc {
            return false;
        }
        let next = self.yielded_at.map_or(now, |at| at + YIELDS_EVERY);
        if !can_yield || next > now {
            self.by = Some(next.max(now + ABSENCE));
            return false;
        }
        self.yielded_at = Some(now);
        true
    }
}

impl Controld {
    pub(super) fn scheduler_up(&mut self) {
        self.cx.scheduler_connected = true;
        self.cx.scheduler_wanted_by = None;
        self.lead_gladly(true);
    }

    pub(super) fn scheduler_down(&mut self) {
        self.cx.scheduler_connected = false;
        self.cx.scheduler_wanted_by = Some(self.cx.now.instant + ABSENCE);
        if let Some(dc) = self.state.dc() {
            dc.scheduler_lost(&mut self.cx);
        }
    }

    /// This node begins to lead: it needs a scheduler by then.
    pub(super) fn want_scheduler(&mut self) {
        self.lead_gladly(true);
        self.cx.attributes.want(self.cx.now.instant);
        self.cx.scheduler_wanted_by = (!self.cx.scheduler_connected).then(|| self.cx.now.instant + ABSENCE);
    }

    /// The scheduler has been away for too long, or has not answered.
    pub(super) fn go_without_scheduler(&mut self) {
        if flaw::has(Flaw::LeadsWithoutScheduler) {
            self.cx.scheduler_wanted_by = None;
            return;
        }
        let is_dc = self.state.is_dc();
        if !self.is_alone() {
            self.cx.scheduler_wanted_by = None;
            self.lead_gladly(false);
            if is_dc {
                let text = "Letting another node be DC, as there is no scheduler here";
                self.cx.log(Level::Error, text);
                self.cx.raise(Signal::Election);
            }
        } else if is_dc && self.cx.shutting_down {
            self.cx.scheduler_wanted_by = None;
            self.cx.log(Level::Error, "Cannot shut down gracefully without the scheduler");
            self.cx.raise(Signal::Stop);
        } else {
            // Nobody else can lead. Somebody may come, or it may be asked to end.
            self.cx.scheduler_wanted_by = Some(self.cx.now.instant + ABSENCE);
        }
    }

    /// Somebody is to be fenced, or an attribute to be set, and there may be nobody here who does it.
    pub(super) fn check_missed(&mut self) {
        let now = self.cx.now.instant;
        let is_dc = self.state.is_dc();
        // With a member that is silent, election and join take minutes: who gave up in the middle would never have led.
        let is_joining = self.state.dc().is_some_and(|dc| dc.phase.is_joining());
        let can_yield = !is_joining && !self.is_alone();
        if self.cx.fencer.missed.is_to_yield(now, is_dc, can_yield) {
            self.cx.fencer.leave_to_others();
            self.yield_for_want_of("fencer");
        }
        if self.cx.attributes.missed.is_to_yield(now, is_dc, can_yield) {
            self.cx.attributes.leave_to_others();
            self.yield_for_want_of("attribute manager");
        }
    }

    fn yield_for_want_of(&mut self, whom: &str) {
        self.lead_gladly(false);
        self.cx.log(Level::Error, format!("Letting another node be DC, as there is no {whom} here"));
        self.cx.raise(Signal::Election);
    }

    pub(super) fn fencer_up(&mut self) {
        self.cx.fencer_connect();
        self.no_longer_missed();
    }

    pub(super) fn attributes_up(&mut self) {
        self.cx.attrd_connect();
        self.no_longer_missed();
    }

    fn no_longer_missed(&mut self) {
        if self.cx.scheduler_connected {
            self.lead_gladly(true);
        }
    }

    fn is_alone(&self) -> bool {
        self.cx.peers.active().all(|node| self.cx.is_local(&node.name))
    }

    /// There is nobody left to leave it to.
    pub(super) fn lead_if_alone(&mut self) {
        if self.cx.reluctant && self.is_alone() {
            self.lead_gladly(true);
        }
    }

    /// Whether this node should win elections if there is another one that can lead.
    fn lead_gladly(&mut self, gladly: bool) {
        self.cx.reluctant = !gladly;
        if let Some(election) = &mut self.election {
            election.set_ineligible(!gladly);
        }
    }

    /// How long nobody may lead before this node calls for an election. The reluctant one leaves it to the others, who may
    /// have to wait themselves.
    pub(super) fn patience_without_dc(&self) -> Instant {
        let span = self.patience(self.cx.options.dc_deadtime);
        self.cx.now.instant + if self.cx.reluctant { span * 3 } else { span }
    }

    /// Longer each time it was not enough, until it is enough for an election in which a vote is missing, and the join after it:
    /// or every election would be disturbed by the next one, for ever.
    pub(super) fn patience(&self, at_first: Duration) -> Duration {
        let enough = (self.cx.options.election_timeout * 2).max(at_first);
        at_first.saturating_mul(1 << self.cx.waited_in_vain.min(16)).min(enough)
    }

    /// Nobody has led for so long that anybody may.
    pub(super) fn stand_all_the_same(&mut self) {
        if matches!(self.state, State::Pending { .. }) && self.cx.reluctant {
            self.lead_gladly(true);
        }
    }
}
