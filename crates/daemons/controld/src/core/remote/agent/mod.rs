// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:pacemaker:remote`, the resource agent of remote connections, which is part of the controller: where the resource runs, the
//! controller is connected. Pacemaker's is `daemons/controld/controld_remote_ra.c`.
//!
//! Takes executor requests and answers as an executor does. Decides: the order of a connection's operations, when to retry, what
//! the end of a connection means. Leaves to others: monitors (`monitor`), the node's state in the CIB (`nodes`).

mod actions;

use super::monitor::Monitor;
use super::nodes::Registration;
use super::op::Op;
use crate::core::RemoteEnd;
use messages::execd::{self, OpResult, Reply};
use model::Instant;
use std::collections::VecDeque;

/// Replies and results of the agent, not yet processed.
#[derive(Clone, Debug)]
pub(super) enum AgentOutput {
    Reply { call: i32, reply: Reply },
    Result(Box<OpResult>),
}

/// A start or `migrate_from` in progress.
#[derive(Clone, Debug)]
struct Start {
    op: Op,
    end: RemoteEnd,
    deadline: Instant,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Connecting,
    RetryAt(Instant),
    /// The remote executor has accepted this controller; `call` asks the CIB for the node's last state.
    ReadingState {
        call: i32,
        registration: Registration,
    },
}

/// The progress of a migration to another controller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Takeover {
    #[default]
    No,
    Expected,
    Done,
}

/// One connection's agent.
#[derive(Clone, Debug, Default)]
pub(super) struct Agent {
    /// Operations that wait for a start or stop in progress, or for their `start-delay`.
    queue: VecDeque<Op>,
    start: Option<Start>,
    /// A stop that waits for another controller to take over, and its deadline.
    stop: Option<(Op, Instant)>,
    pub monitors: Vec<Monitor>,
    takeover: Takeover,
    /// Started, and neither stopped nor lost since.
    pub is_active: bool,
    /// Mirrors `node_in_maintenance` in the CIB while the connection is active.
    pub is_in_maintenance: bool,
    /// The executor was told in maintenance that it may exit. It waits for its SBD first, and maintenance can end meanwhile.
    pub may_exit: bool,
}

impl Agent {
    pub fn next_timeout(&self) -> Option<Instant> {
        let start = self.start.as_ref().map(|start| match start.stage {
            Stage::RetryAt(at) => at,
            _ => start.deadline,
        });
        let stop = self.stop.as_ref().map(|(_, until)| *until);
        let queued = self.queue.front().filter(|_| !self.is_busy()).map(|op| op.not_before);
        self.monitors.iter().map(Monitor::next_timeout).chain(start).chain(stop).chain(queued).min()
    }

    pub fn has_work(&self, now: Instant) -> bool {
        self.next_timeout().is_some_and(|at| at <= now)
            || self.monitors.iter().any(|monitor| monitor.may_run(now))
    }

    pub fn is_taken_over(&self) -> bool {
        self.takeover == Takeover::Done
    }

    fn is_busy(&self) -> bool {
        self.start.is_some() || self.stop.is_some()
    }

    /// Whether the connection is active, or has operations that still have to return a result.
    pub fn is_in_use(&self) -> bool {
        self.is_active || self.is_busy() || !self.queue.is_empty() || !self.monitors.is_empty()
    }

    /// Takes the next operation that may begin. Monitors wait out their delay without blocking the queue.
    fn next_op(&mut self, now: Instant) -> Option<Op> {
        let next = self.queue.front().filter(|_| !self.is_busy())?;
        if next.not_before <= now || next.exec.action == "monitor" { self.queue.pop_front() } else { None }
    }
}

/// Whether a resource is a remote connection, which no executor knows.
pub(in crate::core) fn is_connection(agent: &execd::Agent) -> bool {
    agent.class == "ocf" && agent.provider.as_deref() == Some("pacemaker") && agent.kind == "remote"
}
