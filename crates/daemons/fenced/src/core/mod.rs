// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's decisions.
//!
//! [`Fencer`] hears `clients` and `peers`. What follows is in files of their own: the devices of this node (`device`,
//! `parameters`, `devices`, their `agent`s) from the CIB (`configuration`, `cib`) and from clients; what is done with them here (`jobs`,
//! `queue`, `replies`), which of them can fence somebody (`search`, `probing`); operations of the whole cluster, from the
//! request to the broadcast of their outcome (`operation`, `fencing`, `relay`, `asking`, `progress`, `outcome`, `returned` targets), with levels
//! (`fencing_topology::Topology`), peers (`peer`) and `timeouts`; what was fenced (`history`). Requests pass `admission` first; `watchdog`
//! fences without a device.
//!
//! Everything between fencers goes through the cluster's messages, to this node itself, too: so all nodes record the same.

mod admission;
mod agent;
mod asking;
mod cib;
mod clients;
mod configuration;
mod device;
mod devices;
mod fencing;
mod history;
mod invariants;
mod job;
mod jobs;
mod operation;
mod outcome;
mod parameters;
mod peer;
mod peers;
mod probing;
mod progress;
mod queue;
mod rehearsal;
mod relay;
mod replies;
mod returned;
mod search;
mod timeouts;
mod timers;
mod watchdog;

pub use device::Capabilities;

use clients::Client;
use device::Device;
use fencing_topology::Topology;
use job::Job;
use messages::core::{ClientId, ClusterNode, Core, EffectId, Input, Level, Output, Service};
use messages::execd::Parameters;
use messages::fencer::{ActionResult, SbdState};
use messages::ids::Ids;
use model::{ExecStatus, ExitCode, Instant, MachineState, Now};
use operation::Operation;
use search::Search;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use timers::{Timer, Timers};
use xml::Element;

/// What the fencer is told at its start.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Its process, for those who read of operations it has relayed.
    pub pid: u32,
}

/// What the fencer wants done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Run a fence agent. Exactly one [`Event::Exited`] follows: at the latest when the timeout is over (and the agent
    /// with all it has started killed).
    Run(Run),
    /// Ask an agent what it can do. One [`Event::Described`] follows.
    Describe {
        /// Which.
        agent: String,
    },
    /// Read the state of the local SBD. One [`Event::SbdInspected`] follows.
    InspectSbd,
    /// Replace the saved watchdog announcements, durably. One [`Event::WatchdogsSaved`] follows.
    SaveWatchdogs(Element),
}

/// What is to be run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// With which device.
    pub device: String,
    /// `fence_…`.
    pub agent: String,
    /// `off`, `reboot`, `monitor`, `list`, …
    pub action: String,
    /// Which node.
    pub target: Option<String>,
    /// What the device calls it.
    pub alias: Option<String>,
    /// The device's parameters, the fencer's own included.
    pub parameters: Parameters,
    /// How the agent wants to be told its target.
    pub host_argument: Option<String>,
    /// How long it may take.
    pub timeout_s: u32,
}

/// What became of an effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The agent has ended.
    Exited {
        /// Its process.
        pid: Option<u32>,
        /// How it ended.
        result: ActionResult,
    },
    /// The agent has said what it can do, or why it cannot be asked.
    Described(Result<Capabilities, String>),
    /// The state of the local SBD.
    SbdInspected(SbdState),
    /// The announcements are on disk, or could not be written.
    WatchdogsSaved(Result<(), String>),
}

/// The fencer.
#[derive(Debug)]
pub struct Fencer {
    config: Config,
    ids: Ids,
    local: Option<ClusterNode>,
    /// Active fencers, by their node's name; this one is among them.
    peers: BTreeSet<String>,
    /// Lowercase names of the cluster layer's members that have no fencer.
    members_without_fencer: BTreeSet<String>,
    /// Names of nodes that the cluster layer has seen, by number, and of those in the CIB.
    names: BTreeMap<u32, String>,
    configured_names: BTreeMap<u32, String>,
    is_quorate: bool,
    clients: BTreeMap<ClientId, Client>,
    admission: admission::Admission,
    /// `enable-acl`; assumed until the configuration has been read.
    acls_are_enabled: bool,
    devices: BTreeMap<String, Device>,
    agents: BTreeMap<String, devices::Agent>,
    topology: Topology,
    watchdog: watchdog::Watchdog,
    jobs: BTreeMap<u64, Job>,
    searches: BTreeMap<u64, Search>,
    operations: BTreeMap<String, Operation>,
    /// Wishes of this node to be fenced itself, by their operations.
    relays: BTreeMap<String, relay::Relay>,
    /// What clients wait to hear from other fencers, by its id.
    rehearsals: BTreeMap<String, rehearsal::Rehearsal>,
    effects: BTreeMap<EffectId, Purpose>,
    timers: Timers,
    cib: cib::Link,
    /// Numbers jobs, searches and effects.
    counter: u64,
    broadcasts: u64,
    outputs: VecDeque<Output<Effect>>,
}

/// What an effect is for.
#[derive(Debug)]
enum Purpose {
    Job(u64),
    Describe(String),
    Watchdog,
}

/// "node" of whatever must not end up there before the cluster has told.
const NOBODY: &str = "";

impl Fencer {
    /// With no cluster, devices or clients yet.
    pub fn new(config: Config, now: Now) -> Fencer {
        Fencer {
            config,
            ids: Ids::new("fenced", NOBODY),
            local: None,
            peers: BTreeSet::new(),
            names: BTreeMap::new(),
            configured_names: BTreeMap::new(),
            members_without_fencer: BTreeSet::new(),
            is_quorate: false,
            clients: BTreeMap::new(),
            admission: admission::Admission::default(),
            acls_are_enabled: true,
            devices: BTreeMap::new(),
            agents: BTreeMap::new(),
            topology: Topology::default(),
            watchdog: watchdog::Watchdog::new(now.instant),
            jobs: BTreeMap::new(),
            searches: BTreeMap::new(),
            operations: BTreeMap::new(),
            relays: BTreeMap::new(),
            rehearsals: BTreeMap::new(),
            effects: BTreeMap::new(),
            timers: Timers::default(),
            cib: cib::Link::default(),
            counter: 0,
            broadcasts: 0,
            outputs: VecDeque::new(),
        }
    }

    fn log(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log { level, text });
    }

    fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    fn local_name(&self) -> &str {
        self.local.as_ref().map_or(NOBODY, |node| &node.name)
    }

    fn is_local(&self, node: &str) -> bool {
        self.local.as_ref().is_some_and(|local| local.name.eq_ignore_ascii_case(node))
    }

    fn is_active(&self, node: &str) -> bool {
        self.peers.iter().any(|peer| peer.eq_ignore_ascii_case(node))
    }

    fn start_effect(&mut self, purpose: Purpose, effect: Effect) -> EffectId {
        let id = EffectId(self.next_number());
        self.effects.insert(id, purpose);
        self.outputs.push_back(Output::Effect { id, effect });
        id
    }

    /// To one peer, or to all (this one included).
    fn send(&mut self, to: Option<&str>, message: Element) {
        self.outputs.push_back(Output::Send { to: to.map(Arc::from), message });
    }

    fn done(&mut self, effect: EffectId, event: Event, now: Now) {
        match (self.effects.remove(&effect), event) {
            (Some(Purpose::Job(job)), Event::Exited { pid, result }) => {
                self.job_exited(job, pid, result, now)
            }
            (Some(Purpose::Describe(agent)), Event::Described(described)) => {
                self.agent_described(&agent, described, now);
            }
            (Some(Purpose::Watchdog), Event::SbdInspected(state)) => self.sbd_inspected(state, now),
            (Some(Purpose::Watchdog), Event::WatchdogsSaved(result)) => self.evidence_saved(result, now),
            _ => {}
        }
    }

    fn fire(&mut self, timer: Timer, now: Now) {
        match timer {
            Timer::ReadCib | Timer::Recheck => self.read_cib(),
            Timer::Describe(agent) => self.ask_agent(&agent),
            Timer::Job(job) => self.job_delay_over(job, now),
            Timer::Search(search) => self.search_timed_out(search, now),
            Timer::Query(id) => self.query_timed_out(&id, now),
            Timer::OnePeer(id) => self.peer_timed_out(&id, now),
            Timer::Relay(id) => self.pass_on(&id, now),
            Timer::Rehearsal(id) => self.rehearsal_timed_out(&id),
            Timer::SelfFencing(id) => self.self_fenced(&id, now),
            Timer::Total(id) => self.operation_timed_out(&id, now),
            Timer::Admission(number) => self.admission_timed_out(number, now),
            Timer::InspectSbd => self.inspect_sbd(),
            Timer::Bulletin(peer) => self.bulletin_timed_out(&peer, now),
            Timer::Withdrawal => self.withdrawal_timed_out(now),
        }
    }
}

/// Why nothing can be done before the cluster has been joined.
fn not_joined() -> ActionResult {
    ActionResult::not_done(ExecStatus::NotConnected, "Fencer has not joined the cluster")
}

impl Core for Fencer {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.client_connected(client, &credentials, now);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                self.client_message(client, request, wants_response, &message, now);
            }
            // Its operations go on: who is to be fenced does not depend on who asked.
            Input::ClientGone { client } => {
                self.clients.remove(&client);
            }
            Input::ServiceUp { service: Service::Based } => self.cib_up(),
            Input::ServiceDown { service: Service::Based } => self.cib_down(),
            Input::ServiceResponse { service: Service::Based, call, message } => {
                self.cib_response(call, &message, now);
            }
            Input::ServiceEvent { service: Service::Based, message } => self.cib_event(&message, now),
            Input::ClusterJoined { local } => {
                self.ids = Ids::new("fenced", &local.name);
                self.local = Some(local);
                self.cib_may_be_read();
                self.inspect_sbd();
            }
            Input::ClusterNamed { .. } | Input::QuorumUnknown => {}
            Input::Membership(membership) => self.membership(&membership, now),
            Input::ClusterMessage { from, message } => self.peer_message(&from, &message, now),
            Input::ClusterLost => {
                self.log(Level::Critical, "Lost connection to cluster layer, shutting down".to_owned());
                self.outputs.push_back(Output::Exit { code: ExitCode::DISCONNECT });
            }
            Input::Done { effect, event } => self.done(effect, event, now),
            Input::Shutdown => {
                self.log(Level::Info, format!("Terminating with {} clients", self.clients.len()));
                self.stop(ExitCode::OK, now);
            }
            Input::Tick
            | Input::ServiceUp { .. }
            | Input::ServiceDown { .. }
            | Input::ServiceResponse { .. }
            | Input::ServiceEvent { .. } => {}
        }
        while let Some(timer) = self.timers.pop_due(now.instant) {
            self.fire(timer, now);
        }
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.timers.next()
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.validate()
    }

    fn states(&self) -> Vec<MachineState> {
        // Those that have ended stay in the history: only the last one is a state.
        let operations = self.operations.values();
        let (pending, ended): (Vec<_>, Vec<_>) =
            operations.partition(|operation| operation.state.is_pending());
        let last = ended.into_iter().max_by_key(|operation| operation.completed);
        let relayed = self.relays.values().map(|_| MachineState::Relayed);
        pending.into_iter().chain(last).flat_map(Operation::states).chain(relayed).collect()
    }
}
