// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a scenario: starts the cluster, injects the faults, waits until it settles, and runs the checks.

mod availability;
mod differential;
mod life;
mod operating;
mod procedures;
mod recovery;
mod timeouts;
mod tracing;

use crate::World;
use crate::checks::{self, Causes, Evidence, Kind, Violation};
use crate::digest::Digest;
use crate::fault::Fault;
use crate::machines::{Allowed, Fact, Image, Machines, boot};
use crate::operator::Operator;
use crate::scenario::Scenario;
use crate::timeline::Journal;
use crate::topology::{Feature, REMOTE};
use crate::workload::Workload;
use crate::world::SYNC_TIMEOUT_S;
use differential::Additions;
use messages::core::Service;
use model::WallTime;
pub(crate) use procedures::FIXED_NODE;
use procedures::Procedure;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The duration of a reboot.
const REBOOT: Duration = Duration::from_secs(20);
/// The interval between checks for a settled cluster.
const LOOK_EVERY: Duration = Duration::from_secs(10);
const LOOKS_MAX: usize = 120;
/// The number of checks before rebooting nodes on which pacemakerd has stopped respawning a daemon.
const LOOKS_BEFORE_REBOOT: usize = 12;
/// The maximum number of checks for progress of the healthy majority.
const LOOKS_AT_THE_OTHERS: usize = 90;
/// The time for which the cluster must stay settled.
const REST: Duration = Duration::from_secs(120);

/// The maximum time to detect the loss of an unresponsive node and elect a DC.
const TO_NOTICE: Duration = Duration::from_secs(5);

/// The result of a run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Failed checks.
    pub violations: Vec<Violation>,
    /// Elapsed virtual time.
    pub lasted: Duration,
    /// Ground-truth events.
    pub facts: Vec<Fact>,
    /// Log messages and actions, one per line; empty unless recorded.
    pub record: Vec<String>,
    /// Structured events; `None` unless recorded.
    pub journal: Option<Journal>,
    /// Scheduler inputs by file name; empty unless requested.
    pub inputs: BTreeMap<String, String>,
}

/// The state of a running scenario.
struct Run {
    world: World,
    names: Vec<String>,
    workload: Workload,
    operator: Operator,
    /// Nodes with a daemon that may never be started again.
    doomed: BTreeSet<String>,
    /// The last time at which a member was unresponsive.
    silent_at: Option<Duration>,
    /// Scheduled changes of flapping links, by time and node.
    flaps: BTreeMap<(Duration, String), Link>,
    /// Node list changes that wait for their node to stop, or for the others to be healthy.
    procedures: BTreeMap<String, Procedure>,
    causes: Causes,
    /// The agents whose timeouts are causes already, and whether each explains fencing.
    timed_out: BTreeSet<(checker::Call, bool)>,
    /// The number of facts at the time of the last fault or command.
    facts_before: usize,
    /// The violations that `recovery` and `operating` have found.
    stalled: Vec<Violation>,
    /// A node's CIB at the last check for a settled cluster.
    last_cib: Option<xml::Element>,
    /// The nodes that the checker knows to be out of contact, and when they last were.
    troubled_at: BTreeMap<String, Duration>,
    /// The last command for maintenance mode, while the checker takes that to be on.
    maintenance_at: Option<Duration>,
    /// The last snapshot of each node, with Corosync's ring number.
    snapshots: BTreeMap<String, (Image, Option<u64>)>,
    /// Whether the plan changes the configuration by nothing but `change`.
    are_all_changes_known: bool,
    circumstances: availability::Circumstances,
}

/// The next state of a flapping link.
#[derive(Clone, Copy)]
enum Link {
    Down,
    Up,
}

/// Runs a scenario to its end.
pub fn run(scenario: &Scenario) -> Outcome {
    carry_out(scenario, None, false)
}

/// Runs a scenario, keeping a record and a journal.
pub fn watch(scenario: &Scenario) -> Outcome {
    carry_out(scenario, Some(Journal::default()), false)
}

/// Like [`watch`], and also keeps the scheduler inputs.
pub fn keep_inputs(scenario: &Scenario) -> Outcome {
    carry_out(scenario, Some(Journal::default()), true)
}

/// Runs a scenario, and returns the hash of all outputs of the cores except log messages.
pub fn digest(scenario: &Scenario) -> u64 {
    let mut run = Run::new(scenario, None, Additions::On);
    run.world.digest = Some(Digest::default());
    run.play(scenario);
    run.world.digest.as_ref().map_or(0, Digest::finish)
}

/// Runs a scenario without its repair, and returns each millisecond of this time that follows something worth a log message.
pub(crate) fn steps(scenario: &Scenario, time: std::ops::Range<Duration>) -> Vec<Duration> {
    let mut run = Run::new(scenario, None, Additions::On);
    run.world.keeps_record = true;
    run.inject(scenario);
    run.pass_to(time.end);
    let round_up =
        |at: &Duration| Duration::from_millis(u64::try_from(at.as_micros().div_ceil(1000)).unwrap_or(0));
    let mut steps = Vec::from_iter(run.world.noted_at.iter().filter(|at| time.contains(*at)).map(round_up));
    steps.dedup();
    steps
}

fn carry_out(scenario: &Scenario, journal: Option<Journal>, keeps_inputs: bool) -> Outcome {
    let mut run = Run::new(scenario, journal, Additions::On);
    run.world.physics.inputs = keeps_inputs.then(BTreeMap::new);
    let violations = run.play(scenario);
    Outcome {
        violations,
        lasted: run.world.now().instant.elapsed(),
        facts: run.world.physics.facts().to_vec(),
        record: run.world.record().to_vec(),
        journal: run.world.journal.take(),
        inputs: run.world.physics.inputs.take().unwrap_or_default(),
    }
}

/// Whether a node has these daemons, and they get processor time.
fn is_whole(world: &World, node: &str, daemons: &[Service]) -> bool {
    daemons.iter().all(|service| world.runs(node, *service))
        && !world.is_frozen(node)
        && !world.is_sbd_hung(node)
}

/// Whether those of `nodes` that are in the node list are healthy, connected and have their votes.
fn are_together(world: &World, nodes: &[String]) -> bool {
    let listed = || nodes.iter().filter(|node| world.is_listed(node));
    let first = listed().next().map_or("", String::as_str);
    world.has_votes()
        && listed().all(|node| is_whole(world, node, &Service::ALL) && world.can_hear(first, node))
}

/// Whether a listed node's stored CIB has maintenance mode on. A command to end it is lost if issued without quorum.
fn is_in_maintenance(world: &World) -> bool {
    world.physics.disks.iter().any(|(node, disk)| world.is_listed(node) && has_maintenance(&disk.cib))
}

fn has_maintenance(cib: &xml::Element) -> bool {
    let options = cib.descend(&["configuration", "crm_config"]).into_iter();
    options
        .flat_map(xml::Element::descendants)
        .filter_map(|pair| pair.attr("name").zip(pair.attr("value")))
        .any(|(name, value)| (name, value) == ("maintenance-mode", "true") || is_disarming(name, value))
}

fn is_disarming(name: &str, value: &str) -> bool {
    name == "fencing-disarmed" && model::disarming::Request::parse(value).is_some()
}

impl Run {
    fn play(&mut self, scenario: &Scenario) -> Vec<Violation> {
        self.inject(scenario);
        if scenario.is_differential { self.compare(scenario) } else { self.come_to_rest() }
    }

    fn inject(&mut self, scenario: &Scenario) {
        let mut agenda = operating::Agenda::new(&scenario.faults);
        while let Some(moment) = agenda.next() {
            let since = self.clock();
            self.pass_to(moment.at);
            self.trace_rest_if_quiet(since);
            self.world.note("--", &moment.fault);
            self.apply(&moment.fault);
            if let Fault::Operate(desk, task) = &moment.fault {
                agenda.operate(self, desk, task);
            }
        }
        agenda.finish(self);
    }

    fn new(scenario: &Scenario, journal: Option<Journal>, additions: Additions) -> Run {
        let names = scenario.names();
        let mut workload = Workload::of(scenario);
        workload.cib.set_attr("crm_feature_set", scenario.level.feature_set());
        workload
            .cib
            .set_attr("validate-with", cib::schema::SchemaVersion::newest(scenario.level).to_string());
        if scenario.is_differential {
            differential::configure(&mut workload, additions);
        }
        let configuration = checker::Configuration::read(workload.cib.child_or_insert("configuration"));
        let configuration = configuration.unwrap_or_else(|problem| unreachable!("the workload: {problem}"));
        let mut machines = Machines::default();
        machines.checker = checker::Checker::new(configuration, tracing::LATENCY);
        machines.has_watches = additions == Additions::On && scenario.topology.has(Feature::Services);
        machines.topology = scenario.topology.clone();
        machines.reboot_takes = Some(REBOOT);
        machines.agents_take = scenario.agents_take;
        machines.allowed = workload.wanted.clone();
        let mut world = World::new(&names, WallTime::from_secs(1_800_000_000), machines);
        world.keeps_record = journal.is_some();
        world.journal = journal;
        for node in names.iter().filter(|node| !scenario.absent.contains(node)) {
            boot(&mut world, node, &workload.cib);
        }
        if !scenario.absent.iter().any(|node| node == REMOTE) {
            world.power_on(REMOTE);
        }
        Run {
            causes: Causes::new(&scenario.topology, &workload.independent, &names, &scenario.absent),
            timed_out: BTreeSet::new(),
            procedures: BTreeMap::new(),
            world,
            names,
            workload,
            operator: Operator::default(),
            doomed: BTreeSet::new(),
            silent_at: None,
            flaps: BTreeMap::new(),
            facts_before: 0,
            stalled: Vec::new(),
            last_cib: None,
            troubled_at: BTreeMap::new(),
            maintenance_at: None,
            snapshots: BTreeMap::new(),
            circumstances: availability::Circumstances::default(),
            are_all_changes_known: !scenario.faults.iter().any(|moment| moment.fault.is_unmarked_change()),
        }
    }

    fn clock(&self) -> Duration {
        self.world.now().instant.elapsed()
    }

    fn pass_to(&mut self, end: Duration) {
        while self.clock() < end && self.world.storm().is_none() {
            self.flap();
            let next = self.flaps.keys().next().map_or(end, |(at, _)| end.min(*at));
            let left = next.saturating_sub(self.clock());
            self.world.run_to_answer(left.min(Duration::from_secs(1)));
            if self.is_any_silent() {
                self.silent_at = Some(self.clock());
            }
            let majority = self.majority();
            self.operator.listen(&mut self.world, &majority);
            self.observe();
            self.continue_procedures();
        }
    }

    fn observe(&mut self) {
        let (at, outvoted) = (self.clock(), self.world.take_outvoted());
        self.trace_contact();
        self.trace_maintenance();
        self.note_timeouts();
        let is_healthy = self.causes.is_any_open() && self.is_healthy();
        self.causes.observe(at, self.world.physics.facts(), outvoted, is_healthy);
    }

    /// Whether all machines and the network are sound, and no procedure or maintenance is under way.
    fn is_healthy(&self) -> bool {
        let world = &self.world;
        world.is_mended()
            && world.physics.is_mended()
            && !world.is_any_unplugged()
            && (!world.physics.topology.has(Feature::Remote) || is_whole(world, REMOTE, &[Service::Execd]))
            && self.flaps.is_empty()
            && !world.has_bad_link()
            && self.procedures.is_empty()
            && are_together(world, &self.names)
            && !is_in_maintenance(world)
    }

    /// Starts all machines.
    fn boot_all(&mut self) {
        for node in self.names.clone() {
            boot(&mut self.world, &node, &self.workload.cib);
        }
        self.world.power_on(REMOTE);
    }

    /// Applies the link changes that are due.
    fn flap(&mut self) {
        let now = self.clock();
        while let Some(due) = self.flaps.first_entry().filter(|next| next.key().0 <= now) {
            match due.remove_entry() {
                ((_, node), Link::Down) => self.world.isolate(&node),
                ((_, node), Link::Up) => self.world.cut(&node, 0),
            }
            self.trace_contact();
        }
    }

    /// Returns the running, connected nodes, if they form a quorate majority.
    fn majority(&self) -> Vec<String> {
        if !self.world.has_votes() {
            return Vec::new();
        }
        let up: Vec<&String> =
            self.names.iter().filter(|node| self.world.runs(node, Service::Based)).collect();
        let sides = up.iter().map(|node| up.iter().filter(|other| self.world.can_hear(node, other)));
        let majority = sides.map(|side| side.map(|node| (*node).clone()).collect::<Vec<_>>());
        let has_votes = |side: &[String]| !side.iter().any(|node| self.world.is_short_of_votes(node));
        majority
            .into_iter()
            .find(|side| side.len() * 2 > self.names.len() && has_votes(side))
            .unwrap_or_default()
    }

    /// Returns the majority, if its acknowledgements are reliable. While a member is unresponsive (for example, its
    /// controller waits for a missing daemon), there may be no DC for minutes, and newly started nodes keep their own
    /// CIB until there is one.
    fn witnesses(&self) -> Vec<String> {
        let was_silent = self.silent_at.is_some_and(|at| self.clock() < at + TO_NOTICE);
        if was_silent || self.is_any_silent() { Vec::new() } else { self.majority() }
    }

    /// Whether any member is unresponsive.
    fn is_any_silent(&self) -> bool {
        let needs = [Service::Based, Service::Execd];
        let waits = |node| {
            self.world.runs(node, Service::Controld) && needs.iter().any(|need| !self.world.runs(node, *need))
        };
        self.names.iter().any(|node| self.world.is_starved(node) || waits(node))
    }

    fn apply(&mut self, fault: &Fault) {
        self.observe();
        self.check_reboot_loops();
        if self.world.physics.topology.has(Feature::Life) {
            self.check_revocation();
        }
        match fault {
            Fault::Crash(node) if self.has_stopped_cleanly(node) => self.causes.power_off(self.clock(), node),
            // A probe finds a resource stopped whose monitor is ignored, and its start restarts what depends on it.
            Fault::Refresh | Fault::CleanUp(..) if self.operator.ignores_monitors() => {
                self.causes.add(self.clock(), &Fault::Moody(String::new()));
            }
            _ => self.causes.add(self.clock(), fault),
        }
        self.circumstances.note(self.clock(), fault);
        let witnesses = self.witnesses();
        let world = &mut self.world;
        // The node on which cluster-wide commands run.
        let desk = self.names.iter().find(|node| world.runs(node, Service::Based)).into_iter();
        match fault.clone() {
            Fault::Crash(node)
                if !world.is_off(&node) || world.runs_sbd(&node) || world.runs_corosync(&node) =>
            {
                world.crash(&node)
            }
            Fault::Crash(_) => {}
            // `operating` carries these out.
            Fault::Operate(..) | Fault::Cancel | Fault::KillWorker => {}
            Fault::Start(node) => {
                self.procedures.remove(&node);
                boot(world, &node, &self.workload.cib);
            }
            Fault::Stop(node) => world.shut_down(&node),
            Fault::Split(apart) => {
                let sides = self.names.iter().map(|node| (node.as_str(), u32::from(apart.contains(node))));
                world.split(&sides.collect::<Vec<_>>());
            }
            Fault::Deaf(node) => world.deafen(&node),
            Fault::FlappingLink(node, times, each) => {
                let mut at = world.now().instant.elapsed();
                for link in [Link::Down, Link::Up].repeat(times.into()) {
                    self.flaps.insert((at, node.clone()), link);
                    at += each;
                }
            }
            Fault::BadLink(node, lasts) => world.spoil_link(&node, lasts),
            Fault::Heal => {
                self.flaps.clear();
                world.set_votes(true);
                world.plug_in();
                world.mend_links();
                world.split(&self.names.iter().map(|node| (node.as_str(), 0)).collect::<Vec<_>>());
            }
            Fault::NoQuorum => world.set_votes(false),
            Fault::Freeze(node) => world.freeze(&node),
            Fault::Pause(node) => world.pause(&node),
            Fault::Starve(node) => {
                world.starve(&node);
                self.operator.discount(&node);
            }
            Fault::Thaw(node) => world.thaw(&node),
            Fault::Kill(service, node, back_after) => world.kill(&node, service, back_after),
            Fault::Doom(service, node) => {
                world.doom(&node, service);
                // A node cannot join without these daemons.
                if matches!(service, Service::Based | Service::Execd | Service::Controld) {
                    self.operator.discount(&node);
                }
                self.doomed.insert(node);
            }
            Fault::ShortLived(node) => {
                world.shorten_life_of_scheduler(&node);
                self.doomed.insert(node);
            }
            Fault::Moody(resource) => {
                desk.for_each(|node| self.operator.ignore_monitor(world, node, &resource, true));
                world.physics.moody.insert(resource);
            }
            Fault::Edit(resource, edit) => {
                desk.for_each(|node| self.operator.edit(world, node, &resource, edit))
            }
            Fault::Fail(resource) => world.physics.fail(&resource, None),
            Fault::Flap(resource, away) => world.physics.fail(&resource, Some(away)),
            Fault::NoStart(resource, node) => {
                world.physics.start_fails.insert((resource, node));
            }
            Fault::NoStop(resource, node) => {
                world.physics.stop_fails.insert((resource, node));
            }
            Fault::NoProbe(resource, node) => {
                world.physics.probe_fails.insert((resource, node));
            }
            Fault::Slow(resource, action, takes) => {
                world.physics.slow.insert((resource, action), takes);
            }
            Fault::LongStart(resource, takes) => {
                desk.for_each(|node| self.operator.allow_long_start(world, node, &resource));
                world.physics.slow.insert((resource, "start".to_owned()), takes);
            }
            Fault::Unkillable(resource, late) => {
                world.physics.unkillable.insert(resource, late);
            }
            Fault::NotStarted(resource) => {
                world.physics.not_started.insert(resource);
            }
            Fault::FalseStop(resource) => _ = world.physics.not_stopped.insert(resource),
            Fault::ByHand(resource, node) => world.physics.start_by_hand(&resource, &node),
            Fault::Stuck(node, times) => {
                world.physics.stuck.insert(node, times);
            }
            Fault::SlowSwitch(node, takes) => {
                world.physics.slow_switch.insert(node, takes);
            }
            Fault::FalseSwitch(node) => {
                world.physics.lying_switch.insert(node);
            }
            Fault::SlowDisk(node, takes) => {
                world.physics.slow_disks.insert(node, takes);
            }
            Fault::FullDisk(node) => {
                world.physics.full_disks.insert(node);
            }
            Fault::OldDisk(node) => self.old_disk(&node),
            Fault::BlankDisk(node) => self.blank_disk(&node),
            Fault::Wipe(node) if world.is_off(&node) => {
                self.operator.lose_disk(&world.physics, &node);
                world.physics.replace_disk(&node, false);
            }
            Fault::Wipe(_) => {}
            Fault::Snapshot(node) => self.take_snapshot(&node),
            Fault::Restore(node) => self.restore_snapshot(&node),
            Fault::Replace(node, foreign) => self.replace_machine(&node, foreign),
            Fault::Votes(node, votes) if world.physics.topology.has(Feature::Votes) => {
                world.set_node_votes(&node, votes)
            }
            Fault::Votes(..) => {}
            Fault::QueuedStart(resource, delay) => _ = world.physics.queued.insert(resource, delay),
            Fault::Burst(node, after) => world.hold_back(&node, after),
            Fault::Drift(node, gain) => world.set_drift(&node, gain),
            Fault::Lag(node, lag) => world.set_lag(&node, lag),
            Fault::Late(node, part, delay) => _ = world.physics.late.insert((node, part), delay),
            Fault::AwaitService(bound) => self.await_service(bound),
            Fault::Calendar(node, seconds) => world.set_calendar(&node, seconds),
            Fault::Mend => {
                world.physics.mend();
                world.bless();
                world.mend_witness();
                world.set_device_delay(Duration::ZERO);
                for node in &self.names {
                    world.set_lag(node, Duration::ZERO);
                    world.set_drift(node, 0);
                    world.set_calendar(node, 0);
                }
            }
            Fault::Change(node) => self.operator.change(world, &node, &witnesses),
            Fault::Place(resource, node, wanted) => self.operator.place(world, &resource, &node, wanted),
            Fault::Clear(resource) => {
                desk.for_each(|node| self.operator.clear(world, node, &resource));
            }
            Fault::CleanUp(resource, node) => self.operator.clean_up(world, &resource, &node),
            Fault::Maintenance(on) => {
                desk.for_each(|node| self.operator.maintain(world, node, on));
                if on {
                    self.begin_maintenance();
                }
            }
            Fault::ShutdownLock => {
                desk.for_each(|node| self.operator.lock_on_shutdown(world, node));
            }
            Fault::SetOption(name, value) => {
                desk.for_each(|node| self.operator.set_option(world, node, &name, &value));
                if is_disarming(&name, &value) {
                    self.begin_maintenance();
                }
            }
            // Controllers without the connection reject the request.
            Fault::Release(node) if node == REMOTE => {
                self.names.iter().for_each(|host| self.operator.release(world, host, &node));
            }
            Fault::Release(node) => self.operator.release(world, &node, &node),
            // That would write a node into the CIB that was removed.
            Fault::Standby(node) | Fault::Online(node) if !world.is_listed(&node) => {}
            Fault::Standby(node) => self.operator.standby(world, &node, &node, true),
            Fault::Online(node) => self.operator.standby(world, &node, &node, false),
            Fault::Fence(by, node) => self.operator.fence(world, &by, &node),
            Fault::Confirm(by, node) => self.operator.confirm(world, &by, &node),
            Fault::Refresh => desk.for_each(|node| self.operator.refresh(world, node)),
            Fault::SlowQuorumDevice(takes) if world.physics.topology.has_sbd() => {
                world.set_device_delay(takes.min(Duration::from_secs(SYNC_TIMEOUT_S.into())));
            }
            Fault::Witness(fault) => world.trouble_witness(fault),
            Fault::SlowQuorumDevice(takes) => world.set_device_delay(takes),
            Fault::LoseRings(nodes) => self.lose_rings(&nodes),
            Fault::RemoveNode(node) => self.begin(node, Procedure::Remove),
            Fault::AddNode(node) => self.begin(node, Procedure::Add),
            Fault::RenameNode(node) => self.begin(node, Procedure::Rename),
            Fault::Unplug(node) => {
                world.unplug(&node);
                self.lose_sbd_disk(node);
            }
            Fault::LoseSbdDisk(node) => self.lose_sbd_disk(node),
            Fault::KillServants(node) => world.kill_servants(&node),
            Fault::HangSbd(node) => world.hang_sbd(&node),
            Fault::AddFabric => {
                desk.zip(self.workload.fabric.clone())
                    .for_each(|(node, parts)| self.operator.configure(world, node, parts));
            }
            Fault::Ticket(is_granted) => {
                // Booth revokes a ticket where the site has quorum.
                let is_site = |node: &&String| {
                    world.physics.topology.has(Feature::Life)
                        && world.runs(node, Service::Based)
                        && world.is_in_contact(node)
                };
                if let Some(node) = self.names.iter().find(is_site).into_iter().chain(desk).next() {
                    self.operator.set_ticket(world, node, is_granted);
                }
            }
            Fault::RestartRemote => world.restart_remoted(REMOTE),
            Fault::SetAttribute => desk.for_each(|node| self.operator.set_remote_attribute(world, node)),
            Fault::SlowBoot(node, takes) => _ = world.physics.slow_boots.insert(node, takes),
            Fault::MisreportingSwitch(node) => _ = world.physics.misreporting_switch.insert(node),
            Fault::BackendAway(away, life) => world.physics.lose_backend(away, life),
            Fault::CarrierBlip(lasts) => world.physics.blip(None, lasts),
            Fault::LinkBlip(node, lasts) => world.physics.blip(Some(&node), lasts),
            Fault::NoGateway(nodes) => {
                world.physics.surroundings.without_gateway = nodes.into_iter().collect()
            }
            Fault::BestReplica(node) => world.physics.surroundings.best_replica = Some(node),
        }
        self.trace_contact();
    }

    /// SBD exits if it has no disk at its start, and its node then needs a reboot.
    fn lose_sbd_disk(&mut self, node: String) {
        if self.names.contains(&node) {
            self.doomed.insert(node.clone());
        }
        self.world.physics.without_sbd_disk.insert(node);
    }

    /// Repairs everything, starts all machines, and checks that the cluster settles and stays settled.
    fn come_to_rest(&mut self) -> Vec<Violation> {
        let unfenced = self.awaited_fencing();
        self.apply(&Fault::Mend);
        self.check_fencing_is_retried(unfenced);
        self.apply(&Fault::Heal);
        self.end_procedures();
        if let Some(violation) = self.write_an_attribute().or_else(|| self.go_on_without_some()) {
            // A failure to settle may only be the result of an earlier violation.
            let broken = self.broken();
            return if broken.is_empty() { vec![violation] } else { broken };
        }
        for node in self.names.clone() {
            self.world.thaw(&node);
        }
        self.world.thaw(REMOTE);
        let mut open = Vec::new();
        for look in 0..LOOKS_MAX {
            open = self.unsettled();
            if open.is_empty() {
                self.pass_to(self.clock() + REST);
                open = self.unsettled();
            }
            if open.is_empty() {
                self.trace_rest();
            }
            let broken = self.broken();
            if !broken.is_empty() {
                return broken;
            }
            if open.is_empty() {
                break;
            }
            self.boot_all();
            if look % LOOKS_BEFORE_REBOOT == LOOKS_BEFORE_REBOOT - 1 {
                self.reboot_incomplete();
                self.confirm_disarmed_remote();
            }
            self.take_back();
            self.release_parked_nodes();
            self.pass_to(self.clock() + LOOK_EVERY);
        }
        open
    }

    /// Reverts all commands, and issues those that the topology's resources need.
    fn take_back(&mut self) {
        self.causes.add(self.clock(), &Fault::Maintenance(false));
        self.causes.add(self.clock(), &Fault::Clear(String::new()));
        // Ignored failures count again.
        if self.operator.ignores_monitors() {
            self.causes.add(self.clock(), &Fault::Moody(String::new()));
        }
        self.operator.take_back(&mut self.world, &self.names);
        let needs = [
            (Feature::Unfencing, Fault::AddFabric),
            (Feature::Tickets, Fault::Ticket(true)),
            (Feature::Remote, Fault::SetAttribute),
        ];
        for (feature, order) in needs {
            if self.world.physics.topology.has(feature) {
                self.apply(&order);
            }
        }
    }

    fn is_whole(&self, node: &str) -> bool {
        is_whole(&self.world, node, &Service::ALL)
    }

    /// Checks that attributes are written whichever nodes are lost: fail counts and shutdown requests depend on it.
    fn write_an_attribute(&mut self) -> Option<Violation> {
        for _ in 0..LOOKS_AT_THE_OTHERS {
            // A starved writer is still a member, and is not replaced.
            let is_any_starved = self.names.iter().any(|node| self.world.is_starved(node));
            let node = self.names.iter().find(|node| !is_any_starved && self.is_whole(node))?;
            if self.operator.set_attribute(&mut self.world, node, "after-the-faults") {
                return None;
            }
            self.pass_to(self.clock() + LOOK_EVERY);
        }
        let text = "an attribute set on a healthy node was not written to its CIB".to_owned();
        Some(Violation { kind: Kind::Liveness, check: "attributes are written", text })
    }

    /// Checks that nodes that are suspended or lack a daemon do not block the others indefinitely.
    fn go_on_without_some(&mut self) -> Option<Violation> {
        let whole = self.names.iter().filter(|node| self.world.is_off(node) || self.is_whole(node)).count();
        if whole == self.names.len() || whole * 2 <= self.names.len() {
            return None;
        }
        for _ in 0..LOOKS_AT_THE_OTHERS {
            self.boot_all();
            self.pass_to(self.clock() + LOOK_EVERY);
            let node_reports = self.operator.question(&mut self.world, &self.names);
            if node_reports.iter().any(|node| node.state.as_deref() == Some("S_IDLE")) {
                return None;
            }
        }
        let text = format!("{whole} of {} nodes are healthy, but there is no idle DC", self.names.len());
        Some(Violation { kind: Kind::Liveness, check: "goes on without some", text })
    }

    fn reboot_incomplete(&mut self) {
        let lacks = |node: &&String| !Service::ALL.iter().all(|service| self.world.runs(node, *service));
        for node in self.doomed.iter().filter(lacks).cloned().collect::<Vec<_>>() {
            self.world.crash(&node);
            boot(&mut self.world, &node, &self.workload.cib);
        }
    }

    /// Returns the permanent violations so far.
    fn broken(&self) -> Vec<Violation> {
        let machines = &self.world.physics;
        let mut found = checks::always(machines.facts(), &machines.allowed);
        for (kind, check, texts) in [
            (Kind::Safety, "invariants", self.world.broken_invariants()),
            // The cause first: an action whose key is ambiguous is looked for in the wrong graph.
            (Kind::Safety, "one key, one action", self.world.ambiguous_keys()),
            (Kind::Safety, "order of a graph", self.world.done_too_early()),
            (Kind::Safety, "overlapping transitions", self.world.overtaken()),
            (Kind::Safety, "unsafe plan", self.world.unsafe_plans()),
            (Kind::Liveness, "ends only when told", self.world.ended_uncalled()),
        ] {
            found.extend(texts.iter().map(|text| Violation { kind, check, text: text.clone() }));
        }
        if let Some(text) = self.world.storm() {
            found.push(Violation { kind: Kind::Liveness, check: "no storm", text: text.to_owned() });
        }
        found.extend(self.traced_violations());
        found.extend(self.causes.violations.iter().chain(&self.stalled).cloned());
        found
    }

    /// Returns the violations that may still clear as the cluster settles.
    fn unsettled(&mut self) -> Vec<Violation> {
        let node_reports = self.operator.question(&mut self.world, &self.names);
        self.last_cib = node_reports.iter().find_map(|report| report.cib.clone());
        let machines = &self.world.physics;
        let names = |nodes: Vec<&str>| nodes.into_iter().map(str::to_owned).collect::<Vec<String>>();
        let place = |(resource, allowed): (&String, &Allowed)| {
            let (running, promoted) = (machines.runs_on(resource), machines.promoted_on(resource));
            (resource.clone(), *allowed, names(running), names(promoted))
        };
        let wanted: Vec<_> = self.workload.wanted.iter().map(place).collect();
        let disks = checks::Disks {
            set_aside: machines.set_aside.values().flat_map(BTreeMap::values).cloned().collect(),
            defeats: machines.defeats.clone(),
            do_quorums_intersect: !machines.topology.has_small_quorums() && !self.operator.has_lost_disk,
            are_all_changes_known: self.are_all_changes_known,
            has_pacemaker_nodes: machines.topology.has(Feature::PacemakerPeers),
        };
        let mut open = checks::settled(&Evidence {
            disks: &disks,
            facts: machines.facts(),
            allowed: &machines.allowed,
            wanted: &wanted,
            node_reports: &node_reports,
            changes: self.operator.changes(),
            nodes: self.names.len(),
        });
        // Nothing is monitored or placed in maintenance, so the status can be judged only after it.
        if node_reports.iter().filter_map(|report| report.cib.as_ref()).any(has_maintenance) {
            let text = "maintenance mode does not end".to_owned();
            open.push(Violation { kind: Kind::Liveness, check: "everything runs", text });
        }
        open
    }
}
