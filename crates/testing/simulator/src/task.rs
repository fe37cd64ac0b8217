// SPDX-License-Identifier: GPL-2.0-or-later
//! The operations that a scenario can run, and their syntax.

use operations::core::witness::{Change, Intent};
use operations::{CleanUp, Job, Operation, Restart};
use std::fmt;

/// The part of a simulated record's URL before its number.
pub(crate) const WITNESS_FOLDER: &str = "witness";
/// The time for which `disarm` suspends fencing.
const DISARMED_S: u32 = 300;

/// A command that changes the running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    Stop(String),
    Start(String),
    /// A resource, or all.
    CleanUp(Option<String>),
    /// Begins or ends the maintenance of the cluster.
    Maintain(bool),
    ConfirmOff(String),
    /// Adds, replaces or removes the witness.
    Witness(Option<Intent>),
    /// Lets a lone node go on without the witness.
    Override,
    /// Tests a node's fence device for real, or its watchdog if it has none.
    Prove(String),
    /// Suspends or resumes fencing.
    Disarm(bool),
    /// The wait that follows a change of a resource's configuration.
    Settle(String),
    /// A resource, on one node or wherever it runs.
    Restart(String, Option<String>),
    RollingRestart(String),
    /// A resource, to this node or the best other.
    Move(String, Option<String>),
    Drain(String),
    Undrain(String),
    /// Restarts these nodes by a command with this exit code. Only with 0 does it reboot its node.
    Update(i32, Vec<String>),
}

impl Task {
    pub(crate) fn parse(words: &[&str]) -> Result<Task, String> {
        let own = |word: &&str| (*word).to_owned();
        Ok(match words {
            ["restart", resource, node @ ..] if node.len() < 2 => {
                Task::Restart(own(resource), node.first().map(own))
            }
            ["stop", resource] => Task::Stop(own(resource)),
            ["start", resource] => Task::Start(own(resource)),
            ["cleanup", resource @ ..] if resource.len() < 2 => Task::CleanUp(resource.first().map(own)),
            ["maintenance", word @ ("on" | "off")] => Task::Maintain(*word == "on"),
            ["confirm-off", node] => Task::ConfirmOff(own(node)),
            ["witness", "add"] => Task::Witness(Some(Intent::Add)),
            ["witness", "replace"] => Task::Witness(Some(Intent::Replace)),
            ["witness", "remove"] => Task::Witness(None),
            ["witness", "override"] => Task::Override,
            ["disarm"] => Task::Disarm(true),
            ["arm"] => Task::Disarm(false),
            ["settle", resource] => Task::Settle(own(resource)),
            ["prove", node] => Task::Prove(own(node)),
            ["roll", resource] => Task::RollingRestart(own(resource)),
            ["move", resource, node @ ..] if node.len() < 2 => {
                Task::Move(own(resource), node.first().map(own))
            }
            ["drain", node] => Task::Drain(own(node)),
            ["undrain", node] => Task::Undrain(own(node)),
            ["update", code, nodes @ ..] if !nodes.is_empty() => Task::Update(
                code.parse().map_err(|_| format!("'{code}' is no exit code"))?,
                nodes.iter().map(own).collect(),
            ),
            _ => return Err(format!("'{}' is no operation", words.join(" "))),
        })
    }

    pub(crate) fn job(&self) -> Job {
        let operation = match self.clone() {
            Task::Stop(resource) => Operation::Stop { resources: vec![resource] },
            Task::Start(resource) => Operation::Start { resources: vec![resource] },
            Task::CleanUp(resource) => Operation::CleanUp(CleanUp { resource, ..CleanUp::default() }),
            Task::Maintain(is_on) => Operation::Maintenance { name: None, is_on },
            Task::ConfirmOff(node) => Operation::ConfirmOff { node },
            Task::Witness(None) => Operation::Witness(Change::Remove),
            Task::Witness(Some(intent)) => {
                Operation::Witness(Change::Adopt { intent, folder: WITNESS_FOLDER.to_owned() })
            }
            Task::Override => Operation::Witness(Change::Override),
            Task::Disarm(true) => Operation::Disarm { duration_s: DISARMED_S },
            Task::Disarm(false) => Operation::Arm,
            Task::Settle(resource) => Operation::Settle { resources: vec![resource] },
            Task::Prove(node) => Operation::Prove { node: node.into(), by_watchdog: false },
            Task::Restart(resource, node) => {
                Operation::Restart(Restart { resource, node, ..Restart::default() })
            }
            Task::RollingRestart(resource) => Operation::RollingRestart { resource },
            Task::Move(resource, to) => Operation::Move { resource, to, from: None, force: false },
            Task::Drain(node) => Operation::Drain { node, force: false },
            Task::Undrain(node) => Operation::Undrain { node },
            Task::Update(code, nodes) => {
                Operation::RestartNodes { nodes, command: code.to_string(), force: false }
            }
        };
        Job { operation, timeout: None }
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Task::Stop(resource) => write!(f, "stop {resource}"),
            Task::Start(resource) => write!(f, "start {resource}"),
            Task::CleanUp(None) => write!(f, "cleanup"),
            Task::CleanUp(Some(resource)) => write!(f, "cleanup {resource}"),
            Task::Maintain(is_on) => write!(f, "maintenance {}", if *is_on { "on" } else { "off" }),
            Task::ConfirmOff(node) => write!(f, "confirm-off {node}"),
            Task::Witness(Some(Intent::Add)) => write!(f, "witness add"),
            Task::Witness(Some(Intent::Replace)) => write!(f, "witness replace"),
            Task::Witness(None) => write!(f, "witness remove"),
            Task::Override => write!(f, "witness override"),
            Task::Disarm(true) => write!(f, "disarm"),
            Task::Disarm(false) => write!(f, "arm"),
            Task::Settle(resource) => write!(f, "settle {resource}"),
            Task::Prove(node) => write!(f, "prove {node}"),
            Task::Restart(resource, None) => write!(f, "restart {resource}"),
            Task::Restart(resource, Some(node)) => write!(f, "restart {resource} {node}"),
            Task::RollingRestart(resource) => write!(f, "roll {resource}"),
            Task::Move(resource, None) => write!(f, "move {resource}"),
            Task::Move(resource, Some(node)) => write!(f, "move {resource} {node}"),
            Task::Drain(node) => write!(f, "drain {node}"),
            Task::Undrain(node) => write!(f, "undrain {node}"),
            Task::Update(code, nodes) => write!(f, "update {code} {}", nodes.join(" ")),
        }
    }
}
