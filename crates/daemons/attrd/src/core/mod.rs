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
mod expiry;
mod greeting;
mod handlers;
mod handover;
mod ids;
mod invariants;
mod journal;
mod notifications;
mod outbox;
mod peers;
mod session;
mod sync;
mod table;
mod view;
mod voting;
mod waiting;
mod write;

#[cfg(test)]
mod tests;

use alerts::AlertLink;
use cib::CibLink;
use election::{Election, ElectionState};
use messages::core::{ClientId, ClusterNode, Core, Credentials, Input, Level, Output, Service};
use model::{ExitCode, Instant, MachineState, NodeCompat, Now};
use outbox::Outbox;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use table::{Attribute, Attributes};
use view::View;
use voting::Writership;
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
    /// The time at which it gets this node's version, unless it has announced a session.
    greet_at: Option<Instant>,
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
    view: View,
    writership: Writership,
    attributes: Attributes,
    sessions: session::Sessions,
    journal: journal::Journal,
    acl: acl::AclChecks,
    cib: CibLink,
    alerts: AlertLink,
    clients: BTreeMap<ClientId, Credentials>,
    held: VecDeque<Held>,
    waiting: Waiting,
    outbox: Outbox,
}

impl Attrd {
    /// Creates an attribute manager without attributes.
    pub fn new(config: Config) -> Attrd {
        Attrd {
            view: View { config, ..View::default() },
            writership: Writership::default(),
            attributes: BTreeMap::new(),
            sessions: session::Sessions::new(""),
            journal: journal::Journal::default(),
            acl: acl::AclChecks::default(),
            cib: CibLink::default(),
            alerts: AlertLink::default(),
            clients: BTreeMap::new(),
            held: VecDeque::new(),
            waiting: Waiting::default(),
            outbox: Outbox::default(),
        }
    }

    /// Resumes from the journal of the manager that this one replaces.
    #[must_use]
    pub fn with_journal(self, journal: &str) -> Attrd {
        Attrd { sessions: session::Sessions::new(journal), ..self }
    }

    /// The value of an attribute of a node, as known here.
    pub fn value(&self, attribute: &str, node: &str) -> Option<&str> {
        table::value_of(&self.attributes, attribute, node)
    }

    /// The node that writes to the CIB; `None` if unknown.
    pub fn writer(&self) -> Option<&str> {
        self.writership.writer.as_deref()
    }

    fn joined(&mut self, now: Now, local: ClusterNode) {
        self.outbox.log(Level::Info, "Cluster connection active".into());
        self.view.ids.learn(&local.name, &local.id.to_string());
        let mut election =
            Election::new("attrd", local.clone(), self.view.config.compat.level().feature_set());
        election.set_timeout(ELECTION_TIMEOUT);
        self.writership.election = Some(election);
        self.view.local = Some(local.clone());
        self.replicator().open_session(now, &local);
        self.voter().begin_cib_outage(now);
        self.start_if_ready(now);
    }

    /// Completes start-up once the cluster layer and the CIB are connected. A new session must leave no earlier value
    /// of this node in the CIB: peers usually erase those, but may have missed the end of the session.
    fn start_if_ready(&mut self, now: Now) {
        let Some(local) = self.view.local.clone() else { return };
        if self.view.is_started
            || self.view.is_shutting_down
            || !(self.view.config.stand_alone || self.cib.is_up())
        {
            return;
        }
        self.view.is_started = true;
        if self.sessions.is_new() {
            self.cib_writer().erase(now, &local.name);
        }
        self.sender().announce_protocol(None);
        while let Some(held) = self.held.pop_front() {
            self.client_server().client_message(
                now,
                held.client,
                held.request,
                held.wants_response,
                &held.message,
            );
        }
    }

    fn cluster_lost(&mut self) {
        self.outbox.log(Level::Critical, "Lost connection to Corosync process group, shutting down".into());
        // The node has left the cluster, which ends its session.
        if !self.view.config.stand_alone {
            self.journal_effect(Effect::DiscardJournal);
        }
        self.view.is_shutting_down = true;
        self.outbox.push(Output::Exit { code: ExitCode::DISCONNECT });
    }

    fn shutdown(&mut self) {
        self.outbox.log(Level::Info, "Shutting down attribute manager".into());
        self.view.is_shutting_down = true;
        self.outbox.push(Output::Exit { code: ExitCode::OK });
    }

    fn tick(&mut self, now: Now) {
        if let Some(election) = &mut self.writership.election {
            election.tick(now);
        }
        self.voter().drain_election(now);
        self.voter().expire_presumed_writer(now);
        if self.writership.elect_at.take_if(|at| *at <= now.instant).is_some() {
            self.voter().elect_if_needed(now);
        }
        self.voter().yield_if_due(now);
        self.greet_if_due(now);
        self.cib_timeouts(now);
        self.replicator().expire_absences(now);
        let due = |attribute: &Attribute| attribute.write_at.is_some_and(|at| at <= now.instant);
        let names: Vec<String> =
            self.attributes.values().filter(|attribute| due(attribute)).map(|a| a.name.clone()).collect();
        for name in names {
            if let Some(attribute) = self.attributes.get_mut(&name) {
                attribute.write_at = None;
            }
            self.voter().write_or_elect(now, &name);
        }
        for answer in self.waiting.expire(now.instant) {
            self.client_server().respond(answer, ExitCode::TIMEOUT);
        }
    }
}

impl Core for Attrd {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        self.expire_needless_greetings(now);
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.clients.insert(client, credentials);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                self.client_server().client_message(now, client, request, wants_response, &message);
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
            Input::ServiceUp { service: Service::Execd } => self.alerter().executor_up(),
            Input::ServiceResponse { service: Service::Execd, message, .. } => {
                self.alerter().executor_answered(&message);
            }
            Input::ServiceDown { service: Service::Execd } => self.alerter().executor_down(),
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
        self.outbox.pop()
    }

    fn set_time_zone(&mut self, zone: messages::core::TimeZone) {
        self.alerts.local_time = ::alerts::LocalTime::new(zone.offsets);
    }

    fn next_timeout(&self) -> Option<Instant> {
        let writes = self.attributes.values().filter_map(|attribute| attribute.write_at).min();
        let election = self.writership.election.as_ref().and_then(Election::next_timeout);
        let outage = self.writership.cib_outage.map(|outage| outage.yield_at);
        [
            writes,
            election,
            outage,
            self.writership.presumed_until,
            self.writership.elect_at,
            self.ungreeted().map(|(_, at)| at).min(),
            self.cib.next_timeout(),
            self.waiting.next_timeout(),
            self.sessions.next_timeout(),
        ]
        .into_iter()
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
        self.writership.election.iter().map(state).collect()
    }
}
