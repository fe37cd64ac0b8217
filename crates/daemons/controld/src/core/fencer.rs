// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing: what is asked of the fencer, what its answers and news mean.
//!
//! Decides: whether an action has succeeded, when fencing is given up for now. Leaves to others: fencing (`fenced`), who has
//! to be fenced (the scheduler), what it means for a node to have been fenced ([`super::aftermath`]).

use super::context::Context;
use super::dc::Dc;
use super::handover::Missed;
use super::peers::JoinPhase;
use graph::Action;
use graph::walk::{ActionId, Next};
use messages::core::{Level, Service};
use messages::fencer::{
    ActionResult, Command, ConfigVersion, Event, Fence, FenceNotice, Request, Topic, options,
};
use model::{ExecStatus, Instant, OcfCode, Score, TransitionKey};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How much longer than the fencer's own limits its answer is waited for.
const FENCER_SLACK: Duration = Duration::from_secs(30);

/// A fencing that was asked for.
#[derive(Clone, Debug)]
struct FenceCall {
    key: TransitionKey,
    target: String,
    deadline: Instant,
    /// Its success was heard of already.
    noticed: bool,
    asked_at: Instant,
}

/// A success that others have brought about, and the target still there.
#[derive(Clone, Debug)]
pub(super) struct Unseen {
    pub notice: FenceNotice,
    pub until: Instant,
    /// It had come while it was being fenced, and had not joined: only if it goes without having joined was it this.
    pub unless_joined: bool,
}

/// The connection to the fencer.
#[derive(Clone, Debug, Default)]
pub(super) struct Fencer {
    pub connected: bool,
    client_id: Option<String>,
    register_call: Option<i32>,
    calls: BTreeMap<i32, FenceCall>,
    /// Targets of which success was answered before it was told to everybody.
    answered: BTreeSet<String>,
    /// How often fencing has failed, by target.
    failures: BTreeMap<String, u32>,
    /// Fenced while there was no DC to write that down.
    pub cleanup: Vec<String>,
    pub unseen: Vec<Unseen>,
    history_sync_at: Option<Instant>,
    /// Asked for while there was no connection.
    unsent: Vec<(i32, xml::Element)>,
    /// There is somebody to fence.
    pub missed: Missed,
    /// The configuration of the scheduler's last input.
    planned_with: Option<ConfigVersion>,
}

impl Fencer {
    /// Whom to fence is another node's to say now.
    pub fn leave_to_others(&mut self) {
        for (call, _) in std::mem::take(&mut self.unsent) {
            self.calls.remove(&call);
        }
    }

    /// Records the scheduler's input. Fencers must not carry its plan out with an older configuration.
    pub fn plan_with(&mut self, cib: &xml::Element) {
        self.planned_with = Some(ConfigVersion::of(cib));
    }

    /// Another transition begins.
    pub fn new_transition(&mut self) {
        self.answered.clear();
    }

    pub fn next_deadline(&self) -> Option<Instant> {
        let others = self.history_sync_at.into_iter().chain(self.missed.deadline());
        self.calls.values().map(|call| call.deadline).chain(others).min()
    }

    pub fn forget_failures(&mut self, target: &str) {
        self.failures.remove(&target.to_ascii_lowercase());
    }

    /// A node's controller is gone: gives the news of its fencing, if that is why.
    pub fn explain_loss(&mut self, node: &str, now: Instant) -> Option<FenceNotice> {
        let is_its = |unseen: &Unseen| unseen.notice.target.eq_ignore_ascii_case(node);
        let (its, others) = std::mem::take(&mut self.unseen).into_iter().partition(is_its);
        self.unseen = others;
        let its: Vec<Unseen> = its;
        its.into_iter().rev().find(|unseen| unseen.until >= now).map(|unseen| unseen.notice)
    }

    /// Takes in that a target is fenced, for a call of this controller's own; says when that was asked for, if the
    /// answer is still to come.
    pub fn notice_own(&mut self, target: &str) -> Option<Instant> {
        let call = self.calls.values_mut().find(|call| call.target == target)?;
        call.noticed = true;
        Some(call.asked_at)
    }

    /// Whether that was already written when it was answered.
    pub fn take_answered(&mut self, target: &str) -> bool {
        self.answered.remove(&target.to_ascii_lowercase())
    }

    pub fn is_own(&self, notice: &FenceNotice) -> bool {
        notice.client_id.is_some() && notice.client_id == self.client_id
    }

    /// It has joined: what it does from now on is its own.
    pub fn joined(&mut self, node: &str) {
        self.unseen
            .retain(|unseen| !(unseen.unless_joined && unseen.notice.target.eq_ignore_ascii_case(node)));
    }

    /// It is back: nothing has to be written about its fencing.
    pub fn came_back(&mut self, node: &str) {
        self.cleanup.retain(|target| !target.eq_ignore_ascii_case(node));
    }

    /// Another leads, who will have written it; and nodes join that one without this one hearing of it.
    pub fn follow_another(&mut self) {
        self.cleanup.clear();
        self.unseen.retain(|unseen| !unseen.unless_joined);
    }

    fn count_failure(&mut self, target: &str) {
        *self.failures.entry(target.to_ascii_lowercase()).or_default() += 1;
    }

    fn take_expired(&mut self, now: Instant) -> Vec<FenceCall> {
        let late: Vec<i32> =
            self.calls.iter().filter(|(_, call)| call.deadline <= now).map(|(&id, _)| id).collect();
        late.into_iter().filter_map(|id| self.calls.remove(&id)).collect()
    }
}

impl Context {
    /// Introduces itself to a fencer that has just come up.
    pub fn fencer_connect(&mut self) {
        let register = Request::Register { client_name: "pacemaker-controld".into() };
        let call = self.next_call();
        let message = Command::new(register, call, 0, 0).to_xml();
        self.call_numbered(Service::Fenced, call, true, message);
        self.fencer.register_call = Some(call);
        for topic in [Topic::Fence, Topic::HistorySynced] {
            let subscribe = Request::Subscribe { topic, activate: true };
            let call = self.next_call();
            let message = Command::new(subscribe, call, options::SYNC, 0).to_xml();
            self.call_numbered(Service::Fenced, call, true, message);
        }
        self.fencer.connected = true;
        self.fencer.missed.is_back();
        for (call, message) in std::mem::take(&mut self.fencer.unsent) {
            self.call_numbered(Service::Fenced, call, false, message);
        }
        self.publish_watchdogs();
        self.log(Level::Notice, "Fencer successfully connected");
        self.sync_fencing_history_in(Duration::from_secs(30));
    }

    /// Handles a response of the fencer.
    pub fn fencer_response(&mut self, call: i32, message: &xml::Element) {
        if self.fencer.register_call == Some(call) {
            self.fencer.register_call = None;
            self.fencer.client_id = message.attr("st_clientid").map(str::to_owned);
        } else {
            self.watchdog_targets_listed(call, message);
        }
    }

    /// Lets all fencers compare their history, a while from now.
    pub fn sync_fencing_history_in(&mut self, delay: Duration) {
        let at = self.now.instant + delay;
        self.fencer.history_sync_at = Some(self.fencer.history_sync_at.map_or(at, |earlier| earlier.min(at)));
    }

    fn sync_fencing_history(&mut self) {
        self.fencer.history_sync_at = None;
        if self.fencer.connected {
            let call = self.next_call();
            let request = Request::History { target: None, known: None };
            let message = Command::new(request, call, options::SYNC | options::BROADCAST, 5).to_xml();
            self.call_numbered(Service::Fenced, call, true, message);
        }
    }

    fn too_many_failures(&mut self, target: Option<&str>) -> bool {
        let target = target.map(str::to_ascii_lowercase);
        let limit = self.options.fencing_max_attempts;
        let hit =
            self.fencer.failures.iter().find(|(name, count)| {
                **count >= limit && target.as_ref().is_none_or(|target| target == *name)
            });
        let Some(text) =
            hit.map(|(name, count)| format!("Too many failures ({count}) to fence {name}, giving up"))
        else {
            return false;
        };
        self.log(Level::Warning, text);
        true
    }

    /// The fencer says something on its own. `dc` is this node's DC side, if it is one.
    pub fn fencer_event(&mut self, message: &xml::Element, dc: Option<&mut Dc>) {
        match Event::from_xml(message) {
            Some(Event::Fence(notice)) => self.fence_notice(&notice, dc),
            Some(Event::Reply(reply)) => {
                if let Some(call) = self.fencer.calls.remove(&reply.call_id) {
                    self.fencing_answered(reply.call_id, call, &reply.result, dc);
                }
            }
            Some(Event::Timeout { call_id, timeout_s }) => {
                let deadline = self.now.instant + Duration::from_secs(u64::from(timeout_s));
                if let Some(call) = self.fencer.calls.get_mut(&call_id) {
                    call.deadline = call.deadline.max(deadline);
                }
            }
            Some(Event::HistorySynced) => self.fencer.history_sync_at = None,
            Some(Event::HistoryChanged | Event::Configuration { .. }) | None => {}
        }
    }

    /// Whatever should have been answered by now.
    pub fn fencer_tick(&mut self, mut dc: Option<&mut Dc>) {
        if self.fencer.history_sync_at.is_some_and(|at| at <= self.now.instant) {
            self.sync_fencing_history();
        }
        for call in self.fencer.take_expired(self.now.instant) {
            let result = ActionResult::not_done(ExecStatus::Timeout, "Fencer did not answer in time");
            self.fencing_answered(0, call, &result, dc.as_deref_mut());
        }
    }

    /// The fencer is gone, with all that was asked of it.
    pub fn fencer_lost(&mut self, dc: Option<&mut Dc>) {
        self.log(Level::Error, "Lost fencer connection (will attempt to reconnect)");
        let calls = std::mem::take(&mut self.fencer.calls);
        self.fencer = Fencer {
            failures: std::mem::take(&mut self.fencer.failures),
            cleanup: std::mem::take(&mut self.fencer.cleanup),
            unseen: std::mem::take(&mut self.fencer.unseen),
            planned_with: self.fencer.planned_with,
            ..Fencer::default()
        };
        let Some(dc) = dc else { return };
        let (mut any, transition) = (false, dc.transition_id());
        for call in calls.into_values().filter(|call| call.key.transition == transition) {
            any = true;
            let text =
                format!("Failing action {} (fencing of {}): fencer terminated", call.key.action, call.target);
            self.log(Level::Notice, text);
            dc.confirm(call.key.action, false);
        }
        if any {
            dc.abort_for_fencing_failure(self, Next::Restart, None);
        }
    }

    /// Somebody was fenced, or not: everybody is told.
    fn fence_notice(&mut self, notice: &FenceNotice, dc: Option<&mut Dc>) {
        let by = notice.delegate.as_deref().unwrap_or("the cluster");
        let client = notice.client_name.as_deref().unwrap_or("a client");
        let succeeded = notice.result.is_ok();
        let (target, origin, action) = (&notice.target, &notice.origin, &notice.action);
        let outcome = outcome(&notice.result);
        self.alert_fencing(notice);
        if action == "on" {
            if succeeded {
                let text = format!("{target} was unfenced by {by} at the request of {client}@{origin}");
                self.log(Level::Notice, text);
            } else {
                self.log(Level::Error, format!("Unfencing of {target} by {by} failed ({outcome})"));
            }
            return;
        }
        if succeeded && self.is_local(target) {
            return self.fenced_alive(notice, by);
        }
        let is_dc = dc.is_some();
        if !is_dc && succeeded {
            self.fencer.forget_failures(target);
        } else if !is_dc {
            self.fencer.count_failure(target);
        }
        let text = format!(
            "Peer {target} was{} terminated ({action}) by {by} on behalf of {client}@{origin}: {outcome} | event={}",
            if succeeded { "" } else { " not" },
            notice.remote_op
        );
        self.log(Level::Notice, text);
        // A DC starts nothing on a node while it waits for its fencing.
        let is_awaited = is_dc && self.fencer.is_own(notice);
        if succeeded && (is_awaited || !self.has_come_and_gone(notice)) {
            self.peer_was_fenced(notice, dc);
        }
    }

    fn fencing_answered(&mut self, id: i32, call: FenceCall, result: &ActionResult, dc: Option<&mut Dc>) {
        let target = call.target.as_str();
        let Some(dc) = dc else {
            self.log(
                Level::Notice,
                format!("Result of fence operation {id}: {} | key={}", outcome(result), call.key),
            );
            return;
        };
        let current = call.key.uuid == self.transitions.uuid()
            && call.key.transition == dc.transition_id()
            && !dc.is_complete();
        if !current {
            self.log(
                Level::Info,
                format!("Ignoring fence operation {id} result: Not from current transition"),
            );
            return;
        }
        if result.is_ok() {
            self.log(Level::Info, format!("Fence operation {id} for {target} succeeded"));
            self.fencer.forget_failures(target);
            dc.fencing_succeeded(self, &call);
            return;
        }
        let text = outcome(result);
        // Without a device there is no point in trying again at once.
        let hopeless = result.status == ExecStatus::NoFenceDevice;
        if hopeless {
            let text = format!(
                "Fence operation {id} for {target} failed: {text} (aborting transition and giving up for now)"
            );
            self.log(Level::Warning, text);
        } else {
            let text = format!("Fence operation {id} for {target} failed: {text} (aborting transition)");
            self.log(Level::Notice, text);
        }
        self.fencer.count_failure(target);
        dc.abort_for_fencing_failure(self, if hopeless { Next::Wait } else { Next::Restart }, Some(target));
        dc.confirm(call.key.action, false);
    }
}

impl Dc {
    /// Asks for a node to be fenced.
    pub fn run_fencing(&mut self, cx: &mut Context, id: ActionId, action: &Action) -> bool {
        let (Some(node), Some(how)) = (&action.identity.node, action.meta("stonith_action")) else {
            return false;
        };
        let timeout = self.walk.as_ref().map(|walk| walk.graph().options.fencing_timeout.clone());
        let timeout = timeout.and_then(|text| text.parse::<model::Interval>().ok());
        let timeout_s = timeout.map_or(60, |span| span.as_ms().div_ceil(1000));
        let priority_delay = action.meta("priority-fencing-delay");
        let delay_s = priority_delay.and_then(|text| text.parse::<i32>().ok()).unwrap_or(0);
        let text = format!(
            "Requesting fencing ({how}) targeting node {} | action={id} timeout={timeout_s}",
            node.name
        );
        cx.log(Level::Notice, text);
        let alone = cx.peers.count(JoinPhase::Confirmed) == 1;
        let call = cx.next_call();
        let fence = Fence { target: node.name.clone(), action: how.to_owned(), delay_s, ..Fence::default() };
        let flags = if alone { options::ALLOW_SELF_FENCING } else { 0 };
        let timeout_s32 = u32::try_from(timeout_s).unwrap_or(u32::MAX);
        let mut command =
            Command::new(Request::Fence(fence), call, flags | options::TIMEOUT_UPDATES, timeout_s32);
        command.planned_with = cx.fencer.planned_with;
        // The fencer answers in time by itself, unless something is wrong with it. How long it really needs depends on
        // its devices and levels, which it may or may not tell.
        let delay = u64::try_from(delay_s).unwrap_or(0);
        let patience = Duration::from_secs(timeout_s.saturating_mul(3).saturating_add(delay)) + FENCER_SLACK;
        let fence_call = FenceCall {
            key: self.key_of(cx, id, OcfCode::OK),
            target: node.name.clone(),
            deadline: cx.now.instant + patience,
            noticed: false,
            asked_at: cx.now.instant,
        };
        cx.fencer.calls.insert(call, fence_call);
        if cx.fencer.connected {
            cx.call_numbered(Service::Fenced, call, false, command.to_xml());
        } else {
            cx.fencer.unsent.push((call, command.to_xml()));
            cx.fencer.missed.want(cx.now.instant);
        }
        true
    }

    fn fencing_succeeded(&mut self, cx: &mut Context, call: &FenceCall) {
        let id = call.key.action;
        let Some(action) = self.walk.as_ref().and_then(|walk| walk.action(id)).cloned() else { return };
        if !self.confirm(id, true) {
            return;
        }
        if action.meta("stonith_action").is_some_and(|how| how.eq_ignore_ascii_case("on")) {
            let now = cx.now.wall.to_string();
            let mut updates = vec![super::attributes::Attribute::set(&call.target, "#node-unfenced", &now)];
            for (name, meta) in [("#digests-all", "digests-all"), ("#digests-secure", "digests-secure")] {
                if let Some(value) = action.meta(meta) {
                    updates.push(super::attributes::Attribute::set(&call.target, name, value));
                }
            }
            cx.set_attributes(&updates);
        } else if !call.noticed {
            let id = action.identity.node.as_ref().map(|node| node.id.clone()).unwrap_or_default();
            if !cx.is_back(&call.target, call.asked_at) {
                cx.fencer.answered.insert(call.target.to_ascii_lowercase());
                cx.write_fenced(&call.target, &id);
            }
        }
    }

    fn abort_for_fencing_failure(&mut self, cx: &mut Context, next: Next, target: Option<&str>) {
        let give_up = next != Next::Wait && cx.too_many_failures(target);
        let next = if give_up { Next::Wait } else { next };
        self.abort(cx, Score::INFINITY.value(), next, "Stonith failed", None);
    }
}

fn outcome(result: &ActionResult) -> String {
    if result.is_ok() {
        return "OK".to_owned();
    }
    let status = if result.status == ExecStatus::Done { ExecStatus::Error } else { result.status };
    match &result.reason {
        Some(reason) => format!("{status} ({reason})"),
        None => status.to_string(),
    }
}
