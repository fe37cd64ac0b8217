// SPDX-License-Identifier: GPL-2.0-or-later
//! `--cleanup`, `--refresh` and `--fail`: select the affected resources and nodes.

use super::memory::{
    Memory, await_replies, clear_failures, controller, forget_history, history_name, resource_request, route,
    settle, unrouted,
};
use super::site::Site;
use super::why::Checks;
use diagnostics::Failure;
use model::status::base_name;
use model::{ExitCode, Interval, NodeName, table_order};
use output::Output;
use scheduler::{NodeId, ResourceId};
use status::find::NameMatch;
use status::find::{find, find_by_history};
use xml::Element;

/// The history to erase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Extent {
    /// The history of resources that have failed.
    Failures,
    Everything,
}

/// Clears the failures of one resource, or of all.
pub(super) fn cleanup(site: &mut Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let mut memory = Memory::of(site)?;
    if site.resource.is_some() {
        return forget_resource(site, memory, Extent::Failures, out);
    }
    clear_failures(site, &mut memory, None, site.node, true)?;
    let nodes = (0..site.cluster.nodes.len()).map(NodeId::new);
    for node in nodes.filter(|node| site.node.is_none_or(|wanted| wanted == *node)) {
        forget_failed(site, &mut memory, node, None, out)?;
    }
    out.info(format_args!("Cleaned up all resources on {}", all_nodes(site)))?;
    settle(site, memory, out)
}

/// Erases the history of one resource, or of all.
pub(super) fn refresh(site: &mut Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let mut memory = Memory::of(site)?;
    if site.resource.is_some() {
        return forget_resource(site, memory, Extent::Everything, out);
    }
    let on = all_nodes(site);
    let route = match site.node {
        Some(node) => Some(route(site, node).ok_or_else(|| Failure::new(ExitCode::NOSUCH, unrouted(on)))?),
        None => None,
    };
    clear_failures(site, &mut memory, None, site.node, false)?;
    match &mut memory {
        Memory::Cluster(controller) => {
            let mut request = Element::new("data_for_probe_again");
            request.set_attr_opt("on_node", site.node.map(|node| site.node_name(node)));
            controller.send("probe_again", "crmd", route, Some(request))?;
        }
        Memory::File(record) => {
            record.forget(None, site.node.map(|node| site.cluster.node(node)));
            out.info(format_args!("Cleaned up all resources on {on}"))?;
        }
    }
    settle(site, memory, out)
}

/// Injects a resource failure on a node.
pub(super) fn fail(site: &Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (id, _) = site.resource()?;
    let node = site.named_node()?;
    let (requested, name) = (site.requested(), site.node_name(node));
    let Some(controller) = &mut controller(site)? else {
        out.error(format_args!("Dry run: skipping fail of {requested} on {name} due to CIB_file"));
        return Ok(ExitCode::OK);
    };
    let request = resource_request(site, id, node, requested, out)?;
    if !site.cluster.node(node).state.online {
        out.error(format_args!("Node {name} is not online"));
        return Ok(ExitCode::DISCONNECT);
    }
    let Some(route) = route(site, node) else {
        out.error(unrouted(name));
        return Ok(ExitCode::DISCONNECT);
    };
    controller.send("lrm_fail", "crmd", Some(route), Some(request))?;
    await_replies(controller, out)
}

fn all_nodes<'s>(site: &'s Site<'_>) -> &'s str {
    site.node.map_or("all nodes", |node| site.node_name(node))
}

/// Cleans up a resource and its descendants, starting at its outermost parent unless forced. Reports anything that may
/// keep it stopped.
fn forget_resource(
    site: &mut Site<'_>,
    mut memory: Memory,
    extent: Extent,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let (id, _) = site.resource()?;
    let id = if site.options.force { id } else { site.cluster.outermost(id) };
    let mut waiting = vec![id];
    while let Some(id) = waiting.pop() {
        let children = &site.cluster.resource(id).children;
        waiting.extend(children.iter().rev());
        if children.is_empty() && !forget(site, &mut memory, id, extent, out)? {
            // Like Pacemaker, exit successfully after the error message, without waiting for replies.
            return match memory {
                Memory::Cluster(_) => Ok(ExitCode::OK),
                file => settle(site, file, out),
            };
        }
    }
    if !out.is_quiet() {
        out.emit(&Checks::of(&site.cluster, id, site.node).said())?;
    }
    settle(site, memory, out)
}

/// Cleans up a resource without children. Returns whether that was possible on every node.
fn forget(
    site: &Site<'_>,
    memory: &mut Memory,
    id: ResourceId,
    extent: Extent,
    out: &mut Output<'_>,
) -> Result<bool, Failure> {
    let name = &site.cluster.resource(id).id;
    for node in nodes_to_forget(site, id) {
        let host = site.node_name(node);
        if site.cluster.node(node).state.discovery_disabled {
            out.error(format_args!(
                "Unable to clean up {name} because resource discovery disabled on {host}"
            ));
            return Ok(false);
        }
        clear_failures(site, memory, Some(&fail_name(site, id)), Some(node), extent == Extent::Failures)?;
        match extent {
            Extent::Failures => forget_failed(site, memory, node, Some(id), out)?,
            Extent::Everything => forget_history(site, memory, id, node, out)?,
        }
        out.info(format_args!("Cleaned up {name} on {host}"))?;
    }
    Ok(true)
}

/// Returns the given node, or the online nodes where the resource's state is known, or else those where it may run.
fn nodes_to_forget(site: &Site<'_>, id: ResourceId) -> Vec<NodeId> {
    if let Some(node) = site.node {
        return vec![node];
    }
    let cluster = &site.cluster;
    let online = |node: &NodeId| cluster.node(*node).state.online;
    let known = &cluster.resource(id).state.known_on;
    let nodes = if !known.is_empty() {
        in_table_order(site, known)
    } else if site.options.force {
        (0..cluster.nodes.len()).map(NodeId::new).collect()
    } else {
        let exclusive = cluster.traits(id).exclusive_probes;
        let considered = cluster.nodes_considered(id).filter(|(_, score)| !exclusive || score.value() >= 0);
        let nodes: Vec<NodeId> = considered.map(|(node, _)| node).collect();
        in_table_order(site, &nodes)
    };
    nodes.into_iter().filter(online).collect()
}

/// Sorts nodes in the reverse order of Pacemaker's hash table of node IDs.
fn in_table_order(site: &Site<'_>, nodes: &[NodeId]) -> Vec<NodeId> {
    let places = table_order(nodes.iter().map(|&node| &*site.cluster.node(node).id));
    places.into_iter().rev().filter_map(|place| nodes.get(place).copied()).collect()
}

/// Returns the name used in fail count attributes. Anonymous clone instances share their base name.
fn fail_name(site: &Site<'_>, id: ResourceId) -> String {
    let resource = site.cluster.resource(id);
    let name = resource.history_id.as_deref().unwrap_or(&resource.id);
    if resource.state.unique { name.to_owned() } else { base_name(name).to_owned() }
}

/// Erases the history of failed resources on a node, limited to `only` if given.
fn forget_failed(
    site: &Site<'_>,
    memory: &mut Memory,
    node: NodeId,
    only: Option<ResourceId>,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    let cluster = &site.cluster;
    let interval = site.options.interval.as_deref().and_then(|text| text.parse::<Interval>().ok());
    let mut failed: Vec<(&str, Vec<&Element>)> = Vec::new();
    for failure in &cluster.failed {
        let operation = site.options.operation.as_deref().is_none_or(|wanted| {
            failure.record().is(wanted) && failure.record().interval() == interval.unwrap_or_default()
        });
        let here = NodeName::same(&failure.node, site.node_name(node));
        let wanted = || match only {
            None => true,
            Some(only) => find(cluster, &failure.resource, NameMatch::Anonymous) == Some(only),
        };
        if !here || !operation {
            continue;
        }
        match failed.iter_mut().find(|(name, _)| *name == failure.resource) {
            Some((_, operations)) => operations.push(&failure.operation),
            None if wanted() => failed.push((&failure.resource, vec![&failure.operation])),
            None => {}
        }
    }
    for (name, operations) in failed {
        let Some(id) = find_by_history(cluster, name) else {
            out.error(format_args!("Resource {name} not found"));
            return Err(Failure::bare(ExitCode::NOSUCH));
        };
        match memory {
            Memory::Cluster(_) => forget_history(site, memory, id, node, out)?,
            Memory::File(record) => {
                record.forget_failed(history_name(site, id), cluster.node(node), &operations);
            }
        }
    }
    Ok(())
}
