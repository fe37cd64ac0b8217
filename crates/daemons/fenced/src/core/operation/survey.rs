// SPDX-License-Identifier: GPL-2.0-or-later
//! The peers' replies to an operation's query: who can use which device, and how long that may take.

use super::plan::{Phase, Plan};
use super::{FenceAction, Order};
use crate::core::nodes::Nodes;
use fencing_topology::Levels;
use messages::fencer::{ActionLimits, PeerDevice, SupportFlags};
use model::NodeName;
use std::collections::BTreeSet;

/// A device that a peer can use.
#[derive(Clone, Debug)]
struct Offer {
    device: PeerDevice,
    tried_in: Vec<Phase>,
}

impl Offer {
    fn is_verified(&self) -> bool {
        self.device.flags.has(SupportFlags::VERIFIED)
    }

    fn limits(&self, plan: &Plan) -> ActionLimits {
        let remap = self.device.remap.unwrap_or_default();
        match plan.phase() {
            Phase::Requested => self.device.limits,
            Phase::Off => remap.off,
            Phase::On => remap.on,
        }
    }

    /// Whether the device is capable, allowed and untried in the current phase.
    fn is_usable(&self, plan: &Plan) -> bool {
        let can = *plan.action() != FenceAction::On || self.device.flags.has(SupportFlags::ON);
        can && !self.tried_in.contains(&plan.phase()) && !self.limits(plan).disallowed
    }

    /// Returns the device's timeout with its longest delay.
    fn duration_s(&self, order: &Order, plan: &Plan) -> u32 {
        let limits = self.limits(plan);
        let delay_s = if limits.delay_max_s > 0 { limits.delay_max_s } else { limits.delay_base_s };
        limits.timeout_s.unwrap_or(order.timeout_s).saturating_add(if plan.delay_s() < 0 {
            0
        } else {
            delay_s
        })
    }
}

#[derive(Clone, Debug)]
struct Peer {
    host: String,
    is_target: bool,
    offers: Vec<Offer>,
}

impl Peer {
    fn offer(&self, device: &str) -> Option<&Offer> {
        self.offers.iter().find(|offer| offer.device.id == device)
    }

    /// Returns the devices with which the peer could do the plan's next step.
    fn candidates(&self, plan: &Plan) -> impl Iterator<Item = &Offer> {
        let is_meant = |offer: &&Offer| !plan.has_levels() || plan.device() == Some(&offer.device.id);
        self.offers.iter().filter(is_meant).filter(|offer| offer.is_usable(plan))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Survey {
    /// The peers that were active when the query was sent.
    expected: BTreeSet<NodeName>,
    replied: BTreeSet<NodeName>,
    /// By descending number of devices, then by arrival of their replies.
    capable: Vec<Peer>,
}

impl Survey {
    pub fn new(nodes: &Nodes) -> Survey {
        Survey { expected: nodes.peers().clone(), replied: BTreeSet::new(), capable: Vec::new() }
    }

    pub fn add(&mut self, order: &Order, host: &str, devices: Vec<PeerDevice>) {
        self.replied.insert(host.into());
        if !devices.is_empty() {
            let at = self.capable.partition_point(|peer| peer.offers.len() >= devices.len());
            let offers = devices.into_iter().map(|device| Offer { device, tried_in: Vec::new() }).collect();
            self.capable.insert(at, Peer { host: host.to_owned(), is_target: order.targets(host), offers });
        }
    }

    /// Returns the numbers of received and of expected replies.
    pub fn counts(&self) -> (usize, usize) {
        (self.replied.len(), self.expected.len())
    }

    /// Returns the queried peers that are still active, and have not replied.
    pub fn awaited(&self, nodes: &Nodes) -> impl Iterator<Item = &NodeName> {
        self.expected.difference(&self.replied).filter(|peer| nodes.peers().contains(*peer))
    }

    pub fn has_replied(&self, node: &str) -> bool {
        self.replied.iter().any(|peer| *peer == node)
    }

    pub fn has_capable_peer(&self) -> bool {
        !self.capable.is_empty()
    }

    fn peer(&self, host: &str) -> Option<&Peer> {
        self.capable.iter().find(|peer| peer.host == host)
    }

    fn others(&self) -> impl Iterator<Item = &Peer> {
        self.capable.iter().filter(|peer| !peer.is_target)
    }

    pub fn has_device(&self, host: &str, device: &str) -> bool {
        self.peer(host).is_some_and(|peer| peer.offer(device).is_some())
    }

    pub fn all_peers_have(&self, devices: &[String]) -> bool {
        self.capable.iter().all(|peer| devices.iter().all(|id| peer.offer(id).is_some()))
    }

    /// Whether every device of every level is usable by a peer other than the target.
    pub fn covers(&self, levels: &Levels, plan: &Plan) -> bool {
        let is_found =
            |id: &String| self.others().filter_map(|peer| peer.offer(id)).any(|offer| offer.is_usable(plan));
        levels.values().flatten().all(is_found)
    }

    /// Finds another node than the target whose device for the next step has worked there before.
    pub fn verified_peer(&self, plan: &Plan) -> Option<&str> {
        self.others().find(|peer| peer.candidates(plan).any(Offer::is_verified)).map(|peer| &*peer.host)
    }

    /// Finds any node for the next step. The target comes last, and cannot turn itself back on.
    pub fn any_peer(&self, plan: &Plan) -> Option<&str> {
        let target = self.capable.iter().filter(|peer| peer.is_target && plan.phase() != Phase::On);
        self.others()
            .chain(target)
            .find(|peer| peer.candidates(plan).next().is_some())
            .map(|peer| &*peer.host)
    }

    /// Uses up a peer's current device, or without levels all of them.
    pub fn mark_tried(&mut self, host: &str, plan: &Plan) {
        let offers =
            self.capable.iter_mut().filter(|peer| peer.host == host).flat_map(|peer| &mut peer.offers);
        for offer in offers.filter(|offer| plan.device().is_none_or(|id| offer.device.id == id)) {
            offer.tried_in.push(plan.phase());
        }
    }

    /// Lets all peers use the level's current device again.
    pub fn forget_tries(&mut self, plan: &Plan) {
        let offers = self.capable.iter_mut().flat_map(|peer| &mut peer.offers);
        for offer in offers.filter(|offer| plan.device() == Some(&offer.device.id)) {
            offer.tried_in.retain(|phase| *phase != plan.phase());
        }
    }

    /// Returns the timeout that a peer has configured for the level's current device.
    pub fn device_timeout_s(&self, host: &str, plan: &Plan) -> Option<u32> {
        self.peer(host)?.offer(plan.device()?)?.limits(plan).timeout_s
    }

    /// Returns how long a peer may need for the next step.
    pub fn step_s(&self, host: &str, order: &Order, plan: &Plan) -> u32 {
        sum_s(self.peer(host).into_iter().flat_map(|peer| peer.candidates(plan)), order, plan)
    }

    /// Returns how long all levels may take.
    pub fn levels_s(&self, levels: &Levels, order: &Order, plan: &Plan) -> u32 {
        let in_levels = || {
            levels.values().flat_map(|devices| std::iter::repeat_n(devices, plan.rounds(devices)).flatten())
        };
        let others = plan.required().iter().filter(|id| !in_levels().any(|known| known == *id));
        let first_offer = |id: &String| {
            self.capable.iter().filter_map(|peer| peer.offer(id)).find(|offer| offer.is_usable(plan))
        };
        sum_s(in_levels().chain(others).filter_map(first_offer), order, plan)
    }
}

/// Sums with saturation, because configured timeouts are unbounded.
fn sum_s<'a>(offers: impl Iterator<Item = &'a Offer>, order: &Order, plan: &Plan) -> u32 {
    match offers.map(|offer| offer.duration_s(order, plan)).fold(0, u32::saturating_add) {
        0 => order.timeout_s,
        sum_s => sum_s,
    }
}
