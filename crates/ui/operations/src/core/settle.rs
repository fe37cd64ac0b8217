// SPDX-License-Identifier: GPL-2.0-or-later
//! The end of each operation that makes one lasting change: the wait until the cluster has acted on it.

use super::environment::{Event, Guard};
use super::expectation::Expectation;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::stage::Stage;
use super::wait::{self, Seen, Wait};
use super::{listed, refusal};
use advice::health::{self, Health, ProblemKind, Subject};
use diagnostics::Failure;
use model::ExitCode;
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The time in which a change of a node attribute, or a fencing's result, reaches the CIB.
const QUIET_TIME: Duration = Duration::from_secs(2);
const REST_PATIENCE: Duration = Duration::from_secs(600);

/// Refuses where another partition may be in charge, so that this one cannot tell how an operation ends.
pub(super) fn check_quorum(snapshot: &Snapshot) -> Result<(), Failure> {
    let problems = health::health(&snapshot.cluster, &[]).problems;
    match problems.iter().any(|it| it.subject == Subject::Cluster) {
        true => Err(refusal("this node has no quorum, so it cannot tell what runs; see 'systole status'")),
        false => Ok(()),
    }
}

/// Makes the change that `stage` has simulated, and returns the state before the cluster acts on it.
pub(super) fn change(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    stage: &Stage,
    edit: impl Fn(&Element) -> Element,
) -> Result<Snapshot, Failure> {
    stage.check()?;
    runner.check_cancelled()?;
    runner.watch(before, stage.roots(before));
    runner.change(Guard::Configuration, &edit)?;
    runner.report(Event::Begun);
    Ok(before.edited(edit))
}

/// Returns the resources that the cluster still acts on. Of those that are not watched, it leaves out the
/// ones that were busy `before`: their actions have another cause.
pub(super) fn in_flux(watched: &BTreeSet<String>, before: &Snapshot, now: &Snapshot) -> BTreeSet<String> {
    let is_ours = |root: &&String| watched.contains(*root) || !before.work().busy.contains(*root);
    now.work().busy.iter().filter(is_ours).cloned().collect()
}

/// Whether a top-level resource gives no service although it should. A clone that lacks some instances still does.
pub(super) fn is_down(health: &Health, root: &str) -> bool {
    health.of_resource(root).is_some_and(|problem| problem.kind != ProblemKind::WrongCount)
}

/// Waits until the cluster has nothing left to do for the watched resources, and `unmet` returns no names. `from` has the change.
pub(super) fn until(
    runner: &mut Runner<'_>,
    goal: &str,
    [before, from]: [&Snapshot; 2],
    unmet: impl Fn(&Snapshot) -> BTreeSet<String>,
) -> Result<Snapshot, Failure> {
    let watched = runner.watched();
    Wait::new(goal, from).until(runner, |now| match unmet(now) {
        names if names.is_empty() => Ok(Vec::from_iter(in_flux(&watched, before, now))),
        names => Ok(Vec::from_iter(names)),
    })
}

/// Waits until these resources' first monitors and checks have passed, and says where they run.
pub(super) fn confirm(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    reached: &Snapshot,
    roots: &BTreeSet<String>,
) -> Result<(), Failure> {
    let anywhere = reached.running().into_iter().filter(|place| roots.contains(&place.root)).collect();
    let last = wait::conclude(runner, before, &Expectation { anywhere, ..Expectation::default() })?;
    let health = health::health(&last.cluster, &[]);
    for root in roots {
        let (hosts, promoted) = (last.hosts(root, false), last.hosts(root, true));
        if !promoted.is_empty() {
            runner.note(format!("{root} runs on {}, promoted on {}", listed(hosts), listed(promoted)));
        } else if !hosts.is_empty() {
            runner.note(format!("{root} runs on {}", listed(hosts)));
        }
        if let Some(problem) = health.of_resource(root) {
            runner.note(format!("warning: {problem}"));
        }
    }
    Ok(())
}

/// Follows a change that the caller has made. Fails if one of these resources should run, and does not.
pub(super) fn run(runner: &mut Runner<'_>, resources: &[String]) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    check_quorum(&before)?;
    let cluster = &before.cluster;
    let is_managed =
        |root: &&str| cluster.resource_named(root).is_some_and(|id| cluster.resource(id).state.managed);
    let roots = resources.iter().filter_map(|it| before.root_named(it)).filter(is_managed);
    let roots = BTreeSet::from_iter(roots.map(str::to_owned));
    runner.watch(&before, &roots | &before.work().busy);
    runner.report(Event::Begun);
    let reached = until(runner, "settle", [&before; 2], |now| {
        let health = health::health(&now.cluster, &[]);
        roots.iter().filter(|root| is_down(&health, root)).cloned().collect()
    })?;
    confirm(runner, &before, &reached, &roots)
}

/// Waits until the cluster has had nothing to do for a moment.
pub(super) fn rest(runner: &mut Runner<'_>) -> Result<(), Failure> {
    let (patience, mut idle_since) = (runner.timeout.unwrap_or(REST_PATIENCE), None);
    let rested = wait::poll(runner, patience, |runner, now| {
        idle_since = now.work().is_idle().then(|| idle_since.unwrap_or(runner.now()));
        Ok(Seen::reached_if(idle_since.is_some_and(|since| runner.now().since(since) >= QUIET_TIME)))
    })?;
    rested.map(drop).map_err(|_| {
        let text =
            format!("the cluster is still at work after {} s; see 'systole explain'", patience.as_secs());
        Failure::new(ExitCode::TIMEOUT, text)
    })
}
