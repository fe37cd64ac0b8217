// SPDX-License-Identifier: GPL-2.0-or-later
//! The state that "Done" stands for, in terms of the ground truth.

use super::Run;
use crate::machines::{Fact, What};
use crate::task::Task;
use model::witness::Condition;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The time for which a monitor or Corosync may not have noticed a failure.
const UNNOTICED: Duration = Duration::from_secs(15);

/// The nodes on which a resource runs, and those on which it is promoted.
type Hosts = [BTreeSet<String>; 2];

pub(super) struct Promise {
    task: Task,
    first_fact: usize,
    before: BTreeMap<String, Hosts>,
    /// No earlier fault was at work, so the CIB was true.
    was_calm: bool,
}

fn hosts(run: &Run, resource: &str) -> Hosts {
    let physics = &run.world.physics;
    [physics.runs_on(resource), physics.promoted_on(resource)]
        .map(|nodes| nodes.into_iter().map(str::to_owned).collect())
}

impl Promise {
    pub fn new(run: &Run, task: &Task) -> Promise {
        Promise {
            task: task.clone(),
            first_fact: run.world.physics.facts().len(),
            before: run.workload.wanted.keys().map(|id| (id.clone(), hosts(run, id))).collect(),
            was_calm: !run.causes.is_any_open(),
        }
    }

    /// Describes how the cluster differs from the promise.
    pub fn broken(&self, run: &Run) -> Option<String> {
        let all = run.world.physics.facts();
        let facts = || all.iter().skip(self.first_fact);
        let is_recent = |fact: &Fact| fact.at.elapsed() + UNNOTICED > run.clock();
        let is_tested = |fact: &Fact| matches!(&self.task, Task::Prove(node) if *node == fact.node);
        if let Some(fenced) =
            facts().find(|it| self.was_calm && it.what == What::Fenced && !is_recent(it) && !is_tested(it))
        {
            return Some(format!("{} was fenced", fenced.node));
        }
        let has_just_failed = |id: &String| {
            let mut recent = all.iter().rev().take_while(|it| is_recent(it));
            recent.any(|it| it.what == What::Dead || it.what == What::Failed(id.clone()))
        };
        let is_short = |id: &String, most: usize| {
            let roles = self.before.get(id).into_iter().flatten().zip(hosts(run, id));
            !has_just_failed(id) && roles.into_iter().any(|(before, now)| now.len() < before.len().min(most))
        };
        // The recovery from an earlier fault may take instances away.
        let most = if self.was_calm { usize::MAX } else { 1 };
        let short = |id: &String| is_short(id, most).then(|| format!("{id} lacks an instance or its role"));
        match &self.task {
            Task::Stop(id) => hosts(run, id)[0].first().map(|node| format!("{id} runs on {node}")),
            Task::Start(id) | Task::Settle(id) => {
                let [running, promoted] = hosts(run, id);
                let lacks_role = promoted.is_empty() && run.workload.wanted.get(id)?.promoted > 0;
                ((running.is_empty() || lacks_role) && !has_just_failed(id))
                    .then(|| format!("{id} does not serve"))
            }
            Task::CleanUp(_) | Task::Maintain(_) | Task::ConfirmOff(_) => {
                self.before.keys().filter(|_| self.was_calm).find_map(short)
            }
            Task::Witness(intent) => {
                let pacts = &run.world.physics.pacts;
                let mut nodes = run.names.iter().filter(|node| run.world.physics.has_power(node));
                let is_amiss = |node: &&String| match (pacts.get(*node), intent) {
                    (Some(pact), Some(_)) => pacts.values().any(|other| other.place != pact.place),
                    (pact, intent) => pact.is_some() != intent.is_some(),
                };
                nodes.find(is_amiss).map(|node| format!("{node} has another pact"))
            }
            Task::Override => {
                let holds = |node: &String| {
                    run.world.witness_report(node).is_some_and(|it| it.condition == Condition::Holding)
                };
                (!run.names.iter().any(holds)).then(|| "no node goes on alone".to_owned())
            }
            Task::Disarm(is_on) => {
                let nodes = run.names.iter().filter(|node| run.world.runs_sbd(node));
                let mut amiss = nodes.filter(|node| run.world.is_sbd_disarmed(node) != *is_on);
                amiss.next().map(|node| format!("the SBD of {node} has not followed"))
            }
            Task::Prove(node) => {
                let was_off = facts().any(|it| it.node == *node && it.what == What::Dead);
                (!was_off).then(|| format!("{node} was not off"))
            }
            Task::Restart(id, _) | Task::RollingRestart(id) => {
                let only = if let Task::Restart(_, node) = &self.task { node.as_ref() } else { None };
                let mut nodes =
                    self.before.get(id)?[0].iter().filter(|node| only.is_none_or(|only| only == *node));
                let ends = [What::Stopped(id.clone()), What::Failed(id.clone()), What::Dead];
                let spared =
                    nodes.find(|node| !facts().any(|it| it.node == **node && ends.contains(&it.what)));
                spared.map(|node| format!("{id} has not stopped on {node}")).or_else(|| short(id))
            }
            Task::Move(id, to) => {
                let before = self.before.get(id)?;
                let role = usize::from(!before[1].is_empty());
                let now = &hosts(run, id)[role];
                let has_arrived = to.as_ref().map_or(*now != before[role], |to| now.contains(to));
                (!has_arrived && !has_just_failed(id))
                    .then(|| format!("{id} is on {now:?}"))
                    .or_else(|| short(id))
            }
            Task::Drain(node) if run.world.physics.serves(node) => Some(format!("{node} runs resources")),
            Task::Drain(node) => {
                let mut moved = self.before.iter().filter(|(_, hosts)| hosts[0].contains(node));
                moved.find(|(id, _)| is_short(id, 1)).map(|(id, _)| format!("{id} runs nowhere in its role"))
            }
            Task::Undrain(_) => self.before.keys().filter(|_| self.was_calm).find_map(short),
            Task::Update(_, nodes) => {
                let spared =
                    nodes.iter().find(|node| !facts().any(|it| it.node == **node && it.what == What::Booted));
                spared
                    .map(|node| format!("{node} has not restarted"))
                    .or_else(|| self.before.keys().find_map(short))
            }
        }
    }
}
