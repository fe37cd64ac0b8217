// SPDX-License-Identifier: GPL-2.0-or-later
//! The cancellation of recurring and queued operations.

use super::{ActiveOp, Call, Requested, Requester, Site, history, quotable};
use crate::core::context::Operations;
use crate::core::daemons::Purpose;
use messages::core::Level;
use messages::execd::{Agent, Command, OpResult, Request};
use model::status::{CANCELLED, brings_up};
use model::{ExecStatus, Interval, OcfCode, OpKey};
use std::collections::BTreeSet;
use xml::Element;

impl ActiveOp {
    fn cancellation(&self) -> Command {
        let (resource, action) = (self.result.resource.clone(), self.result.action.clone());
        Command::new(Request::Cancel { resource, action, interval: self.result.interval })
    }
}

impl Operations<'_> {
    pub(super) fn cancel_recurring(&mut self, which: impl Fn(&ActiveOp) -> bool) {
        let found: Vec<i32> = self
            .executor
            .ops
            .iter()
            .filter(|op| op.recurs() && !op.cancelled && which(op))
            .map(|op| op.call)
            .collect();
        for call in found {
            self.cancel(call, false, None);
        }
    }

    /// Cancels all recurring operations before the controller exits.
    pub fn cancel_all_recurring(&mut self) {
        self.cancel_recurring(|_| true);
    }

    /// Cancels queued starts and promotions on loss of quorum, since they could begin minutes later. The next transition repeats
    /// those that are still wanted (rule T4).
    pub fn cancel_queued_starts(&mut self) {
        self.cancel_queued_starts_here();
        for name in self.remotes.hosted() {
            self.at_remote(&name, |remote| remote.cancel_queued_starts_here());
        }
    }

    fn cancel_queued_starts_here(&mut self) {
        let mut busy = BTreeSet::new();
        let waiting = self.executor.ops.iter().filter(|op| !op.recurs() && !busy.insert(&op.result.resource));
        let starts = waiting.filter(|op| brings_up(&op.result.action));
        for cancel in starts.map(ActiveOp::cancellation).collect::<Vec<_>>() {
            self.call(cancel, Call::Withdraw);
        }
    }

    fn cancel(&mut self, call: i32, remove: bool, request: Option<Requested>) {
        let Some(op) = self.executor.ops.iter_mut().find(|op| op.call == call) else { return };
        op.remove |= remove;
        op.cancelled = true;
        let cancel = op.cancellation();
        self.call(cancel, Call::Cancel { op: call, request });
    }

    pub(super) fn cancel_request(&mut self, id: &str, requester: Requester, action: &Element) {
        let meta = |name: &str| action.child("attributes")?.attr(name).map(str::to_owned);
        let number = |name: &str| meta(name).and_then(|text| text.parse::<u64>().ok());
        let (Some(task), Some(interval)) = (meta("CRM_meta_operation"), number("CRM_meta_interval")) else {
            self.io.log(Level::Warning, format!("Ignoring request to cancel an unnamed operation of {id}"));
            return;
        };
        let key = OpKey::new(id, &task, Interval::from_ms(interval)).to_string();
        let call_id = number("CRM_meta_call_id").and_then(|id| i32::try_from(id).ok()).filter(|&id| id != 0);
        let found = self.executor.ops.iter_mut().find(|op| match call_id {
            Some(call_id) => op.call_id == Some(call_id) && op.result.resource == id,
            None => op.key() == key,
        });
        match found {
            // The first request has timed out. In maintenance, no monitor would ever notice that a remote executor is gone (rule T8).
            Some(op) if op.cancelled && op.remove => {
                self.nothing_to_cancel(id, &task, &key, call_id, requester, action)
            }
            Some(op) if op.cancelled => op.remove = true,
            Some(op) => {
                let call = op.call;
                self.cancel(call, true, Some((requester, action.clone())));
            }
            None => self.nothing_to_cancel(id, &task, &key, call_id, requester, action),
        }
    }

    /// Records that the entry of a recurring operation's failure no longer shows it as running (rule T8).
    pub(super) fn mark_cancelled(&mut self, agent: &Agent, result: &OpResult) {
        let Site { id, name } = &self.executor.site;
        let entry = history::resource_entry(&result.resource, agent).with_attr(CANCELLED, result.call_id);
        let status =
            Element::new("status").with_child(history::with_entries(&id.to_string(), name, vec![entry]));
        let operation = OpKey::new(&result.resource, &result.action, result.interval).to_string();
        self.cib().modify("status", status, Purpose::History { operation });
    }

    pub(super) fn nothing_to_cancel(
        &mut self,
        id: &str,
        task: &str,
        key: &str,
        call_id: Option<i32>,
        requester: Requester,
        action: &Element,
    ) {
        self.io.log(Level::Info, format!("Nothing known about operation {} for {key}", call_id.unwrap_or(0)));
        let node = self.executor.site.name.clone();
        let entry = match call_id {
            Some(call_id) => format!("@id='{key}' and @call-id='{call_id}'"),
            None => format!("@id='{key}'"),
        };
        if let (Some(node), Some(id), Some(_)) = (quotable(&node), quotable(id), quotable(key)) {
            let xpath = format!(
                "/cib/status/node_state[@uname='{node}']/lrm/lrm_resources/lrm_resource[@id='{id}']/lrm_rsc_op[{entry}]"
            );
            self.cib().delete_first(&xpath, key.to_owned());
        }
        let mut done = self.new_operation(action, id, task);
        (done.status, done.rc) = (ExecStatus::Done, OcfCode::OK);
        self.acknowledge(requester.host.as_deref(), &requester.system, &done);
    }
}
