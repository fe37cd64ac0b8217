// SPDX-License-Identifier: GPL-2.0-or-later
//! How long an operation may take, and each step of it.

use super::operation::Operation;
use super::peer::Peer;
use fencing_topology::Topology;

/// Everything takes a bit longer than the agent: the answers have to travel.
const MARGIN: f64 = 1.2;

/// A span with the margin, in whole seconds.
pub(super) fn with_margin(seconds: u32) -> u32 {
    // Saturates, and cuts off.
    (f64::from(seconds) * MARGIN) as u32
}

/// Users may write what they like.
fn sum(seconds: impl Iterator<Item = u32>) -> u32 {
    seconds.fold(0, u32::saturating_add)
}

impl Operation {
    /// How long a peer's device may take.
    pub fn device_timeout_s(&self, host: Option<&str>, device: Option<&str>, with_delay: bool) -> u32 {
        let peer = self.peers.iter().find(|peer| Some(peer.host.as_str()) == host);
        let usable = peer.and_then(|peer| peer.devices.iter().find(|u| Some(u.device.id.as_str()) == device));
        let Some(limits) = usable.map(|usable| usable.limits(self.phase)) else { return self.base_timeout_s };
        let delay_s = if limits.delay_max_s > 0 { limits.delay_max_s } else { limits.delay_base_s };
        let delay_s = if with_delay && self.delay_s >= 0 { delay_s } else { 0 };
        limits.timeout_s.unwrap_or(self.base_timeout_s).saturating_add(delay_s)
    }

    /// How long a peer may take that tries all its devices.
    pub fn peer_timeout_s(&self, host: &str) -> u32 {
        let peer = self.peers.iter().find(|peer| peer.host == host);
        let devices = peer
            .into_iter()
            .flat_map(|peer| &peer.devices)
            .filter(|usable| !usable.is_executed(self.phase) && !usable.limits(self.phase).disallowed);
        let sum = sum(devices.map(|usable| self.device_timeout_s(Some(host), Some(&usable.device.id), true)));
        if sum == 0 { self.base_timeout_s } else { sum }
    }

    /// How long all of it may take, without margin.
    pub fn whole_timeout_s(&self, host: Option<&str>, topology: &Topology) -> u32 {
        let levels = topology.levels_for(&self.target).filter(|_| self.has_levels());
        let sum = match (levels, host) {
            (Some(levels), _) => {
                let of_device = |id: &String| {
                    let has_it = |peer: &&Peer| {
                        peer.devices.iter().any(|usable| usable.device.id == *id && self.is_of_use(usable))
                    };
                    let peer = self.peers.iter().find(has_it)?;
                    Some(self.device_timeout_s(Some(&peer.host), Some(id), true))
                };
                // Who is unfenced needs all devices that do so by themselves, be they in a level or not.
                let in_levels = || levels.values().flatten();
                let others = self
                    .automatic
                    .iter()
                    .filter(|id| self.requested == "on" && !in_levels().any(|known| known == *id));
                sum(in_levels().chain(others).filter_map(of_device))
            }
            (None, Some(host)) => self.peer_timeout_s(host),
            (None, None) => self.base_timeout_s,
        };
        let sum = if sum == 0 { self.base_timeout_s } else { sum };
        sum.saturating_add(u32::try_from(self.delay_s).unwrap_or(0))
    }
}
