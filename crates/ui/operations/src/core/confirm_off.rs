// SPDX-License-Identifier: GPL-2.0-or-later
//! The administrator's word that a lost node is off, in place of its fencing.

use super::environment::Event;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::wait::{self, Seen};
use super::{listed, refusal, settle};
use diagnostics::Failure;
use model::ExitCode;
use std::collections::BTreeSet;
use std::time::Duration;

/// The time for the DC to record the confirmation, which may first have to be elected.
const PATIENCE: Duration = Duration::from_secs(60);

/// A node that has left cleanly may still run what was in maintenance.
fn may_run_services(snapshot: &Snapshot, node: &str) -> bool {
    snapshot.cluster.node_named(node).is_some_and(|id| snapshot.cluster.node(id).state.unclean)
        || !residents(snapshot, node).is_empty()
}

fn residents(snapshot: &Snapshot, node: &str) -> BTreeSet<String> {
    let places = snapshot.active().into_iter().filter(|place| place.node == node && !place.is_fence_device);
    places.map(|place| place.root).collect()
}

/// Returns what the administrator has to accept, or `None` if the cluster does not wait for this node.
pub(super) fn risk(snapshot: &Snapshot, node: &str) -> Result<Option<String>, Failure> {
    let node = snapshot.node_name(node)?;
    let state = snapshot.cluster.node_named(&node).map(|id| &snapshot.cluster.node(id).state);
    if state.is_some_and(|it| it.online || it.pending || it.corosync_only.is_some()) {
        return Err(refusal(format_args!(
            "{node} is not off: the cluster still hears it. If you have just switched it off, try again in a moment"
        )));
    }
    let services = match residents(snapshot, &node) {
        roots if roots.is_empty() => "its services".to_owned(),
        roots => listed(roots),
    };
    let risk = format!("unless {node} is switched off, {services} can run twice and destroy shared data");
    Ok(may_run_services(snapshot, &node).then_some(risk))
}

pub(super) fn run(runner: &mut Runner<'_>, node: &str) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    if risk(&before, node)?.is_none() {
        return Ok(());
    }
    let node = before.node_name(node)?;
    runner.check_cancelled()?;
    runner.environment.confirm_off(&node)?;
    runner.report(Event::Begun);
    let recorded =
        wait::poll(runner, PATIENCE, |_, now| Ok(Seen::reached_if(!may_run_services(now, &node))))?;
    let recorded = recorded.map_err(|_| {
        let text = format_args!(
            "the fencer has the confirmation, but {node} does not count as off yet; see 'systole status'"
        );
        Failure::new(ExitCode::TIMEOUT, text)
    })?;
    runner.note(format!("{node} counts as fenced"));
    if settle::check_quorum(&recorded).is_err() {
        runner
            .note("warning: this node has no quorum, so it starts nothing; see 'systole status'".to_owned());
        return Ok(());
    }
    settle::run(runner, &Vec::from_iter(residents(&before, &node)))
}
