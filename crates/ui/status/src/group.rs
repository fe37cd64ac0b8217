// SPDX-License-Identifier: GPL-2.0-or-later
//! Group status: flags, then the members.

use super::resources::{self, is_active, is_disabled};
use super::{NameFilter, Show, View, brief};
use output::Entry;
use output::outline::Outline;
use scheduler::ResourceId;

pub(super) fn render(out: &mut Outline, view: View<'_>, id: ResourceId) -> bool {
    if !view.wants(id, true) {
        return false;
    }
    let mut section = out.section(title(view, id), false);
    if view.show.brief {
        let members = brief::wanted(view, &view.cluster.resource(id).children);
        if !members.is_empty() {
            section.open(out);
            brief::render(out, view.shown(Show { inactive: true, ..view.show }), members);
        }
        return section.close(out);
    }
    for member in shown_members(view, id) {
        section.open(out);
        resources::render_one(out, view, member);
    }
    section.close(out)
}

/// Returns the visible members. Inactive ones appear only if requested or selected by name.
fn shown_members(view: View<'_>, id: ResourceId) -> impl Iterator<Item = ResourceId> {
    let whole = view.names(id);
    view.cluster.resource(id).children.iter().copied().filter(move |&member| {
        let wanted = view.wants(member, false);
        if wanted && *view.resources != NameFilter::All {
            return true;
        }
        (wanted || whole) && (view.show.inactive || is_active(view.cluster, member, false))
    })
}

fn title(view: View<'_>, id: ResourceId) -> String {
    let cluster = view.cluster;
    let group = cluster.resource(id);
    let mut words: Vec<String> = Vec::new();
    let partly = is_active(cluster, id, false) && !is_active(cluster, id, true);
    if partly && !view.show.inactive {
        let inactive = group.children.iter().filter(|&&member| !is_active(cluster, member, true)).count();
        words.push(format!("{inactive} member{} inactive", if inactive == 1 { "" } else { "s" }));
    }
    words.extend(resources::restraints(cluster, id).map(str::to_owned));
    let words = if words.is_empty() { String::new() } else { format!(" ({})", words.join(", ")) };
    format!("Resource Group: {}{words}{}", group.id, resources::description_in_brackets(view, id))
}

pub(super) fn entry(view: View<'_>, id: ResourceId) -> Option<Entry> {
    if !view.wants(id, true) {
        return None;
    }
    let group = view.cluster.resource(id);
    let mut members = shown_members(view, id).peekable();
    // For compatibility, count from the first visible member to the end of the group.
    let first = *members.peek()?;
    let count = group.children.iter().skip_while(|&&member| member != first).count();
    let entry = Entry::new("group")
        .attr("id", &*group.id)
        .attr("number_resources", count)
        .attr("maintenance", group.state.maintenance)
        .attr("managed", group.state.managed)
        .attr("disabled", is_disabled(view.cluster, id))
        .attr_opt("description", resources::description(view, id));
    Some(entry.items(members.filter_map(|member| resources::entry_of(view, member))))
}
