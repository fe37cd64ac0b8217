// SPDX-License-Identifier: GPL-2.0-or-later
//! Waits until the CIB shows a state, and ends at anything unplanned (rules O3 and O5).

use super::environment::Event;
use super::expectation::Expectation;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::{listed, refusal, replicas, replication};
use diagnostics::Failure;
use model::flaw::{self, Flaw};
use model::unit::SETTLING_TIME;
use model::{ExitCode, Instant};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

/// The usual time between two queries.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A step has failed if the cluster is idle for this long. Covers the delay of node attributes.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The monitors that an agent may need before it sets a score. pgsql compares `xlog_check_count` (3) readings first.
const MONITORS_PER_SCORE: u32 = 5;
/// The time that a unit has to stay up. Its start can still fail until the executor has looked again (rule T9).
const UNIT_STEADY: Duration = SETTLING_TIME.saturating_add(Duration::from_millis(500));
/// Added to the resources' timeouts, for scheduling.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(10);

pub(crate) struct Wait<'a> {
    goal: &'a str,
    /// The state before the step.
    from: &'a Snapshot,
    is_announced: bool,
    /// The time for which the goal has to stay reached.
    steady: Duration,
    /// Whether the cluster has to act for the goal, so that it is out of reach once the cluster is idle.
    needs_actions: bool,
}

impl<'a> Wait<'a> {
    pub const fn new(goal: &'a str, from: &'a Snapshot) -> Wait<'a> {
        Wait { goal, from, is_announced: true, steady: Duration::ZERO, needs_actions: true }
    }

    pub const fn silent(self) -> Wait<'a> {
        Wait { is_announced: false, ..self }
    }

    pub const fn steady_for(self, steady: Duration) -> Wait<'a> {
        Wait { steady, ..self }
    }

    /// Waits until an expectation is met.
    pub fn expect(self, runner: &mut Runner<'_>, expectation: &Expectation) -> Result<Snapshot, Failure> {
        self.until(runner, |snapshot| Ok(expectation.unmet(snapshot)))
    }

    /// Polls until `unmet` returns no names, and returns that state.
    pub fn until(
        self,
        runner: &mut Runner<'_>,
        unmet: impl Fn(&Snapshot) -> Result<Vec<String>, Failure>,
    ) -> Result<Snapshot, Failure> {
        let (goal, mut names) = (self.goal.to_owned(), unmet(self.from)?);
        if self.is_announced {
            runner.report(Event::Waiting { goal: goal.clone(), names: names.clone() });
        }
        if flaw::has(Flaw::DoneUnobserved) {
            return runner.snapshot();
        }
        let interval = runner.vigil().map(|vigil| replicas::monitor_interval(self.from, vigil.roots()));
        let scoring = interval.unwrap_or_default() * MONITORS_PER_SCORE;
        let timeout =
            runner.timeout.unwrap_or_else(|| self.from.longest_timeout() + scoring + TIMEOUT_MARGIN);
        let (mut progressed, mut busy, mut reached) = (runner.now(), runner.now(), None);
        let begun = runner.now();
        let mut fewest = if names.is_empty() { usize::MAX } else { names.len() };
        let mut seen = BTreeSet::from([fingerprint(self.from)]);
        let reason = loop {
            let began = runner.now();
            runner.check_cancelled()?;
            let (mut error, mut doubt) = (String::new(), None);
            match runner.snapshot() {
                Ok(snapshot) => {
                    runner.check_unplanned(&snapshot)?;
                    runner.keep_holds(&snapshot)?;
                    names = unmet(&snapshot)?;
                    doubt = snapshot.doubts(&names.iter().cloned().collect()).pop();
                    // A chain of orderings can take long before it reaches anything that is awaited.
                    if runner.vigil().is_some() && seen.insert(fingerprint(&snapshot)) {
                        progressed = began;
                    }
                    reached = names.is_empty().then(|| reached.unwrap_or(began));
                    if reached.is_some_and(|reached| began.since(reached) >= self.steady) {
                        return Ok(snapshot);
                    }
                    if reached.is_some()
                        || !self.needs_actions
                        || snapshot.is_partial
                        || !snapshot.work().is_idle()
                    {
                        busy = began;
                    }
                }
                Err(failure) => {
                    (busy, reached) = (began, None);
                    error.extend(failure.text.map(|text| format!(" ({text})")));
                }
            }
            if names.len() < fewest {
                (progressed, fewest) = (began, names.len());
            }
            if began.since(busy) > IDLE_TIMEOUT + scoring {
                let idle = || "the cluster has nothing left to do; 'systole explain' shows why".to_owned();
                break doubt.map_or_else(idle, |(_, sentence)| sentence);
            }
            if reached.is_none() && runner.now().since(progressed) > timeout.saturating_add(self.steady) {
                break format!("no progress for {} s{error}", timeout.as_secs());
            }
            pause(runner, begun, began);
        };
        let subject = if names.is_empty() { "the cluster".to_owned() } else { listed(&names) };
        let text = format!("gave up waiting for {subject} to {goal}: {reason}");
        runner.report(Event::GaveUp { goal, names });
        Err(Failure::new(ExitCode::TIMEOUT, text))
    }
}

/// Tells placements apart. One that comes again is no progress.
fn fingerprint(snapshot: &Snapshot) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(snapshot.running())
}

/// Returns the state once no probe is outstanding. Until then, no plan can tell what it would interrupt.
pub(crate) fn known_state(runner: &mut Runner<'_>) -> Result<Snapshot, Failure> {
    let first = runner.snapshot()?;
    if !runner.environment.is_live() || first.work().unknown.is_empty() {
        return Ok(first);
    }
    let known =
        Wait::new("be probed", &first).until(runner, |it| Ok(Vec::from_iter(it.work().unknown.clone())));
    known.map_err(|failure| match failure.text {
        Some(text) if failure.code == ExitCode::TIMEOUT && runner.vigil().is_none() => refusal(text),
        _ => failure,
    })
}

/// Returns the resources that are not as expected, or that the cluster still acts on, if only by their first monitors, or
/// whose check or monitor is failing.
pub(crate) fn unsettled(expectation: &Expectation, snapshot: &Snapshot) -> Vec<String> {
    match expectation.unmet(snapshot) {
        unmet if unmet.is_empty() => {
            let roots = expectation.roots();
            let mut unsettled = &roots & &snapshot.work().busy;
            unsettled.extend(snapshot.doubts(&roots).into_iter().map(|(place, _)| place.root));
            Vec::from_iter(unsettled)
        }
        unmet => unmet,
    }
}

/// Waits until an expectation is met, the first monitors agree, and the cluster has no other plans.
fn confirm(runner: &mut Runner<'_>, from: &Snapshot, expectation: &Expectation) -> Result<Snapshot, Failure> {
    let watched = runner.watched();
    let steady = if from.has_units(&expectation.roots()) { UNIT_STEADY } else { Duration::ZERO };
    Wait::new("settle", from).silent().steady_for(steady).until(runner, |snapshot| {
        let mut unmet = &watched & &snapshot.work().busy;
        unmet.extend(unsettled(expectation, snapshot));
        Ok(Vec::from_iter(unmet))
    })
}

/// Waits until as many replicas are fit as `before`, by the word of monitors that have run since.
pub(crate) fn fit_again(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    roots: &BTreeSet<String>,
) -> Result<(), Failure> {
    const GOAL: &str = "replicate again";
    let names: Vec<String> =
        roots.iter().filter(|root| replicas::of(before, root).len() > 1).cloned().collect();
    if names.is_empty() {
        return Ok(());
    }
    let roots = BTreeSet::from_iter(names.clone());
    runner.report(Event::Waiting { goal: GOAL.to_owned(), names });
    // The interval counts from the end of a monitor, which takes time too.
    let steady = replicas::monitor_interval(before, &roots) * 5 / 4;
    let wait = Wait { needs_actions: false, ..Wait::new(GOAL, before).silent().steady_for(steady) };
    wait.until(runner, |now| Ok(replicas::lagging(before, now, &roots)))?;
    replication::confirm(runner, &roots)
}

/// Gives the agents two monitors to reach a goal that the operation has not promised.
pub(crate) fn linger(
    runner: &mut Runner<'_>,
    roots: &BTreeSet<String>,
    is_reached: impl Fn(&Snapshot) -> bool,
) -> Result<Snapshot, Failure> {
    let patience = replicas::monitor_interval(&runner.snapshot()?, roots) * 2 + IDLE_TIMEOUT / 2;
    let (Ok(last) | Err(last)) = poll(runner, patience, |runner, snapshot| {
        runner.check_unplanned(snapshot)?;
        runner.keep_holds(snapshot)?;
        Ok(Seen::reached_if(is_reached(snapshot)))
    })?;
    Ok(last)
}

/// The state of a goal in one snapshot.
pub(crate) enum Seen {
    Reached,
    /// Somebody works on it, so the time begins again.
    Progress,
    Nothing,
}

impl Seen {
    pub const fn reached_if(is_reached: bool) -> Seen {
        if is_reached { Seen::Reached } else { Seen::Nothing }
    }
}

/// Waits for a goal that daemons or agents reach without any action of the scheduler. Returns the state that shows it, or as `Err`
/// the last one after `patience` without progress.
pub(crate) fn poll(
    runner: &mut Runner<'_>,
    patience: Duration,
    mut look: impl FnMut(&mut Runner<'_>, &Snapshot) -> Result<Seen, Failure>,
) -> Result<Result<Snapshot, Snapshot>, Failure> {
    let (begun, mut progressed) = (runner.now(), runner.now());
    loop {
        let (asked, snapshot) = (runner.now(), runner.snapshot()?);
        match look(runner, &snapshot)? {
            Seen::Reached => return Ok(Ok(snapshot)),
            Seen::Progress => progressed = asked,
            Seen::Nothing if asked.since(progressed) > patience => return Ok(Err(snapshot)),
            Seen::Nothing => {}
        }
        runner.check_cancelled()?;
        pause(runner, begun, asked);
    }
}

/// Sleeps between the queries of a wait. Most end soon. A large CIB takes long to read, and the cluster needs the CPU.
fn pause(runner: &mut Runner<'_>, begun: Instant, asked: Instant) {
    let shortest = (asked.since(begun) / 4).clamp(POLL_INTERVAL / 20, POLL_INTERVAL);
    let pause = runner.now().since(asked).clamp(shortest, IDLE_TIMEOUT / 4);
    runner.environment.sleep(pause);
}

/// Ends an operation: confirms its result without the holds, and names the replicas that are left unfit.
pub(crate) fn conclude(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    expectation: &Expectation,
) -> Result<Snapshot, Failure> {
    let roots = expectation.roots();
    runner.hold(Vec::new())?;
    let released = linger(runner, &roots, |now| {
        replicas::lagging(before, now, &roots).is_empty() && replicas::are_confirmed(now, &roots)
    })?;
    replication::confirm(runner, &roots)?;
    let last = confirm(runner, &released, expectation)?;
    let unfit = replicas::unfit(&last, &roots);
    if !unfit.is_empty() {
        runner.note(format!("warning: the agent reports that {} cannot take over", listed(unfit)));
    }
    Ok(last)
}
