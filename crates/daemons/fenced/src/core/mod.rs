// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's state machine.
//!
//! [`Fencer`] receives requests from `clients` and `peers`, which pass `admission` first. Local devices (`device`,
//! `parameters`, `devices`, `agent`) come from the CIB (`configuration`, `cib`) and from clients. `search` and
//! `probing` find those that can fence a target; `jobs`, `queue` and `replies` run their actions.
//!
//! A cluster-wide `operation` goes through `fencing`, `relay`, `delegation`, `progress` and `outcome` into the
//! `history`, using `peer`, `timeouts` and `fencing_topology::Topology`. `returned` handles targets that rejoin
//! meanwhile, and `watchdog` fences without a device.
//!
//! All messages between fencers go through the cluster layer, even those to this node, so all nodes record the same.

mod admission;
mod agent;
mod cib;
mod clients;
mod configuration;
mod delegation;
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

/// The start-up parameters.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// The fencer's PID, for the client name of relayed operations.
    pub pid: u32,
}

/// The I/O that only the fencer requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Run a fence agent. Exactly one [`Event::Exited`] follows, at the latest when the agent and its children are
    /// killed at the timeout.
    Run(Run),
    /// Fetch an agent's metadata. One [`Event::Described`] follows.
    Describe { agent: String },
    /// Read the state of the local SBD. One [`Event::SbdInspected`] follows.
    InspectSbd,
    /// Replace the saved watchdog announcements, durably. One [`Event::WatchdogsSaved`] follows.
    SaveWatchdogs(Element),
}

/// An invocation of a fence agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// The device's ID.
    pub device: String,
    /// `fence_…`.
    pub agent: String,
    /// `off`, `reboot`, `monitor`, `list`, …
    pub action: String,
    /// The target node; `None` for an action without one.
    pub target: Option<String>,
    /// The target's plug from `pcmk_host_map`.
    pub alias: Option<String>,
    /// The device's parameters, the fencer's own included.
    pub parameters: Parameters,
    /// The parameter that passes the target to the agent.
    pub host_argument: Option<String>,
    pub timeout_s: u32,
}

/// The result of an [`Effect`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The agent has exited, or could not be run.
    Exited { pid: Option<u32>, result: ActionResult },
    /// The agent's capabilities, or the error from fetching its metadata.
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
    /// Node names by ID: from the cluster layer, and (below) from the CIB.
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
    /// Relayed requests to fence this node, by operation ID.
    relays: BTreeMap<String, relay::Relay>,
    /// Rehearsals that await a fencer's reply, by ID.
    rehearsals: BTreeMap<String, rehearsal::Rehearsal>,
    effects: BTreeMap<EffectId, Purpose>,
    timers: Timers,
    cib: cib::Link,
    /// Numbers jobs, searches and effects.
    counter: u64,
    broadcasts: u64,
    outputs: VecDeque<Output<Effect>>,
}

/// The purpose of a pending effect.
#[derive(Debug)]
enum Purpose {
    Job(u64),
    Describe(String),
    Watchdog,
}

/// The local node name until the cluster layer provides it.
const NO_NODE_NAME: &str = "";

impl Fencer {
    /// Creates a fencer without a cluster connection, devices or clients.
    pub fn new(config: Config, now: Now) -> Fencer {
        Fencer {
            config,
            ids: Ids::new("fenced", NO_NODE_NAME),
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
        self.local.as_ref().map_or(NO_NODE_NAME, |node| &node.name)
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

    /// Sends a message to one peer, or to all fencers including this one.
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
            Timer::Describe(agent) => self.request_metadata(&agent),
            Timer::Job(job) => self.job_delay_over(job, now),
            Timer::Search(search) => self.search_timed_out(search, now),
            Timer::Query(id) => self.query_timed_out(&id, now),
            Timer::OnePeer(id) => self.peer_timed_out(&id, now),
            Timer::Relay(id) => self.relay_to_next_peer(&id, now),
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

/// Returns the error for requests that arrive before the cluster is joined.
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
            // The client's operations continue, because their targets still need fencing.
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
        // Completed operations stay in the history, so only the last one counts as a state.
        let operations = self.operations.values();
        let (pending, ended): (Vec<_>, Vec<_>) =
            operations.partition(|operation| operation.state.is_pending());
        let last = ended.into_iter().max_by_key(|operation| operation.completed);
        let relayed = self.relays.values().map(|_| MachineState::Relayed);
        pending.into_iter().chain(last).flat_map(Operation::states).chain(relayed).collect()
    }
}
