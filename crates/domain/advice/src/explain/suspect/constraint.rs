// SPDX-License-Identifier: GPL-2.0-or-later
//! Location, ticket, colocation and ordering constraints as suspected causes.

use super::{Class, Scope, Suspect};
use crate::edit::{self, Edited};
use crate::explain::change::Candidate;
use crate::explain::command::Command;
use crate::explain::describe::{is_cli_constraint, is_drbd_constraint, origin, score, shell_word};
use model::status::base_name;
use scheduler::{Cluster, NodeId};
use std::collections::BTreeSet;
use xml::Element;

/// Proposes removing a constraint.
pub(in crate::explain) fn removal(cluster: &Cluster, id: &str) -> Candidate {
    let (element, removed) = (cluster.configured(id), id.to_owned());
    let cib = Edited::lazy(&cluster.cib, move |cib| edit::without(cib, &removed));
    let name = element.map_or("constraint", Element::name);
    let kind = match name {
        "rsc_location" => "location constraint",
        "rsc_colocation" => "colocation constraint",
        "rsc_order" => "ordering constraint",
        "rsc_ticket" => "ticket constraint",
        _ => "constraint",
    };
    if is_drbd_constraint(id) {
        // Removing it manually risks promoting stale data.
        let text = format!("let DRBD resynchronize the other nodes; it then removes {id} itself");
        return Candidate { text, commands: Vec::new(), cib, is_done_by_nodes: false };
    }
    let mut commands = Vec::new();
    let mut text = format!("remove {kind} {id}");
    if is_cli_constraint(id) {
        text = format!("remove {id} (left behind by a move)");
        if let Some(resource) = element.and_then(|element| element.attr("rsc")) {
            let clear = format!("crm_resource --clear --resource {}", shell_word(resource));
            if let Some(node) = element.and_then(|element| element.attr("node")) {
                commands.push(format!("{clear} --node {}", shell_word(node)));
            }
            commands.push(clear);
        }
    }
    commands.push(format!("cibadmin --delete --xpath \"//{name}[@id='{id}']\""));
    Candidate {
        text,
        commands: commands.into_iter().map(Command::Tool).collect(),
        cib,
        is_done_by_nodes: false,
    }
}

impl Scope<'_> {
    pub(super) fn constraints(&self) -> Vec<Suspect> {
        let mut found = self.locations();
        found.extend(self.tickets());
        let section = self.cib.descend(&["configuration", "constraints"]);
        for constraint in section.into_iter().flat_map(Element::elements) {
            let is_relation = matches!(constraint.name(), "rsc_colocation" | "rsc_order");
            let Some(id) = constraint.id().filter(|_| is_relation) else { continue };
            let named = ["rsc", "with-rsc", "first", "then"].iter().filter_map(|name| constraint.attr(name));
            let members = constraint.descendants().filter(|element| element.name() == "resource_ref");
            let named = named.chain(members.filter_map(Element::id));
            let Some(distance) = named.filter_map(|id| self.related.get(id)).min() else { continue };
            let kind = if constraint.name() == "rsc_order" { "ordering" } else { "colocation" };
            // An anti-colocation acts like a location ban.
            let is_apart =
                kind == "colocation" && constraint.attr("score").is_some_and(|score| score.starts_with('-'));
            let pair = constraint.attr("rsc").zip(constraint.attr("with-rsc"));
            let why = match pair.filter(|_| is_apart) {
                Some((a, b)) => format!("colocation constraint {id} keeps {a} away from {b}"),
                None => format!("{kind} constraint {id}"),
            };
            found.push(Suspect {
                class: if is_apart { Class::Location } else { Class::Relation },
                distance: *distance,
                why,
                remedy: removal(self.view.cluster, id),
            });
        }
        found
    }

    fn locations(&self) -> Vec<Suspect> {
        let mut seen = BTreeSet::new();
        let mut found = Vec::new();
        for location in &self.view.cluster.locations {
            let (Some(id), Some(distance)) = (&location.constraint, self.distance(location.resource)) else {
                continue;
            };
            if !seen.insert(id.clone()) {
                continue;
            }
            let resource = self.view.resource_id(location.resource);
            let resource = base_name(&resource).to_owned();
            let lowest = location.nodes.iter().map(|(_, score)| score.value()).min();
            let nodes = location.nodes.iter().filter(|(_, score)| Some(score.value()) == lowest);
            let mut nodes: Vec<NodeId> = nodes.map(|(node, _)| *node).collect();
            nodes.sort_unstable();
            let attributes = self.view.describe_rule(&location.id, &nodes);
            // The rule's description already names the nodes.
            let place = lowest
                .filter(|_| attributes.is_empty())
                .map(|value| format!(" ({resource} on {}: {})", self.view.node_names(&nodes), score(value)));
            let place = place.unwrap_or_default();
            let class = match is_cli_constraint(id) {
                true => Class::CliConstraint,
                false if attributes.contains(" is ") => Class::Attribute,
                false => Class::Location,
            };
            let why = format!("location constraint {id}{attributes}{place}{}", origin(id));
            found.push(Suspect { class, distance, why, remedy: removal(self.view.cluster, id) });
        }
        found
    }

    fn tickets(&self) -> Vec<Suspect> {
        let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
        for missing in &self.view.cluster.missing_tickets {
            let Some(distance) = self.distance(missing.resource).filter(|_| seen.insert(&missing.constraint))
            else {
                continue;
            };
            let (name, word) = (&*missing.ticket, shell_word(&missing.ticket));
            let (text, option) = match missing.is_standby {
                true => (format!("activate ticket {name}"), "--activate"),
                false => (
                    format!("grant ticket {name} to this cluster (only if no other site holds it)"),
                    "--grant",
                ),
            };
            // A grant by `crm_ticket` would bypass booth's vote, and the ticket could be at two sites.
            let is_booths =
                self.view.cluster.tickets.get(name).is_some_and(|it| it.attributes.contains_key("expires"));
            let (text, commands) = match is_booths && !missing.is_standby {
                true => (
                    format!("have booth move ticket {name} here: revoke it, and run 'booth grant {word}'"),
                    Vec::new(),
                ),
                false => (
                    text,
                    ["", " --force"]
                        .map(|force| Command::Tool(format!("crm_ticket --ticket {word} {option}{force}")))
                        .into(),
                ),
            };
            found.push(Suspect {
                class: Class::Ticket,
                distance,
                why: crate::health::tickets::describe(missing),
                remedy: Candidate {
                    text,
                    commands,
                    cib: edit::with_ticket(self.cib, name).into(),
                    is_done_by_nodes: false,
                },
            });
        }
        found
    }
}
