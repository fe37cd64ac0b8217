// SPDX-License-Identifier: GPL-2.0-or-later
//! Monitors whether the cluster layer is available. Pacemakerd joins no process group.

use crate::core::Event;
use cluster::corosync::{Map, Shutdown};
use cluster::{Address, JoinError};
use std::convert::Infallible;
use std::time::{Duration, Instant};

/// The delay between attempts to connect to Corosync.
const RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// The interval at which an unchanged connection error is reported again.
const REMINDER: Duration = Duration::from_secs(60);
/// Timeout of a shutdown request to Corosync.
const COROSYNC_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Reports the cluster layer's state until this daemon exits. Grants `group`, the GID of the non-root subdaemons,
/// access to Corosync.
pub async fn watch(address: Address, group: Option<u32>, report: impl Fn(Event)) {
    if address != Address::Corosync {
        return report(Event::ClusterUp);
    }
    let mut last_error: Option<(String, Instant)> = None;
    loop {
        let Err(error) = follow(group, &report, &mut last_error).await;
        let reason = error.to_string();
        let should_report =
            last_error.as_ref().is_none_or(|(known, at)| *known != reason || at.elapsed() > REMINDER);
        if should_report {
            report(Event::ClusterDown { reason: reason.clone() });
            last_error = Some((reason, Instant::now()));
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
    }
}

/// Shuts Corosync down. With other engines, a node leaves the membership when its daemons exit.
pub async fn leave(address: Address) -> Result<(), String> {
    if address != Address::Corosync {
        return Ok(());
    }
    let ordered = tokio::time::timeout(COROSYNC_SHUTDOWN_TIMEOUT, Shutdown::force()).await;
    ordered.map_err(|_| "Corosync does not answer".to_owned())?.map_err(|error| error.to_string())
}

async fn follow(
    group: Option<u32>,
    report: &impl Fn(Event),
    last_error: &mut Option<(String, Instant)>,
) -> Result<Infallible, JoinError> {
    let mut shutdown = Shutdown::watch().await?;
    if let Some(group) = group {
        // See "uidgid" in corosync.conf(5); the key is that of cmap_keys(8).
        let allowed = Map::open().await?.set_byte(&format!("uidgid.gid.{group}"), 1).await?;
        if let Err(error) = allowed {
            let reason = format!("cannot grant IPC access to group {group} (error {error})");
            return Err(JoinError::Corosync { reason });
        }
    }
    *last_error = None;
    report(Event::ClusterUp);
    loop {
        shutdown.next_request().await?;
        shutdown.answer(false).await?;
        report(Event::ClusterWantsToStop);
    }
}
