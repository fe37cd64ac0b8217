// SPDX-License-Identifier: GPL-2.0-or-later
//! The status for the live views and the metrics: what `crm_mon` would show, as values and as keyed elements.

pub use crate::nodes::{Health, health, kind};
pub use crate::primitive::{configured_agent, displayed_role, pending_state};
pub use crate::resources::{is_disabled, printable_id};
use crate::{
    Daemons, FencingHistory, Sections, Show, View, attributes, history, nodes, primitive, resources,
};
use cib_client::upgrade::Unacceptable;
use cib_client::upgrade::acceptable;
use messages::fencer::HistoryEntry;
use model::WallTime;
use output::Entry;
use scheduler::{Cluster, Node, NodeId, ResourceId, Variant};
use xml::Element;

pub fn unpack(cib: &Element, now: WallTime) -> Result<Cluster, Unacceptable> {
    Ok(scheduler::unpack(&acceptable(cib, |_| {})?, now).0.with_lost_tickets())
}

/// Returns the view of everything.
pub fn view(cluster: &Cluster) -> View<'_> {
    let show = Show { inactive: true, pending: true, descriptions: true, ..Show::default() };
    View::new(cluster, Sections::ALL, show)
}

pub fn nodes(cluster: &Cluster) -> impl Iterator<Item = (NodeId, &Node)> {
    nodes::shown(view(cluster))
}

pub fn node_entry(cluster: &Cluster, id: NodeId) -> Entry {
    nodes::node_entry(view(cluster), id, cluster.node(id))
}

/// Returns the top-level resources, except those that are removed and stopped.
pub fn resources(cluster: &Cluster) -> impl Iterator<Item = ResourceId> {
    resources::listed(view(cluster))
}

/// Returns a resource's primitives, in display order.
pub fn primitives(cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
    let resource = cluster.resource(id);
    let replicas = resource.replicas.iter().flat_map(|it| [it.ip, it.child, Some(it.container), it.remote]);
    match resource.variant {
        Variant::Primitive => vec![id],
        Variant::Bundle => replicas.flatten().collect(),
        _ => resource.children.iter().flat_map(|&child| primitives(cluster, child)).collect(),
    }
}

/// Returns a primitive's pending action, or else its role.
pub fn activity(cluster: &Cluster, id: ResourceId) -> &'static str {
    let view = view(cluster);
    primitive::pending_action(cluster.resource(id), view.show).unwrap_or(primitive::displayed_state(view, id))
}

/// Returns the node, name and value of each attribute that is not internal.
pub fn attributes(cluster: &Cluster) -> impl Iterator<Item = [&str; 3]> {
    let nodes = attributes::shown(view(cluster));
    nodes.flat_map(|(_, node, all)| all.into_iter().map(|it| [&node.name, it.name, it.value]))
}

pub fn histories(cluster: &Cluster) -> impl Iterator<Item = (NodeId, Vec<history::Record<'_>>)> {
    history::of_nodes(view(cluster))
}

/// Returns the elements other than nodes and resources, by section and name. Keys may repeat.
pub fn other_entries(
    cluster: &Cluster,
    node: Option<&str>,
    fencing: Option<Vec<HistoryEntry>>,
) -> Vec<((String, String), Entry)> {
    let daemons = Daemons { node_name: node.map(str::to_owned), ..Daemons::default() };
    let self_fenced = fencing.iter().flatten().filter(|event| crate::fencing::is_self_fencing(event));
    let self_fenced = Vec::from_iter(self_fenced.map(crate::fencing::event_entry));
    // The schema of `crm_mon` has no room for this.
    let annotated = |entry: &Entry| match self_fenced.contains(entry) {
        true => entry.clone().attr("self-fencing", true),
        false => entry.clone(),
    };
    let fencing = fencing.map(|history| FencingHistory::new(Ok(history)));
    // The operation history would double the size; clients request it per resource.
    let sections = Sections { nodes: false, resources: false, operations: false, ..Sections::ALL };
    let mut all = Vec::new();
    for section in
        (View { sections, daemons: &daemons, fencing: fencing.as_ref(), ..view(cluster) }).entries()
    {
        all.extend(
            section.entries().filter_map(|entry| Some((place(section.name(), entry)?, annotated(entry)))),
        );
    }
    all
}

/// Returns the key of a status element.
fn place(section: &str, entry: &Entry) -> Option<(String, String)> {
    let named = |section: &str, name: &str| Some((section.to_owned(), entry.value(name)));
    match section {
        // The timestamp changes even when the cluster does not.
        "summary" if entry.name() == "last_update" => None,
        "summary" => Some((section.to_owned(), entry.name().to_owned())),
        "node_attributes" => named("attributes", "name"),
        "node_history" => named("fail_counts", "name"),
        "failures" => {
            let key = format!("{}{} on {}", entry.value("op_key"), entry.value("id"), entry.value("node"));
            Some(("failure".to_owned(), key))
        }
        "fence_history" => {
            let key = ["completed", "action", "target", "origin", "client"].map(|name| entry.value(name));
            Some(("fencing".to_owned(), key.join(" ").trim_start().to_owned()))
        }
        _ => named(entry.name(), "id"),
    }
}
