// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults and their scenario syntax.

use crate::task::Task;
use messages::core::Service;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The CIB of a machine that comes from another cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Foreign {
    pub epoch: i32,
    /// False if release 0.2.0 has stored it.
    pub has_lineage: bool,
}

/// A fault of the witness of two nodes, or a change of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WitnessFault {
    /// These nodes cannot reach it.
    Away(Vec<String>),
    /// A request takes this long to arrive, and may have been given up by then.
    Slow(Duration),
    Emptied,
    /// It returns to its first record.
    Restored,
    Replaced,
    /// The cluster has none, until the next `mend`.
    Removed,
    KillArbiter(String),
}

/// A part of a node whose word can be late by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// The reports of these servants to SBD's inquisitor.
    PacemakerServant,
    ClusterServant,
    /// What the fencer reads of SBD's state, the leases and the timeouts, and so its announcements.
    Readings,
    /// All inputs of the arbiter, and so its statements and verdicts.
    Arbiter,
}

impl Part {
    pub const ALL: [Part; 4] = [Part::PacemakerServant, Part::ClusterServant, Part::Readings, Part::Arbiter];

    /// The most that seeds draw. A loaded host shows 2 s; from 3 s on, SBD takes a servant for dead.
    pub const LATENESS_MAX: Duration = Duration::from_millis(2800);

    const fn name(self) -> &'static str {
        match self {
            Part::PacemakerServant => "pacemaker-servant",
            Part::ClusterServant => "cluster-servant",
            Part::Readings => "readings",
            Part::Arbiter => "arbiter",
        }
    }
}

/// The part of a resource's definition that is changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit {
    Agent,
    Parameter,
}

/// A fault, repair or administrator command. Has no effect if inapplicable, such as a crash of a dead node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A node loses its power.
    Crash(String),
    /// A node powers on and starts its cluster software.
    Start(String),
    /// A node's cluster software shuts down cleanly.
    Stop(String),
    /// These nodes are partitioned from the others.
    Split(Vec<String>),
    /// A node stops receiving, which is detected after a delay.
    Deaf(String),
    /// A node's link flaps: node, count, duration of each outage.
    FlappingLink(String, u8, Duration),
    /// For this long, a node's link is so lossy or slow that Corosync forms ring after ring, and delivers nothing.
    BadLink(String, Duration),
    /// Network and votes are restored.
    Heal,
    /// Quorum is lost without a partition.
    NoQuorum,
    /// A node is suspended.
    Freeze(String),
    /// A node is suspended together with its watchdog, as a virtual machine is.
    Pause(String),
    /// A node's daemons are suspended, but not Corosync.
    Starve(String),
    /// A frozen or starved node resumes.
    Thaw(String),
    /// A daemon is killed, and takes the given time to restart.
    Kill(Service, String, Duration),
    /// A daemon dies, and again whenever it is started.
    Doom(Service, String),
    /// A node's scheduler dies after each transition it calculates.
    ShortLived(String),
    /// A resource crashes.
    Fail(String),
    /// A resource crashes, and restarts outside cluster control after the given time.
    Flap(String, Duration),
    /// A healthy resource's monitor fails intermittently; the failures are configured to be ignored.
    Moody(String),
    /// A resource will not start on a node.
    NoStart(String, String),
    /// A resource will not stop on a node.
    NoStop(String, String),
    /// A resource's probe and stop fail on a node, even after a reboot.
    NoProbe(String, String),
    /// An agent action is slow: resource, action, duration.
    Slow(String, String, Duration),
    /// A start takes this long, with a timeout of five minutes.
    LongStart(String, Duration),
    /// A start survives the kill, and completes this long after its timeout.
    Unkillable(String, Duration),
    /// An agent reports a successful start without starting the resource.
    NotStarted(String),
    /// An agent reports a successful stop without stopping the resource.
    FalseStop(String),
    /// A resource is started on a node without the cluster.
    ByHand(String, String),
    /// A node's power switch fails the given number of times.
    Stuck(String, u32),
    /// A node's power switch takes the given time.
    SlowSwitch(String, Duration),
    /// A node's power switch reports success without cutting the power.
    FalseSwitch(String),
    /// Each write to a node's disk takes the given time.
    SlowDisk(String, Duration),
    /// A node's disk is full.
    FullDisk(String),
    /// A node without power gets back the disk it had at the beginning.
    OldDisk(String),
    /// A node without power gets a disk without any CIB.
    BlankDisk(String),
    /// Like `OldDisk`, but also if the disk has the last record of services that were left running.
    Wipe(String),
    /// A node's disk is copied, with Corosync's ring number.
    Snapshot(String),
    /// A node without power gets its last copy back.
    Restore(String),
    /// A machine from another cluster starts in the place of a node without power.
    Replace(String, Foreign),
    /// A node has this many votes from now on.
    Votes(String, u32),
    /// A unit's start job waits for this long, also after its action has ended.
    QueuedStart(String, Duration),
    /// Messages to a node are held for this long, then delivered together.
    Burst(String, Duration),
    /// A node's clocks drift, in milliseconds per second.
    Drift(String, i8),
    /// A node receives messages and memberships with this delay.
    Lag(String, Duration),
    /// A part of a node is late by this time.
    Late(String, Part, Duration),
    /// No fault: the earlier ones last, and a side that could serve has to do so within this time.
    AwaitService(Duration),
    /// A node's wall clock is offset, in seconds.
    Calendar(String, i64),
    /// Daemons, agents, switches, disks and clocks are repaired.
    Mend,
    /// A client on this node changes the configuration.
    Change(String),
    /// A resource's definition is changed.
    Edit(String, Edit),
    /// A resource is moved to a node, or banned from it.
    Place(String, String, bool),
    /// A resource's moves and bans are cleared.
    Clear(String),
    /// A resource's history on a node is erased, and it is probed again.
    CleanUp(String, String),
    /// Maintenance mode is enabled or disabled.
    Maintenance(bool),
    /// `shutdown-lock` is enabled, with a time limit.
    ShutdownLock,
    /// A cluster option is set: name, value.
    SetOption(String, String),
    /// A node's whole history is erased, which releases it if it is parked.
    Release(String),
    /// A node enters standby.
    Standby(String),
    /// A node leaves standby.
    Online(String),
    /// A client on the first node requests fencing of the second.
    Fence(String, String),
    /// A client on the first node confirms that the second is off, whether or not it is.
    Confirm(String, String),
    /// The history of all resources is erased on all nodes, and they are probed again.
    Refresh,
    /// The quorum device takes the given time to vote in each new ring.
    SlowQuorumDevice(Duration),
    Witness(WitnessFault),
    /// All nodes lose power. These start again, without Corosync's ring number.
    LoseRings(Vec<String>),
    /// A node is stopped, and then removed from the node list and the CIB.
    RemoveNode(String),
    /// A node that was removed is added again, with a blank disk.
    AddNode(String),
    /// A node is stopped, renamed in the node list, and started.
    RenameNode(String),
    /// A node loses its network and its path to the SBD disk.
    Unplug(String),
    /// A node loses its path to the SBD disk.
    LoseSbdDisk(String),
    /// The servants of a node's SBD that monitor Pacemaker and Corosync die.
    KillServants(String),
    /// A node's SBD is suspended, and nothing else.
    HangSbd(String),
    /// The fabric device is added in one change with its fencing levels and a resource that needs it.
    AddFabric,
    /// The ticket is granted, or revoked.
    Ticket(bool),
    /// `pacemaker_remote` is restarted on the remote node.
    RestartRemote,
    /// The remote node gets the transient attribute that one of its resources needs.
    SetAttribute,
    /// A node takes this long to boot, and begins anew if it is reset meanwhile.
    SlowBoot(String, Duration),
    /// A node's power switch cuts the power, and reports a failure.
    MisreportingSwitch(String),
    /// The clients' backend is away: for how long, and the time from each of their starts to their crash.
    BackendAway(Duration, Duration),
    /// The service network has no carrier for this long.
    CarrierBlip(Duration),
    /// A node's interface to the service network is down for this long, between two regular actions of its addresses.
    LinkBlip(String, Duration),
    /// These nodes cannot reach the gateway.
    NoGateway(Vec<String>),
    /// The database's agent gives this node the highest promotion score.
    BestReplica(String),
    /// An operation runs on this node, unless another is in progress.
    Operate(String, Task),
    /// The operation in progress gets ctrl-C.
    Cancel,
    /// The operation's worker is killed.
    KillWorker,
}

impl Fault {
    /// Whether it may change the configuration without leaving an ID of its own, as `change` does.
    pub(crate) const fn is_unmarked_change(&self) -> bool {
        use Fault::{
            AddFabric, Clear, LongStart, Maintenance, Moody, Online, Operate, Place, RemoveNode, SetOption,
            ShutdownLock, Standby,
        };
        matches!(
            self,
            AddFabric
                | Clear(_)
                | Fault::Edit(..)
                | LongStart(..)
                | Maintenance(_)
                | Moody(_)
                | Online(_)
                | Operate(..)
                | Place(..)
                | RemoveNode(_)
                | SetOption(..)
                | ShutdownLock
                | Standby(_)
        )
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Crash(node) => write!(f, "crash {node}"),
            Fault::Start(node) => write!(f, "start {node}"),
            Fault::Stop(node) => write!(f, "stop {node}"),
            Fault::Split(nodes) => write!(f, "split {}", nodes.join(" ")),
            Fault::Deaf(node) => write!(f, "deaf {node}"),
            Fault::FlappingLink(node, times, each) => {
                write!(f, "flapping-link {node} {times} {}", Seconds(*each))
            }
            Fault::BadLink(node, lasts) => write!(f, "bad-link {node} {}", Seconds(*lasts)),
            Fault::Heal => write!(f, "heal"),
            Fault::NoQuorum => write!(f, "no-quorum"),
            Fault::Freeze(node) => write!(f, "freeze {node}"),
            Fault::Pause(node) => write!(f, "pause {node}"),
            Fault::Starve(node) => write!(f, "starve {node}"),
            Fault::Thaw(node) => write!(f, "thaw {node}"),
            Fault::Kill(service, node, back) => {
                write!(f, "kill {} {node} {}", service.program(), Seconds(*back))
            }
            Fault::Doom(service, node) => write!(f, "doom {} {node}", service.program()),
            Fault::ShortLived(node) => write!(f, "short-lived-scheduler {node}"),
            Fault::Fail(resource) => write!(f, "fail {resource}"),
            Fault::Flap(resource, away) => write!(f, "flap {resource} {}", Seconds(*away)),
            Fault::Moody(resource) => write!(f, "moody {resource}"),
            Fault::NoStart(resource, node) => write!(f, "no-start {resource} {node}"),
            Fault::NoStop(resource, node) => write!(f, "no-stop {resource} {node}"),
            Fault::NoProbe(resource, node) => write!(f, "no-probe {resource} {node}"),
            Fault::Slow(resource, action, takes) => {
                write!(f, "slow {resource} {action} {}", Seconds(*takes))
            }
            Fault::LongStart(resource, takes) => write!(f, "long-start {resource} {}", Seconds(*takes)),
            Fault::Unkillable(resource, late) => write!(f, "unkillable {resource} {}", Seconds(*late)),
            Fault::NotStarted(resource) => write!(f, "not-started {resource}"),
            Fault::FalseStop(resource) => write!(f, "false-stop {resource}"),
            Fault::ByHand(resource, node) => write!(f, "by-hand {resource} {node}"),
            Fault::Stuck(node, times) => write!(f, "stuck-switch {node} {times}"),
            Fault::SlowSwitch(node, takes) => write!(f, "slow-switch {node} {}", Seconds(*takes)),
            Fault::FalseSwitch(node) => write!(f, "false-switch {node}"),
            Fault::SlowDisk(node, takes) => write!(f, "slow-disk {node} {}", Seconds(*takes)),
            Fault::FullDisk(node) => write!(f, "full-disk {node}"),
            Fault::OldDisk(node) => write!(f, "old-disk {node}"),
            Fault::BlankDisk(node) => write!(f, "blank-disk {node}"),
            Fault::Wipe(node) => write!(f, "wipe {node}"),
            Fault::Snapshot(node) => write!(f, "snapshot {node}"),
            Fault::Restore(node) => write!(f, "restore {node}"),
            Fault::Replace(node, Foreign { epoch, has_lineage }) => {
                write!(f, "newcomer {node} {epoch}{}", if *has_lineage { "" } else { " 0.2.0" })
            }
            Fault::Votes(node, votes) => write!(f, "votes {node} {votes}"),
            Fault::QueuedStart(resource, delay) => write!(f, "queued-start {resource} {}", Seconds(*delay)),
            Fault::Burst(node, after) => write!(f, "burst {node} {}", Seconds(*after)),
            Fault::Drift(node, gain) => write!(f, "drift {node} {gain}"),
            Fault::Lag(node, lag) => write!(f, "lag {node} {}", Seconds(*lag)),
            Fault::Late(node, part, delay) => write!(f, "late {node} {} {}", part.name(), Seconds(*delay)),
            Fault::AwaitService(bound) => write!(f, "await-service {}", Seconds(*bound)),
            Fault::Calendar(node, seconds) => write!(f, "calendar {node} {seconds}"),
            Fault::Mend => write!(f, "mend"),
            Fault::Change(node) => write!(f, "change {node}"),
            Fault::Edit(resource, Edit::Agent) => write!(f, "edit {resource} agent"),
            Fault::Edit(resource, Edit::Parameter) => write!(f, "edit {resource} parameter"),
            Fault::Place(resource, node, true) => write!(f, "move {resource} {node}"),
            Fault::Place(resource, node, false) => write!(f, "ban {resource} {node}"),
            Fault::Clear(resource) => write!(f, "clear {resource}"),
            Fault::CleanUp(resource, node) => write!(f, "clean-up {resource} {node}"),
            Fault::Maintenance(true) => write!(f, "maintenance"),
            Fault::Maintenance(false) => write!(f, "no-maintenance"),
            Fault::ShutdownLock => write!(f, "shutdown-lock"),
            Fault::SetOption(name, value) => write!(f, "option {name} {value}"),
            Fault::Release(node) => write!(f, "release {node}"),
            Fault::Standby(node) => write!(f, "standby {node}"),
            Fault::Online(node) => write!(f, "online {node}"),
            Fault::Fence(by, node) => write!(f, "fence {by} {node}"),
            Fault::Confirm(by, node) => write!(f, "confirm {by} {node}"),
            Fault::Refresh => write!(f, "refresh"),
            Fault::Witness(WitnessFault::Away(nodes)) => write!(f, "witness away {}", nodes.join(" ")),
            Fault::Witness(WitnessFault::Slow(takes)) => write!(f, "witness slow {}", Seconds(*takes)),
            Fault::Witness(WitnessFault::Emptied) => f.write_str("witness emptied"),
            Fault::Witness(WitnessFault::Restored) => f.write_str("witness restored"),
            Fault::Witness(WitnessFault::Replaced) => f.write_str("witness replaced"),
            Fault::Witness(WitnessFault::Removed) => f.write_str("witness removed"),
            Fault::Witness(WitnessFault::KillArbiter(node)) => write!(f, "kill-arbiter {node}"),
            Fault::SlowQuorumDevice(takes) => write!(f, "slow-qdevice {}", Seconds(*takes)),
            Fault::LoseRings(nodes) => write!(f, "lose-rings {}", nodes.join(" ")),
            Fault::RemoveNode(node) => write!(f, "remove-node {node}"),
            Fault::AddNode(node) => write!(f, "add-node {node}"),
            Fault::RenameNode(node) => write!(f, "rename-node {node}"),
            Fault::Unplug(node) => write!(f, "unplug {node}"),
            Fault::LoseSbdDisk(node) => write!(f, "lose-sbd-disk {node}"),
            Fault::KillServants(node) => write!(f, "kill-servants {node}"),
            Fault::HangSbd(node) => write!(f, "hang-sbd {node}"),
            Fault::AddFabric => write!(f, "add-fabric"),
            Fault::Ticket(true) => write!(f, "grant"),
            Fault::Ticket(false) => write!(f, "revoke"),
            Fault::RestartRemote => write!(f, "restart-remote"),
            Fault::SetAttribute => write!(f, "set-attribute"),
            Fault::SlowBoot(node, takes) => write!(f, "slow-boot {node} {}", Seconds(*takes)),
            Fault::MisreportingSwitch(node) => write!(f, "misreporting-switch {node}"),
            Fault::BackendAway(away, life) => write!(f, "backend-away {} {}", Seconds(*away), Seconds(*life)),
            Fault::CarrierBlip(lasts) => write!(f, "carrier-blip {}", Seconds(*lasts)),
            Fault::LinkBlip(node, lasts) => write!(f, "link-blip {node} {}", Seconds(*lasts)),
            Fault::NoGateway(nodes) => write!(f, "no-gateway {}", nodes.join(" ")),
            Fault::Operate(node, task) => write!(f, "operate {node} {task}"),
            Fault::Cancel => f.write_str("cancel"),
            Fault::KillWorker => f.write_str("kill-worker"),
            Fault::BestReplica(node) => write!(f, "best-replica {node}"),
        }
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Fault, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let own = |word: &&str| (*word).to_owned();
        Ok(match words.as_slice() {
            ["crash", node] => Fault::Crash(own(node)),
            ["start", node] => Fault::Start(own(node)),
            ["stop", node] => Fault::Stop(own(node)),
            ["split", nodes @ ..] if !nodes.is_empty() => Fault::Split(nodes.iter().map(own).collect()),
            ["deaf", node] => Fault::Deaf(own(node)),
            ["flapping-link", node, times, each] => {
                Fault::FlappingLink(own(node), number(times)?, span(each)?)
            }
            ["bad-link", node, lasts] => Fault::BadLink(own(node), span(lasts)?),
            ["heal"] => Fault::Heal,
            ["no-quorum"] => Fault::NoQuorum,
            ["freeze", node] => Fault::Freeze(own(node)),
            ["pause", node] => Fault::Pause(own(node)),
            ["starve", node] => Fault::Starve(own(node)),
            ["thaw", node] => Fault::Thaw(own(node)),
            ["kill", program, node, back] => Fault::Kill(service(program)?, own(node), span(back)?),
            ["doom", program, node] => Fault::Doom(service(program)?, own(node)),
            ["short-lived-scheduler", node] => Fault::ShortLived(own(node)),
            ["fail", resource] => Fault::Fail(own(resource)),
            ["flap", resource, away] => Fault::Flap(own(resource), span(away)?),
            ["moody", resource] => Fault::Moody(own(resource)),
            ["no-start", resource, node] => Fault::NoStart(own(resource), own(node)),
            ["no-stop", resource, node] => Fault::NoStop(own(resource), own(node)),
            ["no-probe", resource, node] => Fault::NoProbe(own(resource), own(node)),
            ["slow", resource, action, takes] => Fault::Slow(own(resource), own(action), span(takes)?),
            ["long-start", resource, takes] => Fault::LongStart(own(resource), span(takes)?),
            ["unkillable", resource, late] => Fault::Unkillable(own(resource), span(late)?),
            ["not-started", resource] => Fault::NotStarted(own(resource)),
            ["false-stop", resource] => Fault::FalseStop(own(resource)),
            ["by-hand", resource, node] => Fault::ByHand(own(resource), own(node)),
            ["stuck-switch", node, times] => Fault::Stuck(own(node), number(times)?),
            ["slow-switch", node, takes] => Fault::SlowSwitch(own(node), span(takes)?),
            ["false-switch", node] => Fault::FalseSwitch(own(node)),
            ["slow-disk", node, takes] => Fault::SlowDisk(own(node), span(takes)?),
            ["full-disk", node] => Fault::FullDisk(own(node)),
            ["old-disk", node] => Fault::OldDisk(own(node)),
            ["blank-disk", node] => Fault::BlankDisk(own(node)),
            ["wipe", node] => Fault::Wipe(own(node)),
            ["snapshot", node] => Fault::Snapshot(own(node)),
            ["restore", node] => Fault::Restore(own(node)),
            ["newcomer", node, epoch, release @ ..] if matches!(release, [] | ["0.2.0"]) => {
                Fault::Replace(own(node), Foreign { epoch: number(epoch)?, has_lineage: release.is_empty() })
            }
            ["votes", node, votes] => Fault::Votes(own(node), number::<u8>(votes)?.into()),
            ["queued-start", resource, delay] => Fault::QueuedStart(own(resource), span(delay)?),
            ["burst", node, after] => Fault::Burst(own(node), span(after)?),
            ["drift", node, gain] => Fault::Drift(own(node), number(gain)?),
            ["lag", node, lag] => Fault::Lag(own(node), span(lag)?),
            ["late", node, name, delay] => {
                let part = Part::ALL.into_iter().find(|part| part.name() == *name);
                Fault::Late(
                    own(node),
                    part.ok_or(format!("no part of a node is called '{name}'"))?,
                    span(delay)?,
                )
            }
            ["await-service", bound] => Fault::AwaitService(span(bound)?),
            ["calendar", node, seconds] => Fault::Calendar(own(node), number(seconds)?),
            ["mend"] => Fault::Mend,
            ["change", node] => Fault::Change(own(node)),
            ["edit", resource, "agent"] => Fault::Edit(own(resource), Edit::Agent),
            ["edit", resource, "parameter"] => Fault::Edit(own(resource), Edit::Parameter),
            ["move", resource, node] => Fault::Place(own(resource), own(node), true),
            ["ban", resource, node] => Fault::Place(own(resource), own(node), false),
            ["clear", resource] => Fault::Clear(own(resource)),
            ["clean-up", resource, node] => Fault::CleanUp(own(resource), own(node)),
            ["maintenance"] => Fault::Maintenance(true),
            ["no-maintenance"] => Fault::Maintenance(false),
            ["shutdown-lock"] => Fault::ShutdownLock,
            ["option", name, value] => Fault::SetOption(own(name), own(value)),
            ["release", node] => Fault::Release(own(node)),
            ["standby", node] => Fault::Standby(own(node)),
            ["online", node] => Fault::Online(own(node)),
            ["fence", by, node] => Fault::Fence(own(by), own(node)),
            ["confirm", by, node] => Fault::Confirm(own(by), own(node)),
            ["refresh"] => Fault::Refresh,
            ["witness", "away", nodes @ ..] => {
                Fault::Witness(WitnessFault::Away(nodes.iter().map(own).collect()))
            }
            ["witness", "slow", takes] => Fault::Witness(WitnessFault::Slow(span(takes)?)),
            ["witness", "emptied"] => Fault::Witness(WitnessFault::Emptied),
            ["witness", "restored"] => Fault::Witness(WitnessFault::Restored),
            ["witness", "replaced"] => Fault::Witness(WitnessFault::Replaced),
            ["witness", "removed"] => Fault::Witness(WitnessFault::Removed),
            ["kill-arbiter", node] => Fault::Witness(WitnessFault::KillArbiter(own(node))),
            ["slow-qdevice", takes] => Fault::SlowQuorumDevice(span(takes)?),
            ["lose-rings", nodes @ ..] if !nodes.is_empty() => {
                Fault::LoseRings(nodes.iter().map(own).collect())
            }
            ["remove-node", node] => Fault::RemoveNode(own(node)),
            ["add-node", node] => Fault::AddNode(own(node)),
            ["rename-node", node] => Fault::RenameNode(own(node)),
            ["unplug", node] => Fault::Unplug(own(node)),
            ["lose-sbd-disk", node] => Fault::LoseSbdDisk(own(node)),
            ["kill-servants", node] => Fault::KillServants(own(node)),
            ["hang-sbd", node] => Fault::HangSbd(own(node)),
            ["add-fabric"] => Fault::AddFabric,
            ["grant"] => Fault::Ticket(true),
            ["revoke"] => Fault::Ticket(false),
            ["restart-remote"] => Fault::RestartRemote,
            ["set-attribute"] => Fault::SetAttribute,
            ["slow-boot", node, takes] => Fault::SlowBoot(own(node), span(takes)?),
            ["misreporting-switch", node] => Fault::MisreportingSwitch(own(node)),
            ["backend-away", away, life] => Fault::BackendAway(span(away)?, span(life)?),
            ["carrier-blip", lasts] => Fault::CarrierBlip(span(lasts)?),
            ["link-blip", node, lasts] => Fault::LinkBlip(own(node), span(lasts)?),
            ["no-gateway", nodes @ ..] if !nodes.is_empty() => {
                Fault::NoGateway(nodes.iter().map(own).collect())
            }
            ["operate", node, task @ ..] => Fault::Operate(own(node), Task::parse(task)?),
            ["cancel"] => Fault::Cancel,
            ["kill-worker"] => Fault::KillWorker,
            ["best-replica", node] => Fault::BestReplica(own(node)),
            _ => return Err(format!("'{text}' is no fault, or has too few or too many words")),
        })
    }
}

fn service(program: &str) -> Result<Service, String> {
    let service = Service::ALL.into_iter().find(|service| service.program() == program);
    service.ok_or(format!("no daemon is called '{program}'"))
}

fn number<N: FromStr>(text: &str) -> Result<N, String> {
    text.parse().map_err(|_| format!("'{text}' is not a number in the valid range"))
}

/// Limits durations so that their sums cannot overflow.
const LONGEST: Duration = Duration::from_secs(366 * 86_400);

/// Parses decimal seconds, up to a year.
pub(crate) fn span(text: &str) -> Result<Duration, String> {
    let wrong = || format!("'{text}' are no seconds (like 12 or 0.250, and at most a year)");
    let seconds: f64 = text.parse().map_err(|_| wrong())?;
    let rounded =
        Duration::try_from_secs_f64(seconds).ok().filter(|span| *span <= LONGEST).ok_or_else(wrong)?;
    Ok(Duration::from_millis(u64::try_from((rounded.as_micros() + 500) / 1000).map_err(|_| wrong())?))
}

/// Displays a duration as decimal seconds, to the millisecond.
pub(crate) struct Seconds(pub Duration);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}.{:03}", self.0.as_secs(), self.0.subsec_millis()))
    }
}
