// SPDX-License-Identifier: GPL-2.0-or-later
//! Promotion scores. They only guide the scheduler to a member that can win: no rule depends on them.

use crate::{Outcome, Reports, Stage, State, forecast};
use model::{NodeName, Score};

const PRIMARY: i64 = 1000;
const CURRENT: i64 = 900;
/// A promotion has to wait for missing WAL, or for its replay.
const BEHIND: i64 = 400;

/// Returns the score of `node`. `reports` include its own.
pub fn score(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Score {
    value(node, reports, accepts_loss).map_or(Score::MINUS_INFINITY, Score::new)
}

fn value(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Option<i64> {
    let own = reports.get(node)?;
    match (&own.state, reports.values().find_map(|report| report.primary())) {
        // A candidate's score must be the best before its promotion ends, or the scheduler would move the role again.
        (State::Primary(_) | State::Candidate, _) => Some(PRIMARY),
        (State::Streaming, Some(primary)) => {
            let follower = primary.followers.get(node).copied().unwrap_or_default();
            let is_fit = !follower.is_stalled && own.has_vote && own.members.as_ref()?.names.contains(node);
            is_fit.then_some(if follower.lag_bytes == 0 { CURRENT } else { BEHIND })
        }
        // A primary that is shutting down has closed its connections.
        (State::Connecting, Some(primary)) if primary.stage == Stage::Leaving => {
            own.has_vote.then_some(CURRENT)
        }
        // A running primary that is about to be adopted.
        (State::Waiting, None) if own.members.is_none() && own.was_primary && !own.is_frozen => Some(PRIMARY),
        (State::Waiting, None) => match forecast(node, reports) {
            Outcome::Elected => Some(CURRENT),
            Outcome::Behind(_) => Some(BEHIND),
            _ => accepts_loss.then_some(CURRENT),
        },
        _ => None,
    }
}
