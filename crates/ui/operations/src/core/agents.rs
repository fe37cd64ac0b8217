// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks up what is known of a resource's agent.

pub(crate) use model::known_agents::Scoring;
use scheduler::{Cluster, NodeId, ResourceId};

pub(crate) fn scoring(cluster: &Cluster, id: ResourceId) -> Scoring {
    cluster.known_agent(id).scoring
}

/// Returns the file that keeps a promoted instance from starting again.
pub(crate) fn lock_file(cluster: &Cluster, id: ResourceId, node: NodeId) -> Option<String> {
    let (file, parameters) = (cluster.known_agent(id).lock_file?, cluster.parameters_on(id, Some(node)));
    Some(file.path(|name| parameters.get(name).map(|value| &**value)))
}
