// SPDX-License-Identifier: GPL-2.0-or-later
//! Log levels.

/// The severity of a log message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Requires immediate action.
    Critical,
    /// Something failed.
    Error,
    /// Something may fail.
    Warning,
    /// A normal but significant event.
    Notice,
    /// Routine activity.
    Info,
    /// Details for debugging.
    Debug,
}
