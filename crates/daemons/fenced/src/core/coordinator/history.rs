// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing history: queries, clean-up, the size limit, and synchronization between nodes.

use super::Coordinator;
use crate::core::io::ReplyTo;
use crate::core::nodes::Names;
use crate::core::operation::Operation;
use messages::core::{ClientId, Level};
use messages::fencer::{
    ActionResult, Command, Event as News, HistoryEntry, OpState, Reply, Request, Topic, history_from_xml,
    history_to_xml, options,
};
use model::{ExecStatus, ExitCode, NodeName, WallTime};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Above this number of operations, the history is trimmed to half of it.
const LIMIT: usize = 500;

/// The number of latest failures that are kept, besides the first, of a DC's attempts in a row to fence one node (rule F6).
const REPEATED_FAILURES_MAX: usize = 9;

/// The attribute of a history with its sender's time, in seconds since the epoch.
const SENT_AT: &str = "systole_time";

/// Keeps a peer whose clock is ahead from making an operation look recent (rule F8). A clock that is behind cannot be told from a late
/// message.
fn redate(entry: &mut HistoryEntry, sent_at_s: Option<i64>, now: WallTime) {
    let lead_s = sent_at_s.map_or(0, |sent_at_s| sent_at_s.saturating_sub(now.secs).max(0));
    entry.completed.secs = entry.completed.secs.saturating_sub(lead_s);
    entry.completed = entry.completed.min(now);
}

impl Coordinator<'_> {
    pub fn history_for_client(&mut self, client: ClientId, command: &Command, target: Option<&str>) {
        let reply_to = ReplyTo::Client(client);
        if command.options & options::CLEANUP != 0 {
            // The local history is cleaned up when the broadcast arrives.
            self.broadcast_history(None, options::CLEANUP, target);
            self.io.reply(&reply_to, command, ActionResult::ok());
        } else if command.options & options::BROADCAST != 0 {
            self.io.notify_clients(Topic::HistorySynced, &News::HistorySynced);
            let known = history_to_xml(&self.history(None), false);
            self.broadcast_history(Some(known), options::BROADCAST, None);
            self.io.reply(&reply_to, command, ActionResult::ok());
        } else {
            let mut entries = self.history(target);
            for entry in &mut entries {
                entry.remote_op = None;
            }
            let reply = Reply::to(command, ActionResult::ok()).with_data(history_to_xml(&entries, false));
            self.io.answer(&reply_to, command, reply.to_xml(command));
        }
    }

    /// Handles a history broadcast or clean-up from a fencer, including this one.
    pub fn history_from_peer(
        &mut self,
        is_self: bool,
        command: &Command,
        target: Option<&str>,
        known: Option<&Element>,
    ) {
        if command.options & options::CLEANUP != 0 {
            self.operations.by_id.retain(|_, operation| {
                let is_wanted = target.is_none_or(|target| operation.order().targets(target));
                operation.is_pending() || !is_wanted
            });
            self.io.notify_history_changed();
            return;
        }
        if command.options & options::BROADCAST == 0 {
            return;
        }
        self.io.notify_clients(Topic::HistorySynced, &News::HistorySynced);
        if is_self {
            return;
        }
        let (mut theirs, is_difference) = known.map(history_from_xml).unwrap_or_default();
        let sent_at_s = known.and_then(|list| list.attr(SENT_AT)?.parse().ok());
        theirs.iter_mut().for_each(|entry| redate(entry, sent_at_s, self.io.now.wall));
        let lacking = self.merge(theirs);
        if !is_difference && !lacking.is_empty() {
            let difference = history_to_xml(&lacking, true);
            self.broadcast_history(Some(difference), options::BROADCAST, None);
        }
    }

    /// Broadcasts the history when peers join, if this node is the first of the existing peers by name.
    pub fn share_history_with_new_peers(&mut self, joined: &Names) {
        let local = self.nodes.local_name().to_owned();
        let has_new = joined.iter().any(|peer| *peer != local);
        let first_old = self.nodes.peers().iter().find(|peer| !joined.contains(peer));
        if has_new && first_old.is_some_and(|peer| *peer == local) && !self.operations.by_id.is_empty() {
            let known = history_to_xml(&self.history(None), false);
            self.broadcast_history(Some(known), options::BROADCAST, None);
        }
    }

    fn broadcast_history(&mut self, known: Option<Element>, option: u32, target: Option<&str>) {
        let known = known.map(|list| list.with_attr(SENT_AT, self.io.now.wall.secs));
        let request = Request::History { target: target.map(str::to_owned), known };
        let message = Command::new(request, 0, option | options::DISCARD_REPLY, 0).to_xml();
        self.io.send(None, message);
    }

    /// Returns the history: pending operations first, then the newest.
    fn history(&self, target: Option<&str>) -> Vec<HistoryEntry> {
        let wanted = self
            .operations
            .by_id
            .values()
            .filter(|operation| target.is_none_or(|target| operation.order().targets(target)));
        let mut entries: Vec<HistoryEntry> =
            wanted.map(|operation| operation.to_history(self.io.now)).collect();
        entries.sort_by(|a, b| {
            let key = |entry: &HistoryEntry| (!entry.state.is_pending(), std::cmp::Reverse(entry.completed));
            key(a).cmp(&key(b)).then_with(|| a.remote_op.cmp(&b.remote_op))
        });
        entries
    }

    /// Merges a peer's history. Returns the entries that the peer lacks or still has as pending.
    fn merge(&mut self, theirs: Vec<HistoryEntry>) -> Vec<HistoryEntry> {
        let mut theirs: BTreeMap<String, HistoryEntry> =
            theirs.into_iter().filter_map(|entry| Some((entry.remote_op.clone()?, entry))).collect();
        let mut lacking = Vec::new();
        let mut orphans = Vec::new();
        let mut is_changed = false;
        let local = self.nodes.local_name().to_owned();
        for operation in self.operations.by_id.values_mut() {
            match theirs.remove(&operation.order().id) {
                None => lacking.push(operation.to_history(self.io.now)),
                // The owner's state wins. A peer that briefly lost this node has marked the operation as failed.
                Some(_) if operation.is_pending() && NodeName::same(&operation.order().origin, &local) => {}
                Some(entry) if operation.is_pending() && !entry.state.is_pending() => {
                    let id = operation.order().id.clone();
                    orphans.append(&mut operation.take_merged());
                    *operation = Operation::from_history(id, entry, self.io.now);
                    is_changed = true;
                }
                Some(entry) if !operation.is_pending() && entry.state.is_pending() => {
                    lacking.push(operation.to_history(self.io.now));
                }
                Some(_) => {}
            }
        }
        for id in orphans {
            let reason = "Missed the result of the operation that this request was merged into";
            let result = ActionResult::not_done(ExecStatus::Error, reason);
            self.end_if(&id, |merged, around| {
                around.nodes.is_local(&merged.order().origin) && merged.decide(result, None, around.io.now)
            });
        }
        for (id, entry) in theirs {
            is_changed = true;
            self.adopt(id, entry);
        }
        if is_changed {
            self.trim_history();
            self.io.notify_history_changed();
        }
        lacking
    }

    /// Adds an operation that only a peer knows.
    fn adopt(&mut self, id: String, mut entry: HistoryEntry) {
        // An earlier fencer process on this node began the operation.
        let is_stale = entry.state.is_pending() && self.nodes.is_local(&entry.origin);
        if is_stale {
            let reason = "Initiated by earlier fencer process and presumed failed";
            entry.result = ActionResult {
                exit: ExitCode::EXPIRED,
                ..ActionResult::not_done(ExecStatus::Invalid, reason)
            };
            (entry.state, entry.completed) = (OpState::Failed, self.io.now.wall);
        }
        let operation = Operation::from_history(id.clone(), entry, self.io.now);
        if is_stale {
            let id = operation.order().short_id();
            self.io.log(
                Level::Warning,
                format!("Failing pending operation {id} originated by us but known only from peer history"),
            );
            self.io.broadcast_result(&operation.notice(self.io.now), false);
        }
        self.operations.by_id.insert(id, operation);
    }

    /// Forgets the oldest operations that have ended, if there are too many.
    pub(super) fn trim_history(&mut self) {
        self.forget_repeated_failures();
        if self.operations.by_id.len() <= LIMIT {
            return;
        }
        let keep: BTreeSet<String> =
            self.history(None).into_iter().take(LIMIT / 2).filter_map(|entry| entry.remote_op).collect();
        self.operations
            .by_id
            .retain(|id, operation| operation.is_pending() || operation.is_driven() || keep.contains(id));
    }

    /// Keeps a DC's retries from displacing the rest of the history.
    fn forget_repeated_failures(&mut self) {
        let mut ended: Vec<&Operation> =
            self.operations.by_id.values().filter(|op| !op.is_pending()).collect();
        ended.retain(|op| {
            op.state() == OpState::Done || op.order().client_name().starts_with("pacemaker-controld")
        });
        ended.sort_by_key(|op| (&op.order().target, &op.order().action, op.completed(self.io.now)));
        let series = ended.chunk_by(|a, b| {
            (&a.order().target, &a.order().action, a.state())
                == (&b.order().target, &b.order().action, b.state())
        });
        let failures = series.filter(|series| series.iter().all(|op| op.state() == OpState::Failed));
        let between = failures.flat_map(|series| series.iter().skip(1).rev().skip(REPEATED_FAILURES_MAX));
        for id in between.map(|op| op.order().id.clone()).collect::<Vec<_>>() {
            self.operations.by_id.remove(&id);
        }
    }
}
