// SPDX-License-Identifier: GPL-2.0-or-later
//! The state of one subdaemon, and its respawn backoff.

use super::RESPAWNS_MAX;
use messages::core::{EffectId, Service};
use model::Instant;
use std::time::Duration;

/// An exit sooner than this after the start suggests a crash loop.
const MIN_UPTIME: Duration = Duration::from_secs(2);
/// Consecutive early exits that are respawned without delay.
const EARLY_EXITS_MAX: u32 = 3;
/// The respawn delay in a crash loop. Each start is a membership change for the whole cluster.
const RESPAWN_DELAY: Duration = Duration::from_secs(1);

/// A daemon's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Process {
    None,
    Starting {
        /// The effect that starts it.
        by: EffectId,
    },
    Running {
        pid: u32,
        /// The effect that started the process; `None` if it was adopted.
        by: Option<EffectId>,
    },
}

impl Process {
    /// Returns the PID; `None` unless running.
    pub fn pid(self) -> Option<u32> {
        match self {
            Process::Running { pid, .. } => Some(pid),
            Process::None | Process::Starting { .. } => None,
        }
    }

    /// Whether this effect started it.
    pub fn is_started_by(self, effect: EffectId) -> bool {
        match self {
            Process::Starting { by } => by == effect,
            Process::Running { by, .. } => by == Some(effect),
            Process::None => false,
        }
    }
}

/// The conclusion from a liveness check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// The subdaemon accepts IPC connections.
    Serving,
    /// The process exists, but accepts no IPC connections.
    NotServing,
    /// The process does not exist.
    Gone,
    /// An unauthorized process serves the IPC endpoint.
    Unauthorized { pid: u32, uid: u32 },
}

/// A subdaemon.
#[derive(Clone, Debug)]
pub struct Child {
    pub service: Service,
    pub process: Process,
    /// Whether to respawn the subdaemon when it exits.
    pub may_respawn: bool,
    /// Whether it has been sent `SIGTERM`.
    pub is_stopping: bool,
    /// Consecutive failed liveness checks.
    pub checks_failed: u32,
    endings: u32,
    began_at: Instant,
    early_exits: u32,
    /// The time of a delayed respawn.
    pub respawn_at: Option<Instant>,
}

impl Child {
    /// Creates a subdaemon that is not running.
    pub fn new(service: Service) -> Child {
        Child {
            service,
            process: Process::None,
            may_respawn: true,
            is_stopping: false,
            checks_failed: 0,
            endings: 0,
            began_at: Instant::default(),
            early_exits: 0,
            respawn_at: None,
        }
    }

    /// Whether the subdaemon is down, and is to be respawned when the cluster layer returns.
    pub fn waits_for_cluster(&self) -> bool {
        self.process == Process::None && self.may_respawn && self.service.group().is_some()
    }

    /// Records the start time.
    pub fn begins(&mut self, now: Instant) {
        self.began_at = now;
    }

    /// Applies the backoff after an exit. Returns the time of the respawn; `None` for at once.
    pub fn pause(&mut self, now: Instant) -> Option<Instant> {
        let is_short = now.since(self.began_at) < MIN_UPTIME;
        self.early_exits = if is_short { self.early_exits + 1 } else { 0 };
        self.respawn_at = (self.early_exits > EARLY_EXITS_MAX).then(|| now + RESPAWN_DELAY);
        self.respawn_at
    }

    /// Records an exit, and returns whether the respawn limit is exceeded.
    pub fn gone(&mut self) -> bool {
        self.process = Process::None;
        self.checks_failed = 0;
        self.endings += 1;
        let is_exhausted = self.endings > RESPAWNS_MAX;
        self.may_respawn &= !is_exhausted;
        is_exhausted
    }
}
