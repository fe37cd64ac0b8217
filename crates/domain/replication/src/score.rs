// SPDX-License-Identifier: GPL-2.0-or-later
//! Promotion scores. They only guide the scheduler to a member that can win: no rule depends on them.

use crate::{Outcome, Reports, Stage, State, forecast};
use model::{NodeName, Score};

const PRIMARY: i64 = 1000;
const CURRENT: i64 = 900;
/// A promotion has to wait for missing WAL, or for its replay.
const BEHIND: i64 = 400;
/// Commits would wait until the standbys are admitted.
const LAST_RESORT: i64 = 100;

/// Returns the score of `node`. `reports` include its own.
pub fn score(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Score {
    value(node, reports, accepts_loss).map_or(Score::MINUS_INFINITY, Score::new)
}

fn value(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Option<i64> {
    let own = reports.get(node)?;
    let is_reachable = is_reachable(node, reports);
    match (&own.state, reports.values().find_map(|report| report.primary())) {
        // A candidate's score must be the best before its promotion ends, or the scheduler would move the role again.
        (State::Primary(_) | State::Candidate, _) => Some(PRIMARY),
        (State::Streaming, Some(primary)) => {
            let follower = primary.followers.get(node).copied().unwrap_or_default();
            let is_fit = !follower.is_stalled && own.has_vote && own.members.as_ref()?.names.contains(node);
            (is_fit && is_reachable).then_some(if follower.lag_bytes == 0 { CURRENT } else { BEHIND })
        }
        // A primary that is shutting down has closed its connections.
        (State::Connecting, Some(primary)) if primary.stage == Stage::Leaving => {
            (own.has_vote && is_reachable).then_some(CURRENT)
        }
        // A running primary that is about to be adopted.
        (State::Waiting, None) if own.members.is_none() && own.was_primary && !own.is_frozen => Some(PRIMARY),
        // The standby cannot leave the old primary, so its promotion would only fail and restart it.
        (State::Waiting, None) if own.error.is_some() && !own.is_frozen => None,
        (State::Waiting, None) => match forecast(node, reports) {
            outcome if outcome.is_possible() && !is_reachable => Some(LAST_RESORT),
            Outcome::Elected => Some(CURRENT),
            Outcome::Behind(_) => Some(BEHIND),
            _ => accepts_loss.then_some(CURRENT),
        },
        _ => None,
    }
}

/// Whether enough members could stream from `node`, as far as those that run have tried.
fn is_reachable(node: &NodeName, reports: &Reports) -> bool {
    let mut others = reports.iter().filter(|(other, _)| *other != node);
    let can_connect = |other: &NodeName| {
        other == node || reports.get(other).is_some_and(|it| !it.unreachable.contains_key(node))
    };
    let members = reports.get(node).and_then(|own| own.members.as_ref());
    others.all(|(other, _)| can_connect(other))
        || members.is_some_and(|members| members.has_majority(can_connect))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Log, Members, Primary, Report};

    #[test]
    fn a_standby_that_admits_no_other_is_promoted_last() {
        let members = Members { names: ["a", "b", "c"].map(Into::into).into(), ..Members::default() };
        let sound =
            Report { members: Some(members), log: Some(Log::default()), has_vote: true, ..Report::default() };
        let scores = |states: &[State]| {
            let unreachable = [("c".into(), String::new())].into();
            let report = Report { unreachable, ..sound.clone() };
            let reports: Reports = ["c", "b", "a"]
                .into_iter()
                .zip(states)
                .map(|(node, state)| (node.into(), Report { state: state.clone(), ..report.clone() }))
                .collect();
            ["b", "c"].map(|node| value(&node.into(), &reports, false))
        };
        assert_eq!(
            scores(&[State::Streaming, State::Streaming, State::Primary(Primary::default())]),
            [Some(CURRENT), None]
        );
        assert_eq!(scores(&[State::Waiting, State::Waiting]), [Some(CURRENT), Some(LAST_RESORT)]);
        assert_eq!(scores(&[State::Waiting]), [None, None]);
    }
}
