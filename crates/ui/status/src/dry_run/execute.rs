// SPDX-License-Identifier: GPL-2.0-or-later
//! Walks a transition graph and records each action's simulated result, including injected failures, in the CIB.

use super::bookkeeping;
use super::histories::Histories;
use super::reporter::Reporter;
use super::status_edit::{self, AgentRef, Membership, OperationResult};
use diagnostics::Failure;
use graph::walk::{Ending, Limits, Next, Outcome, Output, Walk};
use graph::{Action, ActionKind, TransitionGraph};
use model::{FeatureSet, Instant, Interval, OcfCode, Score, WallTime};
use output::Entry;
use scheduler::Cluster;
use std::collections::HashSet;
use xml::Element;

/// The origin written into the state of a node that was fenced.
const FENCING_ORIGIN: &str = "simulate_fencing_action";

/// The feature set and timestamp recorded with simulated operations.
#[derive(Clone, Copy, Debug)]
pub struct Recording {
    pub feature_set: FeatureSet,
    pub at: WallTime,
    pub model: Model,
}

/// Whose record of a transition is imitated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Model {
    /// Pacemaker's `crm_simulate`, which neither deletes a history, nor clears a failure, nor removes a cancelled operation.
    CrmSimulate,
    Controller,
}

/// Executes the graph. Returns the resulting CIB, and whether the transition was valid.
pub fn execute(
    reporter: &mut Reporter<'_, '_>,
    cluster: &Cluster,
    graph: TransitionGraph,
    cib: Element,
    failures: &[String],
    recording: Recording,
) -> Result<(Element, bool), Failure> {
    let ids = cluster.resources.iter().flat_map(|r| std::iter::once(&r.id).chain(&r.history_id));
    let known = ids.map(|id| &**id).collect();
    let histories = Histories::default();
    let mut execution = Execution { reporter, known, histories, cib, failures, recording };
    let mut walk = Walk::new(graph, Limits::default());
    // Actions complete immediately, so the clock never advances.
    let now = Instant::default();
    let mut ending = Ending::Complete;
    while let Some(output) = walk.poll(now) {
        match output {
            Output::Passed(id) | Output::Run(id) => {
                let Some(action) = walk.action(id).cloned() else { continue };
                let outcome = execution.action(&mut walk, &action)?;
                walk.confirm(id, outcome);
            }
            Output::Lost(_) => {}
            Output::Finished(how) => ending = how,
        }
    }
    let sound = ending != Ending::Terminated;
    if !sound {
        execution.reporter.error("Transition failed: terminated");
        execution.reporter.error("An invalid transition was produced");
    }
    Ok((execution.cib, sound))
}

struct Execution<'a, 'o, 'w> {
    reporter: &'a mut Reporter<'o, 'w>,
    /// All resource IDs and history IDs.
    known: HashSet<&'a str>,
    histories: Histories,
    cib: Element,
    failures: &'a [String],
    recording: Recording,
}

impl Execution<'_, '_, '_> {
    fn action(&mut self, walk: &mut Walk, action: &Action) -> Result<Outcome, Failure> {
        let identity = &action.identity;
        let node = identity.node.as_ref().map(|node| &*node.name);
        let shown = node.unwrap_or_default();
        if self.recording.model == Model::Controller
            && identity.kind != ActionKind::Pseudo
            && let Ok(state) = status_edit::node_state(&mut self.cib, shown, None)
            && bookkeeping::apply(state, action, &mut self.histories)
        {
            return Ok(Outcome::Done);
        }
        match identity.kind {
            ActionKind::Pseudo => {
                let on = node.map(|node| format!(" on {node}")).unwrap_or_default();
                let key = &identity.operation_key;
                self.reporter.detail(format_args!("Pseudo action:   {key}{on}"), || {
                    Entry::new("pseudo_action").attr("task", key).attr_opt("node", node)
                });
            }
            ActionKind::Cluster if identity.operation == "stonith" => {
                let how = action.meta("stonith_action").unwrap_or_default();
                self.reporter.detail(format_args!("Fencing {shown} ({how})"), || {
                    Entry::new("fencing_action").attr("target", shown).attr("op", how)
                });
                if !how.eq_ignore_ascii_case("on") {
                    status_edit::set_membership(&mut self.cib, shown, Membership::Down, FENCING_ORIGIN)?;
                }
            }
            ActionKind::Cluster => {
                let task = &identity.operation;
                let whose = action.resource.as_ref().map(|resource| &*resource.id);
                let of = whose.map(|id| format!(" for {id}")).unwrap_or_default();
                self.reporter.detail(format_args!("Cluster action:  {task}{of} on {shown}"), || {
                    Entry::new("cluster_action").attr("task", task).attr("node", shown).attr_opt("id", whose)
                });
            }
            ActionKind::Resource => return self.operation(walk, action, shown),
        }
        Ok(Outcome::Done)
    }

    fn report_operation(&mut self, resource: &str, task: &str, interval_ms: u64, node: &str) {
        let every = if interval_ms > 0 { format!("={interval_ms}") } else { String::new() };
        self.reporter.detail(format_args!("Resource action: {resource:<15} {task}{every} on {node}"), || {
            let interval = Some(interval_ms).filter(|&ms| ms > 0).map(|ms| ms.to_string());
            Entry::new("rsc_action")
                .attr("resource", resource)
                .attr("op", task)
                .attr("node", node)
                .attr_opt("interval", interval)
        });
    }

    /// Returns the name to display: the instance ID, if no resource has the base name.
    fn shown_name<'r>(&self, resource: &'r graph::GraphResource) -> &'r str {
        let known = |id: &str| self.known.contains(id);
        match resource.long_id.as_deref() {
            Some(long) if !known(&resource.id) && known(long) => long,
            _ => &resource.id,
        }
    }

    fn operation(&mut self, walk: &mut Walk, action: &Action, node: &str) -> Result<Outcome, Failure> {
        let identity = &action.identity;
        let task = &*identity.operation;
        if task == "probe_complete" {
            return Ok(Outcome::Done);
        }
        let Some(resource) = &action.resource else {
            walk.refuse(identity.id);
            return Ok(Outcome::Failed);
        };
        let name = self.shown_name(resource);
        if matches!(task, "delete" | "meta-data") {
            self.report_operation(name, task, 0, node);
            return Ok(Outcome::Done);
        }
        let agent = AgentRef {
            class: resource.class.clone(),
            provider: resource.provider.clone(),
            name: resource.agent.clone(),
        };
        let node_id = identity.node.as_ref().map(|node| &*node.id);
        // A remote node's ID is its name.
        let node_id = if identity.router_node.is_some() { Some(node) } else { node_id };
        let state = status_edit::node_state(&mut self.cib, node, node_id)?;
        let names = (name, &*resource.id);
        if let Err(error) = status_edit::check_history(state, names, &agent, &mut self.histories) {
            self.reporter.error(error);
            walk.refuse(identity.id);
            return Ok(Outcome::Failed);
        }
        let interval_ms = action.meta("interval").and_then(|text| text.parse().ok()).unwrap_or(0);
        self.report_operation(name, task, interval_ms, node);
        let target = action.meta("op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0);
        let mut result = OperationResult {
            resource: &resource.id,
            task,
            interval: Interval::from_ms(interval_ms),
            rc: OcfCode::new(target),
            target_rc: OcfCode::new(target),
            exit_reason: "User-injected result",
            node,
            attributes: &action.attributes,
            feature_set: self.recording.feature_set,
            at: self.recording.at,
        };
        let mut outcome = Outcome::Done;
        if let Some((rc, whose)) = self.wanted_failure(name, &resource.id, &result) {
            result.rc = rc;
            self.pretend(walk, identity.id, &result, whose)?;
            outcome = Outcome::Failed;
        }
        let state = status_edit::node_state(&mut self.cib, node, node_id)?;
        if let Err(error) = status_edit::record_result(state, names, &agent, &result, &mut self.histories) {
            self.reporter.error(error);
        }
        // The failure and the result are one change.
        status_edit::count_change(&mut self.cib);
        Ok(outcome)
    }

    /// Returns the matching injected failure and the resource name that it used.
    fn wanted_failure<'n>(
        &mut self,
        name: &'n str,
        config_name: &'n str,
        result: &OperationResult<'_>,
    ) -> Option<(OcfCode, &'n str)> {
        for wanted in self.failures {
            let Some((operation, rc)) = wanted.split_once('=') else { continue };
            let matches = |id: &&&str| {
                let own = format!("{id}_{}_{}@{}", result.task, result.interval.as_ms(), result.node);
                own.eq_ignore_ascii_case(operation)
            };
            let Some(whose) = [&name, &config_name].into_iter().find(matches) else { continue };
            match rc.trim().parse() {
                Ok(rc) => return Some((OcfCode::new(rc), whose)),
                Err(_) => self
                    .reporter
                    .error(format_args!("Invalid failed operation '{wanted}' (result code must be integer)")),
            }
        }
        None
    }

    fn pretend(
        &mut self,
        walk: &mut Walk,
        id: i32,
        result: &OperationResult<'_>,
        whose: &str,
    ) -> Result<(), Failure> {
        self.reporter.info(format_args!("Pretending action {id} failed with rc={}", result.rc.value()));
        walk.abort(Score::INFINITY.value(), Next::Done, "Pretended failure");
        let options = &walk.graph().options;
        let offset = match result.task {
            "start" => &*options.failed_start_offset,
            "stop" => &*options.failed_stop_offset,
            _ => "",
        };
        let fatal = offset.parse() == Ok(Score::INFINITY);
        let state = status_edit::node_state(&mut self.cib, result.node, None)?;
        fail_count(self.reporter, state, whose, result, fatal);
        Ok(())
    }
}

/// Increments the fail count, or sets it to infinity, and records the failure time. Ignores successes and probes that
/// found the resource stopped.
pub fn fail_count(
    reporter: &mut Reporter<'_, '_>,
    state: &mut Element,
    resource: &str,
    result: &OperationResult<'_>,
    fatal: bool,
) {
    let interval: Interval = result.interval;
    if result.rc == OcfCode::OK || (result.rc == OcfCode::NOT_RUNNING && interval.is_zero()) {
        return;
    }
    let suffix = format!("{resource}#{}_{}", result.task, interval.as_ms());
    let name = format!("fail-count-{suffix}");
    let before = status_edit::attribute(state, &name).and_then(|count| count.parse::<i32>().ok());
    let count = if fatal { "INFINITY".to_owned() } else { before.unwrap_or(0).saturating_add(1).to_string() };
    for (name, value) in [(name, count), (format!("last-failure-{suffix}"), result.at.to_string())] {
        let id = state.id().unwrap_or_default().to_owned();
        reporter.detail(format_args!("Injecting attribute {name}={value} into /node_state '{id}'"), || {
            Entry::new("inject_attr")
                .attr("name", &name)
                .attr("value", &value)
                .attr("node_path", "/node_state")
                .attr("cib_node", &id)
        });
        status_edit::set_attribute(state, &name, &value);
    }
}
