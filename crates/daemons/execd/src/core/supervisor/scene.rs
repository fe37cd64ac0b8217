// SPDX-License-Identifier: GPL-2.0-or-later
//! A supervisor's read-only view of the executor, and its decisions.

use crate::core::operation::{Ended, Op, OpNumber};
use crate::core::{Effect, Resource};
use messages::core::{EffectId, Level};
use messages::execd::WatchPolicy;
use model::Instant;
use model::check::Supervision;
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Debug)]
pub(in crate::core) enum Decision {
    Log(Level, String),
    /// Log that only polling remains, for this reason.
    FallBack(String),
    Begin(EffectId, Effect),
    /// Keep an execution going with this effect, for which the resource's other operations have to wait.
    Withhold(OpNumber, Effect),
    /// End an execution, and the equal ones behind it.
    Release(OpNumber, Ended),
    /// Report an operation's result.
    Report(OpNumber, Ended),
    /// Report a failure for a monitor, between its runs.
    FailMonitor(OpNumber, Ended),
    /// An event of this age suggests that a monitor will fail.
    Suspect(OpNumber, Duration),
    /// Have a monitor that waits run at this time.
    Reschedule(OpNumber, Instant),
    /// Run a monitor under this number for the start on probation, before all that is queued.
    Look(OpNumber),
    Cancel(OpNumber),
    /// Report a start again, as failed. `finder` is the monitor that has found that, whose result this replaces.
    FailStart {
        start: Box<Op>,
        finder: OpNumber,
        failure: Ended,
    },
}

/// One resource at one moment.
pub(in crate::core) struct Scene<'a> {
    pub id: &'a str,
    pub now: Instant,
    /// `None` while it is not registered.
    pub resource: Option<&'a Resource>,
    pub ops: &'a BTreeMap<OpNumber, Op>,
    /// Without one, as under Pacemaker's controller, unmanaged resources cannot be told from others, so none is watched or checked.
    pub policy: Option<&'a WatchPolicy>,
    pub last_effect: &'a mut u64,
    pub last_op: &'a mut u64,
    pub decisions: Vec<Decision>,
}

impl<'a> Scene<'a> {
    pub(super) fn decide(&mut self, decision: Decision) {
        self.decisions.push(decision);
    }

    pub(super) fn log(&mut self, level: Level, text: String) {
        self.decide(Decision::Log(level, text));
    }

    pub(super) fn begin(&mut self, effect: Effect) -> EffectId {
        *self.last_effect += 1;
        let id = EffectId(*self.last_effect);
        self.decide(Decision::Begin(id, effect));
        id
    }

    pub(super) fn settings(&self) -> Option<&'a Supervision> {
        self.policy?.supervised.get(WatchPolicy::key(self.id))
    }

    /// Returns an operation, unless it is of an earlier registration of this ID.
    pub(super) fn own_op(&self, number: OpNumber) -> Option<&'a Op> {
        self.ops.get(&number).filter(|_| self.resource.is_some_and(|resource| resource.owns(number)))
    }

    /// Returns an operation if it is a monitor of an active role, and has had a result.
    pub(super) fn active_monitor(&self, number: OpNumber) -> Option<&'a Op> {
        self.own_op(number).filter(|op| op.is_health_monitor() && !op.cancelled && op.last_rc().is_some())
    }

    pub(super) fn active_monitors(&self) -> impl Iterator<Item = (OpNumber, &'a Op)> {
        let numbers = self.resource.into_iter().flat_map(|resource| &resource.recurring);
        numbers.filter_map(|number| Some((*number, self.active_monitor(*number)?)))
    }
}
