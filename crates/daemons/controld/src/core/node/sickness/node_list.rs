// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares Corosync's node list on this node with the DC's. Rules Q2 and Q3 assume that they are equal.

use crate::core::context::SicknessReporter;
use messages::controller::Envelope;
use messages::core::Membership;
use model::NodeName;
use model::sickness::NODE_LIST_PROBLEM;
use std::collections::BTreeSet;

/// The attribute of an announcement's payload with the DC's list.
const NODES: &str = "systole_nodes";
/// The most node IDs in a report.
const REPORTED_MAX: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// `ID:VOTES:NAME` of each node that has its name from the list, separated by spaces.
    local: String,
    last: Option<Difference>,
}

/// The result for the last announcement.
#[derive(Debug)]
struct Difference {
    dc: NodeName,
    ids: BTreeSet<u32>,
    /// Whether the announcement before had the same result. A reload does not reach all nodes at the same moment.
    is_lasting: bool,
}

fn differing_ids(ours: &str, theirs: &str) -> BTreeSet<u32> {
    let [ours, theirs] = [ours, theirs].map(|list| BTreeSet::from_iter(list.split(' ')));
    ours.symmetric_difference(&theirs).filter_map(|entry| entry.split(':').next()?.parse().ok()).collect()
}

impl SicknessReporter<'_> {
    pub fn note_node_list(&mut self, membership: &Membership) {
        let listed = membership.nodes.iter().filter(|member| member.is_name_configured);
        let entries = listed.map(|it| format!("{}:{}:{}", it.node.id, it.votes, it.node.name.to_lowercase()));
        self.sickness.node_list.local = Vec::from_iter(entries).join(" ");
    }

    pub(super) fn add_node_list(&self, announcement: &mut Envelope) {
        if let Some(payload) = &mut announcement.payload {
            payload.set_attr(NODES, &self.sickness.node_list.local);
        }
    }

    pub(super) fn compare_node_lists(&mut self, dc: &NodeName, announcement: &Envelope) {
        let comparison = &mut self.sickness.node_list;
        let theirs = announcement.payload.as_ref().and_then(|payload| payload.attr(NODES));
        let ids = theirs.map(|theirs| differing_ids(&comparison.local, theirs)).unwrap_or_default();
        let is_lasting = comparison.last.as_ref().is_some_and(|last| last.ids == ids);
        comparison.last = Some(Difference { dc: dc.clone(), ids, is_lasting });
    }

    pub(super) fn report_node_list(&mut self) {
        let Some(dc) = self.view.dc_name() else { return };
        let last = self.sickness.node_list.last.as_ref();
        let problem = last.filter(|it| it.dc == dc && it.is_lasting && !it.ids.is_empty()).map(|it| {
            let ids = Vec::from_iter(it.ids.iter().take(REPORTED_MAX).map(u32::to_string)).join(", ");
            format!(
                "its node list differs from that of the DC, {dc}, at node ID {ids}; copy the right \
                 corosync.conf to all nodes, and run corosync-cfgtool -R"
            )
        });
        self.publish(NODE_LIST_PROBLEM, problem);
    }
}
