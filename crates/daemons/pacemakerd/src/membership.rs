// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemakerd's own, small view of the cluster layer: whether it is there. It is in no group.

use crate::core::Event;
use cluster::corosync::{Map, Shutdown};
use cluster::{Address, JoinError};
use std::convert::Infallible;
use std::time::{Duration, Instant};

/// The pause before Corosync is looked for again.
const PAUSE: Duration = Duration::from_millis(200);
/// How often it is said that it is not there.
const REMINDER: Duration = Duration::from_secs(60);
/// How long it may take to agree to its end.
const PATIENCE: Duration = Duration::from_secs(10);

/// Tells of the cluster layer for as long as this daemon lives. `group` is that of the daemons who are not root: Corosync
/// is told to let them in.
pub async fn watch(address: Address, group: Option<u32>, tell: impl Fn(Event)) {
    if address != Address::Corosync {
        return tell(Event::ClusterUp);
    }
    let mut told: Option<(String, Instant)> = None;
    loop {
        let Err(error) = follow(group, &tell, &mut told).await;
        let reason = error.to_string();
        let is_news = told.as_ref().is_none_or(|(known, at)| *known != reason || at.elapsed() > REMINDER);
        if is_news {
            tell(Event::ClusterDown { reason: reason.clone() });
            told = Some((reason, Instant::now()));
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Takes this node out of the membership. Without Corosync it is out when its daemons are.
pub async fn leave(address: Address) -> Result<(), String> {
    if address != Address::Corosync {
        return Ok(());
    }
    let ordered = tokio::time::timeout(PATIENCE, Shutdown::order()).await;
    ordered.map_err(|_| "Corosync does not answer".to_owned())?.map_err(|error| error.to_string())
}

async fn follow(
    group: Option<u32>,
    tell: &impl Fn(Event),
    told: &mut Option<(String, Instant)>,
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
    *told = None;
    tell(Event::ClusterUp);
    loop {
        shutdown.asked().await?;
        shutdown.answer(false).await?;
        tell(Event::ClusterWantsToStop);
    }
}
