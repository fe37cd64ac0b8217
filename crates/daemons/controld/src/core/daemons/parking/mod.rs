// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's writes to the CIB about parked nodes (rules P1 and P2).

mod writes;

use model::NodeName;
use model::status::PARK;
use std::collections::BTreeSet;
use xml::Element;

/// The nodes that their next fencing parks, as far as this controller has seen. The target may be the DC,
/// so every controller keeps them.
#[derive(Debug, Default)]
pub(in crate::core) struct ParkDue(BTreeSet<NodeName>);

impl ParkDue {
    pub fn contains(&self, node: &str) -> bool {
        self.0.contains(&node.into())
    }

    /// Reads the `<node_state>` elements that a CIB diff creates or modifies.
    pub fn read_diff(&mut self, diff: &Element) {
        let results =
            diff.elements_named("change").map(|change| change.child("change-result").unwrap_or(change));
        results.filter_map(Element::first_element).for_each(|result| self.read(result));
    }

    /// Reads a `<node_state>`, or those inside a `<status>` or `<cib>`.
    pub fn read(&mut self, element: &Element) {
        match (element.name(), element.attr("uname"), element.attr(PARK)) {
            ("cib" | "status", ..) => element.elements().for_each(|child| self.read(child)),
            (node_state::TAG, Some(name), Some("true")) => _ = self.0.insert(name.into()),
            (node_state::TAG, Some(name), _) => _ = self.0.remove(&name.into()),
            _ => {}
        }
    }
}
