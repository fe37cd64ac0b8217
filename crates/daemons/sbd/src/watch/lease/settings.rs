// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows Corosync's timeouts, quorum settings, addresses and key, and the arbiter's ruling. While Corosync does not answer, the last ones stay.

use super::Shared;
use super::links::Endpoint;
use crate::core::lease::{Input, RingSettings};
use cluster::arbitration::read_ruling;
use cluster::corosync::{Map, tally};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// A reload of corosync.conf takes effect after this time.
const INTERVAL: Duration = Duration::from_secs(1);
/// The node list takes many requests, so it is read only once in so many intervals.
const LIST_INTERVALS: usize = 5;
const LIST: &str = "nodelist.node.";
/// `TOTEM_PRIVATE_KEY_LEN_MAX` of Corosync's `totem.h`.
const KEY_BYTES_MAX: u64 = 4096;
/// Limits the datagrams for a host name with many addresses.
const ADDRESSES_MAX: usize = 4;

/// The keys with which a partition can have quorum without a majority of the listed votes, see votequorum(5).
const SMALL_QUORUM_KEYS: [&str; 5] = [
    "quorum.device.model",
    "quorum.two_node",
    "quorum.auto_tie_breaker",
    "quorum.last_man_standing",
    "quorum.allow_downscale",
];

pub(super) async fn follow(shared: &Shared) {
    let mut resolved = BTreeMap::new();
    loop {
        if let Ok(mut map) = Map::open().await {
            while follow_for_a_while(shared, &mut map, &mut resolved).await.is_some() {}
        }
        sleep(INTERVAL).await;
    }
}

/// Returns `None` when the connection fails.
async fn follow_for_a_while(
    shared: &Shared,
    map: &mut Map,
    resolved: &mut BTreeMap<String, Vec<IpAddr>>,
) -> Option<()> {
    let (endpoints, key) = (read_endpoints(map, resolved).await?, read_key(map).await?);
    shared.links.table().endpoints = endpoints;
    shared.links.table().seals.set_ring_key(&key);
    let has_unlisted_votes = tally(map).await.ok()?.has_unlisted_votes;
    for _ in 0..LIST_INTERVALS {
        shared.report(Input::Settings(read_settings(map, has_unlisted_votes).await?));
        shared.report(Input::ClaimTime(read_ruling(Path::new("/")).unwrap_or_default().claim_time));
        sleep(INTERVAL).await;
    }
    Some(())
}

async fn read_settings(map: &mut Map, has_unlisted_votes: bool) -> Option<RingSettings> {
    let mut has_small_quorums = has_unlisted_votes;
    for key in SMALL_QUORUM_KEYS {
        has_small_quorums |= map.get(key).await.ok()?.is_some_and(|value| !matches!(&*value, "" | "0"));
    }
    // It follows `corosync-quorumtool -e` (`update_ev_barrier` in Corosync's `votequorum.c`).
    let expected = map.get("runtime.votequorum.ev_barrier").await.ok()?;
    let expected_votes = expected.and_then(|votes| votes.parse().ok());
    Some(RingSettings { detection: runtime::ring_change_time(map).await?, has_small_quorums, expected_votes })
}

/// A host name is resolved only once, as Corosync keeps a link's address: the name server may fail together with a node.
async fn read_endpoints(
    map: &mut Map,
    resolved: &mut BTreeMap<String, Vec<IpAddr>>,
) -> Option<BTreeSet<Endpoint>> {
    let (mut endpoints, mut in_use) = (BTreeSet::new(), BTreeMap::new());
    for key in map.keys(LIST).await.ok()? {
        let Some((place, link)) = link_of(&key) else { continue };
        let node = map.get(&format!("{LIST}{place}.nodeid")).await.ok()?.and_then(|id| id.parse().ok());
        let Some((node, host)) = node.zip(map.get(&key).await.ok()?) else { continue };
        let addresses =
            resolved.get(&host).filter(|known| !known.is_empty()).cloned().unwrap_or_else(|| resolve(&host));
        endpoints.extend(addresses.iter().map(|&address| Endpoint { node, link, address }));
        in_use.insert(host, addresses);
    }
    *resolved = in_use;
    Some(endpoints)
}

/// Returns a node's place in the list, and the link, for the key of an address.
fn link_of(key: &str) -> Option<(&str, u8)> {
    let (place, name) = key.strip_prefix(LIST)?.split_once('.')?;
    Some((place, name.strip_prefix("ring")?.strip_suffix("_addr")?.parse().ok()?))
}

fn resolve(host: &str) -> Vec<IpAddr> {
    (host, 0).to_socket_addrs().into_iter().flatten().map(|it| it.ip()).take(ADDRESSES_MAX).collect()
}

/// Returns the key with which Corosync signs its messages; an empty one if it does not. A node that cannot read it is not heard.
async fn read_key(map: &mut Map) -> Option<Vec<u8>> {
    // `secauth` sets the default of `crypto_hash`, see corosync.conf(5).
    let is_signed = match map.get("totem.crypto_hash").await.ok()? {
        Some(hash) => hash != "none",
        None => map.get("totem.secauth").await.ok()?.is_some_and(|value| value == "on"),
    };
    let path = map.get("totem.keyfile").await.ok()?.unwrap_or_else(|| "/etc/corosync/authkey".to_owned());
    Some(is_signed.then(|| read_file(&path).ok()).flatten().unwrap_or_default())
}

fn read_file(path: &str) -> std::io::Result<Vec<u8>> {
    let mut key = Vec::new();
    std::fs::File::open(path)?.take(KEY_BYTES_MAX).read_to_end(&mut key)?;
    Ok(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_link_of_the_node_list_is_found() {
        assert_eq!(link_of("nodelist.node.12.ring7_addr"), Some(("12", 7)));
        assert_eq!([link_of("nodelist.node.0.name"), link_of("nodelist.local_node_pos")], [None, None]);
        assert_eq!(resolve("fd00::1"), ["fd00::1".parse::<IpAddr>().unwrap()]);
    }
}
