// SPDX-License-Identifier: GPL-2.0-or-later
//! The execution state of each synapse, and the rules for which actions are awaited, timed and counted.

use super::ActionId;
use crate::{Action, ActionKind, GraphResource, Synapse};
use model::{Instant, NodeName};
use std::collections::BTreeSet;
use std::time::Duration;

/// An action's execution state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// Not initiated.
    Waiting,
    /// In flight. The action is overdue if no result arrives by the deadline.
    Running { deadline: Option<Instant> },
    /// Still in flight, and lost if no result arrives by this deadline (rule T2).
    Overdue { deadline: Instant },
    /// The result is known.
    Confirmed,
}

impl Progress {
    pub(super) fn is_in_flight(self) -> bool {
        matches!(self, Progress::Running { .. } | Progress::Overdue { .. })
    }

    pub(super) fn deadline(self) -> Option<Instant> {
        match self {
            Progress::Running { deadline } => deadline,
            Progress::Overdue { deadline } => Some(deadline),
            Progress::Waiting | Progress::Confirmed => None,
        }
    }
}

/// A synapse's execution phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepState {
    Waiting,
    Fired,
    Confirmed,
    /// The synapse is held, or its node was lost.
    Abandoned,
}

impl StepState {
    pub(super) fn is_open(self) -> bool {
        matches!(self, StepState::Waiting | StepState::Fired)
    }
}

/// A synapse's state.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) state: StepState,
    pub(super) inputs_left: BTreeSet<ActionId>,
    pub(super) actions: Vec<Progress>,
    /// An abort cancels it.
    pub(super) obeys_aborts: bool,
    /// Exempt from `batch-limit`: pseudo actions cost nothing, and recovery waits for fencing.
    pub(super) unlimited: bool,
}

/// Whether an action goes on after an abort.
///
/// Pseudo actions cost nothing, and others may wait for them. A remote connection's migration is finished
/// because the scheduler routes actions through the target of a partial one, which is not connected yet: they
/// would fail, and get the node fenced.
fn survives_abort(action: &Action) -> bool {
    action.identity.kind == ActionKind::Pseudo || is_connection_action(action, "migrate_from")
}

/// Whether a synapse is the stop on the source of a live migration, which goes on after an abort too. In a later transition, that stop
/// would restart all that is ordered after the resource, and for ever if their own stops abort it.
fn completes_migration(synapse: &Synapse) -> bool {
    let follows_arrival = |action: &Action| {
        let resource = action.identity.operation_key.strip_suffix("_stop_0");
        let mut arrivals =
            synapse.inputs.iter().filter_map(|it| it.operation_key.strip_suffix("_migrate_from_0"));
        arrivals.any(|arrived| Some(arrived) == resource)
    };
    synapse.actions.iter().all(follows_arrival)
}

/// Whether an action is this operation of a remote connection.
pub(super) fn is_connection_action(action: &Action, operation: &str) -> bool {
    let is_connection = |resource: &GraphResource| {
        (resource.provider.as_deref(), resource.agent.as_deref()) == (Some("pacemaker"), Some("remote"))
    };
    action.identity.operation == operation && action.resource.as_deref().is_some_and(is_connection)
}

impl Step {
    pub(super) fn new(synapse: &Synapse) -> Step {
        Step {
            state: StepState::Waiting,
            inputs_left: synapse.inputs.iter().map(|input| input.id).collect(),
            actions: vec![Progress::Waiting; synapse.actions.len()],
            obeys_aborts: !synapse.actions.iter().all(survives_abort) && !completes_migration(synapse),
            unlimited: synapse
                .actions
                .iter()
                .all(|action| action.identity.kind == ActionKind::Pseudo || action.is_fencing()),
        }
    }
}

/// The handling of an action once its synapse fires.
pub(super) struct Handling {
    /// Whether it is a pseudo action.
    pub(super) passes: bool,
    /// Whether a result is awaited.
    pub(super) waits: bool,
    /// Whether it occupies a job slot on its node.
    pub(super) counts: bool,
    /// The time to wait for a result, excluding `cluster-delay`. `None` if no result is awaited, and for
    /// fencing, which the fencer times.
    pub(super) timeout: Option<Duration>,
}

pub(super) fn handling(action: &Action) -> Handling {
    let kind = action.identity.kind;
    let passes = kind == ActionKind::Pseudo;
    let waits = !passes && !action.meta("op_no_wait").is_some_and(is_true);
    let fencing = action.is_fencing();
    Handling {
        passes,
        waits,
        counts: waits && kind == ActionKind::Resource,
        timeout: (waits && !fencing).then(|| {
            ["timeout", "start_delay", crate::QUEUED_META].map(|name| span_ms(action, name)).into_iter().sum()
        }),
    }
}

/// Whether an action starts a recurring operation.
pub(super) fn is_recurring(action: &Action) -> bool {
    action.identity.kind == ActionKind::Resource
        && action.meta("interval").is_some_and(|interval| interval != "0")
}

fn span_ms(action: &Action, name: &str) -> Duration {
    Duration::from_millis(action.meta(name).and_then(|text| text.parse().ok()).unwrap_or(0))
}

fn is_true(text: &str) -> bool {
    model::parse_bool(text).unwrap_or(false)
}

/// Whether an action cannot be carried out without a node.
pub(super) fn needs_node(action: &Action, node_id: &str, node_name: &str) -> bool {
    let identity = &action.identity;
    let exempt = match identity.kind {
        ActionKind::Pseudo => true,
        ActionKind::Cluster => identity.operation.eq_ignore_ascii_case("stonith"),
        ActionKind::Resource => false,
    };
    let on = identity.node.as_ref().is_some_and(|node| node.id.eq_ignore_ascii_case(node_id));
    let through = identity.router_node.as_ref().is_some_and(|router| NodeName::same(router, node_name));
    !exempt && (on || through)
}
