// SPDX-License-Identifier: GPL-2.0-or-later
//! The node attributes in which well-known agents publish a measurement, for location rules to test.

use model::known_agents::Publishes;
use model::status::base_name;
use scheduler::{Cluster, NodeId, ResourceId};

/// An attribute that an agent sets while it runs, and deletes or resets when it stops.
pub(crate) struct Published {
    pub name: String,
    /// The value 0 means that the node has lost a network.
    pub is_connectivity: bool,
}

/// Returns the attribute of a primitive.
pub(crate) fn published(cluster: &Cluster, id: ResourceId, node: Option<NodeId>) -> Option<Published> {
    let parameter = |name: &str| cluster.parameters_on(id, node).get(name).map(ToString::to_string);
    let (default, is_connectivity) = match cluster.known_agent(id).publishes {
        Publishes::Nothing => return None,
        Publishes::Pings(name) => (name.to_owned(), true),
        Publishes::Link { prefix, parameter: name } => {
            (prefix.to_owned() + &name.and_then(parameter).unwrap_or_default(), true)
        }
        Publishes::Presence { prefix } => (prefix.to_owned() + base_name(&cluster.resource(id).id), false),
    };
    Some(Published { name: parameter("name").unwrap_or(default), is_connectivity })
}
