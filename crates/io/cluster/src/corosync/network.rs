// SPDX-License-Identifier: GPL-2.0-or-later
//! The state of the local node's redundant links, from the keys of cmap_keys(7).

use super::Map;
use crate::JoinError;

/// `corosync_totem_stats_updater` in Corosync 2's `exec/main.c` sets `N.faulty` below this for each ring.
const RINGS: &str = "runtime.totem.pg.mrp.rrp.";
/// Corosync 3 has `ID.linkN.connected` below this.
const KNET_NODES: &str = "stats.knet.node";

/// Lists the links that are down, as number and peer. Links to nodes that are no members do not count. Corosync 2 marks a
/// whole ring, without a peer.
pub async fn dead_links() -> Result<Vec<(u8, Option<String>)>, JoinError> {
    let mut map = Map::open().await?;
    if !map.is_corosync_3().await? {
        return faulty_rings(&mut map).await;
    }
    let (mut statistics, mut dead) = (Map::open_statistics().await?, Vec::new());
    // A node reaches itself by one loopback link; its other links to itself are never connected.
    let position = map.get("nodelist.local_node_pos").await?.unwrap_or_default();
    let own = format!("nodelist.node.{position}.");
    let local = map.get(&format!("{own}nodeid")).await?.and_then(|id| id.parse().ok());
    let numbers = configured_links(&mut map).await?;
    for node in map.read_nodes().await?.into_iter().filter(|node| Some(node.id) != local) {
        let id = node.id;
        if map.get(&format!("runtime.members.{id}.status")).await?.as_deref() != Some("joined") {
            continue;
        }
        let name = node.name.or(node.address).unwrap_or_else(|| format!("node {id}"));
        for &number in &numbers {
            if statistics.get(&format!("{KNET_NODES}{id}.link{number}.connected")).await?.as_deref()
                == Some("0")
            {
                dead.push((number, Some(name.clone())));
            }
        }
    }
    Ok(dead)
}

/// Lists the numbers of the links. All nodes have the same.
pub async fn configured_links(map: &mut Map) -> Result<Vec<u8>, JoinError> {
    const FIRST: &str = "nodelist.node.0.ring";
    let number = |key: &String| key.strip_prefix(FIRST)?.strip_suffix("_addr")?.parse().ok();
    Ok(map.keys(FIRST).await?.iter().filter_map(number).collect())
}

async fn faulty_rings(map: &mut Map) -> Result<Vec<(u8, Option<String>)>, JoinError> {
    let mut faulty = Vec::new();
    for key in map.keys(RINGS).await? {
        let number = key.strip_prefix(RINGS).and_then(|rest| rest.strip_suffix(".faulty")?.parse().ok());
        if let Some(number) = number
            && map.get(&key).await?.is_some_and(|value| value != "0")
        {
            faulty.push((number, None));
        }
    }
    Ok(faulty)
}
