// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulates an operation, one stage after the other.

use super::environment::Environment;
use super::forget::Traces;
use super::maintenance::Maintenance;
use super::postgresql::{promote, restore};
use super::request::{Job, Operation};
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::stage::{Stage, add_new, add_outcomes, is_caused};
use super::switch::{Direction, Switch};
use super::{
    confirm_off, disarm, drain, drill, listed, loose, node_restart, proof, refusal, relocate, replicas,
    replication, restart, rolling, standby, wait, witness,
};
use advice::plan::Plan;
use advice::verdict::Kind;
use diagnostics::Failure;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The predicted course of an operation.
#[derive(Default)]
pub struct Preview {
    /// The operation to carry out, bound to what this preview shows. `None` if there is nothing to do.
    pub operation: Option<Operation>,
    /// Sentences that take the place of a plan.
    pub findings: Vec<String>,
    /// The same for a dry run alone, where a real one says it by its result.
    pub outline: Option<String>,
    /// `None` if only agents or the fencer act.
    pub plan: Option<Plan>,
    /// The resources that are interrupted although the user has not named them or their node.
    pub collateral: BTreeSet<String>,
    /// The resources that the plan names as uncertain: agents decide whether they are interrupted.
    pub loose: BTreeSet<String>,
    pub notes: Vec<String>,
    /// Further reasons to ask before going ahead. The notes have the details.
    pub risks: Vec<String>,
    /// The top-level resources that lose a promoted instance.
    demoted: BTreeSet<String>,
    /// The reason not to go ahead.
    pub refusal: Option<Failure>,
}

/// Predicts a job, and changes nothing.
pub fn preview(job: &Job, environment: &mut dyn Environment) -> Result<Preview, Failure> {
    let (runner, operation) = (&mut Runner::new(job, 0, environment), job.operation.clone());
    Ok(match &job.operation {
        Operation::Settle { .. }
        | Operation::Rest
        | Operation::SetOption { .. }
        | Operation::WithdrawConsent { .. } => Preview::of(operation, None),
        Operation::SetAttributes { node, .. } => {
            runner.snapshot()?.node_name(node).map(|_| Preview::of(operation, None))?
        }
        Operation::Witness(change) => witness::preview(runner, change)?,
        Operation::Prove { node, by_watchdog } => {
            let outline = Some(proof::describe(runner, node, *by_watchdog)?);
            Preview { outline, ..Preview::of(operation, None) }
        }
        Operation::ConfirmOff { node } => match confirm_off::risk(&runner.snapshot()?, node)? {
            None => Preview::default(),
            risk => Preview::of(operation, risk),
        },
        Operation::Disarm { .. } => {
            Preview::of(operation, disarm::check_disarming(&runner.snapshot()?.cluster)?)
        }
        Operation::Arm => match runner.snapshot()?.cluster {
            cluster if cluster.options.disarmed.is_none() => Preview::default(),
            cluster => Preview::of(operation, disarm::check_arming(&cluster)?),
        },
        Operation::Promote(request) => promote::preview(runner, request)?,
        Operation::Restore { resource, node } => {
            Preview::of(operation, Some(restore::check(&runner.snapshot()?, resource, node)?))
        }
        // These are the way out of a probe that cannot end, so they wait for none.
        Operation::Maintenance { .. } | Operation::CleanUp(_) => {
            simulate(job, runner.snapshot()?, environment)?
        }
        _ => simulate(job, wait::known_state(runner)?, environment)?,
    })
}

fn simulate(job: &Job, snapshot: Snapshot, environment: &mut dyn Environment) -> Result<Preview, Failure> {
    let (snapshot, mut preview) = (Rc::new(snapshot), Preview::default());
    let stage = match &job.operation {
        Operation::Start { resources } => {
            Switch::new(&snapshot, Direction::Start, resources)?.stage(&snapshot)
        }
        Operation::Stop { resources } => Switch::new(&snapshot, Direction::Stop, resources)?.stage(&snapshot),
        Operation::Maintenance { name, is_on } => {
            let maintenance = Maintenance::new(&snapshot, name.as_deref(), *is_on)?;
            preview.notes.extend(maintenance.remaining(&snapshot));
            maintenance.stage(&snapshot)
        }
        Operation::CleanUp(request) => Traces::find(&snapshot, request)?.stage(&snapshot)?,
        Operation::Settle { .. }
        | Operation::Rest
        | Operation::SetOption { .. }
        | Operation::SetAttributes { .. }
        | Operation::Witness(_)
        | Operation::Prove { .. }
        | Operation::ConfirmOff { .. }
        | Operation::Disarm { .. }
        | Operation::Arm
        | Operation::Promote(_)
        | Operation::WithdrawConsent { .. }
        | Operation::Restore { .. } => None,
        Operation::Restart(request) => Some(restart::prepare(&snapshot, request)?.stage),
        Operation::RollingRestart { resource } => {
            preview.refusal = rolling::check_instances(&snapshot, resource).err();
            let mut state = snapshot.clone();
            for step in rolling::instance_steps(&snapshot, resource)? {
                state = match restart::prepare(&state, &step) {
                    Ok(prepared) => preview.add(&state, prepared.stage),
                    Err(_) if preview.plan.is_some() && preview.refusal.is_some() => break,
                    Err(failure) => return Err(failure),
                };
            }
            None
        }
        Operation::Move { resource, to, from, force } => {
            relocate::prepare(&snapshot, resource, to.as_deref(), from.as_deref(), *force)?.map(|it| it.stage)
        }
        Operation::Drill { names } => {
            preview.add_drill(&snapshot, names)?;
            None
        }
        Operation::Drain { node, force } => {
            let node = snapshot.node_name(node)?;
            (!drain::is_drained(&snapshot, &node)).then(|| drain::prepare_drain(&snapshot, &node, *force).0)
        }
        Operation::Undrain { node } => {
            let node = snapshot.node_name(node)?;
            standby::is_in_standby(&snapshot, &node).then(|| drain::prepare_undrain(&snapshot, &node).0)
        }
        Operation::RestartNodes { nodes, force, .. } => {
            preview.refusal = rolling::check_ready(&snapshot, &snapshot.roots()).err();
            let local = environment.local_node();
            let nodes = node_restart::steps(&snapshot, nodes, local.as_deref())?;
            let mut obstacles = nodes.iter().filter_map(|node| {
                node_restart::check_quorum(environment, &snapshot, &node.into(), *force).err()
            });
            preview.refusal = preview.refusal.take().or_else(|| obstacles.next());
            preview.notes.extend((nodes.len() > 1).then(|| {
                format!(
                    "the order is {}; a resource may move again when its new node is drained",
                    nodes.join(", ")
                )
            }));
            preview.notes.extend(local.filter(|local| nodes.contains(local)).map(|local| {
                format!("a reboot of {local} ends this command; {local} then stays in standby until 'systole node undrain {local}'")
            }));
            nodes.iter().fold(snapshot.clone(), |state, node| {
                let mut stage = drain::prepare_drain(&state, node, *force).0;
                stage.then_release();
                preview.add(&state, stage)
            });
            None
        }
    };
    if let Some(stage) = stage {
        preview.add(&snapshot, stage);
    }
    if !preview.demoted.is_empty() {
        let concerns = replication::concerns(environment, &snapshot);
        for concern in preview.demoted.iter().filter_map(|root| concerns.get(root)) {
            if concern.kind == Kind::Replica {
                preview
                    .refusal
                    .get_or_insert(refusal(format!("{concern}. Repair or stop that replica first")));
            } else {
                preview.notes.push(concern.to_string());
            }
        }
    }
    if let Some(plan) = &mut preview.plan {
        preview.operation = Some(job.operation.clone());
        preview.loose = loose::beyond(plan, &snapshot);
        let clause =
            format!("{} may be interrupted too, depending on what the agents report", listed(&preview.loose));
        plan.uncertain.extend((!preview.loose.is_empty()).then_some(clause));
    }
    Ok(preview)
}

impl Preview {
    /// For an operation without a plan.
    pub(super) fn of(operation: Operation, risk: Option<String>) -> Preview {
        Preview { operation: Some(operation), risks: Vec::from_iter(risk), ..Preview::default() }
    }

    /// Adds a stage that begins at `before`, and returns the state at its end.
    fn add(&mut self, before: &Snapshot, stage: Stage) -> Rc<Snapshot> {
        let (plan, after) = stage.plan(before);
        let interrupted = || plan.outcomes.iter().filter(|outcome| outcome.is_interrupted_by_change());
        self.collateral
            .extend(interrupted().map(|it| it.resource.clone()).filter(|it| !stage.named.contains(it)));
        let held = stage.settled();
        for root in interrupted().filter_map(|it| before.root_named(&it.resource)).collect::<BTreeSet<_>>() {
            // No replica takes over from a database that is meant to stop.
            if !stage.is_stop || !held.hosts(root, false).is_empty() {
                self.add_replication_risks(before, &held, root);
            }
        }
        self.notes.extend(stage.notes.into_iter().chain(stage.risks.clone()));
        self.risks.extend(
            stage.risks.into_iter().chain(plan.unfit_actions.clone()).chain(plan.consequences.clone()),
        );
        self.refusal = self.refusal.take().or(stage.refusal);
        self.plan = Some(match self.plan.take() {
            Some(earlier) => concatenated(earlier, plan),
            None => plan,
        });
        after
    }

    /// Adds the first move of each service. The others interrupt the same resources.
    fn add_drill(&mut self, before: &Snapshot, names: &[String]) -> Result<(), Failure> {
        let routes = drill::select(before, names)?;
        let roots = BTreeSet::from_iter(routes.all.iter().map(|route| route.root.clone()));
        self.refusal = rolling::check_ready(before, &roots).err();
        self.risks.push(format!("this interrupts {} several times", listed(&roots)));
        for route in &routes.all {
            let Some(mut leg) = route.leg(before, &route.standbys[0])? else { continue };
            self.notes.push(route.describe(&leg));
            // They are about where the service would go after the move.
            leg.stage.notes.clear();
            self.add(before, leg.stage);
        }
        self.notes.extend(routes.omitted.iter().map(|reason| format!("left out: {reason}")));
        Ok(())
    }

    fn add_replication_risks(&mut self, before: &Snapshot, held: &Snapshot, root: &str) {
        let (replicas, promoted) = (replicas::of(before, root), held.hosts(root, true));
        for demoted in replicas.iter().filter(|it| it.is_promoted && !promoted.contains(&it.host)) {
            self.demoted.insert(root.to_owned());
            if let Some(file) = demoted.lock_file.as_ref().filter(|_| replicas.len() > 1) {
                let risk = format!("{root} will fail to start again on {}", demoted.host);
                self.notes.push(format!(
                    "{risk}: its agent leaves {file} there. Bring that copy up to date, delete the file, and run \
                     'systole cleanup {root}'"
                ));
                self.risks.push(risk);
            }
        }
        let useless = replicas::useless_standbys(before, held, root);
        if let Some(outage) = replicas::outage(before, held, root) {
            self.notes.push(outage.clone());
            self.risks.push(outage);
        } else if !useless.is_empty() {
            let risk = format!("{root} is left without a working replica");
            let unfit = listed(useless);
            self.notes.push(format!("{risk}, as its agent rules out {unfit}; synchronous writes would wait"));
            self.risks.push(risk);
        }
    }
}

fn concatenated(mut plan: Plan, later: Plan) -> Plan {
    plan.steps.extend(later.steps);
    add_new(&mut plan.uncertain, later.uncertain);
    add_new(&mut plan.unfit_actions, later.unfit_actions);
    add_new(&mut plan.consequences, later.consequences);
    plan.complete &= later.complete;
    plan.fenced.extend(later.fenced.into_iter().filter(|fenced| !fenced.in_baseline));
    let effects = later.outcomes.into_iter().filter(is_caused);
    add_outcomes(&mut plan, effects.collect());
    plan
}
