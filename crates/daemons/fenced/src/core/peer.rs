// SPDX-License-Identifier: GPL-2.0-or-later
//! What peers can do for an operation, and which of them is asked.

use super::operation::{Operation, Phase};
use fencing_topology::Topology;
use messages::fencer::{ActionLimits, PeerDevice, SupportFlags};

/// A device that a peer can use.
#[derive(Clone, Debug)]
pub(super) struct Usable {
    pub device: PeerDevice,
    /// It has been asked for already, by phase.
    executed: [bool; 3],
}

/// What a peer has answered.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub host: String,
    pub tried: bool,
    pub devices: Vec<Usable>,
}

/// Who is to be asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// This one.
    Peer(String),
    /// Nobody yet: somebody better may answer.
    Wait,
    /// Nobody is left.
    Nobody,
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
        // Whoever has more devices is asked first; of equals who has answered first.
        let at = self.peers.iter().position(|peer| peer.devices.len() < devices.len());
        let peer = Peer { host: host.to_owned(), tried: false, devices };
        self.peers.insert(at.unwrap_or(self.peers.len()), peer);
    }

    /// What a device must support to be of use now.
    pub fn is_of_use(&self, usable: &Usable) -> bool {
        let can = self.action() != "on" || usable.device.flags.has(SupportFlags::ON);
        can && !usable.is_executed(self.phase) && !usable.limits(self.phase).disallowed
    }

    fn is_target(&self, peer: &Peer) -> bool {
        peer.host.eq_ignore_ascii_case(&self.target)
    }

    /// A peer has a device that has been seen to work.
    pub fn has_verified_device(&self, host: &str) -> bool {
        let of_host = self.peers.iter().filter(|peer| peer.host == host && !self.is_target(peer));
        of_host.flat_map(|peer| &peer.devices).any(|usable| usable.is_verified() && self.is_of_use(usable))
    }

    /// Every device of every level is known to be usable by somebody other than the target.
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

    /// The best peer to ask: one that is not the target and whose device has been seen to work; then any that is not the
    /// target; then the target itself (but nobody turns itself on again). `Choice::Wait`: better ones may answer
    /// yet. With levels, the device is taken from further consideration.
    pub fn choose_peer(&mut self, may_wait: bool) -> Choice {
        let device = self.devices.front().cloned();
        if device.is_none() && self.has_levels() {
            return Choice::Nobody;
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
        Choice::Nobody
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
