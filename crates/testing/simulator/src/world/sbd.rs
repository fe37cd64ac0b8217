// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD on a node: the real inquisitor and servants, with a model of their processes, the disk and the watchdog.
//!
//! The Pacemaker servant is an IPC client of the node's daemons. It queries the CIB instead of applying patches, which gives it
//! the same CIB for less work.

use super::leases::{self, LeaseLink};
use super::{Caller, Delivery, IPC_DELAY, Place, World};
use crate::fault::Part;
use crate::topology::Feature;
use ::sbd::core::health::{Health, QuorumSettings};
use ::sbd::core::inquisitor::{
    Action, Event, Inquisitor, InquisitorConfig, PanicAction, ServantExit, Subject,
};
use ::sbd::core::servants::{
    CLIENT_NAME, ClusterServant, PacemakerConfig, PacemakerServant, REPLY_TIMEOUT, Stack,
};
use ::sbd::core::settings::{CommandLine, Settings};
use messages::cib::{self, Command, DIFF_NOTIFY, Reply, option};
use messages::controller::Envelope;
use messages::core::{Input, Service};
use messages::fencer::SbdState;
use messages::pacemakerd::{PingResponse, Request, SUBSYSTEM};
use model::CompatLevel;
use model::sbd::WatchdogTest;
use std::time::Duration;
use xml::Element;

/// `SBD_WATCHDOG_TIMEOUT`, in seconds. Fencing waits twice as long, which covers the longest lag of a node.
pub(crate) const WATCHDOG_S: u32 = 15;
/// `quorum.device.sync_timeout` beside SBD, which has to be below the watchdog's timeout.
pub(crate) const SYNC_TIMEOUT_S: u32 = 8;
const LOOP: Duration = Duration::from_secs(1);

/// The numbers of the Pacemaker servant's requests.
const OTHER_CALL: i32 = 1;
const LOOP_QUERY: i32 = 2;
const CHANGE_QUERY: i32 = 3;

pub(super) enum SbdInput {
    Loop,
    /// A beacon is due, or the watchdog.
    Wake,
    /// The next report on the watchdog's test is due. They end with the reset, since a simulated watchdog always fires.
    TestTick,
    Lease(::sbd::core::lease::Input),
    /// A servant's report that is late.
    Report(Event),
    /// The size of the node's ring.
    Members(usize),
    Response(Service, i32, Element),
    Event(Service, Element),
    Disconnected(Service),
}

pub(super) struct Sbd {
    pub life: u64,
    pub inquisitor: Inquisitor,
    /// `None` if this SBD takes no part in leases.
    pub link: Option<LeaseLink>,
    pub watchdog: Duration,
    subjects: Vec<Subject>,
    /// When the watchdog fires; `None` until it is armed.
    pub fires_at: Option<Duration>,
    /// Whether the watchdog stands still with the machine.
    is_paused: bool,
    is_hung: bool,
    watches_disk: bool,
    /// The CIB has shown quorum since Pacemaker started.
    pub has_had_quorum: bool,
    /// A start was requested after the last stop; systemd runs it when this process has exited.
    is_start_queued: bool,
    /// The late reports that have arrived while the machine stands still.
    unread: Vec<Event>,
    /// The last report on a test of the watchdog.
    test: Option<WatchdogTest>,
    cluster: Option<ClusterServant>,
    pacemaker: Option<PacemakerProcess>,
}

struct PacemakerProcess {
    core: PacemakerServant,
    cib: Option<Element>,
    is_judged: bool,
    /// When this loop's query was sent; `None` once it has a reply.
    asked_at: Option<Duration>,
    /// Whether the connection has ever replied.
    has_replied: bool,
}

impl World {
    /// Starts SBD if the machine has one that does not run. Returns false if it cannot start, and so Pacemaker does not.
    pub(super) fn start_sbd(&mut self, node: u32) -> bool {
        let name = self.name(node);
        if let Some(sbd) = self.sbds.get_mut(&node) {
            sbd.is_start_queued = true;
            return true;
        }
        if !self.physics.has_sbd(&name) {
            return true;
        }
        let has_disk = self.physics.topology.has(Feature::SbdDisk);
        let devices = has_disk.then(|| "/dev/shared".to_owned()).into_iter().collect();
        let line = CommandLine { devices, watchdog_s: Some(self.watchdog_s(node)), ..CommandLine::default() };
        let settings =
            Settings::new(&line, |_| None).ok().filter(|_| !has_disk || self.physics.reaches_sbd_disk(&name));
        let Some(terms) = settings.as_ref().map(InquisitorConfig::of) else { return false };
        let (life, subjects) = (self.next_incarnation, terms.subjects.clone());
        self.next_incarnation += 1;
        let watchdog = terms.watchdog;
        let inquisitor = Inquisitor::new(terms, self.now_on(node).instant);
        let sbd = Sbd {
            life,
            inquisitor,
            link: None,
            watchdog,
            subjects,
            fires_at: None,
            is_paused: false,
            is_hung: false,
            watches_disk: false,
            has_had_quorum: false,
            is_start_queued: false,
            unread: Vec::new(),
            test: None,
            cluster: None,
            pacemaker: None,
        };
        self.sbds.insert(node, sbd);
        self.inquire(node, Event::Tick);
        self.deliver_to_sbd(node, SbdInput::Loop);
        true
    }

    fn watchdog_s(&self, node: u32) -> u32 {
        let is_short = self.knows_leases(node) && !self.physics.topology.has(Feature::QuorumDevice);
        if is_short { leases::WATCHDOG_S } else { WATCHDOG_S }
    }

    pub(super) fn stop_sbd(&mut self, node: u32) {
        self.sbds.entry(node).and_modify(|sbd| sbd.is_start_queued = false);
        if self.sbds.get(&node).is_some_and(|sbd| !sbd.is_hung) {
            self.inquire(node, Event::Stop);
        }
    }

    /// Kills the servants that monitor Pacemaker and the cluster layer.
    pub fn kill_servants(&mut self, node: &str) {
        let Some(id) = self.node(node).map(|node| node.id).filter(|id| !self.stands_still(*id)) else {
            return;
        };
        for subject in [Subject::Cluster, Subject::Pacemaker] {
            self.end_servant(id, &subject, ServantExit::Failed);
        }
    }

    /// Suspends an SBD whose watchdog is armed, and so will end that.
    pub fn hang_sbd(&mut self, node: &str) {
        let sbd = self.node(node).map(|node| node.id).and_then(|id| self.sbds.get_mut(&id));
        sbd.into_iter().for_each(|sbd| sbd.is_hung = sbd.fires_at.is_some());
    }

    pub(crate) fn is_sbd_hung(&self, node: &str) -> bool {
        self.node(node).and_then(|node| self.sbds.get(&node.id)).is_some_and(|sbd| sbd.is_hung)
    }

    /// Suspends a node together with its watchdog, until it is thawed.
    pub fn pause(&mut self, node: &str) {
        self.freeze(node);
        let id = self.node(node).map(|node| node.id);
        id.and_then(|id| self.sbds.get_mut(&id)).into_iter().for_each(|sbd| sbd.is_paused = true);
    }

    /// Whether SBD runs on a machine, which has power then.
    pub fn runs_sbd(&self, node: &str) -> bool {
        self.node(node).is_some_and(|node| self.sbds.contains_key(&node.id))
    }

    pub(crate) fn watchdog_test(&self, node: &str) -> Option<WatchdogTest> {
        self.sbds.get(&self.node(node)?.id)?.test
    }

    pub(crate) fn is_sbd_disarmed(&self, node: &str) -> bool {
        let sbd = self.node(node).and_then(|node| self.sbds.get(&node.id));
        sbd.is_some_and(|sbd| matches!(sbd.inquisitor.published_state(), SbdState::Disarmed))
    }

    pub(super) fn stands_still(&self, node: u32) -> bool {
        self.frozen.contains_key(&node) && !self.starved.contains(&node)
            || self.sbds.get(&node).is_some_and(|sbd| sbd.is_hung)
    }

    pub(super) fn deliver_to_sbd(&mut self, node: u32, input: SbdInput) {
        if let Some(life) = self.sbds.get(&node).map(|sbd| sbd.life) {
            self.schedule(IPC_DELAY, Delivery::Sbd { node, life, input });
        }
    }

    pub(super) fn sbd_input(&mut self, node: u32, life: u64, input: SbdInput) {
        let stands_still = self.stands_still(node);
        let Some(sbd) = self.sbds.get_mut(&node).filter(|sbd| sbd.life == life) else { return };
        sbd.is_paused &= stands_still;
        if sbd.is_paused && matches!(input, SbdInput::Loop) {
            sbd.fires_at = sbd.fires_at.map(|at| at + LOOP);
        }
        if sbd.fires_at.is_some_and(|at| at <= self.clock) {
            let name = self.name(node);
            self.note(&name, "is reset by its watchdog");
            return self.reset(&name);
        }
        if matches!(input, SbdInput::Loop) {
            self.schedule(LOOP, Delivery::Sbd { node, life, input: SbdInput::Loop });
        }
        if matches!(input, SbdInput::TestTick) {
            self.schedule(WatchdogTest::INTERVAL, Delivery::Sbd { node, life, input: SbdInput::TestTick });
        }
        if matches!(input, SbdInput::Loop | SbdInput::Wake | SbdInput::Lease(_)) {
            let lease_input = if let SbdInput::Lease(input) = &input { Some(input.clone()) } else { None };
            self.tend_lease(node, lease_input);
        }
        if let SbdInput::Report(event) = &input {
            self.sbds.entry(node).and_modify(|sbd| sbd.unread.push(event.clone()));
        }
        if let Some(sbd) = self.sbds.get_mut(&node).filter(|_| !stands_still) {
            std::mem::take(&mut sbd.unread).into_iter().for_each(|event| self.inquire(node, event));
        }
        match input {
            _ if stands_still => {}
            SbdInput::Lease(_) | SbdInput::Report(_) => {}
            SbdInput::Wake | SbdInput::TestTick => self.inquire(node, Event::Tick),
            SbdInput::Members(members) => self.count_members(node, members),
            SbdInput::Loop => {
                self.inquire(node, Event::Tick);
                self.join_leases(node);
                self.read_ruling_for_lease(node);
                self.watch_disk(node);
                self.watch_cluster(node);
                self.watch_pacemaker(node);
            }
            SbdInput::Event(Service::Pacemakerd, message) => self.ping_answered(node, &message),
            SbdInput::Event(..) => self.query_cib(node, CHANGE_QUERY),
            SbdInput::Response(Service::Pacemakerd, ..)
            | SbdInput::Response(_, OTHER_CALL, _)
            | SbdInput::Disconnected(Service::Pacemakerd) => {}
            SbdInput::Response(_, call, message) => self.query_answered(node, call, &message),
            SbdInput::Disconnected(_) => self.cib_disconnected(node),
        }
    }

    // --- the inquisitor -----------------------------------------------------------------------------------------

    pub(super) fn inquire(&mut self, node: u32, event: Event) {
        let (now, name) = (self.now_on(node).instant, self.name(node));
        let Some(sbd) = self.sbds.get_mut(&node) else { return };
        let orders = sbd.inquisitor.handle(now, event);
        if let Err(text) = sbd.inquisitor.check_invariants(now) {
            self.broken_invariant.get_or_insert(format!("sbd on {name}, at {:.3?}: {text}", self.clock));
        }
        self.physics.publish_sbd_state(&name, sbd.inquisitor.published_state());
        for order in orders {
            let Some(sbd) = self.sbds.get_mut(&node) else { return };
            match order {
                Action::Log(level, text) => self.note(&name, format_args!("sbd {level:?}: {text}")),
                Action::Feed => sbd.fires_at = sbd.fires_at.map(|_| self.clock + sbd.watchdog),
                Action::Arm => sbd.fires_at = Some(self.clock + sbd.watchdog),
                Action::Send(outgoing) => self.send_beacon(node, outgoing),
                Action::ReportTest(test) => {
                    if sbd.test.replace(test).is_none() {
                        self.deliver_to_sbd(node, SbdInput::TestTick);
                    }
                }
                // A reset loses what is not synced in any case.
                Action::Flush => {}
                Action::Start { servant, is_first, was_formed } => match sbd.subjects.get(servant) {
                    Some(Subject::Disk(_)) => {
                        sbd.watches_disk = true;
                        if is_first {
                            self.physics.poisoned.remove(&name);
                        }
                    }
                    Some(Subject::Cluster) => sbd.cluster = Some(ClusterServant::new(was_formed)),
                    Some(Subject::Pacemaker) => {
                        let has_disks = self.physics.topology.has(Feature::SbdDisk);
                        let terms = PacemakerConfig {
                            node: self.physics.uname(&name),
                            has_disks,
                            syncs_startup: true,
                            watchdog: sbd.watchdog,
                        };
                        let core = PacemakerServant::new(terms, was_formed);
                        sbd.pacemaker = Some(PacemakerProcess {
                            core,
                            cib: None,
                            is_judged: true,
                            asked_at: None,
                            has_replied: false,
                        });
                    }
                    None => {}
                },
                Action::Panic(_) => {
                    self.note(&name, "is reset by SBD");
                    self.reset(&name);
                }
                Action::End { .. } => {
                    let restarts = sbd.is_start_queued;
                    self.hang_up_servant(node);
                    self.leave_leases(node);
                    self.sbds.remove(&node);
                    self.physics.publish_sbd_state(&name, SbdState::Absent);
                    if restarts && self.is_remote(node) {
                        self.start_sbd(node);
                    }
                }
            }
        }
        self.publish_leases(node);
    }

    /// Passes a servant's report to the inquisitor.
    fn relay(&mut self, node: u32, subject: &Subject, event: Event) {
        let lateness = match subject {
            Subject::Pacemaker => self.physics.lateness(&self.name(node), Part::PacemakerServant, self.clock),
            Subject::Cluster => self.physics.lateness(&self.name(node), Part::ClusterServant, self.clock),
            Subject::Disk(_) => None,
        };
        match lateness.zip(self.sbds.get(&node)) {
            Some((delay, &Sbd { life, .. })) => {
                self.schedule(delay, Delivery::Sbd { node, life, input: SbdInput::Report(event) });
            }
            None => self.inquire(node, event),
        }
    }

    fn report(&mut self, node: u32, subject: &Subject, event: impl FnOnce(usize) -> Event) {
        let is_it = |other: &Subject| std::mem::discriminant(other) == std::mem::discriminant(subject);
        if let Some(index) = self.sbds.get(&node).and_then(|sbd| sbd.subjects.iter().position(is_it)) {
            self.relay(node, subject, event(index));
        }
    }

    fn report_health(&mut self, node: u32, subject: &Subject, health: Health) {
        match health {
            Health::Healthy => self.report(node, subject, Event::Healthy),
            Health::Unhealthy => self.report(node, subject, Event::Unhealthy),
            Health::Undecided => {}
        }
    }

    fn end_servant(&mut self, node: u32, subject: &Subject, ending: ServantExit) {
        let Some(sbd) = self.sbds.get_mut(&node) else { return };
        let was_running = match subject {
            Subject::Disk(_) => std::mem::take(&mut sbd.watches_disk),
            Subject::Cluster => sbd.cluster.take().is_some(),
            Subject::Pacemaker => sbd.pacemaker.take().is_some(),
        };
        if *subject == Subject::Pacemaker {
            self.hang_up_servant(node);
        }
        if was_running {
            self.report(node, subject, |index| Event::Ended(index, ending));
        }
    }

    // --- the servants of the disk and the cluster layer -----------------------------------------------------------

    fn watch_disk(&mut self, node: u32) {
        if !self.sbds.get(&node).is_some_and(|sbd| sbd.watches_disk) {
            return;
        }
        let (name, disk) = (self.name(node), Subject::Disk(String::new()));
        if !self.physics.reaches_sbd_disk(&name) {
            self.end_servant(node, &disk, ServantExit::Failed);
        } else if self.physics.poisoned.contains(&name) {
            self.end_servant(node, &disk, ServantExit::FenceRequested(PanicAction::Reset));
        } else {
            self.report_health(node, &disk, Health::Healthy);
        }
    }

    /// Tells the cluster servants of their rings. Corosync reports each, also one that ends between two loops.
    pub(super) fn announce_to_servants(&mut self) {
        let Some(corosync) = &self.corosync else { return };
        let synchronized = self.sbds.keys().filter(|node| !corosync.is_synchronizing(**node, self.clock));
        let rings = Vec::from_iter(synchronized.filter_map(|&node| Some((node, corosync.ring_size(node)?))));
        for (node, members) in rings {
            self.deliver_to_sbd(node, SbdInput::Members(members));
        }
    }

    fn count_members(&mut self, node: u32, members: usize) {
        let basis =
            self.corosync.as_ref().map(|corosync| corosync.quorum(node, self.clock).1).unwrap_or_default();
        let servant = self.sbds.get_mut(&node).and_then(|sbd| sbd.cluster.as_mut());
        if servant.is_some_and(|servant| servant.membership(members, basis)) {
            self.report(node, &Subject::Cluster, Event::Formed);
        }
    }

    fn watch_cluster(&mut self, node: u32) {
        let stack = self.stack(node);
        let Some(servant) = self.sbds.get_mut(&node).and_then(|sbd| sbd.cluster.as_mut()) else { return };
        if let Stack::Remote { is_running } = stack {
            return self.report_health(
                node,
                &Subject::Cluster,
                if is_running { Health::Healthy } else { Health::Unhealthy },
            );
        }
        let Some(corosync) =
            self.corosync.as_ref().filter(|corosync| !corosync.is_synchronizing(node, self.clock))
        else {
            return;
        };
        let Some(members) = corosync.ring_size(node) else {
            servant.disconnected();
            return self.report_health(node, &Subject::Cluster, Health::Unhealthy);
        };
        let (is_quorate, basis) = corosync.quorum(node, self.clock);
        let is_quorate = is_quorate && self.network.has_votes();
        let topology = &self.physics.topology;
        let layer = QuorumSettings {
            two_node: topology.is_pair(),
            device_s: topology.has(Feature::QuorumDevice).then_some(SYNC_TIMEOUT_S),
        };
        let is_formed = servant.membership(members, basis);
        let health = servant
            .health_report(Some(layer), WATCHDOG_S)
            .map_or(Health::Undecided, |(_, opinion)| opinion.0);
        self.relay(node, &Subject::Cluster, Event::Quorum(is_quorate));
        if is_formed {
            self.report(node, &Subject::Cluster, Event::Formed);
        }
        self.report_health(node, &Subject::Cluster, health);
    }

    // --- the Pacemaker servant ----------------------------------------------------------------------------------

    fn stack(&self, node: u32) -> Stack {
        match self.is_remote(node) {
            true => Stack::Remote { is_running: self.processes.contains_key(&(node, Service::Execd)) },
            false => Stack::Cluster,
        }
    }

    fn servant(&mut self, node: u32) -> Option<&mut PacemakerProcess> {
        self.sbds.get_mut(&node)?.pacemaker.as_mut()
    }

    fn cib_server(&self, node: u32) -> Place {
        (node, if self.is_remote(node) { Service::Execd } else { Service::Based })
    }

    fn hang_up_servant(&mut self, node: u32) {
        for server in [(node, Service::Pacemakerd), self.cib_server(node)] {
            self.hang_up(Caller::Sbd(node), server);
        }
    }

    fn request(&mut self, server: Place, request: i32, message: Element) {
        if let Some(&client) = self.clients.get(&(Caller::Sbd(server.0), server)) {
            self.deliver(
                IPC_DELAY,
                server,
                Input::ClientMessage { client, request, wants_response: true, message },
            );
        }
    }

    fn query_cib(&mut self, node: u32, call: i32) {
        let query = Command::new("cib_query", call, option::SYNC | option::SCOPE_LOCAL).to_xml();
        self.request(self.cib_server(node), call, query);
    }

    fn watch_pacemaker(&mut self, node: u32) {
        let (clock, stack, server) = (self.clock, self.stack(node), self.cib_server(node));
        let Some(servant) = self.servant(node) else { return };
        match servant.asked_at {
            Some(at) if clock < at + REPLY_TIMEOUT => return,
            Some(_) => {
                if servant.core.reconnects_after_timeout(stack) {
                    self.hang_up(Caller::Sbd(node), server);
                }
                self.conclude_loop(node, false);
            }
            None => {}
        }
        if self.connect(Caller::Sbd(node), (node, Service::Pacemakerd)).is_some() {
            let ping = Envelope::request(
                Request::Ping.task(),
                "ping".to_owned(),
                SUBSYSTEM,
                &format!("1_{CLIENT_NAME}"),
            );
            self.request(
                (node, Service::Pacemakerd),
                OTHER_CALL,
                ping.to_xml(CLIENT_NAME, CompatLevel::NEWEST.feature_set()),
            );
        }
        if !self.clients.contains_key(&(Caller::Sbd(node), server)) {
            if self.connect_by(Caller::Sbd(node), server, "cib_ro").is_none() {
                return self.cib_lost(node);
            }
            self.request(server, OTHER_CALL, cib::register(CLIENT_NAME, OTHER_CALL));
            // Only a remote node decides by the last change before a disconnect.
            if stack != Stack::Cluster {
                self.request(server, OTHER_CALL, cib::subscribe(DIFF_NOTIFY, true));
            }
        }
        self.query_cib(node, LOOP_QUERY);
        self.servant(node).into_iter().for_each(|servant| servant.asked_at = Some(clock));
    }

    fn ping_answered(&mut self, node: u32, message: &Element) {
        let now = self.now_on(node);
        let reply =
            Envelope::from_xml(message).ok().and_then(|reply| PingResponse::from_xml(&reply.payload?).ok());
        if self.servant(node).zip(reply).is_some_and(|(servant, reply)| servant.core.pinged(now, &reply)) {
            self.end_servant(node, &Subject::Pacemaker, ServantExit::CleanStop);
        }
    }

    fn query_answered(&mut self, node: u32, call: i32, message: &Element) {
        let Some(servant) = self.servant(node) else { return };
        let cib = Reply::from_xml(message).ok().and_then(|reply| reply.data.filter(|_| reply.rc.is_ok()));
        let has_replied = cib.is_some();
        servant.has_replied |= has_replied;
        if has_replied && cib != servant.cib {
            (servant.cib, servant.is_judged) = (cib, false);
        }
        if call == LOOP_QUERY {
            self.conclude_loop(node, has_replied);
        }
    }

    /// The servant connects again at once, since a remote node's connection may only have migrated.
    fn cib_disconnected(&mut self, node: u32) {
        let is_remote = self.is_remote(node);
        let Some(servant) = self.servant(node) else { return };
        if std::mem::take(&mut servant.has_replied) && is_remote {
            servant.asked_at = None;
            self.watch_pacemaker(node);
        } else {
            self.cib_lost(node);
        }
    }

    fn cib_lost(&mut self, node: u32) {
        self.conclude_loop(node, false);
        let stack = self.stack(node);
        if self.servant(node).is_some_and(|servant| servant.core.disconnect_is_clean(stack)) {
            self.end_servant(node, &Subject::Pacemaker, ServantExit::CleanStop);
        }
    }

    fn conclude_loop(&mut self, node: u32, has_replied: bool) {
        let (now, stack) = (self.now_on(node), self.stack(node));
        let Some(servant) = self.servant(node) else { return };
        servant.asked_at = None;
        let unjudged = servant.cib.as_ref().filter(|_| !std::mem::replace(&mut servant.is_judged, true));
        let findings = unjudged.map(|cib| servant.core.evaluate(cib, now.wall));
        let health = servant.core.health(now.instant, stack, has_replied);
        if let Some(findings) = findings {
            self.sbds.entry(node).and_modify(|sbd| sbd.has_had_quorum = findings.is_formed);
            if !self.physics.is_pacemaker_peer(node) {
                self.relay(node, &Subject::Pacemaker, Event::Disarming(findings.disarming));
            }
            if findings.is_formed {
                self.report(node, &Subject::Pacemaker, Event::Formed);
            }
            if findings.is_unknown_node {
                self.relay(node, &Subject::Pacemaker, Event::UnknownNode);
            }
            if findings.begins_test {
                self.relay(node, &Subject::Pacemaker, Event::TestWatchdog);
            }
            if findings.is_remote_node {
                self.relay(node, &Subject::Pacemaker, Event::RemoteNode);
            }
            self.relay(node, &Subject::Pacemaker, Event::Active(findings.has_resources));
            if self.knows_leases(node) {
                self.relay(node, &Subject::Pacemaker, Event::UsesLeases(findings.uses_leases));
                self.relay(
                    node,
                    &Subject::Pacemaker,
                    Event::Lease(::sbd::core::lease::Input::Condemned(findings.condemned)),
                );
            }
            if let Some((_, why)) = findings.new_opinion {
                self.note(&self.name(node), format_args!("sbd Notice: Node state: {why}"));
            }
        }
        self.report_health(node, &Subject::Pacemaker, health);
    }
}
