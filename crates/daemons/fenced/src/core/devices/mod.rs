// SPDX-License-Identifier: GPL-2.0-or-later
//! This node's fence devices.
//!
//! The `registry` holds each `device` with its `parameters`. `search` and `probing` find those that can fence a target; `jobs`,
//! `queue` and `replies` run their actions.

mod device;
mod job;
mod jobs;
mod parameters;
mod probing;
mod queue;
mod registry;
mod replies;
mod search;

pub use device::Capabilities;
pub(super) use registry::Origin;

use super::io::{Io, Purpose};
use super::nodes::Nodes;
use super::timers::Timer;
use super::watchdog::Watchdog;
use crate::core::cib::Link;
use device::Device;
use fencing_topology::Topology;
use job::{Job, JobState};
use messages::fencer::{SupportFlags, WATCHDOG_ID};
use registry::Agent;
use search::Search;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(super) struct Devices {
    by_id: BTreeMap<String, Device>,
    agents: BTreeMap<String, Agent>,
    jobs: BTreeMap<u64, Job>,
    searches: BTreeMap<u64, Search>,
}

/// Works with the local devices. It knows nothing of cluster-wide operations but their IDs.
pub(super) struct Runner<'a> {
    devices: &'a mut BTreeMap<String, Device>,
    agents: &'a mut BTreeMap<String, Agent>,
    jobs: &'a mut BTreeMap<u64, Job>,
    searches: &'a mut BTreeMap<u64, Search>,
    io: &'a mut Io,
    cib: &'a mut Link,
    nodes: &'a Nodes,
    topology: &'a Topology,
    watchdog: &'a Watchdog,
}

impl Devices {
    pub fn runner<'a>(
        &'a mut self,
        io: &'a mut Io,
        cib: &'a mut Link,
        nodes: &'a Nodes,
        topology: &'a Topology,
        watchdog: &'a Watchdog,
    ) -> Runner<'a> {
        let Devices { by_id: devices, agents, jobs, searches } = self;
        Runner { devices, agents, jobs, searches, io, cib, nodes, topology, watchdog }
    }

    /// Marks the CIB's devices as stale until they are registered again.
    pub fn mark_stale(&mut self) {
        for device in self.by_id.values_mut() {
            device.stale = device.flags.has(SupportFlags::CIB_REGISTERED);
        }
    }

    pub fn is_current(&self, id: &str) -> bool {
        self.by_id.get(id).is_some_and(|device| !device.stale)
    }

    /// Returns why a device must not or cannot turn a target back on, according to its local definition.
    pub fn reason_to_stay_off(&self, id: &str) -> Option<&'static str> {
        let device = self.by_id.get(id);
        let reboot = device.and_then(|device| device.parameters.get("pcmk_reboot_action"));
        if reboot.is_some_and(|action| action == "off") {
            return Some("the device is configured to stay off (pcmk_reboot_action='off')");
        }
        device
            .is_none_or(|device| !device.flags.has(SupportFlags::ON))
            .then_some("the agent doesn't support 'on'")
    }

    pub fn validate(&self, io: &Io) -> Result<(), String> {
        for (number, job) in &self.jobs {
            // The watchdog has no agent: its job ends with the node.
            if job.device != WATCHDOG_ID
                && (job.state == JobState::Running) != io.has_effect(&Purpose::Job(*number))
            {
                return Err(format!("job {number} is {:?}, which does not match its agent", job.state));
            }
            if job.state == JobState::Delayed && !io.timers.is_set(&Timer::Job(*number)) {
                return Err(format!("job {number} is delayed without a timer"));
            }
        }
        Ok(())
    }
}
