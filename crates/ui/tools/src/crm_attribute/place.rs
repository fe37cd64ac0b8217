// SPDX-License-Identifier: GPL-2.0-or-later
//! Locates options and attributes in the CIB.

use super::node::Node;
use super::request::Request;
use ::cib::{find_section, section_path};
use diagnostics::Failure;
use model::{ExitCode, StandardRc};
use xml::Element;

/// An existing option or attribute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Found {
    pub id: String,
    pub name: String,
    pub value: String,
}

/// The kind of object that owns the attributes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Owner {
    Cluster,
    /// Resource or operation defaults.
    Defaults,
    /// The `tickets` element.
    Tickets,
    Node,
}

/// The location of attributes in the CIB.
pub(crate) struct Place {
    owner: Owner,
    /// The section, as it was named.
    pub section: String,
    /// `None` unless the owner is a node.
    pub node: Option<Node>,
    utilization: bool,
}

impl Place {
    /// Resolves a request's location. Calls `node` only for node attributes.
    pub fn of(request: &Request, node: impl FnOnce() -> Result<Node, Failure>) -> Result<Place, Failure> {
        let section = request.section().to_owned();
        let owner = match section.to_ascii_lowercase().as_str() {
            "crm_config" => Owner::Cluster,
            "rsc_defaults" | "op_defaults" => Owner::Defaults,
            "tickets" => Owner::Tickets,
            _ => Owner::Node,
        };
        let node = if owner == Owner::Node { Some(node()?) } else { None };
        Ok(Place { owner, section, node, utilization: request.utilization })
    }

    /// Fails if the section name is unknown.
    pub fn check(&self) -> Result<(), Failure> {
        match section_path(self.searched_section()) {
            Some(_) => Ok(()),
            None => {
                let text = format!("Error performing operation: {}", StandardRc::ENOMSG);
                Err(Failure::new(ExitCode::PROTOCOL, text))
            }
        }
    }

    /// True if the attributes last only as long as the node is up.
    pub fn is_transient(&self) -> bool {
        self.owner == Owner::Node && self.section == "status"
    }

    /// Returns the noun to use in messages.
    pub fn noun(&self) -> &'static str {
        match self.owner {
            Owner::Cluster | Owner::Tickets => "option",
            Owner::Defaults | Owner::Node => "attribute",
        }
    }

    /// Returns the CIB section to query and modify.
    pub fn searched_section(&self) -> &str {
        if self.owner == Owner::Tickets { "status" } else { &self.section }
    }

    /// Returns the path to an attribute. Each step matches a descendant of the previous one.
    fn steps(&self, set_id: Option<&str>) -> Vec<Step> {
        let step = |name, id: Option<&str>| Step { name, id: id.map(str::to_owned) };
        let plain_set = if self.utilization { "utilization" } else { "instance_attributes" };
        let node = self.node.as_ref().map(|node| node.id.as_str());
        match self.owner {
            Owner::Cluster => vec![step("cluster_property_set", set_id)],
            Owner::Defaults => vec![step("meta_attributes", set_id)],
            Owner::Tickets => vec![step("tickets", None), step(plain_set, set_id)],
            // All sets under `transient_attributes` are treated as one.
            Owner::Node if self.is_transient() => {
                vec![step(node_state::TAG, node), step("transient_attributes", set_id)]
            }
            Owner::Node => vec![step("node", node), step(plain_set, set_id)],
        }
    }

    /// Returns the attributes, limited to the set `set_id` if given.
    pub fn all(&self, cib: &Element, set_id: Option<&str>) -> Vec<Found> {
        let steps = self.steps(set_id);
        let mut found = Vec::new();
        let Some(section) = find_section(cib, Some(self.searched_section())) else { return found };
        let mut left = vec![(section, 0)];
        while let Some((element, taken)) = left.pop() {
            let taken = match steps.get(taken) {
                Some(step) if step.is(element) => taken + 1,
                Some(_) => taken,
                None => {
                    if element.name() == "nvpair" {
                        found.push(read(element));
                    }
                    taken
                }
            };
            left.extend(element.elements().rev().map(|child| (child, taken)));
        }
        found
    }

    /// Builds the update for an existing attribute.
    pub fn change(&self, id: &str, name: &str, value: &str) -> Element {
        Element::new("nvpair").with_attr("id", id).with_attr("name", name).with_attr("value", value)
    }

    /// Returns the update that adds an attribute, and the ID of its set.
    pub fn addition(&self, request: &Request, name: &str, value: &str) -> (Element, String) {
        let set_id = request.set.clone().unwrap_or_else(|| self.usual_set());
        let id = request.id.clone().unwrap_or_else(|| xml::sanitized_id(&format!("{set_id}-{name}")));
        let set_name = match self.owner {
            Owner::Cluster => "cluster_property_set",
            Owner::Tickets | Owner::Node if self.utilization => "utilization",
            Owner::Tickets => "instance_attributes",
            Owner::Node if matches!(self.section.as_str(), "nodes" | "status") => "instance_attributes",
            Owner::Node | Owner::Defaults => "meta_attributes",
        };
        let set = Element::new(set_name).with_attr("id", &set_id).with_child(self.change(&id, name, value));
        (self.around(set), set_id)
    }

    /// Wraps a set in its parent elements.
    fn around(&self, set: Element) -> Element {
        let of = |name: &'static str, id: &str| Element::new(name).with_attr("id", id);
        match (&self.node, self.section.as_str()) {
            _ if self.owner == Owner::Tickets => {
                Element::new("status").with_child(Element::new("tickets").with_child(set))
            }
            (Some(node), "status") => {
                let transient = of("transient_attributes", &node.id).with_child(set);
                of(node_state::TAG, &node.id).with_child(transient)
            }
            // A remote node may not have a `node` element yet.
            (Some(node), "nodes") if node.is_remote => {
                let element = Element::new("node").with_attr("type", "remote").with_attr("id", &node.id);
                Element::new("nodes").with_child(element.with_attr("uname", &node.id).with_child(set))
            }
            (Some(node), "nodes") => of("node", &node.id).with_child(set),
            (_, section) => Element::new(section.to_owned()).with_child(set),
        }
    }

    fn usual_set(&self) -> String {
        match (self.owner, &self.node) {
            (Owner::Cluster, _) => "cib-bootstrap-options".to_owned(),
            (Owner::Tickets, _) => "status-tickets".to_owned(),
            (_, Some(node)) if matches!(self.section.as_str(), "nodes" | "status") => {
                let suffix = if self.utilization { "-utilization" } else { "" };
                format!("{}-{}{suffix}", self.section, node.id)
            }
            _ => format!("{}-options", self.section),
        }
    }
}

struct Step {
    name: &'static str,
    id: Option<String>,
}

impl Step {
    fn is(&self, element: &Element) -> bool {
        element.name() == self.name && self.id.as_deref().is_none_or(|id| element.id() == Some(id))
    }
}

fn read(pair: &Element) -> Found {
    let text = |name| pair.attr(name).unwrap_or_default().to_owned();
    Found { id: text("id"), name: text("name"), value: text("value") }
}
