// SPDX-License-Identifier: GPL-2.0-or-later
//! The inputs of the controller's state machine, and the names of its states. In logs, both are Pacemaker's.

use messages::controller::Envelope;
use messages::core::Service;
use model::ExitCode;
use std::fmt;

/// A state without its data. Each phase of the DC is a state of its own here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StateName {
    Starting,
    Pending,
    Election,
    NotDc,
    Integration,
    FinalizeJoin,
    PolicyEngine,
    TransitionEngine,
    Idle,
    Stopping,
    /// Only logged, on the way to an exit after an error.
    Recovery,
    Terminate,
}

impl StateName {
    pub fn as_str(self) -> &'static str {
        match self {
            StateName::Starting => "S_STARTING",
            StateName::Pending => "S_PENDING",
            StateName::Election => "S_ELECTION",
            StateName::NotDc => "S_NOT_DC",
            StateName::Integration => "S_INTEGRATION",
            StateName::FinalizeJoin => "S_FINALIZE_JOIN",
            StateName::PolicyEngine => "S_POLICY_ENGINE",
            StateName::TransitionEngine => "S_TRANSITION_ENGINE",
            StateName::Idle => "S_IDLE",
            StateName::Stopping => "S_STOPPING",
            StateName::Recovery => "S_RECOVERY",
            StateName::Terminate => "S_TERMINATE",
        }
    }

    /// Whether the node may begin operations other than stops.
    pub fn allows_operations(self) -> bool {
        matches!(self, StateName::NotDc | StateName::PolicyEngine | StateName::TransitionEngine)
    }
}

impl fmt::Display for StateName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// An input of the state machine.
pub(super) enum Signal {
    /// Wait for a DC.
    Pending,
    /// Start an election.
    Election,
    /// No DC has answered in time.
    DcTimeout,
    ElectionWon,
    ElectionLost,
    /// A node needs a join offer: the one that has announced itself, or any that has none.
    NodeJoin(Option<String>),
    JoinOffer(Box<Envelope>),
    JoinRequest(Box<Envelope>),
    /// The DC has accepted or rejected this node.
    JoinResult(Box<Envelope>),
    /// A node has sent its history.
    JoinConfirm(Box<Envelope>),
    /// This node has joined another node's DC.
    NotDc,
    /// All nodes have answered their offers.
    Integrated,
    /// All nodes have sent their history.
    Finalized,
    /// Run the scheduler.
    PeCalc,
    /// The scheduler has answered.
    PeSuccess(Box<Envelope>),
    /// The transition has ended, and no other has to follow.
    TeSuccess,
    /// Request shutdown from the DC.
    Shutdown,
    /// Exit once the pending operations have ended.
    Stop,
    /// Exit with an error.
    Error(String),
    /// Exit with an error, because a required daemon is gone.
    Lost(Service),
    /// Exit at once with this code.
    Exit(ExitCode),
}

impl Signal {
    pub fn name(&self) -> &'static str {
        match self {
            Signal::Pending => "I_PENDING",
            Signal::Election => "I_ELECTION",
            Signal::DcTimeout => "I_DC_TIMEOUT",
            Signal::ElectionWon => "I_ELECTION_DC",
            Signal::ElectionLost => "I_RELEASE_DC",
            Signal::NodeJoin(_) => "I_NODE_JOIN",
            Signal::JoinOffer(_) => "I_JOIN_OFFER",
            Signal::JoinRequest(_) => "I_JOIN_REQUEST",
            Signal::JoinResult(_) | Signal::JoinConfirm(_) => "I_JOIN_RESULT",
            Signal::NotDc => "I_NOT_DC",
            Signal::Integrated => "I_INTEGRATED",
            Signal::Finalized => "I_FINALIZED",
            Signal::PeCalc => "I_PE_CALC",
            Signal::PeSuccess(_) => "I_PE_SUCCESS",
            Signal::TeSuccess => "I_TE_SUCCESS",
            Signal::Shutdown => "I_SHUTDOWN",
            Signal::Stop => "I_STOP",
            Signal::Error(_) | Signal::Lost(_) => "I_ERROR",
            Signal::Exit(_) => "I_TERMINATE",
        }
    }
}

impl fmt::Debug for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
