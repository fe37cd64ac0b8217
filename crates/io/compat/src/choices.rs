// SPDX-License-Identifier: GPL-2.0-or-later
//! The host's settings for imitating the Pacemaker that it had (docs/settings.md). The package writes them once.

use crate::{Host, setting};
use std::path::Path;

const FILE: &str = "etc/default/systole";

impl Host {
    /// Parses a variable of the environment, or else of `/etc/default/systole`. An invalid value is reported and counts as unset:
    /// if it failed every tool, it would fail the agents that call them.
    pub fn choice<T>(&self, name: &str, expected: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let stored = || {
            let value = setting(&self.text(FILE)?, name)?;
            // The file is the package's; a program that was built or copied elsewhere does not follow it.
            let is_installed = || std::env::current_exe().is_ok_and(|program| program.starts_with("/usr"));
            (self.root != Path::new("/") || is_installed()).then_some(value)
        };
        let value = std::env::var(name).ok().or_else(stored).filter(|value| !value.is_empty())?;
        let parsed = parse(&value);
        if parsed.is_none() {
            eprintln!(
                "Ignoring {name}={value:?}: expected {expected}. Correct it in the environment or in /{FILE}"
            );
        }
        parsed
    }

    /// The `resource-stickiness` that the distribution writes into new CIBs, if any.
    pub fn initial_stickiness(&self) -> Option<u32> {
        self.choice("SYSTOLE_INITIAL_STICKINESS", "a number such as 1", |text| text.parse().ok())
    }

    /// Whether date rules are in the host's time zone, not in UTC.
    pub fn has_local_rule_time(&self) -> bool {
        self.choice("SYSTOLE_LOCAL_RULE_TIME", "yes or no", model::parse_bool).unwrap_or(false)
    }
}
