// SPDX-License-Identifier: GPL-2.0-or-later
//! One step of an operation on a simulated CIB, and its effects as a plan.

use super::expectation::Expectation;
use super::hold::{Hold, Holds};
use super::snapshot::Snapshot;
use super::{loose, replicas};
use advice::drill::Estimate;
use advice::plan::{Effect, Outcome, Plan};
use diagnostics::Failure;
use model::WallTime;
use model::flaw::{self, Flaw};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;
use xml::Element;

pub(crate) struct Stage {
    pub holds: Vec<Hold>,
    /// The step starts the resources again that it stops.
    pub is_restart: bool,
    /// The user wants the named resources to stay stopped.
    pub is_stop: bool,
    /// The primitives that the user expects to be interrupted.
    pub named: BTreeSet<String>,
    pub notes: Vec<String>,
    /// Reasons to ask before going ahead.
    pub risks: Vec<String>,
    pub refusal: Option<Failure>,
    /// The holds that replace the first in turn, each once the last have taken effect. Only the plan reads them.
    later: Vec<Vec<Hold>>,
    change: Change,
    cause: String,
    now: WallTime,
}

/// Two CIBs, with the simulation of the step from one to the other, which takes seconds in a large cluster.
struct Change {
    old: Element,
    new: Element,
    simulation: OnceCell<(Plan, Rc<Snapshot>)>,
}

impl Change {
    fn new(old: &Element, new: Element) -> Change {
        Change { old: old.clone(), new, simulation: OnceCell::new() }
    }

    fn simulation(&self, now: WallTime) -> &(Plan, Rc<Snapshot>) {
        self.simulation.get_or_init(|| {
            let (plan, after) =
                advice::plan::effects(&self.old, &self.new, now, &mut |cluster, graph, cib| {
                    status::dry_run::executed(cluster, graph, cib, now)
                });
            // A plan ends before the transitions that only probe or monitor.
            (plan, Rc::new(Snapshot::settled_from(after)))
        })
    }

    fn settled(&self, now: WallTime) -> Rc<Snapshot> {
        self.simulation(now).1.clone()
    }

    fn plan(&self, now: WallTime) -> &Plan {
        &self.simulation(now).0
    }
}

/// Returns `cib` with these simulated holds instead of earlier ones.
fn with_holds(cib: &Element, holds: &[Hold], now: WallTime) -> Element {
    Holds::none("preview").replaced_by(holds.to_vec()).placed_in(cib, Duration::from_secs(1), now)
}

/// Returns the state that other holds lead to from the simulated `cib`.
pub(crate) fn settled_with(cib: &Element, holds: &[Hold], now: WallTime) -> Snapshot {
    Snapshot::settled(&with_holds(cib, holds, now), now)
}

impl Stage {
    pub fn new(snapshot: &Snapshot, holds: Vec<Hold>, cause: String) -> Stage {
        let now = snapshot.cluster.now;
        let change = Change::new(&snapshot.cluster.cib, with_holds(&snapshot.cluster.cib, &holds, now));
        let (later, named, notes, risks) = Default::default();
        Stage {
            holds,
            change,
            later,
            is_restart: false,
            is_stop: false,
            named,
            notes,
            risks,
            refusal: None,
            cause,
            now,
        }
    }

    /// Extends the plan by a phase with these holds in place of the last.
    pub fn then_hold(&mut self, holds: Vec<Hold>) {
        if self.later.last() != Some(&holds) {
            self.later.push(holds);
        }
    }

    /// Extends the plan by the removal of all holds.
    pub fn then_release(&mut self) {
        self.then_hold(Vec::new());
    }

    /// Extends the plan by all phases of another step.
    pub fn then_follow(&mut self, next: &Stage) {
        [&next.holds].into_iter().chain(&next.later).for_each(|holds| self.then_hold(holds.clone()));
    }

    /// Edits the CIB that the step proposes.
    pub fn amend(&mut self, edit: impl FnOnce(&Element) -> Element) {
        self.change = Change::new(&self.change.old, edit(&self.change.new));
    }

    pub fn check(&self) -> Result<(), Failure> {
        self.refusal.clone().map_or(Ok(()), Err)
    }

    /// Returns the state that the change leads to.
    pub fn settled(&self) -> Rc<Snapshot> {
        self.change.settled(self.now)
    }

    /// Estimates the time that the step's actions take.
    pub fn estimate(&self) -> Estimate {
        Estimate::of_next_transition(&scheduler::unpack(&self.change.new, self.now).0)
    }

    /// Returns the primitives that the change interrupts, each with its node.
    pub fn interrupted(&self) -> BTreeSet<(String, String)> {
        let outcomes = &self.change.plan(self.now).outcomes;
        let interrupted = outcomes.iter().filter(|outcome| outcome.effect.interrupts());
        interrupted.flat_map(|it| it.from.iter().map(|node| (it.resource.clone(), node.clone()))).collect()
    }

    /// Returns the top-level resources that the step may act on.
    pub fn roots(&self, snapshot: &Snapshot) -> BTreeSet<String> {
        let plan = self.plan(snapshot).0;
        let loose = loose::beyond(&plan, snapshot);
        let touched =
            plan.outcomes.iter().filter(|it| is_caused(it)).map(|it| &it.resource).chain(&self.named);
        touched.chain(&loose).filter_map(|name| snapshot.root_named(name)).map(str::to_owned).collect()
    }

    /// Expects all of them to run as often as in `after`, also those that are only restarted in place.
    pub fn expectation(&self, snapshot: &Snapshot, after: &Snapshot) -> Expectation {
        let (roots, active) = (self.roots(snapshot), after.active());
        let mut expectation = Expectation::of_change(snapshot.baseline(), &active);
        expectation.anywhere.extend(after.running().into_iter().filter(|place| roots.contains(&place.root)));
        expectation
    }

    /// Returns the plan, with the operation instead of its holds as the cause, and the state at its end.
    pub fn plan(&self, snapshot: &Snapshot) -> (Plan, Rc<Snapshot>) {
        let mut plan = self.change.plan(self.now).clone();
        for fenced in plan.fenced.iter_mut().filter(|it| !it.in_baseline) {
            fenced.causes = vec![self.cause.clone()];
        }
        let mut state = self.settled();
        let rescored = replicas::rescored(snapshot, &state);
        if !rescored.ptr_eq(&state.cluster.cib) {
            state = Rc::new(Snapshot::settled(&rescored, self.now));
        }
        for holds in self.later.iter().filter(|_| !flaw::has(Flaw::PlanEndsWithHolds)) {
            let change = Change::new(&state.raw, with_holds(&state.raw, holds, self.now));
            let next = change.plan(self.now).clone();
            plan.steps.extend(next.steps);
            add_new(&mut plan.uncertain, next.uncertain);
            add_new(&mut plan.unfit_actions, next.unfit_actions);
            // The start of a clone's instance can restart resources that its stop has left running.
            add_outcomes(
                &mut plan,
                next.outcomes.into_iter().filter(Outcome::is_interrupted_by_change).collect(),
            );
            state = change.settled(self.now);
        }
        for outcome in plan.outcomes.iter_mut().filter(|it| is_caused(it)) {
            outcome.causes = vec![self.cause.clone()];
            if self.is_restart && outcome.effect == Effect::Stopped {
                (outcome.effect, outcome.to) = (Effect::Restarted, outcome.from.clone());
            }
        }
        // A restart's later steps begin with the resource stopped, which hides the state of its check.
        plan.judge_checks(&snapshot.cluster, &state.cluster);
        if !self.later.is_empty() {
            // The holds take it away only while they last.
            plan.lost_redundancy.clear();
        }
        (plan, state)
    }
}

pub(crate) fn add_new(clauses: &mut Vec<String>, mut more: Vec<String>) {
    more.retain(|clause| !clauses.contains(clause));
    clauses.extend(more);
}

pub(crate) fn is_caused(outcome: &Outcome) -> bool {
    !outcome.in_baseline && outcome.effect != Effect::Untouched
}

/// Appends effects on resources, which then no longer count as untouched.
pub(crate) fn add_outcomes(plan: &mut Plan, outcomes: Vec<Outcome>) {
    let touched: BTreeSet<&String> = outcomes.iter().map(|it| &it.resource).collect();
    plan.outcomes.retain(|it| it.effect != Effect::Untouched || !touched.contains(&it.resource));
    plan.outcomes.extend(outcomes);
}
