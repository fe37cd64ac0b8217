// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's decisions: who leads, who belongs, what is done where and whether it was.
//!
//! Decides: elections, joins, transitions, the recording of results, the reaction to failures and fencing, shutdown.
//! Given: messages of controllers and clients, what the other daemons of this node say, the membership, the time.
//! Leaves to others: what should be done (the scheduler), doing it (executor, fencer), keeping it (the CIB and attribute
//! managers). No I/O, no clock.
//!
//! A `State` machine moved by `Signal`s, working at a desk (`Context`) all parts share. A part a file:
//! `machine` the states, `whereabouts` their names; `dc`, `join_dc`, `transition`, `transition_names`,
//! `confirm`, `record`, `handover`, `leftovers`, `throttle` the DC's side; `join_node`, `executor`, `history` a
//! node's; `remote` the same for nodes that have no controller; `alerts` who hears of it; `fencer`, `aftermath`, `attributes`, `cib_calls` the daemons it talks to; `routing`, `requests`, `clients`, `authorization` who talks to it;
//! `membership`, `peers`, `node_state`, `unknown` the nodes.

mod aftermath;
mod alerts;
mod attributes;
mod authorization;
mod cib_calls;
mod clients;
mod compat;
mod confirm;
mod context;
mod dc;
mod digests;
mod executor;
mod farewell;
mod fencer;
mod handover;
mod history;
mod join_dc;
mod join_node;
mod leftovers;
mod locks;
mod machine;
mod membership;
mod node_id;
mod node_list;
mod node_state;
mod options;
mod pace;
mod peers;
mod record;
mod remote;
mod requests;
mod routing;
mod state;
mod throttle;
mod transition;
mod transition_names;
mod uncounted;
mod unknown;
mod vigil;
mod watchdog;
mod whereabouts;

use cib_calls::{CibReply, Purpose};
use context::Context;
use dc::{Phase, Scheduling};
use election::Election;
use executor::Site;
use messages::cib::SAFE_CLIENTS;
use messages::controller::Envelope;
use messages::core::{ClusterNode, Core, EffectId, Input, Level, Output, Service};
use model::{ExitCode, Instant, LegacyRc, MachineState, NodeCompat, Now};
use node_id::NodeId;
use node_state::Facets;
use options::Options;
use peers::JoinPhase;
use routing::Origin;
use state::{Signal, State};
use std::sync::Arc;
pub use throttle::Load;
use xml::Element;

/// What a controller has to know before anything happens.
#[derive(Clone, Debug)]
pub struct Config {
    /// The compatibility level, which follows the CIB.
    pub compat: NodeCompat,
    /// Stands for this controller's life in the keys of its transitions; a version 4 UUID.
    pub uuid: String,
    /// The highest level that every program on this node reads. With `None`, the node publishes no limits.
    pub readable_level: Option<model::CompatLevel>,
    /// What `cluster-infrastructure` says.
    pub infrastructure: String,
    /// This machine has a watchdog that the cluster software feeds.
    pub have_watchdog: bool,
    /// Put this node into standby (or out of it) when it joins for the first time.
    pub start_in_standby: Option<bool>,
    /// How many operations this node may be at, at once, whatever the CIB says; 0 for what its processors bear.
    pub node_action_limit: Option<u32>,
    /// Another controller ran here before, and what it had begun may still go on.
    pub respawned: bool,
}

/// Whom a controller talks to for remote nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteEnd {
    /// A remote node's executor.
    Executor {
        /// Name or address.
        host: String,
        /// Its port; `None` for this node's `PCMK_remote_port`, or 3121.
        port: Option<u16>,
    },
    /// A daemon of this node, on behalf of a program on a remote one.
    Daemon {
        /// The name of its socket.
        name: String,
    },
}

/// What only the controller asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Read how busy this machine is.
    MeasureLoad,
    /// Connect. The effect's number is that of the connection; it has outcomes until that has ended.
    Open(RemoteEnd),
    /// Say something on a connection.
    Say {
        /// Which.
        on: EffectId,
        /// The message's number.
        number: i32,
        /// Whether it is to be answered with that number.
        wants_response: bool,
        /// What.
        message: Element,
    },
    /// End a connection when all is said. It has no more outcomes.
    Close {
        /// Which.
        on: EffectId,
    },
}

/// What becomes of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// So busy.
    Load(Load),
    /// The connection is there.
    Opened,
    /// The other side says something.
    Heard {
        /// The number of the message it answers, if the connection has such answers.
        answers: Option<i32>,
        /// What.
        message: Element,
    },
    /// The connection has ended, or could not be made.
    Closed {
        /// Why.
        reason: String,
        /// Another try would end in the same way until somebody mends it.
        is_hopeless: bool,
    },
}

/// A controller.
pub struct Controld {
    cx: Context,
    state: State,
    election: Option<Election>,
    /// The cluster layer has reported the current membership and its quorum. Otherwise no action is initiated.
    quorum_known: bool,
    /// When to stop without leave.
    escalation: Option<Instant>,
}

impl Controld {
    /// One that has not heard of anything yet.
    pub fn new(config: Config, now: Now) -> Controld {
        Controld {
            cx: Context::new(config, now),
            state: State::Starting,
            election: None,
            quorum_known: false,
            escalation: None,
        }
    }

    /// The name of the state it is in (`S_…`).
    pub fn state_name(&self) -> &'static str {
        self.state.name()
    }

    fn input(&mut self, input: Input<Event>) {
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.cx.client_connected(client, credentials)
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                if let Some(message) = self.cx.client_message(client, request, wants_response, &message) {
                    self.admit(message, Origin::Client);
                }
            }
            Input::ClientGone { client } => self.cx.clients.remove(client),
            Input::ServiceUp { service } => self.service_up(service),
            Input::ServiceDown { service } => self.service_down(service),
            Input::ServiceResponse { service, call, message } => self.response(service, call, &message),
            Input::ServiceEvent { service, message } => self.event(service, &message),
            Input::ClusterJoined { local } => self.joined(local),
            Input::ClusterNamed { name } => self.cx.cluster_name = Some(name),
            Input::QuorumUnknown => self.quorum_known = false,
            Input::Membership(membership) => self.membership(&membership),
            Input::ClusterMessage { from, message } => self.cluster_message(&from, &message),
            Input::ClusterLost => {
                self.cx.log(Level::Critical, "Lost connection to cluster layer, shutting down");
                self.cx.raise_first(Signal::Exit(ExitCode::DISCONNECT));
            }
            Input::Done { event: Event::Load(load), .. } => self.cx.load_measured(&load),
            Input::Done { effect, event } => self.cx.line_event(effect, event),
            Input::Shutdown => self.shutdown(),
            Input::Tick => self.tick(),
        }
    }

    fn joined(&mut self, local: ClusterNode) {
        let feature_set = self.cx.feature_set();
        self.cx.peers.meet(&local);
        self.election = Some(Election::new("crmd", local.clone(), feature_set));
        self.count_voters();
        self.cx.log(Level::Info, format!("Connected to the cluster as {} | id={}", local.name, local.id));
        self.cx.executor.site = Site { id: NodeId::from(&local), name: Arc::clone(&local.name) };
        self.cx.local = Some(local);
    }

    fn shutdown(&mut self) {
        if self.cx.shutting_down {
            self.cx.raise_first(Signal::Error("Escalating shutdown".into()));
            return;
        }
        self.cx.shutting_down = true;
        self.escalation = Some(self.cx.now.instant + self.cx.options.shutdown_escalation);
        self.cx.raise(Signal::Shutdown);
    }

    // --- the daemons of this node -------------------------------------------------------------------------------

    fn service_up(&mut self, service: Service) {
        match service {
            Service::Based => self.cx.cib_connect(),
            Service::Execd => self.cx.executor_connect(),
            Service::Fenced => self.fencer_up(),
            Service::Attrd => self.attributes_up(),
            Service::Schedulerd => self.scheduler_up(),
            Service::Pacemakerd | Service::Controld => {}
        }
    }

    fn service_down(&mut self, service: Service) {
        let starting = matches!(self.state, State::Starting);
        match service {
            Service::Based => {
                self.cx.cib.disconnected();
                if !starting && !self.state.is_over() {
                    self.cx.raise(Signal::Lost(service));
                }
            }
            Service::Execd => {
                let was_connected = std::mem::take(&mut self.cx.executor.connected);
                if was_connected && !starting {
                    self.cx.raise(Signal::Lost(service));
                }
            }
            Service::Fenced => self.cx.fencer_lost(self.state.dc()),
            Service::Attrd => self.cx.attributes.disconnected(),
            Service::Schedulerd => self.scheduler_down(),
            Service::Pacemakerd | Service::Controld => {}
        }
    }

    fn response(&mut self, service: Service, call: i32, message: &Element) {
        match service {
            Service::Execd => self.cx.executor_response(call, message),
            Service::Fenced => self.cx.fencer_response(call, message),
            Service::Based => self.event(service, message),
            Service::Attrd => self.cx.attributes.answered(call, self.cx.now.instant),
            // Acknowledgements; what matters comes as events.
            Service::Schedulerd | Service::Pacemakerd | Service::Controld => {}
        }
    }

    fn event(&mut self, service: Service, message: &Element) {
        match service {
            Service::Based if message.attr("subt") == Some("cib_diff_notify") => self.cib_changed(message),
            Service::Based => {
                if let Some(reply) = self.cx.cib.take_reply(message) {
                    self.cib_reply(reply);
                }
            }
            Service::Execd => {
                if let Some(messages::execd::Notify::Executed(result)) =
                    messages::execd::Notify::from_xml(message)
                {
                    self.cx.operation_ended(*result);
                }
            }
            Service::Fenced => {
                let dc = self.state.dc();
                self.cx.fencer_event(message, dc);
            }
            Service::Schedulerd => self.scheduler_answer(message),
            Service::Attrd | Service::Pacemakerd | Service::Controld => {}
        }
    }

    fn scheduler_answer(&mut self, message: &Element) {
        let Ok(answer) = Envelope::from_xml(message) else { return };
        if answer.task != "pe_calc" || answer.direction != messages::controller::Direction::Response {
            return;
        }
        if self.state.dc().is_some_and(|dc| dc.awaits(&answer.reference)) {
            self.cx.raise(Signal::PeSuccess(Box::new(answer)));
        } else {
            let text = format!("pe_calc calculation {} is obsolete", answer.reference);
            self.cx.log(Level::Info, text);
        }
    }

    fn follow_level(&mut self, crm_feature_set: Option<&str>) {
        self.cx.follow_level(crm_feature_set, matches!(self.state, State::Dc(_)));
        if let Some(election) = &mut self.election {
            election.set_feature_set(self.cx.feature_set());
        }
    }

    fn cib_changed(&mut self, notification: &Element) {
        let touches_options = |change: &Element| {
            let path = change.attr("path").unwrap_or_default();
            path.starts_with("/cib/configuration/crm_config")
                || matches!(path, "/cib/configuration" | "/cib")
                    && change.descendants().any(|inner| inner.name() == "crm_config")
        };
        let diff = notification.child("cib_update_result").and_then(Element::first_element);
        self.follow_level(diff.and_then(messages::cib::feature_set_after));
        if diff.is_some_and(|diff| diff.elements_named("change").any(touches_options)) {
            self.cx.read_options();
        }
        let touches_alerts =
            |change: &Element| ::alerts::are_touched(change.attr("path").unwrap_or_default(), change);
        if diff.is_some_and(|diff| diff.elements_named("change").any(touches_alerts)) {
            self.cx.read_alerts();
        }
        if let Some(diff) = diff {
            self.cx.watch_own_history(notification, diff);
        }
        self.watch_strangers(notification, diff);
        if let Some(dc) = self.state.dc() {
            dc.cib_changed(&mut self.cx, notification);
        }
    }

    /// Whoever is not of the cluster may have written anything about its nodes, or wiped it out: the DC writes it again,
    /// and gathers everybody's history anew.
    fn watch_strangers(&mut self, notification: &Element, diff: Option<&Element>) {
        let client = notification.attr("cib_clientname");
        let safe = client.is_some_and(|name| SAFE_CLIENTS.contains(&name));
        let leads = matches!(self.state, State::Dc(_));
        // Older CIB managers do not say who it was.
        let unknown = client.is_none() && !self.cx.compat().names_client_in_notifications();
        if safe || unknown || !leads {
            return;
        }
        let touches = |change: &Element| {
            let path = change.attr("path").unwrap_or_default();
            let created = change.first_element().map_or("", Element::name);
            let inside = |root: &str| {
                path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            };
            inside("/cib/status")
                || inside("/cib/configuration/nodes")
                || (path == "/cib" && matches!(created, "status" | "configuration"))
                || (path == "/cib/configuration" && created == "nodes")
        };
        if diff.is_some_and(|diff| diff.elements_named("change").any(touches)) {
            let client = client.unwrap_or("(unidentified client)");
            let text =
                format!("Populating nodes and starting an election after an event triggered by {client}");
            self.cx.log(Level::Notice, text);
            self.cx.write_nodes(Facets::ALL, true, "do_cib_updated");
            self.cx.raise_first(Signal::Election);
        }
    }

    fn cib_reply(&mut self, reply: CibReply) {
        let rc = reply.rc;
        if matches!(reply.purpose, Purpose::Generation { .. } | Purpose::Schedule) {
            // The CIB may have changed between the start of this process and its subscription.
            self.follow_level(reply.data.as_ref().and_then(|cib| cib.attr("crm_feature_set")));
        }
        let dc = self.state.dc();
        match reply.purpose.clone() {
            Purpose::Unimportant => {}
            Purpose::Options => self.options_read(&reply),
            Purpose::Alerts => self.cx.alerts_read(&reply),
            Purpose::Authorization(check) => self.dry_run_done(*check, &reply),
            Purpose::RemoteState { node } => self.cx.remote_state_read(&node, &reply),
            Purpose::Generation { join_id } => self.cx.request_place(&join_id, &reply),
            Purpose::Schedule => {
                if let Some(dc) = dc {
                    dc.ask_scheduler(&mut self.cx, reply);
                }
            }
            Purpose::Sync { from } => {
                if let Some(dc) = dc {
                    dc.synced(&mut self.cx, &from, rc);
                }
            }
            Purpose::Expectations => {
                if let Some(dc) = dc {
                    dc.read_expectations(&mut self.cx, &reply);
                }
            }
            Purpose::JoinHistory { node } => {
                if let Some(dc) = dc {
                    dc.history_written(&mut self.cx, &node, &reply);
                }
            }
            Purpose::NodeUpdate | Purpose::Quorum | Purpose::Takeover if !rc.is_ok() => {
                let text = format!("Update {} of the CIB failed: {}", reply.call, rc.text());
                self.cx.raise(Signal::Error(text));
            }
            Purpose::Fenced { target } => self.fencing_written(&target, &reply),
            Purpose::History { operation } => self.history_recorded(&operation, &reply),
            Purpose::Erase { what } if !rc.is_ok() && rc != LegacyRc::ENXIO => {
                let text = format!("Deletion of {what} (via CIB call {}) failed: {}", reply.call, rc.text());
                self.cx.log(Level::Warning, text);
            }
            Purpose::NodeUpdate | Purpose::Quorum | Purpose::Takeover | Purpose::Erase { .. } => {}
        }
    }

    fn history_recorded(&mut self, operation: &str, reply: &CibReply) {
        if !reply.rc.is_ok() {
            let text =
                format!("Resource history update {} of {operation} failed: {}", reply.call, reply.rc.text());
            self.cx.log(Level::Warning, text);
        }
        if self.cx.cib.releases_leave(reply) {
            // Without an entry of its own the node has a join ahead, which writes its history.
            self.cx.raise(match reply.rc {
                LegacyRc::OK | LegacyRc::ENXIO => Signal::Shutdown,
                _ => Signal::Error("Cannot leave in good order: what may run here is not on record".into()),
            });
        }
    }

    fn options_read(&mut self, reply: &CibReply) {
        // Not there at all is as good as empty.
        if !reply.rc.is_ok() && reply.rc != LegacyRc::ENXIO {
            let text = format!("Local CIB query resulted in an error: {}", reply.rc.text());
            self.cx.raise(Signal::Error(text));
            return;
        }
        let section = reply.data.as_ref().and_then(|data| match data.name() {
            "crm_config" => Some(data),
            "cib" => data.descend(&["configuration", "crm_config"]),
            _ => data.child("crm_config"),
        });
        self.cx.options = Options::read(section, self.cx.now.wall);
        self.cx.cib.configured = true;
    }

    fn fencing_written(&mut self, target: &str, reply: &CibReply) {
        let call = reply.call;
        if reply.rc.is_ok() {
            self.cx.log(Level::Info, format!("Fencing update {call} for {target}: complete"));
            return;
        }
        let text = format!("Fencing update {call} for {target}: failed - {}", reply.rc.text());
        self.cx.raise(Signal::Error(text));
    }

    // --- time ---------------------------------------------------------------------------------------------------

    fn tick(&mut self) {
        let now = self.cx.now;
        if let Some(election) = &mut self.election {
            election.tick(now);
        }
        self.drain_election();
        self.cx.cib_resume_sync(self.state.is_dc());
        for reply in self.cx.cib.expired(now.instant) {
            let text = format!("CIB call {} was not answered in time", reply.call);
            self.cx.log(Level::Error, text);
            self.cib_reply(reply);
        }
        let dc = self.state.dc();
        self.cx.fencer_tick(dc);
        self.cx.remotes_tick();
        if !matches!(self.state, State::Starting) {
            self.cx.measure_load();
        }
        if self.cx.scheduler_wanted_by.is_some_and(|at| at <= now.instant) {
            self.go_without_scheduler();
        }
        self.check_missed();
        self.watch_over_dc();
        if self.escalation.is_some_and(|at| at <= now.instant) {
            self.escalation = None;
            self.cx.log(Level::Error, "Shutdown escalation: not waiting for leave any longer");
            self.cx.raise(Signal::Stop);
        }
        match &mut self.state {
            State::Pending { dc_deadline, .. } if *dc_deadline <= now.instant => self.pending_overdue(),
            State::Dc(dc) => {
                dc.forget_waits(now.instant);
                if let Some((_, reason)) = dc.delayed_abort.take_if(|(at, _)| *at <= now.instant) {
                    dc.restart(&mut self.cx, reason, None);
                }
                if dc.phase.deadline().is_some_and(|at| at <= now.instant) {
                    self.phase_overdue();
                }
            }
            _ => {}
        }
    }

    fn phase_overdue(&mut self) {
        let State::Dc(dc) = &mut self.state else { return };
        match &mut dc.phase {
            Phase::Integration { deadline } => {
                *deadline = self.cx.now.instant + self.cx.options.join_integration_timeout;
                dc.go_on_without(&mut self.cx, JoinPhase::Welcomed);
                self.cx.raise(Signal::Integrated);
            }
            Phase::FinalizeJoin { .. } => {
                if !(dc.join.have_cib && dc.go_on_without(&mut self.cx, JoinPhase::Finalized)) {
                    self.cx.log(Level::Error, "The join did not come to its end in time");
                    self.cx.raise(Signal::Election);
                }
            }
            Phase::PolicyEngine(Scheduling::Asked { .. }) => {
                // Pacemaker's controller ends for good here, and its node with it. The next DC may fare no better.
                self.cx.log(Level::Error, "The scheduler did not answer in time");
                dc.schedule(&mut self.cx);
                self.go_without_scheduler();
            }
            Phase::Idle { .. } => {
                self.cx
                    .log(Level::Info, "Cluster recheck timer just popped in state S_IDLE! | input=I_PE_CALC");
                self.cx.raise(Signal::PeCalc);
            }
            Phase::PolicyEngine(_) | Phase::TransitionEngine => {}
        }
    }

    // --- going on -----------------------------------------------------------------------------------------------

    fn drain_election(&mut self) {
        let Some(election) = &mut self.election else { return };
        while let Some(output) = election.poll() {
            match output {
                election::Output::Broadcast(message) => self.cx.send(&message, "election_vote"),
                election::Output::Send { message, .. } => self.cx.send(&message, "send_no_vote"),
                election::Output::Challenged => self.cx.raise(Signal::Election),
                election::Output::Won => self.cx.raise(Signal::ElectionWon),
                election::Output::Lost { .. } => self.cx.raise(Signal::ElectionLost),
                election::Output::Log { level, text } => self.cx.log(level, text),
            }
        }
    }

    /// Starts as soon as everything needed is there.
    fn start_when_ready(&mut self) {
        let cx = &self.cx;
        let ready = self.quorum_known
            && cx.local.is_some()
            && cx.executor.connected
            && cx.cib.connected
            && cx.cib.configured;
        if matches!(self.state, State::Starting) && ready && !self.cx.shutting_down {
            let text = "Pacemaker controller successfully started and accepting connections";
            self.cx.log(Level::Notice, text);
            self.cx.measure_load();
            self.cx.withdraw_old_leave();
            self.step(Signal::Pending);
        }
    }

    /// Does all that the last input has made possible.
    fn settle(&mut self) {
        self.start_when_ready();
        loop {
            if let Some(signal) = self.cx.signals.pop_front() {
                self.step(signal);
            } else if let Some(message) = self.cx.relays.pop_front() {
                self.route(message, Origin::Here);
            } else if self.hear_remotes() {
                continue;
            } else {
                let outputs = self.cx.outputs.len();
                if let Some(dc) = self.state.dc().filter(|_| self.quorum_known) {
                    dc.walk_on(&mut self.cx);
                    dc.query_when_settled(&mut self.cx);
                }
                self.stop_when_quiet();
                let quiet = self.cx.signals.is_empty() && self.cx.relays.is_empty();
                if quiet && outputs == self.cx.outputs.len() {
                    return;
                }
            }
        }
    }
}

impl Core for Controld {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        self.cx.now = now;
        if matches!(self.state, State::Terminate) {
            return;
        }
        self.cx.state = self.state.name();
        self.input(input);
        self.settle();
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        let output = self.cx.outputs.pop_front()?;
        Some(self.cx.redirected(output))
    }

    fn next_timeout(&self) -> Option<Instant> {
        if matches!(self.state, State::Terminate) {
            return None;
        }
        let of_state = match &self.state {
            State::Pending { dc_deadline, .. } => Some(*dc_deadline),
            State::Dc(dc) => {
                let abort = dc.delayed_abort.map(|(at, _)| at);
                let walk = dc.walk.as_ref().and_then(graph::walk::Walk::next_timeout);
                let returns = dc.returning.iter().map(|&(_, until)| until);
                let waits = dc.newcomers_until.into_iter().chain(returns).chain(dc.pace.until());
                dc.phase.deadline().into_iter().chain(abort).chain(waits).chain(walk).min()
            }
            _ => None,
        };
        let of_election = self.election.as_ref().and_then(Election::next_timeout);
        let others = [
            of_state,
            of_election,
            self.escalation,
            self.next_vigil(),
            self.cx.scheduler_wanted_by,
            self.cx.attributes.missed.deadline(),
            self.cx.cib.next_deadline(),
            self.cx.throttle.next_timeout(),
            self.cx.remotes.next_timeout(),
        ];
        others.into_iter().flatten().chain(self.cx.fencer.next_deadline()).min()
    }

    fn states(&self) -> Vec<MachineState> {
        self.whereabouts()
    }
}
