// SPDX-License-Identifier: GPL-2.0-or-later
//! Virtual time and event delivery. Submodules handle daemon `outputs`, IPC `connections`, whole `nodes`, pacemakerd
//! (`supervisor`), Corosync (`membership`), remote `links`, `sbd` and its `leases`, and the `witness`.

mod clock;
mod connections;
mod leases;
mod links;
mod membership;
mod nodes;
mod outputs;
mod queue;
mod sbd;
mod signals;
mod supervisor;
mod walks;
mod witness;

pub(crate) use sbd::{SYNC_TIMEOUT_S, WATCHDOG_S};

use crate::corosync::Corosync;
use crate::digest::Digest;
use crate::erased::{AnyCore, AnyEvent};
use crate::machines::Machines;
use crate::network::Network;
use crate::timeline::{Entry, Event, Journal};
use clock::Clock;
use messages::core::{ClientId, ClusterNode, EffectId, Input, Service};
use messages::pacemakerd::Launch;
use model::{Instant, MachineState, NodeName, Now, WallTime};
use queue::Queue;
use runtime::CoreClock;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;
use walks::Walks;
use xml::Element;

/// The latency of local IPC.
const IPC_DELAY: Duration = Duration::from_micros(50);
/// The latency of cluster messages.
const CLUSTER_DELAY: Duration = Duration::from_micros(300);
/// The time that the cluster layer takes to detect a lost node.
const DETECTION_DELAY: Duration = Duration::from_secs(1);
/// The livelock threshold for inputs, per pair of nodes and time window. Traffic grows quadratically because of
/// broadcasts; smaller clusters get the per-node allowance of five nodes.
const INPUTS_MAX: usize = 8_000;
/// The livelock threshold for scheduler runs per time window. Thirty transitions may fail without backoff, each
/// followed by a few aborted ones, and as many again under the next DC.
const PLANS_MAX: usize = 350;
const STORM_SECONDS: u64 = 20;

/// An event counter per time window.
#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    since: u64,
    count: usize,
}

impl Rate {
    /// Counts an event, and returns the total in the current window.
    fn count(&mut self, clock: Duration) -> usize {
        let since = clock.as_secs() / STORM_SECONDS * STORM_SECONDS;
        self.count = if self.since == since { self.count + 1 } else { 1 };
        self.since = since;
        self.count
    }
}

/// A daemon's node ID and service.
type Place = (u32, Service);

/// An IPC client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Caller {
    Daemon(Place),
    /// A command-line tool.
    Outside,
    /// The Pacemaker servant of this node's SBD.
    Sbd(u32),
    /// This node's controller, for a program on a remote node; by the effect that opened the connection.
    Proxy(u32, EffectId),
}

struct Process {
    core: Box<dyn AnyCore>,
    incarnation: u64,
    core_clock: CoreClock,
    /// The next wake-up, by the node's clock.
    wake: Option<Instant>,
    /// The incarnation and effect of the pacemakerd that spawned this process.
    parent: Option<(u64, EffectId)>,
    /// Whether shutdown was requested.
    called_off: bool,
    /// The states last recorded in the journal.
    states: BTreeSet<MachineState>,
}

enum Delivery {
    Input {
        to: Place,
        incarnation: u64,
        input: Input<AnyEvent>,
    },
    Wake {
        to: Place,
        incarnation: u64,
    },
    Detected {
        node: u32,
    },
    /// The cluster layer announces the membership.
    Announce,
    /// A process begins.
    Spawn {
        place: Place,
        parent: Option<(u64, EffectId)>,
        launch: Launch,
    },
    /// This incarnation of a node's scheduler dies.
    WornOut {
        node: u32,
        incarnation: u64,
    },
    /// A machine has power again, and starts its cluster software.
    PowerOn {
        node: u32,
    },
    /// A remote executor's TCP keepalive ends this connection.
    KeepaliveExpired {
        link: u64,
    },
    /// An input for this incarnation of a node's SBD.
    Sbd {
        node: u32,
        life: u64,
        input: sbd::SbdInput,
    },
    /// An event for this incarnation of a node's arbiter.
    Arbiter {
        node: u32,
        life: u64,
        event: witness::Event,
    },
    /// A request reaches the witness.
    Witness(witness::Request),
    /// A request that was lost is sent again.
    Retransmission(witness::Request),
}

/// Nodes, their daemons, and messages in flight.
pub struct World {
    /// The simulated machines.
    pub physics: Machines,
    /// Structured events; `None` if not recorded.
    pub journal: Option<Journal>,
    /// Whether to keep a [`World::record`]. Disabled for bulk runs.
    pub keeps_record: bool,
    /// The hash of the cores' outputs; `None` unless it was asked for.
    pub digest: Option<Digest>,
    /// All machines: first the cluster nodes, then the others. A machine keeps its name when its node is renamed.
    machines: Vec<ClusterNode>,
    network: Network,
    /// `None` for a plain cluster.
    corosync: Option<Corosync>,
    links: links::Links,
    sbds: BTreeMap<u32, sbd::Sbd>,
    witness: witness::Witness,
    /// The numbers of the events that each fence agent has scheduled, by node and effect.
    fence_agents: BTreeMap<(u32, EffectId), std::ops::RangeInclusive<u64>>,
    /// Nodes whose partition has quorum, whatever their daemons know.
    quorate: BTreeSet<u32>,
    /// Nodes that lost quorum since the last `take_outvoted`.
    outvoted: BTreeSet<u32>,
    epoch: WallTime,
    clock: Duration,
    /// The clocks of nodes that have had drift or an offset.
    clocks: BTreeMap<u32, Clock>,
    queue: Queue<Delivery>,
    processes: BTreeMap<Place, Process>,
    /// Suspended nodes, with their queued deliveries.
    frozen: BTreeMap<u32, Vec<Delivery>>,
    /// Partitions with an undetected token loss.
    without_token: BTreeSet<u32>,
    /// Messages that wait for a new ring: sender, its incarnation, recipient.
    unsent: Vec<(Place, u64, Option<Arc<str>>, Element)>,
    /// Suspended nodes whose cluster layer still runs.
    starved: BTreeSet<u32>,
    /// Daemons that end as soon as they are started.
    doomed: BTreeSet<Place>,
    /// Nodes whose scheduler dies whenever it has made a plan.
    short_lived: BTreeSet<u32>,
    /// Nodes on which a daemon has left a request to panic.
    panic_requests: BTreeSet<u32>,
    /// The extra latency of cluster traffic, by receiving node.
    lag: BTreeMap<u32, Duration>,
    /// The arrival time of the last cluster delivery to each node, which preserves ordering.
    line: BTreeMap<u32, Duration>,
    /// Daemons that take longer than usual to come up next time.
    late: BTreeMap<Place, Duration>,
    connections: BTreeMap<ClientId, (Caller, Place)>,
    clients: BTreeMap<(Caller, Place), ClientId>,
    next_client: u64,
    next_incarnation: u64,
    /// Requests from outside that have no answer yet.
    asked: BTreeSet<i32>,
    answers: BTreeMap<i32, Element>,
    /// Notifications to external clients, each with its node.
    heard: Vec<(String, Element)>,
    next_call: i32,
    record: Vec<String>,
    /// The times of the record's lines.
    pub(crate) noted_at: Vec<Duration>,
    inputs: Rate,
    plans: Rate,
    storm: Option<String>,
    ended_uncalled: Vec<String>,
    unsafe_plans: Vec<String>,
    /// The first failed invariant only, since a corrupt core stays corrupt.
    broken_invariant: Option<String>,
    /// Quorum as last reported to each node's controller.
    quorum: BTreeMap<u32, bool>,
    walks: Walks,
    /// By node and resource.
    watches: BTreeMap<(String, String), signals::Watch>,
}

impl World {
    /// Creates a world of powered-off nodes, with wall clocks starting at `epoch`.
    pub fn new<N: AsRef<str>>(nodes: &[N], epoch: WallTime, physics: Machines) -> World {
        let names = nodes.iter().map(AsRef::as_ref).chain(physics.topology.remote_nodes());
        let machines: Vec<_> =
            (1..).zip(names).map(|(id, name)| ClusterNode { id, name: NodeName::from(name) }).collect();
        let members: Vec<ClusterNode> = machines.iter().take(nodes.len()).cloned().collect();
        World {
            corosync: (!physics.topology.is_plain()).then(|| Corosync::new(&members, &physics.topology)),
            physics,
            journal: None,
            keeps_record: true,
            digest: None,
            machines,
            network: Network::new(members),
            links: links::Links::default(),
            sbds: BTreeMap::new(),
            witness: witness::Witness::default(),
            fence_agents: BTreeMap::new(),
            quorate: BTreeSet::new(),
            outvoted: BTreeSet::new(),
            epoch,
            clock: Duration::ZERO,
            clocks: BTreeMap::new(),
            queue: Queue::default(),
            processes: BTreeMap::new(),
            frozen: BTreeMap::new(),
            without_token: BTreeSet::new(),
            unsent: Vec::new(),
            starved: BTreeSet::new(),
            doomed: BTreeSet::new(),
            short_lived: BTreeSet::new(),
            panic_requests: BTreeSet::new(),
            lag: BTreeMap::new(),
            line: BTreeMap::new(),
            late: BTreeMap::new(),
            connections: BTreeMap::new(),
            clients: BTreeMap::new(),
            next_client: 1,
            next_incarnation: 1,
            asked: BTreeSet::new(),
            answers: BTreeMap::new(),
            heard: Vec::new(),
            next_call: 1,
            record: Vec::new(),
            noted_at: Vec::new(),
            inputs: Rate::default(),
            plans: Rate::default(),
            storm: None,
            ended_uncalled: Vec::new(),
            unsafe_plans: Vec::new(),
            broken_invariant: None,
            quorum: BTreeMap::new(),
            walks: Walks::default(),
            watches: BTreeMap::new(),
        }
    }

    /// Returns the current time, without drift or offset.
    pub fn now(&self) -> Now {
        Clock::default().read(self.epoch, self.clock)
    }

    /// Returns what a node's clocks show.
    pub(crate) fn now_at(&self, node: &str) -> Now {
        self.node(node).map_or_else(|| self.now(), |node| self.now_on(node.id))
    }

    fn now_on(&self, node: u32) -> Now {
        self.clock_of(node).read(self.epoch, self.clock)
    }

    fn clock_of(&self, node: u32) -> Clock {
        self.clocks.get(&node).copied().unwrap_or_default()
    }

    /// Returns log messages and actions, one per line, with their virtual times.
    pub fn record(&self) -> &[String] {
        &self.record
    }

    /// Describes the livelock, if one occurred. Virtual time stops after it.
    pub fn storm(&self) -> Option<&str> {
        self.storm.as_deref()
    }

    /// Daemons that exited cleanly without a request.
    pub fn ended_uncalled(&self) -> &[String] {
        &self.ended_uncalled
    }

    /// Unsafe starts that schedulers found in their own graphs.
    pub fn unsafe_plans(&self) -> &[String] {
        &self.unsafe_plans
    }

    /// The first invariant of a core that did not hold.
    pub fn broken_invariants(&self) -> &[String] {
        self.broken_invariant.as_slice()
    }

    /// Actions that began before their inputs had completed.
    pub fn done_too_early(&self) -> &[String] {
        &self.walks.wrong
    }

    /// Actions that began beside a conflicting one of an earlier transition.
    pub fn overtaken(&self) -> &[String] {
        &self.walks.overtaken
    }

    /// Actions that were given the transition key of another.
    pub fn ambiguous_keys(&self) -> &[String] {
        &self.walks.ambiguous
    }

    /// Advances virtual time by `span`.
    pub fn run_for(&mut self, span: Duration) {
        let end = self.clock + span;
        while self.step_until(end) {}
        self.clock = end;
    }

    /// Advances by `span`, or until an external client gets a reply.
    pub fn run_to_answer(&mut self, span: Duration) {
        let (end, known) = (self.clock + span, self.answers.len());
        while self.answers.len() == known && self.step_until(end) {}
        if self.answers.len() == known {
            self.clock = end;
        }
    }

    /// Runs until the condition holds. Returns false on timeout.
    pub fn run_until(&mut self, patience: Duration, mut so: impl FnMut(&mut World) -> bool) -> bool {
        let end = self.clock + patience;
        while self.clock < end {
            if so(self) {
                return true;
            }
            self.run_for(Duration::from_millis(20));
        }
        so(self)
    }

    /// Performs the next delivery, if it is due by `end`.
    fn step_until(&mut self, end: Duration) -> bool {
        let Some((at, delivery)) = self.queue.take_until(end) else { return false };
        self.clock = at;
        if self.count_traffic() {
            return false;
        }
        self.physics.pass(self.now());
        self.cut_power();
        match delivery.node().and_then(|node| self.frozen.get_mut(&node)) {
            Some(held_up) => held_up.push(delivery),
            None => self.arrive(delivery),
        }
        self.cut_power();
        self.deliver_signals();
        true
    }

    fn cut_power(&mut self) {
        for (node, back_after) in self.physics.powered_off() {
            self.crash(&node);
            if let (Some(mut delay), Some(node)) = (back_after, self.node(&node)) {
                if let Some(&takes) = self.physics.slow_boots.get(&*node.name) {
                    self.queue.retain(|it| !matches!(it, Delivery::PowerOn { node: id } if *id == node.id));
                    delay = takes;
                }
                self.schedule(delay, Delivery::PowerOn { node: node.id });
            }
        }
        for (node, delay) in self.physics.powered_on() {
            if let Some(node) = self.node(&node) {
                self.schedule(delay, Delivery::PowerOn { node: node.id });
            }
        }
    }

    fn arrive(&mut self, delivery: Delivery) {
        match delivery {
            Delivery::Input { to, incarnation, input } => self.feed(to, incarnation, input),
            Delivery::Wake { to, incarnation } => {
                let shown = self.clock_of(to.0).shows(self.clock);
                let Some(process) = self.processes.get_mut(&to) else { return };
                if process.alarm().is_some_and(|due| due.elapsed() <= shown) {
                    // A daemon that requested the same wake-up again would busy-loop.
                    process.wake = None;
                    self.feed(to, incarnation, Input::Tick);
                }
            }
            Delivery::Announce => self.announce_membership(),
            Delivery::Detected { node } => self.detected(node),
            Delivery::Spawn { place, parent, launch } if self.may_begin(place, parent) => {
                self.spawn(place, parent, launch);
            }
            Delivery::Spawn { .. } => {}
            Delivery::WornOut { node, incarnation } => self.worn_out(node, incarnation),
            Delivery::PowerOn { node } => self.power_on(&self.name(node)),
            Delivery::KeepaliveExpired { link } => self.keepalive_expired(link),
            Delivery::Sbd { node, life, input } => self.sbd_input(node, life, input),
            Delivery::Arbiter { node, life, event } => self.arbiter_event(node, life, event),
            Delivery::Witness(request) => self.serve_witness(request),
            Delivery::Retransmission(request) => self.send_to_witness(request),
        }
    }

    /// Counts a delivery. Returns whether a livelock was detected.
    fn count_traffic(&mut self) -> bool {
        let nodes = self.network.nodes().len();
        let count = self.inputs.count(self.clock);
        if count > INPUTS_MAX * nodes * nodes.max(5) {
            self.storm = Some(format!("livelock: {count} inputs since second {}", self.inputs.since));
        }
        self.storm.is_some()
    }

    fn feed(&mut self, to: Place, incarnation: u64, input: Input<AnyEvent>) {
        let mut now = self.now_on(to.0);
        let Some(process) = self.processes.get_mut(&to).filter(|process| process.incarnation == incarnation)
        else {
            return;
        };
        let quorum = match &input {
            Input::Membership(membership) if to.1 == Service::Controld => Some(membership.quorate),
            _ => None,
        };
        process.called_off |= matches!(input, Input::Shutdown);
        now.instant = process.core_clock.advance(now.instant, &input);
        process.core.handle(now, input);
        if self.broken_invariant.is_none()
            && let Err(text) = process.core.check_invariants()
        {
            let (program, node) = (to.1.program(), self.name(to.0));
            self.broken_invariant = Some(format!("{program} on {node}, at {:.3?}: {text}", self.clock));
        }
        if let Some(quorum) = quorum
            && self.quorum.insert(to.0, quorum) != Some(quorum)
        {
            let name = self.name(to.0);
            self.physics.told_of_quorum(self.now(), &name, quorum);
        }
        self.drain(to);
    }

    fn deliver(&mut self, delay: Duration, to: Place, input: Input<AnyEvent>) {
        if let Some(incarnation) = self.processes.get(&to).map(|process| process.incarnation) {
            self.schedule(delay, Delivery::Input { to, incarnation, input });
        }
    }

    /// Delivers through the cluster layer: in the same order on all nodes, but possibly at different times.
    fn deliver_in_order(&mut self, to: Place, input: Input<AnyEvent>) {
        let delay = self.next_in_line(to.0);
        self.deliver(delay, to, input);
    }

    /// Returns the delay of a node's next delivery from the cluster layer.
    fn next_in_line(&mut self, node: u32) -> Duration {
        let delay = CLUSTER_DELAY + self.lag.get(&node).copied().unwrap_or(Duration::ZERO);
        let last = self.line.entry(node).or_default();
        *last = (self.clock + delay).max(*last);
        last.saturating_sub(self.clock)
    }

    fn schedule(&mut self, delay: Duration, delivery: Delivery) {
        self.queue.push(self.clock + delay, delivery);
    }

    fn node(&self, name: &str) -> Option<ClusterNode> {
        self.machines.iter().find(|node| &*node.name == name).cloned()
    }

    fn name(&self, id: u32) -> String {
        let node = self.machines.iter().find(|node| node.id == id);
        node.map_or_else(|| id.to_string(), |node| node.name.to_string())
    }

    /// Whether a machine is a remote or guest node.
    fn is_remote(&self, id: u32) -> bool {
        self.network.partition_of(id).is_none()
    }

    /// Writes into the journal, if there is one.
    fn witness(&mut self, node: u32, event: impl FnOnce() -> Event) {
        if let Some(journal) = &mut self.journal {
            journal.entries.push(Entry { at: self.clock, node, event: event() });
        }
    }

    /// Records a daemon's state changes in the journal, if there is one.
    fn witness_states(&mut self, place: Place) {
        let Some(process) = self.processes.get_mut(&place).filter(|_| self.journal.is_some()) else { return };
        let states: BTreeSet<_> = process.core.states().into_iter().collect();
        if states != process.states {
            process.states.clone_from(&states);
            self.witness(place.0, || Event::States(place.1, states));
        }
    }

    /// Writes a line into the record.
    pub fn note(&mut self, node: &str, text: impl Display) {
        if !self.keeps_record {
            return;
        }
        let at = self.clock;
        self.noted_at.push(at);
        self.record.push(format!("{:>6}.{:06} {node} {text}", at.as_secs(), at.subsec_micros()));
    }
}

impl Process {
    fn new(core: Box<dyn AnyCore>, incarnation: u64, parent: Option<(u64, EffectId)>) -> Process {
        let (core_clock, states) = Default::default();
        Process { core, incarnation, core_clock, wake: None, parent, called_off: false, states }
    }

    /// Returns the next deadline, by the node's clock.
    fn alarm(&self) -> Option<Instant> {
        self.core_clock.alarm(self.core.next_timeout()?)
    }
}

impl Delivery {
    /// Returns the node whose CPU time this delivery needs.
    fn node(&self) -> Option<u32> {
        match self {
            Delivery::Input { to, .. } | Delivery::Wake { to, .. } => Some(to.0),
            Delivery::Spawn { place, .. } => Some(place.0),
            Delivery::WornOut { node, .. } | Delivery::Arbiter { node, .. } => Some(*node),
            Delivery::Detected { .. }
            | Delivery::Announce
            | Delivery::Witness(_)
            | Delivery::Retransmission(_)
            | Delivery::PowerOn { .. }
            | Delivery::KeepaliveExpired { .. } => None,
            // SBD has real-time priority, so it also runs on a starved node.
            Delivery::Sbd { .. } => None,
        }
    }
}
