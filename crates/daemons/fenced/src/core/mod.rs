// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's state machine.
//!
//! [`Fencer`] only routes: `requests` of `clients` and `peers`, which pass `admission` first, and the `configuration` from the
//! `cib`. Each handler borrows the components that it uses:
//!
//! - `devices` runs the actions of this node's devices.
//! - `coordinator` has the table of cluster-wide operations, and reports events to the state machine of each `operation`.
//! - `watchdog` keeps the nodes' announcements, for fencing without a device.
//! - `evidence` decides whether a node counts as off.
//!
//! All messages between fencers go through the cluster layer, even those to this node, so all nodes record the same.

mod admission;
mod agent;
mod cib;
mod clients;
mod configuration;
mod coordinator;
mod devices;
mod evidence;
mod io;
mod nodes;
mod operation;
mod peers;
mod rehearsal;
mod requests;
mod timers;
mod watchdog;

pub use devices::Capabilities;

use admission::{Admission, Gate};
use cib::Answer;
use configuration::Configuration;
use coordinator::{Coordinator, Operations};
use devices::{Devices, Runner};
use fencing_topology::Topology;
use io::{Io, Purpose};
use messages::core::{Core, EffectId, Input, Level, Output, Service};
use messages::execd::Parameters;
use messages::fencer::{ActionResult, Announcement, SbdState};
use model::lease::LeaseReport;
use model::reset_time::Timeouts;
use model::{ExecStatus, ExitCode, Instant, MachineState, Now};
use nodes::Nodes;
use rehearsal::Rehearsals;
use std::time::Duration;
use timers::Timer;
use watchdog::{Announcer, Watchdog};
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
    /// Kill the agent of this [`Effect::Run`], if it still runs. Only that effect has an event.
    Kill(EffectId),
    /// Fetch an agent's metadata. One [`Event::Described`] follows.
    Describe { agent: String },
    /// Read the state of the local SBD. One [`Event::SbdInspected`] follows.
    InspectSbd,
    /// Read the timeouts in effect, and keep these for those that cannot be read. One [`Event::TimeoutsRead`] follows.
    ReadTimeouts(Timeouts),
    /// Read what the local SBD knows of the leases. One [`Event::LeasesInspected`] follows.
    InspectLeases,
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
    /// The agent must not outlive the fencer, which alone could kill it when its target returns (rule F11).
    pub ends_with_fencer: bool,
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
    /// The timeouts on which the reset of this node depends.
    TimeoutsRead(Timeouts),
    /// `None` if the local SBD takes no part in leases.
    LeasesInspected(Option<LeaseReport>),
    /// The announcements are on disk, or could not be written.
    WatchdogsSaved(Result<(), String>),
}

/// The fencer.
#[derive(Clone, Debug)]
pub struct Fencer {
    config: Config,
    /// The time zone of date rules.
    rule_time: rules::LocalTime,
    io: Io,
    nodes: Nodes,
    cib: cib::Link,
    admission: Admission,
    devices: Devices,
    topology: Topology,
    watchdog: Watchdog,
    operations: Operations,
    rehearsals: Rehearsals,
}

impl Fencer {
    /// Creates a fencer without a cluster connection, devices or clients.
    pub fn new(config: Config, now: Now) -> Fencer {
        Fencer {
            config,
            rule_time: rules::LocalTime::default(),
            io: Io::new(now),
            nodes: Nodes::default(),
            cib: cib::Link::default(),
            admission: Admission::default(),
            devices: Devices::default(),
            topology: Topology::default(),
            watchdog: Watchdog::new(now.instant),
            operations: Operations::default(),
            rehearsals: Rehearsals::default(),
        }
    }

    /// Has fencing operations reported to the CIB manager, which records the cluster's history.
    #[must_use]
    pub fn with_history(mut self) -> Fencer {
        self.cib.enable_history();
        self
    }

    /// Starts on a node where SBD runs in this state, with this `SBD_WATCHDOG_TIMEOUT`.
    pub fn with_sbd(mut self, watchdog: Duration, state: SbdState) -> Fencer {
        self.watchdog.set_sbd(watchdog, state);
        self
    }

    /// Starts on a machine whose boot has this ID. `has_stood_down`: with all other daemons, in place of a reset.
    #[must_use]
    pub fn with_boot(mut self, id: Option<u64>, has_stood_down: bool) -> Fencer {
        self.watchdog.set_boot(id, has_stood_down);
        self
    }

    /// Starts with the announcements that an earlier fencer has saved, or the reason why they cannot be read.
    pub fn with_saved_watchdogs(mut self, saved: Result<Vec<Announcement>, String>) -> Fencer {
        self.announcer().restore(saved);
        self
    }

    fn gate(&mut self) -> Gate<'_> {
        Gate { admission: &mut self.admission, cib: &mut self.cib, io: &mut self.io, nodes: &self.nodes }
    }

    fn runner(&mut self) -> Runner<'_> {
        self.devices.runner(&mut self.io, &mut self.cib, &self.nodes, &self.topology, &self.watchdog)
    }

    fn announcer(&mut self) -> Announcer<'_> {
        Announcer { watchdog: &mut self.watchdog, cib: &mut self.cib, io: &mut self.io, nodes: &self.nodes }
    }

    fn coordinator(&mut self) -> Coordinator<'_> {
        Coordinator {
            operations: &mut self.operations,
            watchdog: &mut self.watchdog,
            cib: &mut self.cib,
            io: &mut self.io,
            nodes: &self.nodes,
            topology: &self.topology,
            devices: &self.devices,
        }
    }

    fn cib_response(&mut self, call: i32, message: &Element) {
        match self.cib.answered(&mut self.io, call, message) {
            Some(Answer::Configuration(section)) => {
                self.configure(Configuration::read(
                    &section,
                    self.nodes.local_name(),
                    self.io.now.wall,
                    &self.rule_time,
                ));
                while let admitted @ Some(_) = self.gate().next_ready() {
                    self.proceed(admitted);
                }
            }
            Some(Answer::Status(cib)) => self.announcer().status_read(cib.as_ref()),
            Some(Answer::Other(result)) => {
                let admitted = self.gate().acls_checked(call, result);
                self.proceed(admitted);
            }
            None => {}
        }
    }

    fn done(&mut self, effect: EffectId, event: Event) {
        match (self.io.end_effect(effect), event) {
            (Some(Purpose::Job(job)), Event::Exited { pid, result }) => {
                self.runner().job_exited(job, pid, result)
            }
            (Some(Purpose::Describe(agent)), Event::Described(described)) => {
                self.runner().agent_described(&agent, described);
            }
            (Some(Purpose::Sbd), Event::SbdInspected(state)) => self.announcer().sbd_inspected(state),
            (Some(Purpose::Timeouts), Event::TimeoutsRead(timeouts)) => {
                self.announcer().timeouts_read(timeouts)
            }
            (Some(Purpose::Watchdog), Event::LeasesInspected(report)) => {
                self.coordinator().leases_inspected(report)
            }
            (Some(Purpose::Watchdog), Event::WatchdogsSaved(result)) => {
                self.announcer().evidence_saved(result)
            }
            _ => {}
        }
    }

    fn fire(&mut self, timer: Timer) {
        match timer {
            Timer::ReadCib | Timer::Recheck => self.cib.read(&mut self.io),
            Timer::Describe(agent) => self.runner().request_metadata(&agent),
            Timer::Job(job) => self.runner().job_delay_over(job),
            Timer::Search(search) => self.runner().search_timed_out(search),
            Timer::Operation(deadline, id) => self.coordinator().expired(&id, deadline),
            Timer::Relay(id) => self.coordinator().relay_to_next_peer(&id),
            Timer::Rehearsal(id) => self.rehearsals.timed_out(&mut self.io, &id),
            Timer::Admission(number) => {
                let admitted = self.gate().timed_out(number);
                self.proceed(admitted);
            }
            Timer::InspectSbd => self.announcer().inspect_sbd(),
            Timer::ReadTimeouts => self.announcer().read_timeouts(),
            Timer::InspectLeases => self.io.start_effect(Purpose::Watchdog, Effect::InspectLeases),
            Timer::Disarming => {
                let is_fencing = self.operations.is_any_under_way();
                self.announcer().check_disarming(is_fencing);
            }
            Timer::Bulletin(peer) => self.announcer().bulletin_timed_out(&peer),
            Timer::Withdrawal => self.announcer().withdrawal_timed_out(),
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
        self.io.now = now;
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.io.client_connected(client, &credentials);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                let incoming = self.io.client_message(client, request, wants_response, &message, &self.nodes);
                let admitted = incoming.and_then(|incoming| self.gate().admit_client(incoming));
                self.proceed(admitted);
            }
            // The client's operations continue, because their targets still need fencing.
            Input::ClientGone { client } => self.io.clients.remove(client),
            Input::ServiceUp { service: Service::Based } => self.cib.connected(&mut self.io),
            Input::ServiceDown { service: Service::Based } => self.cib.disconnected(),
            Input::ServiceResponse { service: Service::Based, call, message } => {
                self.cib_response(call, &message);
            }
            Input::ServiceEvent { service: Service::Based, message } => {
                self.cib.notified(&mut self.io, &message)
            }
            Input::ClusterJoined { local } => {
                self.io.joined_as(&local.name);
                self.nodes.joined_as(&local.name);
                self.cib.cluster_joined(&mut self.io);
                self.announcer().inspect_sbd();
            }
            Input::ClusterNamed { .. } | Input::QuorumUnknown => {}
            Input::Membership(membership) => self.membership(&membership),
            Input::ClusterMessage { from, message } => self.peer_message(&from, &message),
            Input::ClusterLost => {
                self.io.log(Level::Critical, "Lost connection to cluster layer, shutting down".to_owned());
                self.io.push(Output::Exit { code: ExitCode::DISCONNECT });
            }
            Input::Done { effect, event } => self.done(effect, event),
            Input::Shutdown => {
                self.io.log(Level::Info, format!("Terminating with {} clients", self.io.clients.count()));
                self.announcer().stop(ExitCode::OK);
            }
            Input::Tick
            | Input::ServiceUp { .. }
            | Input::ServiceDown { .. }
            | Input::ServiceResponse { .. }
            | Input::ServiceEvent { .. } => {}
        }
        while let Some(timer) = self.io.timers.pop_due(now.instant) {
            self.fire(timer);
        }
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.io.pop()
    }

    fn set_time_zone(&mut self, zone: messages::core::TimeZone) {
        self.rule_time = rules::LocalTime::new(zone.rule_offsets);
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.io.timers.next()
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.operations.validate(&self.io, &self.nodes)?;
        self.devices.validate(&self.io)?;
        self.admission.validate(&self.io)
    }

    fn states(&self) -> Vec<MachineState> {
        self.operations.states(self.io.now)
    }
}
