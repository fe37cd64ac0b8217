// SPDX-License-Identifier: GPL-2.0-or-later
//! The owner's side of an operation: it queries all fencers, and then tries peers, devices and levels in turn.

mod delegation;
mod observing;
mod overtaking;
mod watchdog;

use super::plan::{Phase, Plan};
use super::survey::Survey;
use super::{FenceAction, ON_UNCONFIRMED, Order};
use crate::core::devices::Devices;
use crate::core::evidence::Occasion;
use crate::core::io::Io;
use crate::core::nodes::{Names, Nodes};
use crate::core::timers::{Deadline, Timer};
use crate::core::watchdog::Watchdog;
use fencing_topology::Topology;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, FenceReply, OpState, PeerDevice, Request, options};
use model::{ExecStatus, Instant, MachineState, OffEvidence};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

/// A node is often fenced because it hangs, and it is the last choice for its own fencing anyway.
const TARGET_REPLY_S: u32 = 2;

/// The events of an operation that this fencer drives.
pub(in crate::core) enum Event<'a> {
    QueryAnswered {
        from: &'a str,
        devices: Vec<PeerDevice>,
    },
    StepAnswered {
        from: &'a str,
        reply: &'a FenceReply,
    },
    Expired(Deadline),
    MembershipChanged {
        left: &'a Names,
    },
    /// The target has rejoined under this name, with a fencer that is older than the operation.
    TargetSurvived(&'a str),
    /// The local SBD knows that the target was reset (rule F12).
    LeaseExpired,
    /// The target has sent a bulletin, which names its boot. `stood_down`: how long ago it has done that, if its fencer has started so.
    TargetAnnounced {
        stood_down: Option<Duration>,
    },
}

/// An attempt's inputs, and its I/O.
pub(in crate::core) struct Surroundings<'a> {
    pub io: &'a mut Io,
    pub nodes: &'a Nodes,
    pub topology: &'a Topology,
    pub watchdog: &'a Watchdog,
    pub devices: &'a Devices,
}

/// The event that an attempt waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    /// Enough replies to begin.
    Querying,
    /// A further reply, which may name a better peer for the next device.
    Choosing,
    Delegated {
        peer: String,
    },
    Watchdog(watchdog::Wait),
    /// The end of a wait that follows the success of a device with SBD's disks.
    BeyondMsgwait {
        since: Instant,
    },
}

/// `Break` ends the operation with that result.
type Flow = ControlFlow<ActionResult>;

#[derive(Clone, Debug)]
pub(super) struct Attempt {
    step: Step,
    plan: Plan,
    survey: Survey,
    /// The call options in requests to peers.
    options: u32,
    has_delegated: bool,
    /// The `on` steps that were requested, and have neither succeeded nor clearly failed.
    open_ons: usize,
    /// Peers that have timed out on the current device. Their success still counts.
    overdue: Vec<String>,
    /// The result of the last step, and (below) the last node that has used a device.
    result: ActionResult,
    delegate: Option<String>,
    /// The target's lease or its return has decided the operation, and the devices only finish their work (rule F11).
    is_overtaken: bool,
    /// Why the target counts as off, by the steps of the present level so far.
    evidence: Option<OffEvidence>,
    /// The beginning of the wait beside the devices (rule F1).
    absent_since: Option<Instant>,
    /// The target has been absent during the attempt.
    has_target_left: bool,
    /// The ID of the target's boot when the attempt began.
    target_boot: Option<u64>,
}

impl Attempt {
    pub fn new(order: &Order, nodes: &Nodes) -> Attempt {
        Attempt {
            step: Step::Querying,
            plan: Plan::new(order),
            survey: Survey::new(nodes),
            options: order.options,
            has_delegated: false,
            open_ons: 0,
            overdue: Vec::new(),
            result: ActionResult::ok(),
            delegate: None,
            is_overtaken: false,
            evidence: None,
            absent_since: None,
            has_target_left: false,
            target_boot: None,
        }
    }

    pub fn state(&self) -> OpState {
        let is_untried = self.awaits_replies() && !self.has_delegated && self.result.is_ok();
        if is_untried { OpState::Query } else { OpState::Exec }
    }

    fn awaits_replies(&self) -> bool {
        matches!(self.step, Step::Querying | Step::Choosing)
    }

    pub fn is_overtaken(&self) -> bool {
        self.is_overtaken
    }

    pub fn action(&self) -> &FenceAction {
        self.plan.action()
    }

    pub fn options(&self) -> u32 {
        if self.plan.has_levels() { self.options | options::TOPOLOGY } else { self.options }
    }

    pub fn result(&self) -> &ActionResult {
        &self.result
    }

    pub fn delegate(&self) -> Option<&str> {
        self.delegate.as_deref()
    }

    pub fn states(&self) -> impl Iterator<Item = MachineState> {
        let overdue = (!self.overdue.is_empty()).then_some(MachineState::Overdue);
        overdue.into_iter().chain((self.plan.phase() != Phase::Requested).then_some(MachineState::Remapped))
    }

    pub fn validate(&self, id: &str, io: &Io) -> Result<(), String> {
        let deadline = match self.step {
            Step::Querying | Step::Choosing => Deadline::Query,
            Step::Delegated { .. } => Deadline::Peer,
            Step::Watchdog(_) | Step::BeyondMsgwait { .. } => Deadline::Watchdog,
        };
        if !io.timers.is_set(&Timer::Operation(deadline, id.to_owned())) {
            return Err(format!("operation {id} is {:?} without a timeout", self.step));
        }
        match self.plan.stray_device() {
            Some(device) => Err(format!("operation {id} is to use {device}, which is not in its level")),
            None => Ok(()),
        }
    }
}

/// Adds a fifth to an agent's timeout, for the delivery of messages.
pub(super) fn with_margin(seconds: u32) -> u32 {
    seconds.saturating_add(seconds / 5)
}

/// Applies one event to an attempt.
pub(super) struct Driver<'a> {
    pub attempt: &'a mut Attempt,
    pub total_timeout_s: &'a mut Option<u32>,
    pub order: &'a Order,
    pub around: Surroundings<'a>,
}

impl Driver<'_> {
    /// Broadcasts the query.
    pub fn begin(&mut self) {
        let order @ Order { target, action, timeout_s, .. } = self.order;
        if self.around.watchdog.is_for(target) {
            // Only the target can use its watchdog, so it has to offer that device.
            self.attempt.options |= options::ALLOW_SELF_FENCING;
        }
        self.next_level();
        let request = Request::Query { target: Some(target.to_string()), action: Some(action.to_string()) };
        let query = Command {
            relay_of: order.relay_of.clone(),
            planned_with: order.planned_with,
            reason: order.reason.clone(),
            ..self.command(request, *timeout_s)
        };
        let details = format!("id={} state=querying base_timeout={timeout_s}s", order.short_id());
        self.around
            .io
            .log(Level::Notice, format!("Requesting peer fencing ({action}) targeting {target} | {details}"));
        self.around.io.send(None, query.to_peer_xml());
        self.set_deadline(Deadline::Query, with_margin(*timeout_s));
        if self.around.nodes.is_active(target) {
            self.set_deadline(Deadline::TargetReply, TARGET_REPLY_S);
        }
        self.attempt.target_boot = self.around.watchdog.boot_of(target);
        self.note_membership();
    }

    pub fn apply(&mut self, event: Event<'_>) -> Flow {
        let was_overtaken = self.attempt.is_overtaken;
        if matches!(event, Event::MembershipChanged { .. }) {
            self.note_membership();
        }
        let flow = match (event, &self.attempt.step) {
            (Event::MembershipChanged { .. }, _) if self.must_abort() => self.abort(),
            (Event::TargetAnnounced { .. }, &Step::BeyondMsgwait { since }) if self.has_target_booted() => {
                self.await_reset(since)
            }
            (Event::Expired(Deadline::Watchdog), &Step::BeyondMsgwait { since }) => self.await_reset(since),
            (Event::TargetAnnounced { stood_down }, _) => self.target_announced(stood_down),
            (Event::LeaseExpired, _) => self.lease_expired(),
            (Event::QueryAnswered { from, devices }, _) => self.query_answered(from, devices),
            (Event::StepAnswered { from, reply }, _) => self.step_answered(from, reply),
            (Event::Expired(Deadline::Query), Step::Querying | Step::Choosing) => self.query_timed_out(),
            (Event::Expired(Deadline::TargetReply), _) => self.act_on_replies(),
            (Event::Expired(Deadline::Peer), Step::Delegated { peer }) => self.peer_timed_out(peer.clone()),
            (Event::Expired(Deadline::Watchdog), &Step::Watchdog(wait)) => self.wait_ended(wait),
            (Event::Expired(Deadline::Total), _) => self.timed_out(TOTAL_TIMEOUT),
            (Event::MembershipChanged { left }, Step::Delegated { peer }) if left.contains(peer) => {
                self.peer_left(peer.clone())
            }
            (Event::MembershipChanged { .. }, &Step::Watchdog(wait)) => self.observe_target(wait),
            (Event::MembershipChanged { left }, _) if !left.is_empty() => self.act_on_replies(),
            (Event::TargetSurvived(name), &Step::Watchdog(wait)) => self.reset_survivor(name, wait),
            (Event::Expired(_) | Event::MembershipChanged { .. } | Event::TargetSurvived(_), _) => {
                Continue(())
            }
        };
        let goes_on = self.attempt.is_overtaken && !was_overtaken;
        if flow.is_break() && !goes_on {
            self.log_end_of_remapping();
        }
        let may_turn_on =
            self.attempt.open_ons > 0 || goes_on && self.attempt.plan.phase() != Phase::Requested;
        let caveat = may_turn_on.then(|| ON_UNCONFIRMED.to_owned());
        flow.map_break(|result| {
            let evidence = self.attempt.evidence.filter(|_| result.is_ok());
            ActionResult { reason: caveat.or(result.reason), evidence, ..result }
        })
    }

    fn age_s(&self) -> u32 {
        u32::try_from(self.order.age(self.around.io.now).as_secs()).unwrap_or(u32::MAX)
    }

    fn enter(&mut self, step: Step) {
        for deadline in [Deadline::Peer, Deadline::Watchdog] {
            let timer = self.timer(deadline);
            self.around.io.timers.clear(&timer);
        }
        self.attempt.step = step;
    }

    fn timer(&self, deadline: Deadline) -> Timer {
        Timer::Operation(deadline, self.order.id.clone())
    }

    fn set_deadline(&mut self, deadline: Deadline, after_s: u32) {
        self.around.io.set_timer(self.timer(deadline), Duration::from_secs(after_s.into()));
    }

    fn is_before(&self, deadline: Deadline) -> bool {
        self.around.io.timers.is_set(&self.timer(deadline))
    }

    fn command(&self, request: Request, timeout_s: u32) -> Command {
        Command {
            origin: Some(self.order.origin.clone()),
            ..self.order.command(request, self.attempt.options(), timeout_s)
        }
    }

    /// Logs a message with the operation's ID.
    fn log(&mut self, level: Level, text: String) {
        self.around.io.log(level, format!("{text} | id={}", self.order.short_id()));
    }

    fn step_answered(&mut self, from: &str, reply: &FenceReply) -> Flow {
        let Driver { attempt, order, around, .. } = self;
        let is_awaited = match &attempt.step {
            Step::Delegated { peer } => peer == from,
            Step::Watchdog(wait) => wait.was_target_asked() && order.targets(from),
            Step::Querying | Step::Choosing | Step::BeyondMsgwait { .. } => false,
        };
        let is_late_success = reply.result.is_ok() && attempt.overdue.iter().any(|peer| peer == from);
        if !is_awaited && !is_late_success {
            around.io.log(
                Level::Notice,
                format!("Result of {from} for operation {} arrived too late", order.short_id()),
            );
            return Continue(());
        }
        if let (Some(expected), Some(device)) = (attempt.plan.device(), &reply.device)
            && expected != device
        {
            around.io.log(
                Level::Error,
                format!("Received outdated reply for device {device} (instead of {expected})"),
            );
            return Continue(());
        }
        if reply.result.status != ExecStatus::NoFenceDevice {
            attempt.delegate = Some(from.to_owned());
        }
        if reply.result.status != ExecStatus::Timeout {
            attempt.open_ons = attempt.open_ons.saturating_sub(1);
        }
        let (level, text) = step_text(order, &attempt.plan, reply);
        around.io.log(level, text);
        if !reply.result.is_ok() || !self.attempt.action().is_fencing() {
            self.step_ended(reply.result.clone())
        } else if reply.device.as_deref().is_some_and(|device| self.around.watchdog.is_disk_device(device)) {
            self.await_reset(self.around.io.now.instant)
        } else {
            let evidence = self.judge(Occasion::DeviceReported).ok();
            self.step_ended(ActionResult { evidence, ..reply.result.clone() })
        }
    }

    /// Goes on to the next device, level or peer (rule F1).
    fn step_ended(&mut self, result: ActionResult) -> Flow {
        self.attempt.result = result.clone();
        self.attempt.evidence = result.evidence.or(self.attempt.evidence);
        if !self.attempt.plan.has_levels() {
            // A timeout leaves no time for other peers.
            if result.is_ok() || result.status == ExecStatus::Timeout {
                return Break(result);
            }
        } else if result.is_ok() || self.attempt.plan.phase() == Phase::On {
            self.device_done()?;
        } else if !self.next_level() {
            return Break(result);
        }
        self.delegate()
    }

    /// Completes a device of the level. After the last one, the operation has succeeded.
    fn device_done(&mut self) -> Flow {
        self.attempt.overdue.clear();
        if self.attempt.plan.repeats_device() {
            self.attempt.survey.forget_tries(&self.attempt.plan);
        }
        let before = self.attempt.plan.phase();
        let has_more = self.attempt.plan.next_device();
        if self.attempt.plan.phase() != before {
            let (target, client) = (&self.order.target, self.order.client_name());
            self.log(
                Level::Info,
                format!("Remapped 'off' targeting {target} complete, remapping to 'on' for {client}"),
            );
        }
        if has_more { Continue(()) } else { Break(ActionResult::ok()) }
    }

    /// Returns false if there is no further level.
    fn next_level(&mut self) -> bool {
        // The watchdog has done what a reboot asks for.
        if self.attempt.is_overtaken {
            return false;
        }
        self.log_end_of_remapping();
        self.attempt.overdue.clear();
        self.attempt.evidence = None;
        let target = &self.order.target;
        let has_advanced = self.attempt.plan.next_level(self.around.topology, target);
        if self.attempt.plan.phase() == Phase::Off {
            self.log(Level::Info, format!("Remapping multiple-device reboot targeting {target} to 'off'"));
        }
        has_advanced
    }

    fn log_end_of_remapping(&mut self) {
        if self.attempt.plan.phase() != Phase::Requested {
            let (target, client) = (&self.order.target, self.order.client_name());
            self.log(Level::Info, format!("Undoing remap of reboot targeting {target} for {client}"));
        }
    }

    fn timed_out(&self, reason: &str) -> Flow {
        Break(match self.attempt.plan.phase() {
            // The node is off, so fencing has succeeded even if `on` has not.
            Phase::On => ActionResult::ok(),
            Phase::Requested | Phase::Off => ActionResult::not_done(ExecStatus::Timeout, reason),
        })
    }
}

const TOTAL_TIMEOUT: &str = "Fencing did not complete within a total timeout based on the configured timeout and retries \
                             for any devices attempted";

/// Returns the log message for a step's result.
fn step_text(order: &Order, plan: &Plan, reply: &FenceReply) -> (Level, String) {
    let (target, status) = (&order.target, status_text(&reply.result));
    let reason = reply.result.reason.as_deref();
    if plan.phase() == Phase::On && !reply.result.is_ok() {
        let device = reply.device.as_deref().unwrap_or("device");
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        let text = format!(
            "Ignoring {device} 'on' failure ({status}{reason}) targeting {target} after successful 'off'"
        );
        return (Level::Warning, text);
    }
    let using = reply.device.as_ref().map(|device| format!(" using {device}")).unwrap_or_default();
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    let text = format!(
        "Action '{}' targeting {target}{using} on behalf of {}@{}: {}{reason}",
        plan.action(),
        order.client_name(),
        order.origin,
        if reply.result.is_ok() { "complete" } else { status }
    );
    (Level::Notice, text)
}

fn status_text(result: &ActionResult) -> &'static str {
    if result.status == ExecStatus::Done { result.exit.as_str() } else { result.status.as_str() }
}
