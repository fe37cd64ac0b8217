// SPDX-License-Identifier: GPL-2.0-or-later
//! An operation of a remote connection's agent.

use messages::execd::Exec;
use model::{Instant, WallTime};

/// A requested operation.
#[derive(Clone, Debug)]
pub(super) struct Op {
    pub exec: Exec,
    pub call_id: i32,
    pub started: WallTime,
    /// The end of its `start-delay`.
    pub not_before: Instant,
}
