// SPDX-License-Identifier: GPL-2.0-or-later
//! Metrics of the databases under `ocf:systole:postgresql`.

use super::Family;
use advice::postgresql::Database;
use scheduler::Cluster;

pub fn families(cluster: &Cluster) -> [Family; 3] {
    let mut state = Family::gauge("systole_postgresql_member", "The state of each member, one series each");
    let mut synchronous =
        Family::gauge("systole_postgresql_synchronous", "Whether a standby confirms commits");
    let mut lag = Family::gauge(
        "systole_postgresql_lag_bytes",
        "The WAL that a standby has not replayed, rounded down",
    );
    for database in Database::all(cluster) {
        for copy in database.copies() {
            let labels = [("resource", &*database.root), ("node", &*copy.node), ("state", copy.state)];
            state.add(&labels, 1.0);
            synchronous.add(&labels[..2], f64::from(u8::from(copy.is_synchronous)));
            copy.lag_bytes.into_iter().for_each(|bytes| lag.add(&labels[..2], bytes as f64));
        }
    }
    [state, synchronous, lag]
}
