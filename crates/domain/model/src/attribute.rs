// SPDX-License-Identifier: GPL-2.0-or-later
//! Transient node attributes with special meaning.

/// The XML attribute with which the attribute writer of Pacemaker up to 2.1.6 marks a value for deletion.
pub const DELETE_MARKER: &str = "__delete__";

/// Whether a value of the `shutdown` attribute is a shutdown request.
///
/// Pacemaker takes any value but `0` (`pe__shutdown_requested()`). No controller sets an empty one: that is a
/// deletion which was stored, so it does not count here.
pub fn requests_shutdown(value: &str) -> bool {
    !matches!(value, "" | "0")
}
