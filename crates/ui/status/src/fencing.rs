// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing history sections: ordering, reduction and formatting.

use super::{Sections, View};
use messages::fencer::{HistoryEntry, OpState};
use model::{ExitCode, NodeName};
use output::Entry;
use output::date;
use output::outline::Outline;
use std::cmp::Reverse;

/// The sorted fencing history, or the error from querying it.
#[derive(Clone, Debug)]
pub struct FencingHistory(Result<Vec<HistoryEntry>, ExitCode>);

impl FencingHistory {
    /// Sorts the fencer's reply with [`sort`].
    pub fn new(answer: Result<Vec<HistoryEntry>, ExitCode>) -> FencingHistory {
        FencingHistory(answer.map(|mut entries| {
            sort(&mut entries);
            entries
        }))
    }

    /// Keeps only the latest equivalent result for each node.
    pub fn reduced(self) -> FencingHistory {
        FencingHistory(self.0.map(|entries| {
            let mut kept: Vec<HistoryEntry> = Vec::new();
            // Quadratic in the number of distinct results, which is small; the history is bounded, too.
            for entry in entries {
                let outdated =
                    !entry.state.is_pending() && kept.iter().any(|newer| is_of_a_kind(&entry, newer));
                if !outdated {
                    kept.push(entry);
                }
            }
            kept
        }))
    }
}

/// Sorts pending operations first, then newest first.
pub fn sort(history: &mut [HistoryEntry]) {
    history.sort_by_key(|entry| (!entry.state.is_pending(), Reverse(entry.completed)));
}

fn is_of_a_kind(one: &HistoryEntry, other: &HistoryEntry) -> bool {
    let same = |a: &Option<String>, b: &Option<String>| match (a, b) {
        (Some(a), Some(b)) => NodeName::same(a, b),
        (None, None) => true,
        _ => false,
    };
    one.target == other.target
        && one.action == other.action
        && one.state == other.state
        && (one.state == OpState::Done || same(&one.delegate, &other.delegate))
}

/// Returns the node that later succeeded at this failed operation, if any.
pub fn later_success<'a>(entry: &HistoryEntry, newest_first: &'a [HistoryEntry]) -> Option<&'a str> {
    let later = newest_first.iter().take_while(|other| *other != entry).filter(|other| {
        other.state == OpState::Done
            && other.target == entry.target
            && other.action == entry.action
            && other.completed > entry.completed
    });
    let later: Vec<&HistoryEntry> = later.collect();
    let same = later.iter().find(|other| entry.delegate.is_none() || other.delegate == entry.delegate);
    let found = same.or_else(|| later.first())?;
    Some(found.delegate.as_deref().unwrap_or("some node"))
}

/// Display options for a fencing event.
#[derive(Clone, Copy, Debug)]
pub struct EventStyle {
    /// The full history is shown, not just the latest events.
    pub full: bool,
    /// With all technical details.
    pub details: bool,
}

/// Whether the target counts as off by its own doing. A fencer that gives no evidence then names it as the delegate.
pub(crate) fn is_self_fencing(entry: &HistoryEntry) -> bool {
    match entry.result.evidence {
        Some(evidence) => evidence.is_self_fencing(),
        None => {
            entry.state == OpState::Done && entry.delegate.as_deref().is_some_and(|by| entry.target == by)
        }
    }
}

/// Formats an event as one line.
pub fn describe(entry: &HistoryEntry, style: EventStyle, later: Option<&str>) -> String {
    let action = match entry.action.as_str() {
        "on" => "unfencing",
        // A watchdog resets its node, whatever was asked for.
        "off" if is_self_fencing(entry) => "self-fencing (instead of turning off)",
        "off" => "turning off",
        other => other,
    };
    let ended = !entry.state.is_pending();
    let failed = entry.state == OpState::Failed;
    let state = match entry.state {
        OpState::Failed => "failed",
        OpState::Done => "successful",
        OpState::Query | OpState::Exec | OpState::Duplicate => "pending",
    };
    let delegate = entry.delegate.as_ref().filter(|_| ended);
    let client = entry.client_name.as_deref().unwrap_or("unknown");
    let reason = entry.result.reason.as_ref().filter(|_| failed);
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    let mut text = format!("{action} of {}", entry.target);
    if style.details {
        let delegate = delegate.map(|delegate| format!("delegate={delegate}, ")).unwrap_or_default();
        text.push_str(&format!(" {state}{reason}: {delegate}client={client}, origin={}", entry.origin));
        let kind = match (style.full, failed) {
            (true, _) => "completed",
            (false, true) => "last-failed",
            (false, false) => "last-successful",
        };
        if ended {
            text.push_str(&format!(", {kind}='{}'", completion_time(entry)));
        }
    } else {
        let delegate = delegate.map(|delegate| format!(" by {delegate}")).unwrap_or_default();
        let last = if style.full { "" } else { " last" };
        text.push_str(&format!("{delegate} for {client}@{}{last} {state}{reason}", entry.origin));
        if ended {
            text.push_str(&format!(" at {}", completion_time(entry)));
        }
    }
    if let Some(node) = later.filter(|_| failed) {
        text.push_str(&format!(" (a later attempt from {node} succeeded)"));
    }
    text
}

/// Formats the completion time.
pub fn completion_time(entry: &HistoryEntry) -> String {
    let text = date::utc(entry.completed.secs);
    let micros = entry.completed.nanos / 1000;
    match text.strip_suffix('Z') {
        Some(whole) => format!("{whole}.{micros:06}Z"),
        None => text,
    }
}

fn event(view: View<'_>, entry: &HistoryEntry, all: &[HistoryEntry], out: &mut Outline) {
    let style = EventStyle { full: view.sections.has_all_fencing(), details: view.show.failure_details };
    let class = match entry.state {
        OpState::Failed => "failed-stonith-event",
        OpState::Done => "successful-stonith-event",
        OpState::Query | OpState::Exec | OpState::Duplicate => "pending-stonith-event",
    };
    out.classed_line(class, describe(entry, style, later_success(entry, all)));
}

fn render_list<'e>(
    out: &mut Outline,
    view: View<'_>,
    title: &str,
    spacer: bool,
    entries: impl Iterator<Item = &'e HistoryEntry>,
    all: &[HistoryEntry],
) -> bool {
    let mut section = out.section(title, spacer);
    for entry in entries.filter(|entry| view.nodes.has_node(&entry.target)) {
        section.open(out);
        event(view, entry, all, out);
    }
    section.close(out)
}

fn render_failure(out: &mut Outline, spacer: bool, code: ExitCode) -> bool {
    let mut section = out.section("Failed Fencing Actions", spacer);
    section.open(out);
    out.line(format!("Failed to get fencing history: {code}"));
    section.close(out)
}

/// Renders failed fencing.
pub(super) fn render_failed(
    out: &mut Outline,
    view: View<'_>,
    spacer: bool,
    failure_told: &mut bool,
) -> bool {
    let Some(FencingHistory(answer)) = view.fencing.filter(|_| view.sections.fencing_failed) else {
        return false;
    };
    match answer {
        Ok(all) => {
            let failed = all.iter().filter(|entry| entry.state == OpState::Failed);
            render_list(out, view, "Failed Fencing Actions", spacer, failed, all)
        }
        Err(code) => {
            *failure_told = true;
            render_failure(out, spacer, *code);
            false
        }
    }
}

/// Renders successful and pending fencing, or only pending.
pub(super) fn render_others(out: &mut Outline, view: View<'_>, spacer: bool, failure_told: bool) -> bool {
    let Sections { fencing_succeeded, fencing_pending, .. } = view.sections;
    let Some(FencingHistory(answer)) = view.fencing.filter(|_| view.sections.has_fencing()) else {
        return false;
    };
    match answer {
        Err(code) => {
            if !failure_told {
                render_failure(out, spacer, *code);
            }
            false
        }
        Ok(all) if fencing_succeeded => {
            let others = all.iter().filter(|entry| entry.state != OpState::Failed);
            render_list(out, view, "Fencing History", spacer, others, all)
        }
        Ok(all) if fencing_pending => {
            let pending = all.iter().take_while(|entry| entry.state.is_pending());
            render_list(out, view, "Pending Fencing Actions", spacer, pending, all)
        }
        Ok(_) => false,
    }
}

/// Returns the report entry, or `None` unless all fencing sections are selected.
pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    match view.fencing.filter(|_| view.sections.has_all_fencing())? {
        FencingHistory(Err(code)) => Some(Entry::new("fence_history").attr("status", code.value())),
        FencingHistory(Ok(all)) => {
            let mut shown = all.iter().filter(|entry| view.nodes.has_node(&entry.target)).peekable();
            shown.peek()?;
            Some(Entry::new("fence_history").items(shown.map(event_entry)))
        }
    }
}

/// One event in a report.
pub fn event_entry(entry: &HistoryEntry) -> Entry {
    let out = Entry::new("fence_event")
        .attr("action", &entry.action)
        .attr("target", &entry.target)
        .attr_opt("client", entry.client_name.as_ref())
        .attr("origin", &entry.origin);
    let out = match entry.state {
        OpState::Failed => out.attr("status", "failed").attr_opt("exit-reason", entry.result.reason.as_ref()),
        OpState::Done => out.attr("status", "success"),
        state => out.attr("status", "pending").attr("extended-status", state.value()),
    };
    let ended = (!entry.state.is_pending()).then(|| completion_time(entry));
    out.attr_opt("delegate", entry.delegate.as_ref()).attr_opt("completed", ended)
}
