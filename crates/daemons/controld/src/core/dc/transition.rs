// SPDX-License-Identifier: GPL-2.0-or-later
//! The execution of a transition: sending each action to its node, and the transition's end. [`graph::walk`] orders the
//! actions; [`super::results`] and [`super::fencing`] confirm them.

use super::{Dc, FencingRetry, Phase, Scheduling, lookouts};
use crate::core::context::{CibClient, Dispatcher, Planner, Roster};
use crate::core::daemons::Purpose;
use crate::core::executor::{is_recordable, status_update};
use crate::core::liveness::Event;
use crate::core::node::Throttle;
use crate::core::signal::Signal;
use crate::core::{Io, View};
use graph::walk::{Ending, Limits, Next, Outcome, Output, Walk};
use graph::{Action, ActionKind, TransitionGraph};
use messages::controller::Envelope;
use messages::core::Level;
use messages::execd::{Agent, OpResult, ParameterLists, Parameters, UNAWAITED_PARAMETER};
use model::status::base_name;
use model::unit::is_unit_class;
use model::{ExecStatus, Flaw, Interval, OcfCode, OpKey, TransitionKey, WallTime, flaw};
use std::sync::Arc;

impl Dc {
    /// Begins the transition in the scheduler's answer.
    pub fn begin_transition(&mut self, cx: &mut Planner<'_>, answer: &Envelope) {
        self.starvation.run_finished();
        let Some(plan) = &answer.payload else {
            cx.io.log(Level::Error, "The scheduler's answer has no transition graph");
            if self.is_complete() {
                self.phase = Phase::Idle { recheck_at: self.recheck_at(cx.io, cx.view) };
            }
            return;
        };
        let source = answer.extra("crm-tgraph-in").unwrap_or("(not saved)").to_owned();
        match TransitionGraph::from_xml(plan) {
            Ok(mut graph) => {
                self.transitions.lookouts.take_from(&mut graph, cx.io.now.instant);
                let id = graph.options.transition_id;
                cx.transition_uuid.begin(id, cx.io.now.wall);
                let reference = &answer.reference;
                cx.io.log(
                    Level::Info,
                    format!("Processing graph {id} (ref={reference}) derived from {source}"),
                );
                self.recheck_by = graph.options.recheck_by;
                if !self.is_complete() {
                    hold_conflicts(cx.io, &mut graph);
                }
                self.parking.follow_plan(&mut cx.cib(), &graph);
                self.balancing.follow_plan(&mut cx.cib(), &graph);
                self.announced.follow_plan(&graph);
                let walk = Walk::new(graph, Limits::default()).without_held();
                self.fencing_retry = FencingRetry::None;
                self.device_checks.transition_began();
                self.transitions.begin(walk, cx.transition_uuid.get(), source);
                self.limit_transition(cx.view, cx.throttle);
                self.backoff.begin(cx.io.now.instant);
                cx.fencer.transition_began();
            }
            Err(error) => {
                cx.io.log(Level::Error, format!("The scheduler's transition graph cannot be used: {error}"));
                if self.is_complete() {
                    cx.io.raise(Signal::TeSuccess);
                }
            }
        }
    }

    /// Initiates every action that is ready, and handles timeouts and the end of transitions.
    pub fn advance(&mut self, cx: &mut Dispatcher<'_>) {
        let now = cx.io.now.instant;
        // A query in progress has to return the record as this DC knows it.
        if !matches!(self.phase, Phase::PolicyEngine(Scheduling::Querying { .. })) {
            self.transitions.store_unreported(&mut cx.cib());
        }
        for index in 0..self.transitions.iter().count() {
            self.advance_transition(cx, index);
        }
        let probes = self.transitions.lookouts.take_due(now);
        if let Some(latest) = self.transitions.latest().filter(|_| !self.phase.is_joining()) {
            probes.iter().for_each(|probe| lookouts::send(cx, latest, probe));
        }
        if !matches!(self.phase, Phase::PolicyEngine(_)) && self.starvation.take_deferred() {
            self.for_changed_settings(|dc| dc.restart(cx.io, "CIB changed during the scheduler run", None));
        }
        if matches!(self.phase, Phase::TransitionEngine) && self.transitions.take_outdated(now) {
            cx.io.raise(Signal::PeCalc);
        }
        if let Phase::FinalizeJoin { stalled: stalled @ true, .. } = &mut self.phase
            && self.transitions.allow_join(now, &cx.view.options)
        {
            *stalled = false;
            self.finalize(&mut cx.cib());
        }
        self.transitions.reset_drain_deadline(now);
    }

    fn advance_transition(&mut self, cx: &mut Dispatcher<'_>, index: usize) {
        self.transitions.share_limits_with(index);
        while let Some(transition) = self.transitions.get_mut(index)
            && let Some(output) = transition.walk.poll(cx.io.now.instant)
        {
            let id = match output {
                Output::Passed(id) | Output::Run(id) | Output::Lost(id) => id,
                Output::Finished(ending) => return self.transition_ended(cx.io, cx.view, index, ending),
            };
            let Some(action) = transition.walk.action(id).cloned() else { continue };
            let key = transition.key(id, target_rc(&action));
            match output {
                Output::Lost(_) => self.action_lost(&mut cx.roster(), &key, &action),
                Output::Run(_) => {
                    transition.mark_initiated(id, cx.io.now.instant);
                    self.run_action(cx, &key, &action);
                }
                _ => {
                    let text =
                        format!("Pseudo-action {id} ({}) fired and confirmed", action.identity.operation_key);
                    cx.io.log(Level::Debug, text);
                    cx.connections().pseudo_action(&action);
                }
            }
        }
    }

    /// Returns the number of the latest transition; -1 before the first.
    pub fn transition_id(&self) -> i32 {
        self.transitions.latest().map_or(-1, |latest| latest.walk.transition_id())
    }

    /// Applies the throttle's limits to all transitions.
    pub fn limit_transition(&mut self, view: &View, throttle: &Throttle) {
        for walk in self.transitions.walks_mut() {
            throttle.limit(walk, &view.peers);
        }
    }

    fn run_action(&mut self, cx: &mut Dispatcher<'_>, key: &TransitionKey, action: &Action) {
        let operation = action.identity.operation.as_str();
        let sent = match action.identity.kind {
            ActionKind::Pseudo => true,
            ActionKind::Resource if self.announced.has_delivered(action) => {
                cx.io.log(Level::Info, format!("Not repeating {}", action.identity.operation_key));
                self.confirm(key, Outcome::Done);
                true
            }
            ActionKind::Resource if self.migrations.defers(action) => {
                return self.withdraw(cx.io, key, "Interrupted migration");
            }
            ActionKind::Resource if self.migrations.record(&mut cx.cib(), key, action) => true,
            ActionKind::Resource => self.run_resource_action(cx, key, action),
            ActionKind::Cluster if operation == "stonith" => {
                let is_asked = self.run_fencing(cx, key, action);
                if is_asked && flaw::has(Flaw::FencingNotAwaited) {
                    self.confirm(key, Outcome::Done);
                }
                is_asked
            }
            ActionKind::Cluster => self.run_cluster_action(cx.io, cx.view, key, action),
        };
        if !sent {
            let (id, name) = (key.action, &action.identity.operation_key);
            cx.io.log(Level::Error, format!("Action {id} ({name}) cannot be sent: it has no target node"));
            if let Some(walk) = self.transitions.walk_mut(key) {
                walk.refuse(id);
            }
        }
    }

    /// Initiates a migration that has waited for its record in the CIB.
    pub fn migration_recorded(&mut self, cx: &mut Dispatcher<'_>, key: &TransitionKey, is_written: bool) {
        let Some(walk) = self.transitions.walk(key).filter(|walk| walk.is_in_flight(key.action)) else {
            return;
        };
        // After a loss of quorum, the majority may lack the record.
        let is_shared = is_written && (cx.view.peers.is_quorate() || !walk.is_aborted());
        let action = walk.action(key.action).cloned().filter(|_| is_shared);
        if !action.is_some_and(|action| self.run_resource_action(cx, key, &action)) {
            self.withdraw(cx.io, key, "Migration not recorded");
        }
    }

    /// Leaves an action that has not been sent to the next transition.
    fn withdraw(&mut self, io: &mut Io, key: &TransitionKey, reason: &str) {
        self.restart(io, reason, None);
        self.confirm(key, Outcome::Incomplete);
    }

    fn run_resource_action(&mut self, cx: &mut Dispatcher<'_>, key: &TransitionKey, action: &Action) -> bool {
        let Some(node) = &action.identity.node else { return false };
        let router = action.identity.router_node.as_deref().unwrap_or(&node.name);
        let id = key.action;
        let has_no_host = cx.view.remote_nodes.is_known(&node.name) && !cx.view.peers.is_active(router);
        if action.identity.operation == "cancel" && has_no_host {
            // It would time out, and every later transition would repeat it (rule T8).
            let (name, node) = (&action.identity.operation_key, &node.name);
            let text = format!("Not cancelling {name} on {node}: no active controller hosts its connection");
            cx.io.log(Level::Info, text);
            self.confirm(key, Outcome::Done);
            return true;
        }
        let mut payload = if self.is_unawaited_unit(cx.view, key, action) {
            let mut action = action.clone();
            action.attributes.push((UNAWAITED_PARAMETER.into(), "true".into()));
            action.to_xml()
        } else {
            action.to_xml()
        };
        payload.set_attr("transition-key", key);
        let mut request =
            cx.io.request("lrm_invoke", "lrmd", "tengine").to_host(router).with_payload(payload);
        if cx.view.is_local(router) {
            request.src = Some(cx.view.local_name().to_string());
            cx.operations().invoke(&request);
        } else {
            let text = format!(
                "Asking {router} to execute {} on {}{} | transition {key} action {id}",
                action.identity.operation_key,
                node.name,
                if waits(action) { "" } else { " without waiting" }
            );
            cx.io.log(Level::Notice, text);
            cx.io.send(&request, "execute_rsc_action");
        }
        true
    }

    /// Whether an action starts a unit on whose time to get ready no other resource can rely (rule T9).
    fn is_unawaited_unit(&self, view: &View, key: &TransitionKey, action: &Action) -> bool {
        let Some(unit) = action.resource.as_deref() else { return false };
        let is_unit_start =
            action.identity.operation == "start" && unit.class.as_deref().is_some_and(is_unit_class);
        // The monitors of a clone's instances may wait for each other's starts.
        let relies = |next: &Action| {
            next.resource.as_ref().is_some_and(|other| {
                next.identity.operation == "start" || base_name(&other.id) != base_name(&unit.id)
            })
        };
        let is_awaited = |walk: &Walk| walk.successors(key.action).into_iter().any(relies);
        is_unit_start
            && !(view.compat().waits_after_units() && self.transitions.walk(key).is_some_and(is_awaited))
    }

    fn run_cluster_action(
        &mut self,
        io: &mut Io,
        view: &mut View,
        key: &TransitionKey,
        action: &Action,
    ) -> bool {
        let Some(node) = &action.identity.node else { return false };
        let (id, operation) = (key.action, action.identity.operation.as_str());
        let only_cib = operation == "lrm_delete" && action.identity.mode.as_deref() == Some("cib");
        let local = view.local_name();
        let default = if only_cib { &*local } else { node.name.as_str() };
        let router = action.identity.router_node.as_deref().unwrap_or(default).to_owned();
        let is_local = view.is_local(&router);
        let text = format!(
            "Handling controller request '{id}' ({operation} on {}){}{}",
            node.name,
            if is_local { " locally" } else { "" },
            if waits(action) { "" } else { " without waiting" }
        );
        io.log(Level::Info, text);
        if operation == "do_shutdown" {
            if is_local {
                // The DC exits only after all other actions.
                io.log(Level::Info, format!("Controller request '{id}' is a local shutdown"));
                if let Some(walk) = self.transitions.walk_mut(key) {
                    walk.abort(0, Next::Shutdown, "local shutdown");
                }
                self.confirm(key, Outcome::Done);
                return true;
            }
            view.observe(io, &router, Event::ShutdownRequested);
        }
        let request = io
            .request(operation, "crmd", "tengine")
            .to_host(&router)
            .with_extra("transition-key", key)
            .with_payload(action.to_xml());
        io.send(&request, "execute_cluster_action");
        true
    }

    /// Completes an action. Returns false if it was not pending.
    pub fn confirm(&mut self, key: &TransitionKey, outcome: Outcome) -> bool {
        self.transitions.walk_mut(key).is_some_and(|walk| walk.confirm(key.action, outcome))
    }

    fn action_lost(&mut self, cx: &mut Roster<'_>, key: &TransitionKey, action: &Action) {
        let node = action.identity.node.as_ref().map_or("", |node| node.name.as_str());
        let via = action.identity.router_node.as_deref().unwrap_or("controller");
        let text = format!(
            "Node {node} did not send {} result (via {via}) in time (action timeout plus cluster-delay)",
            action.identity.operation
        );
        cx.io.log(Level::Error, text);
        self.log_abort(cx.io, Level::Notice, "Action lost", None);
        self.restart_silently(cx.io, "Action lost");
        if action.identity.kind == ActionKind::Resource && is_recordable(&action.identity.operation) {
            self.record_lost(&mut cx.cib(), key, action);
        }
        self.suspect(cx, action.identity.router_node.as_deref().unwrap_or(node));
    }

    /// Records a timeout on behalf of the node that should have sent a result.
    fn record_lost(&mut self, cx: &mut CibClient<'_>, key: &TransitionKey, action: &Action) {
        let identity = &action.identity;
        let (Some(node), Some(resource)) = (&identity.node, &action.resource) else { return };
        let text = format!("rsc_op {}: {} on {} timed out", key.action, identity.operation_key, node.name);
        cx.io.log(Level::Warning, text);
        let reason = if cx.view.is_local(&node.name) {
            "Local executor did not return result in time".to_owned()
        } else {
            let router = identity.router_node.as_deref().unwrap_or(&node.name);
            format!("Controller on {router} did not return result in time")
        };
        let agent = Agent {
            class: resource.class.clone().unwrap_or_default(),
            provider: resource.provider.clone(),
            kind: resource.agent.clone().unwrap_or_default(),
        };
        let text = |(name, value): &(Arc<str>, Arc<str>)| (name.to_string(), value.to_string());
        let mut parameters: Parameters = action.attributes.iter().map(text).collect();
        parameters.remove("CRM_meta_op_target_rc");
        let now = WallTime::from_secs(cx.io.now.wall.secs);
        let result = OpResult {
            call_id: -1,
            resource: resource.id.clone(),
            action: identity.operation.clone(),
            interval: interval_of(action),
            timeout_ms: meta_number(action, "timeout"),
            start_delay_ms: meta_number(action, "start_delay"),
            user_data: Some(key.to_string()),
            rc: OcfCode::UNKNOWN_ERROR,
            status: ExecStatus::Timeout,
            exit_reason: Some(reason),
            output: None,
            resource_deleted: false,
            run_time: now,
            rc_change_time: now,
            exec_time_ms: 0,
            queue_time_ms: 0,
            parameters,
            lists: ParameterLists::default(),
        };
        let version = cx.view.feature_set();
        let origin = "controld_record_action_event";
        let update = status_update(&node.id, &node.name, &agent, (&result, None), None, version, origin);
        let operation = OpKey::new(&result.resource, &result.action, result.interval).to_string();
        cx.modify("status", update, Purpose::History { operation });
    }

    fn transition_ended(&mut self, io: &mut Io, view: &View, index: usize, ending: Ending) {
        let Some(transition) = self.transitions.iter().nth(index) else { return };
        let (walk, counts) = (&transition.walk, transition.walk.counts());
        let (id, next) = (walk.transition_id(), walk.next());
        let text = format!(
            "Transition {id} (Complete={}, Pending={}, Fired=0, Skipped={}, Incomplete={}, Source={}): {}",
            counts.completed,
            counts.pending,
            counts.skipped,
            counts.incomplete,
            transition.source,
            ending.as_str()
        );
        io.log(if ending == Ending::Terminated { Level::Warning } else { Level::Notice }, text);
        let reason = walk.abort_reason().unwrap_or("unspecified reason");
        let text = format!("Transition {id} status: {} - {reason}", next.as_str());
        io.log(Level::Debug, text);
        let has_failed = walk.actions().any(|(action, _)| walk.has_failed(action.identity.id));
        if has_failed {
            self.backoff.count_failure();
        }
        if self.backoff.end(io.now.instant) {
            let text = "Actions keep failing: backing off between transitions";
            io.log(Level::Warning, text);
        }
        // The scheduler has yet to plan what it held because of this transition, or the probe of a migration's target.
        let ends_migration = next == Next::Done
            && walk
                .actions()
                .any(|(action, is_confirmed)| is_confirmed && self.migrations.is_ended_by(action));
        let next = if transition.is_overlapped() || ends_migration { next.max(Next::Restart) } else { next };
        if next == Next::Restart {
            self.restarted_at = Some(io.now.instant);
        }
        match (next, &self.phase) {
            (Next::Done | Next::Wait, Phase::TransitionEngine) if self.is_complete() => {
                io.raise(Signal::TeSuccess);
            }
            (Next::Restart, Phase::PolicyEngine(Scheduling::WaitingForUpdates)) => {}
            (Next::Restart, Phase::TransitionEngine | Phase::PolicyEngine(_)) => io.raise(Signal::PeCalc),
            (Next::Shutdown, _) if view.shutting_down => io.raise(Signal::Stop),
            (Next::Shutdown, _) => {
                let why = "We didn't ask to be shut down, yet the scheduler is telling us to";
                io.raise(Signal::Error(why.into()));
            }
            _ => {}
        }
    }
}

/// Prepares a graph to run beside earlier transitions (rule T7).
fn hold_conflicts(io: &mut Io, graph: &mut TransitionGraph) {
    // A scheduler of an earlier release, still running after an upgrade, has not looked for conflicts.
    let actions = graph.synapses.iter().flat_map(|synapse| &synapse.actions);
    let held =
        graph.options.held.get_or_insert_with(|| actions.map(|action| action.identity.id).collect()).len();
    let (id, total) = (graph.options.transition_id, graph.synapses.len());
    let text =
        format!("Transition {id} runs beside earlier ones: {held} of its {total} actions wait for them");
    io.log(Level::Notice, text);
}

fn waits(action: &Action) -> bool {
    action.meta("op_no_wait").and_then(model::parse_bool) != Some(true)
}

fn meta_number(action: &Action, name: &str) -> u64 {
    action.meta(name).and_then(|text| text.parse().ok()).unwrap_or(0)
}

fn interval_of(action: &Action) -> Interval {
    Interval::from_ms(meta_number(action, "interval"))
}

/// Returns the expected exit code.
fn target_rc(action: &Action) -> OcfCode {
    OcfCode::new(action.meta("op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0))
}
