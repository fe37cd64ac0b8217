// SPDX-License-Identifier: GPL-2.0-or-later
//! The end of a fencing operation: the owner broadcasts the result, and every fencer records it. Also handles fencers
//! that leave during an operation.

use super::Fencer;
use super::job::ReplyTo;
use super::operation::{Operation, Phase};
use super::timers::Timer;
use messages::core::{ClientId, Level};
use messages::fencer::{
    ActionResult, Command, Event as News, Fence, FenceNotice, FenceReply, OpState, Reply, Request, Topic,
    is_fencing_action,
};
use model::{ExecStatus, Flaw, Now, flaw};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

impl Fencer {
    /// Ends an operation that this node owns, by broadcasting its result.
    pub(super) fn end(&mut self, id: &str, result: ActionResult, now: Now) {
        let result = if flaw::has(Flaw::FailedFencingIsSuccess) { ActionResult::ok() } else { result };
        self.clear_timers(id);
        if self.operations.get(id).is_none_or(|operation| operation.is_ending || operation.is_notified) {
            return;
        }
        self.undo_remapping(id);
        let Some(operation) = self.operations.get_mut(id) else { return };
        operation.is_ending = true;
        operation.completed = now.wall;
        operation.state = if result.is_ok() { OpState::Done } else { OpState::Failed };
        operation.result = result;
        let notice = operation.notice(now);
        if notice.result.is_ok() && is_fencing_action(&notice.action) {
            self.record_fenced(&notice.target, now);
        }
        self.broadcasts += 1;
        let message = notice.to_broadcast(self.broadcasts, false);
        self.send(None, message);
    }

    pub(super) fn clear_timers(&mut self, id: &str) {
        for timer in
            [Timer::Query, Timer::OnePeer, Timer::SelfFencing, Timer::Total].map(|timer| timer(id.into()))
        {
            self.timers.clear(&timer);
        }
    }

    /// Handles a broadcast result, from the owner or from the peer that has fenced the owner.
    pub(super) fn result_received(&mut self, from: &str, reply: &FenceReply, message: &Element, now: Now) {
        let id = reply.remote_op.clone();
        let notice = FenceNotice::from_xml(message);
        if !self.operations.contains_key(&id) {
            // The operation began before this fencer started.
            let Some(notice) = &notice else { return };
            let mut command = Command::new(Request::TimeoutUpdate, 0, 0, 0);
            command.client.id.clone_from(&notice.client_id);
            command.client.name.clone_from(&notice.client_name);
            let operation =
                Operation::new(id.clone(), &command, &notice.target, &notice.action, &notice.origin, now);
            self.operations.insert(id.clone(), operation);
        }
        let Some(operation) = self.operations.get_mut(&id) else { return };
        if operation.is_notified {
            let text = format!("Result for operation {} arrived too late", operation.short_id());
            self.log(Level::Notice, text);
            return;
        }
        let lasted_ms = notice.as_ref().and_then(|notice| notice.lasted_ms);
        operation.lasted = Duration::from_millis(lasted_ms.unwrap_or(0));
        operation.result = reply.result.clone();
        operation.state = if reply.result.is_ok() { OpState::Done } else { OpState::Failed };
        let told_delegate = notice.as_ref().and_then(|notice| notice.delegate.clone());
        let own = message.attr("st_delegate").map(str::to_owned);
        // Pacemaker's fencer omits the delegate if that is its own node.
        let fallback = || {
            let was_asked = !matches!(reply.result.status, ExecStatus::NoFenceDevice | ExecStatus::Invalid);
            was_asked.then(|| from.to_owned())
        };
        operation.delegate = told_delegate.or(own).or_else(|| operation.delegate.clone()).or_else(fallback);
        self.conclude(&id, reply.merged, now);
    }

    /// Records and logs a result, notifies clients, and completes merged operations.
    fn conclude(&mut self, id: &str, merged: bool, now: Now) {
        self.clear_timers(id);
        let Some(operation) = self.operations.get_mut(id) else { return };
        operation.phase = Phase::Requested;
        operation.completed = now.wall;
        operation.is_notified = true;
        operation.is_ending = true;
        operation.peers.clear();
        let notice = operation.notice(now);
        let duplicates = std::mem::take(&mut operation.duplicates);
        let by_us =
            self.local.as_ref().is_some_and(|local| local.name.eq_ignore_ascii_case(&operation.origin));
        let level = if notice.result.is_ok() || merged || !by_us { Level::Notice } else { Level::Error };
        let reason = notice.result.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
        let text = format!(
            "Operation '{}' targeting {} by {} for {}@{}{}: {} ({}{reason}) | id={}",
            notice.action,
            notice.target,
            notice.delegate.as_deref().unwrap_or("unknown node"),
            operation.client_name(),
            notice.origin,
            if merged { " (merged)" } else { "" },
            notice.result.exit.as_str(),
            notice.result.status.as_str(),
            operation.short_id()
        );
        let reply = self.reply_of(id);
        self.log(level, text);
        if !merged {
            self.report_to_history(id);
        }
        if let Some((client, command, message)) = reply {
            self.answer(&ReplyTo::Client(client), &command, message);
        }
        self.notify_clients(Topic::Fence, &News::Fence(Box::new(notice.clone())));
        self.notify_history_changed();
        for duplicate in duplicates {
            if let Some(other) =
                self.operations.get_mut(&duplicate).filter(|other| other.state == OpState::Duplicate)
            {
                other.state = notice.state;
                other.result = notice.result.clone();
                other.delegate.clone_from(&notice.delegate);
                self.conclude(&duplicate, true, now);
            }
        }
    }

    /// Builds the reply to the requesting client; `None` if that is not connected to this node.
    fn reply_of(&self, id: &str) -> Option<(ClientId, Command, Element)> {
        let operation = self.operations.get(id)?;
        let client = self.client_of(operation.client.id.as_deref())?;
        let fence = Fence {
            target: operation.target.clone(),
            action: operation.requested.clone(),
            ..Fence::default()
        };
        let mut command = Command::new(
            Request::Fence(fence),
            operation.call_id,
            operation.options,
            operation.base_timeout_s,
        );
        command.client = operation.client.clone();
        command.remote_op = Some(operation.id.clone());
        let data = Element::new("remote-op")
            .with_attr("state", operation.state.value())
            .with_attr("st_target", &operation.target)
            .with_attr("st_op", &operation.requested);
        let mut reply = Reply::to(&command, operation.result.clone()).with_data(data);
        reply.delegate.clone_from(&operation.delegate);
        let message = reply.to_xml(&command);
        Some((client, command, message))
    }

    /// Stops waiting for fencers that have left.
    pub(super) fn peers_left(&mut self, before: &BTreeSet<String>, now: Now) {
        let left: Vec<String> = before.iter().filter(|peer| !self.is_active(peer)).cloned().collect();
        if left.is_empty() {
            return;
        }
        let is_pending = |operation: &&Operation| operation.state.is_pending() && !operation.is_ending;
        let pending: Vec<String> =
            self.operations.values().filter(is_pending).map(|operation| operation.id.clone()).collect();
        for id in pending {
            let Some(operation) = self.operations.get_mut(&id) else { continue };
            let is_gone = |name: &str| left.iter().any(|peer| peer.eq_ignore_ascii_case(name));
            if self.timers.is_set(&Timer::SelfFencing(id.clone())) {
                // A self-fencing target is expected to leave.
                continue;
            }
            if operation.is_owner {
                let asked = operation.asked.clone().filter(|asked| is_gone(asked));
                match (operation.state, asked) {
                    (OpState::Exec, Some(asked)) => {
                        let reason = format!("{asked} left before it returned a fence result");
                        operation.result = ActionResult::not_done(ExecStatus::Error, reason.clone());
                        self.timers.clear(&Timer::OnePeer(id.clone()));
                        self.log(Level::Notice, format!("{reason}, trying another peer"));
                        self.delegate_to_peer(&id, now);
                    }
                    _ => self.act_on_answers(&id, None, now),
                }
            } else if is_gone(&operation.origin) && !operation.target.eq_ignore_ascii_case(&operation.origin)
            {
                self.orphaned(&id, now);
            }
        }
    }

    /// Fails an operation whose owner has left. Operations merged into it continue on their own.
    fn orphaned(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        operation.state = OpState::Failed;
        operation.completed = now.wall;
        operation.result = ActionResult::not_done(ExecStatus::Error, "Originator is dead");
        let duplicates = std::mem::take(&mut operation.duplicates);
        let text = format!(
            "Failing action '{}' targeting {} originating from client {}@{}: Originator is dead | id={}",
            operation.requested,
            operation.target,
            operation.client_name(),
            operation.origin,
            operation.short_id()
        );
        self.log(Level::Notice, text);
        self.report_to_history(id);
        self.notify_history_changed();
        for duplicate in duplicates {
            if self.operations.get(&duplicate).is_some_and(|other| other.is_owner) {
                self.broadcast_query(&duplicate, now);
            }
        }
    }
}
