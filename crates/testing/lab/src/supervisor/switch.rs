// SPDX-License-Identifier: GPL-2.0-or-later
//! The power switch that fence agents use, with injectable faults. The trace records what it really did.

use super::machine::Machine;
use crate::request::{Power, SwitchMode};
use crate::trace::Trace;
use anyhow::{Result, bail};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The additional delay of a slow switch.
const SLOW: Duration = Duration::from_secs(10);

pub struct Switch(Mutex<SwitchMode>);

impl Default for Switch {
    fn default() -> Switch {
        Switch(Mutex::new(SwitchMode::Good))
    }
}

impl Switch {
    pub fn set_mode(&self, mode: SwitchMode) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = mode;
    }

    /// Carries out a fence agent's request. `off` and `reboot` wait until all processes of the machine have exited.
    pub fn fence(&self, power: Power, machine: &Arc<Machine>, by: &str, trace: &Trace) -> Result<String> {
        if power == Power::Status {
            return Ok(if machine.is_on() { "on" } else { "off" }.to_owned());
        }
        let mode = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if mode == SwitchMode::Slow {
            std::thread::sleep(SLOW);
        }
        let (result, outcome) = match mode {
            SwitchMode::Broken => (Err(anyhow::anyhow!("the switch is broken")), "failed"),
            SwitchMode::Lying => (Ok(()), "lied"),
            SwitchMode::Good | SwitchMode::Slow => match apply(power, machine) {
                Ok(()) => (Ok(()), "done"),
                Err(error) => (Err(error), "failed"),
            },
        };
        // Written before the reply, so that its consequences come later in the trace.
        trace.line(&[by, "fenced", machine.name(), power.as_str(), outcome]);
        result.map(|()| String::new())
    }
}

fn apply(power: Power, machine: &Arc<Machine>) -> Result<()> {
    match power {
        Power::On => machine.boot(),
        Power::Off => machine.off("fenced"),
        Power::Reboot => machine.off("fenced").and_then(|()| machine.boot()),
        Power::Status => bail!("'status' does not change the power state"),
    }
}
