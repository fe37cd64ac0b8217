// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of what the DC is waiting for ([`messages::activity`]). Making it changes and logs nothing.

use super::Origin;
use crate::core::dc::{Dc, FailedFencing, NextAttempt, Phase};
use crate::core::liveness::JoinPhase;
use crate::core::state::State;
use crate::core::{Context, Controld};
use messages::activity::{Action, Activity, Attempt, Fencing, Idle, WAITS_MAX, Wait};
use messages::controller::Envelope;
use model::{Instant, NodeName};
use std::time::Duration;
use xml::Element;

impl Controld {
    /// Whether this controller answers a request itself. It cannot relay one without a DC, nor while the cluster layer
    /// holds messages back for a quorum device.
    pub(super) fn reports_activity(&self, from: Origin) -> bool {
        self.state.is_dc() || (from != Origin::Cluster && (self.cx.view.dc.is_none() || !self.quorum_known))
    }

    /// Answers a request. `readable` is what ACLs let its user read; `None` if they do not apply.
    pub(super) fn report_activity(&mut self, request: &Envelope, readable: Option<&Element>) {
        let mut activity = self.activity();
        if let Some(readable) = readable {
            activity.restrict(readable);
        }
        let response = self.ping_response(request).with_child(activity.to_xml());
        self.cx.io.relay(request.reply(Some(response)));
    }

    fn activity(&self) -> Activity {
        let cx = &self.cx;
        let mut activity = Activity::default();
        if !self.quorum_known {
            activity.waits.push(Wait::QuorumReport);
        } else if !cx.view.peers.is_quorate() {
            activity.waits.push(Wait::Quorum);
        }
        match &self.state {
            State::Dc(dc) => {
                activity.waits.extend(waits(dc, cx));
                activity.idle = idle(dc, cx);
            }
            State::NotDc if cx.view.dc.is_some() => {}
            _ => activity.waits.push(Wait::Election),
        }
        activity.omitted = activity.waits.len().saturating_sub(WAITS_MAX);
        activity.waits.truncate(WAITS_MAX);
        activity
    }
}

fn idle(dc: &Dc, cx: &Context) -> Option<Idle> {
    let Phase::Idle { recheck_at } = dc.phase else { return None };
    let next_run = recheck_at.into_iter().chain(dc.quorum_recheck).min();
    Some(Idle { cib_version: cx.cib.version(), recheck_in: next_run.map(|at| at.since(cx.io.now.instant)) })
}

fn waits(dc: &Dc, cx: &Context) -> Vec<Wait> {
    let now = cx.io.now.instant;
    let is_scheduling = matches!(dc.phase, Phase::PolicyEngine(_));
    let mut in_flight: Vec<(&graph::Action, Instant)> =
        dc.transitions.iter().flat_map(|transition| transition.in_flight()).collect();
    in_flight.sort_by_key(|&(_, initiated)| initiated);
    let fencings = fencings(dc, cx, &in_flight);
    let mut waits = Vec::new();
    if is_scheduling && !cx.candidacy.has_scheduler() {
        waits.push(Wait::Daemon { name: "scheduler".into() });
    }
    waits.extend(dc.scheduler_fault(now));
    if !fencings.is_empty() && !cx.fencer.is_connected() {
        waits.push(Wait::Daemon { name: "fencer".into() });
    }
    waits.extend(fencings.into_iter().map(Wait::Fencing));
    let grace_end = cx.view.peers.grace_deadline().filter(|_| is_scheduling);
    for peer in cx.view.peers.iter() {
        let node = peer.name().to_string();
        if peer.is_active() && !matches!(peer.join(), JoinPhase::Confirmed | JoinPhase::Nack) {
            waits.push(Wait::Join { node });
        } else if let Some(end) = grace_end.filter(|_| !peer.is_known() || peer.is_controller_down()) {
            waits.push(Wait::Grace { node, left: end.since(now) });
        }
    }
    let others = in_flight.iter().filter(|(action, _)| !action.is_fencing());
    waits.extend(others.filter_map(|&(action, initiated)| action_wait(action, now.since(initiated))));
    if is_scheduling {
        waits.push(Wait::Scheduler { backoff: dc.backoff.deadline().map(|end| end.since(now)) });
    }
    waits
}

/// Lists the fencings that have failed or are in flight, one for each target.
fn fencings(dc: &Dc, cx: &Context, in_flight: &[(&graph::Action, Instant)]) -> Vec<Fencing> {
    let now = cx.io.now.instant;
    let failed = dc.failed_fencings(&cx.fencer).into_iter().map(|failed: FailedFencing| Fencing {
        node: failed.target,
        is_unfencing: failed.action == "on",
        failures: failed.failures,
        last_error: Some(failed.last_error),
        attempt: match failed.next {
            NextAttempt::InProgress => Attempt::InProgress { age: None },
            NextAttempt::At(at) => Attempt::After(at.since(now)),
            NextAttempt::GivenUp => Attempt::GivenUp,
        },
    });
    let mut all: Vec<Fencing> = failed.collect();
    for &(action, initiated) in in_flight.iter().filter(|(action, _)| action.is_fencing()) {
        let Some(node) = &action.identity.node else { continue };
        let attempt = Attempt::InProgress { age: Some(now.since(initiated)) };
        match all.iter_mut().find(|known| NodeName::same(&known.node, &node.name)) {
            Some(known) => known.attempt = attempt,
            None => {
                let is_unfencing = action.meta("stonith_action") == Some("on");
                all.push(Fencing {
                    node: node.name.clone(),
                    is_unfencing,
                    failures: 0,
                    last_error: None,
                    attempt,
                });
            }
        }
    }
    all
}

fn action_wait(action: &graph::Action, age: Duration) -> Option<Wait> {
    let span =
        |name: &str| Duration::from_millis(action.meta(name).and_then(|ms| ms.parse().ok()).unwrap_or(0));
    let task = match action.identity.operation.as_str() {
        "monitor" if span("interval").is_zero() => "probe",
        "do_shutdown" => "shutdown",
        task => task,
    };
    Some(Wait::Action(Action {
        resource: action.resource.as_ref().map(|resource| resource.id.clone()),
        task: task.to_owned(),
        node: action.identity.node.as_ref()?.name.clone(),
        age: Some(age),
        timeout: Some(span("timeout").saturating_add(span("start_delay")))
            .filter(|timeout| !timeout.is_zero()),
    }))
}
