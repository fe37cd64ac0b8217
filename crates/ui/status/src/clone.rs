// SPDX-License-Identifier: GPL-2.0-or-later
//! Clone status: flags, the instances that need their own line, and node lists by role for the rest.

use super::resources::{self, active_on, is_active, is_disabled, is_elsewhere};
use super::{View, failures};
use model::Role;
use model::options::meta;
use output::outline::Outline;
use output::{Entry, release};
use scheduler::{Cluster, NodeId, Resource, ResourceId, ResourceState};
use std::collections::{BTreeMap, BTreeSet};

/// The locations of summarized instances.
#[derive(Default)]
struct Places {
    promoted: Vec<NodeId>,
    started: Vec<NodeId>,
    /// IDs of stopped instances.
    stopped: Vec<String>,
}

/// Returns the instances that pass the filter.
fn shown_instances(view: View<'_>, id: ResourceId) -> impl Iterator<Item = ResourceId> {
    let whole = view.names(id);
    let instances = view.cluster.resource(id).children.iter().copied();
    instances.filter(move |&instance| !is_elsewhere(view, instance) && view.wants(instance, whole))
}

pub(super) fn render(out: &mut Outline, view: View<'_>, id: ResourceId) -> bool {
    if !view.wants(id, true) {
        return false;
    }
    let clone = view.cluster.resource(id);
    let mut section = out.section(title(view, id), false);
    let mut places = Places::default();
    for instance in shown_instances(view, id) {
        if has_line(view, clone, instance, &mut places) {
            section.open(out);
            resources::render_one(out, view.of_all_resources(), instance);
        }
    }
    if view.show.clone_detail {
        section.close(out);
        return true;
    }
    let mut active = 0;
    let lists = [(label(Role::Promoted), places.promoted), (started_word(view.cluster, id), places.started)];
    for (word, mut nodes) in lists {
        nodes.retain(|&node| view.nodes.has_node(&view.cluster.node(node).name));
        nodes.sort();
        active += nodes.len();
        if !nodes.is_empty() {
            section.open(out);
            let names: Vec<&str> = nodes.iter().map(|&node| &*view.cluster.node(node).name).collect();
            out.line(format!("{word}: [ {} ]", names.join(" ")));
        }
    }
    if view.show.inactive {
        let stopped = stopped(view, id, active, places.stopped);
        if !stopped.is_empty() || active == 0 {
            section.open(out);
        }
        for (words, of) in stopped {
            out.line(format!("{words}: [ {} ]", of.join(" ")));
        }
    }
    section.close(out)
}

fn label(role: Role) -> String {
    format!("{}{}", release().role(role), if release().has_2_0_words() { "s" } else { "" })
}

/// Returns the label of active instances that are not promoted.
fn started_word(cluster: &Cluster, id: ResourceId) -> String {
    match (cluster.is_promotable(id), configured_role(cluster, id)) {
        (false, _) => "Started".to_owned(),
        (true, Some(Role::Unpromoted)) => label(Role::Unpromoted) + " (target-role)",
        (true, _) => label(Role::Unpromoted),
    }
}

fn title(view: View<'_>, id: ResourceId) -> String {
    let cluster = view.cluster;
    let clone = cluster.resource(id);
    let mut words = Vec::new();
    if cluster.is_promotable(id) {
        words.push("promotable");
    }
    if clone.state.unique {
        words.push("unique");
    }
    words.extend(resources::restraints(cluster, id));
    let words = if words.is_empty() { String::new() } else { format!(" ({})", words.join(", ")) };
    let child = clone.children.first().and_then(|&child| cluster.resource(child).xml.id());
    let description = resources::description_in_brackets(view, id);
    format!("Clone Set: {} [{}]{words}{description}", clone.id, child.unwrap_or_default())
}

/// Returns the role configured for a clone or any of its instances.
fn configured_role_word(cluster: &Cluster, id: ResourceId) -> Option<&str> {
    let clone = cluster.resource(id);
    let of_instance = || cluster.resource(*clone.children.first()?).meta.get(meta::TARGET_ROLE.name());
    clone.meta.get(meta::TARGET_ROLE.name()).or_else(of_instance).map(|role| &**role)
}

fn configured_role(cluster: &Cluster, id: ResourceId) -> Option<Role> {
    configured_role_word(cluster, id)?.parse().ok()
}

/// Returns whether `holds` is true for a resource or any descendant.
fn any_of(cluster: &Cluster, id: ResourceId, holds: fn(&ResourceState) -> bool) -> bool {
    let resource = cluster.resource(id);
    holds(&resource.state) || resource.children.iter().any(|&child| any_of(cluster, child, holds))
}

fn current_role(cluster: &Cluster, id: ResourceId) -> Role {
    let resource = cluster.resource(id);
    let inner = resource.children.iter().map(|&child| current_role(cluster, child));
    inner.max().unwrap_or(resource.state.role)
}

/// Returns whether an instance needs its own line; otherwise records its location.
fn has_line(view: View<'_>, clone: &Resource, instance: ResourceId, places: &mut Places) -> bool {
    let (cluster, show) = (view.cluster, view.show);
    let resource = cluster.resource(instance);
    let partly_active = is_active(cluster, instance, false);
    if show.clone_detail {
        return true;
    }
    if clone.state.unique {
        return partly_active || !clone.state.removed;
    }
    if show.pending && resource.state.pending_action.as_deref().is_some_and(|action| action != "probe") {
        return true;
    }
    if !partly_active {
        if !resource.state.removed && show.inactive {
            places.stopped.push(resource.id.to_string());
        }
        return false;
    }
    let special = any_of(cluster, instance, |state| state.removed || state.failed || !state.managed);
    if special || !is_active(cluster, instance, true) {
        return true;
    }
    let nodes = active_on(cluster, instance);
    let (Some(&node), 1) = (nodes.first(), nodes.len()) else { return true };
    let state = &cluster.node(node).state;
    if !state.online && state.unclean {
        return true;
    }
    if current_role(cluster, instance) > Role::Unpromoted {
        places.promoted.push(node);
    } else {
        places.started.push(node);
    }
    false
}

/// Returns the labels for stopped instances, with the nodes or instances that they apply to.
fn stopped(
    view: View<'_>,
    id: ResourceId,
    active: usize,
    instances: Vec<String>,
) -> BTreeMap<String, Vec<String>> {
    let cluster = view.cluster;
    let clone = cluster.resource(id);
    let mut stopped = BTreeMap::new();
    if clone.state.unique || clone.instances.max <= active {
        if !instances.is_empty() {
            stopped.insert("Stopped".to_owned(), instances);
        }
        return stopped;
    }
    // Anonymous instances are interchangeable, so list the nodes that have none.
    let running = active_on(cluster, id);
    let disabled = configured_role(cluster, id) == Some(Role::Stopped);
    let possible: BTreeSet<NodeId> = match clone.possible_on.as_slice() {
        // In an opt-in cluster, fall back to the nodes where it was probed.
        [] => {
            let instances = clone.children.iter().map(|&child| &cluster.resource(child).state);
            instances.flat_map(|state| state.known_on.iter().copied()).collect()
        }
        nodes => nodes.iter().copied().collect(),
    };
    for node_id in possible.difference(&running).copied() {
        let node = cluster.node(node_id);
        if !view.nodes.has_node(&node.name) {
            continue;
        }
        let words = match failures::failed_probe(cluster, id, Some(node_id)) {
            Some(code) => format!("Stopped ({})", release().agent_result(code)),
            None if disabled => "Stopped (disabled)".to_owned(),
            None => "Stopped".to_owned(),
        };
        stopped.entry(words).or_insert_with(Vec::new).push(node.name.to_string());
    }
    stopped
}

pub(super) fn entry(view: View<'_>, id: ResourceId) -> Option<Entry> {
    if !view.wants(id, true) {
        return None;
    }
    let mut instances = shown_instances(view, id).peekable();
    instances.peek()?;
    let cluster = view.cluster;
    let clone = cluster.resource(id);
    let entry = Entry::new("clone")
        .attr("id", &*clone.id)
        .attr("multi_state", cluster.is_promotable(id))
        .attr("unique", clone.state.unique)
        .attr("maintenance", clone.state.maintenance)
        .attr("managed", clone.state.managed)
        .attr("disabled", is_disabled(cluster, id))
        .attr("failed", clone.state.failed)
        .attr("failure_ignored", clone.state.failure_ignored)
        .attr_opt("target_role", configured_role_word(cluster, id))
        .attr_opt("description", resources::description(view, id));
    let whole = view.of_all_resources();
    Some(entry.items(instances.filter_map(|instance| resources::entry_of(whole, instance))))
}
