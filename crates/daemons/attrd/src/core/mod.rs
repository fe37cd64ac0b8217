// SPDX-License-Identifier: GPL-2.0-or-later
//! The attribute manager's state machine.
//!
//! A client's update is broadcast to all attribute managers, including its own, and each applies it on delivery, in the
//! same order. The elected writer writes the values to the CIB. Every node knows every value, so none is lost with the
//! writer, or when a manager is respawned (`session`, `journal`).

mod acl;
mod alerts;
mod cib;
mod clients;
mod handover;
mod ids;
mod invariants;
mod journal;
mod notifications;
mod peers;
mod session;
mod sync;
mod table;
mod voting;
mod waiting;
mod write;

#[cfg(test)]
mod tests;

use alerts::AlertLink;
use cib::CibLink;
use election::{Election, ElectionState};
use ids::NodeIds;
use messages::attrd::{Body, Message};
use messages::core::{ClientId, ClusterNode, Core, Credentials, Input, Level, Output, Service};
use model::{ExitCode, Instant, MachineState, NodeCompat, Now};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use table::Attribute;
use waiting::Waiting;
use xml::Element;

/// Limit on the client requests that wait for the cluster connection.
const HELD_MAX: usize = 1000;

/// The time that a candidate for writer waits for no-votes. An unresponsive member never answers, and without a writer
/// no failure is counted. Two writers do no harm: they write the same values.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// The start-up parameters.
#[derive(Clone, Copy, Debug, Default)]
pub struct Config {
    /// The compatibility level, which follows the CIB.
    pub compat: NodeCompat,
    /// Whether to run without a CIB, writing nothing.
    pub stand_alone: bool,
}

/// A change to the journal, the text from which a respawned manager restores its values ([`Attrd::with_journal`]).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Append this text.
    AppendToJournal(String),
    /// Replace the journal with this text, atomically.
    ReplaceJournal(String),
    /// Remove the journal.
    DiscardJournal,
}

/// No effect has an outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {}

/// An active attribute manager, possibly this one.
#[derive(Clone, Debug)]
struct Peer {
    node: ClusterNode,
    /// The protocol version; `None` until announced.
    protocol: Option<u32>,
}

/// A client request that waits for start-up.
#[derive(Debug)]
struct Held {
    client: ClientId,
    request: i32,
    wants_response: bool,
    message: Element,
}

/// The attribute manager of one node.
#[derive(Debug)]
pub struct Attrd {
    config: Config,
    local: Option<ClusterNode>,
    /// Whether start-up is complete and the protocol version has been announced.
    is_started: bool,
    is_shutting_down: bool,
    attributes: BTreeMap<String, Attribute>,
    ids: NodeIds,
    peers: BTreeMap<String, Peer>,
    /// The cluster members, by [`table::key`], with or without an attribute manager.
    machines: BTreeMap<String, Arc<str>>,
    election: Option<Election>,
    /// The node that writes to the CIB; `None` if unknown.
    writer: Option<String>,
    /// The deadline for an announcement, while `writer` is only the last node that this one conceded to.
    presumed_until: Option<Instant>,
    /// Nodes whose attributes were dropped here, and which the next writer must erase from the CIB.
    removed: BTreeMap<String, String>,
    /// The peers, by [`table::key`], that have joined during this node's candidacy, and so do not know `removed`.
    newcomers: BTreeSet<String>,
    sessions: session::Sessions,
    journal: journal::Journal,
    acl: acl::AclChecks,
    cib: CibLink,
    cib_outage: Option<handover::CibOutage>,
    alerts: AlertLink,
    clients: BTreeMap<ClientId, Credentials>,
    held: VecDeque<Held>,
    waiting: Waiting,
    outputs: VecDeque<Output<Effect>>,
}

impl Attrd {
    /// Creates an attribute manager without attributes.
    pub fn new(config: Config) -> Attrd {
        Attrd {
            config,
            local: None,
            is_started: false,
            is_shutting_down: false,
            attributes: BTreeMap::new(),
            ids: NodeIds::default(),
            peers: BTreeMap::new(),
            machines: BTreeMap::new(),
            election: None,
            writer: None,
            presumed_until: None,
            removed: BTreeMap::new(),
            newcomers: BTreeSet::new(),
            sessions: session::Sessions::new(""),
            journal: journal::Journal::default(),
            acl: acl::AclChecks::default(),
            cib: CibLink::default(),
            cib_outage: None,
            alerts: AlertLink::default(),
            clients: BTreeMap::new(),
            held: VecDeque::new(),
            waiting: Waiting::default(),
            outputs: VecDeque::new(),
        }
    }

    /// Resumes from the journal of the manager that this one replaces.
    #[must_use]
    pub fn with_journal(self, journal: &str) -> Attrd {
        Attrd { sessions: session::Sessions::new(journal), ..self }
    }

    /// The value of an attribute of a node, as known here.
    pub fn value(&self, attribute: &str, node: &str) -> Option<&str> {
        self.attributes.get(attribute)?.value(node)
    }

    /// The node that writes to the CIB; `None` if unknown.
    pub fn writer(&self) -> Option<&str> {
        self.writer.as_deref()
    }

    fn is_local(&self, node: &str) -> bool {
        self.local.as_ref().is_some_and(|local| local.name.eq_ignore_ascii_case(node))
    }

    fn joined(&mut self, now: Now, local: ClusterNode) {
        self.log(Level::Info, "Cluster connection active".into());
        self.ids.learn(&local.name, &local.id.to_string());
        let mut election = Election::new("attrd", local.clone(), self.config.compat.level().feature_set());
        election.set_timeout(ELECTION_TIMEOUT);
        self.election = Some(election);
        self.local = Some(local.clone());
        self.open_session(now, &local);
        self.begin_cib_outage(now);
        self.start_if_ready(now);
    }

    /// Completes start-up once the cluster layer and the CIB are connected. A new session must leave no earlier value
    /// of this node in the CIB: peers usually erase those, but may have missed the end of the session.
    fn start_if_ready(&mut self, now: Now) {
        let Some(local) = self.local.clone() else { return };
        if self.is_started || self.is_shutting_down || !(self.config.stand_alone || self.cib.is_up()) {
            return;
        }
        self.is_started = true;
        if self.sessions.is_new() {
            self.erase(now, &local.name);
        }
        self.announce_protocol(None);
        while let Some(held) = self.held.pop_front() {
            self.client_message(now, held.client, held.request, held.wants_response, &held.message);
        }
    }

    fn cluster_lost(&mut self) {
        self.log(Level::Critical, "Lost connection to Corosync process group, shutting down".into());
        // The node has left the cluster, which ends its session.
        if !self.config.stand_alone {
            self.journal_effect(Effect::DiscardJournal);
        }
        self.is_shutting_down = true;
        self.outputs.push_back(Output::Exit { code: ExitCode::DISCONNECT });
    }

    fn shutdown(&mut self) {
        self.log(Level::Info, "Shutting down attribute manager".into());
        self.is_shutting_down = true;
        self.outputs.push_back(Output::Exit { code: ExitCode::OK });
    }

    fn tick(&mut self, now: Now) {
        if let Some(election) = &mut self.election {
            election.tick(now);
        }
        self.drain_election(now);
        self.expire_presumed_writer(now);
        self.yield_if_due(now);
        self.cib_timeouts(now);
        self.expire_absences(now);
        let due = |attribute: &Attribute| attribute.write_at.is_some_and(|at| at <= now.instant);
        let names: Vec<String> =
            self.attributes.values().filter(|attribute| due(attribute)).map(|a| a.name.clone()).collect();
        for name in names {
            if let Some(attribute) = self.attributes.get_mut(&name) {
                attribute.write_at = None;
            }
            self.write_or_elect(now, &name);
        }
        for answer in self.waiting.expire(now.instant) {
            self.respond(answer, ExitCode::TIMEOUT);
        }
    }

    /// Sends a message to one peer or all, adding the protocol version and the writer state.
    fn send(&mut self, to: Option<&str>, mut message: Message, origin: &'static str) {
        message.version = Some(messages::attrd::PROTOCOL);
        message.writer = Some(self.writer_state());
        let message = message.to_xml(origin);
        self.outputs.push_back(Output::Send { to: to.map(Arc::from), message });
    }

    fn body(&self, body: Body) -> Message {
        Message::new(self.local.as_ref().map_or("pacemaker-attrd", |local| &local.name), body)
    }

    fn log(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log { level, text });
    }
}

impl Core for Attrd {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.clients.insert(client, credentials);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                self.client_message(now, client, request, wants_response, &message);
            }
            Input::ClientGone { client } => {
                self.clients.remove(&client);
                self.held.retain(|held| held.client != client);
                self.waiting.forget(client);
            }
            Input::ServiceUp { service: Service::Based } => self.cib_connected(now),
            Input::ServiceResponse { service: Service::Based, message, .. }
            | Input::ServiceEvent { service: Service::Based, message } => self.cib_message(now, &message),
            Input::ServiceDown { service: Service::Based } => self.cib_lost(now),
            Input::ServiceUp { service: Service::Execd } => self.executor_up(),
            Input::ServiceResponse { service: Service::Execd, message, .. } => {
                self.executor_answered(&message);
            }
            Input::ServiceDown { service: Service::Execd } => self.executor_down(),
            Input::ClusterJoined { local } => self.joined(now, local),
            Input::ClusterNamed { .. } | Input::QuorumUnknown => {}
            Input::Membership(membership) => self.membership(now, &membership),
            Input::ClusterMessage { from, message } => self.cluster_message(now, &from, &message),
            Input::ClusterLost => self.cluster_lost(),
            Input::Shutdown => self.shutdown(),
            Input::Tick => self.tick(now),
            // Effects have no results, and no other daemon is connected.
            Input::Done { .. }
            | Input::ServiceUp { .. }
            | Input::ServiceDown { .. }
            | Input::ServiceResponse { .. }
            | Input::ServiceEvent { .. } => {}
        }
        self.flush_journal();
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.check_state()
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    fn next_timeout(&self) -> Option<Instant> {
        let writes = self.attributes.values().filter_map(|attribute| attribute.write_at).min();
        let election = self.election.as_ref().and_then(Election::next_timeout);
        let outage = self.cib_outage.map(|outage| outage.yield_at);
        [writes, election, outage, self.presumed_until, self.cib.next_timeout(), self.waiting.next_timeout()]
            .into_iter()
            .chain([self.sessions.next_timeout()])
            .flatten()
            .min()
    }

    fn states(&self) -> Vec<MachineState> {
        let state = |election: &Election| match election.state() {
            ElectionState::Idle => MachineState::WriterNoVote,
            ElectionState::Challenged | ElectionState::InProgress => MachineState::WriterVotes,
            ElectionState::Won => MachineState::WriterWon,
            ElectionState::Lost => MachineState::WriterLost,
        };
        self.election.iter().map(state).collect()
    }
}
