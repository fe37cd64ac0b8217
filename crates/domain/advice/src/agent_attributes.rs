// SPDX-License-Identifier: GPL-2.0-or-later
//! The node attributes in which well-known agents publish a measurement, for location rules to test.

use model::status::base_name;
use scheduler::{Cluster, NodeId, ResourceId};

/// An attribute that an agent sets while it runs, and deletes or resets when it stops.
pub(crate) struct Published {
    pub name: String,
    /// The value 0 means that the node has lost a network.
    pub is_connectivity: bool,
}

/// Returns the attribute of a primitive. The defaults are `ATTRNAME` in resource-agents' `ethmonitor` and `ovsmonitor`,
/// and those of the parameter `name` in `agents/ocf/pacemaker`.
pub(crate) fn published(cluster: &Cluster, id: ResourceId, node: Option<NodeId>) -> Option<Published> {
    let resource = cluster.resource(id);
    let agent = &*resource.agent.as_ref()?.name;
    let parameter = |name: &str| cluster.parameters_on(id, node).get(name).map(ToString::to_string);
    let default = match agent {
        "ethmonitor" => format!("ethmonitor-{}", parameter("interface")?),
        "ovsmonitor" => format!("ovsmonitor-{}", parameter("bond").unwrap_or_default()),
        "ping" | "pingd" => "pingd".to_owned(),
        "ifspeed" => "ifspeed".to_owned(),
        "attribute" => format!("opa-{}", base_name(&resource.id)),
        _ => return None,
    };
    Some(Published { name: parameter("name").unwrap_or(default), is_connectivity: agent != "attribute" })
}
