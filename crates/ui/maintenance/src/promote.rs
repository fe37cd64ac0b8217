// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole promote`: gives the administrator's consent to a promotion without a majority (rule D12).

use crate::database::{POLL_INTERVAL, is_promoted, node_name, read, refusal, send, until_joined};
use advice::replicated::postgresql::{Database, Placement};
use clap::Parser;
use diagnostics::Failure;
use messages::attrd::Update;
use model::{ExitCode, NodeName};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use output::confirm::{Consent, confirm};
use replication::{ArchiveUse, Attribute, Position, Prospect, State, describe};
use std::time::{Duration, Instant};

/// The consent is withdrawn if the cluster has not begun the promotion by then, so that it cannot take effect later.
const PATIENCE: Duration = Duration::from_secs(60);
/// The time for a few dozen files from the archive.
const SURVEY_TIME: Duration = Duration::from_secs(300);

/// Promote a PostgreSQL member that cannot be elected, and accept the loss of commits
///
/// The agent ocf:systole:postgresql promotes a member only with the votes of a majority, because any of the others may have
/// commits that it lacks. Use this command only if those others are lost for good. For a planned switchover, use
/// 'systole move'.
///
/// With the parameter restore_command, NODE first replays all that the archive has beyond its own WAL. The command says how far
/// that is before it asks.
///
/// NODE becomes the only member, so its commits have no second copy until another has joined. A member that returns joins by
/// itself. If it has commits that NODE lacks, its data is set aside and replaced by a copy.
///
/// Exit codes: 0 if NODE is promoted; 1 if the archive could not be replayed; 102 if the cluster is not running on this node; 105 for an unknown name; 107 if it was not
/// confirmed; 113 if it was refused before any change; 124 if the cluster has not promoted it.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Which members would be left out?

\tsystole promote db-clone node2 --accept-loss --dry-run")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    consent: Consent,
    /// Accept that the commits which NODE lacks are lost
    #[arg(long)]
    accept_loss: bool,
    /// Promote NODE with its own data, whatever the archive has
    #[arg(long)]
    ignore_archive: bool,
    /// The resource's ID
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
    /// The new primary
    #[arg(value_name = "NODE")]
    node: Option<NodeName>,
}

impl Tool for Options {
    const NAME: &'static str = "promote";
    const CALL: &'static str = "systole promote";
    const USAGE: &'static str = "[OPTION...] RESOURCE NODE --accept-loss";
    output::shared_options!(common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (Some(resource), Some(node)) = (&options.resource, &options.node) else {
        return Err(Failure::usage("a resource and a node are needed"));
    };
    let (mut cluster, mut database) = read(resource)?;
    let node = &node_name(&cluster, node)?;
    let name = Attribute::AcceptLoss.name(&database.primitive);
    if options.accept_loss && !options.consent.dry_run && is_replaying(&database, node) {
        out.info(format_args!("Withdrawing the consent with which {node} is replaying the archive."))?;
        send(node, Update::unset(&name))?;
        let since = Instant::now();
        while is_replaying(&database, node) && since.elapsed() < PATIENCE {
            std::thread::sleep(POLL_INTERVAL);
            (cluster, database) = read(resource)?;
        }
    }
    let root = &database.root;
    let (position, reason) = check(&database, &Placement::of(&cluster, root), node)?;
    if !options.accept_loss {
        return Err(refusal(format_args!(
            "{reason}; start a missing member, or use --accept-loss if all are lost for good"
        )));
    }
    out.info(format_args!(
        "{node} has the WAL up to {} on timeline {}, but {reason}.",
        position.lsn, position.timeline
    ))?;
    let prospect = until_surveyed(root, node)?;
    out.info(of_archive(node, prospect, options.ignore_archive))?;
    if options.consent.dry_run {
        return Ok(ExitCode::OK);
    }
    if !options.consent.yes {
        confirm(&format!("the commits of {root} that {node} then lacks will be lost"), out)?;
    }
    let archive = match prospect {
        _ if options.ignore_archive && prospect.is_some() => ArchiveUse::Ignored,
        Some(Prospect::Known { gain: Some(end), .. }) => ArchiveUse::UpTo(end),
        _ => ArchiveUse::Any,
    };
    let consent = replication::Consent { position, archive };
    send(node, Update::set(&name, &consent.to_string()))?;
    let promoted = until_promoted(root, node);
    promoted.and(send(node, Update::unset(&name)))?;
    out.info(format_args!("{root} is promoted on {node}. {}", until_joined(&database)))?;
    Ok(ExitCode::OK)
}

/// Whether the node acts on the consent of an earlier command, which may have been interrupted.
fn is_replaying(database: &Database, node: &NodeName) -> bool {
    database.reports.get(node).is_some_and(|it| it.state == State::Recovering && it.prospect.is_some())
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

/// Returns `None` if the member has no `restore_command`.
fn until_surveyed(root: &str, node: &NodeName) -> Result<Option<Prospect>, Failure> {
    let begun = Instant::now();
    while begun.elapsed() < SURVEY_TIME {
        match read(root)?.1.reports.get(node).and_then(|report| report.prospect) {
            Some(Prospect::Pending) => std::thread::sleep(POLL_INTERVAL),
            prospect => return Ok(prospect),
        }
    }
    Err(refusal(format_args!(
        "{node} is still reading the archive; try again, or remove the parameter restore_command"
    )))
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
        format!(" It also has {} of another history, whose commits are lost; 'systole restore' would keep those instead.", at(end))
    });
    gain + &left_out.unwrap_or_default()
}

fn until_promoted(root: &str, node: &NodeName) -> Result<(), Failure> {
    let mut since = Instant::now();
    while since.elapsed() < PATIENCE {
        let (cluster, database) = read(root)?;
        if is_promoted(&cluster, &database, node) {
            return Ok(());
        }
        match database.reports.get(node).map(|report| (&report.state, &report.error)) {
            Some((State::Recovering, Some(error))) => {
                let remedy = "repeat the command, with --ignore-archive to do without the rest";
                let text = format_args!(
                    "{node} cannot replay the archive, and the consent is withdrawn: {error}; {remedy}"
                );
                return Err(Failure::new(ExitCode::ERROR, text));
            }
            Some((State::Recovering | State::Candidate, _)) => since = Instant::now(),
            _ => {}
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    let text = format_args!(
        "the cluster has not promoted {node}, and the consent is withdrawn; 'systole explain {root}' shows why"
    );
    Err(Failure::new(ExitCode::TIMEOUT, text))
}
