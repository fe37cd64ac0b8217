// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks running agents, and blocks a resource's operations while a killed agent has not exited.
//!
//! A process in uninterruptible I/O may complete its action long after it has timed out.

use super::course::{Course, Next};
use super::instances::Definition;
use super::operation::{Ended, Op, OpNumber, State};
use super::supervisor::Signal;
use super::{Effect, Event, Executor, Instances, Orphan};
use messages::core::{EffectId, Level, Output};
use messages::execd::{Agent, Exec};
use model::status::base_name;
use model::{ExecStatus, Flaw, Now, OcfCode, flaw};
use std::time::Duration;

/// An agent that is running, or that has processes left.
#[derive(Debug)]
pub(super) struct Occupant {
    pub effect: EffectId,
    pub number: OpNumber,
    /// The exit reason for blocked operations, if the agent has survived a kill.
    pub stuck: Option<String>,
    /// The execution that the agent is part of; `None` if it is stuck.
    task: Option<Task>,
}

/// The stage of an execution.
#[derive(Debug)]
pub(super) enum Task {
    Course(Box<Course>),
    /// The supervisor withholds the result.
    Readiness,
}

impl Executor {
    /// Forgets the former definitions of a resource that another one has adopted: they are that one's to stop. Returns whether
    /// that leaves the operation nothing to do.
    pub(super) fn cede_definitions(&mut self, exec: &Exec, agent: &Agent) -> bool {
        let resource = &exec.resource;
        // Only these two always come with the configured definition.
        if exec.action == "start" || exec.action == "monitor" && exec.interval.is_zero() {
            let configured = Definition::of(agent.clone(), &exec.parameters);
            self.with_instances_of(resource, |instances| instances.configure(&configured));
        } else if exec.action != "stop" {
            return false;
        }
        let is_taken = |old: &&Definition| {
            let mut others =
                self.instances.iter().filter(|(other, _)| base_name(other) != base_name(resource));
            others.any(|(_, instances)| instances.has_adopted(old))
        };
        let outdated = self.instances.get(resource).into_iter().flat_map(Instances::outdated);
        let ceded = Vec::from_iter(outdated.filter(is_taken).cloned());
        for old in &ceded {
            self.with_instances_of(resource, |instances| instances.remove(old));
        }
        exec.action == "stop" && !ceded.is_empty() && self.has_ended(resource)
    }

    /// Whether a resource has had a record, and nothing is left of it.
    pub(super) fn has_ended(&self, resource: &str) -> bool {
        self.instances.get(resource).is_some_and(Instances::is_empty)
    }

    /// Forgets what a deleted resource runs with, unless its ID is in use again or an agent is still at work on it.
    pub(super) fn release_instances(&mut self, resource: &str) {
        if !self.resources.contains_key(resource) && !self.occupied.contains_key(resource) {
            self.with_instances_of(resource, std::mem::take);
            self.supervisors.release(resource);
        }
    }

    /// Reads or changes what a resource runs with, and has a change kept.
    pub(super) fn with_instances_of<T>(
        &mut self,
        resource: &str,
        act: impl FnOnce(&mut Instances) -> T,
    ) -> T {
        let before = self.instances.get(resource).cloned().unwrap_or_default();
        let mut instances = before.clone();
        let result = act(&mut instances);
        if instances != before {
            self.instances.insert(resource.to_owned(), instances.clone());
            let (id, effect) =
                (self.next_effect(), Effect::Keep { resource: resource.to_owned(), instances });
            self.outputs.push_back(Output::Effect { id, effect });
        }
        result
    }

    /// Begins the next call of an execution, or finishes it.
    pub(super) fn proceed(&mut self, number: OpNumber, resource: &str, mut course: Course, now: Now) {
        match self.with_instances_of(resource, |instances| course.next(instances)) {
            Next::Report(ended) => self.supervise(resource, Signal::Completed(number, ended), now),
            _ if self.ops.get(&number).is_none_or(|op| op.cancelled) => {
                self.finish(number, Ended::cancelled(None), now);
            }
            Next::Delegate { exec, agent } => self.execute_fencing(number, &exec, &agent, now),
            Next::Run(run) => {
                if course.deviates() {
                    let level = if run.action == "monitor" { Level::Debug } else { Level::Notice };
                    let (action, agent) = (&run.action, &run.agent.kind);
                    let text = format!(
                        "Running {action} of '{resource}' with its earlier definition (agent {agent})"
                    );
                    self.log(level, text);
                }
                self.occupy(resource, number, Task::Course(Box::new(course)), Effect::Run(run));
            }
        }
    }

    /// Begins an effect of an execution, for which the resource's other operations have to wait.
    pub(super) fn occupy(&mut self, resource: &str, number: OpNumber, task: Task, effect: Effect) {
        let id = self.next_effect();
        self.occupied
            .insert(resource.to_owned(), Occupant { effect: id, number, stuck: None, task: Some(task) });
        self.set_state(number, State::Running { effect: id });
        self.outputs.push_back(Output::Effect { id, effect });
    }

    /// Frees the resource that an effect has occupied, and returns its ID and its execution.
    pub(super) fn vacate(&mut self, effect: EffectId) -> Option<(String, OpNumber, Task)> {
        let id = self.occupied.iter().find(|(_, occupant)| occupant.effect == effect)?.0.clone();
        let Occupant { number, task, .. } = self.occupied.remove(&id)?;
        Some((id, number, task?))
    }

    /// Blocks a resource until an earlier executor's agent has exited, because that may still complete its action.
    pub(super) fn outlive(&mut self, Orphan { pid, action, resource }: Orphan) {
        let text = format!("Process {pid} of a {action} begun by an earlier executor is still running");
        self.log(
            Level::Warning,
            format!("{text}: killing it before any other operation of resource '{resource}'"),
        );
        let id = self.next_effect();
        self.outputs.push_back(Output::Effect { id, effect: Effect::AwaitOrphan { pid } });
        self.occupied
            .insert(resource, Occupant { effect: id, number: OpNumber(0), stuck: Some(text), task: None });
    }

    pub(super) fn exited(&mut self, effect: EffectId, event: Event, now: Now) {
        let number =
            self.occupied.values().find(|occupant| occupant.effect == effect).map(|known| known.number);
        if let Some(key) = number.and_then(|number| self.ops.get(&number)).map(Op::key) {
            self.log_output(&key, &event);
        }
        let occupant = self.occupied.iter_mut().find(|(_, occupant)| occupant.effect == effect);
        let Some((resource, occupant)) = occupant else { return self.alert_ended(effect, &event) };
        let (resource, number, was_stuck) = (resource.clone(), occupant.number, occupant.stuck.is_some());
        match event {
            Event::Watch(_) | Event::Checked(_) | Event::SecondCopies(_) => {}
            Event::Exited { .. } if was_stuck => {
                self.occupied.remove(&resource);
                let text = format!("The agent that blocked resource '{resource}' has exited");
                self.log(Level::Notice, text);
                self.release(&resource);
            }
            Event::Exited { pid, rc, status, reason, stdout, stderr, lists } => {
                let Some((_, _, task)) = self.vacate(effect) else {
                    return self
                        .log(Level::Error, format!("An agent of '{resource}' has run for no operation"));
                };
                let output = [stderr, stdout].into_iter().find(|text| !text.is_empty());
                let is_stop = self.ops.get(&number).is_some_and(|op| op.exec.action == "stop");
                let is_done =
                    is_stop && status == ExecStatus::Timeout && flaw::has(Flaw::StopTimeoutIsSuccess);
                let (rc, status) = if is_done { (OcfCode::OK, ExecStatus::Done) } else { (rc, status) };
                let ended = Ended { output, pid, lists, ..Ended::new(rc, status, reason) };
                match task {
                    Task::Course(mut course) => {
                        self.with_instances_of(&resource, |instances| course.advance(ended, instances));
                        self.proceed(number, &resource, *course, now);
                    }
                    Task::Readiness => self.supervise(&resource, Signal::Monitored(ended), now),
                }
            }
            Event::Stuck { pid, status, reason } => {
                let action = self.ops.get(&number).map_or("action", |op| &op.exec.action);
                let pid_text = pid.map(|pid| format!(" {pid}")).unwrap_or_default();
                let text =
                    format!("Process{pid_text} of an earlier {action} has not exited although it was killed");
                (occupant.stuck, occupant.task) = (Some(text.clone()), None);
                self.log(
                    Level::Error,
                    format!("{text}: operations of resource '{resource}' are blocked until it exits"),
                );
                if flaw::has(Flaw::StopBesideStart) {
                    self.occupied.remove(&resource);
                }
                let ended = Ended { pid, ..Ended::new(OcfCode::UNKNOWN_ERROR, status, reason) };
                self.finish_start(number, ended, now);
            }
        }
    }

    /// Starts the timeouts of operations queued behind a stuck agent. A stop that times out gets the node fenced, which
    /// also terminates the agent.
    pub(super) fn hold_up(&mut self, now: Now) {
        let stuck = self.occupied.iter().filter(|(_, occupant)| occupant.stuck.is_some());
        let queues = stuck.filter_map(|(id, _)| self.resources.get(id)).flat_map(|resource| &resource.queue);
        let is_new = |number: &OpNumber| {
            let op = self.ops.get(number)?;
            let timeout = Duration::from_millis(op.exec.timeout_ms);
            (op.state == State::Queued && !timeout.is_zero()).then_some((*number, now.instant + timeout))
        };
        for (number, until) in queues.filter_map(is_new).collect::<Vec<_>>() {
            self.set_state(number, State::HeldUp { until });
        }
    }

    fn release(&mut self, resource: &str) {
        let queue = self.resources.get(resource).map(|resource| resource.queue.clone()).unwrap_or_default();
        for number in queue {
            if self.ops.get(&number).is_some_and(|op| matches!(op.state, State::HeldUp { .. })) {
                self.set_state(number, State::Queued);
            }
        }
    }

    pub(super) fn never_began(&mut self, number: OpNumber, now: Now) {
        let Some(op) = self.ops.get(&number) else { return };
        let reason = self.occupied.get(&op.exec.resource).and_then(|occupant| occupant.stuck.clone());
        self.finish(number, Ended::new(OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout, reason), now);
    }
}
