// SPDX-License-Identifier: GPL-2.0-or-later
//! Promotion scores. They only guide the scheduler to a member that can win: no rule depends on them.

use crate::{Ailment, Outcome, Report, Reports, Stage, State, forecast, gives_way};
use model::{NodeName, Score};

const PRIMARY: i64 = 1000;
/// Any other member would begin with empty unlogged tables.
const WITH_UNLOGGED: i64 = 950;
const CURRENT: i64 = 900;
/// A promotion has to wait for missing WAL, or for its replay.
const BEHIND: i64 = 400;
/// The server has not shown by SQL that it works.
const CLOSED: i64 = 200;
/// Commits would wait until the standbys are admitted.
const LAST_RESORT: i64 = 100;

/// Returns the score of `node`. `reports` include its own.
pub fn score(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Score {
    value(node, reports, accepts_loss).map_or(Score::MINUS_INFINITY, Score::new)
}

fn value(node: &NodeName, reports: &Reports, accepts_loss: bool) -> Option<i64> {
    let own = reports.get(node)?;
    let is_reachable = is_reachable(node, reports);
    let leader = reports.values().find(|report| report.primary().is_some());
    let is_fit = own.has_vote && own.is_member(node) && is_reachable;
    match (&own.state, leader.and_then(Report::primary)) {
        // A candidate's score must be the best before its promotion ends, or the scheduler would move the role again.
        (State::Primary(_) | State::Candidate, _) => (!gives_way(node, reports)).then_some(PRIMARY),
        _ if own.ailment.is_some() && !(leader.is_none() && is_best_left(own, reports)) => None,
        // Its connection to a primary that cannot commit says nothing against a standby.
        (State::Streaming | State::Connecting, Some(_)) if leader.is_some_and(Report::is_ailing_primary) => {
            is_fit.then_some(CURRENT)
        }
        (State::Streaming, Some(primary)) => {
            let follower = primary.followers.get(node).copied().unwrap_or_default();
            let is_current = follower.lag_bytes == 0 && !own.is_paused;
            (is_fit && !follower.is_stalled).then_some(if is_current { CURRENT } else { BEHIND })
        }
        // A primary that is shutting down has closed its connections.
        (State::Connecting, Some(primary)) if primary.stage == Stage::Leaving => is_fit.then_some(CURRENT),
        // A running primary that is about to be adopted.
        (State::Waiting, None) if own.members.is_none() && own.was_primary && !own.is_frozen => Some(PRIMARY),
        // The standby cannot leave the old primary, so its promotion would only fail and restart it.
        (State::Waiting, None) if own.error.is_some() && !own.is_frozen => None,
        (State::Waiting, None) if reports.values().any(is_awaited) => None,
        (State::Waiting, None) => match forecast(node, reports) {
            // A server that accepts no connections sends no WAL. The member that ranks highest needs none.
            Outcome::Behind(source) if reports.get(&source).is_some_and(|it| it.is_closed) => None,
            outcome if outcome.is_possible() && (!is_reachable || is_cut_off(own, reports)) => {
                Some(LAST_RESORT)
            }
            outcome if outcome.is_possible() && own.is_closed => Some(CLOSED),
            Outcome::Elected if own.keeps_unlogged => Some(WITH_UNLOGGED),
            Outcome::Elected => Some(CURRENT),
            Outcome::Behind(_) => Some(BEHIND),
            _ => accepts_loss.then_some(CURRENT),
        },
        _ => None,
    }
}

/// Whether the member only lacks room, and no voter is sound. The members have the same data, so their disks fill up together,
/// and only a primary lets the administrator delete some.
fn is_best_left(own: &Report, reports: &Reports) -> bool {
    matches!(own.ailment, Some(Ailment::DiskFull(_)))
        && reports.values().all(|report| report.ailment.is_some() || !report.has_vote)
}

fn is_cut_off(own: &Report, reports: &Reports) -> bool {
    reports.values().any(|other| other.is_better_placed_than(own))
}

fn is_awaited(report: &Report) -> bool {
    report.keeps_unlogged && report.has_vote && report.state == State::Starting
}

/// Whether enough members could stream from `node`, as far as those that run have tried.
fn is_reachable(node: &NodeName, reports: &Reports) -> bool {
    let mut others = reports.iter().filter(|(other, _)| *other != node);
    let can_connect = |other: &NodeName| {
        let has_failed = |it: &Report| it.unreachable.contains_key(node) && !is_cut_off(it, reports);
        other == node || reports.get(other).is_some_and(|it| !has_failed(it))
    };
    let members = reports.get(node).and_then(|own| own.members.as_ref());
    others.all(|(other, _)| can_connect(other))
        || members.is_some_and(|members| members.has_majority(can_connect))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Log, Members, Primary};

    #[test]
    fn a_member_with_a_full_disk_is_promoted_only_if_none_is_sound() {
        let with = |own: Ailment, other: Option<Ailment>| {
            let report =
                |ailment| Report { state: State::Waiting, ailment, ..crate::view::tests::peer(&[(1, 10)]) };
            value(&"a".into(), &[("a".into(), report(Some(own))), ("b".into(), report(other))].into(), false)
        };
        let full = || Ailment::DiskFull("/space".into());
        assert_eq!(with(full(), Some(full())), Some(CURRENT));
        assert_eq!(with(full(), None), None);
        assert_eq!(with(Ailment::DiskHangs("/space".into()), Some(full())), None);
    }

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
