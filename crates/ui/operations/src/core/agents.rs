// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks up what is known of a resource's agent.

use model::known_agents;
pub(crate) use model::known_agents::Scoring;
use scheduler::{Cluster, NodeId, ResourceId};

fn known(cluster: &Cluster, id: ResourceId) -> &'static known_agents::Agent {
    let agent = cluster.resource(id).agent.as_ref().filter(|agent| &*agent.class == "ocf");
    known_agents::named(agent.map_or("", |agent| &agent.name))
}

pub(crate) fn scoring(cluster: &Cluster, id: ResourceId) -> Scoring {
    known(cluster, id).scoring
}

/// Returns the file that keeps a promoted instance from starting again.
pub(crate) fn lock_file(cluster: &Cluster, id: ResourceId, node: NodeId) -> Option<String> {
    let (file, parameters) = (known(cluster, id).lock_file?, cluster.parameters_on(id, Some(node)));
    Some(file.path(|name| parameters.get(name).map(|value| &**value)))
}
