// SPDX-License-Identifier: GPL-2.0-or-later
//! Creates operations for the requests of clients and the queries of peers, and merges identical ones.

use super::Coordinator;
use crate::core::io::ReplyTo;
use crate::core::operation::{FenceAction, Operation, Order};
use messages::core::{ClientId, Level};
use messages::fencer::{ActionResult, Command, Fence, Request, is_fencing_action, options};
use model::{ExecStatus, OffEvidence};

/// The timeout for requests that specify none.
const DEFAULT_TIMEOUT_S: u32 = 60;

impl Coordinator<'_> {
    /// Handles a client's fencing request.
    pub fn fence_for_client(&mut self, client: ClientId, mut command: Command, mut fence: Fence) {
        let reply_to = ReplyTo::Client(client);
        if !self.nodes.has_joined() {
            self.io.reply(&reply_to, &command, crate::core::not_joined());
            return;
        }
        if let FenceAction::Other(action) = FenceAction::parse(&fence.action) {
            let reason = format!("Invalid fencing action '{action}' (expected off, reboot or on)");
            self.io.reply(&reply_to, &command, ActionResult::bad_request(reason));
            return;
        }
        if command.options & options::TARGET_IS_NODE_ID != 0 {
            fence.target = self.nodes.name_of(&fence.target);
        }
        if command.timeout_s == 0 {
            command.timeout_s = DEFAULT_TIMEOUT_S;
        }
        if command.options & options::MANUAL_ACK != 0 {
            self.confirm(&command, &fence);
            return;
        }
        self.io.log(
            Level::Notice,
            format!(
                "Client {} wants to fence ({}) {} using {}",
                command.client.name.as_deref().unwrap_or("unknown"),
                fence.action,
                fence.target,
                fence.device.as_deref().unwrap_or("any device")
            ),
        );
        if self.watchdog.is_suspended() && is_fencing_action(&fence.action) {
            let reason = "Fencing is suspended: run 'systole disarm --end' first";
            self.io.log(Level::Warning, format!("Not fencing {}: {reason}", fence.target));
            self.io.reply(&reply_to, &command, ActionResult::not_done(ExecStatus::Error, reason));
            return;
        }
        if self.was_just_fenced(&fence) {
            self.io.reply(&reply_to, &command, ActionResult::ok());
            return;
        }
        if self.nodes.is_local(&fence.target) {
            self.fence_self(command, fence);
        } else {
            self.initiate(&command, &fence, None);
        }
    }

    /// Handles an administrator's confirmation that the node is off.
    fn confirm(&mut self, command: &Command, fence: &Fence) {
        let text = format!("Received manual confirmation that {} has been fenced", fence.target);
        self.io.log(Level::Notice, text);
        let (id, delegate) = (self.create(command, fence, None), Some("a human".to_owned()));
        self.end_if(&id, |operation, around| {
            operation.decide(ActionResult::fenced(OffEvidence::Confirmed), delegate, around.io.now)
        });
    }

    fn was_just_fenced(&mut self, fence: &Fence) -> bool {
        let Fence { target, action, tolerance_s, .. } = fence;
        let is_recent = |operation: &&Operation| {
            operation
                .succeeded_at()
                .is_some_and(|at| self.io.now.instant.since(at).as_secs() <= (*tolerance_s).into())
                && operation.order().targets(target)
                && operation.order().action.as_str() == action
        };
        let Some(last) = self.operations.by_id.values().find(is_recent).filter(|_| *tolerance_s > 0) else {
            return false;
        };
        let text = format!(
            "Target {target} was fenced ({action}) less than {tolerance_s}s ago by {} on behalf of {}",
            last.delegate().unwrap_or("unknown node"),
            last.order().origin
        );
        self.io.log(Level::Notice, text);
        true
    }

    /// Creates an operation that originates here, and returns its ID.
    pub(super) fn create(&mut self, command: &Command, fence: &Fence, relay_of: Option<String>) -> String {
        let id = self.io.next_id();
        let order =
            Order::new(id.clone(), &fence.target, &fence.action, self.nodes.local_name(), self.io.now);
        self.insert(Order { delay_s: fence.delay_s, relay_of, ..order.requested_by(command) });
        id
    }

    pub(super) fn initiate(&mut self, command: &Command, fence: &Fence, relay_of: Option<String>) {
        let id = self.create(command, fence, relay_of);
        self.with(&id, Operation::own);
    }

    /// Records a queried operation. Every fencer does this.
    pub fn record_query(&mut self, command: &Command, from: &str) {
        let Request::Query { target: Some(target), action: Some(action) } = &command.request else { return };
        let Some(id) = &command.remote_op else { return };
        if !self.operations.by_id.contains_key(id) {
            let origin = command.origin.as_deref().unwrap_or(from);
            self.insert(Order::new(id.clone(), target, action, origin, self.io.now).requested_by(command));
        }
        // This operation replaces the self-fencing request that this node has relayed.
        if let Some(relayed) = command.relay_of.as_ref().filter(|_| self.nodes.is_local(target)) {
            self.forget_relayed(relayed);
        }
    }

    fn insert(&mut self, mut order: Order) {
        order.follows_open_on =
            self.operations.by_id.values().any(|other| other.may_turn_on(&order.target, self.io.now));
        let (id, mut operation) = (order.id.clone(), Operation::new(order));
        let mut others = self.operations.by_id.values_mut();
        if let Some(other) = others.find(|other| other.covers(operation.order(), self.nodes, self.io.now)) {
            let total_s = other.absorb(&mut operation);
            let (new, other) = (operation.order(), other.order());
            let text = format!(
                "Merging fencing action '{}' targeting {} originating from client {} with identical request from {}@{} \
                 | original={} duplicate={} total_timeout={total_s}s",
                new.action,
                new.target,
                new.client_name(),
                other.client_name(),
                other.origin,
                new.short_id(),
                other.short_id()
            );
            self.io.log(Level::Notice, text);
        } else {
            self.cib.report_to_history(self.io, &id, &operation.to_event());
            self.io.notify_history_changed();
        }
        self.operations.by_id.insert(id, operation);
        self.trim_history();
    }
}
