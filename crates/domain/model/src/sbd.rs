// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD's settings, and the formula for its timeouts (rule F9).

use std::collections::BTreeMap;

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

/// Parses the `NAME="value"` lines of a settings file, and ignores all others.
pub fn parse_settings(text: &str) -> BTreeMap<String, String> {
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with('#'));
    let pairs = lines.filter_map(|line| line.strip_prefix("export ").unwrap_or(line).split_once('='));
    let unquoted = |value: &str| {
        let value = value.trim();
        for quote in ['"', '\''] {
            if let Some(inner) = value.strip_prefix(quote) {
                return inner.split(quote).next().unwrap_or_default().to_owned();
            }
        }
        value.split(" #").next().unwrap_or_default().trim().to_owned()
    };
    pairs.map(|(name, value)| (name.trim().to_owned(), unquoted(value))).collect()
}

/// The disks of `SBD_DEVICE`: separated by semicolons.
pub fn disks(line: &str) -> Vec<String> {
    line.split(';').map(str::trim).filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}
