// SPDX-License-Identifier: GPL-2.0-or-later
//! Judges every acknowledged change, and every choice between two CIBs.
//!
//! In the end a change is in the CIB, or in a configuration that the CIB reports as set aside, unless all disks with it were
//! destroyed. One that a majority has stored is in the CIB, unless Pacemaker's rule would have dropped it too and no proof
//! could have kept it.

use super::{Change, Check, Defeat, Evidence, Kind};
use std::collections::BTreeSet;
use xml::Element;

pub(super) struct Kept;

/// The IDs of the operator's changes in a tree, acknowledged or not.
fn changes_in(tree: &Element) -> BTreeSet<&str> {
    tree.descendants().filter_map(Element::id).filter(|id| id.starts_with("change-")).collect()
}

fn epoch(cib: &Element) -> i64 {
    cib.attr("epoch").and_then(|text| text.parse().ok()).unwrap_or(0)
}

impl Defeat {
    fn drops(&self, change: &Change) -> bool {
        changes_in(&self.loser).contains(&*change.id) && !changes_in(&self.winner).contains(&*change.id)
    }

    /// Whether both are the cluster's own, and Pacemaker would have chosen the loser.
    fn overrules_epoch(&self) -> bool {
        self.is_own && epoch(&self.loser) > epoch(&self.winner)
    }
}

fn fate(change: &Change, evidence: &Evidence<'_>, cib: &Element) -> Option<String> {
    let (id, disks) = (&change.id, evidence.disks);
    let is_reported = |entry: &Element| {
        let copies = disks.set_aside.iter().filter(|copy| entry.id().is_some() && copy.id() == entry.id());
        copies.filter_map(|copy| copy.child("cib")).any(|lost| changes_in(lost).contains(&**id))
    };
    let is_set_aside = cib.child("status").is_some_and(|status| status.elements().any(is_reported));
    let is_overruled = disks.defeats.iter().any(|defeat| defeat.drops(change) && defeat.overrules_epoch());
    let is_protected = change.had_quorum && change.kept_by.len() * 2 > evidence.nodes;
    if is_protected && (disks.do_quorums_intersect || !is_set_aside) {
        Some(format!("{id} was acknowledged and stored by a majority, and the CIB does not have it"))
    } else if (is_protected || change.is_stored_by_quorum) && is_overruled {
        Some(format!("{id} was stored by a quorum, and has lost to a CIB with a lower epoch"))
    } else {
        // Pacemaker keeps no copy.
        (!is_set_aside && !change.is_destroyed && !disks.has_pacemaker_nodes)
            .then(|| format!("{id} was acknowledged, and is neither in the CIB nor reported as set aside"))
    }
}

/// Judges a choice in a run whose only commands are the operator's changes.
fn judge_choice(defeat: &Defeat) -> Option<String> {
    let (node, lost, kept) = (&defeat.node, changes_in(&defeat.loser), changes_in(&defeat.winner));
    if defeat.is_own && lost.is_subset(&kept) {
        return Some(format!("{node} has set its CIB aside, although the winner has all its changes"));
    }
    (defeat.overrules_epoch() && kept.is_subset(&lost))
        .then(|| format!("the CIB of {node} has lost, although it has all changes and the higher epoch"))
}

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
        let Some(cib) = evidence.node_reports.iter().find_map(|node| node.cib.as_ref()) else { return wrong };
        let present = changes_in(cib);
        let missing = evidence.changes.iter().filter(|change| !present.contains(&*change.id));
        wrong.extend(missing.filter_map(|change| fate(change, evidence, cib)));
        if evidence.disks.are_all_changes_known && !evidence.disks.has_pacemaker_nodes {
            wrong.extend(evidence.disks.defeats.iter().filter_map(judge_choice));
        }
        wrong
    }
}
