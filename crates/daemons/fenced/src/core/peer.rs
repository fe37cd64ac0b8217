// SPDX-License-Identifier: GPL-2.0-or-later
//! The peers' query results for an operation, and the choice of the peer that executes it.

use super::operation::{Operation, Phase};
use fencing_topology::Topology;
use messages::fencer::{ActionLimits, PeerDevice, SupportFlags};

/// A device that a peer can use.
#[derive(Clone, Debug)]
pub(super) struct Usable {
    pub device: PeerDevice,
    /// Whether the device has been tried, by phase.
    executed: [bool; 3],
}

/// A peer's query result.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub host: String,
    pub tried: bool,
    pub devices: Vec<Usable>,
}

/// The result of choosing a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    Peer(String),
    /// A better peer may still reply.
    Wait,
    /// No capable peer remains.
    Exhausted,
}

impl Usable {
    fn is_verified(&self) -> bool {
        self.device.flags.has(SupportFlags::VERIFIED)
    }

    pub fn is_executed(&self, phase: Phase) -> bool {
        let [requested, off, on] = self.executed;
        match phase {
            Phase::Requested => requested,
            Phase::Off => off,
            Phase::On => on,
        }
    }

    fn set_executed(&mut self, phase: Phase) {
        let [requested, off, on] = &mut self.executed;
        match phase {
            Phase::Requested => *requested = true,
            Phase::Off => *off = true,
            Phase::On => *on = true,
        }
    }

    pub fn limits(&self, phase: Phase) -> ActionLimits {
        let remap = self.device.remap.unwrap_or_default();
        match phase {
            Phase::Requested => self.device.limits,
            Phase::Off => remap.off,
            Phase::On => remap.on,
        }
    }
}

impl Operation {
    pub fn add_peer(&mut self, host: &str, devices: Vec<PeerDevice>) {
        for device in &devices {
            let on =
                if self.requested == "on" { Some(device.limits) } else { device.remap.map(|remap| remap.on) };
            if on.is_some_and(|on| on.required) && !self.automatic.contains(&device.id) {
                self.automatic.push(device.id.clone());
            }
        }
        let devices: Vec<Usable> =
            devices.into_iter().map(|device| Usable { device, executed: [false; 3] }).collect();
        // Peers are ordered by descending number of devices, then by arrival of their replies.
        let at = self.peers.iter().position(|peer| peer.devices.len() < devices.len());
        let peer = Peer { host: host.to_owned(), tried: false, devices };
        self.peers.insert(at.unwrap_or(self.peers.len()), peer);
    }

    /// Whether a device is capable, allowed and untried in the current phase.
    pub fn is_of_use(&self, usable: &Usable) -> bool {
        let can = self.action() != "on" || usable.device.flags.has(SupportFlags::ON);
        can && !usable.is_executed(self.phase) && !usable.limits(self.phase).disallowed
    }

    fn is_target(&self, peer: &Peer) -> bool {
        peer.host.eq_ignore_ascii_case(&self.target)
    }

    /// Whether this peer is not the target, and has a usable, verified device.
    pub fn has_verified_device(&self, host: &str) -> bool {
        let of_host = self.peers.iter().filter(|peer| peer.host == host && !self.is_target(peer));
        of_host.flat_map(|peer| &peer.devices).any(|usable| usable.is_verified() && self.is_of_use(usable))
    }

    /// Whether every device of every level is usable by a peer other than the target.
    pub fn all_level_devices_found(&self, topology: &Topology) -> bool {
        let Some(levels) = topology.levels_for(&self.target) else { return false };
        let is_found = |id: &String| {
            let others = self.peers.iter().filter(|peer| !self.is_target(peer));
            others
                .flat_map(|peer| &peer.devices)
                .any(|usable| usable.device.id == *id && self.is_of_use(usable))
        };
        levels.values().flatten().all(is_found)
    }

    /// Chooses a peer: first another node with a verified device, then any other node, then the target itself (except
    /// for a remapped `on`). With `may_wait`, waits for more replies if there is none of the first kind. With levels,
    /// marks the chosen device as tried.
    pub fn choose_peer(&mut self, may_wait: bool) -> Choice {
        let device = self.devices.front().cloned();
        if device.is_none() && self.has_levels() {
            return Choice::Exhausted;
        }
        if let Some(host) = self.take_peer(device.as_deref(), false, true) {
            return Choice::Peer(host);
        }
        if may_wait {
            return Choice::Wait;
        }
        if let Some(host) = self.take_peer(device.as_deref(), false, false) {
            return Choice::Peer(host);
        }
        if self.phase != Phase::On
            && let Some(host) = self.take_peer(device.as_deref(), true, false)
        {
            return Choice::Peer(host);
        }
        Choice::Exhausted
    }

    fn take_peer(&mut self, device: Option<&str>, target: bool, verified: bool) -> Option<String> {
        let (levels, phase) = (self.has_levels(), self.phase);
        let at = self.peers.iter().position(|peer| {
            let usable = |usable: &Usable| {
                self.is_of_use(usable)
                    && (!verified || usable.is_verified())
                    && (!levels || Some(usable.device.id.as_str()) == device)
            };
            self.is_target(peer) == target && (levels || !peer.tried) && peer.devices.iter().any(usable)
        })?;
        let peer = self.peers.get_mut(at)?;
        if levels && let Some(usable) = peer.devices.iter_mut().find(|u| Some(u.device.id.as_str()) == device)
        {
            usable.set_executed(phase);
        }
        Some(peer.host.clone())
    }
}
