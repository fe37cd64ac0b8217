// SPDX-License-Identifier: GPL-2.0-or-later
//! The output of `--history`.

use super::report::{count, list_entry};
use messages::fencer::{HistoryEntry, OpState};
use output::Block;
use output::{Entry, Message};
use status::fencing::{EventStyle, describe, event_entry, later_success};

/// Formats an event with all details. `full` means that the whole history is shown, not just the latest event.
fn line(entry: &HistoryEntry, full: bool, later: Option<&str>) -> String {
    let reason = entry.reason.as_ref().map(|reason| format!(", reason='{reason}'")).unwrap_or_default();
    describe(entry, EventStyle { full, details: true }, later) + &reason
}

/// The fencing history to output.
pub(super) struct Shown {
    /// Sorted for display.
    pub history: Vec<HistoryEntry>,
    /// Show every event instead of only the last success.
    pub all: bool,
}

impl Shown {
    fn last(&self) -> Option<&HistoryEntry> {
        self.history.iter().rfind(|entry| entry.state == OpState::Done)
    }

    fn lines(&self) -> Vec<(OpState, String)> {
        if !self.all {
            return self.last().map(|last| (last.state, line(last, false, None))).into_iter().collect();
        }
        let history = &self.history;
        let line = |entry| line(entry, true, later_success(entry, history));
        history.iter().map(|entry| (entry.state, line(entry))).collect()
    }
}

impl Message for Shown {
    fn text(&self, quiet: bool) -> String {
        if quiet {
            return self.last().map(|last| format!("{}\n", last.completed.secs)).unwrap_or_default();
        }
        let lines: Vec<String> = self.lines().into_iter().map(|(_, line)| line).collect();
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        text + &count(lines.len(), "event")
    }

    fn page(&self) -> Vec<Block> {
        let class = |state| match state {
            OpState::Done => "successful-stonith-event",
            OpState::Failed => "failed-stonith-event",
            _ => "pending-stonith-event",
        };
        let items = self.lines().into_iter().map(|(state, line)| (Some(class(state)), line));
        vec![Block::List("Fencing history", items.collect())]
    }

    fn entry(&self) -> Option<Entry> {
        let shown: Vec<&HistoryEntry> =
            if self.all { self.history.iter().collect() } else { self.last().into_iter().collect() };
        let event = |entry: &HistoryEntry| event_entry(entry).attr_opt("reason", entry.reason.as_deref());
        Some(list_entry("Fencing history", shown.into_iter().map(event)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::fencer::ActionResult;
    use model::{ExecStatus, WallTime};
    use status::fencing::sort;

    fn entry(state: OpState, secs: i64, delegate: Option<&str>) -> HistoryEntry {
        let failed = ActionResult::not_done(ExecStatus::Timeout, "Fence agent did not complete within 2s");
        HistoryEntry {
            remote_op: None,
            target: "n3".into(),
            action: "off".into(),
            origin: "n1".into(),
            delegate: delegate.map(str::to_owned),
            client_name: Some("stonith_admin.7".into()),
            reason: None,
            completed: WallTime { secs, nanos: 5_000 },
            state,
            result: if state == OpState::Failed { failed } else { ActionResult::ok() },
        }
    }

    #[test]
    fn a_reason_follows_the_line() {
        let pending = HistoryEntry { reason: Some("it is lost".into()), ..entry(OpState::Exec, 0, None) };
        assert!(line(&pending, true, None).ends_with("origin=n1, reason='it is lost'"));
    }

    #[test]
    fn a_node_that_has_reset_itself_was_not_turned_off() {
        let text = line(&entry(OpState::Done, 0, Some("n3")), false, None);
        assert!(text.starts_with("self-fencing (instead of turning off) of n3 successful"), "{text}");
    }

    #[test]
    fn evidence_counts_more_than_the_name_of_the_delegate() {
        let is_self_fencing = |evidence, delegate| {
            let done = HistoryEntry {
                result: ActionResult::fenced(evidence),
                ..entry(OpState::Done, 0, Some(delegate))
            };
            line(&done, false, None).starts_with("self-fencing")
        };
        assert!(is_self_fencing(model::OffEvidence::LeaseExpired, "n1"));
        assert!(!is_self_fencing(model::OffEvidence::Device, "n3"));
    }

    #[test]
    fn history_reads_as_in_pacemaker() {
        let mut history = [
            entry(OpState::Failed, 86_400, None),
            entry(OpState::Done, 86_401, Some("n2")),
            entry(OpState::Exec, 0, None),
        ];
        sort(&mut history);
        assert_eq!(
            history.each_ref().map(|entry| entry.state),
            [OpState::Exec, OpState::Done, OpState::Failed]
        );
        assert_eq!(
            line(&history[1], false, None),
            "turning off of n3 successful: delegate=n2, client=stonith_admin.7, origin=n1, \
             last-successful='1970-01-02 00:00:01.000005Z'"
        );
        let later = later_success(&history[2], &history);
        assert_eq!(
            line(&history[2], true, later),
            "turning off of n3 failed (Fence agent did not complete within 2s): client=stonith_admin.7, origin=n1, \
             completed='1970-01-02 00:00:00.000005Z' (a later attempt from n2 succeeded)"
        );
        assert_eq!(
            line(&history[0], true, None),
            "turning off of n3 pending: client=stonith_admin.7, origin=n1"
        );
    }
}
