// SPDX-License-Identifier: GPL-2.0-or-later
//! The relations that hold between every view and its decision, however the rules arrive at that.

use super::{Decision, Step};
use crate::{Claim, Condition, Record, Server, View};

impl Decision {
    /// Returns the first invariant that is violated.
    pub fn check_invariants(&self, view: &View) -> Result<(), &'static str> {
        let Decision { report, step, mandate, .. } = self;
        let is_serving = matches!(view.server, Server::Primary(_)) && report.primary().is_some();
        ensure(!is_serving || report.has_vote || view.goal != crate::Goal::Primary, "a primary has a vote")?;
        ensure(!(report.has_vote && view.is_replaced()), "a replaced history has no vote")?;
        ensure(mandate.is_none() || report.has_vote, "only a voter holds or takes a mandate")?;
        ensure(
            mandate.is_none_or(|it| matches!(it.claim, Claim::Held | Claim::Taken)),
            "a decision waives nothing",
        )?;
        step.as_ref().map_or(Ok(()), |step| self.check_step(view, step))
    }

    fn check_step(&self, view: &View, step: &Step) -> Result<(), &'static str> {
        let record = view.record.as_ref();
        match step {
            Step::Store(new) => record.map_or(Ok(()), |old| check_record(old, new)),
            Step::Start(settings) => ensure(settings.source.is_none(), "a server starts without a source"),
            Step::Configure(settings) if matches!(view.server, Server::Primary(_) | Server::Busy) => ensure(
                record.is_some_and(|record| settings.quorum == view.quorum(&record.members)),
                "a primary's commits wait for the recorded members",
            ),
            Step::Promote(timeline) => {
                ensure(
                    record.and_then(|it| it.won(&view.node)) == Some(*timeline),
                    "a win is stored before its promotion",
                )?;
                ensure(
                    view.log().is_some_and(|log| log.end.timeline < *timeline),
                    "a timeline is above the log's",
                )?;
                ensure(view.unannounced().is_none(), "an era is announced before its promotion")
            }
            Step::Rewind(..) => ensure(
                view.server == Server::Stopped
                    && record.is_some_and(|it| it.condition == Condition::Unusable),
                "data is stopped and given up before its rewind",
            ),
            Step::Replace => ensure(view.server == Server::Stopped, "data is stopped before it is replaced"),
            Step::Fetch(..) => ensure(
                view.has_primary() || !self.report.has_vote,
                "only a primary vouches for a voter's WAL",
            ),
            _ => Ok(()),
        }
    }
}

fn check_record(old: &Record, new: &Record) -> Result<(), &'static str> {
    if old.system != new.system {
        return Ok(());
    }
    ensure(new.members.era >= old.members.era, "no member returns to an earlier era")?;
    let is_same_era = new.members.era == old.members.era;
    ensure(!is_same_era || new.reserved >= old.reserved, "no timeline is voted on twice")?;
    ensure(!is_same_era || new.members >= old.members, "no member returns to an older set")
}

fn ensure(holds: bool, invariant: &'static str) -> Result<(), &'static str> {
    holds.ok_or(invariant)
}
