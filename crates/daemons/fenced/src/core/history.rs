// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing history: queries, clean-up, the size limit, and synchronization between nodes.

use super::Fencer;
use super::job::ReplyTo;
use super::operation::Operation;
use messages::core::{ClientId, Level};
use messages::fencer::{
    ActionResult, Command, Event as News, HistoryEntry, OpState, Reply, Request, Topic, history_from_xml,
    history_to_xml, options,
};
use model::{ExecStatus, ExitCode, Now};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Above this number of operations, the history is trimmed to half of it.
const LIMIT: usize = 500;

/// The number of latest failures that are kept, besides the first, of a DC's attempts in a row to fence one node (rule F6).
const REPEATED_FAILURES_MAX: usize = 9;

impl Fencer {
    pub(super) fn history_for_client(&mut self, client: ClientId, command: &Command, target: Option<&str>) {
        let reply_to = ReplyTo::Client(client);
        if command.options & options::CLEANUP != 0 {
            // The local history is cleaned up when the broadcast arrives.
            self.broadcast_history(None, options::CLEANUP, target);
            self.reply(&reply_to, command, ActionResult::ok());
        } else if command.options & options::BROADCAST != 0 {
            self.notify_clients(Topic::HistorySynced, &News::HistorySynced);
            let known = history_to_xml(&self.history(None), false);
            self.broadcast_history(Some(known), options::BROADCAST, None);
            self.reply(&reply_to, command, ActionResult::ok());
        } else {
            let mut entries = self.history(target);
            for entry in &mut entries {
                entry.remote_op = None;
            }
            let reply = Reply::to(command, ActionResult::ok()).with_data(history_to_xml(&entries, false));
            self.answer(&reply_to, command, reply.to_xml(command));
        }
    }

    /// Handles a history broadcast or clean-up from a fencer, including this one.
    pub(super) fn history_from_peer(
        &mut self,
        is_self: bool,
        command: &Command,
        target: Option<&str>,
        known: Option<&Element>,
        now: Now,
    ) {
        if command.options & options::CLEANUP != 0 {
            self.operations.retain(|_, operation| {
                let is_wanted = target.is_none_or(|target| operation.target.eq_ignore_ascii_case(target));
                operation.state.is_pending() || !is_wanted
            });
            self.notify_history_changed();
            return;
        }
        if command.options & options::BROADCAST == 0 {
            return;
        }
        self.notify_clients(Topic::HistorySynced, &News::HistorySynced);
        if is_self {
            return;
        }
        let (theirs, is_difference) = known.map(history_from_xml).unwrap_or_default();
        let lacking = self.merge(theirs, now);
        if !is_difference && !lacking.is_empty() {
            let difference = history_to_xml(&lacking, true);
            self.broadcast_history(Some(difference), options::BROADCAST, None);
        }
    }

    /// Broadcasts the history when peers join, if this node is the first of the existing peers by name.
    pub(super) fn share_history_with_new_peers(&mut self, before: &BTreeSet<String>) {
        let local = self.local_name().to_owned();
        let has_new = self.peers.iter().any(|peer| !before.contains(peer) && *peer != local);
        let first_old = self.peers.intersection(before).next();
        if has_new && first_old == Some(&local) && !self.operations.is_empty() {
            let known = history_to_xml(&self.history(None), false);
            self.broadcast_history(Some(known), options::BROADCAST, None);
        }
    }

    fn broadcast_history(&mut self, known: Option<Element>, option: u32, target: Option<&str>) {
        let request = Request::History { target: target.map(str::to_owned), known };
        let message = Command::new(request, 0, option | options::DISCARD_REPLY, 0).to_xml();
        self.send(None, message);
    }

    /// Returns the history: pending operations first, then the newest.
    fn history(&self, target: Option<&str>) -> Vec<HistoryEntry> {
        let wanted = self
            .operations
            .values()
            .filter(|operation| target.is_none_or(|target| operation.target.eq_ignore_ascii_case(target)));
        let mut entries: Vec<HistoryEntry> = wanted.map(Operation::to_history).collect();
        entries.sort_by(|a, b| {
            let key = |entry: &HistoryEntry| (!entry.state.is_pending(), std::cmp::Reverse(entry.completed));
            key(a).cmp(&key(b)).then_with(|| a.remote_op.cmp(&b.remote_op))
        });
        entries
    }

    /// Merges a peer's history. Returns the entries that the peer lacks or still has as pending.
    fn merge(&mut self, theirs: Vec<HistoryEntry>, now: Now) -> Vec<HistoryEntry> {
        let mut theirs: BTreeMap<String, HistoryEntry> =
            theirs.into_iter().filter_map(|entry| Some((entry.remote_op.clone()?, entry))).collect();
        let mut lacking = Vec::new();
        let mut orphans = Vec::new();
        let mut is_changed = false;
        let local = self.local_name().to_owned();
        for operation in self.operations.values_mut() {
            match theirs.remove(&operation.id) {
                None => lacking.push(operation.to_history()),
                // The owner's state wins. A peer that briefly lost this node has marked the operation as failed.
                Some(_) if operation.state.is_pending() && operation.origin.eq_ignore_ascii_case(&local) => {}
                Some(entry) if operation.state.is_pending() && !entry.state.is_pending() => {
                    let id = operation.id.clone();
                    orphans.append(&mut operation.duplicates);
                    *operation = Operation::from_history(id, entry, now);
                    is_changed = true;
                }
                Some(entry) if !operation.state.is_pending() && entry.state.is_pending() => {
                    lacking.push(operation.to_history());
                }
                Some(_) => {}
            }
        }
        for id in orphans {
            if self.operations.get(&id).is_some_and(|merged| self.is_local(&merged.origin)) {
                let reason = "Missed the result of the operation that this request was merged into";
                self.end(&id, ActionResult::not_done(ExecStatus::Error, reason), now);
            }
        }
        for (id, entry) in theirs {
            is_changed = true;
            let mut operation = Operation::from_history(id.clone(), entry, now);
            if operation.state.is_pending() && self.is_local(&operation.origin) {
                // An earlier fencer process on this node began the operation.
                let text = format!(
                    "Failing pending operation {} originated by us but known only from peer history",
                    operation.short_id()
                );
                self.log(Level::Warning, text);
                operation.state = OpState::Failed;
                operation.completed = now.wall;
                operation.result = ActionResult {
                    exit: ExitCode::EXPIRED,
                    status: ExecStatus::Invalid,
                    reason: Some("Initiated by earlier fencer process and presumed failed".to_owned()),
                    output: None,
                };
                self.broadcasts += 1;
                let message = operation.notice(now).to_broadcast(self.broadcasts, false);
                self.send(None, message);
            }
            self.operations.insert(id, operation);
        }
        if is_changed {
            self.trim_history();
            self.notify_history_changed();
        }
        lacking
    }

    /// Forgets the oldest operations that have ended, if there are too many.
    pub(super) fn trim_history(&mut self) {
        self.forget_repeated_failures();
        if self.operations.len() <= LIMIT {
            return;
        }
        let keep: BTreeSet<String> =
            self.history(None).into_iter().take(LIMIT / 2).filter_map(|entry| entry.remote_op).collect();
        self.operations.retain(|id, operation| operation.state.is_pending() || keep.contains(id));
    }

    /// Keeps a DC's retries from displacing the rest of the history.
    fn forget_repeated_failures(&mut self) {
        let mut ended: Vec<&Operation> =
            self.operations.values().filter(|op| !op.state.is_pending()).collect();
        ended.retain(|op| op.state == OpState::Done || op.client_name().starts_with("pacemaker-controld"));
        ended.sort_by_key(|op| (&op.target, &op.requested, op.completed));
        let series =
            ended.chunk_by(|a, b| (&a.target, &a.requested, a.state) == (&b.target, &b.requested, b.state));
        let failures = series.filter(|series| series.iter().all(|op| op.state == OpState::Failed));
        let between = failures.flat_map(|series| series.iter().skip(1).rev().skip(REPEATED_FAILURES_MAX));
        for id in between.map(|op| op.id.clone()).collect::<Vec<_>>() {
            self.operations.remove(&id);
        }
    }
}
