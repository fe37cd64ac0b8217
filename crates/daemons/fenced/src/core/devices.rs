// SPDX-License-Identifier: GPL-2.0-or-later
//! The device registry: registrations from the CIB and from clients (mainly the executor), and the agents' metadata.

use super::configuration::Configuration;
use super::device::{Capabilities, Device};
use super::parameters::parameter_warnings;
use super::timers::Timer;
use super::watchdog::is_watchdog;
use super::{Effect, Fencer, Purpose};
use messages::core::Level;
use messages::fencer::{self, ActionResult, SupportFlags};
use model::{ExecStatus, Now};
use std::time::Duration;

/// The initial and maximum backoff after a failed metadata request.
const METADATA_BACKOFF: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(160));

/// The state of an agent's metadata.
#[derive(Debug)]
pub(super) enum Agent {
    /// The first request is pending, and searches wait for it.
    Asked,
    Known(Capabilities),
    /// The request has failed, and is retried after this delay.
    Unavailable(Duration),
}

/// The source of a device's registration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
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

impl Fencer {
    pub(super) fn register_device(
        &mut self,
        device: fencer::Device,
        origin: Origin,
        now: Now,
    ) -> Result<(), ActionResult> {
        let id = device.id.clone();
        let device = match is_watchdog(&device) {
            true => match self.take_watchdog(device)? {
                Some(device) => device,
                None => return Ok(()),
            },
            false => device,
        };
        if let Some(known) = self.devices.get_mut(&id).filter(|known| known.is_equal(&device)) {
            known.stale = false;
            known.flags.insert(origin.flag());
            return Ok(());
        }
        for complaint in parameter_warnings(&device.parameters) {
            self.log(Level::Warning, format!("Fence device '{id}': {complaint}"));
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
        notes.into_iter().for_each(|text| self.log(Level::Info, text));
        self.devices.insert(id.clone(), fresh);
        let count = self.devices.len();
        let plural = if count == 1 { "" } else { "s" };
        self.log(Level::Notice, format!("Added '{id}' to device list ({count} active device{plural})"));
        self.run_device(&id, now);
        Ok(())
    }

    pub(super) fn remove_device(&mut self, id: &str, origin: Origin, now: Now) {
        let Some(device) = self.devices.get_mut(id) else {
            let count = self.devices.len();
            self.log(Level::Info, format!("Device '{id}' not found ({count} active devices)"));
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
                self.log(Level::Warning, format!("Removal of device '{id}' purged operation '{action}'"));
            }
            let result = ActionResult::not_done(
                ExecStatus::NoFenceDevice,
                "Device was removed before action could be executed",
            );
            self.job_ended(job, None, result, now);
        }
        let count = self.devices.len();
        self.log(Level::Info, format!("Removed '{id}' from device list ({count} active devices)"));
    }

    /// Replaces the devices, levels and options that came from the CIB.
    pub(super) fn configure(&mut self, configuration: Configuration, now: Now) {
        for issue in configuration.issues {
            self.log(Level::Warning, issue);
        }
        for (id, reason) in configuration.ignored {
            self.log(Level::Info, format!("Ignoring fencing device {id} because {reason}"));
        }
        for device in self.devices.values_mut() {
            device.stale = device.flags.has(SupportFlags::CIB_REGISTERED);
        }
        self.configured_names = configuration.names;
        self.acls_are_enabled = configuration.acls_are_enabled;
        self.configure_watchdog(configuration.watchdog_timeout.as_deref());
        for device in configuration.devices {
            // A rejection has been logged already.
            let _ = self.register_device(device, Origin::Cib, now);
        }
        self.add_watchdog(now);
        let gone: Vec<String> =
            self.devices.values().filter(|device| device.stale).map(|device| device.id.clone()).collect();
        for id in gone {
            self.forget_stale(&id, now);
        }
        if let Some(when) = configuration.recheck_by {
            let wait_s = u64::try_from(when.saturating_sub(now.wall.secs)).unwrap_or_default().max(1);
            self.timers.set(Timer::Recheck, now.instant, Duration::from_secs(wait_s));
        } else {
            self.timers.clear(&Timer::Recheck);
        }
        for error in self.topology.set_from_cib(configuration.levels, configuration.attributes) {
            self.log(Level::Error, format!("Ignoring fencing levels with this target-pattern: {error}"));
        }
    }

    /// Removes a device that the CIB no longer has for this node, even if the executor has registered it: the cluster
    /// will stop it anyway.
    fn forget_stale(&mut self, id: &str, now: Now) {
        if let Some(device) = self.devices.get_mut(id) {
            device.flags.remove(SupportFlags::API_REGISTERED);
        }
        self.remove_device(id, Origin::Cib, now);
    }

    pub(super) fn request_metadata(&mut self, agent: &str) {
        self.start_effect(Purpose::Describe(agent.to_owned()), Effect::Describe { agent: agent.to_owned() });
    }

    pub(super) fn agent_described(&mut self, agent: &str, described: Result<Capabilities, String>, now: Now) {
        match described {
            Ok(capabilities) => {
                let mut notes = Vec::new();
                for device in self.devices.values_mut().filter(|device| device.agent == agent) {
                    device.learn(&capabilities);
                    notes.extend(requirements(device));
                }
                notes.into_iter().for_each(|text| self.log(Level::Info, text));
                self.agents.insert(agent.to_owned(), Agent::Known(capabilities));
            }
            Err(reason) => {
                let wait = match self.agents.get(agent) {
                    Some(Agent::Unavailable(last)) => last.saturating_mul(2).min(METADATA_BACKOFF.1),
                    _ => {
                        self.log(
                            Level::Error,
                            format!("Could not retrieve metadata for fencing agent {agent}: {reason}"),
                        );
                        METADATA_BACKOFF.0
                    }
                };
                self.agents.insert(agent.to_owned(), Agent::Unavailable(wait));
                self.timers.set(Timer::Describe(agent.to_owned()), now.instant, wait);
            }
        }
        self.continue_searches(now);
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
