// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a change acknowledged with quorum was on that node's disk, and survives if a majority stored it and kept
//! their disks. Corosync's quorum counts nodes whose managers are starved or dead, so changes that only such a node has
//! may be lost.

use super::{Check, Evidence, Kind};

pub(super) struct Kept;

impl Check for Kept {
    fn name(&self) -> &'static str {
        "acknowledged changes"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let unwritten =
            evidence.changes.iter().filter_map(|change| Some((&change.id, change.unwritten.as_ref()?)));
        let mut wrong: Vec<String> = unwritten
            .map(|(id, node)| format!("{id} was acknowledged by {node}, and was not on its disk"))
            .collect();
        let Some(node) = evidence.node_reports.iter().find(|node| node.cib.is_some()) else { return wrong };
        let text = node.cib.as_ref().map(ToString::to_string).unwrap_or_default();
        let is_lost = |id: &str| !text.contains(&format!("id=\"{id}\""));
        let lost = evidence.changes.iter().filter(|change| {
            change.had_quorum && change.kept_by.len() * 2 > evidence.nodes && is_lost(&change.id)
        });
        wrong.extend(
            lost.map(|change| format!("{} was acknowledged, and {} does not have it", change.id, node.node)),
        );
        wrong
    }
}
