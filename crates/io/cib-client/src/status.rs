// SPDX-License-Identifier: GPL-2.0-or-later
//! CIBs without node states: the stored `cib.xml`, a backup, or a bare configuration.

use std::io::{self, IsTerminal};
use xml::Element;

/// The hint for a CIB for which [`is_missing`] is true.
pub const MISSING: &str =
    "This CIB has no status, like the cib.xml on disk or a backup; 'cibadmin --query' saves one with status";

/// Returns whether a CIB has nodes, but the state of none. The scheduler treats them all as unclean.
pub fn is_missing(cib: &Element) -> bool {
    cib.descend(&["configuration", "nodes", "node"]).is_some() && node_state::all(cib).next().is_none()
}

/// Returns the hint for one of Pacemaker's tools, whose output scripts may compare: only if standard error is a terminal.
pub fn hint(cib: &Element) -> Option<&'static str> {
    (is_missing(cib) && io::stderr().is_terminal()).then_some(MISSING)
}

/// Records every cluster node as an online member of a quorate partition, with no resource history.
pub fn assume_online(cib: &mut Element) {
    let nodes =
        cib.descend(&["configuration", "nodes"]).into_iter().flat_map(|nodes| nodes.elements_named("node"));
    let state = |node: &Element| {
        let mut state = node_state::new(node.id()?).with_attr("uname", node.attr("uname")?);
        node_state::Entry::ONLINE.write(&mut state, false);
        Some(state)
    };
    // A remote node is online once its connection resource has started.
    let states: Vec<Element> =
        nodes.filter(|node| node.attr("type") != Some("remote")).filter_map(state).collect();
    cib.set_attr("have-quorum", 1);
    cib.child_or_insert("status").extend(states);
}
