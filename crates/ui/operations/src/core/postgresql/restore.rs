// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a restored backup the database of all members (rule D16).

use super::Member;
use crate::core::environment::{Event, Guard};
use crate::core::runner::Runner;
use crate::core::snapshot::Snapshot;
use crate::core::switch::{Direction, Switch};
use crate::core::wait::{self, Seen};
use crate::core::{marks, refusal};
use advice::health::is_disabled;
use diagnostics::Failure;
use model::ExitCode;
use replication::{Attribute, Obstacle, State, describe};
use std::time::Duration;

/// The longest wait for the cluster. The recovery itself may take any time.
const PATIENCE: Duration = Duration::from_secs(120);

/// Returns what the administrator has to accept.
pub(crate) fn check(snapshot: &Snapshot, resource: &str, node: &str) -> Result<String, Failure> {
    let (cluster, Member { node, database, placement }) =
        (&snapshot.cluster, Member::of(snapshot, resource, node)?);
    let root = &database.root;
    if !snapshot.select(root)?.parts(snapshot).all(|id| is_disabled(cluster, id))
        || !placement.running.is_empty()
    {
        return Err(refusal(format_args!(
            "{root} must be stopped before a backup is restored: systole stop {root}"
        )));
    }
    if !database.wanted.contains(&node) {
        return Err(refusal(format_args!("{node} is not among the members of {root}")));
    }
    match cluster.node_named(&node).map(|id| &cluster.node(id).state) {
        Some(state) if state.online && !state.standby && !state.maintenance => {
            Ok(format!("the backup on {node} replaces the data of {root} on all members"))
        }
        _ => Err(refusal(format_args!("{node} is offline, in standby or in maintenance"))),
    }
}

pub(crate) fn run(runner: &mut Runner<'_>, resource: &str, node: &str) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    check(&before, resource, node)?;
    let member = Member::of(&before, resource, node)?;
    let (node, root) = (&member.node, &member.database.root);
    let start = Switch::new(&before, Direction::Start, std::slice::from_ref(root))?;
    member.tell(runner, Attribute::Restore, Some("1"))?;
    let started =
        until_all_know(runner, &member).and_then(|()| runner.change(Guard::Nothing, |cib| start.edit(cib)));
    if let Err(failure) = started {
        return member.tell(runner, Attribute::Restore, None).and(Err(failure));
    }
    runner.report(Event::Begun);
    runner.note(format!("Recovering the backup on {node}."));
    if let Some(reason) = until_promoted(runner, &member)? {
        runner.change(Guard::Nothing, |cib| marks::disabled(cib, &marks::role_holders(cib, root)))?;
        let text = format_args!("{node} is not restored, and {root} is stopped again: {reason}");
        return Err(Failure::new(ExitCode::ERROR, text));
    }
    runner.note(format!("{root} is restored, and promoted on {node}. {}", member.until_joined()));
    Ok(())
}

/// A member that starts without the request could join an election of the old database. Its value reaches the CIB only after
/// Corosync has ordered it before any later message.
fn until_all_know(runner: &mut Runner<'_>, member: &Member) -> Result<(), Failure> {
    let name = Attribute::Restore.name(&member.database.primitive);
    let known = wait::poll(runner, PATIENCE, |_, Snapshot { cluster, .. }| {
        let node = cluster.node_named(&member.node);
        Ok(Seen::reached_if(node.is_some_and(|id| cluster.node(id).attributes.contains_key(&*name))))
    })?;
    known.map(drop).map_err(|_| {
        let text = format_args!("the attribute {name} has not reached the CIB; nothing has changed");
        Failure::new(ExitCode::TIMEOUT, text)
    })
}

/// Returns the reason if the recovery has failed.
fn until_promoted(runner: &mut Runner<'_>, member: &Member) -> Result<Option<String>, Failure> {
    let mut reason = None;
    let ended = wait::poll(runner, PATIENCE, |_, now| {
        let member = member.at(now)?;
        reason = match member.report().map(|report| (&report.state, report)) {
            _ if member.is_promoted() => None,
            Some((State::Recovering, report)) if report.error.is_some() => report.error.clone(),
            Some((State::Blocked(Obstacle::NoBackup), report)) => Some(describe(report)),
            Some((State::Recovering | State::Candidate, _)) => return Ok(Seen::Progress),
            _ => return Ok(Seen::Nothing),
        };
        Ok(Seen::Reached)
    });
    match ended.map_err(|failure| failure.with_detail("The restore goes on; 'systole status' shows it"))? {
        Ok(_) => Ok(reason),
        Err(_) => {
            let text =
                format_args!("the cluster has not promoted {}; 'systole status' shows why", member.node);
            Err(Failure::new(ExitCode::TIMEOUT, text))
        }
    }
}
