// SPDX-License-Identifier: GPL-2.0-or-later
//! Monitors and probes of a remote connection: each run pokes the remote executor and waits for its reply.

mod runs;

use super::op::Op;
use model::Instant;
use std::time::Duration;

/// A repeated run may be early by its interval divided by this, so that the connections of a controller share one wake-up.
const SLACK_DIVISOR: u32 = 10;

#[derive(Clone, Debug)]
pub(super) struct Monitor {
    pub op: Op,
    phase: Phase,
    /// Only the first success is reported.
    has_reported: bool,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    DueAt(Instant),
    Poked { call: i32, deadline: Instant },
}

impl Monitor {
    pub fn new(op: Op) -> Monitor {
        Monitor { phase: Phase::DueAt(op.not_before), op, has_reported: false }
    }

    /// Whether a run is due, or nearly so.
    pub fn may_run(&self, now: Instant) -> bool {
        let interval = Duration::from(self.op.exec.interval);
        let slack = if self.has_reported { interval / SLACK_DIVISOR } else { Duration::ZERO };
        matches!(self.phase, Phase::DueAt(at) if at <= now + slack)
    }

    pub fn next_timeout(&self) -> Instant {
        match self.phase {
            Phase::DueAt(at) | Phase::Poked { deadline: at, .. } => at,
        }
    }
}
