// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports in words, for the agent's log and exit reasons, and for `systole status`.

use crate::{Names, Need, Obstacle, Outcome, Proof, Report, Reports, Stage, State, forecast};
use model::NodeName;

/// Returns what a member does, as a clause about "it".
pub fn describe(report: &Report) -> String {
    let percent = report.percent.map(|percent| format!(" ({percent} %)")).unwrap_or_default();
    let state = match &report.state {
        State::Primary(primary) => match primary.stage {
            Stage::Unconfirmed | Stage::Overdue => "it is the primary, and waits for its standbys".to_owned(),
            Stage::Confirmed => "it is the primary".to_owned(),
            Stage::Leaving => "it is being demoted".to_owned(),
        },
        State::Candidate => "it asks for votes".to_owned(),
        State::Streaming if report.is_paused => "its replay is paused; end that with pg_wal_replay_resume()".to_owned(),
        State::Streaming if report.has_vote => "it streams from the primary".to_owned(),
        State::Streaming => "it is catching up with the primary".to_owned(),
        State::Connecting => "it does not stream from the primary".to_owned(),
        State::Waiting => "it waits for a primary".to_owned(),
        State::Starting => "its server is starting, stopping or does not answer".to_owned(),
        State::Crashed => "its server has exited".to_owned(),
        State::Empty if report.system.is_some() => {
            "its data is unusable, and waits to be replaced by a copy".to_owned()
        }
        State::Empty => "its data folder is empty".to_owned(),
        State::Diverged => "it has records that the primary lacks, and waits to be rewound".to_owned(),
        State::Rewinding => format!("it is being rewound{percent}"),
        State::Copying => format!("it is being copied from the primary{percent}"),
        State::Recovering if report.prospect.is_some() => "it is replaying the archive".to_owned(),
        State::Recovering => "it is recovering a restored backup".to_owned(),
        State::Blocked(Obstacle::NoBackup) => {
            "its data folder has no restored backup; stop the resource, and restore one there".to_owned()
        }
        State::Blocked(Obstacle::Restoring(node)) => format!("it waits for the restore on {node}"),
        State::Blocked(Obstacle::OtherDatabase) => {
            "its data folder has another database, or a damaged one; for a copy, drain the node and empty it"
                .to_owned()
        }
        State::Blocked(Obstacle::LaterEra) => {
            "it has data from a forced promotion that the primary lacks".to_owned()
        }
        State::Blocked(Obstacle::Pledged(node)) => {
            format!("it has voted for {node}, and waits for that node or the next switchover")
        }
        State::Blocked(Obstacle::NotListed) => "it is in neither of the parameters members and replicas".to_owned(),
        State::Blocked(Obstacle::Unelected) => "its server is a primary without an election".to_owned(),
        State::Blocked(Obstacle::OtherVolume) => {
            "this node has had the database on another volume; mount that, or else create an empty file named member \
             in the .systole folder to begin anew from this data"
                .to_owned()
        }
        State::Blocked(Obstacle::UnfinishedRecovery) => {
            "its recovery from a backup has not ended, and the cluster would replay past any target; stop the \
             resource, and run 'systole postgresql restore'"
                .to_owned()
        }
    };
    let state = report.ailment.as_ref().map_or(state.clone(), |ailment| format!("{state}, but {ailment}"));
    report
        .error
        .as_ref()
        .map_or(state.clone(), |error| format!("{state}; the last attempt has failed: {error}"))
}

impl std::fmt::Display for Need {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Need::Empty => "the data folder is empty",
            Need::Unusable => "the data is damaged, half rewound, or from a promotion without an election",
            Need::ForcedPromotion => "the data may have commits that a forced promotion has left out",
            Need::MissingWal => "the primary no longer has the WAL that this member needs",
            Need::NoRewind => "the data has diverged, and is incomplete or was written without wal_log_hints",
            Need::Unconfirmed => "the data has diverged, and no majority has confirmed the primary yet",
            Need::Salvage => "the data has diverged from the newest history in the archive",
        })
    }
}

/// Returns the reason why `candidate` cannot be promoted, as a clause; `None` if it can. `wanted` are the configured members,
/// and the reports of `lost` are left out.
pub fn without_primary(
    candidate: &NodeName,
    reports: &Reports,
    wanted: &Names,
    lost: &Names,
) -> Option<String> {
    let state_of = |node: &NodeName| match reports.get(node) {
        _ if lost.contains(node) => format!("{node} (it would be down)"),
        Some(report) => format!("{node} ({})", without_vote(report)),
        None => format!("{node} (it does not run the resource)"),
    };
    if let Some((node, report)) = reports.iter().find(|(_, report)| report.state == State::Recovering) {
        return Some(format!("it is being restored on {node}, where {}", describe(report)));
    }
    if reports.values().all(|report| report.members.is_none()) {
        return Some(unfounded(reports, wanted));
    }
    let outlasts = |own: &Report| {
        own.proof == Proof::Present && own.partner(candidate).is_some_and(|it| lost.contains(it))
    };
    if reports.get(candidate).is_some_and(outlasts) {
        return None;
    }
    let mut left = reports.clone();
    left.retain(|node, _| !lost.contains(node));
    match forecast(candidate, &left) {
        Outcome::Elected | Outcome::Behind(_) => None,
        Outcome::Diverged(node) => {
            Some(format!("{candidate} lacks records that {node} has, and has others in their place"))
        }
        Outcome::Missing { needed, absent } => {
            let absent: Vec<String> = absent.iter().map(state_of).collect();
            let (all, any) = (absent.join(" and "), absent.join(" or "));
            let votes = match needed {
                _ if needed == absent.len() => all,
                1 => any,
                _ => format!("{needed} of {all}"),
            };
            Some(format!("another member may have newer commits, so an election needs the vote of {votes}"))
        }
        Outcome::Ineligible if !wanted.is_empty() && wanted.iter().all(|node| left.get(node).is_some_and(waits_without_vote)) => Some(
            "no member has a vote, as after a rollback of all to a snapshot; `systole postgresql promote --accept-loss` starts \
             from one member's data"
                .to_owned(),
        ),
        Outcome::Ineligible => Some(format!("{} has no vote", state_of(candidate))),
    }
}

fn without_vote(report: &Report) -> String {
    if waits_without_vote(report) && report.is_replaced {
        "a restore or a forced promotion on another member has replaced its data".to_owned()
    } else if waits_without_vote(report) {
        "its data may be incomplete".to_owned()
    } else if report.has_vote {
        "it is not among the newest members of this database".to_owned()
    } else {
        describe(report)
    }
}

fn waits_without_vote(report: &Report) -> bool {
    !report.has_vote && matches!(report.state, State::Waiting | State::Starting | State::Connecting)
}

/// Rule D10.
fn unfounded(reports: &Reports, wanted: &Names) -> String {
    let is_refused = |report: &Report| {
        matches!(report.state, State::Blocked(Obstacle::UnfinishedRecovery | Obstacle::OtherVolume))
    };
    if let Some((node, report)) = reports.iter().find(|(_, report)| is_refused(report)) {
        return format!("the database on {node} is not taken over, because {}", describe(report));
    }
    let absent: Vec<_> = wanted.iter().filter(|node| !reports.contains_key(*node)).collect();
    let with_data: Vec<_> =
        reports.iter().filter(|(_, it)| it.system.is_some()).map(|(node, _)| node).collect();
    match (absent.is_empty(), with_data.len()) {
        _ if wanted.is_empty() => "the parameter members is invalid".to_owned(),
        (false, _) => format!(
            "a new database begins only when all members run the resource, and {} does not",
            NodeName::list(absent)
        ),
        (true, 0) => {
            "all data folders are empty; stop the resource, and create a database on one member".to_owned()
        }
        (true, 1) if reports.values().any(|it| it.was_primary) => {
            format!("the database on {} is being taken over", NodeName::list(with_data))
        }
        (true, 1) => format!(
            "the only database, on {}, is a standby or a backup; complete its recovery first",
            NodeName::list(with_data)
        ),
        (true, _) => format!(
            "there are databases on {}, and none contains the others; empty all but one",
            NodeName::list(with_data)
        ),
    }
}
