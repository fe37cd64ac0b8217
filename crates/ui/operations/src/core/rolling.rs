// SPDX-License-Identifier: GPL-2.0-or-later
//! Series of steps, one for each node, such as a rolling restart. Each begins only while the whole cluster is healthy.

use super::request::Restart;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::wait::{self, Wait};
use super::{listed, refusal, replicas, restart};
use diagnostics::Failure;
use model::ExitCode;
use std::collections::BTreeSet;

fn problems(snapshot: &Snapshot) -> Vec<String> {
    advice::health::health(&snapshot.cluster, &[]).problems.iter().map(ToString::to_string).collect()
}

/// Refuses a step unless the cluster is healthy, and no replica of these resources is unfit.
pub(crate) fn check_ready(snapshot: &Snapshot, roots: &BTreeSet<String>) -> Result<(), Failure> {
    let mut problems = problems(snapshot);
    problems.extend(
        replicas::unfit(snapshot, roots)
            .iter()
            .map(|it| format!("the agent reports that {it} cannot take over")),
    );
    match problems.is_empty() {
        true => Ok(()),
        false => Err(refusal(format_args!("the cluster is not healthy: {}", problems.join("; ")))),
    }
}

pub(crate) fn check_instances(snapshot: &Snapshot, resource: &str) -> Result<(), Failure> {
    check_ready(snapshot, &snapshot.root_named(resource).map(str::to_owned).into_iter().collect())
}

/// Waits until the cluster is healthy and idle, so that the first monitors have run.
pub(crate) fn healthy(runner: &mut Runner<'_>) -> Result<Snapshot, Failure> {
    Wait::new("be healthy", &runner.snapshot()?).until(runner, |snapshot| {
        let is_done = problems(snapshot).is_empty() && snapshot.work().is_idle();
        Ok(Vec::from_iter((!is_done).then(|| "the cluster".to_owned())))
    })
}

/// Runs `step` for each node, with the state before it. Any new failure ends the series, even if the cluster recovers.
pub(crate) fn roll(
    runner: &mut Runner<'_>,
    first: &Snapshot,
    nodes: &[String],
    mut step: impl FnMut(&mut Runner<'_>, &Snapshot, &str) -> Result<(), Failure>,
) -> Result<(), Failure> {
    runner.watch(first, first.roots());
    let mut state = first.clone();
    for (index, node) in nodes.iter().enumerate() {
        runner.note(format!("[{}/{}] {node}", index + 1, nodes.len()));
        state = step(runner, &state, node).and_then(|()| healthy(runner)).map_err(|mut failure| {
            // These codes promise that nothing was changed.
            if index > 0 && [ExitCode::UNSATISFIED, ExitCode::NOSUCH].contains(&failure.code) {
                failure.code = ExitCode::ERROR;
            }
            let rest = nodes.get(index + 1..).filter(|rest| !rest.is_empty());
            let rest = rest.map(|rest| format!("; not restarted: {}", listed(rest))).unwrap_or_default();
            failure.with_detail(format_args!("The rolling restart ended at {node}{rest}"))
        })?;
    }
    Ok(())
}

/// Returns the restart of a resource on each of its nodes, with the promoted instances last, so that they move once.
pub(crate) fn instance_steps(snapshot: &Snapshot, resource: &str) -> Result<Vec<Restart>, Failure> {
    let root = &snapshot.cluster.resource(snapshot.cluster.root_of(snapshot.resource(resource)?)).id;
    let promoted = snapshot.hosts(root, true);
    let mut nodes: Vec<Option<String>> = snapshot.hosts(root, false).into_iter().map(Some).collect();
    nodes.sort_by_key(|node| node.as_ref().is_some_and(|node| promoted.contains(node)));
    if nodes.is_empty() {
        // The restart reports that the resource is not running.
        nodes.push(None);
    }
    let restart = |node| Restart { resource: resource.to_owned(), node, ..Restart::default() };
    Ok(nodes.into_iter().map(restart).collect())
}

pub(crate) fn restart_instances(runner: &mut Runner<'_>, resource: &str) -> Result<(), Failure> {
    let first = wait::known_state(runner)?;
    let steps = instance_steps(&first, resource)?;
    check_instances(&first, resource)?;
    let nodes: Vec<String> = steps.iter().map(|step| step.node.clone().unwrap_or_default()).collect();
    let risk = |state: &Snapshot, step: &Restart| restart::prepare(state, step).ok()?.stage.risks.pop();
    let mut steps = steps.iter();
    roll(runner, &first, &nodes, |runner, before, _| {
        check_instances(before, resource)?;
        let Some(step) = steps.next() else { return Ok(()) };
        // The user has agreed only to the risks of the first state.
        match risk(before, step).filter(|_| risk(&first, step).is_none()) {
            Some(risk) => Err(refusal(format_args!("unlike in the plan, {risk}"))),
            None => restart::run_from(runner, before, step),
        }
    })
}
