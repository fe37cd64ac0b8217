// SPDX-License-Identifier: GPL-2.0-or-later
//! The node attributes section. Internal attributes are hidden; ping attributes are compared with their expected value.

use super::{Medium, View, nodes};
use model::known_agents::{self, Publishes};
use output::Entry;
use output::outline::{Outline, Span, span};
use scheduler::{Node, NodeId};
use std::collections::BTreeMap;

fn is_internal(name: &str) -> bool {
    const PREFIXES: [&str; 6] = ["fail-count", "last-failure", "shutdown", "terminate", "standby", "#"];
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// An attribute and its expected value, if known.
pub(super) struct Attribute<'a> {
    pub name: &'a str,
    pub value: &'a str,
    expected: Option<i32>,
}

/// The nodes that are online and have attributes.
pub(super) fn shown(view: View<'_>) -> impl Iterator<Item = (NodeId, &Node, Vec<Attribute<'_>>)> {
    nodes::shown(view).filter(|(_, node)| node.state.online).filter_map(move |(id, node)| {
        let all = node.attributes.iter().map(|(name, value)| (&**name, &**value));
        let mut shown = all.filter(|(name, _)| !is_internal(name)).peekable();
        shown.peek()?;
        let expected = expected_on(view, id);
        let attributes = shown.map(|(name, value)| {
            let expected = expected.get(&name.to_ascii_lowercase()).copied();
            Attribute { name, value, expected }
        });
        Some((id, node, attributes.collect()))
    })
}

/// Returns the value of each ping attribute on a node at full connectivity.
fn expected_on(view: View<'_>, node: NodeId) -> BTreeMap<String, i32> {
    let mut expected = BTreeMap::new();
    for &id in &view.cluster.node(node).state.running {
        let kind = view.cluster.resource(id).agent.as_ref().map(|agent| agent.name.to_ascii_lowercase());
        let Publishes::Pings(default) = known_agents::named(None, &kind.unwrap_or_default()).publishes else {
            continue;
        };
        let parameters = view.cluster.parameters_on(id, Some(node));
        let hosts = parameters.get("host_list").map_or(0, |hosts| hosts.split(' ').count());
        let multiplier = parameters.get("multiplier").and_then(|text| text.parse().ok()).unwrap_or(1);
        let hosts = i32::try_from(hosts).unwrap_or(i32::MAX);
        let name = parameters.get("name").map_or(default, |name| &**name).to_ascii_lowercase();
        // If several resources set an attribute, the first wins.
        expected.entry(name).or_insert(hosts.saturating_mul(multiplier));
    }
    expected
}

/// The connectivity that a ping attribute indicates.
enum Reach {
    Lost,
    Degraded(i32),
}

fn reach(attribute: &Attribute<'_>) -> Option<Reach> {
    let expected = attribute.expected?;
    // A non-numeric value counts as no connectivity.
    let value = attribute.value.parse::<i32>().unwrap_or(0);
    match value {
        ..=0 => Some(Reach::Lost),
        value if value < expected => Some(Reach::Degraded(expected)),
        _ => None,
    }
}

pub(super) fn render(out: &mut Outline, view: View<'_>, spacer: bool) -> bool {
    let mut section = out.section("Node Attributes", spacer);
    for (id, _, attributes) in shown(view) {
        section.open(out);
        out.begin(nodes::heading(view, id));
        for attribute in attributes {
            match view.medium {
                Medium::Text => out.line(text(&attribute)),
                Medium::Page => render_on_page(out, &attribute),
            }
        }
        out.end();
    }
    section.close(out)
}

fn text(attribute: &Attribute<'_>) -> String {
    let remark = match reach(attribute) {
        None => String::new(),
        Some(Reach::Lost) => "\t: Connectivity is lost".to_owned(),
        Some(Reach::Degraded(expected)) => format!("\t: Connectivity is degraded (Expected={expected})"),
    };
    format!("{:<32}\t: {:<10}{remark}", attribute.name, attribute.value)
}

fn render_on_page(out: &mut Outline, attribute: &Attribute<'_>) {
    let words = format!("{}: {}", attribute.name, attribute.value);
    if attribute.expected.is_none() {
        out.line(words);
        return;
    }
    let remark = match reach(attribute) {
        None => None,
        Some(Reach::Lost) => Some("(connectivity is lost)".to_owned()),
        Some(Reach::Degraded(expected)) => Some(format!("(connectivity is degraded -- expected {expected})")),
    };
    let remark = remark.map(|remark| Span::classed("bold", remark));
    out.spans(std::iter::once(span(words)).chain(remark).collect());
}

pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    let mut nodes = shown(view).peekable();
    nodes.peek()?;
    Some(Entry::new("node_attributes").items(nodes.map(|(_, node, attributes)| {
        Entry::new("node").attr("name", &*node.name).items(attributes.into_iter().map(|attribute| {
            Entry::new("attribute")
                .attr("name", attribute.name)
                .attr("value", attribute.value)
                .attr_opt("expected", attribute.expected)
        }))
    })))
}
