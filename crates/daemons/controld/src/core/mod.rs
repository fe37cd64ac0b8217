// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's core: elections, joins, transitions, the recording of results, and shutdown. No I/O, no clock.
//!
//! A state machine (`state`, `machine`) with Pacemaker's states and inputs runs on a set of components (`context`).
//!
//! A component's state is in its `mod.rs`, and the handler that works on it in a file beside that, so imports form no circle.
//!
//! | module | role |
//! |---|---|
//! | [`liveness`] | whether a node may be running something |
//! | `dc` | the DC's work: join, scheduler input, transitions, fencing requests |
//! | `node` | every node's work: membership, joining, DC heartbeat, shutdown, alerts, load |
//! | `executor`, `remote` | resource operations, on this node and on remote nodes |
//! | `daemons` | the connections to the CIB manager, the attribute manager and the fencer |
//! | `requests` | messages from clients and other controllers |
//! | `timer` | all timers |

mod api;
mod context;
mod coverage;
mod daemons;
mod dc;
mod executor;
mod invariants;
mod io;
pub mod liveness;
mod machine;
mod node;
mod node_id;
mod options;
mod remote;
mod requests;
mod signal;
mod state;
mod timer;
mod view;

pub use api::{Config, Effect, Event, Load, RemoteEnd};
use context::Context;
use election::Election;
use executor::Site;
use io::{Internal, Io};
use messages::core::{ClusterNode, Core, Input, Level, Output};
use model::{ExitCode, Instant, MachineState, Now};
use node::witness::StoredWitness;
pub use node::{Checkup, SbdTimeouts};
use node::{Shutdown, StandDown};
use node_id::NodeId;
use requests::Origin;
use signal::Signal;
use state::State;
use view::View;

/// The controller.
pub struct Controld {
    cx: Context,
    state: State,
    /// `None` until this node has joined the cluster layer.
    election: Option<Election>,
    /// The cluster layer has reported the current membership and its quorum. Otherwise no action is initiated.
    quorum_known: bool,
    shutdown: Shutdown,
    stand_down: StandDown,
    stored_witness: StoredWitness,
}

impl Controld {
    /// Creates a controller in `S_STARTING`.
    pub fn new(config: Config, now: Now) -> Controld {
        Controld {
            cx: Context::new(config, now),
            state: State::Starting,
            election: None,
            quorum_known: false,
            shutdown: Shutdown::default(),
            stand_down: StandDown::default(),
            stored_witness: StoredWitness::default(),
        }
    }

    /// Returns the name of the current state (`S_…`).
    pub fn state_name(&self) -> &'static str {
        self.state.name().as_str()
    }

    fn dispatch(&mut self, input: Input<Event>) {
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.cx.ipc().connected(client, credentials)
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                if let Some(message) = self.cx.ipc().receive(client, request, wants_response, &message) {
                    self.admit(message, Origin::Client);
                }
            }
            Input::ClientGone { client } => self.cx.clients.remove(client),
            Input::ServiceUp { service } => self.service_up(service),
            Input::ServiceDown { service } => self.service_down(service),
            Input::ServiceResponse { service, call, message } => self.response(service, call, &message),
            Input::ServiceEvent { service, message } => self.event(service, &message),
            Input::ClusterJoined { local } => self.cluster_joined(local),
            Input::ClusterNamed { name } => self.cx.view.cluster_name = Some(name),
            Input::QuorumUnknown => self.quorum_known = false,
            Input::Membership(membership) => self.membership(&membership),
            Input::ClusterMessage { from, message } => self.cluster_message(&from, &message),
            Input::ClusterLost => {
                self.cx.io.log(Level::Critical, "Lost connection to cluster layer, shutting down");
                self.cx.io.raise_first(Signal::Exit(ExitCode::DISCONNECT));
            }
            Input::Done { event: Event::Load(load), .. } => {
                self.cx.throttle.measured(&mut self.cx.io, &self.cx.view, &load);
            }
            Input::Done { event: Event::Checkup(checkup), .. } => {
                self.cx.sickness_reporter().examined(checkup)
            }
            Input::Done { event: Event::Lockspaces(are_any), .. } => self.lockspaces_found(are_any),
            Input::Done { effect, event } => self.cx.connections().socket_event(effect, event),
            Input::Shutdown => self.shutdown.begin(&mut self.cx.io, &mut self.cx.view),
            Input::Tick => self.tick(),
        }
    }

    fn cluster_joined(&mut self, local: ClusterNode) {
        self.cx.view.peers.add(&local);
        self.election = Some(Election::new("crmd", local.clone(), self.cx.view.feature_set()));
        self.update_voters();
        self.cx.io.log(Level::Info, format!("Connected to the cluster as {} | id={}", local.name, local.id));
        self.cx.executor.site = Site { id: NodeId::from(&local), name: local.name.clone() };
        self.cx.view.local = Some(local);
    }

    /// Leaves `S_STARTING` once the cluster layer, the executor and the cluster options are there.
    fn start_when_ready(&mut self) {
        let cx = &mut self.cx;
        let is_ready =
            self.quorum_known && cx.view.local.is_some() && cx.executor.connected && cx.cib.is_ready();
        if matches!(self.state, State::Starting) && is_ready && !cx.view.shutting_down {
            cx.io.log(Level::Notice, "Pacemaker controller successfully started and accepting connections");
            cx.throttle.measure(&mut cx.io);
            cx.attrd().clear_stale_shutdown();
            cx.attrd().restore_witness();
            cx.operations().query_inheritance();
            self.step(Signal::Pending);
        }
    }

    /// Does all the work that the last input has made possible.
    fn settle(&mut self) {
        self.start_when_ready();
        loop {
            match self.cx.io.next_internal() {
                Some(Internal::Signal(signal)) => self.step(signal),
                Some(Internal::Message(message)) => self.route(*message, Origin::Here),
                None if self.process_remote_input() => {}
                None => {
                    let outputs = self.cx.io.output_count();
                    if let Some(dc) = self.state.dc().filter(|_| self.quorum_known) {
                        dc.advance(&mut self.cx.dispatcher());
                        dc.query_when_settled(&mut self.cx.planner());
                    }
                    self.exit_when_idle();
                    if !self.cx.io.has_internal() && outputs == self.cx.io.output_count() {
                        return;
                    }
                }
            }
        }
    }

    /// Processes one request of a remote program or one result of a connection's agent; false if there is none.
    fn process_remote_input(&mut self) -> bool {
        let Some(request) = self.cx.remotes.next_request() else {
            return self.cx.connections().deliver_output();
        };
        self.admit(request, Origin::Client);
        true
    }
}

impl Core for Controld {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        self.cx.io.now = now;
        if !matches!(self.state, State::Terminate) {
            self.dispatch(input);
            self.settle();
            self.consider_standing_down();
            self.stored_witness.update(&mut self.cx.attrd());
            self.cx.view.state = self.state.name();
            if self.cx.operations().review_admission() {
                self.settle();
                self.cx.view.state = self.state.name();
            }
        }
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        let output = self.cx.io.pop()?;
        Some(self.cx.proxy().redirect(output))
    }

    fn set_time_zone(&mut self, zone: messages::core::TimeZone) {
        self.cx.alerts.set_local_time(rules::LocalTime::new(zone.offsets));
        self.cx.view.rule_time = rules::LocalTime::new(zone.rule_offsets);
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.next_deadline().filter(|_| !matches!(self.state, State::Terminate))
    }

    fn states(&self) -> Vec<MachineState> {
        coverage::states(self)
    }

    fn check_invariants(&self) -> Result<(), String> {
        invariants::check(self)
    }
}
