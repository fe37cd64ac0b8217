// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's state, and its takeover.

mod abort;
mod announced;
mod backoff;
mod balancing;
mod device_checks;
mod fail_counts;
mod fencing;
mod fencing_retry;
mod guest_history;
mod handover;
mod holds;
mod join;
mod lookouts;
mod migrations;
mod nodes;
mod outdated;
mod parking;
mod record;
mod remote_attributes;
mod remote_shutdown;
mod results;
mod scheduler_input;
mod scheduling;
mod starvation;
mod transition;
mod transition_uuid;
mod transitions;
mod unreported;

pub(super) use unreported::Unplanned;

use super::context::{CibClient, NodeRecorder, Roster};
use super::daemons::Purpose;
use super::liveness::{Event, NodeId};
use super::signal::StateName;
use super::timer::STARTUP_GRACE;
use super::{Io, View};
use backoff::Backoff;
use device_checks::DeviceChecks;
use fail_counts::PendingFailCounts;
use fencing_retry::FencingRetry;
pub(super) use fencing_retry::{FailedFencing, NextAttempt};
pub(super) use handover::{Absence, Candidacy};
use join::Join;
use messages::core::Level;
use migrations::Migrations;
use model::Instant;
use model::options::cluster as option;
use parking::Parking;
use scheduler_input::FenceReasons;
pub(super) use scheduling::Scheduling;
use starvation::Starvation;
use std::collections::BTreeSet;
pub(super) use transition_uuid::TransitionUuid;
use transitions::Transitions;
use xml::Element;

/// The DC's states.
#[derive(Clone, Debug)]
pub(super) enum Phase {
    /// Waiting for join requests.
    Integration {
        deadline: Instant,
    },
    /// Syncing the best CIB, and collecting the nodes' histories.
    FinalizeJoin {
        deadline: Instant,
        /// A transition has to end first, or to be waiting only for slow resource actions.
        stalled: bool,
    },
    PolicyEngine(Scheduling),
    TransitionEngine,
    /// `recheck_at`: the next scheduler run without a cause; `None` for never.
    Idle {
        recheck_at: Option<Instant>,
    },
}

impl Phase {
    pub fn name(&self) -> StateName {
        match self {
            Phase::Integration { .. } => StateName::Integration,
            Phase::FinalizeJoin { .. } => StateName::FinalizeJoin,
            Phase::PolicyEngine(_) => StateName::PolicyEngine,
            Phase::TransitionEngine => StateName::TransitionEngine,
            Phase::Idle { .. } => StateName::Idle,
        }
    }

    pub fn is_joining(&self) -> bool {
        matches!(self, Phase::Integration { .. } | Phase::FinalizeJoin { .. })
    }

    pub fn deadline(&self) -> Option<Instant> {
        match *self {
            Phase::Integration { deadline } | Phase::FinalizeJoin { deadline, .. } => Some(deadline),
            Phase::PolicyEngine(Scheduling::Asked { deadline, .. }) => Some(deadline),
            Phase::Idle { recheck_at } => recheck_at,
            Phase::PolicyEngine(_) | Phase::TransitionEngine => None,
        }
    }
}

/// The state that only the DC has.
pub(super) struct Dc {
    pub phase: Phase,
    pub join: Join,
    pub transitions: Transitions,
    /// The scheduler's `recheck-by`, in seconds since the epoch.
    recheck_by: Option<i64>,
    /// The configuration section of the last scheduler input.
    configuration: Option<xml::Element>,
    /// The verdicts against nodes in the last scheduler input, by node ID.
    fence_reasons: FenceReasons,
    /// The plan may recover a resource from outdated history, without the probe of a member that may run it (rule L6).
    replans_after_fencing: bool,
    /// `None` unless the scheduler owes an answer.
    unanswered: Option<scheduling::Unanswered>,
    pub backoff: Backoff,
    balancing: balancing::Balancing,
    pub holds: holds::Holds,
    pub fail_counts: PendingFailCounts,
    pub fencing_retry: FencingRetry,
    pub device_checks: DeviceChecks,
    /// The last abort, or end of an aborted transition, from which `transition-delay` counts; `None` once that has passed.
    restarted_at: Option<Instant>,
    migrations: Migrations,
    parking: Parking,
    starvation: Starvation,
    announced: announced::Announced,
    /// When to run the scheduler for newly gained quorum, unless a transition is aborted before.
    pub quorum_recheck: Option<Instant>,
    /// Action IDs of the external failures in the current CIB diff, which reports each twice.
    external_events: BTreeSet<i32>,
}

impl Dc {
    pub fn new(io: &Io, view: &mut View) -> Dc {
        view.peers.cancel_grace();
        Dc {
            phase: Phase::Integration { deadline: io.now.instant },
            join: Join::default(),
            transitions: Transitions::default(),
            recheck_by: None,
            configuration: None,
            fence_reasons: FenceReasons::new(),
            replans_after_fencing: false,
            unanswered: None,
            backoff: Backoff::default(),
            balancing: balancing::Balancing::default(),
            holds: holds::Holds::default(),
            fail_counts: PendingFailCounts::default(),
            fencing_retry: FencingRetry::None,
            device_checks: DeviceChecks::default(),
            restarted_at: None,
            migrations: Migrations::default(),
            parking: Parking::default(),
            starvation: Starvation::default(),
            announced: announced::Announced::default(),
            quorum_recheck: None,
            external_events: BTreeSet::new(),
        }
    }

    /// Whether no transition is in progress.
    pub fn is_complete(&self) -> bool {
        self.transitions.are_complete()
    }

    /// Prepares for the join after a won election.
    pub fn take_over(&mut self, cx: &mut NodeRecorder<'_>) {
        cx.io.log(Level::Info, "Taking over DC status for this partition");
        let peers = &mut cx.view.peers;
        self.join.has_expectations = false;
        peers.apply_where(|_| true, Event::TakeoverBegan);
        // The old DC is one of these if only its controller died.
        let restarting = peers.iter().filter(|peer| peer.is_controller_down() && !peer.is_leaving());
        for id in restarting.map(|peer| peer.id().clone()).collect::<Vec<NodeId>>() {
            peers.allow_restart(&id, cx.io.now.instant);
        }
        for target in cx.fencer.take_fenced_without_dc() {
            cx.io.log(
                Level::Notice,
                format!("Marking {target}, target of a previous fencing action, as clean"),
            );
            let id = cx.view.peers.id_of(&target).map(|id| id.to_string()).unwrap_or_default();
            cx.record_fenced(&target, &id, Unplanned::All);
        }
        let mut cib = cx.cib();
        let config = &cib.view.config;
        cib.set_primary(true);
        cib.announce_takeover();
        cib.write_dc_version();
        cib.write_property(option::CLUSTER_INFRASTRUCTURE.name(), &config.infrastructure, Purpose::Takeover);
        cib.write_property(
            option::HAVE_WATCHDOG.name(),
            &config.have_watchdog.to_string(),
            Purpose::Takeover,
        );
        cib.read_options();
        correct_quorum(&mut cx.cib());
    }

    /// Writes `have-quorum` and `dc-uuid`, and reacts to the quorum state.
    pub fn write_quorum(&mut self, cx: &mut Roster<'_>, had_quorum: bool) {
        let quorate = cx.view.peers.is_quorate();
        let update = Element::new("cib")
            .with_attr("have-quorum", u8::from(quorate))
            .with_attr("dc-uuid", cx.view.local_id());
        cx.io.log(Level::Debug, format!("Updating quorum status to {quorate}"));
        cx.cib().modify("cib", update, Purpose::Quorum);
        if !quorate {
            return self.restart(cx.io, "Quorum lost", None);
        }
        let until = cx.io.now.instant + STARTUP_GRACE;
        self.quorum_recheck = Some(until);
        if !had_quorum {
            cx.view.peers.allow_startup(until);
        }
    }
}

/// Reverts a loss of quorum that another partition's DC or CIB has brought into this one (rule Q4).
pub(super) fn correct_quorum(cx: &mut CibClient<'_>) {
    if cx.view.peers.is_quorate() && cx.cib.take_quorum_loss() {
        cx.io.log(Level::Info, "Correcting the CIB's quorum status: this partition has quorum");
        cx.modify("cib", Element::new("cib").with_attr("have-quorum", 1), Purpose::Quorum);
    }
}
