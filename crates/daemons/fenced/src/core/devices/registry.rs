// SPDX-License-Identifier: GPL-2.0-or-later
//! The device registry: registrations from the CIB and from clients (mainly the executor), and the agents' metadata.

use super::Runner;
use super::device::{Capabilities, Device};
use super::parameters::parameter_warnings;
use crate::core::Effect;
use crate::core::io::Purpose;
use crate::core::timers::Timer;
use crate::core::watchdog::is_watchdog;
use messages::core::Level;
use messages::fencer::{self, ActionResult, SupportFlags};
use model::ExecStatus;
use std::time::Duration;

/// The initial and maximum backoff after a failed metadata request.
const METADATA_BACKOFF: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(160));

/// The state of an agent's metadata.
#[derive(Clone, Debug)]
pub(super) enum Agent {
    /// The first request is pending, and searches wait for it.
    Asked,
    Known(Capabilities),
    /// The request has failed, and is retried after this delay.
    Unavailable(Duration),
}

/// The source of a device's registration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::core) enum Origin {
    Cib,
    Client,
}

impl Origin {
    fn flag(self) -> SupportFlags {
        match self {
            Origin::Cib => SupportFlags::CIB_REGISTERED,
            Origin::Client => SupportFlags::API_REGISTERED,
        }
    }
}

impl Runner<'_> {
    pub fn register_device(&mut self, device: fencer::Device, origin: Origin) {
        let id = device.id.clone();
        if is_watchdog(&device) {
            let capabilities = Capabilities { flags: SupportFlags::REBOOT, ..Capabilities::default() };
            self.agents.insert(device.agent.clone(), Agent::Known(capabilities));
        }
        if let Some(known) = self.devices.get_mut(&id).filter(|known| known.is_equal(&device)) {
            known.stale = false;
            known.flags.insert(origin.flag());
            return;
        }
        for complaint in parameter_warnings(&device.parameters) {
            self.io.log(Level::Warning, format!("Fence device '{id}': {complaint}"));
        }
        let mut fresh = Device::new(device);
        fresh.flags.insert(origin.flag());
        if let Some(old) = self.devices.remove(&id) {
            // Queued jobs survive a change of parameters.
            fresh.queue = old.queue;
            for flag in [SupportFlags::API_REGISTERED, SupportFlags::CIB_REGISTERED] {
                if old.flags.has(flag) {
                    fresh.flags.insert(flag);
                }
            }
        }
        let mut notes = Vec::new();
        match self.agents.get(&fresh.agent) {
            Some(Agent::Known(capabilities)) => {
                fresh.learn(capabilities);
                notes = requirements(&fresh);
            }
            Some(Agent::Asked | Agent::Unavailable(_)) => {}
            None => {
                self.agents.insert(fresh.agent.clone(), Agent::Asked);
                self.request_metadata(&fresh.agent);
            }
        }
        notes.into_iter().for_each(|text| self.io.log(Level::Info, text));
        self.devices.insert(id.clone(), fresh);
        let count = self.devices.len();
        let plural = if count == 1 { "" } else { "s" };
        self.io.log(Level::Notice, format!("Added '{id}' to device list ({count} active device{plural})"));
        self.run_device(&id);
    }

    pub fn remove_device(&mut self, id: &str, origin: Origin) {
        let Some(device) = self.devices.get_mut(id) else {
            let count = self.devices.len();
            self.io.log(Level::Info, format!("Device '{id}' not found ({count} active devices)"));
            return;
        };
        device.flags.remove(origin.flag());
        if origin == Origin::Client {
            device.flags.remove(SupportFlags::VERIFIED);
        }
        let by = |flag| device.flags.has(flag);
        if by(SupportFlags::API_REGISTERED) || by(SupportFlags::CIB_REGISTERED) {
            return;
        }
        let queue = self.devices.remove(id).map(|device| device.queue).unwrap_or_default();
        for job in queue {
            if let Some(job) = self.jobs.get(&job) {
                let action = job.action.clone();
                self.io.log(Level::Warning, format!("Removal of device '{id}' purged operation '{action}'"));
            }
            let result = ActionResult::not_done(
                ExecStatus::NoFenceDevice,
                "Device was removed before action could be executed",
            );
            self.job_ended(job, None, result);
        }
        let count = self.devices.len();
        self.io.log(Level::Info, format!("Removed '{id}' from device list ({count} active devices)"));
    }

    /// Removes the devices that the CIB no longer has for this node, even if the executor has registered them: the cluster
    /// will stop them anyway.
    pub fn forget_stale(&mut self) {
        let mut gone = Vec::new();
        for device in self.devices.values_mut().filter(|device| device.stale) {
            device.flags.remove(SupportFlags::API_REGISTERED);
            gone.push(device.id.clone());
        }
        for id in gone {
            self.remove_device(&id, Origin::Cib);
        }
    }

    pub fn request_metadata(&mut self, agent: &str) {
        self.io
            .start_effect(Purpose::Describe(agent.to_owned()), Effect::Describe { agent: agent.to_owned() });
    }

    pub fn agent_described(&mut self, agent: &str, described: Result<Capabilities, String>) {
        match described {
            Ok(capabilities) => {
                let mut notes = Vec::new();
                for device in self.devices.values_mut().filter(|device| device.agent == agent) {
                    device.learn(&capabilities);
                    notes.extend(requirements(device));
                }
                notes.into_iter().for_each(|text| self.io.log(Level::Info, text));
                self.agents.insert(agent.to_owned(), Agent::Known(capabilities));
            }
            Err(reason) => {
                let wait = match self.agents.get(agent) {
                    Some(Agent::Unavailable(last)) => last.saturating_mul(2).min(METADATA_BACKOFF.1),
                    _ => {
                        self.io.log(
                            Level::Error,
                            format!("Could not retrieve metadata for fencing agent {agent}: {reason}"),
                        );
                        METADATA_BACKOFF.0
                    }
                };
                self.agents.insert(agent.to_owned(), Agent::Unavailable(wait));
                self.io.set_timer(Timer::Describe(agent.to_owned()), wait);
            }
        }
        self.continue_searches();
    }

    /// Whether the first metadata request for the device's agent is pending.
    pub(super) fn is_unknown(&self, device: &str) -> bool {
        let agent = self.devices.get(device).and_then(|device| self.agents.get(&device.agent));
        matches!(agent, Some(Agent::Asked))
    }
}

/// Returns log messages about a device's unfencing and on-target actions.
fn requirements(device: &Device) -> Vec<String> {
    let mut notes = Vec::new();
    if device.is_required("on") {
        notes.push(format!("Fencing device '{}' requires unfencing", device.id));
    }
    if !device.on_target.is_empty() {
        let actions = device.on_target.join(" ");
        notes.push(format!(
            "Fencing device '{}' requires actions ({actions}) to be executed on target",
            device.id
        ));
    }
    notes
}
