// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulates an operation: its stages, and their effects as a plan.

use crate::connection::Connection;
use crate::hold::{Hold, with_holds};
use crate::request::{Job, Operation};
use crate::snapshot::Snapshot;
use crate::{drain, relocate, restart, rolling};
use advice::plan::{Effect, Outcome, Plan};
use diagnostics::Failure;
use model::WallTime;
use std::collections::BTreeSet;
use xml::Element;

/// The owner of simulated holds.
const OWNER: &str = "preview";

/// The predicted course of an operation.
pub struct Preview {
    /// `None` if there is nothing to do.
    pub plan: Option<Plan>,
    /// The resources that are interrupted although the user has not named them or their node.
    pub collateral: BTreeSet<String>,
    pub notes: Vec<String>,
    /// The reason not to go ahead.
    pub refusal: Option<Failure>,
}

/// One change of an operation, on the simulated CIB.
pub(crate) struct Stage {
    pub holds: Vec<Hold>,
    /// The CIB after the change.
    pub proposed: Element,
    /// The change is reverted once it has taken effect, and what it stopped starts again.
    pub is_restart: bool,
    /// The primitives that the user expects to be interrupted.
    pub named: BTreeSet<String>,
    pub notes: Vec<String>,
    pub refusal: Option<Failure>,
    cause: String,
    now: WallTime,
}

impl Stage {
    pub fn new(snapshot: &Snapshot, holds: Vec<Hold>, cause: String) -> Stage {
        let now = snapshot.cluster.now;
        let proposed =
            with_holds(&snapshot.cluster.cib, OWNER, &holds, WallTime::from_secs(now.secs.saturating_add(1)));
        let (named, notes) = Default::default();
        Stage { holds, proposed, is_restart: false, named, notes, refusal: None, cause, now }
    }

    pub fn check(&self) -> Result<(), Failure> {
        self.refusal.clone().map_or(Ok(()), Err)
    }

    /// Returns the state that the change leads to.
    pub fn settled(&self) -> Snapshot {
        Snapshot::settled(self.proposed.clone(), self.now)
    }

    /// Returns the state that the removal of the holds from `held` leads to.
    pub fn released(&self, held: &Snapshot) -> Snapshot {
        Snapshot::settled(with_holds(&held.raw, OWNER, &[], self.now), self.now)
    }

    /// Returns the primitives that the change interrupts, each with its node.
    pub fn interrupted(&self, snapshot: &Snapshot) -> BTreeSet<(String, String)> {
        let outcomes = self.simulate(&snapshot.cluster.cib, &self.proposed).outcomes;
        let interrupted = outcomes.iter().filter(|outcome| outcome.effect.interrupts());
        interrupted.flat_map(|it| it.from.iter().map(|node| (it.resource.clone(), node.clone()))).collect()
    }

    fn simulate(&self, old: &Element, new: &Element) -> Plan {
        advice::plan::plan(old, new, self.now, &mut |cluster, graph, cib| {
            dry_run::executed(cluster, graph, cib, self.now)
        })
    }

    /// Returns the plan, with the operation instead of its holds as the cause. `pins` are the holds of a restart's start.
    fn plan(&self, snapshot: &Snapshot, pins: &[Hold]) -> Plan {
        let mut plan = self.simulate(&snapshot.cluster.cib, &self.proposed);
        plan.differences.clear();
        if self.is_restart {
            let held = self.settled().raw;
            let pinned = with_holds(&held, OWNER, pins, WallTime::from_secs(self.now.secs.saturating_add(1)));
            let start = self.simulate(&held, &pinned);
            plan.steps.extend(start.steps);
            // The start of a clone's instance can restart resources that its stop has left running.
            add_outcomes(
                &mut plan,
                start.outcomes.into_iter().filter(Outcome::is_interrupted_by_change).collect(),
            );
        }
        for outcome in plan.outcomes.iter_mut().filter(|it| !it.in_baseline && it.effect != Effect::Untouched)
        {
            outcome.causes = vec![self.cause.clone()];
            if self.is_restart && outcome.effect == Effect::Stopped {
                (outcome.effect, outcome.to) = (Effect::Restarted, outcome.from.clone());
            }
        }
        plan
    }
}

/// Simulates a job on the CIB that the environment selects. Each step of a rolling restart starts from the present state.
pub fn preview(job: &Job) -> Result<Preview, Failure> {
    preview_of(&Snapshot::read(&mut Connection::new(job.client()))?, &job.operation)
}

pub(crate) fn preview_of(snapshot: &Snapshot, operation: &Operation) -> Result<Preview, Failure> {
    let restart =
        |request| restart::prepare(snapshot, request).map(|prepared| (prepared.stage, prepared.pins));
    let drain = |node: &str, force| (drain::prepare_drain(snapshot, node, force).0, Vec::new());
    let mut preview = Preview { plan: None, collateral: BTreeSet::new(), notes: Vec::new(), refusal: None };
    let steps;
    let stages: Vec<(Stage, Vec<Hold>)> = match operation {
        Operation::Restart(request) => vec![restart(request)?],
        Operation::RollingRestart { resource } => {
            preview.refusal = rolling::check_healthy(snapshot).err();
            steps = rolling::instance_steps(snapshot, resource)?;
            steps.iter().map(restart).collect::<Result<_, _>>()?
        }
        Operation::Move { resource, to, from, force } => {
            let prepared = relocate::prepare(snapshot, resource, to.as_deref(), from.as_deref(), *force)?;
            prepared.map(|prepared| (prepared.stage, Vec::new())).into_iter().collect()
        }
        Operation::Drain { node, force } => {
            let node = snapshot.node_name(node)?;
            let is_drained = drain::with_standby(&snapshot.raw, &node, true) == snapshot.raw
                && !snapshot.active().iter().any(|place| place.node == node);
            (!is_drained).then(|| drain(&node, *force)).into_iter().collect()
        }
        Operation::Undrain { node } => {
            let node = snapshot.node_name(node)?;
            let stage =
                drain::is_in_standby(snapshot, &node).then(|| drain::prepare_undrain(snapshot, &node).0);
            stage.map(|stage| (stage, Vec::new())).into_iter().collect()
        }
        Operation::RestartNodes { nodes, force, .. } => {
            preview.refusal = rolling::check_healthy(snapshot).err();
            let nodes = rolling::node_steps(snapshot, nodes)?;
            preview.notes.push(format!(
                "the order is {}; a resource may move again when its new node is drained",
                nodes.join(", ")
            ));
            nodes.iter().map(|node| drain(node, *force)).collect()
        }
    };
    for (stage, pins) in stages {
        let plan = stage.plan(snapshot, &pins);
        let interrupted = plan.outcomes.iter().filter(|outcome| outcome.is_interrupted_by_change());
        preview
            .collateral
            .extend(interrupted.map(|it| it.resource.clone()).filter(|it| !stage.named.contains(it)));
        preview.notes.extend(stage.notes);
        preview.refusal = preview.refusal.or(stage.refusal);
        preview.plan = Some(match preview.plan {
            Some(earlier) => concatenated(earlier, plan),
            None => plan,
        });
    }
    Ok(preview)
}

fn concatenated(mut plan: Plan, later: Plan) -> Plan {
    plan.steps.extend(later.steps);
    plan.complete &= later.complete;
    plan.fenced.extend(later.fenced.into_iter().filter(|fenced| !fenced.in_baseline));
    let effects = later.outcomes.into_iter().filter(|it| it.effect != Effect::Untouched && !it.in_baseline);
    add_outcomes(&mut plan, effects.collect());
    plan
}

/// Appends effects on resources, which then no longer count as untouched.
fn add_outcomes(plan: &mut Plan, outcomes: Vec<Outcome>) {
    let touched: BTreeSet<&String> = outcomes.iter().map(|it| &it.resource).collect();
    plan.outcomes.retain(|it| it.effect != Effect::Untouched || !touched.contains(&it.resource));
    plan.outcomes.extend(outcomes);
}
