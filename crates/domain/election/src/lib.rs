// SPDX-License-Identifier: GPL-2.0-or-later
//! Leader election among equal daemons: the DC among controllers, the writer among attribute managers.
//!
//! Decides which of two nodes is the better leader, when an election is won or lost, and which messages to send.
//! The owner supplies the peers' messages, the membership and the time, drains [`Election::poll`], and decides when
//! an election is needed.
//!
//! The ranking is Pacemaker's, so that all nodes of a mixed cluster agree: the lower feature set wins (no node has to
//! understand a DC newer than itself), then the greater CPU time, then the name that sorts first.

mod age;
mod concessions;
mod election;
mod rank;
mod storm;
#[cfg(test)]
mod tests;
mod vote;

pub use election::{DEFAULT_TIMEOUT, Election};
pub use vote::{Vote, VoteError, VoteKind};

use messages::controller::Envelope;
use messages::core::Level;
use std::sync::Arc;

/// The local node's state in an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionState {
    /// No election has been held, or the last one was stopped.
    Idle,
    /// The local node has to vote: the owner should call [`Election::start`].
    Challenged,
    /// The local node has voted, and waits for its peers' no-votes.
    InProgress,
    /// The local node is the leader.
    Won,
    /// The local node has conceded.
    Lost,
}

/// A request to the election's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send this message to all peers and to the local node. The receiver sets `src`.
    Broadcast(Envelope),
    /// Send a message to one peer.
    Send {
        /// The peer's name.
        to: Arc<str>,
        message: Envelope,
    },
    /// Call [`Election::start`] as soon as the owner is ready to lead.
    Challenged,
    /// The local node has won.
    Won,
    /// The local node has lost.
    Lost {
        /// The name of the node whose vote it conceded to.
        to: Arc<str>,
    },
    /// Write a log message.
    Log { level: Level, text: String },
}
