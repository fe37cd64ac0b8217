// SPDX-License-Identifier: GPL-2.0-or-later
//! The variable that pins a node to one compatibility level.

use model::{CompatLevel, UnknownRelease};

/// The name of the variable.
pub const PIN_VARIABLE: &str = "SYSTOLE_PROFILE";

/// The level that [`PIN_VARIABLE`] names; `Ok(None)` if it is unset or empty.
pub type Pin = Result<Option<CompatLevel>, UnknownRelease>;

/// Parses a value of [`PIN_VARIABLE`].
pub fn parse_pin(value: Option<&str>) -> Pin {
    value.filter(|value| !value.is_empty()).map(str::parse).transpose()
}

/// Returns the level to which this process's environment pins it. An invalid value pins nothing; pacemakerd reports it.
pub fn pinned_level() -> Option<CompatLevel> {
    parse_pin(std::env::var(PIN_VARIABLE).ok().as_deref()).unwrap_or_default()
}
