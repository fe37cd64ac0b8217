// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds services, fence devices and their parts in a CIB.

use super::pairs::{self, PARAMETERS};
use diagnostics::Failure;
use model::{ExitCode, known_agents};
use xml::Element;

/// The command that a resource belongs to: `service` or `fence`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sort {
    Service,
    Device,
}

impl Sort {
    pub fn of(resource: &Element) -> Sort {
        let mut primitives = primitives(resource).peekable();
        let is_device =
            primitives.peek().is_some() && primitives.all(|it| it.attr("class") == Some("stonith"));
        if is_device { Sort::Device } else { Sort::Service }
    }

    pub const fn client(self) -> &'static str {
        match self {
            Sort::Service => "systole-service",
            Sort::Device => "systole-fence",
        }
    }

    pub const fn noun(self) -> &'static str {
        match self {
            Sort::Service => "service",
            Sort::Device => "fence device",
        }
    }

    /// Fails if the resource of that name is of the other sort.
    pub fn find<'c>(self, cib: &'c Element, name: &str) -> Result<Option<&'c Element>, Failure> {
        let found = resources(cib).find(|resource| resource.id() == Some(name));
        match found.map(Sort::of) {
            Some(Sort::Device) if self == Sort::Service => {
                Err(refusal(format!("{name} is a fence device; use 'systole fence'")))
            }
            Some(Sort::Service) if self == Sort::Device => {
                Err(refusal(format!("{name} is no fence device; use 'systole service'")))
            }
            _ => Ok(found),
        }
    }
}

pub(super) fn refusal(text: String) -> Failure {
    Failure::new(ExitCode::UNSATISFIED, text)
}

/// Iterates over all resources, with the members of others.
pub(crate) fn resources(cib: &Element) -> impl Iterator<Item = &Element> {
    let all = cib.descend(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    all.filter(|element| merge::is_resource(element) && element.name() != "template")
}

pub(super) fn primitives(resource: &Element) -> impl Iterator<Item = &Element> {
    resource.descendants().filter(|element| element.name() == "primitive")
}

/// Recursion is bounded by the depth that the parser accepts.
pub(crate) fn part_mut<'c>(element: &'c mut Element, id: &str) -> Option<&'c mut Element> {
    if element.id() == Some(id) {
        return Some(element);
    }
    element.elements_mut().filter(|child| merge::is_resource(child)).find_map(|child| part_mut(child, id))
}

/// Counts the nodes that run Corosync.
pub(super) fn cluster_nodes(cib: &Element) -> usize {
    let nodes = cib.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
    nodes.filter(|node| node.attr("type") != Some("remote")).count()
}

/// Returns the parameter with the IP address if a primitive manages one.
pub(super) fn address_parameter(primitive: &Element) -> Option<&'static str> {
    match known_agents::named(primitive.attr("provider"), primitive.attr("type")?).provides {
        known_agents::Provides::Address(parameter) => Some(parameter),
        _ => None,
    }
}

pub(super) fn address_of(primitive: &Element) -> Option<&str> {
    pairs::get(primitive, PARAMETERS, address_parameter(primitive)?)
}
