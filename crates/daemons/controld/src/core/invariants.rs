// SPDX-License-Identifier: GPL-2.0-or-later
//! Relations between the controller's fields that hold after every input.

use super::Controld;
use super::dc::{Phase, Scheduling};
use super::state::State;

/// Returns the first invariant that does not hold.
pub(super) fn check(controller: &Controld) -> Result<(), String> {
    let (cx, state) = (&controller.cx, &controller.state);
    let require = |holds: bool, broken: &str| {
        if holds { Ok(()) } else { Err(format!("in {}, {broken}", state.name())) }
    };
    if matches!(state, State::Terminate) {
        return Ok(());
    }
    cx.view.peers.check_invariants()?;
    controller.election.as_ref().map_or(Ok(()), election::Election::check_invariants)?;
    require(!cx.io.has_internal(), "signals or messages are left unprocessed")?;
    require(cx.io.feature_set == cx.view.feature_set(), "messages carry another level's feature set")?;
    require(
        controller.election.is_some() == cx.view.local.is_some(),
        "the election does not match the local node",
    )?;
    require(!cx.executor.site.is_remote(), "a remote node's executor is left in the place of the local one")?;
    match state {
        State::Starting => require(cx.view.dc.is_none() && !cx.view.has_joined, "the node has a DC"),
        State::Election { .. } => require(cx.view.dc.is_none(), "the node follows a DC"),
        State::NotDc => {
            require(cx.view.has_joined, "the node has never joined")?;
            require(!cx.view.dc_is(&cx.view.local_name()), "the node follows itself")
        }
        State::Dc(dc) => {
            require(cx.view.dc.is_none() || cx.view.dc_is(&cx.view.local_name()), "the DC follows another")?;
            match &dc.phase {
                Phase::PolicyEngine(Scheduling::Querying { .. } | Scheduling::Asked { .. }) => {
                    let mut in_progress = dc.transitions.iter().filter(|known| known.walk.ending().is_none());
                    require(in_progress.all(|known| known.is_overlapped()), "the input omits a transition")
                }
                Phase::Idle { .. } => require(dc.is_complete(), "a transition is still in progress"),
                _ => Ok(()),
            }
        }
        State::Stopping => {
            require(cx.view.shutting_down && cx.executor.pending() > 0, "nothing delays the exit")
        }
        State::Pending { .. } | State::Terminate => Ok(()),
    }
}
