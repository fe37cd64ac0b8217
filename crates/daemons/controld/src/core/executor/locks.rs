// SPDX-License-Identifier: GPL-2.0-or-later
//! Shutdown locks: with `shutdown-lock`, a resource waits for the node on which it ran until that was shut down.
//!
//! The scheduler marks the actions of a locked resource with the lock's time. The controller copies that into the history, where
//! the next scheduler run finds it.

use messages::execd::OpResult;
use model::OcfCode;
use xml::Element;

/// Returns the time of the lock on an action's resource, in seconds since the epoch.
pub(super) fn of_action(action: &Element) -> Option<i64> {
    action.attr("shutdown-lock")?.parse().ok().filter(|&since| since != 0)
}

/// Whether the lock holds after this result. It ends when the resource is active on its node again.
pub(super) fn outlives(result: &OpResult) -> bool {
    match result.action.as_str() {
        "stop" => result.rc == OcfCode::OK,
        "monitor" => result.rc == OcfCode::NOT_RUNNING,
        _ => false,
    }
}

/// Whether an `<lrm_resource>` has a lock that was cleared.
pub(in crate::core) fn is_cleared(resource: &Element) -> bool {
    resource.attr("shutdown-lock").and_then(|since| since.parse::<i64>().ok()) == Some(0)
}
