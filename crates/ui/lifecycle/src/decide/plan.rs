// SPDX-License-Identifier: GPL-2.0-or-later
//! A plan, its steps, and the findings of the checks before it.

use super::facts::{Live, Machine};
use super::request::Request;
use super::view::{Presence, Purpose};
use core::net::{IpAddr, SocketAddr};
use corosync_conf::Conf;
use model::{ExitCode, NodeName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub const RELOAD_HINT: &str = "see journalctl -u corosync, and make sure that each name in the list still resolves to the address that Corosync uses";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// What was found and chosen.
    pub summary: Vec<String>,
    /// Any of these keeps the plan from being carried out.
    pub obstacles: Vec<String>,
    pub warnings: Vec<String>,
    /// The paths of the network that have yet to be checked.
    pub probes: Vec<Probe>,
    pub steps: Vec<Step>,
    /// What the user is asked to accept.
    pub risk: String,
    /// What is left to the user.
    pub afterwards: Vec<String>,
}

/// The obstacles that end the planning early.
pub type Obstacles = Vec<String>;

impl Plan {
    pub fn refused(obstacles: Obstacles) -> Plan {
        Plan { obstacles, ..Plan::default() }
    }

    pub fn add(&mut self, step: Step) {
        self.steps.extend((!step.parts.is_empty()).then_some(step));
    }

    /// Takes the probes that have not arrived.
    pub fn note_lost(&mut self, lost: &[Probe]) {
        for Probe { from, to, source, target, is_needed } in lost {
            let fact = format!(
                "UDP from {from} ({source}) does not reach {to} ({}) on port {}",
                target.ip(),
                target.port()
            );
            let remedy = "open it, as firewalld's service high-availability does";
            match is_needed {
                true => self.obstacles.push(format!("{fact}: {remedy}")),
                false => self.warnings.push(format!("{fact}, so no node can hold a lease: {remedy}")),
            }
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Probe {
    pub from: NodeName,
    pub to: NodeName,
    pub source: IpAddr,
    pub target: SocketAddr,
    /// Corosync needs it, as opposed to the leases.
    pub is_needed: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    pub title: String,
    /// Each action happens on all its nodes at once, and before the next.
    pub parts: Vec<(Vec<NodeName>, Action)>,
}

impl Step {
    pub fn new(title: impl Into<String>) -> Step {
        Step { title: title.into(), parts: Vec::new() }
    }

    pub fn then<'n>(mut self, nodes: impl IntoIterator<Item = &'n NodeName>, action: Action) -> Step {
        let nodes = Vec::from_iter(nodes.into_iter().cloned());
        self.parts.extend((!nodes.is_empty()).then_some((nodes, action)));
        self
    }

    pub fn ask<'n>(self, nodes: impl IntoIterator<Item = &'n NodeName>, request: Request) -> Step {
        self.then(nodes, Action::Ask(request))
    }

    pub fn has(&self, is_wanted: fn(&Request) -> bool) -> bool {
        self.parts.iter().any(|(_, action)| matches!(action, Action::Ask(request) if is_wanted(request)))
    }

    pub fn until<'n>(self, nodes: impl IntoIterator<Item = &'n NodeName>, goal: Goal) -> Step {
        self.then(nodes, Action::Await(goal))
    }

    /// Ends the command unless these nodes are still online. The plan may be old by now, and the next action takes a vote away.
    pub fn while_online(self, nodes: &[NodeName]) -> Step {
        self.then(nodes.first(), Action::Demand(Goal::Online(nodes.to_vec())))
    }

    /// Ends the command if a machine's ring has lost a member or its token since the survey.
    pub fn while_ring_stays(self, machine: &Machine) -> Step {
        let Some(ring) = &machine.facts.live.ring else { return self };
        let goal = Goal::Undisturbed { members: ring.members.clone(), token_losses: ring.token_losses };
        self.then([&machine.name], Action::Demand(goal))
    }

    /// Stops the cluster software. All nodes stop their resources before the first takes its vote away.
    pub fn stop(self, nodes: &[NodeName]) -> Step {
        self.ask(nodes, Request::StopPacemaker).ask(nodes, Request::StopCorosync)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Action {
    Ask(Request),
    Await(Goal),
    /// Like `Await`, but fails at once.
    Demand(Goal),
    /// Lets the time pass in which a fault would show.
    Linger {
        ms: u64,
    },
    /// Writes a backup from the node to a folder of this machine.
    Save {
        folder: String,
    },
    /// Writes the next key for Corosync: that of a node, or else a new one.
    StageKey {
        source: Option<NodeName>,
        path: String,
    },
    /// Awaits [`Goal::WitnessKey`] for the key in one node's CIB. Another's may not show the last change yet.
    AwaitWitnessKey {
        of: NodeName,
    },
    /// `Request::Install` with the shared files of a node; without one, with the new keys of this run.
    Install {
        source: Option<NodeName>,
        sbd: Option<String>,
        conf: String,
    },
}

/// A state that a node has to report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Goal {
    /// Corosync has the node list of this file.
    Loaded(String),
    /// These IDs are members of Corosync.
    InRing(Vec<u32>),
    /// Corosync works with these values, by their keys below `totem`.
    Adopted(BTreeMap<String, u64>),
    /// Corosync still has these members, and has lost its token no more often.
    Undisturbed { members: BTreeSet<u32>, token_losses: u64 },
    /// This link is up to these IDs.
    Connected(u8, Vec<u32>),
    /// The CIB has the node.
    Known(NodeName),
    /// The cluster has quorum, and these nodes have joined.
    Online(Vec<NodeName>),
    /// The witness would decide a split between these nodes.
    WitnessReady(Vec<NodeName>),
    /// The arbiter uses no key but the one with this digest.
    WitnessKey(Option<String>),
    /// Like `Online`, for the IDs of nodes that need not boot first.
    Joined(Vec<u32>),
    /// No resource is active but fence devices.
    NothingRuns,
    /// These nodes are still online after the stop of the services.
    Unharmed(Vec<NodeName>),
    /// Each node that is online is in standby.
    AllInStandby,
    /// No node has the standby of a stop.
    NoStopStandby,
    /// The resources run as they are configured.
    Serving,
}

impl Goal {
    pub fn is_reached(&self, live: &Live) -> bool {
        let (ring, view) = (live.ring.as_ref(), live.view.as_ref());
        match self {
            Goal::Loaded(text) => ring
                .is_some_and(|ring| !ring.has_refused_reload && ring.entries() == Conf::new(text).entries()),
            Goal::InRing(ids) => ring.is_some_and(|ring| ids.iter().all(|id| ring.members.contains(id))),
            // Corosync does not publish the effective value of every key.
            Goal::Adopted(values) => ring.is_some_and(|ring| {
                values.iter().all(|(key, value)| ring.effective.get(key).is_none_or(|it| it == value))
            }),
            Goal::Undisturbed { members, token_losses } => ring
                .is_some_and(|ring| ring.members.is_superset(members) && ring.token_losses <= *token_losses),
            Goal::Connected(link, ids) => ring.is_some_and(|ring| {
                ids.iter().all(|id| ring.local_id() == Some(*id) || ring.connections.contains(&(*id, *link)))
            }),
            Goal::Known(name) => view.is_some_and(|view| view.nodes.contains_key(name)),
            Goal::Online(names) => {
                view.is_some_and(|view| view.is_quorate && names.iter().all(|it| view.is_online(it)))
            }
            Goal::WitnessReady(names) => view.is_some_and(|view| view.is_witness_ready(names)),
            Goal::WitnessKey(wanted) => {
                live.stored_witness_key.is_none() || live.stored_witness_key == *wanted
            }
            Goal::Joined(ids) => {
                view.is_some_and(|view| view.is_quorate && ids.iter().all(|id| view.has_joined(*id)))
            }
            Goal::NothingRuns => view.is_some_and(|view| view.active.is_empty()),
            Goal::Unharmed(nodes) => view.is_some_and(|view| nodes.iter().all(|node| view.is_online(node))),
            Goal::AllInStandby => view.is_some_and(|view| {
                view.nodes.values().all(|it| it.is_standby || it.presence != Presence::Online)
            }),
            Goal::NoStopStandby => {
                view.is_some_and(|view| view.nodes.values().all(|it| it.held_for != Some(Purpose::Stop)))
            }
            Goal::Serving => view.is_some_and(|view| view.problems.is_empty()),
        }
    }

    /// The code with which the command ends if it is not reached.
    pub fn exit_code(&self) -> ExitCode {
        if matches!(self, Goal::NothingRuns | Goal::Unharmed(_) | Goal::Serving) {
            ExitCode::ERROR
        } else {
            ExitCode::TIMEOUT
        }
    }

    /// Says what is wrong if it is not reached.
    pub fn failure(&self, live: &Live) -> String {
        let view = live.view.as_ref();
        match self {
            Goal::WitnessKey(_) => {
                "the arbiter has not taken the witness's key; see systole witness".to_owned()
            }
            Goal::Joined(_) => {
                "the nodes have not all joined a cluster with quorum; see systole status".to_owned()
            }
            Goal::NothingRuns => format!(
                "these resources have not stopped: {}; see systole status. All others stay stopped until you run: systole cluster start",
                view.map(|view| view.active.join(", ")).unwrap_or_default()
            ),
            Goal::Unharmed(nodes) => format!(
                "the cluster has lost {} while its services stopped, as by the fencing after a failed stop; see systole history",
                NodeName::list(nodes.iter().filter(|node| !view.is_some_and(|view| view.is_online(node))))
            ),
            Goal::AllInStandby | Goal::NoStopStandby => {
                "the cluster has not recorded the change of standby; see journalctl -u pacemaker".to_owned()
            }
            Goal::Serving => format!(
                "the cluster runs, but {}; see systole explain",
                view.map(|view| view.problems.join("; ")).unwrap_or_default()
            ),
            Goal::Loaded(_) => {
                format!("Corosync has not loaded the new node list; {RELOAD_HINT}")
            }
            Goal::InRing(_) => {
                "Corosync does not reach all nodes; check the firewalls, and see journalctl -u corosync"
                    .to_owned()
            }
            Goal::Adopted(_) => {
                "Corosync has not adopted the timeouts; see journalctl -u corosync".to_owned()
            }
            Goal::Undisturbed { .. } => {
                "the ring has lost its token or a node; see journalctl -u corosync".to_owned()
            }
            Goal::Connected(link, _) => {
                format!("link {link} is not up to all nodes; see corosync-cfgtool -s")
            }
            Goal::Known(name) => format!("the cluster has not noticed {name}; see journalctl -u pacemaker"),
            Goal::Online(names) => {
                format!("the cluster does not show all of {} as online; see crm_mon", NodeName::list(names))
            }
            Goal::WitnessReady(_) => {
                "the witness is not ready; see systole witness, and repair it or add --witness".to_owned()
            }
        }
    }
}
