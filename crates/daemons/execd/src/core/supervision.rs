// SPDX-License-Identifier: GPL-2.0-or-later
//! Passes signals to the resources' supervisors, and carries out their decisions.

use super::occupied::Task;
use super::operation::{Ended, Op, OpNumber, State};
use super::supervisor::{Decision, STABLE_AFTER, Scene, Signal, Supervisor};
use super::{Effect, Executor};
use messages::core::{ClientId, EffectId, Level, Output};
use messages::execd::{Exec, Notify, WatchOverride, WatchPolicy};
use model::{ExecStatus, Instant, Now, OcfCode};
use std::collections::{BTreeMap, BTreeSet};

/// The supervisors by resource ID, with indexes of what they wait for.
#[derive(Debug, Default)]
pub(super) struct Supervisors {
    by_resource: BTreeMap<String, Supervisor>,
    due: BTreeSet<(Instant, String)>,
    awaited: BTreeMap<EffectId, String>,
    /// The reason and time of the last logged fallback. A lost source gives all its resources the same reason.
    last_fallback: Option<(String, Instant)>,
}

impl Supervisors {
    fn observe(&mut self, signal: Signal, scene: &mut Scene<'_>) {
        let id = scene.id;
        let mut supervisor = self.by_resource.remove(id).unwrap_or_default();
        if let Some(at) = supervisor.due() {
            self.due.remove(&(at, id.to_owned()));
        }
        supervisor.awaited().iter().flatten().for_each(|effect| _ = self.awaited.remove(effect));
        supervisor.observe(signal, scene);
        self.due.extend(supervisor.due().map(|at| (at, id.to_owned())));
        self.awaited.extend(supervisor.awaited().into_iter().flatten().map(|effect| (effect, id.to_owned())));
        if scene.resource.is_some() || supervisor.has_memory() {
            self.by_resource.insert(id.to_owned(), supervisor);
        }
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Returns the resource whose supervisor has begun an effect, unless it has lost interest.
    pub fn awaiting(&self, effect: EffectId) -> Option<String> {
        self.awaited.get(&effect).cloned()
    }

    /// Returns the resources whose start by a client (`None`: any) can still fail.
    pub fn on_probation(&self, client: Option<ClientId>) -> Vec<String> {
        let is_its = |start: &Op| client.is_none_or(|client| start.client == client);
        let found = self.by_resource.iter().filter(|(_, it)| it.start_on_probation().is_some_and(is_its));
        found.map(|(id, _)| id.clone()).collect()
    }

    /// Forgets a deleted resource.
    pub fn release(&mut self, id: &str) {
        if self.by_resource.get(id).is_some_and(|supervisor| !supervisor.is_busy()) {
            self.by_resource.remove(id);
        }
    }

    fn is_news(&mut self, fallback: &str, now: Instant) -> bool {
        let is_repeated = matches!(&self.last_fallback, Some((last, at)) if last == fallback && now.since(*at) < STABLE_AFTER);
        if !is_repeated {
            self.last_fallback = Some((fallback.to_owned(), now));
        }
        !is_repeated
    }

    pub fn check_invariants(&self, ops: &BTreeMap<OpNumber, Op>) -> Result<(), String> {
        let mut all = self.by_resource.iter();
        all.try_for_each(|(id, it)| it.check_invariants(ops).map_err(|problem| format!("{id} {problem}")))
    }
}

fn allows_watching(policy: &WatchPolicy, id: &str) -> bool {
    policy.enabled && policy.overrides.get(WatchPolicy::key(id)) != Some(&WatchOverride::Off)
}

impl Executor {
    pub(super) fn supervise(&mut self, id: &str, signal: Signal, now: Now) {
        let mut scene = Scene {
            id,
            now: now.instant,
            resource: self.resources.get(id),
            ops: &self.ops,
            policy: self.policy.as_ref().map(|(_, policy)| policy),
            last_effect: &mut self.last_effect,
            last_op: &mut self.last_op,
            decisions: Vec::new(),
        };
        self.supervisors.observe(signal, &mut scene);
        for decision in scene.decisions {
            self.carry_out_decision(id, decision, now);
        }
        self.repeat_outdated_marks(id);
    }

    pub(super) fn wake_supervisors(&mut self, now: Now) {
        let due = self.supervisors.due.iter().take_while(|(at, _)| *at <= now.instant);
        for id in Vec::from_iter(due.map(|(_, id)| id.clone())) {
            self.supervise(&id, Signal::Due, now);
        }
    }

    fn carry_out_decision(&mut self, id: &str, decision: Decision, now: Now) {
        match decision {
            Decision::Log(level, text) => self.log(level, text),
            Decision::FallBack(reason) => {
                if self.supervisors.is_news(&reason, now.instant) {
                    self.log(Level::Notice, format!("Falling back to polling for {id}: {reason}"));
                }
            }
            Decision::Begin(id, effect) => self.outputs.push_back(Output::Effect { id, effect }),
            Decision::Withhold(number, effect) => self.occupy(id, number, Task::Readiness, effect),
            Decision::Release(number, ended) => self.finish_start(number, ended, now),
            Decision::Report(number, ended) => {
                self.mark(id, number);
                self.conclude(number, ended, now);
            }
            Decision::FailMonitor(number, failure) => {
                self.mark(id, number);
                self.report_result(number, &failure, false, now);
                self.supervise(id, Signal::Reported(number), now);
            }
            Decision::Suspect(number, age) => {
                self.ops.entry(number).and_modify(|monitor| monitor.trigger = Some((now.instant, age)));
            }
            Decision::Reschedule(number, until) => self.set_state(number, State::Waiting { until }),
            Decision::Look(number) => {
                let start = self.supervisors.by_resource.get(id).and_then(Supervisor::start_on_probation);
                match start.map(|start| start.own_monitor(now)) {
                    Some(monitor) => self.enqueue_first(number, monitor),
                    None => self.log(Level::Error, format!("No start of {id} is on probation")),
                }
            }
            Decision::Cancel(number) => self.cancel_op(number, now),
            Decision::FailStart { start, finder, failure } => {
                self.withdraw_monitors(id, finder, now);
                self.report_again(*start, &failure, now);
            }
        }
    }

    /// Sets the marks of a monitor's next result, and returns the monitor.
    fn mark(&mut self, id: &str, number: OpNumber) -> Option<&mut Op> {
        let (supervisor, resource) = (self.supervisors.by_resource.get(id)?, self.resources.get(id)?);
        let monitor = self.ops.get_mut(&number).filter(|op| op.is_health_monitor() && !op.cancelled)?;
        // Pacemaker's controller, which sends no policy, would not record the mark.
        monitor.mark(self.policy.is_some() && supervisor.is_failing(&resource.recurring));
        monitor.set_doubt(supervisor.doubt(number).map(str::to_owned));
        Some(monitor)
    }

    /// Reports the successful monitors of a resource again whose marks have changed.
    fn repeat_outdated_marks(&mut self, id: &str) {
        for number in self.resources.get(id).map(|resource| resource.recurring.clone()).unwrap_or_default() {
            let repeated = self.mark(id, number).and_then(|op| Some((op.audience(), op.repeat_with_mark()?)));
            if let Some((audience, result)) = repeated {
                self.notify_result(audience, result);
            }
        }
    }

    /// Ends the monitors, whose failure would be counted too, and be handled by their own `on-fail`. A transition waits for the
    /// first result of each, so one that has had none repeats what the start has found.
    fn withdraw_monitors(&mut self, id: &str, finished: OpNumber, now: Now) {
        for number in self.resources.get(id).map(|resource| resource.recurring.clone()).unwrap_or_default() {
            if self.ops.get(&number).is_some_and(|op| !op.cancelled && !op.has_reported()) {
                self.report_result(number, &Ended::new(OcfCode::OK, ExecStatus::Done, None), false, now);
            }
            if number != finished {
                self.cancel_op(number, now);
            }
        }
        self.finish(finished, Ended::cancelled(None), now);
    }

    /// Every DC drops a second result with the key of a confirmed action. Without a key, it is an event from outside the
    /// transition, as from `crm_resource --fail`. The new call ID sorts it after the monitors.
    fn report_again(&mut self, mut start: Op, failure: &Ended, now: Now) {
        let exec = Exec { user_data: None, ..start.exec.clone() };
        start.take_over(exec, self.next_call());
        if let Some(result) = start.ended(failure, false, now) {
            self.notify_result(start.audience(), result);
        }
    }

    pub(super) fn set_policy(&mut self, client: ClientId, new: &WatchPolicy, now: Now) {
        let old = self.policy.replace((client, new.clone())).map(|(_, old)| old);
        // The administrator has taken the resource over, and may stop it.
        for id in self.supervisors.on_probation(None) {
            if old.as_ref().is_some_and(|old| allows_watching(old, &id)) && !allows_watching(new, &id) {
                self.supervise(&id, Signal::TakenOver, now);
            }
        }
        // The guard outlasts its controller, and the cluster's services.
        if old.is_none_or(|old| old.guarded != new.guarded) {
            let id = self.next_effect();
            self.outputs.push_back(Output::Effect { id, effect: Effect::Guard(new.guarded.clone()) });
        }
        if !self.second_copies.is_empty() {
            self.report_second_copies();
        }
        self.configure_supervisors(now);
    }

    pub(super) fn drop_policy_of(&mut self, client: ClientId, now: Now) {
        if self.policy.take_if(|(sender, _)| *sender == client).is_some() {
            self.configure_supervisors(now);
        }
    }

    fn configure_supervisors(&mut self, now: Now) {
        for id in Vec::from_iter(self.resources.keys().cloned()) {
            self.supervise(&id, Signal::Configured, now);
        }
    }

    pub(super) fn report_second_copies(&mut self) {
        if let Some((client, _)) = self.policy {
            self.notify_client(client, Notify::SecondCopies(self.second_copies.clone()).to_xml());
        }
    }
}
