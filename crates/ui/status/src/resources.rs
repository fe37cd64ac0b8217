// SPDX-License-Identifier: GPL-2.0-or-later
//! The resources section: selects the resources to list, and dispatches on their variant.

use super::{View, brief, bundle, clone, group, primitive};
use model::Role;
use model::options::meta;
use output::outline::Outline;
use output::{Entry, release};
use scheduler::{Cluster, NodeId, Resource, ResourceId, Variant};
use std::collections::BTreeSet;

/// Returns the display name. Anonymous clone instances use their base name.
pub fn printable_id(resource: &Resource) -> &str {
    if resource.state.unique { &resource.id } else { resource.xml.id().unwrap_or(&resource.id) }
}

/// Returns the configured description, if descriptions are enabled.
pub(super) fn description(view: View<'_>, id: ResourceId) -> Option<&str> {
    let wanted = view.show.descriptions || view.show.resource_only;
    view.cluster.resource(id).xml.attr("description").filter(|_| wanted)
}

/// Returns the description in brackets.
pub(super) fn description_in_brackets(view: View<'_>, id: ResourceId) -> String {
    description(view, id).map(|text| format!(" ({text})")).unwrap_or_default()
}

/// Returns the words for a disabled or unmanaged group or clone.
pub(super) fn restraints(cluster: &Cluster, id: ResourceId) -> impl Iterator<Item = &'static str> {
    let mut words = [is_disabled(cluster, id).then_some("disabled"), unmanaged_word(cluster.resource(id))];
    if !release().names_maintenance() {
        words.reverse();
    }
    words.into_iter().flatten()
}

/// Returns the label of an unmanaged resource.
pub(super) fn unmanaged_word(resource: &Resource) -> Option<&'static str> {
    match (resource.state.maintenance && release().names_maintenance(), resource.state.managed) {
        (true, _) => Some("maintenance"),
        (false, false) => Some("unmanaged"),
        (false, true) => None,
    }
}

/// Returns whether a resource is configured to stay stopped or unpromoted.
pub fn is_disabled(cluster: &Cluster, id: ResourceId) -> bool {
    let role =
        cluster.resource(id).meta.get(meta::TARGET_ROLE.name()).and_then(|role| role.parse::<Role>().ok());
    match role {
        Some(Role::Stopped) => true,
        Some(Role::Unpromoted) => cluster.is_promotable(id),
        _ => false,
    }
}

/// Returns the nodes on which a resource or its descendants are active.
pub(super) fn active_on(cluster: &Cluster, id: ResourceId) -> BTreeSet<NodeId> {
    let resource = cluster.resource(id);
    let replicas = resource.replicas.iter();
    let parts = replicas.flat_map(|r| [r.ip, r.child, Some(r.container), r.remote].into_iter().flatten());
    let inner = resource.children.iter().copied().chain(parts);
    let mut nodes: BTreeSet<NodeId> = inner.flat_map(|inner| active_on(cluster, inner)).collect();
    if resource.variant == Variant::Primitive {
        nodes.extend(resource.state.active_on.iter().copied());
    }
    nodes
}

/// Whether a resource is active: `all` asks whether all of its members are.
pub(super) fn is_active(cluster: &Cluster, id: ResourceId, all: bool) -> bool {
    let resource = cluster.resource(id);
    let mut members = resource.children.iter().map(|&child| is_active(cluster, child, all));
    match (resource.variant, all) {
        (Variant::Primitive | Variant::Bundle, _) => cluster.is_active(id, all),
        // An empty clone counts as fully active; an empty group does not.
        (Variant::Clone, true) => members.all(|active| active),
        (Variant::Group, true) => !resource.children.is_empty() && members.all(|active| active),
        (Variant::Clone | Variant::Group, false) => members.any(|active| active),
    }
}

/// Returns whether a resource is active only on nodes that are filtered out.
pub(super) fn is_elsewhere(view: View<'_>, id: ResourceId) -> bool {
    is_active(view.cluster, id, false) && !view.is_on_wanted_node(id)
}

/// Resource instance counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub instances: usize,
    /// Instances disabled by the configuration.
    pub disabled: usize,
    /// Instances blocked by a failure.
    pub blocked: usize,
}

impl Counts {
    pub fn of(cluster: &Cluster) -> Counts {
        // Use the counts from unpacking, before tickets are applied.
        let mut counts = Counts { blocked: cluster.blocked_count, ..Counts::default() };
        for (index, resource) in cluster.resources.iter().enumerate() {
            let state = &resource.state;
            let gone = state.removed && state.role <= Role::Stopped;
            if resource.variant != Variant::Primitive || gone {
                continue;
            }
            counts.instances += 1;
            counts.disabled += usize::from(is_disabled(cluster, ResourceId::new(index)));
        }
        counts
    }
}

/// Returns the resources to list: never inactive removed ones, and other inactive ones only on request.
pub(super) fn listed(view: View<'_>) -> impl Iterator<Item = ResourceId> {
    let cluster = view.cluster;
    cluster.top.iter().copied().filter(move |&id| {
        let all_active = is_active(cluster, id, true);
        if cluster.resource(id).state.removed && !all_active {
            return false;
        }
        if view.show.by_node {
            // Active resources are listed under their nodes.
            return !all_active;
        }
        match is_active(cluster, id, false) {
            true => view.is_on_wanted_node(id),
            false => view.show.inactive,
        }
    })
}

pub(super) fn render(out: &mut Outline, view: View<'_>, spacer: bool) -> bool {
    let show = view.show;
    if show.by_node && !show.inactive {
        return false;
    }
    let (title, none) = match (show.by_node, show.inactive) {
        (true, _) => ("Inactive Resources", "No inactive resources"),
        (false, true) => ("Full List of Resources", "No resources"),
        (false, false) => ("Active Resources", "No active resources"),
    };
    let mut section = out.section(title, spacer);
    let mut shown_any = false;
    let counted = show.brief && !show.by_node;
    if counted {
        section.open(out);
        shown_any = brief::render(out, view, brief::wanted(view, &view.cluster.top));
    }
    for id in listed(view) {
        if counted && view.cluster.resource(id).variant == Variant::Primitive {
            continue;
        }
        section.open(out);
        shown_any |= render_one(out, view, id);
    }
    if !shown_any {
        section.open(out);
        out.line(none);
    }
    section.close(out);
    shown_any
}

/// Renders a resource and its children. Returns whether anything was added.
pub(super) fn render_one(out: &mut Outline, view: View<'_>, id: ResourceId) -> bool {
    match view.cluster.resource(id).variant {
        Variant::Primitive => primitive::render(out, view, id),
        Variant::Group => group::render(out, view, id),
        Variant::Clone => clone::render(out, view, id),
        Variant::Bundle => bundle::render(out, view, id),
    }
}

/// Returns the report entry, or `None` if all resources are listed under their nodes.
pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    if view.show.by_node && !view.show.inactive {
        return None;
    }
    let resources: Vec<ResourceId> = listed(view).collect();
    (!resources.is_empty())
        .then(|| Entry::new("resources").items(resources.into_iter().filter_map(|id| entry_of(view, id))))
}

/// Returns the entry of a resource and its children, or `None` if it is filtered out.
pub(super) fn entry_of(view: View<'_>, id: ResourceId) -> Option<Entry> {
    match view.cluster.resource(id).variant {
        Variant::Primitive => primitive::entry(view, id),
        Variant::Group => group::entry(view, id),
        Variant::Clone => clone::entry(view, id),
        Variant::Bundle => bundle::entry(view, id),
    }
}
