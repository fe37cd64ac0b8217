// SPDX-License-Identifier: GPL-2.0-or-later
//! The formula for the time that nodes wait for a peer's SBD (rule F9).

/// The watchdog's timeout unless it is configured, see sbd(8).
pub const WATCHDOG_DEFAULT_S: u32 = 5;

/// How long SBD keeps feeding the watchdog after its last healthy check, with the defaults of sbd(8): loop timeout (1 s), I/O
/// timeout (3 s), and one more loop.
pub const REACTION_S: u32 = 5;

/// Returns the time after which a node that was cut off has been reset. `uncertainty_s` is how long it may take to learn that it
/// has lost quorum.
pub const fn reset_within_s(watchdog_s: u32, uncertainty_s: u32) -> u32 {
    watchdog_s.saturating_add(uncertainty_s).saturating_add(REACTION_S)
}
