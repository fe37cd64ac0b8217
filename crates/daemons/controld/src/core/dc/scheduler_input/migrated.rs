// SPDX-License-Identifier: GPL-2.0-or-later
//! Completed live migrations whose target has been cleaned up since (rule L9).
//!
//! The source keeps its `migrate_to` for good. Without the target's `migrate_from`, Pacemaker's scheduler would read the
//! migration in a saved input as unfinished, and restart a healthy resource.

use super::{entries, history_mut};
use node_state::OpRecord;
use node_state::history::has_migrated;
use xml::Element;

/// Removes each `migrate_to` that a stop has followed, if the target's own history shows the resource as active.
pub(super) fn hide_completed(cib: &mut Element) {
    let Some(status) = cib.child("status").cloned() else { return };
    let is_migration =
        |op: &Element| OpRecord(op).is("migrate_to") && OpRecord(op).rc() == Some(model::OcfCode::OK);
    for state in node_state::in_status(&status) {
        // Most entries have only a probe.
        for entry in entries(state).filter(|entry| entry.elements().nth(1).is_some()) {
            let Some(migration) = entry.elements().find(|op| is_migration(op)) else { continue };
            let target =
                status.elements().filter(|other| other.attr("uname") == migration.attr("migrate_target"));
            let is_completed = target
                .flat_map(entries)
                .any(|there| there.id() == entry.id() && has_migrated(entry, OpRecord(migration), there));
            let ids = state.id().zip(entry.id()).filter(|_| is_completed);
            if let Some(entry) =
                ids.and_then(|(node, resource)| history_mut(node_state::find_mut(cib, node)?, resource))
            {
                entry.remove_elements(is_migration);
            }
        }
    }
}
