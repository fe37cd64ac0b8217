// SPDX-License-Identifier: GPL-2.0-or-later
//! The administrator's consent to a promotion without a majority (rule D12).

use super::Member;
use crate::core::environment::Event;
use crate::core::preview::Preview;
use crate::core::refusal;
use crate::core::request::Operation;
use crate::core::runner::Runner;
use crate::core::wait::{self, Seen};
use advice::replicated::postgresql::{Database, Placement};
use diagnostics::Failure;
use model::{ExitCode, NodeName};
use replication::{ArchiveUse, Attribute, Consent, Position, Prospect, State, describe};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The consent is withdrawn if the cluster has not begun the promotion by then, so that it cannot take effect later.
const PATIENCE: Duration = Duration::from_secs(60);
/// The time for a few dozen files from the archive.
const SURVEY_TIME: Duration = Duration::from_secs(300);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promotion {
    pub resource: String,
    pub node: String,
    pub accepts_loss: bool,
    pub ignores_archive: bool,
    /// The attribute's value. The preview sets it to what it has shown, so a late answer accepts no greater loss.
    pub consent: Option<String>,
}

pub(crate) fn preview(runner: &mut Runner<'_>, request: &Promotion) -> Result<Preview, Failure> {
    let member = Member::of(&runner.snapshot()?, &request.resource, &request.node)?;
    let (node, root) = (&member.node, &member.database.root);
    let (position, reason) = check(&member.database, &member.placement, node)?;
    if !request.accepts_loss {
        return Err(refusal(format_args!(
            "{reason}; start a missing member, or use --accept-loss if all are lost for good"
        )));
    }
    let surveyed = wait::poll(runner, SURVEY_TIME, |_, now| {
        Ok(Seen::reached_if(member.at(now)?.report().and_then(|it| it.prospect) != Some(Prospect::Pending)))
    })?;
    let surveyed = surveyed.map_err(|_| {
        refusal(format_args!(
            "{node} is still reading the archive; try again, or remove the parameter restore_command"
        ))
    })?;
    let prospect = member.at(&surveyed)?.report().and_then(|it| it.prospect);
    let archive = match prospect {
        Some(_) if request.ignores_archive => ArchiveUse::Ignored,
        Some(Prospect::Known { gain: Some(end), .. }) => ArchiveUse::UpTo(end),
        _ => ArchiveUse::Any,
    };
    let consent = Some(Consent { position, archive }.to_string());
    let mut preview = Preview::of(
        Operation::Promote(Promotion { consent, ..request.clone() }),
        Some(format!("the commits of {root} that {node} then lacks will be lost")),
    );
    preview.findings = vec![
        format!("{node} has the WAL up to {} on timeline {}, but {reason}.", position.lsn, position.timeline),
        of_archive(node, prospect, request.ignores_archive),
    ];
    Ok(preview)
}

pub(crate) fn run(runner: &mut Runner<'_>, request: &Promotion) -> Result<(), Failure> {
    let consent =
        request.consent.as_deref().ok_or_else(|| Failure::usage("a promotion needs its preview"))?;
    let member = Member::of(&runner.snapshot()?, &request.resource, &request.node)?;
    member.tell(runner, Attribute::AcceptLoss, Some(consent))?;
    runner.report(Event::Begun);
    until_promoted(runner, &member).and(member.tell(runner, Attribute::AcceptLoss, None))?;
    runner.note(format!(
        "{} is promoted on {}. {}",
        member.database.root,
        member.node,
        member.until_joined()
    ));
    Ok(())
}

/// Whether a member acts on a consent, such as that of a command whose node was lost.
fn is_replaying(member: &Member) -> bool {
    member.report().is_some_and(|it| it.state == State::Recovering && it.prospect.is_some())
}

/// Ends the replay that an earlier consent has begun. Until then, the member has no position to ask about.
pub(crate) fn withdraw(runner: &mut Runner<'_>, resource: &str, node: &str) -> Result<(), Failure> {
    let member = Member::of(&runner.snapshot()?, resource, node)?;
    if is_replaying(&member) {
        runner.note(format!("Withdrawing the consent with which {} is replaying the archive.", member.node));
        member.tell(runner, Attribute::AcceptLoss, None)?;
        // The next preview names a member that is still at it.
        _ = wait::poll(runner, PATIENCE, |_, now| Ok(Seen::reached_if(!is_replaying(&member.at(now)?))))?;
    }
    Ok(())
}

/// Returns the node's position, and the reason why it is not elected.
fn check(database: &Database, now: &Placement, node: &NodeName) -> Result<(Position, String), Failure> {
    let root = &database.root;
    if now.promoted.as_ref() == Some(node) && database.missing_for_commits(&now.running).is_some() {
        let remedy =
            "if its standbys are lost for good, stop and start the resource, and run this command again";
        return Err(refusal(format_args!("{root} is promoted on {node}, but its commits wait; {remedy}")));
    }
    if let Some(primary) = now.promoted.as_ref().or(database.primary().map(|(node, _)| node)) {
        return Err(refusal(format_args!(
            "{root} is promoted on {primary}; for a switchover, use 'systole move {root} NODE'"
        )));
    }
    let report =
        database.reports.get(node).ok_or_else(|| refusal(format_args!("{root} does not run on {node}")))?;
    let log = report.log.as_ref().filter(|_| report.state == State::Waiting && report.members.is_some());
    let log = log.ok_or_else(|| refusal(format_args!("{node} cannot be promoted: {}", describe(report))))?;
    let reason = database.missing_for_election(&now.running).ok_or_else(|| {
        refusal(format_args!(
            "a member can be elected without a loss; 'systole explain {root}' shows why none is promoted"
        ))
    })?;
    let is_ahead = |other: &replication::Report| {
        other.state == State::Waiting
            && other.system == report.system
            && other.log.as_ref().is_some_and(|it| it.end > log.end)
    };
    match database.reports.iter().find(|(_, other)| is_ahead(other)) {
        Some((other, _)) => Err(refusal(format_args!(
            "{other} has newer data than {node}; promote that, or stop {root} there"
        ))),
        None => Ok((log.end, reason)),
    }
}

fn of_archive(node: &NodeName, prospect: Option<Prospect>, is_ignored: bool) -> String {
    let at = |end: Position| format!("WAL up to {} on timeline {}", end.lsn, end.timeline);
    let (gain, needs_backup, left_out) = match prospect {
        None => return "The parameter restore_command is not set, so no archive is read.".to_owned(),
        Some(Prospect::Pending | Prospect::Unreadable) => {
            return format!(
                "{node} gets no file from the archive. Any commits that only that has are lost too, and its timelines may be used again."
            );
        }
        Some(Prospect::Known { gain, needs_backup, left_out }) => (gain, needs_backup, left_out),
    };
    let gain = match gain.map(at) {
        None => format!("The archive has nothing that continues the WAL of {node}."),
        Some(wal) if is_ignored => format!("The archive has {wal}, whose commits are lost too."),
        Some(wal) if needs_backup => format!(
            "The archive has {wal}, from which {node} has diverged. It sets its data aside, restores a backup, and replays that WAL."
        ),
        Some(wal) => format!("The archive has {wal}, which {node} replays first."),
    };
    let left_out = left_out.map(|end| {
        format!(" It also has {} of another history, whose commits are lost; 'systole postgresql restore' would keep those instead.", at(end))
    });
    gain + &left_out.unwrap_or_default()
}

fn until_promoted(runner: &mut Runner<'_>, member: &Member) -> Result<(), Failure> {
    let (node, root) = (&member.node, &member.database.root);
    let promoted = wait::poll(runner, PATIENCE, |_, now| {
        let member = member.at(now)?;
        match member.report().map(|report| (&report.state, &report.error)) {
            _ if member.is_promoted() => Ok(Seen::Reached),
            Some((State::Recovering, Some(error))) => {
                let remedy = "repeat the command, with --ignore-archive to do without the rest";
                let text = format_args!(
                    "{node} cannot replay the archive, and the consent is withdrawn: {error}; {remedy}"
                );
                Err(Failure::new(ExitCode::ERROR, text))
            }
            Some((State::Recovering | State::Candidate, _)) => Ok(Seen::Progress),
            _ => Ok(Seen::Nothing),
        }
    })?;
    promoted.map(drop).map_err(|_| {
        let text = format_args!(
            "the cluster has not promoted {node}, and the consent is withdrawn; 'systole explain {root}' shows why"
        );
        Failure::new(ExitCode::TIMEOUT, text)
    })
}
