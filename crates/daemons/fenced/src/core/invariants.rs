// SPDX-License-Identifier: GPL-2.0-or-later
//! Relations between the fencer's tables that hold after every input.

use super::job::JobState;
use super::timers::Timer;
use super::{Fencer, Purpose};
use messages::fencer::WATCHDOG_ID;

impl Fencer {
    /// Returns the first invariant that does not hold.
    pub(super) fn validate(&self) -> Result<(), String> {
        for (id, operation) in self.operations.iter().filter(|(_, operation)| operation.state.is_pending()) {
            if *id != operation.id {
                return Err(format!("operation {} is filed as {id}", operation.id));
            }
            if operation.is_owner && !self.is_local(&operation.origin) {
                return Err(format!("operation {id} is owned here, but its origin is {}", operation.origin));
            }
            let is_planned =
                |id: &&String| operation.level_devices.contains(id) || operation.automatic.contains(id);
            if let Some(device) = operation.devices.iter().find(|id| !is_planned(id)) {
                return Err(format!("operation {id} is to use {device}, which is not in its level"));
            }
        }
        for (number, job) in &self.jobs {
            let has_agent =
                || self.effects.values().any(|purpose| matches!(purpose, Purpose::Job(job) if job == number));
            // The watchdog has no agent: its job ends with the node.
            if job.device != WATCHDOG_ID && (job.state == JobState::Running) != has_agent() {
                return Err(format!("job {number} is {:?}, which does not match its agent", job.state));
            }
            if job.state == JobState::Delayed && !self.timers.is_set(&Timer::Job(*number)) {
                return Err(format!("job {number} is delayed without a timer"));
            }
        }
        for timer in self.timers.iter() {
            // The end of this wait counts as fencing.
            if let Timer::SelfFencing(id) = timer
                && self.operations.get(id).is_some_and(|operation| !operation.state.is_pending())
            {
                return Err(format!("operation {id} has ended, but still waits for a watchdog"));
            }
        }
        match self.admission.numbers().find(|number| !self.timers.is_set(&Timer::Admission(*number))) {
            Some(number) => Err(format!("request {number} waits for the CIB manager without a timeout")),
            None => Ok(()),
        }
    }
}
