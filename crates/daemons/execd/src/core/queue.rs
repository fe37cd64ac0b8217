// SPDX-License-Identifier: GPL-2.0-or-later
//! The operation queues. Each resource runs one operation at a time, in order of arrival.

use super::course::{Course, has_lost_parameters};
use super::operation::{Ended, Op, OpNumber, State};
use super::supervisor::{Signal, must_settle, supersedes_start};
use super::{Effect, Executor, Resource};
use messages::core::{ClientId, Level, Output};
use messages::execd::{Exec, Notify, OpResult, WatchPolicy};
use model::status::brings_up;
use model::unit::SETTLE_PARAMETER;
use model::{ExecStatus, Interval, LegacyRc, Now, OcfCode};
use std::time::Duration;

impl Executor {
    pub(super) fn enqueue(&mut self, client: ClientId, options: u32, call_id: i32, exec: Exec, now: Now) {
        if self.merge_into_equal(&exec, call_id, now) {
            return;
        }
        if supersedes_start(&exec) {
            self.supervise(&exec.resource, Signal::TakenOver, now);
        }
        // A monitor would find the resource stopped, and report a failure.
        if exec.action == "stop" {
            self.cancel_recurring(&exec.resource.clone(), None, now);
        }
        self.last_op += 1;
        let number = OpNumber(self.last_op);
        let resource = exec.resource.clone();
        let recurs = !exec.interval.is_zero();
        self.ops.insert(number, Op::new(exec, client, options, call_id, now));
        self.set_timer(number);
        self.queued.insert(resource.clone());
        if let Some(resource) = self.resources.get_mut(&resource) {
            resource.queue.push_back(number);
            if recurs {
                resource.recurring.push(number);
            }
        }
    }

    /// Queues an operation of the executor's own. It goes first, because a monitor with a start delay blocks the queue.
    pub(super) fn enqueue_first(&mut self, number: OpNumber, op: Op) {
        if let Some(resource) = self.resources.get_mut(&op.exec.resource) {
            resource.queue.push_front(number);
            self.queued.insert(op.exec.resource.clone());
            self.ops.insert(number, op);
        }
    }

    /// Merges a duplicate recurring operation into the existing one, which takes the new request and its call ID, and
    /// skips the rest of its interval. Returns whether there was one.
    fn merge_into_equal(&mut self, exec: &Exec, call_id: i32, now: Now) -> bool {
        if exec.interval.is_zero() {
            return false;
        }
        let Some(number) = self.find_recurring(&exec.resource, &exec.action, exec.interval) else {
            return false;
        };
        let Some(op) = self.ops.get_mut(&number).filter(|op| !op.cancelled) else { return false };
        op.take_over(exec.clone(), call_id);
        let waits = matches!(op.state, State::Waiting { .. });
        self.log(
            Level::Warning,
            format!(
                "Duplicate recurring op entry detected ({}_{}_{}), merging with previous op entry",
                exec.resource,
                exec.action,
                exec.interval.as_ms()
            ),
        );
        if waits {
            self.requeue(number, now);
        }
        true
    }

    fn find_recurring(&self, resource: &str, action: &str, interval: Interval) -> Option<OpNumber> {
        let is_it = |number: &&OpNumber| {
            self.ops.get(number).is_some_and(|op| op.exec.action == action && op.exec.interval == interval)
        };
        self.resources.get(resource)?.recurring.iter().find(is_it).copied()
    }

    pub(super) fn set_timer(&mut self, number: OpNumber) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        let timer = op.state.timer();
        if let Some(at) = std::mem::replace(&mut op.timer, timer) {
            self.timers.remove(&(at, number));
        }
        if let Some(at) = timer {
            self.timers.insert((at, number));
        }
    }

    pub(super) fn set_state(&mut self, number: OpNumber, state: State) {
        if let Some(op) = self.ops.get_mut(&number) {
            op.state = state;
        }
        self.set_timer(number);
    }

    fn requeue(&mut self, number: OpNumber, now: Now) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        op.queued(now);
        self.queued.insert(op.exec.resource.clone());
        if let Some(resource) = self.resources.get_mut(&op.exec.resource) {
            resource.queue.push_back(number);
        }
        self.set_timer(number);
    }

    pub(super) fn fire_timers(&mut self, now: Now) {
        while let Some((at, number)) = self.timers.first().copied().filter(|(at, _)| *at <= now.instant) {
            self.timers.remove(&(at, number));
            match self.ops.get(&number).map(|op| op.state) {
                // The operation has been in the queue since its request, and becomes runnable.
                Some(State::Delayed { .. }) => self.set_state(number, State::Queued),
                Some(State::Waiting { .. }) => self.requeue(number, now),
                Some(State::AtFencer { .. }) => self.fencer_timed_out(number, now),
                Some(State::HeldUp { .. }) => self.never_began(number, now),
                Some(State::Queued | State::Running { .. }) | None => {}
            }
        }
    }

    /// Starts all runnable operations.
    pub(super) fn run_queues(&mut self, now: Now) {
        self.hold_up(now);
        loop {
            self.queued
                .retain(|id| self.resources.get(id).is_some_and(|resource| !resource.queue.is_empty()));
            let mut free = self.queued.iter().filter(|id| !self.occupied.contains_key(*id));
            let ready = free.find_map(|id| next_ready(self.resources.get_mut(id)?, &self.ops));
            let Some(number) = ready else { break };
            self.execute(number, now);
        }
    }

    fn execute(&mut self, number: OpNumber, now: Now) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        op.begins(now);
        let mut exec = op.exec.clone();
        let call_id = op.call_id;
        let level = if exec.action == "monitor" { Level::Debug } else { Level::Info };
        self.log(
            level,
            format!("executing - rsc:{} action:{} call_id:{call_id}", exec.resource, exec.action),
        );
        let Some(agent) = self.resources.get(&exec.resource).map(|resource| resource.agent.clone()) else {
            return;
        };
        let resource = exec.resource.clone();
        // The result of a deleted resource's stop may have been lost with the controller (rule L9).
        if self.cede_definitions(&exec, &agent) || has_lost_parameters(&exec) && self.has_ended(&resource) {
            return self.finish(number, Ended::new(OcfCode::OK, ExecStatus::Done, None), now);
        }
        let settings =
            self.policy.as_ref().and_then(|(_, it)| it.supervised.get(WatchPolicy::key(&resource)));
        if must_settle(&exec, &agent, settings) {
            exec.parameters.insert(SETTLE_PARAMETER.to_owned(), "true".to_owned());
        }
        let course = self.with_instances_of(&resource, |instances| Course::new(exec, agent, instances));
        self.proceed(number, &resource, course, now);
    }

    /// Finishes an execution. A start's result also answers the identical starts queued behind it, such as each new DC
    /// requests: a started resource needs no second start, and a failed one needs a stop first. Otherwise they would
    /// run in turn, long after they became obsolete.
    pub(super) fn finish_start(&mut self, number: OpNumber, ended: Ended, now: Now) {
        let op = self.ops.get(&number).filter(|op| op.exec.action == "start" && !op.cancelled);
        let queue = op.and_then(|op| self.resources.get(&op.exec.resource)).map(|resource| &resource.queue);
        let is_equal = |other: &&OpNumber| {
            let other = self.ops.get(other).map(|other| &other.exec);
            other.zip(op).is_some_and(|(other, op)| {
                other.action == op.exec.action && own_parameters(other).eq(own_parameters(&op.exec))
            })
        };
        let equal: Vec<OpNumber> = queue.into_iter().flatten().take_while(is_equal).copied().collect();
        for number in std::iter::once(number).chain(equal) {
            self.finish(number, ended.clone(), now);
        }
    }

    /// Passes an execution's result to the supervisor, which decides what is reported.
    pub(super) fn finish(&mut self, number: OpNumber, ended: Ended, now: Now) {
        if let Some(id) = self.ops.get(&number).map(|op| op.exec.resource.clone()) {
            self.supervise(&id, Signal::Ended(number, ended), now);
        }
    }

    /// Reports a result, and removes the operation unless it recurs.
    pub(super) fn conclude(&mut self, number: OpNumber, mut ended: Ended, now: Now) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        if op.cancelled && ended.status != ExecStatus::Cancelled {
            ended = Ended { status: ExecStatus::Cancelled, ..ended };
        }
        let again = op.recurs() && ended.status != ExecStatus::Cancelled;
        let resource_id = op.exec.resource.clone();
        // The ID may have been registered again, for a resource that does not own this operation.
        let mut deleted = true;
        if let Some(resource) = self.resources.get_mut(&resource_id)
            && resource.owns(number)
        {
            deleted = false;
            if resource.active == Some(number) {
                resource.active = None;
            }
            resource.queue.retain(|other| *other != number);
            if !again {
                resource.recurring.retain(|other| *other != number);
            }
        }
        self.report_result(number, &ended, deleted, now);
        if again && !deleted {
            let interval = self.ops.get(&number).map(|op| Duration::from(op.exec.interval));
            let until = now.instant + interval.unwrap_or_default();
            self.set_state(number, State::Waiting { until });
        } else if let Some(op) = self.ops.remove(&number) {
            if let Some(at) = op.timer {
                self.timers.remove(&(at, number));
            }
            if !deleted && op.exec.action == "start" {
                self.supervise(&resource_id, Signal::Started(Box::new(op), ended), now);
            }
        }
        self.supervise(&resource_id, Signal::Reported(number), now);
    }

    pub(super) fn report_result(&mut self, number: OpNumber, ended: &Ended, deleted: bool, now: Now) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        let level = if op.exec.action == "monitor" { Level::Debug } else { Level::Info };
        let (exec_ms, queue_ms) = op.spans_ms(now);
        let text = log_text(op, ended, exec_ms, queue_ms);
        let audience = op.audience();
        let result = op.ended(ended, deleted, now).filter(|_| !op.is_check);
        self.log(level, text);
        if let Some(result) = result {
            self.notify_result(audience, result);
        }
    }

    /// Sends a result to one client, or to all for `None`.
    pub(super) fn notify_result(&mut self, audience: Option<ClientId>, result: OpResult) {
        let notify = Notify::Executed(Box::new(result));
        match audience {
            Some(client) => self.notify_client(client, notify.to_xml()),
            None => self.notify_all(&notify),
        }
    }

    pub(super) fn cancel(&mut self, resource: &str, action: &str, interval: Interval, now: Now) -> LegacyRc {
        // Monitors are cancelled before a stop, and for maintenance.
        self.supervise(resource, Signal::TakenOver, now);
        let Some(known) = self.resources.get(resource) else { return LegacyRc::ENODEV };
        let is_it = |number: &&OpNumber| {
            self.ops.get(number).is_some_and(|op| op.exec.action == action && op.exec.interval == interval)
        };
        let found = known.queue.iter().find(is_it).or_else(|| known.recurring.iter().find(is_it)).copied();
        match found {
            // The operation is unknown, or is non-recurring and already running.
            None => LegacyRc::EOPNOTSUPP,
            Some(number) => {
                self.cancel_op(number, now);
                LegacyRc::OK
            }
        }
    }

    /// Cancels an operation. A running one is killed and reported at its exit; any other is reported at once. So is the monitor
    /// of a fence device, which changes nothing, and may wait long for the device.
    pub(super) fn cancel_op(&mut self, number: OpNumber, now: Now) {
        let Some(op) = self.ops.get_mut(&number) else { return };
        let is_device_monitor = op.recurs() && matches!(op.state, State::AtFencer { call: 1.., .. });
        if op.state.is_active() && !is_device_monitor {
            op.cancelled = true;
            if let State::Running { effect: run } = op.state {
                let id = self.next_effect();
                self.outputs.push_back(Output::Effect { id, effect: Effect::Kill { run } });
            }
        } else {
            let last = op.last_rc();
            self.finish(number, Ended::cancelled(last), now);
        }
    }

    /// Cancels a resource's recurring operations: those of one client, or all for `None`.
    pub(super) fn cancel_recurring(&mut self, resource: &str, client: Option<ClientId>, now: Now) {
        let Some(known) = self.resources.get(resource) else { return };
        let wanted = |number: &OpNumber| {
            self.ops.get(number).is_some_and(|op| client.is_none_or(|client| op.client == client))
        };
        let numbers: Vec<OpNumber> = known.recurring.iter().copied().filter(wanted).collect();
        for number in numbers {
            self.cancel_op(number, now);
        }
    }

    /// Cancels queued operations that activate a resource: those of one client, or all for `None`. The next controller
    /// does not know of them. It would see the result of an earlier stop, and have the resource started elsewhere.
    pub(super) fn cancel_activations(&mut self, resource: &str, client: Option<ClientId>, now: Now) {
        let Some(known) = self.resources.get(resource) else { return };
        let wanted = |op: &Op| brings_up(&op.exec.action) && client.is_none_or(|client| op.client == client);
        let waiting = known.queue.iter().copied().filter(|number| self.ops.get(number).is_some_and(wanted));
        for number in waiting.collect::<Vec<_>>() {
            self.cancel_op(number, now);
        }
    }

    /// Removes a resource, and cancels its queued and recurring operations. A running non-recurring one may finish.
    pub(super) fn forget(&mut self, id: &str, now: Now) {
        self.supervise(id, Signal::TakenOver, now);
        let Some(resource) = self.resources.remove(id) else { return };
        self.supervise(id, Signal::Unregistered, now);
        let mut numbers: Vec<OpNumber> = resource.queue.into_iter().chain(resource.recurring).collect();
        numbers.sort();
        numbers.dedup();
        for number in numbers {
            self.cancel_op(number, now);
        }
    }
}

impl Resource {
    pub(super) fn owns(&self, number: OpNumber) -> bool {
        self.active == Some(number) || self.queue.contains(&number) || self.recurring.contains(&number)
    }
}

/// Returns the parameters without meta-attributes, because another transition may renumber a clone instance.
fn own_parameters(exec: &Exec) -> impl Iterator<Item = (&String, &String)> {
    exec.parameters.iter().filter(|(name, _)| !model::is_meta(name))
}

/// Takes the operation whose turn it is out of the queue, and makes it the active one.
fn next_ready(resource: &mut Resource, ops: &std::collections::BTreeMap<OpNumber, Op>) -> Option<OpNumber> {
    if resource.active.is_some() {
        return None;
    }
    let number = *resource.queue.front()?;
    // A delayed operation blocks those behind it.
    if ops.get(&number).is_some_and(|op| op.state != State::Queued) {
        return None;
    }
    resource.queue.pop_front();
    resource.active = Some(number);
    Some(number)
}

fn log_text(op: &Op, ended: &Ended, exec_ms: u64, queue_ms: u64) -> String {
    let mut text = format!("{} {} (call {}", op.exec.resource, op.exec.action, op.call_id);
    if let Some(pid) = ended.pid {
        text.push_str(&format!(", PID {pid}"));
    }
    match ended.status {
        ExecStatus::Done => text.push_str(&format!(") exited with status {}", ended.rc.value())),
        ExecStatus::Cancelled => text.push_str(") cancelled"),
        status => text.push_str(&format!(") could not be executed: {}", status.as_str())),
    }
    if let Some(reason) = &ended.reason {
        text.push_str(&format!(" ({reason})"));
    }
    text.push_str(&format!(" (execution time {}", Interval::from_ms(exec_ms).readable()));
    if queue_ms > 0 {
        text.push_str(&format!(" after being queued {}", Interval::from_ms(queue_ms).readable()));
    }
    text.push(')');
    text
}
