// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the fence device settings that `rehearse` and `systole fence` need.

use super::Agents;
use super::facts::{Facts, ms};
use super::rules::fencing::targets;
use model::WallTime;
use model::options::cluster as option;
use std::collections::BTreeSet;
use xml::Element;

/// Fence agent parameters that hold the device's address.
const ADDRESSES: [&str; 5] = ["ip", "ipaddr", "ipport", "hostname", "host"];

/// A fence device and the nodes it can fence.
#[derive(Debug)]
pub struct FenceTargets {
    pub id: String,
    pub agent: String,
    /// Lowercase node names; `None` if the device must be queried.
    pub targets: Option<BTreeSet<String>>,
}

pub fn fence_targets(cib: &Element, now: WallTime) -> Vec<FenceTargets> {
    let agents = Agents::default();
    let facts = Facts::new(cib, now, &agents);
    let described = |device: &Element| {
        let template = device.attr("template").and_then(|id| facts.by_id.get(id));
        let agent = device.attr("type").or_else(|| template?.attr("type"));
        (device.id().unwrap_or_default().to_owned(), agent.unwrap_or_default().to_owned())
    };
    let devices = facts.devices().map(|device| {
        let (id, agent) = described(device);
        let is_unchecked =
            facts.parameter(device, model::options::fencing::PCMK_HOST_CHECK.name()) == Some("none");
        let all = || facts.cluster.nodes.iter().map(|node| node.name.to_string()).collect();
        let targets = if is_unchecked { Some(all()) } else { targets(&facts, device) };
        let small = |targets: BTreeSet<String>| targets.iter().map(|name| name.to_lowercase()).collect();
        FenceTargets { id, agent, targets: targets.map(small) }
    });
    devices.collect()
}

/// Whether nodes are fenced by their own watchdogs.
pub fn waits_for_watchdogs(cib: &Element, now: WallTime) -> bool {
    Facts::new(cib, now, &Agents::default()).waits_for_watchdogs()
}

/// Returns the shorter of the device's reboot and off timeouts, or else `fencing-timeout`.
pub(crate) fn fencing_timeout_ms(cib: &Element, now: WallTime, device: &str) -> u64 {
    let agents = Agents::default();
    let facts = Facts::new(cib, now, &agents);
    let configured = facts.devices().find(|known| known.id() == Some(device));
    let own = [model::options::fencing::REBOOT.timeout.name(), model::options::fencing::OFF.timeout.name()];
    let own = own.into_iter().filter_map(|name| ms(facts.parameter(configured?, name))).min();
    let whole = own.unwrap_or_else(|| cluster_timeout_ms(&facts));
    u64::try_from(whole).unwrap_or(0)
}

/// Returns a device's configured addresses in lowercase.
pub(crate) fn device_addresses(cib: &Element, now: WallTime, device: &str) -> Vec<String> {
    let agents = Agents::default();
    let facts = Facts::new(cib, now, &agents);
    let Some(configured) = facts.devices().find(|known| known.id() == Some(device)) else {
        return Vec::new();
    };
    let told = ADDRESSES.into_iter().filter_map(|name| facts.parameter(configured, name));
    told.map(str::to_lowercase).collect()
}

/// Returns `fencing-timeout`, or its default if it is unset or invalid.
pub(super) fn cluster_timeout_ms(facts: &Facts<'_>) -> i64 {
    let key = option::FENCING_TIMEOUT;
    ms(facts.property_value(key.name())).or_else(|| ms(Some(key.default_text()))).unwrap_or_default()
}
