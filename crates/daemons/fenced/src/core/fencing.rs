// SPDX-License-Identifier: GPL-2.0-or-later
//! The start of a fencing operation.
//!
//! Its owner queries all fencers (`delegation`), tries capable peers in turn (`progress`), and broadcasts the result
//! (`outcome`). Every fencer, including the owner, acts on the result only when the broadcast arrives.

use super::Fencer;
use super::job::ReplyTo;
use super::operation::Operation;
use super::timeouts::with_margin;
use messages::core::{ClientId, Level};
use messages::fencer::{ActionResult, Command, Fence, OpState, Request, is_fencing_action, options};
use model::{Flaw, Now, flaw};

/// The timeout for requests that specify none.
const DEFAULT_TIMEOUT_S: u32 = 60;

impl Fencer {
    /// Handles a client's fencing request.
    pub(super) fn fence_for_client(
        &mut self,
        client: ClientId,
        mut command: Command,
        mut fence: Fence,
        now: Now,
    ) {
        let reply_to = ReplyTo::Client(client);
        if self.local.is_none() {
            self.reply(&reply_to, &command, super::not_joined());
            return;
        }
        if !is_fencing_action(&fence.action) && fence.action != "on" {
            let reason = format!("Invalid fencing action '{}' (expected off, reboot or on)", fence.action);
            self.reply(&reply_to, &command, ActionResult::bad_request(reason));
            return;
        }
        if command.options & options::TARGET_IS_NODE_ID != 0 {
            fence.target = self.name_of(&fence.target);
        }
        if command.timeout_s == 0 {
            command.timeout_s = DEFAULT_TIMEOUT_S;
        }
        if command.options & options::MANUAL_ACK != 0 {
            self.confirm(&command, &fence, now);
            return;
        }
        self.log(
            Level::Notice,
            format!(
                "Client {} wants to fence ({}) {} using {}",
                command.client.name.as_deref().unwrap_or("unknown"),
                fence.action,
                fence.target,
                fence.device.as_deref().unwrap_or("any device")
            ),
        );
        if self.was_just_fenced(&fence, now) {
            self.reply(&reply_to, &command, ActionResult::ok());
            return;
        }
        if self.is_local(&fence.target) {
            self.fence_self(command, fence, now);
        } else {
            self.initiate(&command, &fence, None, now);
        }
    }

    /// Handles an administrator's confirmation that the node is off.
    fn confirm(&mut self, command: &Command, fence: &Fence, now: Now) {
        let text = format!("Received manual confirmation that {} has been fenced", fence.target);
        self.log(Level::Notice, text);
        let id = self.create(command, fence, now);
        if let Some(operation) = self.operations.get_mut(&id) {
            operation.is_owner = true;
            operation.state = OpState::Done;
            operation.delegate = Some("a human".to_owned());
        }
        self.end(&id, ActionResult::ok(), now);
    }

    fn was_just_fenced(&mut self, fence: &Fence, now: Now) -> bool {
        let tolerance_s = i64::from(fence.tolerance_s);
        let is_it = |operation: &&Operation| {
            operation.state == OpState::Done
                && operation.target.eq_ignore_ascii_case(&fence.target)
                && operation.requested == fence.action
                && now.wall.secs - operation.completed.secs <= tolerance_s
        };
        let Some(last) = self.operations.values().find(is_it).filter(|_| tolerance_s > 0) else {
            return false;
        };
        let text = format!(
            "Target {} was fenced ({}) less than {tolerance_s}s ago by {} on behalf of {}",
            fence.target,
            fence.action,
            last.delegate.as_deref().unwrap_or("unknown node"),
            last.origin
        );
        self.log(Level::Notice, text);
        true
    }

    /// Creates an operation for a client's request, and returns its ID.
    pub(super) fn create(&mut self, command: &Command, fence: &Fence, now: Now) -> String {
        let id = self.ids.next(now.wall);
        let origin = self.local_name().to_owned();
        let mut operation = Operation::new(id.clone(), command, &fence.target, &fence.action, &origin, now);
        operation.delay_s = fence.delay_s;
        operation.expected.clone_from(&self.peers);
        self.insert(operation, now);
        id
    }

    pub(super) fn insert(&mut self, mut operation: Operation, now: Now) {
        self.merge_into_equal(&mut operation, now);
        let is_news = operation.state != OpState::Duplicate;
        let id = operation.id.clone();
        self.operations.insert(id.clone(), operation);
        if is_news {
            self.report_to_history(&id);
            self.notify_history_changed();
        }
        self.trim_history();
    }

    /// Marks the operation as a duplicate if an identical one is pending for another client.
    fn merge_into_equal(&mut self, operation: &mut Operation, now: Now) {
        let is_equal = |(_, other): &(&String, &mut Operation)| {
            matches!(other.state, OpState::Query | OpState::Exec)
                && other.id != operation.id
                && (other.target.eq_ignore_ascii_case(&operation.target) || flaw::has(Flaw::MergesOtherTargets))
                && other.requested == operation.requested
                && other.client_name() != operation.client_name()
                && !other.has_returned
                // An operation known only from a peer's history is never concluded here (rule F2).
                && !other.is_notified
                // Self-fencing is relayed, and an operation whose owner is lost never completes.
                && !other.target.eq_ignore_ascii_case(&other.origin)
                && self.peers.iter().any(|peer| peer.eq_ignore_ascii_case(&other.origin))
                && (other.total_timeout_s == 0 || other.age_s(now) <= other.total_timeout_s.into())
        };
        let Some((_, other)) = self.operations.iter_mut().find(is_equal) else { return };
        other.duplicates.push(operation.id.clone());
        if other.total_timeout_s == 0 {
            other.total_timeout_s = with_margin(operation.whole_timeout_s(None, &self.topology));
        }
        operation.total_timeout_s = other.total_timeout_s;
        operation.state = OpState::Duplicate;
        let text = format!(
            "Merging fencing action '{}' targeting {} originating from client {} with identical request from {}@{} \
             | original={} duplicate={} total_timeout={}s",
            operation.requested,
            operation.target,
            operation.client_name(),
            other.client_name(),
            other.origin,
            operation.short_id(),
            other.short_id(),
            other.total_timeout_s
        );
        self.log(Level::Notice, text);
    }

    pub(super) fn initiate(&mut self, command: &Command, fence: &Fence, relay_of: Option<String>, now: Now) {
        let id = self.create(command, fence, now);
        let Some(operation) = self.operations.get_mut(&id) else { return };
        operation.is_owner = true;
        operation.relay_of = relay_of;
        if operation.state == OpState::Duplicate {
            let timeout_s = operation.total_timeout_s;
            self.notify_timeout(&id, timeout_s);
            return;
        }
        self.broadcast_query(&id, now);
    }

    /// Sends the total timeout to an asynchronous client.
    pub(super) fn notify_timeout(&mut self, id: &str, timeout_s: u32) {
        let Some(operation) = self.operations.get(id) else { return };
        if operation.options & options::SYNC != 0 {
            return;
        }
        let mut command = Command::new(Request::TimeoutUpdate, operation.call_id, 0, timeout_s);
        command.client = operation.client.clone();
        command.remote_op = Some(operation.id.clone());
        match operation.client.node.clone() {
            Some(node) if !self.is_local(&node) => self.send(Some(&node), command.to_xml()),
            _ => self.pass_on_timeout(&command),
        }
    }

    /// Resolves a node ID to its name. An unknown ID is returned unchanged.
    pub(super) fn name_of(&self, number: &str) -> String {
        let id = number.parse::<u32>().ok();
        let named = id.and_then(|id| self.names.get(&id).or_else(|| self.configured_names.get(&id)));
        named.cloned().unwrap_or_else(|| number.to_owned())
    }
}
