// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster-wide fencing operation, as a state machine whose states are private.
//!
//! ```text
//! Observed ---> Driven ---> Announced ---> Concluded
//!   | |           ^                          ^ ^
//!   | +-------> Merged ----------------------+ |
//!   +---------> Abandoned ---------------------+
//! ```
//!
//! Only a driven operation has an `attempt`, so no other can ask a peer for anything, unless the target's lease or return has overtaken that attempt. Every fencer, including the owner, tells its
//! clients of the result only when the broadcast arrives.

mod attempt;
mod order;
mod plan;
mod report;
mod survey;

pub(super) use attempt::{Event, Surroundings};
pub(super) use order::{FenceAction, Order};

use super::io::Io;
use super::nodes::Nodes;
use attempt::{Attempt, Driver, with_margin};
use messages::fencer::{ActionResult, ClientStamp, HistoryEntry, OpState};
use model::{ExecStatus, Flaw, Now, OffEvidence, WallTime, flaw};

/// The reasons in a result by which every fencer knows that an `on` may be outstanding (rule F1). Their wording is protocol.
const OWNER_LOST: &str = "Originator is dead";
const ON_UNCONFIRMED: &str = "Power-on was not confirmed";
/// How long such an `on` is expected; far above any timeout of a device.
const OPEN_ON_MAX_S: u64 = 3600;

#[derive(Clone, Debug)]
struct Record {
    state: OpState,
    result: ActionResult,
    delegate: Option<String>,
    completed: WallTime,
    /// Both clocks at the time when this fencer noted that date.
    noted: Now,
}

impl Record {
    fn new(result: ActionResult, delegate: Option<String>, now: Now) -> Record {
        let state = if result.is_ok() { OpState::Done } else { OpState::Failed };
        Record { state, result, delegate, completed: now.wall, noted: now }
    }
}

#[derive(Clone, Debug)]
enum Progress {
    /// Another fencer drives it, or is about to.
    Observed,
    /// The operation gets the result of an identical one. If that one is lost, its owner drives it.
    Merged {
        is_own: bool,
    },
    Driven(Box<Attempt>),
    /// This fencer has broadcast the result.
    Announced(Record),
    /// The operation's owner has left. A result may still arrive.
    Abandoned(Record),
    Concluded(Record),
    /// The operation is known only from a peer's history, perhaps as pending, and is never concluded here (rule F2).
    Copied(Record),
}

/// The work of the devices after the target's lease or its return has decided the operation (rule F11).
#[derive(Clone, Debug)]
enum Remainder {
    None,
    /// This fencer drives it.
    Driven(Box<Attempt>),
    /// Another one does, or it is over. A local agent may still run for it.
    Observed,
}

#[derive(Clone, Debug)]
pub(super) struct Operation {
    order: Order,
    progress: Progress,
    remainder: Remainder,
    /// IDs of the operations merged into this one.
    merged: Vec<String>,
    /// Whether the target has rejoined during the operation.
    has_target_returned: bool,
    /// `None` until a step or a merge has needed it.
    total_timeout_s: Option<u32>,
}

impl Operation {
    pub fn new(order: Order) -> Operation {
        Operation {
            order,
            progress: Progress::Observed,
            remainder: Remainder::None,
            merged: Vec::new(),
            has_target_returned: false,
            total_timeout_s: None,
        }
    }

    pub fn from_history(id: String, entry: HistoryEntry, now: Now) -> Operation {
        let HistoryEntry { state, result, delegate, completed, reason, .. } = entry;
        let client = ClientStamp { name: entry.client_name, ..ClientStamp::default() };
        let order =
            Order { client, reason, ..Order::new(id, &entry.target, &entry.action, &entry.origin, now) };
        Operation {
            progress: Progress::Copied(Record { state, result, delegate, completed, noted: now }),
            ..Operation::new(order)
        }
    }

    pub fn order(&self) -> &Order {
        &self.order
    }

    /// Whether this fencer asks its peers for the operation's steps.
    pub fn is_driven(&self) -> bool {
        matches!(self.progress, Progress::Driven(_)) || matches!(self.remainder, Remainder::Driven(_))
    }

    pub fn is_overtaken(&self) -> bool {
        !matches!(self.remainder, Remainder::None)
    }

    /// Records that the broadcast result leaves the devices at work.
    pub fn mark_overtaken(&mut self) {
        if !self.is_overtaken() {
            self.remainder = Remainder::Observed;
        }
    }

    pub fn has_target_returned(&self) -> bool {
        self.has_target_returned
    }

    /// Whether this operation's result will also answer that order (rule F2).
    pub fn covers(&self, new: &Order, nodes: &Nodes, now: Now) -> bool {
        let own = &self.order;
        matches!(self.progress, Progress::Observed | Progress::Driven(_))
            && (own.targets(&new.target) || flaw::has(Flaw::MergesOtherTargets))
            && own.action == new.action
            && own.client_name() != new.client_name()
            && (!self.has_target_returned || flaw::has(Flaw::MergesAfterReturn))
            // Self-fencing is relayed, and an operation whose owner is lost never completes.
            && !own.targets(&own.origin)
            && nodes.is_active(&own.origin)
            && self.total_timeout_s.is_none_or(|total_s| own.age(now).as_secs() <= total_s.into())
    }

    /// Whether a device may yet turn this node on for the operation.
    pub fn may_turn_on(&self, node: &str, now: Now) -> bool {
        let is_open = |record: &Record| {
            let is_unanswered = matches!(record.result.reason.as_deref(), Some(OWNER_LOST | ON_UNCONFIRMED))
                || (self.order.action == FenceAction::On && !record.result.is_ok());
            is_unanswered && now.instant.since(record.noted.instant).as_secs() < OPEN_ON_MAX_S
        };
        self.order.targets(node)
            && self.order.action != FenceAction::Off
            && (self.is_pending() || self.record().is_some_and(is_open))
    }

    /// Merges a new operation into this one, and returns their total timeout.
    pub fn absorb(&mut self, new: &mut Operation) -> u32 {
        let estimate_s = new.order.timeout_s.saturating_add(u32::try_from(new.order.delay_s).unwrap_or(0));
        let total_s = *self.total_timeout_s.get_or_insert(with_margin(estimate_s));
        self.merged.push(new.order.id.clone());
        (new.progress, new.total_timeout_s) = (Progress::Merged { is_own: false }, Some(total_s));
        total_s
    }

    /// Releases the operations that were merged into this one.
    pub fn take_merged(&mut self) -> Vec<String> {
        std::mem::take(&mut self.merged)
    }

    /// Makes this fencer the owner of a new operation.
    pub fn own(&mut self, around: Surroundings<'_>) {
        match (&mut self.progress, self.total_timeout_s) {
            (Progress::Merged { is_own }, Some(total_s)) => {
                *is_own = true;
                self.order.notify_timeout(around.io, around.nodes, total_s);
            }
            (Progress::Observed, _) => self.drive(around),
            _ => {}
        }
    }

    /// The operation that this one was merged into will not answer it.
    pub fn released(&mut self, around: Surroundings<'_>) {
        if matches!(self.progress, Progress::Merged { is_own: true }) {
            self.drive(around);
        }
    }

    fn drive(&mut self, around: Surroundings<'_>) {
        let Operation { order, total_timeout_s, .. } = self;
        let mut attempt = Box::new(Attempt::new(order, around.nodes));
        Driver { attempt: &mut attempt, total_timeout_s, order, around }.begin();
        self.progress = Progress::Driven(attempt);
    }

    /// Advances an operation that this fencer drives. Returns whether it has ended, so that its result must be broadcast.
    #[must_use]
    pub fn apply(&mut self, event: Event<'_>, around: Surroundings<'_>) -> bool {
        let Operation { progress, remainder, order, total_timeout_s, .. } = self;
        if let Remainder::Driven(attempt) = remainder {
            if (Driver { attempt, total_timeout_s, order, around }).apply(event).is_break() {
                *remainder = Remainder::Observed;
            }
            return false;
        }
        let Progress::Driven(attempt) = progress else { return false };
        let now = around.io.now;
        let flow = Driver { attempt, total_timeout_s, order, around }.apply(event);
        if attempt.is_overtaken() {
            *remainder = Remainder::Driven(attempt.clone());
        }
        // The reply to the client repeats them.
        order.options = attempt.options();
        let delegate = attempt.delegate().map(str::to_owned);
        flow.break_value().is_some_and(|result| self.decide(result, delegate, now))
    }

    /// Sets the result, which must be broadcast. Returns false if there is one already.
    #[must_use]
    pub fn decide(&mut self, result: ActionResult, delegate: Option<String>, now: Now) -> bool {
        let result = if flaw::has(Flaw::FailedFencingIsSuccess) {
            ActionResult::fenced(OffEvidence::Device)
        } else {
            result
        };
        let is_open = self.record().is_none();
        if is_open {
            self.progress = Progress::Announced(Record::new(result, delegate, now));
        }
        is_open
    }

    /// Takes the broadcast result. Returns false if it comes too late.
    #[must_use]
    pub fn conclude(&mut self, result: ActionResult, delegate: Option<String>, now: Now) -> bool {
        let is_open = !matches!(self.progress, Progress::Concluded(_) | Progress::Copied(_));
        if is_open {
            self.progress = Progress::Concluded(Record::new(result, delegate, now));
        }
        is_open
    }

    /// Fails a pending operation of another fencer (rule F1).
    pub fn owner_left(&mut self, now: Now) {
        let result = ActionResult::not_done(ExecStatus::Error, OWNER_LOST);
        let record = Record::new(result, self.delegate().map(str::to_owned), now);
        self.progress = match self.progress {
            Progress::Copied(_) => Progress::Copied(record),
            _ => Progress::Abandoned(record),
        };
    }

    pub fn target_returned(&mut self) {
        self.has_target_returned = true;
    }

    fn lacks_evidence(&self, result: &ActionResult) -> bool {
        self.order.action.is_fencing() && result.is_ok() && result.evidence.is_none()
    }

    pub fn validate(&self, io: &Io, nodes: &Nodes) -> Result<(), String> {
        let Order { id, origin, .. } = &self.order;
        if let Remainder::Driven(attempt) = &self.remainder {
            return attempt.validate(id, io);
        }
        match &self.progress {
            Progress::Driven(_) | Progress::Merged { is_own: true } if !nodes.is_local(origin) => {
                Err(format!("operation {id} is owned here, but its origin is {origin}"))
            }
            Progress::Driven(attempt) => attempt.validate(id, io),
            Progress::Announced(Record { result, .. }) if self.lacks_evidence(result) => {
                Err(format!("operation {id} has succeeded without evidence"))
            }
            _ => Ok(()),
        }
    }
}
