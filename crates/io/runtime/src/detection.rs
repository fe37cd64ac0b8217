// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks the cluster layer how long it needs to detect the loss of a node.

use cluster::Address;
use cluster::corosync::{Map, has_quorum_device, tally};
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

/// `VOTEQUORUM_QDEVICE_DEFAULT_SYNC_TIMEOUT` of `votequorum.h`.
pub const DEFAULT_SYNC_TIMEOUT_MS: u64 = 30_000;

/// Returns the longest time for which a node that is cut off does not know that it has lost quorum; `None` if Corosync does not answer.
pub async fn quorum_uncertainty(paths: &crate::Paths, cluster: Option<&str>) -> Option<Duration> {
    if let Address::Local(_) = cluster.unwrap_or_default().parse().ok()? {
        return Some(Duration::ZERO);
    }
    let read = async {
        let mut map = Map::open().await.ok()?;
        let mut total = ring_change_time(&mut map).await?;
        if has_quorum_device(&mut map).await.ok()? {
            let configured = map.get("quorum.device.sync_timeout").await.ok()?.and_then(|ms| ms.parse().ok());
            total += Duration::from_millis(configured.unwrap_or(DEFAULT_SYNC_TIMEOUT_MS));
        }
        if let Some(ruling) = cluster::arbitration::read_ruling(&paths.root) {
            total += ruling.uncertainty();
        }
        Some(total)
    };
    tokio::time::timeout(TIMEOUT, read).await.ok()?
}

/// Whether a configured quorum device casts no vote for this node; `None` if Corosync does not answer, or is not in use.
pub async fn lacks_device_vote(cluster: Option<&str>) -> Option<bool> {
    let Address::Corosync = cluster.unwrap_or_default().parse().ok()? else { return None };
    let read = async {
        let mut map = Map::open().await.ok()?;
        Some(has_quorum_device(&mut map).await.ok()? && tally(&mut map).await.ok()?.device == Some(0))
    };
    tokio::time::timeout(TIMEOUT, read).await.ok()?
}

/// Whether Corosync has `two_node`; `None` if it does not answer, or is not in use.
pub async fn has_two_node(cluster: Option<&str>) -> Option<bool> {
    let Address::Corosync = cluster.unwrap_or_default().parse().ok()? else { return None };
    let read = async { Map::open().await.ok()?.get("quorum.two_node").await.ok() };
    Some(tokio::time::timeout(TIMEOUT, read).await.ok()??.is_some_and(|value| value != "0"))
}

/// Returns Corosync's token timeout in effect; `None` if it does not answer, or is not in use.
pub async fn token_timeout_ms(cluster: Option<&str>) -> Option<u64> {
    let Address::Corosync = cluster.unwrap_or_default().parse().ok()? else { return None };
    tokio::time::timeout(TIMEOUT, async { totem_ms(&mut Map::open().await.ok()?, "token").await })
        .await
        .ok()?
}

/// Returns the longest time from a node's failure until the others have agreed on a ring without it.
pub async fn ring_change_time(map: &mut Map) -> Option<Duration> {
    Some(Duration::from_millis(ring_timeouts_ms(map).await?.saturating_add(totem_ms(map, "join").await?)))
}

/// Reads Corosync's record of its pauses.
#[derive(Default)]
pub struct Pauses {
    /// The connection of the last reading, if that succeeded. A new one costs several times as much as the reading.
    statistics: Option<Map>,
}

impl Pauses {
    /// Returns the mark of the last pause, which is 0 before the first; `None` if Corosync does not answer.
    /// Corosync records a timer that is late by about half the token timeout (`timer_function_scheduler_timeout` in `exec/main.c`), and
    /// keeps the latest as number 0 (cmap_keys(7)).
    pub async fn last(&mut self, cluster: Option<&str>) -> Option<u64> {
        let Address::Corosync = cluster.unwrap_or_default().parse().ok()? else { return None };
        let read = async {
            let mut map = match self.statistics.take() {
                Some(map) => map,
                None => Map::open_statistics().await.ok()?,
            };
            let mark = map.get("stats.schedmiss.0.timestamp").await.ok()?;
            self.statistics = Some(map);
            mark.map_or(Some(0), |mark| mark.parse().ok())
        };
        tokio::time::timeout(TIMEOUT, read).await.ok()?
    }
}

/// Reads a value in effect, with `token_coefficient` and the defaults applied; see cmap_keys(7).
async fn totem_ms(map: &mut Map, name: &str) -> Option<u64> {
    map.get(&format!("runtime.config.totem.{name}")).await.ok()??.parse().ok()
}

async fn ring_timeouts_ms(map: &mut Map) -> Option<u64> {
    Some(totem_ms(map, "token").await?.saturating_add(totem_ms(map, "consensus").await?))
}

/// Corosync waits for the token, and then for consensus (corosync.conf(5)). The token's timer runs from its last pass, which on an
/// idle ring was up to `hold` before the failure.
async fn of_corosync() -> Option<Duration> {
    let mut map = Map::open().await.ok()?;
    let timeouts = ring_timeouts_ms(&mut map).await?;
    Some(Duration::from_millis(timeouts.saturating_sub(totem_ms(&mut map, "hold").await.unwrap_or(0) / 2)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use nix::sys::signal::{Signal, kill};
    use nix::unistd::Pid;

    /// Waits for an answer that differs from `old`.
    async fn next_mark(pauses: &mut Pauses, old: Option<u64>) -> u64 {
        for _ in 0..600 {
            if let Some(mark) = pauses.last(None).await.filter(|mark| Some(*mark) != old) {
                return mark;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        panic!("no other mark than {old:?}");
    }

    #[tokio::test]
    async fn pauses_are_read_on_a_kept_connection_unless_that_has_timed_out() {
        let Some(corosync) = dev_support::rerun_beside_corosync().map(Pid::from_raw) else { return };
        let mut pauses = Pauses::default();
        let mut mark = next_mark(&mut pauses, None).await;
        for reads_meanwhile in [false, true] {
            kill(corosync, Signal::SIGSTOP).unwrap();
            // The default token timeout.
            tokio::time::sleep(Duration::from_secs(3)).await;
            if reads_meanwhile {
                assert_eq!(pauses.last(None).await, None);
            }
            assert_eq!(pauses.statistics.is_none(), reads_meanwhile);
            kill(corosync, Signal::SIGCONT).unwrap();
            mark = next_mark(&mut pauses, Some(mark)).await;
        }
    }
}
