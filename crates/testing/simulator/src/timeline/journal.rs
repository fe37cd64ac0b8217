// SPDX-License-Identifier: GPL-2.0-or-later
//! Structured events of a run, recorded for the timeline.

use crate::AnyEvent;
use crate::machines::changes_role;
use execd::core as executor;
use fenced::core as fencer;
use messages::core::{Level, Service};
use model::{ExecStatus, MachineState, OcfCode};
use std::any::Any;
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The events of a run.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    /// Entries in chronological order.
    pub entries: Vec<Entry>,
}

/// A timestamped event on a node.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The time since the start of the run.
    pub at: Duration,
    /// The node ID.
    pub node: u32,
    pub event: Event,
}

/// Kinds of journal events.
#[derive(Clone, Debug)]
pub enum Event {
    /// A daemon started.
    Began(Service),
    /// A daemon exited.
    Ended(Service),
    /// The node lost power.
    PowerLost,
    /// The node was suspended.
    Frozen,
    /// The node resumed.
    Thawed,
    /// The node moved to this network partition.
    Partition(u32),
    /// A daemon logged a message.
    Log(Service, Level, String),
    /// A resource agent begins.
    Agent(Work),
    /// A fence agent begins, to cut a node's power.
    Switch(Work),
    /// A daemon sent a message to its peers.
    Sent(Message),
    /// The complete set of a daemon's states after a change.
    States(Service, BTreeSet<MachineState>),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sending and receiving service.
    pub service: Service,
    /// The operation's name on the wire.
    pub task: String,
    /// The reachable recipients.
    pub reaches: Vec<u32>,
}

impl Message {
    pub(crate) fn read(service: Service, message: &Element, reaches: Vec<u32>) -> Message {
        let task = ["crm_task", "cib_op", "st_op", "task"].into_iter().find_map(|name| message.attr(name));
        Message { service, task: task.unwrap_or(message.name()).to_owned(), reaches }
    }
}

/// An agent action and its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Work {
    /// The resource, or the node whose power is cut.
    pub on: String,
    /// `start`, `stop`, `reboot`, …
    pub action: String,
    /// The action's duration.
    pub takes: Duration,
    /// The failure reason; `None` on success.
    pub failure: Option<String>,
}

/// An agent request whose outcome is not known yet.
pub(crate) enum Order {
    Agent { resource: String, action: String, recurs: bool },
    Switch { target: String, action: String },
}

impl Order {
    /// Extracts the agent request from an effect, if it has one.
    pub fn read(effect: &dyn Any) -> Option<Order> {
        if let Some(executor::Effect::Run(run)) = effect.downcast_ref() {
            let recurs = run.parameters.get("CRM_meta_interval").is_some_and(|interval| interval != "0");
            return Some(Order::Agent { resource: run.resource.clone(), action: run.action.clone(), recurs });
        }
        match effect.downcast_ref() {
            Some(fencer::Effect::Run(run)) if matches!(run.action.as_str(), "off" | "reboot") => {
                Some(Order::Switch { target: run.target.clone()?, action: run.action.clone() })
            }
            _ => None,
        }
    }

    /// Returns the event for the request's outcome. Monitors that find no failure are omitted.
    pub fn fulfilled(self, outcomes: &[(Duration, AnyEvent)]) -> Option<Event> {
        let (takes, outcome) = outcomes.first()?;
        match self {
            Order::Agent { resource, action, recurs } => {
                let Some(executor::Event::Exited { rc, status, reason, .. }) = outcome.downcast_ref() else {
                    return None;
                };
                let is_fine = matches!(*rc, OcfCode::OK | OcfCode::RUNNING_PROMOTED)
                    || (*rc == OcfCode::NOT_RUNNING && action == "monitor" && !recurs);
                let failure = match status {
                    ExecStatus::Done if is_fine => None,
                    ExecStatus::Done => Some(reason.clone().unwrap_or_else(|| rc.to_string())),
                    _ => Some(reason.clone().unwrap_or_else(|| status.to_string())),
                };
                let changes = changes_role(&action);
                let work = Work { on: resource, action, takes: *takes, failure };
                (changes || work.failure.is_some()).then_some(Event::Agent(work))
            }
            Order::Switch { target, action } => {
                let Some(fencer::Event::Exited { result, .. }) = outcome.downcast_ref() else { return None };
                let why = || result.reason.clone().unwrap_or_else(|| result.status.to_string());
                let failure = (!result.is_ok()).then(why);
                Some(Event::Switch(Work { on: target, action, takes: *takes, failure }))
            }
        }
    }
}
