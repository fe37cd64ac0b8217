// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing history: pending and completed operations.

use super::ActionResult;
use super::command::{REASON, read_reason};
use model::{ExecStatus, ExitCode, NodeName, WallTime};
use std::fmt;
use xml::Element;

/// The state of a fencing operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i32)]
pub enum OpState {
    /// Querying peers for capable devices.
    Query = 0,
    /// Executing on a peer.
    Exec = 1,
    /// The node was fenced.
    Done = 2,
    /// Merged with an identical pending operation.
    Duplicate = 3,
    Failed = 4,
}

impl OpState {
    /// The number on the wire.
    pub const fn value(self) -> i32 {
        self as i32
    }

    /// Decodes the wire value. Unknown values become `Failed`.
    pub const fn from_value(value: i32) -> OpState {
        match value {
            0 => OpState::Query,
            1 => OpState::Exec,
            2 => OpState::Done,
            3 => OpState::Duplicate,
            _ => OpState::Failed,
        }
    }

    /// Whether the operation has not completed.
    pub const fn is_pending(self) -> bool {
        !matches!(self, OpState::Done | OpState::Failed)
    }
}

impl fmt::Display for OpState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            OpState::Query => "querying",
            OpState::Exec => "executing",
            OpState::Done => "done",
            OpState::Duplicate => "duplicate",
            OpState::Failed => "failed",
        })
    }
}

/// A fencing operation in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEntry {
    /// The operation's ID, which is not sent to clients.
    pub remote_op: Option<String>,
    pub target: NodeName,
    /// `off`, `reboot` or `on`.
    pub action: String,
    /// The requesting client's node.
    pub origin: String,
    /// The node that executed the action.
    pub delegate: Option<String>,
    /// The client's name.
    pub client_name: Option<String>,
    /// The DC's reason for the fencing; `None` if it has given none, or someone else requested it.
    pub reason: Option<String>,
    /// The completion time; the Unix epoch while pending.
    pub completed: WallTime,
    pub state: OpState,
    pub result: ActionResult,
}

impl HistoryEntry {
    fn to_xml(&self) -> Element {
        let mut entry = Element::new("st_execute");
        entry.set_attr_opt("st_remote_op", self.remote_op.as_ref());
        entry.set_attr("st_target", &self.target);
        entry.set_attr("st_device_action", &self.action);
        entry.set_attr("st_origin", &self.origin);
        entry.set_attr_opt("st_delegate", self.delegate.as_ref());
        entry.set_attr_opt("st_clientname", self.client_name.as_ref());
        entry.set_attr_opt(REASON, self.reason.as_ref());
        entry.set_attr("st_date", self.completed.secs);
        entry.set_attr("st_date_nsec", self.completed.nanos);
        entry.set_attr("st_state", self.state.value());
        self.result.write(&mut entry);
        entry
    }

    fn from_xml(entry: &Element) -> Option<HistoryEntry> {
        let text = |name| entry.attr(name).map(str::to_owned);
        let result = if entry.attr("rc-code").is_some() {
            ActionResult::read(entry)
        } else {
            ActionResult { exit: ExitCode::INDETERMINATE, status: ExecStatus::Unknown, ..ActionResult::ok() }
        };
        Some(HistoryEntry {
            remote_op: text("st_remote_op"),
            target: text("st_target")?.into(),
            action: text("st_device_action")?,
            origin: text("st_origin").unwrap_or_default(),
            delegate: text("st_delegate"),
            client_name: text("st_clientname"),
            reason: read_reason(entry),
            completed: WallTime {
                secs: entry.attr("st_date").and_then(|secs| secs.parse().ok()).unwrap_or_default(),
                nanos: entry.attr("st_date_nsec").and_then(|nanos| nanos.parse().ok()).unwrap_or_default(),
            },
            state: OpState::from_value(entry.attr("st_state")?.parse().ok()?),
            result,
        })
    }
}

/// Serializes a history. `differential` marks it as only the entries that the receiver lacks.
pub fn history_to_xml<'a>(
    entries: impl IntoIterator<Item = &'a HistoryEntry>,
    differential: bool,
) -> Element {
    let mut history = Element::new("st_history");
    if differential {
        history.set_attr("st_differential", "true");
    }
    history.with_children(entries.into_iter().map(HistoryEntry::to_xml))
}

/// Returns the entries of an `<st_history>`, and whether it is differential. Skips malformed entries.
pub fn history_from_xml(history: &Element) -> (Vec<HistoryEntry>, bool) {
    let differential = history.attr("st_differential").and_then(model::parse_bool) == Some(true);
    (history.elements().filter_map(HistoryEntry::from_xml).collect(), differential)
}
