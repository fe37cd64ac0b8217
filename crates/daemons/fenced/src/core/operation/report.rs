// SPDX-License-Identifier: GPL-2.0-or-later
//! Describes an operation to clients, peers and the history.

use super::attempt::Attempt;
use super::{Operation, Progress, Record};
use crate::core::io::{Io, ReplyTo};
use history::{Fact, Fencing, FencingStage};
use messages::fencer::{ActionResult, Fence, FenceNotice, HistoryEntry, OpState, Reply, Request};
use model::{Instant, MachineState, Now, WallTime};
use std::time::Duration;
use xml::Element;

impl Operation {
    pub(super) fn record(&self) -> Option<&Record> {
        match &self.progress {
            Progress::Announced(record)
            | Progress::Abandoned(record)
            | Progress::Concluded(record)
            | Progress::Copied(record) => Some(record),
            Progress::Observed | Progress::Merged { .. } | Progress::Driven(_) => None,
        }
    }

    fn attempt(&self) -> Option<&Attempt> {
        if let Progress::Driven(attempt) = &self.progress { Some(attempt) } else { None }
    }

    pub fn state(&self) -> OpState {
        match &self.progress {
            Progress::Merged { .. } => OpState::Duplicate,
            Progress::Driven(attempt) => attempt.state(),
            _ => self.record().map_or(OpState::Query, |record| record.state),
        }
    }

    pub fn is_pending(&self) -> bool {
        self.state().is_pending()
    }

    pub fn delegate(&self) -> Option<&str> {
        match self.record() {
            Some(record) => record.delegate.as_deref(),
            None => self.attempt()?.delegate(),
        }
    }

    fn result(&self) -> ActionResult {
        let last = self.record().map(|record| &record.result).or(self.attempt().map(Attempt::result));
        last.cloned().unwrap_or(ActionResult::ok())
    }

    /// Returns the date of the end; the Unix epoch while the operation is pending. It moves back with the clock (rule F8), but never
    /// forward: the monotonic clock may have stood still (rule Q1).
    pub fn completed(&self, now: Now) -> WallTime {
        let Some(&Record { completed, noted, .. }) = self.record().filter(|_| !self.is_pending()) else {
            return WallTime::default();
        };
        // Rounds to whole seconds, so that the date does not vary between queries.
        let expected = noted.wall + (now.instant.since(noted.instant) + Duration::from_millis(500));
        let step_s = expected.secs.saturating_sub(now.wall.secs) - i64::from(expected.nanos < now.wall.nanos);
        WallTime { secs: completed.secs.saturating_sub(step_s.max(0)), ..completed }
    }

    /// Returns the time of a success that this fencer has seen itself.
    pub fn succeeded_at(&self) -> Option<Instant> {
        match &self.progress {
            Progress::Announced(record) | Progress::Concluded(record) if record.result.is_ok() => {
                Some(record.noted.instant)
            }
            _ => None,
        }
    }

    pub fn to_history(&self, now: Now) -> HistoryEntry {
        let order = &self.order;
        HistoryEntry {
            remote_op: Some(order.id.clone()),
            target: order.target.clone(),
            action: self.attempt().map_or(&order.action, Attempt::action).to_string(),
            origin: order.origin.clone(),
            delegate: self.delegate().map(str::to_owned),
            client_name: order.client.name.clone(),
            reason: order.reason.clone(),
            completed: self.completed(now),
            state: self.state(),
            result: self.result(),
        }
    }

    pub fn notice(&self, now: Now) -> FenceNotice {
        let order = &self.order;
        FenceNotice {
            remote_op: order.id.clone(),
            state: self.state(),
            target: order.target.clone(),
            action: order.action.to_string(),
            delegate: self.delegate().map(str::to_owned),
            origin: order.origin.clone(),
            client_id: order.client.id.clone(),
            client_name: order.client.name.clone(),
            result: self.result(),
            lasted_ms: u64::try_from(order.age(now).as_millis()).ok(),
        }
    }

    /// Returns the event for the cluster's history.
    pub fn to_event(&self) -> Fact<'_> {
        let (stage, error) = match self.record() {
            Some(Record { state: OpState::Done, .. }) => (FencingStage::Succeeded, ""),
            Some(Record { state: OpState::Failed, result, .. }) => {
                (FencingStage::Failed, result.reason.as_deref().unwrap_or(result.status.as_str()))
            }
            _ => (FencingStage::Requested, ""),
        };
        let (order, client) = (&self.order, self.order.client_name());
        Fact::Fencing(Fencing {
            target: &order.target,
            action: order.action.as_str(),
            stage,
            client: client.rsplit_once('.').map_or(client, |(name, _pid)| name),
            origin: &order.origin,
            delegate: self.delegate().unwrap_or_default(),
            reason: order.reason.as_deref().unwrap_or_default(),
            error,
            evidence: self.record().and_then(|record| record.result.evidence),
        })
    }

    /// Replies to the requesting client, if that is connected to this node.
    pub fn answer_client(&self, io: &mut Io) {
        let order = &self.order;
        let Some(client) = io.client_of(order.client.id.as_deref()) else { return };
        let fence =
            Fence { target: order.target.to_string(), action: order.action.to_string(), ..Fence::default() };
        let command = order.command(Request::Fence(fence), order.options, order.timeout_s);
        let data = Element::new("remote-op")
            .with_attr("state", self.state().value())
            .with_attr("st_target", &order.target)
            .with_attr("st_op", order.action.as_str());
        let mut reply = Reply::to(&command, self.result()).with_data(data);
        reply.delegate = self.delegate().map(str::to_owned);
        io.answer(&ReplyTo::Client(client), &command, reply.to_xml(&command));
    }

    /// Returns the states for the simulator's coverage.
    pub fn states(&self) -> Vec<MachineState> {
        let state = match self.state() {
            OpState::Done => return vec![MachineState::Fenced],
            OpState::Failed => return vec![MachineState::FencingFailed],
            OpState::Duplicate => MachineState::Duplicate,
            OpState::Query => MachineState::Query,
            OpState::Exec => MachineState::Exec,
        };
        let returned = self.has_target_returned.then_some(MachineState::TargetBack);
        self.attempt().into_iter().flat_map(Attempt::states).chain(returned).chain([state]).collect()
    }
}
