// SPDX-License-Identifier: GPL-2.0-or-later
//! The states of the controller's state machine.

use super::dc::Dc;
use super::signal::StateName;
use messages::controller::Envelope;
use model::Instant;

/// A state, with the data that exists only in it.
pub(super) enum State {
    /// Waiting for the local daemons and the first membership.
    Starting,
    /// Waiting for a DC's join offer, or for the result of the join.
    Pending {
        dc_deadline: Instant,
        /// A DC has made an offer. On a timeout the node announces itself again and starts no election.
        offered: bool,
        /// The DC's acknowledgement of a join, and the CIB call that its confirmation waits for (rule J2).
        held_join: Option<(Box<Envelope>, i32)>,
    },
    /// Voting. A DC keeps its state until it has lost.
    Election {
        former: Option<Box<Dc>>,
    },
    NotDc,
    Dc(Box<Dc>),
    /// Waiting for the last operations before the exit.
    Stopping,
    Terminate,
}

impl State {
    pub fn name(&self) -> StateName {
        match self {
            State::Starting => StateName::Starting,
            State::Pending { .. } => StateName::Pending,
            State::Election { .. } => StateName::Election,
            State::NotDc => StateName::NotDc,
            State::Dc(dc) => dc.phase.name(),
            State::Stopping => StateName::Stopping,
            State::Terminate => StateName::Terminate,
        }
    }

    /// Returns the DC's state. A DC remains one until it has lost an election.
    pub fn dc(&mut self) -> Option<&mut Dc> {
        match self {
            State::Dc(dc) | State::Election { former: Some(dc) } => Some(dc),
            _ => None,
        }
    }

    pub fn is_dc(&self) -> bool {
        matches!(self, State::Dc(_) | State::Election { former: Some(_) })
    }

    pub fn is_exiting(&self) -> bool {
        matches!(self, State::Stopping | State::Terminate)
    }
}
