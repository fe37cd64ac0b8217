// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks the cluster layer how long it needs to detect the loss of a node.

use cluster::Address;
use cluster::corosync::Map;
use std::time::Duration;

/// Limits the wait for Corosync, which does not answer while a ring forms.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the expected time from a node's failure to the ring without it; `None` if Corosync does not answer. `cluster` is
/// [`crate::Environment::cluster`].
pub async fn detection_time(cluster: Option<&str>) -> Option<Duration> {
    match cluster.unwrap_or_default().parse().ok()? {
        // The hub sees the connections close.
        Address::Local(_) => Some(Duration::ZERO),
        Address::Corosync => tokio::time::timeout(TIMEOUT, of_corosync()).await.ok()?,
    }
}

/// Corosync waits for the token, and then for consensus (corosync.conf(5)). The token's timer runs from its last pass, which on an
/// idle ring was up to `hold` before the failure.
async fn of_corosync() -> Option<Duration> {
    let mut map = Map::open().await.ok()?;
    let mut read_ms = async |name: &str| -> Option<u64> {
        // The values in effect, with `token_coefficient` and the defaults applied; see cmap_keys(7).
        map.get(&format!("runtime.config.totem.{name}")).await.ok()??.parse().ok()
    };
    let timeouts = read_ms("token").await?.saturating_add(read_ms("consensus").await?);
    Some(Duration::from_millis(timeouts.saturating_sub(read_ms("hold").await.unwrap_or(0) / 2)))
}
