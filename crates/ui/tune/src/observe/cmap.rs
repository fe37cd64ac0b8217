// SPDX-License-Identifier: GPL-2.0-or-later
//! The keys that are read from Corosync. Names and units are those of cmap_keys(7) and `exec/stats.c` in Corosync 3.1.

use crate::sample::{Configuration, QuorumDevice};
use cluster::JoinError;
use cluster::corosync::Map;
use std::collections::{BTreeMap, BTreeSet};

/// `VOTEQUORUM_QDEVICE_DEFAULT_TIMEOUT` of `votequorum.h`.
const DEFAULT_DEVICE: QuorumDevice =
    QuorumDevice { timeout_ms: 10_000, sync_timeout_ms: runtime::DEFAULT_SYNC_TIMEOUT_MS };
/// The statistics of a link that are used. Each key costs a request, and a link has 40.
const LINK_KEYS: [&str; 4] = [".connected", ".down_count", ".latency_ave", ".latency_max"];

/// A snapshot of the statistics map.
pub struct Statistics(BTreeMap<String, u64>);

impl Statistics {
    pub async fn read(map: &mut Map) -> Result<Statistics, JoinError> {
        let mut keys = map.keys("stats.knet.node").await?;
        keys.retain(|key| LINK_KEYS.iter().any(|name| key.ends_with(name)));
        keys.extend(map.keys("stats.srp.").await?);
        keys.extend(map.keys("stats.schedmiss.").await?);
        numbers(map, keys).await.map(Statistics)
    }

    /// Returns a value; 0 if it is missing.
    pub fn get(&self, key: &str) -> u64 {
        self.0.get(key).copied().unwrap_or(0)
    }

    /// Lists the links, as node ID and link number.
    pub fn links(&self) -> impl Iterator<Item = (u32, u8)> {
        self.0.keys().filter_map(|key| {
            let (node, number) =
                key.strip_prefix("stats.knet.node")?.strip_suffix(".connected")?.split_once(".link")?;
            Some((node.parse().ok()?, number.parse().ok()?))
        })
    }

    /// A `delay` is the time between two runs of a timer of a third of the token timeout, and is recorded above 80 %
    /// of that timeout (`timer_function_scheduler_timeout`). So it is an upper bound of the pause.
    pub fn longest_recorded_pause_ms(&self) -> u64 {
        let delays =
            self.0.iter().filter(|(key, _)| key.starts_with("stats.schedmiss.") && key.ends_with(".delay"));
        delays.map(|(_, ms)| *ms).max().unwrap_or(0)
    }
}

/// Reads the keys that have numbers, rounded down.
async fn numbers(map: &mut Map, keys: Vec<String>) -> Result<BTreeMap<String, u64>, JoinError> {
    let mut numbers = BTreeMap::new();
    for key in keys {
        let text = map.get(&key).await?.unwrap_or_default();
        let whole = text.split_once('.').map_or(text.as_str(), |(whole, _fraction)| whole);
        numbers.extend(whole.parse().ok().map(|number| (key, number)));
    }
    Ok(numbers)
}

/// Reads the numbers below a prefix, by the rest of their names.
async fn section(map: &mut Map, prefix: &str) -> Result<BTreeMap<String, u64>, JoinError> {
    let keys = map.keys(prefix).await?;
    let numbers = numbers(map, keys).await?.into_iter();
    Ok(numbers.filter_map(|(key, number)| Some((key.strip_prefix(prefix)?.to_owned(), number))).collect())
}

pub async fn configuration(map: &mut Map) -> Result<Configuration, JoinError> {
    let keys = map.keys("nodelist.node.").await?;
    let entries = || keys.iter().filter_map(|key| key.strip_prefix("nodelist.node.")?.split_once('.'));
    let nodes: BTreeSet<&str> = entries().map(|(position, _)| position).collect();
    let links =
        entries().filter_map(|(_, name)| name.strip_prefix("ring")?.strip_suffix("_addr")?.parse().ok());
    let is_knet = map.get("totem.transport").await?.is_none_or(|transport| transport == "knet");
    let device = section(map, "quorum.device.").await?;
    let has_device = map.get("quorum.device.model").await?.is_some_and(|model| !model.is_empty());
    Ok(Configuration {
        nodes: nodes.len() as u64,
        knet_links: links.filter(|_| is_knet).collect(),
        written: section(map, "totem.").await?,
        effective: section(map, "runtime.config.totem.").await?,
        quorum_device: has_device.then(|| QuorumDevice {
            timeout_ms: device.get("timeout").copied().unwrap_or(DEFAULT_DEVICE.timeout_ms),
            sync_timeout_ms: device.get("sync_timeout").copied().unwrap_or(DEFAULT_DEVICE.sync_timeout_ms),
        }),
    })
}

/// Returns this node's ID; `None` if the node list gives it none, which knet does not allow.
pub async fn local_node(map: &mut Map) -> Result<Option<u32>, JoinError> {
    let position = map.get("nodelist.local_node_pos").await?.unwrap_or_default();
    Ok(map.get(&format!("nodelist.node.{position}.nodeid")).await?.and_then(|id| id.parse().ok()))
}

/// Counts the nodes in the ring.
pub async fn members(map: &mut Map) -> Result<u64, JoinError> {
    let mut members = 0;
    for key in map.keys("runtime.members.").await?.iter().filter(|key| key.ends_with(".status")) {
        members += u64::from(map.get(key).await?.as_deref() == Some("joined"));
    }
    Ok(members)
}
