// SPDX-License-Identifier: GPL-2.0-or-later
//! The bans section: negative location constraints.

use super::View;
use super::nodes::display_name;
use super::resources::printable_id;
use model::options::cluster as option;
use model::{Role, Score};
use output::outline::Outline;
use output::{Entry, release};
use scheduler::{Location, NodeId};

/// A constraint, the banned node and the score.
type Ban<'a> = (&'a Location, NodeId, Score);

fn shown<'a>(view: View<'a>) -> impl Iterator<Item = Ban<'a>> {
    let cluster = view.cluster;
    let wanted = move |location: &&'a Location| {
        let named = |id| view.resources.has(printable_id(cluster.resource(id)));
        // Skip implicit node health constraints, whose ID is the strategy's name.
        Some(location.id.as_str()) != cluster.options.value(option::NODE_HEALTH_STRATEGY.name())
            && location.id.starts_with(view.ban_prefix)
            && (named(location.resource) || named(cluster.top_of(location.resource)))
    };
    // Reverse order, for compatibility.
    let locations = cluster.locations.iter().rev().filter(wanted);
    let pairs = locations
        .flat_map(|location| location.nodes.iter().rev().map(move |&(node, score)| (location, node, score)));
    pairs.filter(|(_, _, score)| *score < Score::ZERO)
}

pub(super) fn render(out: &mut Outline, view: View<'_>, spacer: bool) -> bool {
    let mut section = out.section("Negative Location Constraints", spacer);
    for (location, node, _) in shown(view) {
        section.open(out);
        let promoted = if release().has_2_0_words() { "as Master " } else { "in Promoted role " };
        let role = if location.role == Role::Promoted { promoted } else { "" };
        let node = display_name(view, node);
        let resource = &view.cluster.resource(location.resource).id;
        out.line(format!("{}\tprevents {resource} from running {role}on {node}", location.id));
    }
    section.close(out)
}

pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    let mut bans = shown(view).peekable();
    bans.peek()?;
    Some(Entry::new("bans").items(bans.map(|(location, node, score)| {
        let promoted = location.role == Role::Promoted;
        Entry::new("ban")
            .attr("id", &location.id)
            .attr("resource", &*view.cluster.resource(location.resource).id)
            .attr("node", &*view.cluster.node(node).name)
            .attr("weight", score.value())
            .attr("promoted-only", promoted)
            // The pre-2.1 name, kept for existing parsers.
            .attr("master_only", promoted)
    })))
}
