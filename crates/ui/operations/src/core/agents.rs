// SPDX-License-Identifier: GPL-2.0-or-later
//! The behaviour of particular agents, from the sources of resource-agents 4.12 and PAF 2.3.

use scheduler::{Cluster, NodeId, ResourceId};

/// The way in which an agent's promotion scores follow the promoted role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scoring {
    /// The promoted instance gives itself the best score: `_check_locations()` in pgsqlms, `pgsql_promote()` in pgsql.
    ByRole,
    /// A score stays until its instance stops: `redis_monitor()` sets only a missing one, and `redis_stop()` deletes it.
    AtStart,
    Unknown,
}

fn ocf_name(cluster: &Cluster, id: ResourceId) -> Option<&str> {
    cluster.resource(id).agent.as_ref().filter(|agent| &*agent.class == "ocf").map(|agent| &*agent.name)
}

pub(crate) fn scoring(cluster: &Cluster, id: ResourceId) -> Scoring {
    match ocf_name(cluster, id) {
        Some("pgsqlms" | "pgsql" | "Stateful") => Scoring::ByRole,
        Some("redis") => Scoring::AtStart,
        _ => Scoring::Unknown,
    }
}

/// Returns the file that keeps a promoted instance from starting again. `pgsql_demote()` stops the server,
/// `pgsql_real_stop()` removes the file only if no standby is active, and `pgsql_replication_start()` fails on it.
pub(crate) fn lock_file(cluster: &Cluster, id: ResourceId, node: NodeId) -> Option<String> {
    (ocf_name(cluster, id)? == "pgsql").then(|| {
        let parameters = cluster.parameters_on(id, Some(node));
        format!("{}/PGSQL.lock", parameters.get("tmpdir").map_or("/var/lib/pgsql/tmp", |folder| folder))
    })
}
