// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's call to the scheduler: when it is made, and which answer counts.

mod steps;

use graph::UnfinishedAction;
use model::Instant;
use std::collections::BTreeSet;

/// The progress of a scheduler run.
#[derive(Clone, Debug)]
pub(in crate::core) enum Scheduling {
    /// CIB updates and fail counts, the quick actions of an aborted transition, a grace period, `transition-delay` or the
    /// backoff have to end first.
    WaitingForUpdates,
    /// This call queries the CIB. The actions were unfinished when it was made, so the reply may lack their results.
    Querying { call: i32, unfinished: BTreeSet<UnfinishedAction> },
    /// The request with this reference is at the scheduler.
    Asked { reference: String, deadline: Instant },
}

/// The requests since the scheduler's last answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unanswered {
    since: Instant,
    /// How often the connection has broken, as it does at a message that cannot be delivered.
    lost: u32,
}
