// SPDX-License-Identifier: GPL-2.0-or-later
//! Predicts the effect of a configuration change on each resource, by simulating transitions until the cluster settles.
//!
//! To attribute effects, each difference is reverted on its own: the actions that then change are caused by it.

mod baseline;
mod checks;
mod difference;
mod outcome;
mod proposal;
mod redundancy;
mod uncertainty;
mod unmanaged;

pub use difference::{Difference, Kind, differences};
pub(crate) use outcome::name_of;
pub use outcome::{Effect, Outcome};
pub use proposal::{combined, has_status, restore_members, without_status_changes};

use crate::explain::{View, blockers, fencing};
use crate::replicated::Service;
use crate::{blocked, sites};
use graph::TransitionGraph;
use merge::secrets::SecretNames;
use model::WallTime;
use outcome::{node_roles, outcomes};
use scheduler::{Cluster, Node, Options, Reason, Schedule};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Number of transitions after which the cluster is considered not to settle.
pub(crate) const ROUNDS_MAX: usize = 10;
/// Maximum number of differences that are reverted for attribution.
const DIFFERENCES_MAX: usize = 60;

/// Simulates a transition graph and returns the resulting CIB, or `None` if the graph cannot complete.
pub type Execute<'a> = dyn FnMut(&Cluster, TransitionGraph, Element) -> Option<Element> + 'a;

/// A node that would be fenced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fenced {
    pub node: String,
    pub reason: String,
    /// The configuration differences that cause the fencing.
    pub causes: Vec<String>,
    /// Whether the node is also fenced without the change.
    pub in_baseline: bool,
}

/// The predicted effect of a configuration change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub differences: Vec<Difference>,
    /// Ordered by each resource's first action, with untouched resources last.
    pub outcomes: Vec<Outcome>,
    pub fenced: Vec<Fenced>,
    /// Actions in execution order, excluding monitors, notifications and cleanups.
    pub steps: Vec<String>,
    /// The actions that would run without the change.
    pub baseline_steps: BTreeSet<String>,
    /// Interruptions that the change avoids.
    pub avoided: Vec<Outcome>,
    /// Cluster-wide blockers after the change: no quorum, no fence device, or maintenance mode.
    pub blockers: Vec<String>,
    /// The parts of the plan that depend on what an agent will report, as clauses.
    pub uncertain: Vec<String>,
    /// The failures that the cluster survives now, but not after the change, as clauses.
    pub lost_redundancy: Vec<String>,
    /// The services that a node's maintenance leaves unmanaged, as clauses.
    pub unmanaged: Vec<String>,
    /// Promotions against the agent's judgement, and actions that wait for a check that fails, as clauses.
    pub unfit_actions: Vec<String>,
    /// The resources that the loss of their ticket stops now, but not after the change, as clauses.
    pub unguarded: Vec<String>,
    /// The [consequences](crate::replicated::Agent::consequences) for replicated services.
    pub consequences: Vec<String>,
    /// Number of transitions simulated.
    pub rounds: usize,
    /// Whether the cluster settles with the change.
    pub complete: bool,
    /// Whether the cluster settles without the change.
    pub complete_without: bool,
    /// Whether there were too many differences to attribute effects to all of them.
    pub attribution_incomplete: bool,
}

/// Identifies an action across schedules: (resource, task, node). The resource is empty for fencing.
type ActionKey = (String, String, String);

type ActionKeys = BTreeSet<ActionKey>;

impl Plan {
    /// Whether the change itself interrupts a service.
    pub fn interrupts(&self) -> bool {
        self.outcomes.iter().any(Outcome::is_interrupted_by_change)
    }

    /// Whether a node is fenced because of the change.
    pub fn fences(&self) -> bool {
        self.fenced.iter().any(|fenced| !fenced.in_baseline)
    }

    /// Whether the change keeps an otherwise stable cluster from settling.
    pub const fn prevents_settling(&self) -> bool {
        !self.complete && self.complete_without
    }
}

/// Plans the change from one CIB to another.
pub fn plan(old: &Element, new: &Element, now: WallTime, execute: &mut Execute<'_>) -> Plan {
    plan_masking(old, new, &SecretNames::of(&[old]), now, execute)
}

/// Like [`plan`], for a caller that knows more secrets than the history does.
pub fn plan_masking(
    old: &Element,
    new: &Element,
    secrets: &SecretNames,
    now: WallTime,
    execute: &mut Execute<'_>,
) -> Plan {
    compare(old, new, differences(old, new, secrets), now, execute).0
}

/// Like [`plan`], for a caller that knows the cause: tracing an effect to a difference takes a run of the scheduler for each.
/// Also returns the state that the change leads to.
pub fn effects(old: &Element, new: &Element, now: WallTime, execute: &mut Execute<'_>) -> (Plan, Cluster) {
    compare(old, new, Vec::new(), now, execute)
}

fn compare(
    old: &Element,
    new: &Element,
    differences: Vec<Difference>,
    now: WallTime,
    execute: &mut Execute<'_>,
) -> (Plan, Cluster) {
    let mut plan = Plan { differences, ..Plan::default() };
    let (cluster, schedule) = scheduled(new, now);
    plan.blockers = blockers(&cluster);
    let first = action_keys(View { cluster: &cluster, schedule: &schedule });
    plan.uncertain.extend(uncertainty::of_omissions(&cluster, &schedule));
    let causes = causes(new, now, &mut plan, &first);
    let (with, after) = simulation(new, (cluster, schedule), &causes, execute);
    let present = scheduled(old, now);
    plan.uncertain.extend(uncertainty::of_probes(&present.0));
    plan.consequences = Service::all(&present.0).flat_map(|it| it.agent.consequences(&it, &after)).collect();
    let (without, otherwise) = simulation(old, present, &Causes::new(), execute);
    plan.rounds = with.rounds;
    // The change is not to blame if the cluster does not settle without it either.
    plan.complete = with.complete;
    plan.complete_without = without.complete;
    plan.steps = with.steps;
    plan.baseline_steps = without.steps.into_iter().collect();
    plan.fenced = with.fenced;
    for fenced in &mut plan.fenced {
        fenced.in_baseline = without.fenced.iter().any(|known| known.node == fenced.node);
    }
    plan.fenced.extend(fenced_later(&otherwise, &after));
    plan.outcomes = baseline::split_by_baseline(with.outcomes, &without.outcomes);
    name_consequences(&mut plan, &first);
    if let Some(withdrawn) = uncertainty::Withdrawn::of(&plan, &otherwise, new) {
        let deprived = simulation(&withdrawn.cib, scheduled(&withdrawn.cib, now), &Causes::new(), execute).0;
        withdrawn.add_effects(&mut plan, deprived.outcomes);
    }
    uncertainty::add_agent_decisions(&mut plan, &otherwise, &after);
    plan.judge_checks(&otherwise, &after);
    plan.lost_redundancy = redundancy::lost(&otherwise, &after);
    plan.unmanaged = unmanaged::on_nodes(&otherwise, &after);
    plan.unguarded =
        sites::unguarded(&after).difference(&sites::unguarded(&otherwise)).map(ToString::to_string).collect();
    plan.avoided = baseline::avoided(&plan.outcomes, without.outcomes);
    (plan, after)
}

/// Returns the nodes whose `node-pending-timeout` a change sets going. No simulated transition waits that long.
fn fenced_later(before: &Cluster, after: &Cluster) -> Vec<Fenced> {
    let earlier = BTreeSet::from_iter(blocked::timing_out(before).map(|node| &node.name));
    let limit = blocked::pending_timeout(after);
    let fenced = |node: &Node| Fenced {
        node: node.name.to_string(),
        reason: format!("only Corosync runs there, unless it joins within {limit} (node-pending-timeout)"),
        causes: Vec::new(),
        in_baseline: false,
    };
    blocked::timing_out(after).filter(|node| !earlier.contains(&node.name)).map(fenced).collect()
}

/// Fills in missing causes. Attribution covers only the first transition; later ones are its consequences.
fn name_consequences(plan: &mut Plan, first: &ActionKeys) {
    let only = match &*plan.differences {
        [only] => Some(&only.text),
        _ => None,
    };
    let unnamed = |outcome: &&mut Outcome| {
        outcome.causes.is_empty() && !outcome.in_baseline && outcome.effect != Effect::Untouched
    };
    let acting: BTreeSet<&String> = first.iter().map(|(resource, ..)| resource).collect();
    for outcome in plan.outcomes.iter_mut().filter(unnamed) {
        let is_later = !acting.contains(&outcome.resource);
        let later = is_later.then(|| "the preceding actions".to_owned());
        outcome.causes.extend(only.cloned().or(later));
    }
}

/// The result of simulating one CIB.
#[derive(Default)]
struct Simulation {
    outcomes: Vec<Outcome>,
    fenced: Vec<Fenced>,
    steps: Vec<String>,
    rounds: usize,
    complete: bool,
}

/// `first` is the result of [`scheduled`] for the CIB. Also returns the final state.
fn simulation(
    cib: &Element,
    first: (Cluster, Schedule),
    causes: &Causes,
    execute: &mut Execute<'_>,
) -> (Simulation, Cluster) {
    let (cluster, schedule) = &first;
    let mut simulation =
        Simulation { fenced: fenced(View { cluster, schedule }, causes), ..Simulation::default() };
    let begin = node_roles(cluster);
    let is_device = |name: &&String| {
        let resource = cluster.resource_named(name).map(|id| cluster.resource(id));
        resource.and_then(|resource| resource.agent.as_ref()).is_some_and(|agent| *agent.class == *"stonith")
    };
    let devices: BTreeSet<&String> = begin.keys().filter(is_device).collect();
    let mut done = Vec::new();
    let end = run(cib, first, &mut simulation, execute, &mut done);
    simulation.outcomes = outcomes(&begin, &node_roles(&end), &done, causes);
    for outcome in &mut simulation.outcomes {
        outcome.is_device = devices.contains(&outcome.resource);
    }
    (simulation, end)
}

fn scheduled(cib: &Element, now: WallTime) -> (Cluster, Schedule) {
    let (cluster, _) = scheduler::unpack(cib, now);
    let schedule = scheduler::plan(&cluster, &Options::default());
    (cluster, schedule)
}

/// Simulates transitions until the cluster settles, and returns the final state.
fn run(
    cib: &Element,
    (mut cluster, mut schedule): (Cluster, Schedule),
    simulation: &mut Simulation,
    execute: &mut Execute<'_>,
    done: &mut Vec<ActionKey>,
) -> Cluster {
    let mut cib = cib.clone();
    loop {
        let view = View { cluster: &cluster, schedule: &schedule };
        let todo = action_keys(view);

        // A resource may start or move once its failures are cleared, or the history of its former agent.
        let mut graphed = schedule.actions.iter().filter(|action| action.in_graph);
        let clears = graphed.any(|action| matches!(&*action.task, "clear_failcount" | "delete"));
        if todo.is_empty() && !clears || simulation.rounds >= ROUNDS_MAX {
            simulation.complete = todo.is_empty();
            return cluster;
        }
        simulation.rounds += 1;
        for action in walked(&schedule.graph) {
            let Some(action) =
                usize::try_from(action).ok().and_then(|id| schedule.actions.get(id.checked_sub(1)?))
            else {
                continue;
            };
            if let Some(action_key) = action_key(view, action) {
                simulation.steps.push(view.action_name(action));
                done.push(action_key);
            }
        }
        match execute(&cluster, schedule.graph.clone(), cib) {
            Some(after) => cib = after,
            None => return cluster,
        }
        (cluster, schedule) = scheduled(&cib, cluster.now);
    }
}

/// Returns the action IDs in execution order, assuming equal durations.
pub(crate) fn walked(graph: &TransitionGraph) -> Vec<i32> {
    use graph::walk::{Limits, Outcome as Result, Output, Walk};
    let mut walk = Walk::new(graph.clone(), Limits::default());
    let mut order = Vec::new();
    while let Some(output) = walk.poll(model::Instant::default()) {
        if let Output::Passed(id) | Output::Run(id) = output {
            order.push(id);
            walk.confirm(id, Result::Done);
        }
    }
    order
}

/// Returns an action's key; `None` unless it fences a node or changes a resource's state.
fn action_key(view: View<'_>, action: &scheduler::Action) -> Option<ActionKey> {
    let node = action.node.map(|node| view.node_name(node)).unwrap_or_default();
    if action.pseudo {
        return None;
    }
    match (action.resource, &*action.task) {
        (None, "stonith") if action.meta("stonith_action") != Some("on") => {
            Some((String::new(), "stonith".to_owned(), node))
        }
        (None, _) => None,
        (
            Some(_),
            "monitor" | "cancel" | "lrm_delete" | "delete" | "notify" | "clear_failcount" | "meta-data",
        ) => None,
        (Some(id), task) => Some((outcome::name_of(view.cluster, id), task.to_owned(), node)),
    }
}

fn action_keys(view: View<'_>) -> ActionKeys {
    let graphed = view.schedule.actions.iter().filter(|action| action.in_graph);
    graphed.filter_map(|action| action_key(view, action)).collect()
}

/// Maps a resource (empty for fencing) to pairs of affected nodes and the responsible difference.
type Causes = BTreeMap<String, Vec<(BTreeSet<String>, String)>>;

/// Reverts each difference on its own, and attributes the changed actions to it.
fn causes(new: &Element, now: WallTime, plan: &mut Plan, with: &ActionKeys) -> Causes {
    let (mut causes, mut decisive) = (Causes::new(), Causes::new());
    plan.attribution_incomplete = plan.differences.len() > DIFFERENCES_MAX;
    for difference in plan.differences.iter().take(DIFFERENCES_MAX) {
        let Some(cib) = difference.reverted(new) else { continue };
        let (cluster, schedule) = scheduled(&cib, now);
        let without = action_keys(View { cluster: &cluster, schedule: &schedule });
        let mut nodes: BTreeMap<&String, BTreeSet<String>> = BTreeMap::new();
        for (resource, _, node) in with.symmetric_difference(&without) {
            nodes.entry(resource).or_default().insert(node.clone());
        }
        for (resource, nodes) in nodes {
            let is_decisive = !resource.is_empty() && without.iter().all(|(other, ..)| other != resource);
            let list = if is_decisive { &mut decisive } else { &mut causes };
            list.entry(resource.clone()).or_default().push((nodes, difference.text.clone()));
        }
    }
    // A difference without which a resource has no action at all hides those that only change its node.
    causes.extend(decisive);
    causes
}

fn fenced(view: View<'_>, causes: &Causes) -> Vec<Fenced> {
    let mut all = Vec::new();
    for action in view.schedule.actions.iter().filter(|action| action.in_graph && *action.task == *"stonith")
    {
        let Some((_, _, node)) = action_key(view, action) else { continue };
        let reason = match &action.reason {
            Some(Reason::Fencing(reason)) => fencing(reason),
            Some(reason) => reason.to_string(),
            None => "fencing is required".to_owned(),
        };
        let of_node =
            |(nodes, text): &(BTreeSet<String>, String)| nodes.contains(&node).then(|| text.clone());
        let causes = causes.get("").into_iter().flatten().filter_map(of_node).collect();
        all.push(Fenced { node: node.clone(), reason, causes, in_baseline: false });
    }
    all
}
