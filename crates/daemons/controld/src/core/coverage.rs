// SPDX-License-Identifier: GPL-2.0-or-later
//! The states of the controller's state machines, for the simulator's coverage report.

use super::Controld;
use super::dc::{Dc, Phase, Scheduling};
use super::liveness::{JoinPhase, Peer, Peers};
use super::state::State;
use election::ElectionState;
use graph::ActionKind;
use graph::walk::{Ending, Walk};
use model::MachineState as Is;

pub(super) fn states(controller: &Controld) -> Vec<Is> {
    let view = &controller.cx.view;
    let mut states = Vec::new();
    states.extend(match &controller.state {
        State::Starting => Some(Is::Starting),
        State::Pending { offered: false, .. } => Some(Is::WaitsForDc),
        State::Pending { offered: true, .. } => Some(Is::Offered),
        State::Election { former } => former.is_some().then_some(Is::DcVotesAgain),
        State::NotDc => Some(Is::Follows),
        State::Dc(_) => Some(Is::Leads),
        State::Stopping | State::Terminate => Some(Is::Ending),
    });
    states.extend(view.shutting_down.then_some(Is::RequestsShutdown));
    states.extend(controller.election.as_ref().map(|election| match election.state() {
        ElectionState::Idle => Is::NoVote,
        ElectionState::Challenged | ElectionState::InProgress => Is::Votes,
        ElectionState::Won => Is::Won,
        ElectionState::Lost => Is::Lost,
    }));
    if let State::Dc(dc) = &controller.state {
        states.push(of_dc(dc, &view.peers));
        states.extend(view.peers.iter().filter_map(of_peer));
        states.extend(dc.transitions.iter().flat_map(|transition| of_walk(&transition.walk)));
    }
    states
}

fn of_dc(dc: &Dc, peers: &Peers) -> Is {
    match dc.phase {
        Phase::Integration { .. } => Is::Integration,
        Phase::FinalizeJoin { stalled: true, .. } => Is::JoinStalled,
        Phase::FinalizeJoin { .. } if dc.join.have_cib => Is::Finalization,
        Phase::FinalizeJoin { .. } => Is::JoinSyncs,
        Phase::PolicyEngine(Scheduling::WaitingForUpdates) => {
            if peers.grace_deadline().is_some() {
                Is::WaitsForNodes
            } else if dc.backoff.deadline().is_some() {
                Is::Pauses
            } else {
                Is::WaitsForUpdates
            }
        }
        Phase::PolicyEngine(Scheduling::Querying { .. }) => Is::ReadsCib,
        Phase::PolicyEngine(Scheduling::Asked { .. }) => Is::SchedulerAsked,
        Phase::TransitionEngine => Is::Walks,
        Phase::Idle { .. } => Is::Idle,
    }
}

fn of_peer(peer: &Peer) -> Option<Is> {
    match peer.join() {
        JoinPhase::None => peer.is_unresponsive().then_some(Is::Unresponsive),
        JoinPhase::Nack => Some(Is::Refused),
        JoinPhase::Welcomed => Some(Is::Welcomed),
        JoinPhase::Integrated => Some(Is::Integrated),
        JoinPhase::Finalized => Some(Is::Finalized),
        JoinPhase::Confirmed => Some(Is::Confirmed),
    }
}

fn of_walk(walk: &Walk) -> Vec<Is> {
    match walk.ending() {
        Some(Ending::Complete) => return vec![Is::Complete],
        Some(Ending::Stopped) => return vec![Is::Stopped],
        Some(Ending::Terminated) => return vec![Is::Terminated],
        None => {}
    }
    let of_actions = walk.actions().filter_map(|(action, _)| match action.identity.id {
        id if walk.has_failed(id) => Some(Is::ActionFailed),
        id if !walk.is_in_flight(id) => None,
        _ if action.is_fencing() => Some(Is::FencingAwaited),
        _ => (action.identity.kind == ActionKind::Resource).then_some(Is::AgentAwaited),
    });
    of_actions.chain(walk.abort_reason().map(|_| Is::Aborted)).collect()
}
