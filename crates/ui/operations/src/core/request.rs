// SPDX-License-Identifier: GPL-2.0-or-later
//! The operations, as the worker gets them.

use super::{CleanUp, Promotion, witness};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The precautions of a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Care {
    /// The restart hands a promoted role over, ends at the first failure, and waits for monitors and replicas.
    #[default]
    Full,
    /// Like Pacemaker's `crm_resource --restart`, it ends as soon as the resources are active again.
    AsPacemaker,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restart {
    pub resource: String,
    /// Restricts a clone or bundle to its instances on this node.
    pub node: Option<String>,
    /// With a node, only demotes the instance there.
    pub is_demotion: bool,
    pub care: Care,
    /// The resources whose `target-role` is to stop it, as in Pacemaker. If that would not, a hold does.
    pub role_holders: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Start {
        resources: Vec<String>,
    },
    Stop {
        resources: Vec<String>,
    },
    /// Waits until the cluster has acted on a change. Fails if one of these resources should run, and does not.
    Settle {
        resources: Vec<String>,
    },
    /// Waits until the cluster has nothing to do, whatever runs then.
    Rest,
    /// Sets a cluster option.
    SetOption {
        name: String,
        value: String,
    },
    /// Sets a node's permanent attributes or, for `None`, deletes them.
    SetAttributes {
        node: String,
        values: Vec<(String, Option<String>)>,
    },
    Witness(witness::Change),
    /// Resets a node in standby, and records what that has shown. Its watchdog does it if `by_watchdog`, or if nothing else could.
    Prove {
        node: NodeName,
        by_watchdog: bool,
    },
    /// `name` is a node or a resource; `None` is the cluster.
    Maintenance {
        name: Option<String>,
        is_on: bool,
    },
    CleanUp(CleanUp),
    ConfirmOff {
        node: String,
    },
    Disarm {
        duration_s: u32,
    },
    Arm,
    Promote(Promotion),
    /// Ends the replay of the archive that an earlier `Promote` has begun.
    WithdrawConsent {
        resource: String,
        node: String,
    },
    Restore {
        resource: String,
        node: String,
    },
    Restart(Restart),
    /// Restarts a resource on one node after the other.
    RollingRestart {
        resource: String,
    },
    /// `force` moves a resource that would move back.
    Move {
        resource: String,
        to: Option<String>,
        from: Option<String>,
        force: bool,
    },
    /// Moves services to their standbys and back. `names` select resources and nodes.
    Drill {
        names: Vec<String>,
    },
    /// `force` stops resources that cannot run elsewhere.
    Drain {
        node: String,
        force: bool,
    },
    Undrain {
        node: String,
    },
    /// Drains one node after the other, and runs a shell command that restarts it. No nodes means all cluster nodes.
    RestartNodes {
        nodes: Vec<String>,
        command: String,
        force: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    pub operation: Operation,
    /// The longest time without progress; `None` derives it from the resources' timeouts.
    pub timeout: Option<Duration>,
}

impl From<Operation> for Job {
    fn from(operation: Operation) -> Job {
        Job { operation, timeout: None }
    }
}

impl Job {
    /// Returns the name under which to change the CIB. After a change of the nodes or the status by a client that is not
    /// in `messages::cib::SAFE_CLIENTS`, the DC calls an election.
    pub const fn client(&self) -> &'static str {
        match self.operation {
            Operation::Restart(_) | Operation::RollingRestart { .. } | Operation::Move { .. } => {
                "crm_resource"
            }
            Operation::Start { .. } => "systole-start",
            Operation::Stop { .. } => "systole-stop",
            Operation::Disarm { .. } | Operation::Arm => "systole-disarm",
            Operation::Witness(_) => "systole-witness",
            Operation::Prove { .. } => "systole-rehearse",
            Operation::Settle { .. }
            | Operation::Rest
            | Operation::CleanUp(_)
            | Operation::ConfirmOff { .. }
            | Operation::Promote(_)
            | Operation::WithdrawConsent { .. }
            | Operation::Restore { .. } => "systole",
            Operation::Drill { .. }
            | Operation::SetOption { .. }
            | Operation::SetAttributes { .. }
            | Operation::Maintenance { .. }
            | Operation::Drain { .. }
            | Operation::Undrain { .. }
            | Operation::RestartNodes { .. } => "crm_attribute",
        }
    }
}
