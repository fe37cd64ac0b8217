// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the operations' own code against the simulated daemons, and judges it by the ground truth.

mod equipment;
mod promise;
mod worker;

use super::Run;
use crate::checks::{Kind, Violation};
use crate::fault::Fault;
use crate::machines::What;
use crate::scenario::Moment;
use crate::task::Task;
use diagnostics::Failure;
use operations::HOLD_PREFIX;
use promise::Promise;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use worker::Worker;
use xml::Element;

/// The time after an operation in which stops still count as its own.
const AFTERMATH: Duration = Duration::from_secs(30);
/// The time in which the longest lease ends, also if a new DC has to begin it again.
const LEASES_END: Duration = Duration::from_secs(360);

/// The rest of a scenario, and what its operations have left.
pub(super) struct Agenda<'s> {
    moments: &'s [Moment],
    count: u32,
    /// The nodes that may be left in standby.
    drained: BTreeSet<String>,
    /// The resources that may be left stopped.
    stopped: BTreeSet<String>,
    /// The nodes whose update has not succeeded, each with the number of facts at its beginning.
    updating: BTreeMap<String, usize>,
}

fn violate(run: &mut Run, check: &'static str, text: String) {
    let text = format!("{text}, after {:.3?}", run.clock());
    run.stalled.push(Violation { kind: Kind::Safety, check, text });
}

impl<'s> Agenda<'s> {
    pub fn new(moments: &'s [Moment]) -> Agenda<'s> {
        Agenda {
            moments,
            count: 0,
            stopped: BTreeSet::new(),
            drained: BTreeSet::new(),
            updating: BTreeMap::new(),
        }
    }

    pub fn next(&mut self) -> Option<&'s Moment> {
        self.moments.split_off_first()
    }

    /// Runs a command with `--yes` on the node `desk`, and injects the faults that are due meanwhile.
    pub fn operate(&mut self, run: &mut Run, desk: &str, task: &Task) {
        self.count += 1;
        match task {
            Task::Stop(resource) => _ = self.stopped.insert(resource.clone()),
            Task::Undrain(node) => self.end_update(run, node),
            Task::Drain(node) => _ = self.drained.insert(node.clone()),
            Task::Update(_, nodes) => self.drained.extend(nodes.iter().cloned()),
            _ => {}
        }
        let (number, first_fact) = (self.count, run.world.physics.facts().len());
        let mut worker = Worker::new(run, self, desk, task);
        let result = carry_out(&mut worker, number);
        let outcome = match &result {
            _ if worker.is_dead() => "the worker is lost".to_owned(),
            Ok(()) => "Done".to_owned(),
            Err(failure) => {
                format!("exit code {}: {}", failure.code.value(), failure.text.as_deref().unwrap_or_default())
            }
        };
        worker.run.world.note(desk, format_args!("operation '{task}' ended: {outcome}"));
        if let Some(text) = worker.promise.broken(worker.run).filter(|_| result.is_ok() && !worker.is_dead())
        {
            violate(worker.run, "false Done", format!("'{task}' has succeeded, but {text}"));
        }
        if worker.is_undisturbed() && !worker.is_dead() {
            if result.is_err()
                && worker.has_begun()
                && !worker.is_cancelled()
                && !matches!(task, Task::Update(1.., _))
            {
                violate(
                    worker.run,
                    "operations succeed",
                    format!("'{task}' has met no fault, but {outcome}"),
                );
            }
            worker.agenda.check_leftovers(worker.run);
        }
        worker.pass(if worker.is_dead() { LEASES_END } else { AFTERMATH });
        if worker.is_undisturbed() {
            let facts = worker.run.world.physics.facts().iter().skip(first_fact);
            let mut unplanned = facts.filter_map(|fact| match &fact.what {
                What::Stopped(id) | What::Demoted(id) if !worker.planned.contains(id) => {
                    Some(format!("{id} on {}", fact.node))
                }
                _ => None,
            });
            if let Some(stopped) = unplanned.next() {
                violate(
                    worker.run,
                    "unplanned stop",
                    format!("the plan of '{task}' has not named {stopped}"),
                );
            }
        }
    }

    /// Checks that nothing has been started on a node since its update began.
    fn end_update(&mut self, run: &mut Run, node: &str) {
        let Some(first_fact) = self.updating.remove(node) else { return };
        let mut facts = run.world.physics.facts().iter().skip(first_fact);
        if facts.any(|fact| fact.node == node && matches!(fact.what, What::Starting(_))) {
            violate(
                run,
                "stays drained",
                format!("a resource was started on {node}, whose update had not succeeded"),
            );
        }
    }

    fn check_leftovers(&self, run: &mut Run) {
        let cibs =
            run.operator.question(&mut run.world, &run.names).into_iter().filter_map(|report| report.cib);
        let mut left = BTreeSet::new();
        for cib in cibs {
            // The scenario's own `standby` has another ID.
            let has_standby = |node: &Element| {
                node.descendants().filter_map(Element::id).any(|id| id.ends_with("-standby"))
            };
            for element in cib.descendants() {
                let node = element
                    .attr("uname")
                    .filter(|name| !self.drained.contains(*name) && has_standby(element));
                left.extend(node.map(|name| format!("the standby of {name}")));
                left.extend(element.id().filter(|id| id.starts_with(HOLD_PREFIX)).map(str::to_owned));
                left.extend(
                    element.attr("op-digest").filter(|it| it.starts_with("restart-")).map(str::to_owned),
                );
            }
        }
        if let Some(first) = left.first() {
            violate(run, "leftover setting", format!("{first} is still in the CIB"));
        }
    }

    /// Checks what the operations have left, and returns the drained nodes and the stopped resources to service.
    pub fn finish(mut self, run: &mut Run) {
        if self.count == 0 {
            return;
        }
        [Fault::Mend, Fault::Heal].iter().for_each(|repair| run.apply(repair));
        run.boot_all();
        run.pass_to(run.clock() + LEASES_END);
        self.check_leftovers(run);
        for node in self.drained.clone() {
            self.operate(run, &node, &Task::Undrain(node.clone()));
        }
        for resource in self.stopped.clone() {
            let desk = run.names[0].clone();
            self.operate(run, &desk, &Task::Start(resource));
        }
    }
}

fn carry_out(worker: &mut Worker<'_, '_>, number: u32) -> Result<(), Failure> {
    let job = worker.task.job();
    let preview = operations::core::preview(&job, worker)?;
    preview.refusal.map_or(Ok(()), Err)?;
    worker.promise = Promise::new(worker.run, worker.task);
    let Some(operation) = preview.operation else { return Ok(()) };
    let interrupted = preview.plan.into_iter().flat_map(|plan| plan.outcomes).filter(|outcome| {
        outcome.effect.interrupts() || (!outcome.from.is_empty() && outcome.from != outcome.to)
    });
    worker.planned = interrupted.map(|outcome| outcome.resource).chain(preview.loose).collect();
    operations::core::execute(&operations::Job { operation, ..job }, number, worker)
}
