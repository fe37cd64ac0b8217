// SPDX-License-Identifier: GPL-2.0-or-later
//! The ground truth of a simulated cluster: active resources, power and disk contents.
//!
//! The effects of agent actions are recorded as ordered facts, independently of the cluster's view, for `checks` to
//! verify. Submodules simulate resource `agents` and their `results`, fence devices (`power`), `sbd`, containers
//! (`guests`), the surroundings of `services`, `disks` and the daemons' `programs`.

mod agents;
mod changes;
mod definitions;
mod disks;
mod guests;
mod power;
mod programs;
mod results;
mod sbd;
mod second_copies;
mod services;
mod trace;
mod units;

pub use disks::Disk;
pub(crate) use disks::Image;
pub use programs::boot;

use crate::checks;
use crate::fault::Part;
use crate::topology::Topology;
use ::agents::Finder;
use cib::store::{AsideWrite, StoredMetadata};
use execd::core::{Instances, Orphan};
use messages::fencer::{Announcement, SbdState};
use model::{Instant, OcfCode, Role};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// A ground-truth event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    /// The virtual time of the event.
    pub at: Instant,
    /// The affected node.
    pub node: String,
    /// The kind of event.
    pub what: What,
}

/// Kinds of facts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// A start has begun; the resource may be active.
    Starting(String),
    /// A resource runs.
    Started(String),
    /// A resource was stopped.
    Stopped(String),
    /// A resource crashed.
    Failed(String),
    /// An agent correctly reported a resource as not running.
    Absent(String),
    /// A resource is promoted.
    Promoted(String),
    /// A resource was demoted, and still runs.
    Demoted(String),
    /// The node lost power, for any reason.
    Dead,
    /// The power switch has confirmed that the node has no power.
    Confirmed,
    /// The node booted; nothing from before is still running.
    Booted,
    /// The node's controller learned that it has no quorum.
    Outvoted,
    /// The node's controller learned that it has quorum.
    Quorate,
    /// The cluster cuts the node's power, or the node resets itself.
    Fenced,
    /// The fabric device has given the node access to the storage.
    Unfenced,
    /// The node was fenced with the fabric device, and has no access to the storage.
    Detached,
}

/// A resource's instance limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowed {
    /// Maximum active instances.
    pub copies: usize,
    /// Maximum promoted instances.
    pub promoted: usize,
}

impl Allowed {
    /// The limits of a primitive.
    pub const ONE: Allowed = Allowed { copies: 1, promoted: 0 };
}

/// A scheduled completion or delayed effect.
#[derive(Clone, Debug)]
enum Due {
    Start {
        node: String,
        resource: String,
    },
    Return {
        node: String,
        resource: String,
    },
    Stop {
        node: String,
        resource: String,
    },
    Demote {
        node: String,
        resource: String,
    },
    Write {
        node: String,
        disk: Box<Disk>,
        aside: Vec<AsideWrite>,
    },
    /// The start job of a unit.
    Job {
        node: String,
        resource: String,
    },
    Note {
        node: String,
        notes: StoredMetadata,
    },
    PowerCut {
        node: String,
        back_after: Option<Duration>,
    },
    Confirm {
        node: String,
    },
    Outlet {
        node: String,
        strip: String,
    },
    Crash {
        node: String,
        resource: String,
    },
    HandOver {
        node: String,
        resource: String,
        target: String,
    },
    Attribute {
        node: String,
        resource: String,
        name: String,
    },
    Exit(checker::Call, OcfCode),
}

/// An event on a machine that has to reach one of its daemons.
#[derive(Clone, Debug)]
pub(crate) enum Signal {
    /// The process or address of a resource is gone.
    Gone { node: String, resource: String },
    /// These units run although the cluster does not run them there.
    SecondCopies { node: String, units: BTreeSet<String> },
    /// An agent sets a node attribute; `None` deletes it.
    Attribute { node: String, name: String, value: Option<u32> },
}

impl Due {
    /// Returns the node that must have power for this to take effect.
    fn needs(&self) -> Option<&str> {
        match self {
            Due::Start { node, .. }
            | Due::Job { node, .. }
            | Due::Return { node, .. }
            | Due::Stop { node, .. }
            | Due::Demote { node, .. }
            | Due::Note { node, .. }
            | Due::Crash { node, .. }
            | Due::HandOver { node, .. }
            | Due::Attribute { node, .. }
            | Due::Exit(checker::Call { node, .. }, _)
            | Due::Write { node, .. } => Some(node),
            Due::PowerCut { .. } | Due::Confirm { .. } | Due::Outlet { .. } => None,
        }
    }
}

/// Machines and what runs on them.
#[derive(Debug, Default)]
pub struct Machines {
    /// The cluster's set-up.
    pub topology: Topology,
    /// Machines that have another name in the node list, with that name.
    pub unames: BTreeMap<String, String>,
    /// Guest nodes whose container runs, with its host.
    guest_hosts: BTreeMap<String, String>,
    /// Machines to power on, with their delays.
    switched_on: Vec<(String, Duration)>,
    /// Outlets that are off: node and power strip.
    outlets_off: BTreeSet<(String, String)>,
    /// Nodes that the fabric device has cut off.
    detached: BTreeSet<String>,
    /// The content of each node's `sbd.state`.
    sbd_states: BTreeMap<String, SbdState>,
    /// How often each machine has lost its power.
    resets: BTreeMap<String, u64>,
    /// The report on leases that each node's SBD has published.
    pub(crate) lease_reports: BTreeMap<String, model::lease::LeaseReport>,
    /// The content of each node's `watchdogs.xml`.
    saved_watchdogs: BTreeMap<String, Vec<Announcement>>,
    second_copies: second_copies::SecondCopies,
    /// The time that each node's ruling adds to its fencer's waits.
    pub(crate) verdict_waits: BTreeMap<String, Duration>,
    /// The parts that are late.
    pub(crate) late: BTreeMap<(String, Part), Duration>,
    /// The arrival of the last late word of each part, which no later one overtakes.
    late_until: BTreeMap<(String, Part), Duration>,
    /// The pact on each node's disk.
    pub(crate) pacts: BTreeMap<String, arbiter::core::Pact>,
    /// Nodes whose slot on the SBD disk tells them to reset.
    pub poisoned: BTreeSet<String>,
    /// Nodes that cannot reach the SBD disk.
    pub without_sbd_disk: BTreeSet<String>,
    /// Active roles, by resource and node.
    running: BTreeMap<String, BTreeMap<String, Role>>,
    /// The definitions that the services were started with, by node and resource.
    definitions: BTreeMap<(String, String), Vec<definitions::Definition>>,
    now: Instant,
    due: BTreeMap<(Instant, u64), Due>,
    sequence: u64,
    /// Running agents by PID, with their completion times.
    agents: BTreeMap<u32, (Instant, String, Orphan)>,
    last_pid: u32,
    /// What the executors have kept in each machine's memory, by node and resource.
    kept_instances: BTreeMap<String, BTreeMap<String, Instances>>,
    /// Resolves agent paths.
    finder: Finder,
    /// Each node's stored CIB.
    pub disks: BTreeMap<String, Disk>,
    /// Each node's files of configurations that are set aside, by ID.
    pub set_aside: BTreeMap<String, BTreeMap<String, Element>>,
    pub defeats: Vec<checks::Defeat>,
    /// The journal of each node's attribute manager.
    attrd_journals: BTreeMap<String, String>,
    /// The initial CIB, installed on disks that have none.
    pub installed: Option<Element>,
    /// Nodes that were given a blank disk instead.
    blank: BTreeSet<String>,
    /// The time at which each node's disk completes its queued writes.
    busy_until: BTreeMap<String, Instant>,
    /// Write latency of slow disks, by node.
    pub slow_disks: BTreeMap<String, Duration>,
    /// Disks that have no room left.
    pub full_disks: BTreeSet<String>,
    /// Durations of slow actions, by resource and action.
    pub slow: BTreeMap<(String, String), Duration>,
    /// Resources whose start cannot be killed, with the time from timeout to completion.
    pub unkillable: BTreeMap<String, Duration>,
    /// Units whose start job waits, with that time.
    pub queued: BTreeMap<String, Duration>,
    /// Resources whose agent falsely reports a successful start.
    pub not_started: BTreeSet<String>,
    /// Resources whose agent falsely reports a successful stop.
    pub not_stopped: BTreeSet<String>,
    /// Healthy resources whose monitor fails intermittently.
    pub moody: BTreeSet<String>,
    /// Scheduler inputs by file name; `None` if not recorded.
    pub inputs: Option<BTreeMap<String, String>>,
    facts: Vec<Fact>,
    /// Nodes without power.
    dead: BTreeSet<String>,
    switched_off: Vec<(String, Option<Duration>)>,
    /// Remaining fencing failures, by target. Until then, its switch answers no query either.
    pub stuck: BTreeMap<String, u32>,
    /// Nodes whose switch has failed, and has not worked since.
    pub switch_failed: BTreeSet<String>,
    /// Durations of slow fencing, by target.
    pub slow_switch: BTreeMap<String, Duration>,
    /// Nodes whose switch reports success without cutting the power.
    pub lying_switch: BTreeSet<String>,
    /// Nodes whose switch cuts the power, and reports a failure.
    pub misreporting_switch: BTreeSet<String>,
    /// The duration of a reboot; `None` if the machine stays off.
    pub reboot_takes: Option<Duration>,
    /// The normal duration of an action that changes a role; `None` for 20 ms.
    pub agents_take: Option<Duration>,
    /// Resources whose start fails on a node.
    pub start_fails: BTreeSet<(String, String)>,
    /// Resources whose stop fails on a node: they run on.
    pub stop_fails: BTreeSet<(String, String)>,
    /// Resources whose probe and stop fail on a node, whether or not they run there.
    pub probe_fails: BTreeSet<(String, String)>,
    /// The guests and nodes for which the check before a live migration fails.
    pub missing_files: BTreeSet<(String, String)>,
    /// Resources that may run on more nodes than one.
    pub allowed: BTreeMap<String, Allowed>,
    /// Whether executors watch their resources for events.
    pub has_watches: bool,
    /// Durations of slow boots, by node.
    pub slow_boots: BTreeMap<String, Duration>,
    /// The nodes that the cluster has fenced, or tried to.
    pub fence_targets: BTreeSet<String>,
    pub surroundings: services::Surroundings,
    /// The last value that an agent gave each attribute, by node and name.
    attributes: BTreeMap<(String, String), Option<u32>>,
    pub(crate) signals: Vec<Signal>,
    pub(crate) checker: checker::Checker,
}

impl Machines {
    /// Returns the ground-truth events, in order.
    pub fn facts(&self) -> &[Fact] {
        &self.facts
    }

    /// Returns the safety violations so far.
    pub fn broken_laws(&self) -> Vec<String> {
        checks::always(&self.facts, &self.allowed).iter().map(ToString::to_string).collect()
    }

    /// The nodes on which a resource runs.
    pub fn runs_on(&self, resource: &str) -> Vec<&str> {
        let on = self.running.get(resource).into_iter().flatten();
        on.map(|(node, _)| node.as_str()).collect()
    }

    /// Whether anything runs on a node.
    pub fn serves(&self, node: &str) -> bool {
        self.running.values().any(|on| on.contains_key(node))
    }

    /// The nodes on which a resource is promoted.
    pub fn promoted_on(&self, resource: &str) -> Vec<&str> {
        let on = self.running.get(resource).into_iter().flatten();
        on.filter(|(_, role)| **role == Role::Promoted).map(|(node, _)| node.as_str()).collect()
    }

    /// Crashes all instances of a resource. With `back_after`, they restart outside cluster control (as under systemd),
    /// unless an agent acts on them first.
    pub fn fail(&mut self, resource: &str, back_after: Option<Duration>) {
        let at = self.now;
        for node in self.running.get(resource).cloned().unwrap_or_default().into_keys() {
            self.crashed(at, &node, resource);
            if let Some(away) = back_after {
                self.later(at + away, Due::Return { node, resource: resource.to_owned() });
            }
        }
    }

    /// Starts a resource outside cluster control.
    pub fn start_by_hand(&mut self, resource: &str, node: &str) {
        if self.has_power(node) && self.role_on(resource, node).is_none() {
            self.signals.extend(self.second_copies.start(node, resource));
            self.started(self.now, node, resource);
        }
    }

    fn crashed(&mut self, at: Instant, node: &str, resource: &str) {
        if self.running.get_mut(resource).is_some_and(|nodes| nodes.remove(node).is_some()) {
            self.fact(at, node, What::Failed(resource.to_owned()));
            self.container_ended(node, resource);
            self.signals.push(Signal::Gone { node: node.to_owned(), resource: resource.to_owned() });
        }
    }

    pub(crate) fn role_on(&self, resource: &str, node: &str) -> Option<Role> {
        self.running.get(resource)?.get(node).copied()
    }

    /// Cancels a resource's pending restart outside cluster control.
    fn leave_to_agent(&mut self, node: &str, resource: &str) {
        let is_its =
            |due: &Due| matches!(due, Due::Return { node: on, resource: of } if on == node && of == resource);
        self.due.retain(|_, due| !is_its(due));
    }

    /// Repairs agents, switches and disks.
    pub fn mend(&mut self) {
        self.surroundings = services::Surroundings::default();
        self.slow_boots.clear();
        self.slow.clear();
        self.late.clear();
        self.moody.clear();
        self.unkillable.clear();
        self.queued.clear();
        self.not_started.clear();
        self.not_stopped.clear();
        self.start_fails.clear();
        self.stop_fails.clear();
        self.probe_fails.clear();
        self.stuck.clear();
        self.slow_switch.clear();
        self.lying_switch.clear();
        self.misreporting_switch.clear();
        self.slow_disks.clear();
        self.full_disks.clear();
        self.without_sbd_disk.clear();
    }

    /// Whether agents, switches and disks are healthy and idle.
    pub fn is_mended(&self) -> bool {
        let sets =
            [&self.moody, &self.not_started, &self.not_stopped, &self.full_disks, &self.without_sbd_disk];
        sets.iter().all(|set| set.is_empty())
            && self.slow.is_empty()
            && self.unkillable.is_empty()
            && self.queued.is_empty()
            && self.start_fails.is_empty()
            && self.stop_fails.is_empty()
            && self.probe_fails.is_empty()
            && self.slow_disks.is_empty()
            && self.stuck.values().all(|left| *left == 0)
            && self.surroundings.is_sound(self.now)
            && self.misreporting_switch.is_empty()
            && self.due.values().all(|due| matches!(due, Due::Exit(..) | Due::Attribute { .. }))
            && self.agents.values().all(|(end, ..)| end.since(self.now) <= agents::AGENT)
    }

    /// Returns the delay of a part's word that is given `now`; `None` if it is in time.
    pub(crate) fn lateness(&mut self, node: &str, part: Part, now: Duration) -> Option<Duration> {
        if self.late.is_empty() && self.late_until.is_empty() {
            return None;
        }
        let key = (node.to_owned(), part);
        let earlier = self.late_until.remove(&key).filter(|until| *until >= now);
        let arrival = self.late.get(&key).map(|delay| now + *delay).max(earlier)?;
        self.late_until.insert(key, arrival);
        Some(arrival - now)
    }

    /// The name by which the cluster knows a machine.
    pub fn uname(&self, node: &str) -> String {
        self.unames.get(node).map_or(node, String::as_str).to_owned()
    }

    /// Whether a machine has not lost its power since it last booted.
    pub fn has_power(&self, node: &str) -> bool {
        !self.dead.contains(node)
    }

    /// Records an administrator's confirmation that a node runs nothing.
    pub fn confirm(&mut self, node: &str) {
        self.fact(self.now, node, What::Confirmed);
    }

    /// Records that a node is fenced.
    pub(crate) fn fenced(&mut self, at: Instant, node: &str) {
        self.fence_targets.insert(node.to_owned());
        self.fact(at, node, What::Fenced);
    }

    /// Advances time and completes the actions that are due.
    fn pass_to(&mut self, now: Instant) {
        self.now = now;
        while let Some(first) = self.due.first_entry().filter(|first| first.key().0 <= now) {
            let ((at, _), due) = first.remove_entry();
            match due {
                Due::Start { node, resource } | Due::Return { node, resource } => {
                    self.started(at, &node, &resource)
                }
                Due::Stop { node, resource } => {
                    self.leave_to_agent(&node, &resource);
                    self.stopped(at, &node, resource);
                }
                Due::Demote { node, resource } => self.demoted(at, &node, resource),
                Due::Job { node, resource } => {
                    self.fact(at, &node, What::Starting(resource.clone()));
                    self.started(at, &node, &resource);
                }
                Due::Write { node, disk, aside } => self.written(node, *disk, aside),
                Due::Note { node, notes } => {
                    if let Some(disk) = self.disks.get_mut(&node) {
                        disk.notes.update_node_records(notes);
                    }
                }
                Due::PowerCut { node, back_after } => {
                    self.fenced(at, &node);
                    self.switched_off.push((node, back_after));
                }
                Due::Crash { node, resource } => self.crashed(at, &node, &resource),
                Due::HandOver { node, resource, target } => self.hand_over(at, node, resource, target),
                Due::Attribute { node, resource, name } => self.update_attribute(at, node, &resource, name),
                Due::Exit(call, rc) => self.trace(at, checker::Event::End(call, rc.value())),
                Due::Outlet { node, strip } => self.outlet_off(at, node, strip),
                Due::Confirm { node } => self.fact(at, &node, What::Confirmed),
            }
        }
    }

    /// Whether a switch has yet to carry out an order against a node.
    pub(crate) fn is_being_fenced(&self, target: &str) -> bool {
        self.due
            .values()
            .any(|due| matches!(due, Due::PowerCut { node, .. } | Due::Outlet { node, .. } | Due::Confirm { node } if node == target))
    }

    /// Returns the number of the last event that was scheduled.
    pub(crate) fn last_scheduled(&self) -> u64 {
        self.sequence
    }

    /// Drops the scheduled events with these numbers.
    pub(crate) fn call_off(&mut self, numbers: &std::ops::RangeInclusive<u64>) {
        self.due.retain(|(_, number), _| !numbers.contains(number));
    }

    fn later(&mut self, at: Instant, due: Due) {
        self.sequence += 1;
        self.due.insert((at, self.sequence), due);
    }

    /// Handles a loss of power: resources stop, and unfinished writes are lost.
    fn died(&mut self, at: Instant, node: &str) {
        for nodes in self.running.values_mut() {
            nodes.remove(node);
        }
        let arrives = |due: &Due| matches!(due, Due::HandOver { target, .. } if target == node);
        self.due.retain(|_, due| due.needs() != Some(node) && !arrives(due));
        self.attributes.retain(|(on, _), _| on != node);
        self.busy_until.remove(node);
        self.kept_instances.remove(node);
        self.definitions.retain(|(on, _), _| on != node);
        self.switch_failed.remove(node);
        self.agents.retain(|_, (_, here, _)| here != node);
        self.fact(at, node, What::Dead);
        self.dead.insert(node.to_owned());
        self.sbd_states.remove(node);
        self.lease_reports.remove(node);
        *self.resets.entry(node.to_owned()).or_default() += 1;
        if self.detached.contains(node) {
            self.fact(at, node, What::Detached);
        }
        // No device reports on these: being off in time is all that the cluster can rely on.
        if self.has_sbd(node) || self.is_guest(node) {
            self.fact(at, node, What::Confirmed);
        }
        self.host_died(node);
    }

    fn fact(&mut self, at: Instant, node: &str, what: What) {
        self.trace_fact(at, node, &what);
        self.facts.push(Fact { at, node: node.to_owned(), what });
    }
}

/// Whether an action changes a resource's role.
pub(crate) fn changes_role(action: &str) -> bool {
    matches!(action, "start" | "stop" | "promote" | "demote" | "migrate_to" | "migrate_from")
}
