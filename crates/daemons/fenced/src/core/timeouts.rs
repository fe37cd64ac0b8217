// SPDX-License-Identifier: GPL-2.0-or-later
//! The timeouts of a fencing operation and of its steps.

use super::operation::Operation;
use super::peer::Peer;
use fencing_topology::Topology;

/// The factor on agent timeouts that allows for message delivery.
const MARGIN: f64 = 1.2;

/// Applies the margin to a timeout.
pub(super) fn with_margin(seconds: u32) -> u32 {
    // The cast saturates and truncates.
    (f64::from(seconds) * MARGIN) as u32
}

/// Sums with saturation, because configured timeouts are unbounded.
fn sum(seconds: impl Iterator<Item = u32>) -> u32 {
    seconds.fold(0, u32::saturating_add)
}

impl Operation {
    /// Returns the timeout of one device on a peer.
    pub fn device_timeout_s(&self, host: Option<&str>, device: Option<&str>, with_delay: bool) -> u32 {
        let peer = self.peers.iter().find(|peer| Some(peer.host.as_str()) == host);
        let usable = peer.and_then(|peer| peer.devices.iter().find(|u| Some(u.device.id.as_str()) == device));
        let Some(limits) = usable.map(|usable| usable.limits(self.phase)) else { return self.base_timeout_s };
        let delay_s = if limits.delay_max_s > 0 { limits.delay_max_s } else { limits.delay_base_s };
        let delay_s = if with_delay && self.delay_s >= 0 { delay_s } else { 0 };
        limits.timeout_s.unwrap_or(self.base_timeout_s).saturating_add(delay_s)
    }

    /// Returns the timeout of a peer that tries all its remaining devices.
    pub fn peer_timeout_s(&self, host: &str) -> u32 {
        let peer = self.peers.iter().find(|peer| peer.host == host);
        let devices = peer
            .into_iter()
            .flat_map(|peer| &peer.devices)
            .filter(|usable| !usable.is_executed(self.phase) && !usable.limits(self.phase).disallowed);
        let sum = sum(devices.map(|usable| self.device_timeout_s(Some(host), Some(&usable.device.id), true)));
        if sum == 0 { self.base_timeout_s } else { sum }
    }

    /// Returns the operation's total timeout, without margin.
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
                // Unfencing needs all automatic devices, including those in no level.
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
