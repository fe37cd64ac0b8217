// SPDX-License-Identifier: GPL-2.0-or-later
//! The inputs and outputs of an operation.

use super::proof::{FencerAccess, Proof};
use super::witness::WitnessAccess;
use advice::replicated::Question;
use advice::verdict::Probes;
use diagnostics::Failure;
use messages::attrd::Body;
use messages::inspection::{Answer, Trial};
use model::{ExitCode, Now};
use scheduler::Cluster;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;
use xml::Element;

/// The goals of a restart's two steps.
pub const STOP: &str = "stop";
pub const START: &str = "start again";

/// The cluster, the clocks and the administrator, as an operation sees them.
pub trait Environment {
    fn now(&self) -> Now;
    fn sleep(&mut self, duration: Duration);
    fn read(&mut self) -> Result<Reading, Failure>;
    /// Changes `old`, which was just read, to `new`. Returns false, and changes nothing, if the guarded part differs by now.
    fn write(&mut self, old: &Element, new: &Element, guard: Guard) -> Result<bool, Failure>;
    /// Whether a cluster acts on the CIB, as none does on a file.
    fn is_live(&self) -> bool;
    /// Asks servers about their replicas. By default none can be reached.
    fn probe(&mut self, _: Vec<Question>) -> Probes {
        Probes::default()
    }
    /// Has the node `observer` run a check once, whose own limit is `timeout`. By default no node can be asked.
    fn run_check(&mut self, _: &Cluster, _observer: &str, _: &Trial, _timeout: Duration) -> Answer {
        Answer::Unknown("no node can be asked".to_owned())
    }
    /// Asks a node to forget this `lrm_resource`. By default no node can be asked.
    fn forget_history(&mut self, _: &Cluster, node: &str, _history: &Element) -> Result<(), Failure> {
        Err(Failure::new(ExitCode::DISCONNECT, format_args!("{node} cannot be asked for a clean-up")))
    }
    /// Sends a request to the attribute manager. By default there is none.
    fn change_attributes(&mut self, _: Body) -> Result<(), Failure> {
        Err(Failure::new(ExitCode::DISCONNECT, "the attribute manager cannot be asked"))
    }
    /// Tells the fencer that a node is off. By default there is none.
    fn confirm_off(&mut self, _node: &str) -> Result<(), Failure> {
        Err(Failure::new(ExitCode::DISCONNECT, "the fencer cannot be asked"))
    }
    /// By default no witness can be reached.
    fn witness(&mut self) -> Result<&mut (dyn WitnessAccess + '_), Failure> {
        Err(Failure::new(ExitCode::DISCONNECT, "no witness can be asked"))
    }
    /// Gives access to the fence devices and watchdogs, for a test. By default there is none.
    fn fencer(&mut self) -> Result<&mut (dyn FencerAccess + '_), Failure> {
        Err(Failure::new(ExitCode::DISCONNECT, "the fencer cannot be asked"))
    }
    fn local_node(&self) -> Option<String>;
    /// Returns the last request to end the operation.
    fn interruption(&self) -> Option<Interruption>;
    fn report(&mut self, event: Event);
    /// Starts the administrator's command for a node.
    fn start_command(&mut self, command: &str, node: &str) -> Result<(), Failure>;
    /// Returns that command's output since the last call, and its end unless it still runs.
    fn poll_command(&mut self) -> Result<(String, Option<CommandEnd>), Failure>;
}

/// The CIB, as far as the user may read it.
pub struct Reading {
    pub cib: Element,
    /// ACLs hide some of it.
    pub is_partial: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interruption {
    /// Ctrl-C.
    Cancel,
    /// The worker itself is told to exit.
    Terminate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandEnd {
    Exit(i32),
    Signal(i32),
}

impl fmt::Display for CommandEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CommandEnd::Exit(code) => write!(f, "exit status: {code}"),
            CommandEnd::Signal(number) => write!(f, "signal: {number}"),
        }
    }
}

/// The part of the CIB that must be unchanged since it was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    Nothing,
    Configuration,
    /// The configuration and the status.
    Everything,
}

/// The progress of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// The first change is made.
    Begun,
    /// The `target-role` of a restart's `role_holders` is set to `stopped`.
    Disabled,
    /// Their `target-role` is restored.
    Enabled,
    /// A step has begun, and waits for these resources or nodes to do `goal`.
    Waiting {
        goal: String,
        names: Vec<String>,
    },
    /// The step has failed, and these have not done `goal`.
    GaveUp {
        goal: String,
        names: Vec<String>,
    },
    Note(String),
    /// A fencing test has passed.
    Proved(Proof),
}

impl Event {
    /// Returns the line that shows it to the user.
    pub fn line(self) -> Option<String> {
        match self {
            Event::Waiting { goal, names } if !names.is_empty() => {
                Some(format!("Waiting for {} to {goal}", super::listed(names)))
            }
            Event::Note(note) => Some(note),
            Event::Begun
            | Event::Disabled
            | Event::Enabled
            | Event::Waiting { .. }
            | Event::GaveUp { .. }
            | Event::Proved(_) => None,
        }
    }
}
