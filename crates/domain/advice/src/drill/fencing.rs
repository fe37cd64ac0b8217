// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether the remaining nodes could fence one, by the tests of a rehearsal.

use super::{Drill, Finding, Readiness, day};
use crate::leases;
use crate::lint::{self, Severity};
use crate::rehearse::proof::last_test;
use crate::rehearse::{self, Device, Outcome, Step, TargetPlan, Trial, WATCHDOG};
use crate::risks::{self, plugs};
use model::lenient::parse_interval;
use model::proof::{FenceTest, Pass};
use std::collections::{BTreeMap, BTreeSet};

/// The time by which a node may start before its fencing is recorded, if the device is slow or the clocks differ.
const REPORT_DELAY_MAX_S: i64 = 60;

/// The results of a rehearsal.
#[derive(Clone, Debug, Default)]
pub struct FenceTests {
    pub trials: Vec<Trial>,
    /// Each node's host names and addresses.
    pub addresses: BTreeMap<String, BTreeSet<String>>,
    /// The nodes that were left out, because they do not answer.
    pub silent: Vec<String>,
}

fn obstacle(drill: &Drill<'_>, step: risks::Step, target: &str) -> Option<Finding> {
    drill.hazards_of_node(step, target).into_iter().find(|it| it.readiness == Readiness::NotReady)
}

fn uses(step: &Step, device: &str) -> bool {
    step.devices.iter().any(|it| it.id == device)
}

/// Returns the time that the fencing of a node should take, or the obstacle. The `lost` nodes have no power.
pub(super) fn judge(drill: &Drill<'_>, target: &str, lost: &[&str]) -> Result<u64, Finding> {
    let cluster = drill.cluster;
    let plan = drill.fence_plans.iter().find(|plan| plan.target == target && !plan.steps.is_empty());
    let Some(mut plan) = plan.cloned() else {
        return Err(Finding::not_ready(
            format!("no fence device is configured for {target}"),
            "configure one",
        ));
    };
    if let Some(obstacle) = obstacle(drill, risks::Step::Fencing, target) {
        return Err(obstacle);
    }
    if let Some(obstacle) = obstacle(drill, risks::Step::Watchdog, target) {
        plan.steps.retain(|step| !uses(step, WATCHDOG));
        if plan.steps.is_empty() {
            return Err(obstacle);
        }
    }
    let detection_ms = drill.evidence.ring.as_ref().map_or(0, |ring| ring.detection_ms);
    let by_lease_ms = leases::wait_ms(cluster, &plan).map(|ms| ms.saturating_sub(detection_ms));
    let is_dead = |device: &Device| lost.contains(&target) && plugs::is_on_board(&device.agent);
    let waits_beside = cluster.uses_leases() && plan.is_for_cluster_node(cluster);
    // Each level before the one that works has to time out first.
    let dead = plan.steps.iter().map_while(|step| step.devices.iter().find(|it| is_dead(it)));
    let in_vain_ms: u64 = dead.map(|it| lint::fencing_timeout_ms(&cluster.cib, cluster.now, &it.id)).sum();
    plan.steps.retain(|step| !step.devices.iter().any(is_dead));
    if plan.steps.is_empty() {
        let text =
            "could not be fenced after a power cut: a fence device that shares its power cannot confirm that";
        return Err(
            Finding::not_ready(text, "add SBD or a power switch as the next fencing level").about(target)
        );
    }
    let tests = drill.evidence.fence_tests.as_ref();
    let tests = tests.map_err(|why| Finding::unknown(format!("the fence devices were not tested: {why}")))?;
    let counts = |it: &&Trial| it.target == target && (it.host == target || !lost.contains(&&*it.host));
    let trials: Vec<Trial> = tests.trials.iter().filter(counts).cloned().collect();
    let mut obstacle =
        Finding::unknown(format!("the fencing of {target} was not tested from {}", tests.silent.join(", ")));
    for step in plan.steps {
        let alone = [TargetPlan { target: target.to_owned(), steps: vec![step.clone()] }];
        let problems = rehearse::evaluate(&cluster.cib, cluster.now, &alone, &trials, &tests.addresses);
        match problems.into_iter().find(|problem| problem.severity == Severity::Danger) {
            None => {
                let own_ms = duration_ms(drill, &step, &trials);
                let is_beside = waits_beside && step.is_watchdog();
                let in_turn_ms =
                    if is_beside { in_vain_ms.max(own_ms) } else { in_vain_ms.saturating_add(own_ms) };
                // The lease of a node needs the testimony of the others, which a second loss may end.
                return Ok(by_lease_ms
                    .filter(|_| lost.len() <= 1)
                    .map_or(in_turn_ms, |ms| ms.min(in_turn_ms)));
            }
            Some(problem) if tests.silent.is_empty() && obstacle.readiness != Readiness::NotReady => {
                obstacle = Finding::not_ready(
                    format!("{target} cannot be fenced: {}", problem.text),
                    problem.remedy,
                );
            }
            Some(_) => {}
        }
    }
    Err(obstacle)
}

/// Returns the hazards that weaken a node's fencing, but do not defeat it.
pub(super) fn weaknesses(drill: &Drill<'_>, target: &str) -> Vec<Finding> {
    let has_watchdog = drill.fence_plans.iter().any(|plan| plan.target == target && plan.has_watchdog());
    let steps =
        [Some(risks::Step::Fencing), has_watchdog.then_some(risks::Step::Watchdog)].into_iter().flatten();
    steps
        .flat_map(|step| drill.hazards_of_node(step, target))
        .filter(|it| it.readiness != Readiness::NotReady)
        .collect()
}

/// Notes what the history shows of each device's real use for a node. A device can answer queries and yet switch nothing.
pub(super) fn proofs(drill: &Drill<'_>, target: &str) -> Vec<Finding> {
    let Ok(past) = &drill.evidence.past else { return Vec::new() };
    let steps = drill.fence_plans.iter().filter(|plan| plan.target == target).flat_map(|plan| &plan.steps);
    let devices =
        steps.flat_map(|step| &step.devices).filter(|it| it.id != WATCHDOG && it.agent != "fence_watchdog");
    let booted_s =
        drill.evidence.inspections.iter().find_map(|all| all.0.get(target)?.as_ref().ok()?.booted_s);
    let is_other_machine = was_tested_on_other_machine(drill, target);
    let note = |Device { id, unfences, .. }: &Device| {
        if let Some(&(at_s, false)) = past.fenced.get(&(id.clone(), target.to_owned()))
            && booted_s.is_some_and(|booted_s| booted_s + REPORT_DELAY_MAX_S < at_s)
            && !unfences
        {
            let text = format!("did not restart when {id} reported that it had fenced it, on {}", day(at_s));
            let remedy = Some("see which machine that device switches".to_owned());
            return Finding { remedy, ..Finding::unknown(text) }.about(target).with_risk("no-restart", id);
        }
        let remedy = Some("test it with 'systole cluster prove NODE'".to_owned());
        let (text, remedy) = match past.fenced.get(&(id.clone(), target.to_owned())) {
            None => (format!("may never have been fenced by {id}: the history has no such event"), remedy),
            Some(_) if is_other_machine => {
                (format!("was another machine when its fencing by {id} was last tested"), remedy)
            }
            Some(&(at_s, true)) => (
                format!("had been fenced by {id} on {}, but its settings have changed since", day(at_s)),
                remedy,
            ),
            Some(&(at_s, false)) => {
                (format!("had been fenced by {id} on {}, with today's settings", day(at_s)), None)
            }
        };
        Finding { remedy, ..Finding::note(text).about(target) }
    };
    devices.map(note).collect()
}

fn was_tested_on_other_machine(drill: &Drill<'_>, target: &str) -> bool {
    let test = drill.cluster.node_named(target).and_then(|id| last_test(drill.cluster.node(id)));
    let present = drill.evidence.inspections.iter().find_map(|all| all.0.get(target)?.as_ref().ok()?.machine);
    match (test, present) {
        (Some(FenceTest::Passed(Pass { machine: Some(tested), .. })), Some(present)) => tested != present,
        _ => false,
    }
}

fn duration_ms(drill: &Drill<'_>, step: &Step, trials: &[Trial]) -> u64 {
    let cluster = drill.cluster;
    let ms = |text: Option<&str>| text.and_then(parse_interval).map_or(0, |it| it.as_ms());
    let of_device = |device: &Device| {
        if device.id == WATCHDOG {
            return ms(cluster.watchdog_timeout());
        }
        let parameters =
            cluster.resource_named(&device.id).map(|id| cluster.parameters_on(id, None)).unwrap_or_default();
        let [base, max, own] = ["pcmk_delay_base", "pcmk_delay_max", "delay"]
            .map(|name| ms(parameters.get(name).map(|it| &**it)));
        let answers = trials.iter().filter(|it| it.device == device.id && it.outcome == Outcome::Works);
        let query_ms = answers.map(|it| it.took_ms).min().unwrap_or(0);
        base.midpoint(max.max(base))
            .saturating_add(own)
            .saturating_add(query_ms * rehearse::STATUS_PER_ACTION)
    };
    step.devices.iter().map(of_device).fold(0, u64::saturating_add)
}

/// The failure of a device stops no service. Notes the nodes that depend on it.
pub(super) fn without_device(drill: &Drill<'_>, device: &str) -> Option<Finding> {
    let exposed = drill.fence_plans.iter().filter(|plan| {
        let lacks_watchdog = obstacle(drill, risks::Step::Watchdog, &plan.target).is_some();
        let mut others = plan.steps.iter().filter(|step| !uses(step, device));
        plan.steps.iter().any(|step| uses(step, device))
            && others.all(|step| lacks_watchdog && uses(step, WATCHDOG))
    });
    let nodes = Vec::from_iter(exposed.map(|plan| &*plan.target)).join(", ");
    (!nodes.is_empty()).then(|| {
        Finding::note(format!("no service stops if {device} fails, but {nodes} cannot be fenced meanwhile"))
    })
}
