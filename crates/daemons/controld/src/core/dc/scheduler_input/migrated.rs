// SPDX-License-Identifier: GPL-2.0-or-later
//! Completed live migrations whose target has been cleaned up since (rule L9).
//!
//! The source keeps its `migrate_to` for good. Without the target's `migrate_from`, the scheduler would read the migration as
//! unfinished, and restart a healthy resource.

use super::{entries, history_mut};
use crate::core::executor::may_be_active;
use node_state::OpRecord;
use xml::Element;

/// Removes each `migrate_to` that a stop has followed, if the target's own history shows the resource as active.
pub(super) fn hide_completed(cib: &mut Element) {
    let Some(status) = cib.child("status").cloned() else { return };
    let is_migration = |op: &Element| has_succeeded(OpRecord(op), "migrate_to");
    for state in node_state::in_status(&status) {
        // Most entries have only a probe.
        for entry in entries(state).filter(|entry| entry.elements().nth(1).is_some()) {
            let Some(migration) = entry.elements().find(|op| is_migration(op)) else { continue };
            let is_later_stop =
                |op: OpRecord<'_>| has_succeeded(op, "stop") && op.call_id() > OpRecord(migration).call_id();
            let target =
                status.elements().filter(|other| other.attr("uname") == migration.attr("migrate_target"));
            let is_completed = OpRecord::all(entry).any(is_later_stop)
                && target.flat_map(entries).any(|there| there.id() == entry.id() && may_be_active(there));
            let ids = state.id().zip(entry.id()).filter(|_| is_completed);
            if let Some(entry) =
                ids.and_then(|(node, resource)| history_mut(node_state::find_mut(cib, node)?, resource))
            {
                entry.remove_elements(is_migration);
            }
        }
    }
}

fn has_succeeded(operation: OpRecord<'_>, action: &str) -> bool {
    operation.is(action) && operation.rc() == Some(model::OcfCode::OK)
}
