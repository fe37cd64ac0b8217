// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads Corosync's state. The keys are those of cmap_keys(7).

use crate::decide::facts::Ring;
use cluster::JoinError;
use cluster::corosync::Map;
use std::time::Duration;

/// Corosync defers requests for up to a quorum device's `sync_timeout`.
const PATIENCE: Duration = Duration::from_secs(45);
const EFFECTIVE: &str = "runtime.config.totem.";
const CS_OK: &str = "1";

/// Returns `None` unless Corosync answers.
pub fn read() -> Option<Ring> {
    ipc::blocking::block_on(async { tokio::time::timeout(PATIENCE, ask()).await.ok()?.ok() }).ok()?
}

async fn ask() -> Result<Ring, JoinError> {
    let (mut map, mut statistics, mut ring) =
        (Map::open().await?, Map::open_statistics().await?, Ring::default());
    for prefix in ["totem.", "quorum.", "nodelist."] {
        for key in map.keys(prefix).await? {
            ring.loaded.extend(map.get(&key).await?.map(|value| (key, value)));
        }
    }
    for key in map.keys(EFFECTIVE).await? {
        let number = map.get(&key).await?.and_then(|value| value.parse().ok());
        ring.effective.extend(key.strip_prefix(EFFECTIVE).map(str::to_owned).zip(number));
    }
    let losses = statistics.get("stats.srp.operational_token_lost").await?;
    ring.token_losses = losses.and_then(|count| count.parse().ok()).unwrap_or(0);
    ring.has_refused_reload = map.get("config.reload_status").await?.is_some_and(|status| status != CS_OK);
    for key in map.keys("runtime.members.").await? {
        if let Some(id) = member_of(&key)
            && map.get(&key).await?.as_deref() == Some("joined")
        {
            ring.members.insert(id);
        }
    }
    for key in statistics.keys("stats.knet.node").await? {
        // A link that is being deleted has no value.
        if let Some(connection) = connection_of(&key)
            && statistics.get(&key).await.is_ok_and(|value| value.as_deref() == Some("1"))
        {
            ring.connections.insert(connection);
        }
    }
    Ok(ring)
}

fn member_of(key: &str) -> Option<u32> {
    key.strip_prefix("runtime.members.")?.strip_suffix(".status")?.parse().ok()
}

fn connection_of(key: &str) -> Option<(u32, u8)> {
    let (node, link) =
        key.strip_prefix("stats.knet.node")?.strip_suffix(".connected")?.split_once(".link")?;
    Some((node.parse().ok()?, link.parse().ok()?))
}
