// SPDX-License-Identifier: GPL-2.0-or-later
//! Sets or removes `fencing-disarmed`, and waits for the fencers' reports.
//!
//! The daemons keep the order that makes this safe, and the CIB manager checks the right to it, so it may end at any moment.

use super::environment::{Event, Guard};
use super::pairs;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::wait::{self, Seen};
use diagnostics::Failure;
use model::ExitCode;
use model::disarming::{Request, Stage};
use model::options::cluster::FENCING_DISARMED;
use scheduler::disarming::Progress;
use scheduler::{Cluster, Node, NodeKind};
use std::time::Duration;

/// The nodes need about 5 s.
const PATIENCE: Duration = Duration::from_secs(30);

fn names<'a>(nodes: impl Iterator<Item = &'a Node>) -> String {
    Vec::from_iter(nodes.map(|node| &*node.name)).join(", ")
}

fn refusal(reason: &str) -> Failure {
    Failure::new(ExitCode::UNSAFE, format_args!("{reason}; nothing was changed"))
}

/// Returns what the administrator has to accept before the cluster is disarmed.
pub(super) fn check_disarming(cluster: &Cluster) -> Result<Option<String>, Failure> {
    let absent =
        names(cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster && !node.state.online));
    if !absent.is_empty() {
        return Err(refusal(&format!(
            "every cluster node has to confirm, but these are not online: {absent}"
        )));
    }
    if !cluster.quorate {
        return Err(refusal("the cluster has no quorum"));
    }
    if let Some(dlm) = advice::dlm::active_resource(cluster) {
        return Err(refusal(&format!(
            "DLM needs fencing after any loss of a node. Stop it and its file systems first, with 'systole stop {dlm}'"
        )));
    }
    Ok(advice::sites::dependents(cluster).first().map(ToString::to_string))
}

/// Returns what the administrator has to accept before the cluster is armed.
pub(super) fn check_arming(cluster: &Cluster) -> Result<Option<String>, Failure> {
    if !cluster.quorate {
        return Err(refusal("this node has no quorum, and would be reset or stop its services"));
    }
    let lost = names(cluster.nodes.iter().filter(|node| node.state.unclean));
    Ok((!lost.is_empty())
        .then(|| format!("these nodes will be fenced, which their watchdogs cannot do: {lost}")))
}

fn remove(runner: &mut Runner<'_>) -> Result<(), Failure> {
    runner.change(Guard::Nothing, |cib| {
        advice::edit::without_option(cib, FENCING_DISARMED.name()).unwrap_or_else(|| cib.clone())
    })
}

pub(super) fn disarm(runner: &mut Runner<'_>, duration_s: u32) -> Result<(), Failure> {
    let Snapshot { cluster: before, .. } = runner.snapshot()?;
    check_disarming(&before)?;
    let now_s = u32::try_from(before.now.secs).unwrap_or(0);
    let since_s = before.options.disarmed.map_or(now_s, |last| now_s.max(last.since_s.saturating_add(1)));
    let request = Request { since_s, duration_s };
    runner.change(Guard::Nothing, |cib| {
        pairs::with_option(cib, FENCING_DISARMED.name(), Some(&request.to_string()))
    })?;
    runner.report(Event::Begun);
    let confirmed = wait::poll(runner, PATIENCE, |_, Snapshot { cluster, .. }| {
        Ok(Seen::reached_if(cluster.options.disarmed == Some(request) && Progress::of(cluster).is_complete()))
    })?;
    let Err(Snapshot { cluster: after, .. }) = confirmed else { return Ok(()) };
    let problem = if after.options.disarmed != Some(request) {
        "another change has replaced the request; see systole status".to_owned()
    } else if before.options.disarmed.is_some() {
        format!("{}. Fencing and recovery remain suspended", obstacle(&after))
    } else {
        remove(runner)?;
        format!("{}. The cluster is armed again", obstacle(&after))
    };
    Err(Failure::new(ExitCode::TIMEOUT, format_args!("Do not begin the work: {problem}")))
}

fn obstacle(cluster: &Cluster) -> String {
    let progress = Progress::of(cluster);
    let (silent, armed) = (names(progress.silent()), names(progress.at(Stage::Armed)));
    if !silent.is_empty() {
        format!(
            "the fencer has not confirmed on {silent}. It needs Systole 0.4.0 or later, a disk that takes writes, and no fencing in progress"
        )
    } else if !armed.is_empty() {
        format!(
            "SBD stays armed on {armed}. It must be that of Systole 0.4.0 or later, with SBD_PACEMAKER=yes"
        )
    } else {
        format!("SBD has not finished disarming on {}", names(progress.at(Stage::Disarming)))
    }
}

pub(super) fn arm(runner: &mut Runner<'_>) -> Result<(), Failure> {
    check_arming(&runner.snapshot()?.cluster)?;
    remove(runner)?;
    runner.report(Event::Begun);
    let awaited = |snapshot: &Snapshot| {
        let progress = Progress::of(&snapshot.cluster);
        let silent = progress.silent().filter(|node| node.state.online);
        names(silent.chain(progress.at(Stage::Disarmed)).chain(progress.at(Stage::Disarming)))
    };
    let confirmed = wait::poll(runner, PATIENCE, |_, now| Ok(Seen::reached_if(awaited(now).is_empty())))?;
    confirmed.map(drop).map_err(|last| {
        let text = format!(
            "Fencing and recovery go on, but these nodes have not confirmed that they are armed: {}",
            awaited(&last)
        );
        Failure::new(ExitCode::TIMEOUT, text)
    })
}
