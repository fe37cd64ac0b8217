// SPDX-License-Identifier: GPL-2.0-or-later
//! The calls of agents that make up one execution of an operation (rule T16).
//!
//! Usually that is the one call that was requested. After an edit, the resource still runs with its old definition, and only that
//! can find or stop it.

use super::Run;
use super::instances::{Definition, Evidence, Instances};
use super::operation::Ended;
use messages::execd::{Agent, Exec, Parameters};
use model::status::{AS_STARTED_META, PARAMETERS_LOST_META, PARAMETERS_LOST_REASON, may_run_after};
use model::{ExecStatus, Flaw, Interval, OcfCode, flaw};
use std::collections::VecDeque;

/// The timeout of the probe after a stop that has hung, perhaps for a typing mistake. A second full timeout would outlast the DC's wait.
const SHORT_PROBE_MS: u64 = 10_000;

/// The purpose of a call, which decides what follows from its result.
#[derive(Clone, Debug)]
enum Purpose {
    /// An action that does not change what the resource runs with.
    Other,
    /// A demotion or notification with an old definition. If it fails, the requested one may have the password that works now.
    OtherOld,
    /// Probes an old definition whose demotion has failed, once the requested demotion has succeeded.
    VerifyDemotion {
        failure: Box<Ended>,
    },
    Start,
    /// Stops what is left of another definition, before a start.
    Clear,
    Reload,
    /// A probe with an old definition.
    ProbeOld,
    /// A probe with the requested definition, after the others.
    Probe,
    /// A run of a recurring monitor. The first that finds the resource is the last.
    Monitor,
    Stop,
    /// Probes a definition whose stop has failed, once the requested stop has succeeded.
    Verify {
        failure: Box<Ended>,
        evidence: Evidence,
    },
}

#[derive(Clone, Debug)]
struct Step {
    purpose: Purpose,
    definition: Definition,
}

/// The next step of an execution.
#[derive(Debug)]
pub(super) enum Next {
    Run(Run),
    /// The requested operation, which is for the fencer, and the name of the fence agent.
    Delegate {
        exec: Exec,
        agent: String,
    },
    Report(Ended),
}

/// An execution in progress.
#[derive(Debug)]
pub(super) struct Course {
    exec: Exec,
    requested: Definition,
    /// The first is the call that runs.
    steps: VecDeque<Step>,
    /// The result to report, unless a later call has a better one.
    result: Option<Ended>,
    /// The old definitions whose probe has failed.
    unanswered: Vec<Definition>,
    /// The checks that can excuse the stops that have failed.
    verifications: Vec<Step>,
    has_tried_requested: bool,
}

impl Course {
    pub fn new(exec: Exec, agent: Agent, instances: &Instances) -> Course {
        let requested = Definition::of(agent, &exec.parameters);
        let steps = plan(&exec, &requested, instances);
        let (unanswered, verifications) = Default::default();
        Course { exec, requested, steps, result: None, unanswered, verifications, has_tried_requested: false }
    }

    /// Whether the next call has another agent or other parameters than the request.
    pub fn deviates(&self) -> bool {
        self.steps.front().is_some_and(|step| step.definition != self.requested)
    }

    /// Returns what to do next. A start is on record before its agent runs.
    pub fn next(&mut self, instances: &mut Instances) -> Next {
        let Some(step) = self.steps.front() else {
            let reason = Some(PARAMETERS_LOST_REASON.to_owned());
            let unplanned = || Ended::new(OcfCode::UNKNOWN_ERROR, ExecStatus::Done, reason);
            return Next::Report(self.result.take().unwrap_or_else(unplanned));
        };
        if step.definition.is_device() {
            return match self.result.take() {
                Some(of_old_instance) => Next::Report(of_old_instance),
                None => Next::Delegate { exec: self.exec.clone(), agent: step.definition.agent.kind.clone() },
            };
        }
        let mut parameters = self.parameters_for(&step.definition);
        parameters
            .retain(|name, _| ![AS_STARTED_META, PARAMETERS_LOST_META].iter().any(|it| is_meta(name, it)));
        let action = match step.purpose {
            Purpose::Clear => "stop",
            Purpose::Verify { .. } | Purpose::VerifyDemotion { .. } => "monitor",
            _ => &self.exec.action,
        };
        if action != self.exec.action {
            parameters.insert("CRM_meta_name".to_owned(), action.to_owned());
            parameters.insert("CRM_meta_interval".to_owned(), "0".to_owned());
        }
        if matches!(step.purpose, Purpose::Start) {
            instances.suspect(&step.definition, Evidence::None);
        }
        let timeout_ms = match &step.purpose {
            Purpose::Verify { failure, evidence: Evidence::None }
                if failure.status == ExecStatus::Timeout =>
            {
                self.exec.timeout_ms.min(SHORT_PROBE_MS)
            }
            _ => self.exec.timeout_ms,
        };
        Next::Run(Run {
            agent: step.definition.agent.clone(),
            resource: self.exec.resource.clone(),
            action: action.to_owned(),
            parameters,
            timeout_ms,
        })
    }

    /// Returns the request's parameters, with those of the resource replaced.
    fn parameters_for(&self, definition: &Definition) -> Parameters {
        let mut parameters = self.exec.parameters.clone();
        if *definition != self.requested {
            parameters.retain(|name, _| !model::is_digested(name));
            parameters.extend(definition.parameters.clone());
        }
        parameters
    }

    /// Handles the result of the call that has run.
    pub fn advance(&mut self, ended: Ended, instances: &mut Instances) {
        let Some(Step { purpose, definition }) = self.steps.pop_front() else { return };
        if ended.status == ExecStatus::Cancelled {
            return self.end_with(ended);
        }
        let ended = self.attribute(ended, &purpose, &definition);
        match purpose {
            Purpose::Start if ended.is_ok() => instances.confirm(&definition),
            Purpose::Reload if ended.is_ok() => instances.reload(&definition),
            Purpose::OtherOld if !ended.is_ok() && ended.status == ExecStatus::Done => {
                return self.try_requested(definition, ended);
            }
            Purpose::Other if ended.is_ok() => return self.result = Some(ended),
            Purpose::VerifyDemotion { failure } if is_promoted(&ended) => return self.end_with(*failure),
            Purpose::VerifyDemotion { .. } => return,
            Purpose::Other | Purpose::OtherOld | Purpose::Start | Purpose::Reload => {}
            Purpose::Clear => return self.cleared(&definition, ended, instances),
            Purpose::ProbeOld => return self.probed_old(definition, ended, instances),
            Purpose::Probe => return self.probed(ended, instances),
            Purpose::Monitor => return self.monitored(&definition, ended, instances),
            Purpose::Stop => return self.stopped(definition, ended, instances),
            Purpose::Verify { failure, evidence } if may_be_left(&ended, evidence) => {
                return self.end_with(*failure);
            }
            Purpose::Verify { .. } => return instances.remove(&definition),
        }
        self.end_with(ended);
    }

    fn end_with(&mut self, ended: Ended) {
        self.steps.clear();
        self.result = Some(ended);
    }

    /// Has a result name what it is of, so that the history shows the scheduler what has yet to be restarted.
    fn attribute(&self, mut ended: Ended, purpose: &Purpose, definition: &Definition) -> Ended {
        if *definition == self.requested {
            return ended;
        }
        // With other digests, the scheduler would reschedule a monitor for ever, and clear a failure as outdated.
        let keeps_digests = match purpose {
            Purpose::Monitor | Purpose::Clear => true,
            Purpose::ProbeOld => !ended.is_active(),
            _ => false,
        };
        let mut parameters =
            if keeps_digests { self.exec.parameters.clone() } else { self.parameters_for(definition) };
        if definition.agent != self.requested.agent {
            definition.agent.name_in(&mut parameters);
        }
        ended.parameters = Some(parameters);
        ended
    }

    fn try_requested(&mut self, old: Definition, failure: Ended) {
        self.steps.push_back(Step { purpose: Purpose::Other, definition: self.requested.clone() });
        if self.exec.action == "demote" {
            // The edit may name another instance.
            let purpose = Purpose::VerifyDemotion { failure: Box::new(failure) };
            self.steps.push_back(Step { purpose, definition: old });
        }
    }

    fn cleared(&mut self, old: &Definition, ended: Ended, instances: &mut Instances) {
        if ended.is_ok() {
            instances.remove(old);
        } else if instances.is_proven(old) {
            instances.doubt(old);
            let reason = Some("Could not stop the instance that runs with an earlier definition".to_owned());
            self.end_with(Ended { rc: OcfCode::UNKNOWN_ERROR, reason, ..ended });
        }
    }

    /// The scheduler takes invalid parameters, such as a data folder that has gone, for a stopped resource too, but would ban the new ones.
    fn probed_old(&mut self, old: Definition, ended: Ended, instances: &mut Instances) {
        if ended.is_active() {
            self.result = Some(ended);
        } else if finds_nothing(&ended) || ended.rc == OcfCode::INVALID_PARAM {
            instances.remove(&old);
        } else {
            if instances.is_proven(&old) {
                self.result.get_or_insert(ended);
            }
            self.unanswered.push(old);
        }
    }

    /// An old definition whose probe fails is given up if the new one finds the service. If it never worked, it is also given up if
    /// the new one finds nothing: the edit is then a correction.
    fn probed(&mut self, ended: Ended, instances: &mut Instances) {
        if ended.is_active() {
            self.unanswered.iter().for_each(|old| instances.remove(old));
            instances.confirm(&self.requested);
            self.result = Some(ended);
        } else if finds_nothing(&ended) {
            self.unanswered.retain(|old| !instances.is_proven(old));
            self.unanswered.iter().for_each(|old| instances.remove(old));
            instances.remove(&self.requested);
            self.result.get_or_insert(ended);
        } else if !self.result.as_ref().is_some_and(Ended::is_active) {
            instances.suspect(&self.requested, Evidence::None);
            self.result = Some(ended);
        }
    }

    /// A failed monitor removes no instance, because the stop that follows cleans up after it.
    fn monitored(&mut self, definition: &Definition, ended: Ended, instances: &mut Instances) {
        if !ended.is_active() {
            self.result.get_or_insert(ended);
            return;
        }
        if *definition == self.requested {
            instances.suspect(definition, Evidence::Seen);
        }
        self.end_with(ended);
    }

    /// A failed stop is final if it is the requested one. Otherwise that is tried too, since the failure may be due to a mistake that
    /// the request does not have.
    fn stopped(&mut self, definition: Definition, ended: Ended, instances: &mut Instances) {
        let is_requested = definition.is_like(&self.requested);
        self.has_tried_requested |= is_requested;
        if ended.is_ok() {
            instances.remove(&definition);
            self.result = Some(ended);
        } else {
            let evidence = instances.evidence(&definition);
            instances.doubt(&definition);
            // The stop of a deleted resource has no parameters, and the agent would stop something else.
            let is_deleted = evidence == Evidence::Proven && self.requested.parameters.is_empty();
            if is_requested || is_deleted || self.requested.is_device() || has_lost_parameters(&self.exec) {
                return self.end_with(ended);
            }
            let purpose = Purpose::Verify { failure: Box::new(ended), evidence };
            self.verifications.push(Step { purpose, definition });
        }
        if !self.steps.is_empty() || self.verifications.is_empty() {
            return;
        }
        if self.has_tried_requested {
            self.steps.extend(self.verifications.drain(..));
        } else {
            self.steps.push_back(Step { purpose: Purpose::Stop, definition: self.requested.clone() });
        }
    }
}

/// Returns the calls for an operation; none if it cannot be executed.
fn plan(exec: &Exec, requested: &Definition, instances: &Instances) -> VecDeque<Step> {
    let step = |purpose: &Purpose, definition: &Definition| Step {
        purpose: purpose.clone(),
        definition: definition.clone(),
    };
    let after_others = |first: Purpose, last: Purpose| {
        let others = instances.definitions().filter(|old| !old.is_like(requested));
        others.map(|old| step(&first, old)).chain([step(&last, requested)]).collect()
    };
    let only = |purpose: Purpose| VecDeque::from([step(&purpose, requested)]);
    match exec.action.as_str() {
        "start" | "migrate_from" if instances.contains(requested) => only(Purpose::Start),
        "start" => after_others(Purpose::Clear, Purpose::Start),
        // The service has arrived already, and an old definition might find it.
        "migrate_from" => only(Purpose::Start),
        "reload" | "reload-agent" => only(Purpose::Reload),
        "monitor" if exec.interval.is_zero() && flaw::has(Flaw::ProbeFollowsEdit) => only(Purpose::Probe),
        "monitor" if exec.interval.is_zero() => after_others(Purpose::ProbeOld, Purpose::Probe),
        "stop" if flaw::has(Flaw::StopFollowsEdit) => only(Purpose::Stop),
        "stop" if instances.is_empty() && !has_lost_parameters(exec) => only(Purpose::Stop),
        "stop" => instances.definitions().map(|known| step(&Purpose::Stop, known)).collect(),
        action => match as_started(exec, requested, instances) {
            Some(old) if action == "monitor" => {
                [&old, requested].map(|definition| step(&Purpose::Monitor, definition)).into()
            }
            Some(old) if matches!(action, "demote" | "notify") && old.agent == requested.agent => {
                VecDeque::from([step(&Purpose::OtherOld, &old)])
            }
            Some(old) => VecDeque::from([step(&Purpose::Other, &old)]),
            None => only(Purpose::Other),
        },
    }
}

/// Returns the definition for an operation that the scheduler has meant for the running instance, if that is not the requested one.
/// The operation keeps its own parameters, which the request does not tell from the resource's.
fn as_started(exec: &Exec, requested: &Definition, instances: &Instances) -> Option<Definition> {
    let own_names = exec.parameters.get(&format!("CRM_meta_{AS_STARTED_META}"))?;
    let own = requested.parameters.iter().filter(|(name, _)| own_names.split(' ').any(|own| own == *name));
    let with_own = |known: &Definition| {
        let mut definition = known.clone();
        definition.parameters.extend(own.clone().map(|(name, value)| (name.clone(), value.clone())));
        definition
    };
    let mut candidates: Vec<Definition> = instances.definitions().map(with_own).collect();
    if candidates.iter().any(|known| known.is_like(requested)) { None } else { candidates.pop() }
}

fn is_meta(parameter: &str, name: &str) -> bool {
    parameter.strip_prefix("CRM_meta_") == Some(name)
}

pub(super) fn has_lost_parameters(exec: &Exec) -> bool {
    exec.parameters.keys().any(|name| is_meta(name, PARAMETERS_LOST_META))
}

fn is_promoted(probe: &Ended) -> bool {
    matches!(probe.rc, OcfCode::RUNNING_PROMOTED | OcfCode::DEGRADED_PROMOTED | OcfCode::FAILED_PROMOTED)
}

/// Whether the scheduler takes this result of a probe for a stopped resource.
fn finds_nothing(ended: &Ended) -> bool {
    !may_run_after("monitor", Interval::ZERO, ended.rc)
}

/// Whether a probe after a failed stop leaves that failure standing. A definition that is not proven is excused by any error of its
/// agent, and one that has never worked by a timeout too. Otherwise a misspelt parameter would get each node fenced that tries it.
fn may_be_left(probe: &Ended, evidence: Evidence) -> bool {
    let is_found = probe.is_active() || probe.rc == OcfCode::FAILED_PROMOTED;
    match evidence {
        Evidence::Proven => (probe.status, probe.rc) != (ExecStatus::Done, OcfCode::NOT_RUNNING),
        Evidence::Seen => is_found || probe.status == ExecStatus::Timeout,
        Evidence::None => is_found,
    }
}
