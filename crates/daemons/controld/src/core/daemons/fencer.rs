// SPDX-License-Identifier: GPL-2.0-or-later
//! The connection to the fencer: open calls, failure counts, and results that cannot be applied yet.

use super::fencing_failures::FencingFailures;
use crate::core::Io;
use crate::core::dc::Absence;
use crate::core::timer::{FENCED_LOSS_WINDOW, HISTORY_SYNC_AFTER_CONNECT};
use messages::core::{Level, Service};
use messages::fencer::{ActionResult, Command, ConfigVersion, FenceNotice, Request, Topic, options};
use model::{ExecStatus, Instant, NodeName, TransitionKey};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A fencing request without a reply.
#[derive(Clone, Debug)]
pub(in crate::core) struct FenceCall {
    pub key: TransitionKey,
    pub target: String,
    pub requested_at: Instant,
    pub deadline: Instant,
    /// The notification of its success has overtaken the reply.
    pub is_notified: bool,
}

/// A successful fencing whose target still has a controller. It takes effect if that controller goes in time.
#[derive(Clone, Debug)]
struct Deferred {
    notice: FenceNotice,
    until: Instant,
    /// The controller started during the fencing. If it joins, it has survived it.
    unless_joined: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Link {
    #[default]
    Down,
    /// This call will return the client ID.
    Registering(i32),
    Up,
}

#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Fencer {
    link: Link,
    client_id: Option<String>,
    calls: BTreeMap<i32, FenceCall>,
    /// Requests made while the fencer was away.
    unsent: Vec<(i32, Element)>,
    pub absence: Absence,
    /// Targets that were recorded as fenced on the reply, ahead of the notification. By name.
    recorded: BTreeSet<NodeName>,
    pub failures: FencingFailures,
    /// Targets that the next DC has to record, if that is this node.
    fenced_without_dc: Vec<NodeName>,
    deferred: Vec<Deferred>,
    history_sync_at: Option<Instant>,
    /// The configuration of the scheduler's last input.
    planned_with: Option<ConfigVersion>,
}

impl Fencer {
    pub fn is_connected(&self) -> bool {
        self.link != Link::Down
    }

    /// Registers with a fencer that has come up, and sends the queued requests.
    pub fn connect(&mut self, io: &mut Io) {
        self.link =
            Link::Registering(send(io, Request::Register { client_name: "pacemaker-controld".into() }, 0, 0));
        for topic in [Topic::Fence, Topic::HistorySynced] {
            send(io, Request::Subscribe { topic, activate: true }, options::SYNC, 0);
        }
        self.absence.end();
        for (call, message) in std::mem::take(&mut self.unsent) {
            io.call_numbered(Service::Fenced, call, false, message);
        }
        io.log(Level::Notice, "Fencer successfully connected");
        self.sync_history_by(io.now.instant + HISTORY_SYNC_AFTER_CONNECT);
    }

    /// Processes a response if it is that to the registration, and returns whether it is.
    pub fn registered(&mut self, call: i32, response: &Element) -> bool {
        let is_registration = self.link == Link::Registering(call);
        if is_registration {
            (self.link, self.client_id) = (Link::Up, response.attr("st_clientid").map(str::to_owned));
        }
        is_registration
    }

    /// Resets the connection, and returns the calls that will get no reply.
    pub fn disconnected(&mut self) -> Vec<FenceCall> {
        let Fencer { calls, failures, fenced_without_dc, deferred, planned_with, .. } = std::mem::take(self);
        *self = Fencer { failures, fenced_without_dc, deferred, planned_with, ..Fencer::default() };
        calls.into_values().collect()
    }

    // --- requests -----------------------------------------------------------------------------------------------

    /// Records the scheduler's input. Fencers must not carry its plan out with an older configuration.
    pub fn plan_with(&mut self, cib: &Element) {
        self.planned_with = Some(ConfigVersion::of(cib));
    }

    pub fn transition_began(&mut self) {
        self.recorded.clear();
    }

    /// Sends a fencing request, or queues it until the fencer is back.
    pub fn request(&mut self, io: &mut Io, mut command: Command, call: FenceCall) {
        command.planned_with = self.planned_with;
        self.calls.insert(command.call_id, call);
        if self.is_connected() {
            io.call_numbered(Service::Fenced, command.call_id, false, command.to_xml());
        } else {
            self.unsent.push((command.call_id, command.to_xml()));
            self.absence.begin(io.now.instant);
        }
    }

    /// Drops the queued requests of a DC that resigns.
    pub fn drop_unsent(&mut self) {
        for (call, _) in std::mem::take(&mut self.unsent) {
            self.calls.remove(&call);
        }
    }

    /// Whether a request for this target has no reply yet.
    pub fn has_call(&self, target: &str) -> bool {
        self.calls.values().any(|call| call.target == target)
    }

    pub fn take_call(&mut self, id: i32) -> Option<FenceCall> {
        self.calls.remove(&id)
    }

    pub fn extend_call(&mut self, id: i32, deadline: Instant) {
        if let Some(call) = self.calls.get_mut(&id) {
            call.deadline = call.deadline.max(deadline);
        }
    }

    pub fn call_deadline(&self) -> Option<Instant> {
        self.calls.values().map(|call| call.deadline).min()
    }

    pub fn take_expired(&mut self, now: Instant) -> Vec<(i32, FenceCall)> {
        let (late, open): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.calls).into_iter().partition(|(_, call)| call.deadline <= now);
        self.calls = open;
        late.into_iter().collect()
    }

    // --- results ------------------------------------------------------------------------------------------------

    /// Whether this controller requested the fencing.
    pub fn is_own(&self, notice: &FenceNotice) -> bool {
        notice.client_id.is_some() && notice.client_id == self.client_id
    }

    /// Marks the open call for a target as notified, and returns its time; `None` if the reply came first.
    pub fn mark_notified(&mut self, target: &str) -> Option<Instant> {
        let call = self.calls.values_mut().find(|call| call.target == target)?;
        call.is_notified = true;
        Some(call.requested_at)
    }

    pub fn mark_recorded(&mut self, target: &str) {
        self.recorded.insert(target.into());
    }

    /// Whether the fencing of a target was recorded on the reply.
    pub fn take_recorded(&mut self, target: &str) -> bool {
        self.recorded.remove(&target.into())
    }

    pub fn forget_failures(&mut self, target: &str) {
        self.failures.forget(target);
    }

    pub fn fenced_without_dc(&mut self, target: &str) {
        self.fenced_without_dc.push(target.into());
    }

    pub fn take_fenced_without_dc(&mut self) -> Vec<NodeName> {
        std::mem::take(&mut self.fenced_without_dc)
    }

    /// Keeps a notification until its target's controller goes.
    pub fn defer(&mut self, notice: &FenceNotice, now: Instant, unless_joined: bool) {
        self.deferred.retain(|deferred| deferred.until >= now);
        self.deferred.push(Deferred {
            notice: notice.clone(),
            until: now + FENCED_LOSS_WINDOW,
            unless_joined,
        });
    }

    /// Returns the deferred notification that explains the loss of a node's controller, if there is one.
    pub fn take_deferred(&mut self, node: &str, now: Instant) -> Option<FenceNotice> {
        let taken = self.deferred.extract_if(.., |deferred| deferred.notice.target == node);
        taken.filter(|deferred| deferred.until >= now).last().map(|deferred| deferred.notice)
    }

    pub fn target_joined(&mut self, node: &str) {
        self.deferred.retain(|deferred| !(deferred.unless_joined && deferred.notice.target == node));
    }

    pub fn target_returned(&mut self, node: &str) {
        self.fenced_without_dc.retain(|target| *target != node);
    }

    /// Another DC has recorded the fencings, and nodes join it without this controller's knowledge.
    pub fn joined_another_dc(&mut self) {
        self.fenced_without_dc.clear();
        self.deferred.retain(|deferred| !deferred.unless_joined);
    }

    // --- history ------------------------------------------------------------------------------------------------

    /// Schedules a sync of all fencers' histories, unless an earlier one is scheduled.
    pub fn sync_history_by(&mut self, at: Instant) {
        self.history_sync_at = Some(self.history_sync_at.map_or(at, |earlier| earlier.min(at)));
    }

    pub fn history_sync_deadline(&self) -> Option<Instant> {
        self.history_sync_at
    }

    pub fn history_synced(&mut self) {
        self.history_sync_at = None;
    }

    pub fn sync_history(&mut self, io: &mut Io) {
        self.history_sync_at = None;
        if self.is_connected() {
            send(io, Request::History { target: None, known: None }, options::SYNC | options::BROADCAST, 5);
        }
    }
}

/// Sends a request that gets a response, and returns the call's number.
fn send(io: &mut Io, request: Request, options: u32, timeout_s: u32) -> i32 {
    let call = io.next_call();
    io.call_numbered(Service::Fenced, call, true, Command::new(request, call, options, timeout_s).to_xml());
    call
}

/// Formats a result as Pacemaker logs it.
pub(in crate::core) fn describe(result: &ActionResult) -> String {
    if result.is_ok() {
        return "OK".to_owned();
    }
    let status = if result.status == ExecStatus::Done { ExecStatus::Error } else { result.status };
    match &result.reason {
        Some(reason) => format!("{status} ({reason})"),
        None => status.to_string(),
    }
}
