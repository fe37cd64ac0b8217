// SPDX-License-Identifier: GPL-2.0-or-later
//! The arbiter's inputs and actions.

use super::{Pact, Sight, Situation, Statement, Swap};
use messages::core::Membership;
use model::Level;
use model::witness::Place;
use std::time::Duration;

/// The settings of Corosync that are in effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RingSettings {
    /// The sum of `token`, `consensus` and `join`.
    pub detection: Duration,
    pub has_quorum_device: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Read(Sight),
    /// The new version.
    Written(String),
    /// The record had another version.
    Conflict,
    /// A write may have taken effect all the same, or may yet.
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    Tick,
    Settings(RingSettings),
    /// As Corosync reports it, for the arbiters' group.
    Membership(Membership),
    /// A statement of the node with this ID.
    Statement(u32, Statement),
    /// `None` while the CIB manager does not answer.
    Situation(Option<Situation>),
    /// The result of [`Action::Ask`].
    Answer(Answer),
    /// [`Action::Save`] has succeeded.
    Saved,
    /// The service is to end, after the cluster's daemons unless their CIB manager still runs.
    Stop {
        has_cib: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Send(Statement),
    /// Replace the pact durably, or delete it. A failure is retried.
    Save(Option<Pact>),
    /// Read the record, or write it, within this time.
    Ask(Place, Option<Swap>, Duration),
    /// Have Corosync give quorum to this lone node, for the programs that ask it directly.
    CancelWaitForAll,
    Log(Level, String),
    Exit,
}
