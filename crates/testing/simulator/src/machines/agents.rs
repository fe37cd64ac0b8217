// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulated resource agents: their effects and durations.

use super::results::{self, Did};
use super::{Due, Machines, What};
use crate::AnyEvent;
use crate::topology::{Feature, RENAMED};
use agents::Verdict;
use execd::core::{Effect, Event, Orphan, Run};
use model::known_agents::ARRIVAL_META;
use model::unit::{SETTLE_PARAMETER, SETTLING_TIME};
use model::{ExecStatus, Instant, Now, OcfCode, Role};
use std::time::Duration;

/// The default duration of an agent action.
pub(super) const AGENT: Duration = Duration::from_millis(20);

/// The seconds per cycle during which an intermittent monitor fails.
const BAD_MOOD: u64 = 15;
const MOOD: u64 = 40;

fn is_lookout(run: &Run) -> bool {
    run.parameters.contains_key(&format!("CRM_meta_{}", scheduler::LOOKOUT_META))
}

impl Machines {
    pub(super) fn resource_agent(
        &mut self,
        now: Now,
        node: &str,
        effect: Effect,
    ) -> Vec<(Duration, AnyEvent)> {
        match effect {
            Effect::Run(mut run) => {
                self.signals.extend(self.second_copies.act(node, &mut run));
                let (resource, action) = (run.resource.clone(), run.action.clone());
                let outcome = self.run_agent(now, node, &run);
                let takes = outcome.last().map_or(Duration::ZERO, |(after, _)| *after);
                let rc = match outcome.first().and_then(|(_, event)| event.downcast_ref()) {
                    Some(Event::Exited { rc, .. }) => *rc,
                    _ => OcfCode::UNKNOWN_ERROR,
                };
                self.trace_agent(node, &run, takes, rc);
                self.follow_up(now.instant + takes, node, &run);
                self.last_pid += 1;
                let orphan = Orphan { pid: self.last_pid, action, resource };
                self.agents.retain(|_, (end, ..)| *end > now.instant);
                // The action of a unit is no process that a new executor could find.
                if !self.queued.contains_key(&run.resource) {
                    self.agents.insert(self.last_pid, (now.instant + takes, node.to_owned(), orphan));
                }
                outcome
            }
            // Simulated agents cannot be killed before their time: they end by themselves, and are waited for.
            Effect::Kill { .. } => Vec::new(),
            Effect::AwaitOrphan { pid } => {
                let left = self.agents.get(&pid).map_or(Duration::ZERO, |(end, ..)| end.since(now.instant));
                vec![(left, exited(said(OcfCode::OK, ExecStatus::Cancelled)))]
            }
            Effect::Keep { resource, instances } => {
                self.kept_instances.entry(node.to_owned()).or_default().insert(resource, instances);
                Vec::new()
            }
            Effect::Guard(units) => {
                self.second_copies.configure(node, units);
                Vec::new()
            }
            // The world keeps the watches.
            Effect::Watch(_) | Effect::Unwatch { .. } => Vec::new(),
            Effect::Check(_) => vec![(AGENT, Box::new(Event::Checked(messages::inspection::Answer::Passed)))],
            Effect::Alert(_) => vec![(AGENT, exited(said(OcfCode::OK, ExecStatus::Done)))],
        }
    }

    /// Returns the agents that the previous executor left running.
    pub(super) fn orphans(&self, now: Instant, node: &str) -> Vec<Orphan> {
        let left = self.agents.values().filter(|(end, here, _)| *end > now && here == node);
        left.map(|(.., orphan)| orphan.clone()).collect()
    }

    fn run_agent(&mut self, now: Now, node: &str, run: &Run) -> Vec<(Duration, AnyEvent)> {
        if let Some(rc) = self.result_beside(now.instant, node, run) {
            return vec![(AGENT, exited(results::verdict(&self.finder, run, Did::This(rc))))];
        }
        if let Some((takes, did)) = self.await_job(now.instant, node, run) {
            return vec![(takes, exited(results::verdict(&self.finder, run, did)))];
        }
        let is_checked = run.parameters.contains_key(&format!("CRM_meta_{ARRIVAL_META}"));
        if is_checked && self.missing_files.contains(&(run.resource.clone(), node.to_owned())) {
            return vec![(AGENT, exited(said(OcfCode::NOT_INSTALLED, ExecStatus::Done)))];
        }
        let job = (run.resource.clone(), run.action.clone());
        let takes = self
            .slow
            .get(&job)
            .copied()
            .or(self.usual_duration(&run.resource).filter(|_| super::changes_role(&run.action)))
            .filter(|_| run.action != "stop" || !self.has_yet_to_arrive(node, &run.resource))
            .unwrap_or(AGENT);
        let takes = if run.parameters.contains_key(SETTLE_PARAMETER) { takes + SETTLING_TIME } else { takes };
        let limit = Duration::from_millis(run.timeout_ms);
        if !limit.is_zero() && takes > limit {
            if run.action == "migrate_to" {
                // The hypervisor goes on without the agent.
                self.migrate(now.instant + takes, node, run);
            }
            return self.killed_agent(now, node, run, limit);
        }
        if let Some(&late) = self.unkillable.get(&run.resource).filter(|_| run.action == "start") {
            return self.stuck_agent(now, node, run, limit, late);
        }
        if !recurs(run) {
            // The result of a probe must stay valid.
            self.leave_to_agent(node, &run.resource);
        } else if self.moody.contains(&run.resource) && now.instant.elapsed().as_secs() % MOOD < BAD_MOOD {
            // systemd reports unit states correctly, but may fail to reply.
            let (takes, did) = match results::is_unit(run) {
                true => (limit, Did::Late),
                false => (takes, Did::This(OcfCode::UNKNOWN_ERROR)),
            };
            return vec![(takes, exited(results::verdict(&self.finder, run, did)))];
        }
        let did = Did::This(match run.action.as_str() {
            "migrate_to" => self.migrate(now.instant + takes / 2, node, run),
            // The probes of a parked node leave no history, so they are not yet its return to service (rule P2).
            "monitor" if is_lookout(run) && self.is_simply_absent(node, &run.resource) => {
                OcfCode::NOT_RUNNING
            }
            action => self.agent(now.instant, node, &run.resource, action, takes),
        });
        vec![(takes, exited(results::verdict(&self.finder, run, did)))]
    }

    /// Services take one to four quarters of the time, so that their actions overlap.
    fn usual_duration(&self, resource: &str) -> Option<Duration> {
        let quarters =
            if self.topology.has(Feature::Services) { 1 + crate::workload::sum(resource) % 4 } else { 4 };
        Some(self.agents_take? * quarters / 4)
    }

    /// Begins a live migration. As with libvirt, the service is on the target before `migrate_to` returns.
    fn migrate(&mut self, hand_over_at: Instant, node: &str, run: &Run) -> OcfCode {
        let target =
            run.parameters.get("CRM_meta_migrate_target").map_or("", |name| name.trim_end_matches(RENAMED));
        let (node, resource, target) = (node.to_owned(), run.resource.clone(), target.to_owned());
        if self.role_on(&resource, &node).is_none() || !self.has_power(&target) {
            return OcfCode::UNKNOWN_ERROR;
        }
        self.later(hand_over_at, Due::HandOver { node, resource, target });
        OcfCode::OK
    }

    fn has_yet_to_arrive(&self, node: &str, guest: &str) -> bool {
        self.due.values().any(|due| matches!(due, Due::HandOver { resource, target, .. } if resource == guest && target == node))
    }

    pub(super) fn hand_over(&mut self, at: Instant, node: String, resource: String, target: String) {
        self.leave_to_agent(&node, &resource);
        if self.role_on(&resource, &node).is_some() {
            self.stopped(at, &node, resource.clone());
            self.fact(at, &target, What::Starting(resource.clone()));
            self.started(at, &target, &resource);
            self.trace(at, checker::Event::HandedOver { node, resource, target });
        }
    }

    fn is_simply_absent(&self, node: &str, resource: &str) -> bool {
        self.role_on(resource, node).is_none()
            && !self.probe_fails.contains(&(resource.to_owned(), node.to_owned()))
    }

    /// Simulates a timeout. The resource may be active after a timed-out start, and is active after a timed-out stop.
    fn killed_agent(
        &mut self,
        now: Now,
        node: &str,
        run: &Run,
        limit: Duration,
    ) -> Vec<(Duration, AnyEvent)> {
        if matches!(run.action.as_str(), "start" | "promote") {
            self.agent(now.instant, node, &run.resource, &run.action, limit);
        }
        vec![(limit, exited(results::verdict(&self.finder, run, Did::Late)))]
    }

    /// Simulates an agent in uninterruptible I/O: it survives the kill and completes after its timeout.
    fn stuck_agent(
        &mut self,
        now: Now,
        node: &str,
        run: &Run,
        limit: Duration,
        late: Duration,
    ) -> Vec<(Duration, AnyEvent)> {
        self.fact(now.instant, node, What::Starting(run.resource.clone()));
        let end = limit + late;
        self.later(now.instant + end, Due::Start { node: node.to_owned(), resource: run.resource.clone() });
        let stuck = Event::Stuck { pid: Some(1000), status: ExecStatus::Timeout, reason: None };
        vec![(limit, Box::new(stuck)), (end, exited(said(OcfCode::OK, ExecStatus::Done)))]
    }

    /// Begins an agent action and returns its exit code. Starts count from their beginning and stops from their end,
    /// since the service may be active throughout.
    fn agent(&mut self, at: Instant, node: &str, resource: &str, action: &str, takes: Duration) -> OcfCode {
        let here = self.role_on(resource, node);
        let job = (resource.to_owned(), node.to_owned());
        let name = || resource.to_owned();
        if let Some(rc) = self.result_in_blip(node, resource, action) {
            return rc;
        }
        match (action, here) {
            ("start" | "migrate_from", _) if self.start_fails.contains(&job) => OcfCode::UNKNOWN_ERROR,
            ("stop", Some(_)) if self.stop_fails.contains(&job) => OcfCode::UNKNOWN_ERROR,
            ("monitor" | "stop", _) if self.probe_fails.contains(&job) => OcfCode::UNKNOWN_ERROR,
            ("stop", Some(_)) if self.not_stopped.contains(resource) => OcfCode::OK,
            ("start", _) => {
                self.fact(at, node, What::Starting(name()));
                if !self.not_started.contains(resource) {
                    self.started(at, node, resource);
                }
                OcfCode::OK
            }
            ("promote", Some(_)) => {
                self.become_role(resource, node, Role::Promoted);
                self.fact(at, node, What::Promoted(name()));
                OcfCode::OK
            }
            ("promote" | "demote" | "migrate_from", None) => OcfCode::NOT_RUNNING,
            ("demote", Some(_)) => {
                self.later(at + takes, Due::Demote { node: node.to_owned(), resource: name() });
                OcfCode::OK
            }
            ("stop", _) => {
                self.later(at + takes, Due::Stop { node: node.to_owned(), resource: name() });
                OcfCode::OK
            }
            ("monitor", Some(Role::Promoted)) => OcfCode::RUNNING_PROMOTED,
            ("monitor" | "migrate_from", Some(_)) => OcfCode::OK,
            ("monitor", None) => {
                self.fact(at, node, What::Absent(name()));
                OcfCode::NOT_RUNNING
            }
            ("meta-data" | "validate-all" | "reload-agent" | "notify", _) => OcfCode::OK,
            _ => OcfCode::UNIMPLEMENT_FEATURE,
        }
    }

    pub(super) fn started(&mut self, at: Instant, node: &str, resource: &str) {
        if !self.running.get(resource).is_some_and(|nodes| nodes.contains_key(node)) {
            self.become_role(resource, node, Role::Started);
            self.fact(at, node, What::Started(resource.to_owned()));
            self.container_started(node, resource);
        }
    }

    fn become_role(&mut self, resource: &str, node: &str, role: Role) {
        self.running.entry(resource.to_owned()).or_default().insert(node.to_owned(), role);
    }

    pub(super) fn stopped(&mut self, at: Instant, node: &str, resource: String) {
        self.definitions.remove(&(node.to_owned(), resource.clone()));
        let ran = self.running.get_mut(&resource).is_some_and(|nodes| nodes.remove(node).is_some());
        self.container_ended(node, &resource);
        self.fact(at, node, if ran { What::Stopped(resource) } else { What::Absent(resource) });
    }

    pub(super) fn demoted(&mut self, at: Instant, node: &str, resource: String) {
        let here = self.running.get_mut(&resource).and_then(|nodes| nodes.get_mut(node));
        if let Some(role) = here.filter(|role| **role == Role::Promoted) {
            *role = Role::Started;
            self.fact(at, node, What::Demoted(resource));
        }
    }
}

pub(super) fn recurs(run: &Run) -> bool {
    run.parameters.get("CRM_meta_interval").is_some_and(|interval| interval != "0")
}

fn said(rc: OcfCode, status: ExecStatus) -> Verdict {
    Verdict { rc, status, reason: None }
}

fn exited(Verdict { rc, status, reason }: Verdict) -> AnyEvent {
    let (stdout, stderr, lists) = Default::default();
    Box::new(Event::Exited { pid: Some(1000), rc, status, reason, stdout, stderr, lists })
}
