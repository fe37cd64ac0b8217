// SPDX-License-Identifier: GPL-2.0-or-later
//! Leads a scheduler run from the query to the answer.

use super::{Scheduling, Unanswered};
use crate::core::context::Planner;
use crate::core::daemons::{CibReply, Locks, ParkMark, Purpose};
use crate::core::dc::{Dc, FencingRetry, Phase, guest_history, remote_shutdown, scheduler_input, starvation};
use crate::core::liveness::{JoinPhase, Peer};
use crate::core::options::Options;
use crate::core::signal::Signal;
use crate::core::state::State;
use crate::core::timer::SCHEDULER_TIMEOUT;
use crate::core::{Controld, Io, View};
use messages::activity::Wait;
use messages::controller::{Direction, Envelope};
use messages::core::{Level, Service};
use model::{CompatLevel, Instant};
use std::time::Duration;
use xml::Element;

/// A silence of the scheduler that counts as a fault. It shows well before the DC resigns over it.
const SILENCE_REPORTED: Duration = Duration::from_secs(SCHEDULER_TIMEOUT.as_secs() / 4);

impl Dc {
    /// Begins a scheduler run, and abandons any that is in progress.
    pub fn schedule(&mut self, cx: &mut Planner<'_>) {
        self.starvation.take_deferred();
        self.phase = Phase::PolicyEngine(Scheduling::WaitingForUpdates);
        self.query_when_settled(cx);
    }

    /// Queries the CIB once it shows everything that this DC knows.
    pub fn query_when_settled(&mut self, cx: &mut Planner<'_>) {
        if !matches!(self.phase, Phase::PolicyEngine(Scheduling::WaitingForUpdates)) {
            return;
        }
        if !self.join.have_cib {
            cx.io.log(Level::Error, "Attempted to invoke scheduler without consistent CIB");
            return cx.io.raise_first(Signal::Election);
        }
        self.backoff.expire(cx.io.now.instant);
        let in_grace = cx.view.peers.settle_grace(cx.io.now.instant);
        let must_wait = in_grace
            || self.backoff.deadline().is_some()
            || self.fail_counts.deadline().is_some()
            || self.delay_deadline(&cx.view.options).is_some()
            || !self.transitions.allow_scheduling(cx.io.now.instant, &cx.view.options);
        if cx.cib.open_updates() == 0 && cx.candidacy.has_scheduler() && !must_wait {
            let call = cx.cib().query(Purpose::Schedule);
            let unfinished = self.transitions.list_unfinished();
            self.phase = Phase::PolicyEngine(Scheduling::Querying { call, unfinished });
        }
    }

    /// Returns the end of `transition-delay`; `None` if the scheduler does not wait for that.
    pub fn delay_deadline(&self, options: &Options) -> Option<Instant> {
        Some(self.restarted_at? + options.transition_delay?)
    }

    pub fn end_delay(&mut self) {
        self.restarted_at = None;
    }

    /// Handles the reply to that query: sends the CIB to the scheduler.
    pub fn invoke_scheduler(&mut self, cx: &mut Planner<'_>, reply: CibReply) {
        let unfinished = match &self.phase {
            Phase::PolicyEngine(Scheduling::Querying { call, unfinished }) if *call == reply.call => {
                unfinished.clone()
            }
            _ => return,
        };
        let Some(mut cib) = reply.data.filter(|_| reply.rc.is_ok()) else {
            return cx.io.raise(Signal::Error(format!("Could not retrieve the CIB: {}", reply.rc.text())));
        };
        reconcile(cx, &mut cib);
        if !cx.view.options.fencing_enabled || !cx.view.options.startup_fencing {
            cx.view.peers.assume_witness();
        }
        let is_current = !crate::core::dc::outdated::erase_shutdowns(&mut cx.roster(), &cib);
        let Some(reasons) = scheduler_input::fence_reasons(cx.view, &cib).filter(|_| is_current) else {
            self.phase = Phase::PolicyEngine(Scheduling::WaitingForUpdates);
            return;
        };
        let has_outdated =
            cx.view.peers.iter().any(|peer| peer.is_outdated() && !reasons.contains_key(peer.id()));
        self.replans_after_fencing =
            has_outdated && (reasons.is_empty() || cx.view.peers.iter().any(Peer::is_unobserved));
        if cx.view.peers.is_quorate() && reasons.is_empty() && !has_outdated {
            self.join.announce_witnesses(cx.io, &mut cx.view.peers);
        }
        for update in scheduler_input::reason_updates(&cib, &reasons) {
            cx.cib().modify("status", update, Purpose::Unimportant);
        }
        self.holds.review(&mut cx.cib(), &mut cib);
        self.parking.read(&mut cx.roster(), &cib);
        scheduler_input::prepare(cx.view, &reasons, &unfinished, cx.io.now.wall, &mut cib);
        let unreported = self.transitions.list_unreported(&cib);
        graph::InstanceChange::write_all(&mut cib, &unreported);
        self.balancing.review(cx.view, &cib, cx.io.now.instant);
        self.migrations.review(&mut cx.cib(), &unfinished, &mut cib);
        // Otherwise the input may lack a connection that another partition has, or that is being started.
        if cx.view.peers.is_quorate() && unfinished.is_empty() {
            for node in remote_shutdown::stale_requests(&cib, cx.io.now.wall) {
                let text = format!("Clearing the shutdown request of {node}: its connection has ended");
                cx.io.log(Level::Notice, text);
                cx.attrd().purge(&node);
            }
        }
        self.fence_reasons = reasons;
        self.configuration = cib.child("configuration").cloned();
        let mut request = cx.io.request("pe_calc", "pengine", "tengine").with_payload(cib);
        if self.fencing_retry == FencingRetry::Scheduling {
            request = request.with_extra("systole_retry", true);
        }
        cx.io.call(Service::Schedulerd, true, request.to_xml("pe_calc", cx.view.feature_set()));
        let text = format!(
            "Invoking the scheduler: query={}, ref={}, seq={}, quorate={}",
            reply.call,
            request.reference,
            cx.view.peers.generation(),
            cx.view.peers.is_quorate()
        );
        cx.io.log(Level::Debug, text);
        self.unanswered.get_or_insert(Unanswered { since: cx.io.now.instant, lost: 0 });
        let deadline = cx.io.now.instant + SCHEDULER_TIMEOUT;
        self.phase = Phase::PolicyEngine(Scheduling::Asked { reference: request.reference, deadline });
    }

    /// Whether the scheduler run in progress continues despite this CIB diff (rule T6).
    pub(in crate::core::dc) fn defers_change(&mut self, now: Instant, diff: &Element) -> bool {
        matches!(self.phase, Phase::PolicyEngine(Scheduling::Querying { .. } | Scheduling::Asked { .. }))
            && starvation::is_deferrable(diff)
            && self.starvation.defer_change(now)
    }

    /// Handles the loss of the scheduler. An open request is repeated when it is back.
    pub fn scheduler_lost(&mut self, io: &mut Io) {
        io.log(Level::Critical, "Lost connection to the scheduler");
        if let Some(unanswered) = &mut self.unanswered {
            unanswered.lost = unanswered.lost.saturating_add(1);
        }
        if matches!(self.phase, Phase::PolicyEngine(Scheduling::Asked { .. })) {
            self.phase = Phase::PolicyEngine(Scheduling::WaitingForUpdates);
        }
    }

    /// Returns the wait for requests that get lost, or have long been open.
    pub fn scheduler_fault(&self, now: Instant) -> Option<Wait> {
        let Unanswered { since, lost } = self.unanswered?;
        let age = now.since(since);
        (lost > 0 || age >= SILENCE_REPORTED).then_some(Wait::Unanswered { age, lost })
    }

    /// Whether this reference is that of the open request to the scheduler.
    pub fn awaits(&self, answer: &str) -> bool {
        matches!(&self.phase, Phase::PolicyEngine(Scheduling::Asked { reference, .. }) if reference == answer)
    }

    /// Returns the time of the next recheck: the earlier of `cluster-recheck-interval` and the scheduler's own.
    pub fn recheck_at(&self, io: &Io, view: &View) -> Option<Instant> {
        let now = io.now;
        let left_s = |at: i64| u64::try_from(at.saturating_sub(now.wall.secs)).unwrap_or(0).saturating_add(1);
        let planned = self.recheck_by.map(|at| Duration::from_secs(left_s(at)));
        Some(now.instant + view.options.recheck_interval.into_iter().chain(planned).min()?)
    }
}

/// Updates the controller from a fresh copy of the CIB, and repairs both the copy and the CIB where they are outdated.
fn reconcile(cx: &mut Planner<'_>, cib: &mut Element) {
    if CompatLevel::of_attribute(cib.attr("crm_feature_set")).is_none() {
        cx.cib().write_level();
        cib.set_attr("crm_feature_set", cx.view.feature_set());
    }
    cx.cib().delete_superseded_nodes(cib);
    if let Some(nodes) = cib.descend(&["configuration", "nodes"]) {
        cx.view.peers.read_configuration(nodes);
    }
    if let Some(status) = cib.child("status") {
        cx.view.remote_nodes.read_status(status);
        cx.attrd().renew_shutdown_requests(status);
    }
    for (guest, unprobed) in guest_history::mark_unconnected(cib, cx.io.now.wall) {
        cx.cib().erase_history_except(&guest, unprobed, Locks::Keep, ParkMark::Erase);
    }
    // Rules may select other property sets by now.
    let section = cib.descend(&["configuration", "crm_config"]);
    cx.view.read_options(section, cx.io.now);
    cx.fencer.plan_with(cib);
}

impl Controld {
    pub(in crate::core) fn scheduler_answer(&mut self, message: &Element) {
        let Ok(answer) = Envelope::from_xml(message) else { return };
        if answer.task != "pe_calc" || answer.direction != Direction::Response {
            return;
        }
        if let Some(dc) = self.state.dc() {
            dc.unanswered = None;
        }
        if self.state.dc().is_some_and(|dc| dc.awaits(&answer.reference)) {
            self.cx.io.raise(Signal::PeSuccess(Box::new(answer)));
        } else {
            self.cx.io.log(Level::Info, format!("pe_calc calculation {} is obsolete", answer.reference));
        }
    }

    /// Handles the timeout of the DC's current phase.
    pub(in crate::core) fn phase_timed_out(&mut self) {
        let (State::Dc(dc), cx) = (&mut self.state, &mut self.cx) else { return };
        match &mut dc.phase {
            Phase::Integration { deadline } => {
                *deadline = cx.io.now.instant + cx.view.options.join_integration_timeout;
                dc.drop_from_join(&mut cx.io, &mut cx.view, JoinPhase::Welcomed);
                cx.io.raise(Signal::Integrated);
            }
            Phase::FinalizeJoin { .. } => {
                if !(dc.join.have_cib && dc.drop_from_join(&mut cx.io, &mut cx.view, JoinPhase::Finalized)) {
                    cx.io.log(Level::Error, "The join did not complete in time");
                    cx.io.raise(Signal::Election);
                }
            }
            Phase::PolicyEngine(Scheduling::Asked { .. }) => {
                // Pacemaker's controller exits for good here, and takes its node out of the cluster.
                cx.io.log(Level::Error, "The scheduler did not answer in time");
                dc.schedule(&mut cx.planner());
                self.scheduler_absent();
            }
            Phase::Idle { .. } => {
                cx.io
                    .log(Level::Info, "Cluster recheck timer just popped in state S_IDLE! | input=I_PE_CALC");
                cx.io.raise(Signal::PeCalc);
            }
            Phase::PolicyEngine(_) | Phase::TransitionEngine => {}
        }
    }
}
