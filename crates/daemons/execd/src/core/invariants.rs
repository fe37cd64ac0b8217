// SPDX-License-Identifier: GPL-2.0-or-later
//! Relations between the executor's operations, queues, agents and timers that hold after every input.

use super::operation::{Op, OpNumber, State};
use super::{Executor, Resource};

impl Executor {
    pub(super) fn check_state(&self) -> Result<(), String> {
        self.ops.iter().try_for_each(|(number, op)| self.check_op(*number, op))?;
        let timers = self.ops.values().filter(|op| op.timer.is_some()).count();
        if timers != self.timers.len() {
            return Err(format!("{} timers are set for {timers} operations", self.timers.len()));
        }
        self.supervisors.check_invariants(&self.ops)?;
        self.resources.iter().try_for_each(|(id, resource)| self.check_resource(id, resource))
    }

    fn check_op(&self, number: OpNumber, op: &Op) -> Result<(), String> {
        let problem = |text: &str| Err(format!("{} in state {:?} {text}", op.key(), op.state));
        if op.timer != op.state.timer() || op.timer.is_some_and(|at| !self.timers.contains(&(at, number))) {
            return problem("has the wrong timer");
        }
        let resource = || self.resources.get(&op.exec.resource);
        match op.state {
            // A resource has one occupant, so at most one agent runs for it.
            State::Running { effect } => match self.occupied.get(&op.exec.resource) {
                Some(occupant) if (occupant.effect, occupant.number) == (effect, number) => Ok(()),
                _ => problem("does not occupy its resource"),
            },
            State::Delayed { .. } | State::Queued | State::HeldUp { .. }
                if !resource().is_some_and(|resource| resource.queue.contains(&number)) =>
            {
                problem("is in no queue")
            }
            State::Waiting { .. }
                if !resource().is_some_and(|resource| resource.recurring.contains(&number)) =>
            {
                problem("is not listed as recurring, and cannot be cancelled")
            }
            _ => Ok(()),
        }
    }

    fn check_resource(&self, id: &str, resource: &Resource) -> Result<(), String> {
        let state = |number| self.ops.get(number).map(|op| op.state);
        let is_queued = |state| matches!(state, State::Delayed { .. } | State::Queued | State::HeldUp { .. });
        if resource.active.as_ref().is_some_and(|number| !state(number).is_some_and(State::is_active)) {
            return Err(format!("the active operation of {id} is not being executed"));
        }
        if !resource.queue.iter().all(|number| state(number).is_some_and(is_queued)) {
            return Err(format!("the queue of {id} has an operation that is not waiting for its turn"));
        }
        if !resource.recurring.iter().all(|number| self.ops.get(number).is_some_and(Op::recurs)) {
            return Err(format!("a recurring operation of {id} is unknown or has no interval"));
        }
        let is_ready = resource.queue.front().is_some_and(|number| state(number) == Some(State::Queued));
        if is_ready && resource.active.is_none() && !self.occupied.contains_key(id) {
            return Err(format!("{id} is idle although an operation is ready"));
        }
        Ok(())
    }
}
