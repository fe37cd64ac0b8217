// SPDX-License-Identifier: GPL-2.0-or-later
//! The Pacemaker release whose output a process imitates, and each way in which that differs from 3.0.2's.
//!
//! Like a locale, it is selected once for the process. Each threshold is the first upstream tag whose `cts/cli` expects
//! the newer form, or whose `xml/api` allows it.

use model::{ExecStatus, OcfCode, Role};
use std::fmt;
use std::sync::OnceLock;

type Version = [u8; 3];

static SELECTED: OnceLock<Release> = OnceLock::new();

/// The version of the API schema from each release on.
const API_VERSIONS: [(Version, &str); 8] = [
    ([2, 1, 0], "2.14"),
    ([2, 1, 3], "2.20"),
    ([2, 1, 5], "2.25"),
    ([2, 1, 6], "2.30"),
    ([2, 1, 7], "2.32"),
    ([2, 1, 8], "2.37"),
    ([2, 1, 9], "2.38"),
    ([3, 0, 2], crate::API_VERSION),
];

/// The functions that `crm_simulate` names: today's name, an older one, and the release that ended it. Oldest first.
const RENAMED_FUNCTIONS: [(&str, &str, Version); 7] = [
    ("pcmk__assign_resource", "native_assign_node", [2, 1, 3]),
    ("pcmk__assign_resource", "pcmk__assign_primitive", [2, 1, 5]),
    ("pcmk__primitive_assign", "pcmk__native_allocate", [2, 1, 5]),
    ("pcmk__group_assign", "pcmk__group_allocate", [2, 1, 5]),
    ("pcmk__clone_assign", "pcmk__clone_allocate", [2, 1, 6]),
    ("pcmk__bundle_assign", "pcmk__bundle_allocate", [2, 1, 7]),
    ("pcmk__assign_resource", "pcmk__finalize_assignment", [2, 1, 7]),
];

/// A build of Pacemaker's tools.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    version: Version,
    /// Built with `--enable-compat-2.0`.
    has_2_0_words: bool,
}

impl Default for Release {
    fn default() -> Release {
        Release { version: [3, 0, 2], has_2_0_words: false }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.version;
        write!(f, "{major}.{minor}.{patch}")
    }
}

/// The release that this process has selected, or else the default.
pub fn release() -> Release {
    SELECTED.get().copied().unwrap_or_default()
}

impl Release {
    /// Parses `2.1.5` or `2.1.7+compat-2.0`; `None` unless it is of the series 2.1 or 3.0.
    pub fn parse(text: &str) -> Option<Release> {
        let number = text.strip_suffix("+compat-2.0").unwrap_or(text);
        let parts: Vec<u8> = number.split('.').map(|part| part.parse().ok()).collect::<Option<_>>()?;
        let version: Version = parts.try_into().ok()?;
        matches!(version, [2, 1, _] | [3, 0, _]).then_some(Release { version, has_2_0_words: number != text })
    }

    /// Makes this the process's [`release`], unless it has one.
    pub fn select(self) {
        SELECTED.get_or_init(|| self);
    }

    pub fn is_2_1(self) -> bool {
        self.version < [3, 0, 0]
    }

    /// Roles, agents and failed actions are shown as by Pacemaker 2.0.
    pub fn has_2_0_words(self) -> bool {
        self.has_2_0_words
    }

    /// A guest's name is followed by its host only with details.
    pub fn hides_guest_hosts(self) -> bool {
        self.version >= [2, 1, 5]
    }

    /// A resource in maintenance is not called "unmanaged", and that word follows "disabled".
    pub fn names_maintenance(self) -> bool {
        self.version >= [2, 1, 6]
    }

    /// The summary has the state of pacemakerd and the local node's name.
    pub fn shows_local_daemons(self) -> bool {
        self.version >= [2, 1, 6]
    }

    /// A colocation's `node-attribute` is reported even if it is the default.
    pub fn shows_default_node_attribute(self) -> bool {
        self.version >= [2, 1, 7]
    }

    /// The text after the last name of `crm_node --partition` (`tools/crm_node.c`).
    pub fn partition_end(self) -> &'static str {
        if self.version >= [2, 1, 7] { "\n" } else { " \n" }
    }

    /// `crm_attribute` and `attrd_updater` escape values, and the former leaves no empty field for a missing ID.
    pub fn has_compact_attributes(self) -> bool {
        self.version >= [2, 1, 8]
    }

    /// `crm_simulate` has titles and bullets also with scores or utilization.
    pub fn has_titled_scores(self) -> bool {
        self.version >= [2, 1, 8]
    }

    /// The generated meta-data of systemd units and init scripts has times with a unit (`lib/services/systemd.c`).
    pub fn has_units_in_metadata(self) -> bool {
        self.version >= [2, 1, 8]
    }

    /// `crm_ticket` without `--force` exits with 107 instead of 4. booth before 1.2 writes a ticket in one call only after a 4.
    pub fn calls_ticket_changes_unsafe(self) -> bool {
        self.version >= [2, 1, 8]
    }

    /// A ticket in `crm_mon`'s XML has all attributes of its state, which earlier schemas refuse.
    pub fn shows_ticket_state(self) -> bool {
        self.version >= [2, 1, 8]
    }

    /// An unclean node or another problem of the status fails `crm_verify` (`pe_warn` in `pengine/internal.h`).
    pub fn verifies_status(self) -> bool {
        self.version < [2, 1, 8]
    }

    /// `crm_shadow --reset` needs `--force` (ChangeLog of 3.0.0).
    pub fn guards_shadow_reset(self) -> bool {
        !self.is_2_1()
    }

    /// `cibadmin` says "CIB API call failed" after its name, not only "Call failed".
    pub fn names_cib_api(self) -> bool {
        self.version >= [3, 0, 2]
    }

    /// The status says "fencing", not "STONITH".
    pub fn says_fencing(self) -> bool {
        self.version >= [3, 0, 2]
    }

    /// The escaping of printed CIBs and patches, and in their digests.
    pub fn escaping(self) -> xml::Escaping {
        if self.version >= [2, 1, 8] { xml::Escaping::Modern } else { xml::Escaping::Legacy }
    }

    pub fn role(self, role: Role) -> &'static str {
        match role {
            Role::Promoted if self.has_2_0_words => "Master",
            Role::Unpromoted if self.has_2_0_words => "Slave",
            _ => role.as_str(),
        }
    }

    /// The text between an agent's class and its provider.
    pub fn provider_separator(self) -> &'static str {
        if self.has_2_0_words { "::" } else { ":" }
    }

    /// The words for an agent's exit code.
    pub fn agent_result(self, code: OcfCode) -> String {
        if self.is_2_1() { code.legacy_str().to_owned() } else { code.to_string() }
    }

    /// The words for the way in which an action ended.
    pub fn exec_status(self, status: ExecStatus) -> String {
        match (self.is_2_1(), status) {
            (true, ExecStatus::Pending) => "pending".to_owned(),
            (true, ExecStatus::Done) => "complete".to_owned(),
            (true, ExecStatus::Timeout) => "Timed Out".to_owned(),
            (true, ExecStatus::NotSupported) => "NOT SUPPORTED".to_owned(),
            _ => status.to_string(),
        }
    }

    /// This release's name for a function of 3.0.2's scheduler.
    pub fn function(self, name: &str) -> &str {
        let renamed = RENAMED_FUNCTIONS.iter().find(|(new, _, until)| *new == name && self.version < *until);
        renamed.map_or(name, |(_, old, _)| old)
    }

    pub(crate) fn api_version(self) -> &'static str {
        API_VERSIONS.iter().rfind(|(since, _)| *since <= self.version).unwrap_or(&API_VERSIONS[0]).1
    }

    /// Whether the API schema has an attribute. pcs refuses a status that the installed schema does not allow.
    pub(crate) fn has_attribute(self, element: &str, attribute: &str) -> bool {
        let since = match (element, attribute) {
            ("node", "health") => [2, 1, 3],
            ("node", "feature_set") | ("current_dc", "mixed_version") | ("resource", "locked_to") => {
                [2, 1, 5]
            }
            ("resource" | "group" | "clone" | "bundle", "maintenance" | "description") => [2, 1, 6],
            ("resource" | "resource_history", "removed") => [3, 0, 2],
            _ => return true,
        };
        self.version >= since
    }

    pub(crate) fn has_element(self, element: &str) -> bool {
        element != "resource-settings" || self.version >= [2, 1, 8]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_is_the_newest_level() {
        assert_eq!(Release::parse(model::CompatLevel::NEWEST.release()), Some(Release::default()));
    }
}
