// SPDX-License-Identifier: GPL-2.0-or-later
//! The devices that an operation has yet to use, level by level (rule F1).

use super::{FenceAction, Order};
use fencing_topology::Topology;
use messages::fencer::PeerDevice;
use std::collections::VecDeque;

/// The phase of remapping. A reboot with several devices becomes `off` with all of them, then `on` with all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Requested,
    Off,
    On,
}

#[derive(Clone, Debug)]
struct Level {
    /// Zero for the devices that have to unfence a target without levels.
    index: u32,
    devices: Vec<String>,
    remaining: VecDeque<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Plan {
    requested: FenceAction,
    phase: Phase,
    /// `None` if any one device will do.
    level: Option<Level>,
    /// Devices that unfence nodes when they join.
    automatic: Vec<String>,
    delay_s: i32,
    follows_open_on: bool,
}

impl Plan {
    pub fn new(order: &Order) -> Plan {
        Plan {
            requested: order.action.clone(),
            phase: Phase::Requested,
            level: None,
            automatic: Vec::new(),
            delay_s: order.delay_s,
            follows_open_on: order.follows_open_on,
        }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns the action of the current phase.
    pub fn action(&self) -> &FenceAction {
        match self.phase {
            Phase::Requested => &self.requested,
            Phase::Off => &FenceAction::Off,
            Phase::On => &FenceAction::On,
        }
    }

    pub fn has_levels(&self) -> bool {
        self.level.is_some()
    }

    /// Returns the level's current device.
    pub fn device(&self) -> Option<&str> {
        self.level.as_ref()?.remaining.front().map(String::as_str)
    }

    /// Whether the current device has another turn in this phase.
    pub fn repeats_device(&self) -> bool {
        self.level.iter().flat_map(|level| &level.remaining).skip(1).any(|id| self.device() == Some(id))
    }

    /// Returns the devices that an unfencing needs, in a level or not.
    pub fn required(&self) -> &[String] {
        if self.requested == FenceAction::On { &self.automatic } else { &[] }
    }

    pub fn delay_s(&self) -> i32 {
        self.delay_s
    }

    /// The requested delay applies only to the first step.
    pub fn drop_delay(&mut self) {
        self.delay_s = self.delay_s.min(0);
    }

    pub fn note_automatic(&mut self, devices: &[PeerDevice]) {
        for device in devices {
            let on = if self.requested == FenceAction::On {
                Some(device.limits)
            } else {
                device.remap.map(|remap| remap.on)
            };
            if on.is_some_and(|on| on.required) && !self.automatic.contains(&device.id) {
                self.automatic.push(device.id.clone());
            }
        }
    }

    /// Treats the required devices as one level, unless the target has levels.
    pub fn use_each_required(&mut self) {
        let remaining = self.required().iter().cloned().collect();
        self.level.get_or_insert(Level { index: 0, devices: Vec::new(), remaining });
    }

    /// Advances to the target's next fencing level. Returns false if there is none.
    pub fn next_level(&mut self, topology: &Topology, target: &str) -> bool {
        self.phase = Phase::Requested;
        let after = self.level.as_ref().map_or(0, |level| level.index);
        let Some((index, devices)) = topology.next_level(target, after) else { return false };
        if index > 1 {
            self.drop_delay();
        }
        if devices.len() > 1 && self.requested == FenceAction::Reboot {
            self.phase = Phase::Off;
        }
        let remaining = devices.iter().cycle().take(devices.len() * self.rounds(&devices)).cloned().collect();
        self.level = Some(Level { index, devices, remaining });
        true
    }

    /// Returns how often a level's devices are used in turn. One late `on` from each of n devices cannot spoil all of the
    /// n(n - 1) + 1 runs of n consecutive steps, since it falls within n - 1 of them.
    pub fn rounds(&self, devices: &[String]) -> usize {
        if self.follows_open_on && self.requested.is_fencing() { devices.len() } else { 1 }
    }

    /// Marks the current device as done, and returns whether another remains.
    pub fn next_device(&mut self) -> bool {
        self.drop_delay();
        let Some(Level { remaining, .. }) = &mut self.level else { return false };
        if let Some(done) = remaining.pop_front()
            && self.requested == FenceAction::On
        {
            self.automatic.retain(|id| *id != done);
            if remaining.is_empty() {
                remaining.extend(self.automatic.iter().cloned());
            }
        }
        !remaining.is_empty() || self.skip_offs()
    }

    /// Goes on to the `on` steps of a remapped reboot, and returns whether there is one.
    pub fn skip_offs(&mut self) -> bool {
        let Some(level) = self.level.as_mut().filter(|_| self.phase == Phase::Off) else { return false };
        self.phase = Phase::On;
        // Devices that unfence when the node joins do so then, not now.
        level.remaining = level.devices.iter().filter(|id| !self.automatic.contains(id)).cloned().collect();
        !level.remaining.is_empty()
    }

    /// Finds a remaining device that has no place in the level.
    pub fn stray_device(&self) -> Option<&String> {
        let level = self.level.as_ref()?;
        level.remaining.iter().find(|id| !level.devices.contains(id) && !self.automatic.contains(id))
    }
}
