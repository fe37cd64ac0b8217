// SPDX-License-Identifier: GPL-2.0-or-later
//! `--locate`: shows the nodes on which a resource is active.

use super::TextMessage;
use super::site::Site;
use diagnostics::Failure;
use model::status::base_name;
use model::{ExitCode, Role};
use node_state::OpRecord;
use output::{Entry, Output, release};
use scheduler::{Cluster, NodeId, Resource, ResourceId, Variant};
use xml::Element;

/// A node that a resource runs on.
pub(super) struct Place {
    pub node: NodeId,
    pub promoted: bool,
}

/// Returns the nodes on which a resource is active, most recently found first.
pub(super) fn places(cluster: &Cluster, id: ResourceId, requested: &str) -> Vec<Place> {
    let resource = cluster.resource(id);
    let clone = match resource.variant {
        Variant::Clone => Some(id),
        _ => clone_by_instances_name(cluster, id, resource, requested),
    };
    let instances = match clone {
        Some(clone) => cluster.resource(clone).children.clone(),
        None => vec![id],
    };
    let mut places = Vec::new();
    for instance in instances {
        let promoted = cluster.traits(instance).promotable && cluster.role_of(instance) == Role::Promoted;
        let nodes = cluster.resource(instance).state.active_on.iter();
        places.extend(nodes.map(|&node| Place { node, promoted }));
    }
    places.reverse();
    places
}

/// Returns the anonymous clone if `requested` is the base name of its instances.
fn clone_by_instances_name(
    cluster: &Cluster,
    id: ResourceId,
    resource: &Resource,
    requested: &str,
) -> Option<ResourceId> {
    let top = cluster.outermost(id);
    let is_common = !resource.state.unique
        && resource.history_id.as_deref() == Some(requested)
        && &*resource.id != requested;
    (is_common && cluster.resource(top).variant == Variant::Clone).then_some(top)
}

/// Returns the nodes on which the resource's only history is a pending probe.
fn being_probed(cluster: &Cluster, id: ResourceId) -> Vec<&str> {
    let id = &*cluster.resource(id).id;
    let is_it = |entry: &&Element| base_name(entry.id().unwrap_or_default()) == base_name(id);
    let is_pending_probe = |operation: &Element| {
        let is_pending = OpRecord(operation).is_pending()
            || operation.attr("transition-magic").is_some_and(|magic| magic.starts_with("-1:"));
        OpRecord(operation).is_probe() && is_pending
    };
    let states = node_state::all(&cluster.cib);
    let probes = |state: &&Element| {
        let list = state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements);
        let mut operations = list.filter(is_it).flat_map(Element::elements).peekable();
        operations.peek().is_some() && operations.all(is_pending_probe)
    };
    states.filter(probes).filter_map(|state| state.attr("uname")).collect()
}

pub(super) fn show(site: &Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (id, _) = site.resource()?;
    let requested = site.requested();
    let places = places(&site.cluster, id, requested);
    // An agent that asks during its probe would be warned of itself, in a line that Pacemaker does not print.
    let is_agent = std::env::var_os("OCF_RESOURCE_INSTANCE").is_some();
    let probed = if is_agent { Vec::new() } else { being_probed(&site.cluster, id) };
    for node in probed {
        // Without this warning, the resource would appear to be stopped on this node.
        out.error(format_args!(
            "resource {requested} may be running on {node}: its probe is pending, and there is no other history"
        ));
    }
    if out.is_text() && places.is_empty() {
        if !out.is_quiet() {
            out.error(format_args!("resource {requested} is NOT running"));
        }
        return Ok(ExitCode::OK);
    }
    let role = format!(" {}", release().role(Role::Promoted));
    let quiet = out.is_quiet();
    let line = |place: &Place| {
        let (node, promoted) = (site.node_name(place.node), if place.promoted { role.as_str() } else { "" });
        if quiet {
            format!("{node}\n")
        } else {
            format!("resource {requested} is running on: {node}{promoted}\n")
        }
    };
    let entry = |place: &Place| {
        let state = place.promoted.then_some("promoted");
        Entry::new("node").attr_opt("state", state).text(site.node_name(place.node))
    };
    out.emit(&TextMessage {
        text: places.iter().map(line).collect(),
        entry: Entry::new("nodes").attr("resource", requested).items(places.iter().map(entry)),
    })?;
    Ok(ExitCode::OK)
}
