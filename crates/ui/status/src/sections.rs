// SPDX-License-Identifier: GPL-2.0-or-later
//! Status sections, their command-line names, and display options.

/// The sections to show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sections {
    /// The cluster stack.
    pub stack: bool,
    /// The current DC.
    pub dc: bool,
    /// The times of the last update and the last configuration change.
    pub times: bool,
    /// Node and resource counts.
    pub counts: bool,
    /// The maintenance mode notice.
    pub maintenance: bool,
    /// Cluster options.
    pub options: bool,
    pub nodes: bool,
    pub resources: bool,
    /// Node attributes.
    pub attributes: bool,
    /// Fail counts by node.
    pub fail_counts: bool,
    /// The operation history, with fail counts.
    pub operations: bool,
    /// Failed actions.
    pub failures: bool,
    /// Failed fencing.
    pub fencing_failed: bool,
    /// Pending fencing.
    pub fencing_pending: bool,
    /// Successful fencing.
    pub fencing_succeeded: bool,
    pub tickets: bool,
    /// Negative location constraints.
    pub bans: bool,
}

/// Gives access to one section.
pub type Slot = fn(&mut Sections) -> &mut bool;

/// Section names. Some select several sections.
pub const NAMED: [(&str, &[Slot]); 19] = [
    ("attributes", &[|s| &mut s.attributes]),
    ("bans", &[|s| &mut s.bans]),
    ("counts", &[|s| &mut s.counts]),
    ("dc", &[|s| &mut s.dc]),
    ("failcounts", &[|s| &mut s.fail_counts]),
    ("failures", &[|s| &mut s.failures]),
    ("fencing", &[|s| &mut s.fencing_failed, |s| &mut s.fencing_pending, |s| &mut s.fencing_succeeded]),
    ("fencing-failed", &[|s| &mut s.fencing_failed]),
    ("fencing-pending", &[|s| &mut s.fencing_pending]),
    ("fencing-succeeded", &[|s| &mut s.fencing_succeeded]),
    ("maint-mode", &[|s| &mut s.maintenance]),
    ("nodes", &[|s| &mut s.nodes]),
    ("operations", &[|s| &mut s.operations]),
    ("options", &[|s| &mut s.options]),
    ("resources", &[|s| &mut s.resources]),
    ("stack", &[|s| &mut s.stack]),
    (
        "summary",
        &[|s| &mut s.stack, |s| &mut s.dc, |s| &mut s.times, |s| &mut s.counts, |s| &mut s.maintenance],
    ),
    ("tickets", &[|s| &mut s.tickets]),
    ("times", &[|s| &mut s.times]),
];

impl Sections {
    pub const ALL: Sections = Sections {
        stack: true,
        dc: true,
        times: true,
        counts: true,
        maintenance: true,
        options: true,
        nodes: true,
        resources: true,
        attributes: true,
        fail_counts: true,
        operations: true,
        failures: true,
        fencing_failed: true,
        fencing_pending: true,
        fencing_succeeded: true,
        tickets: true,
        bans: true,
    };

    /// The default for human-readable formats.
    pub const TEXT_DEFAULT: Sections = Sections {
        options: false,
        attributes: false,
        fail_counts: false,
        operations: false,
        fencing_failed: false,
        fencing_pending: false,
        fencing_succeeded: false,
        tickets: false,
        bans: false,
        ..Sections::ALL
    };

    /// Enables or disables sections by name. Returns false for an unknown name.
    pub fn set(&mut self, name: &str, on: bool) -> bool {
        let named = NAMED.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        named.iter().flat_map(|(_, slots)| slots.iter()).for_each(|slot| *slot(self) = on);
        named.is_some()
    }

    /// Enables the sections in `others` as well.
    pub fn show_also(&mut self, mut others: Sections) {
        for slot in NAMED.iter().flat_map(|(_, slots)| slots.iter()) {
            *slot(self) |= *slot(&mut others);
        }
    }

    /// Every kind of fencing is shown.
    pub const fn has_all_fencing(&self) -> bool {
        self.fencing_failed && self.fencing_pending && self.fencing_succeeded
    }

    /// Some kind of fencing is shown.
    pub const fn has_fencing(&self) -> bool {
        self.fencing_failed || self.fencing_pending || self.fencing_succeeded
    }
}

/// Display options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Show {
    /// Inactive resources too.
    pub inactive: bool,
    /// Pending actions.
    pub pending: bool,
    /// Nodes' ids, where they differ from their names.
    pub node_ids: bool,
    /// Nodes' feature sets, and with them a line for each node.
    pub feature_sets: bool,
    /// Descriptions of resources.
    pub descriptions: bool,
    /// Each instance of a clone, even if there is nothing special about it.
    pub clone_detail: bool,
    /// Resources that the configuration does not name, such as connections into containers.
    pub implicit: bool,
    /// Resources counted by their agents.
    pub brief: bool,
    /// Resources below the nodes they run on.
    pub by_node: bool,
    /// Resources without the nodes they run on.
    pub resource_only: bool,
    /// Operation timestamps and durations.
    pub timing: bool,
    /// Failed actions with all technical details.
    pub failure_details: bool,
}

impl Show {
    /// Sets all detail options at once.
    pub fn set_details(&mut self, on: bool) {
        self.node_ids = on;
        self.feature_sets = on;
        self.descriptions = on;
        self.clone_detail = on;
        self.implicit = on;
        self.failure_details = on;
    }
}
