// SPDX-License-Identifier: GPL-2.0-or-later
//! DRBD metrics, parsed from `drbdsetup status --json`.

use super::Family;
use serde_json::Value;

/// Per-volume metrics: exporter name, DRBD field, help text.
const VOLUME: [(&str, &str, &str); 7] = [
    ("ha_cluster_drbd_written", "written", "KiB written"),
    ("ha_cluster_drbd_read", "read", "KiB read"),
    ("ha_cluster_drbd_al_writes", "al-writes", "Updates of the activity log"),
    ("ha_cluster_drbd_bm_writes", "bm-writes", "Updates of the bitmap"),
    ("ha_cluster_drbd_upper_pending", "upper-pending", "Requests pending in DRBD"),
    ("ha_cluster_drbd_lower_pending", "lower-pending", "Requests pending on the backing disk"),
    ("ha_cluster_drbd_quorum", "quorum", "Whether the volume has DRBD's quorum"),
];
/// Metrics per peer volume.
const PEER: [(&str, &str, &str); 5] = [
    ("ha_cluster_drbd_connections_sync", "percent-in-sync", "Percentage of the volume that is in sync"),
    ("ha_cluster_drbd_connections_received", "received", "KiB received"),
    ("ha_cluster_drbd_connections_sent", "sent", "KiB sent"),
    ("ha_cluster_drbd_connections_pending", "pending", "Requests pending on the peer"),
    (
        "ha_cluster_drbd_connections_unacked",
        "unacked",
        "Requests from the peer that are not yet acknowledged",
    ),
];
/// Prefix of split-brain marker files: `drbd-split-brain-detected-RESOURCE-VOLUME`.
const NOTE: &str = "drbd-split-brain-detected-";

pub fn families(status: &str, split_brains: &[String]) -> Vec<Family> {
    let mut resources = Family::gauge("ha_cluster_drbd_resources", "DRBD volumes, one series each");
    let mut connections = Family::gauge("ha_cluster_drbd_connections", "DRBD peer volumes, one series each");
    let family = |(name, _, help): (&'static str, &str, &'static str)| Family::gauge(name, help);
    let (mut of_volumes, mut of_peers) = (VOLUME.map(family), PEER.map(family));
    let status: Value = serde_json::from_str(status).unwrap_or_default();
    for resource in array(&status) {
        let name = text(&resource["name"]);
        for volume in array(&resource["devices"]) {
            let number = text(&volume["volume"]);
            let (role, disk) = (text(&resource["role"]), text(&volume["disk-state"]).to_lowercase());
            let labels = [("resource", &*name), ("role", &role), ("volume", &number), ("disk_state", &disk)];
            resources.add(&labels, 1.0);
            add(&mut of_volumes, VOLUME, volume, &[("resource", &name), ("volume", &number)]);
        }
        for peer in array(&resource["connections"]) {
            let (id, role) = (text(&peer["peer-node-id"]), text(&peer["peer-role"]));
            for volume in array(&peer["peer_devices"]) {
                let number = text(&volume["volume"]);
                let disk = text(&volume["peer-disk-state"]).to_lowercase();
                let place = [("resource", &*name), ("peer_node_id", &*id), ("volume", &*number)];
                connections
                    .add(&[&place[..], &[("peer_role", &role), ("peer_disk_state", &disk)]].concat(), 1.0);
                add(&mut of_peers, PEER, volume, &place);
            }
        }
    }
    let mut split = Family::gauge("ha_cluster_drbd_split_brain", "Volumes with a detected split brain");
    for note in split_brains.iter().filter_map(|name| name.strip_prefix(NOTE)) {
        if let Some((resource, volume)) = note.rsplit_once('-') {
            split.add(&[("resource", resource), ("volume", volume)], 1.0);
        }
    }
    [resources, connections, split].into_iter().chain(of_volumes).chain(of_peers).collect()
}

fn add<const N: usize>(
    families: &mut [Family; N],
    kinds: [(&str, &str, &str); N],
    of: &Value,
    labels: &[(&'static str, &str)],
) {
    for (family, (_, name, _)) in families.iter_mut().zip(kinds) {
        let value = &of[name];
        if let Some(value) = value.as_f64().or_else(|| value.as_bool().map(|yes| f64::from(u8::from(yes)))) {
            family.add(labels, value);
        }
    }
}

fn array(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// A word or a number as a label.
fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| if value.is_null() { String::new() } else { value.to_string() }, str::to_owned)
}

#[cfg(test)]
pub mod tests {
    use super::*;

    /// In the form of drbd-utils 9.
    pub const STATUS: &str = r#"[{"name": "data", "node-id": 0, "role": "Primary", "devices": [{"volume": 0, "minor": 1,
        "disk-state": "UpToDate", "quorum": true, "size": 409600, "read": 654321, "written": 123456, "al-writes": 123,
        "bm-writes": 321, "upper-pending": 1, "lower-pending": 2}], "connections": [{"peer-node-id": 1, "name": "node2",
        "connection-state": "Connected", "peer-role": "Secondary", "peer_devices": [{"volume": 0, "peer-disk-state":
        "UpToDate", "received": 456, "sent": 654, "pending": 3, "unacked": 4, "percent-in-sync": 99.5}]}]}]"#;

    #[test]
    fn volumes_and_peers_are_told() {
        let notes = ["drbd-split-brain-detected-my-data-0".to_owned(), "other".to_owned()];
        let all = families(STATUS, &notes);
        let told = |name: &str| {
            let family = all.iter().find(|family| family.name.ends_with(name));
            let (labels, value) =
                family.and_then(|family| family.values.first()).cloned().unwrap_or_default();
            (labels.into_iter().map(|(_, value)| value).collect::<Vec<_>>().join(" "), value)
        };
        for (name, labels, value) in [
            ("drbd_resources", "data Primary 0 uptodate", 1.0),
            ("drbd_connections", "data 1 0 Secondary uptodate", 1.0),
            ("drbd_written", "data 0", 123_456.0),
            ("drbd_quorum", "data 0", 1.0),
            ("connections_sync", "data 1 0", 99.5),
            ("split_brain", "my-data 0", 1.0),
        ] {
            assert_eq!(told(name), (labels.to_owned(), value), "{name}");
        }
        assert!(families("", &[]).iter().all(|family| family.values.is_empty()), "there is no DRBD");
    }
}
