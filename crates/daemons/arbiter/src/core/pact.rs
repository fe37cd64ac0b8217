// SPDX-License-Identifier: GPL-2.0-or-later
//! What a node has agreed with its peer: the pact on its disk, and the statements by which the two change theirs (rule W2).

use model::witness::Place;
use model::{Flaw, flaw};
use serde::{Deserialize, Serialize};

/// What a node lets its peer do without asking the witness. A later variant restricts the node more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Concession {
    Nothing,
    /// The peer may go on as without a witness, so this node claims none (rule W4).
    Contest,
    /// The peer may go on alone, and this node may not (rule W2).
    Yield,
}

/// A node's durable state.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Pact {
    pub place: Place,
    /// The ID of the other node.
    pub peer: u32,
    /// The highest generation of the record that either node is known to have seen.
    pub generation: u64,
    /// The most that the peer may believe this node to have conceded.
    pub bound: Concession,
    /// The peer's last concession.
    pub granted: Concession,
    /// This node has claimed the record, and has not begun to free it.
    pub holds: bool,
    /// See [`model::witness::Ruling::meeting`].
    pub meeting: u64,
    /// The peer may wait longer for its verdict (rule W1).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_peer_slow: bool,
}

impl Pact {
    /// Whether the record has been written since in a way that this disk would know of, unless it was restored. One write may have been
    /// under way when the node ended.
    pub(super) fn has_missed(&self, generation: u64) -> bool {
        generation > self.generation + 1 && !flaw::has(Flaw::WitnessTrustsSnapshot)
    }

    /// Leaves the node no way to go on alone before its next meeting. It may have conceded anything since this pact.
    pub(super) fn drop_rights(&mut self) {
        self.bound = self.bound.max(Concession::Contest);
        self.granted = Concession::Nothing;
        self.holds = false;
    }
}

/// Identifies a node's terms: its place and its concession, in one meeting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Serial {
    /// A random number that identifies the process.
    pub session: u64,
    pub number: u64,
}

/// Whether a node can use the witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Access {
    Good,
    /// It has not been good for a short time.
    Doubtful,
    Bad,
}

/// A node's message to its peer. All of it is on the sender's disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Statement {
    pub serial: Serial,
    /// The peer's terms that the sender has stored.
    pub answers: Option<Serial>,
    /// [`Place::id`]; `None` without a pact.
    pub place: Option<u64>,
    pub concession: Concession,
    pub generation: u64,
    pub holds: bool,
    /// The sender has found the record missing, unreadable or outdated.
    pub sees_damage: bool,
    pub access: Access,
    /// The sender asks to wait longer for its verdict, and (below) has stored that the receiver may.
    #[serde(default)]
    pub is_slow: bool,
    #[serde(default)]
    pub is_peer_slow: bool,
}
