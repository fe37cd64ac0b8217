// SPDX-License-Identifier: GPL-2.0-or-later
//! The end of an operation: the owner broadcasts the result, and every fencer records it.

use super::Coordinator;
use crate::core::nodes::Names;
use crate::core::operation::{Operation, Order, Surroundings};
use crate::core::timers::Timer;
use crate::core::watchdog::Announcer;
use messages::core::Level;
use messages::fencer::{
    ActionResult, ClientStamp, Event as News, FenceNotice, FenceReply, OpState, Topic, is_fencing_action,
};
use model::ExecStatus;
use std::collections::btree_map::Entry;
use xml::Element;

/// A result as it was broadcast.
struct Verdict<'a> {
    result: &'a ActionResult,
    delegate: Option<&'a str>,
    /// The duration that the owner reported. The operation may have begun before this node learned of it.
    lasted_ms: Option<u64>,
    is_merged: bool,
}

impl Coordinator<'_> {
    /// Broadcasts an operation's result if the transition has decided it.
    pub(super) fn end_if(
        &mut self,
        id: &str,
        decides: impl FnOnce(&mut Operation, Surroundings<'_>) -> bool,
    ) {
        let now = self.io.now;
        let outcome = self.with(id, |operation, around| {
            (decides(operation, around).then(|| operation.notice(now)), operation.is_overtaken())
        });
        self.clear_timers(id);
        let Some((Some(notice), is_overtaken)) = outcome else { return };
        let Coordinator { watchdog, cib, io, nodes, .. } = self;
        if notice.result.is_ok() && is_fencing_action(&notice.action) {
            Announcer { watchdog, cib, io, nodes }.record_fenced(&notice.target);
        }
        if is_overtaken { io.broadcast_overtaken(&notice) } else { io.broadcast_result(&notice, false) }
    }

    fn clear_timers(&mut self, id: &str) {
        if !self.operations.is_driven(id) {
            self.io.timers.clear_operation(id);
        }
    }

    /// Handles a broadcast result, from the owner or from the peer that has fenced the owner.
    pub fn result_received(&mut self, from: &str, reply: &FenceReply, message: &Element) {
        let (id, result, notice) = (&reply.remote_op, &reply.result, FenceNotice::from_xml(message));
        let operation = match (self.operations.by_id.entry(id.clone()), &notice) {
            (Entry::Occupied(known), _) => known.into_mut(),
            // The operation began before this fencer started.
            (Entry::Vacant(place), Some(notice)) => {
                let client = ClientStamp {
                    id: notice.client_id.clone(),
                    name: notice.client_name.clone(),
                    node: None,
                };
                let order =
                    Order::new(id.clone(), &notice.target, &notice.action, &notice.origin, self.io.now);
                place.insert(Operation::new(Order { client, ..order }))
            }
            (Entry::Vacant(_), None) => return,
        };
        if message.attr(FenceNotice::OVERTAKEN).is_some() {
            operation.mark_overtaken();
        }
        let named =
            notice.as_ref().and_then(|notice| notice.delegate.as_deref()).or(message.attr("st_delegate"));
        // Pacemaker's fencer omits the delegate if that is its own node.
        let was_asked = !matches!(result.status, ExecStatus::NoFenceDevice | ExecStatus::Invalid);
        let delegate = named.or(operation.delegate()).or(was_asked.then_some(from)).map(str::to_owned);
        let lasted_ms = notice.and_then(|notice| notice.lasted_ms);
        self.conclude(
            id,
            &Verdict { result, delegate: delegate.as_deref(), lasted_ms, is_merged: reply.merged },
        );
    }

    /// Records and logs a result, notifies clients, and completes merged operations.
    fn conclude(&mut self, id: &str, verdict: &Verdict<'_>) {
        let Some(operation) = self.operations.by_id.get_mut(id) else { return };
        if !operation.conclude(verdict.result.clone(), verdict.delegate.map(str::to_owned), self.io.now) {
            let text = format!("Result for operation {} arrived too late", operation.order().short_id());
            return self.io.log(Level::Notice, text);
        }
        if !operation.is_driven() {
            self.io.timers.clear_operation(id);
        }
        self.operations.relays.remove(id);
        self.io.timers.clear(&Timer::Relay(id.to_owned()));
        let is_error =
            !verdict.result.is_ok() && !verdict.is_merged && self.nodes.is_local(&operation.order().origin);
        self.io.log(if is_error { Level::Error } else { Level::Notice }, summary(operation.order(), verdict));
        if !verdict.is_merged {
            self.cib.report_to_history(self.io, id, &operation.to_event());
        }
        operation.answer_client(self.io);
        let mut notice = operation.notice(self.io.now);
        notice.lasted_ms = notice.lasted_ms.max(verdict.lasted_ms);
        self.io.notify_clients(Topic::Fence, &News::Fence(Box::new(notice)));
        self.io.notify_history_changed();
        for merged in operation.take_merged() {
            if self.operations.by_id.get(&merged).is_some_and(|other| other.state() == OpState::Duplicate) {
                self.conclude(&merged, &Verdict { lasted_ms: None, is_merged: true, ..*verdict });
            }
        }
    }

    /// Fails an operation whose owner has left, unless that is its target. Operations merged into it continue on their own.
    pub(super) fn fail_if_orphaned(&mut self, id: &str, left: &Names) {
        let is_orphaned = |order: &Order| {
            left.contains(&order.origin)
                && !order.targets(&order.origin)
                && !self.nodes.is_local(&order.origin)
        };
        let Some(operation) = self.operations.by_id.get_mut(id).filter(|found| is_orphaned(found.order()))
        else {
            return;
        };
        operation.owner_left(self.io.now);
        // The client of a relayed request is on this node.
        operation.answer_client(self.io);
        let order = operation.order();
        let text = format!(
            "Failing action '{}' targeting {} originating from client {}@{}: Originator is dead | id={}",
            order.action,
            order.target,
            order.client_name(),
            order.origin,
            order.short_id()
        );
        self.io.log(Level::Notice, text);
        self.cib.report_to_history(self.io, id, &operation.to_event());
        self.io.notify_history_changed();
        for merged in operation.take_merged() {
            self.with(&merged, Operation::released);
        }
    }
}

fn summary(order: &Order, Verdict { result, delegate, is_merged, .. }: &Verdict<'_>) -> String {
    let reason = result.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
    format!(
        "Operation '{}' targeting {} by {} for {}@{}{}: {} ({}{reason}) | id={}",
        order.action,
        order.target,
        delegate.unwrap_or("unknown node"),
        order.client_name(),
        order.origin,
        if *is_merged { " (merged)" } else { "" },
        result.exit.as_str(),
        result.status.as_str(),
        order.short_id()
    )
}
