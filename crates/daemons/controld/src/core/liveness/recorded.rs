// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts of a `<node_state>` that a new DC judges a node by.

use node_state::Entry;
use xml::Element;

/// The node attribute that every controller sets when it joins.
pub const FEATURE_SET: &str = "#feature-set";

/// The parts of a `<node_state>` that bear on liveness.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Recorded {
    /// The attributes.
    pub entry: Entry,
    /// There is an `<lrm>`: the node's resource history.
    pub has_history: bool,
    /// The node attribute `shutdown` is set.
    pub requests_shutdown: bool,
    /// The node attribute `#feature-set` is set, so a controller has joined there since the attribute manager started.
    pub had_controller: bool,
}

impl Recorded {
    /// Reads a `<node_state>`.
    pub fn read(state: &Element) -> Recorded {
        let attribute = |name: &str| {
            let mut pairs = state.child("transient_attributes")?.descendants();
            pairs.find(|pair| pair.attr("name") == Some(name))?.attr("value")
        };
        Recorded {
            entry: Entry::read(state),
            has_history: state.child("lrm").is_some(),
            requests_shutdown: attribute("shutdown").is_some_and(model::requests_shutdown),
            had_controller: attribute(FEATURE_SET).is_some(),
        }
    }

    /// Reads a node's entry in `<status>`; `None` if it has none.
    pub fn find(status: &Element, node: &super::NodeId) -> Option<Recorded> {
        status.child_with_id(node_state::TAG, &node.to_string()).map(Recorded::read)
    }
}
