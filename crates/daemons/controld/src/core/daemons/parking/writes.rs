// SPDX-License-Identifier: GPL-2.0-or-later
//! Marks nodes as parked in the CIB, and releases them.

use crate::core::context::CibClient;
use crate::core::daemons::Purpose;
use crate::core::executor::quotable;
use model::status::{FENCE_SERIES, PARK, PARKED};
use xml::Element;

impl CibClient<'_> {
    /// Sets a node's series, unless that is `None`, and whether its next fencing parks it. An update cannot remove an attribute at
    /// every compatibility level, so an outdated one becomes empty.
    pub fn write_fence_series(&mut self, node_id: &str, series: Option<&str>, parks: bool) {
        let mut state = node_state::new(node_id);
        state.set_attr_opt(FENCE_SERIES, series);
        state.set_attr(PARK, if parks { "true" } else { "" });
        self.modify("status", state, Purpose::Parking);
    }

    /// Marks the erased history of a node that was just fenced, if the DC that requested that has asked for it.
    pub fn park_if_due(&mut self, node: &str) {
        if !self.view.park_due.contains(node) {
            return;
        }
        let (Some(name), Some(id)) = (quotable(node), self.history_id(node)) else { return };
        let history = Element::new("lrm").with_attr("id", &id).with_attr(PARKED, true);
        let state = node_state::new(id).with_child(history.with_child(Element::new("lrm_resources")));
        self.modify_matches(
            &format!("//node_state[@uname='{name}' and @{PARK}='true']"),
            state,
            Purpose::Parking,
        );
    }

    /// Removes the mark from a node's history.
    pub fn unpark(&mut self, node_id: &str) {
        let Some(id) = quotable(node_id) else { return };
        let xpath = format!("//node_state[@id='{id}']/lrm[@{PARKED}='true']");
        self.modify_matches(
            &xpath,
            Element::new("lrm").with_attr("id", id).with_attr(PARKED, ""),
            Purpose::Parking,
        );
    }

    fn history_id(&self, node: &str) -> Option<String> {
        let remote = self.view.remote_nodes.name_of(node).map(|name| name.to_string());
        remote.or_else(|| self.view.peers.id_of(node).map(|id| id.to_string()))
    }
}
