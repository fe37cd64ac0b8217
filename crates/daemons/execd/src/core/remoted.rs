// SPDX-License-Identifier: GPL-2.0-or-later
//! The state machine of `pacemaker-remoted`: an [`Executor`] with network clients, and an IPC proxy from local clients
//! to the cluster's daemons.
//!
//! It chooses the controller that serves the proxy, and coordinates shutdown with it. The shell authenticates
//! connections.

use super::remote_sbd::{Held, RemoteSbd};
use super::{Effect as AgentEffect, Event as AgentEvent, Executor, Instances, Orphan};
use messages::core::{ClientId, Core, Credentials, EffectId, Input, Level, Output};
use messages::execd::{Command, IS_PROXIED, Proxied, ProxiedBody, Request, WANTS_RESPONSE};
use messages::fencer::SbdState;
use messages::ids::Ids;
use model::{ExitCode, Instant, Now};
use std::collections::{BTreeMap, VecDeque};
use xml::Element;

/// The first ID of clients and effects that are not the inner executor's.
const FIRST_REMOTE_ID: u64 = 1 << 62;

/// The ID of a network connection. The shell assigns it and never reuses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub u64);

/// The I/O that the remote executor requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// An effect of the inner executor.
    Agent(AgentEffect),
    /// Read the state of SBD. One [`Event::SbdInspected`] follows.
    InspectSbd,
    /// Start accepting connections.
    Listen,
    /// Stop accepting connections, and keep the existing ones.
    StopListening,
    /// Send a message on a connection.
    Send { to: LinkId, message: Element },
    /// Close a connection after its queued messages are sent.
    Close { on: LinkId },
}

/// The result of an [`Effect`], or an event on a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// An event for the inner executor.
    Agent(AgentEvent),
    /// The state of SBD.
    SbdInspected(SbdState),
    /// The listener is bound.
    Listening { address: String },
    /// The listener has failed permanently.
    CannotListen {
        /// The error and its remedy.
        reason: String,
    },
    /// A client has connected and authenticated.
    Connected {
        link: LinkId,
        /// The client's address.
        from: String,
    },
    /// A client has sent a message.
    Received { link: LinkId, message: Element },
    /// A client has disconnected.
    Disconnected { link: LinkId, reason: String },
}

/// A local client's proxied IPC connection to a cluster daemon.
#[derive(Debug)]
struct Session {
    id: String,
    /// The controller connection that carries the session. The session ends with it.
    provider: ClientId,
    name: String,
    user: String,
}

/// The start-up parameters.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// This node's name, if it is known.
    pub node_name: String,
    /// `PCMK_node_start_state`, which the cluster obeys.
    pub start_state: Option<String>,
    /// Agents that a remote executor before this one has left.
    pub orphans: Vec<Orphan>,
    /// The state of SBD; `None` on a machine that cannot have one.
    pub sbd: Option<SbdState>,
    /// The highest level that the machine's SBD reads; `None` for any.
    pub sbd_limit: Option<model::CompatLevel>,
}

/// The executor of a remote node.
#[derive(Debug)]
pub struct Remoted {
    config: Config,
    executor: Executor,
    sbd: RemoteSbd,
    sbd_limit: Option<model::CompatLevel>,
    ids: Ids,
    /// The addresses of the network clients.
    links: BTreeMap<ClientId, String>,
    /// Controllers that provide the IPC proxy, the newest last.
    providers: Vec<ClientId>,
    sessions: BTreeMap<ClientId, Session>,
    /// Whether a shutdown request was sent to the cluster.
    is_leaving: bool,
    last_effect: u64,
    outputs: VecDeque<Output<Effect>>,
}

fn client_of(link: LinkId) -> ClientId {
    ClientId(FIRST_REMOTE_ID | link.0)
}

impl Remoted {
    /// Creates a remote executor, whose first effect starts the listener.
    pub fn new(mut config: Config, now: Now) -> Remoted {
        let orphans = std::mem::take(&mut config.orphans);
        let executor = Executor::new(super::Config { node_name: config.node_name.clone(), orphans }, now);
        let ids = Ids::new("remoted", &config.node_name);
        let mut remoted = Remoted {
            sbd_limit: config.sbd_limit,
            sbd: RemoteSbd::new(config.sbd, now.instant),
            config,
            executor,
            ids,
            links: BTreeMap::new(),
            providers: Vec::new(),
            sessions: BTreeMap::new(),
            is_leaving: false,
            last_effect: 0,
            outputs: VecDeque::new(),
        };
        remoted.effect(Effect::Listen);
        remoted
    }

    /// See [`Executor::with_watches`].
    #[must_use]
    pub fn with_watches(self) -> Remoted {
        Remoted { executor: self.executor.with_watches(), ..self }
    }

    /// See [`Executor::with_instances`].
    #[must_use]
    pub fn with_instances(self, instances: BTreeMap<String, Instances>) -> Remoted {
        Remoted { executor: self.executor.with_instances(instances), ..self }
    }

    fn log(&mut self, level: Level, text: impl Into<String>) {
        self.outputs.push_back(Output::Log { level, text: text.into() });
    }

    fn effect(&mut self, effect: Effect) {
        self.last_effect += 1;
        self.outputs.push_back(Output::Effect { id: EffectId(FIRST_REMOTE_ID | self.last_effect), effect });
    }

    fn send(&mut self, to: ClientId, kind: &str, id: i32, message: Element) {
        let message = message.with_attr("lrmd_remote_msg_id", id).with_attr("lrmd_remote_msg_type", kind);
        self.effect(Effect::Send { to: LinkId(to.0 & !FIRST_REMOTE_ID), message });
    }

    fn notify(&mut self, provider: ClientId, session: &str, body: ProxiedBody) {
        self.send(provider, "notify", 0, Proxied::new(session, body).to_xml());
    }

    // --- the cluster's side -------------------------------------------------------------------------------------

    fn connected(&mut self, now: Now, link: LinkId, from: String) {
        let client = client_of(link);
        self.log(Level::Notice, format!("Remote client connection accepted | from={from}"));
        // An authenticated client has full privileges.
        let credentials = Credentials { uid: 0, gid: 0, pid: 0, user: "root".into(), privileged: true };
        self.links.insert(client, from);
        self.executor.handle(now, Input::ClientConnected { client, channel: "lrmd", credentials });
    }

    fn remote_message(&mut self, now: Now, link: LinkId, message: Element) {
        let client = client_of(link);
        if !self.links.contains_key(&client) {
            return;
        }
        let request = message.attr("lrmd_remote_msg_id").and_then(|id| id.parse().ok()).unwrap_or(0);
        if let Some(proxied) = Proxied::from_xml(&message) {
            self.proxied_message(now, client, proxied);
            let fine = messages::execd::Reply { rc: 0, call_id: 0, body: messages::execd::ReplyBody::None };
            return self.send(client, "reply", request, fine.to_xml());
        }
        if message.attr("lrmd_op") == Some("lrmd_check") {
            return self.check_watchdog(&message);
        }
        if message.attr(SbdState::ATTRIBUTE).is_some() {
            self.sbd.subscribe(client, now.instant);
        }
        let mut message = message;
        if let Ok(Command {
            request: Request::Register { client_name, protocol_version, is_ipc_provider: true },
            options,
            timeout_ms,
        }) = Command::from_xml(&message)
        {
            self.providers.retain(|known| *known != client);
            self.providers.push(client);
            let request = Request::Register { client_name, protocol_version, is_ipc_provider: false };
            message = Command { request, options, timeout_ms }.to_xml();
        }
        let is_about_resource =
            Command::from_xml(&message).is_ok_and(|command| command.request.resource().is_some());
        let request = (client, request, message);
        if let Some(request) = if is_about_resource { self.sbd.hold(request) } else { Some(request) } {
            self.execute(now, request);
        }
    }

    fn execute(&mut self, now: Now, (client, request, message): Held) {
        if self.links.contains_key(&client) {
            self.executor
                .handle(now, Input::ClientMessage { client, request, wants_response: true, message });
        }
    }

    /// Handles Pacemaker's `lrmd_check`, which has no reply.
    fn check_watchdog(&mut self, check: &Element) {
        let timeout = check.descendants().find_map(|element| element.attr("lrmd_watchdog"));
        if let Some(problem) = timeout.and_then(|timeout| self.sbd.reject_timeout(timeout)) {
            self.log(Level::Critical, format!("Shutting down: {problem}"));
            self.outputs.push_back(Output::Exit { code: ExitCode::FATAL });
        }
    }

    /// Announces a change of SBD's state, if there is one, and then executes the requests that have waited for it.
    fn announce_sbd(&mut self, now: Now, released: Option<Vec<Held>>) {
        let Some(released) = released else { return };
        for subscriber in self.sbd.subscribers() {
            self.send(subscriber, "notify", 0, self.sbd.notification());
        }
        released.into_iter().for_each(|request| self.execute(now, request));
    }

    fn gone(&mut self, now: Now, link: LinkId, reason: &str) {
        let client = client_of(link);
        let Some(from) = self.links.remove(&client) else { return };
        self.log(Level::Notice, format!("Cleaning up after remote client {from} disconnected: {reason}"));
        self.sbd.unsubscribe(client);
        // An older connection may be that of a controller whose machine has died; the cluster stops only the newest.
        let was_newest = self.providers.last() == Some(&client);
        self.providers.retain(|known| *known != client);
        let lost = self.sessions.iter().filter(|(_, session)| session.provider == client);
        let lost: Vec<ClientId> = lost.map(|(id, _)| *id).collect();
        for local in lost {
            self.sessions.remove(&local);
            self.outputs.push_back(Output::Disconnect { client: local });
        }
        self.executor.remote_client_gone(client, self.links.is_empty(), now);
        if self.is_leaving && was_newest {
            self.executor.handle(now, Input::Shutdown);
        }
    }

    /// Handles a proxied message from the cluster.
    fn proxied_message(&mut self, now: Now, from: ClientId, Proxied { session, body }: Proxied) {
        match body {
            ProxiedBody::ShutdownAck if self.is_leaving => {
                return self.log(Level::Info, "IPC proxy provider acknowledged shutdown request");
            }
            ProxiedBody::ShutdownNack if self.is_leaving => {
                if self.sbd.await_disarming(now.instant) {
                    return self
                        .log(Level::Info, "No resources will be stopped: exiting once SBD has disarmed");
                }
                let text =
                    "Exiting immediately after IPC proxy provider indicated no resources will be stopped";
                self.log(Level::Info, text);
                return self.executor.handle(now, Input::Shutdown);
            }
            ProxiedBody::ShutdownAck | ProxiedBody::ShutdownNack => return,
            _ => {}
        }
        let known = self.sessions.iter().find(|(_, known)| known.id == session && known.provider == from);
        let Some(client) = known.map(|(client, _)| *client) else {
            if body != ProxiedBody::Destroy {
                self.notify(from, &session, ProxiedBody::Destroy);
            }
            return;
        };
        match body {
            ProxiedBody::Response { id, message } => {
                self.outputs.push_back(Output::Respond { client, request: id, message });
            }
            ProxiedBody::Event { message } => self.outputs.push_back(Output::Event { client, message }),
            ProxiedBody::Destroy => {
                self.sessions.remove(&client);
                self.outputs.push_back(Output::Disconnect { client });
            }
            other => self.log(Level::Warning, format!("Ignoring unexpected proxied message: {other:?}")),
        }
    }

    // --- local programs -----------------------------------------------------------------------------------------

    fn program_connected(&mut self, now: Now, client: ClientId, channel: &str, credentials: &Credentials) {
        // A remote node has no pacemakerd, and that of a cluster node would report the wrong node's state.
        let provider = self.providers.last().copied().filter(|_| channel != "pacemakerd");
        let Some(provider) = provider else {
            let text = format!(
                "Cannot proxy IPC connection from uid {} gid {} to {channel} because not connected to cluster",
                credentials.uid, credentials.gid
            );
            self.log(Level::Warning, text);
            return self.outputs.push_back(Output::Disconnect { client });
        };
        let id = self.ids.next(now.wall);
        let name = format!("proxy-{channel}-{}-{}", credentials.pid, id.get(..8).unwrap_or_default());
        self.notify(provider, &id, ProxiedBody::New { server: channel.to_owned() });
        self.sessions.insert(client, Session { id, provider, name, user: credentials.user.to_string() });
    }

    fn proxy_request(&mut self, client: ClientId, id: i32, wants_response: bool, message: Element) {
        let Some(Session { id: session, provider, name, user }) = self.sessions.get(&client) else { return };
        let flags = IS_PROXIED | if wants_response { WANTS_RESPONSE } else { 0 };
        let request = ProxiedBody::Request { client: name.clone(), user: user.clone(), id, flags, message };
        let (provider, session) = (*provider, session.clone());
        self.notify(provider, &session, request);
    }

    fn program_gone(&mut self, client: ClientId) {
        if let Some(session) = self.sessions.remove(&client) {
            self.notify(session.provider, &session.id, ProxiedBody::Destroy);
        }
    }

    // --- shutdown -----------------------------------------------------------------------------------------------

    fn shut_down(&mut self, now: Now) {
        let released = self.sbd.withdraw(now.instant);
        self.announce_sbd(now, released);
        let Some(provider) = self.providers.last().copied() else {
            return self.executor.handle(now, Input::Shutdown);
        };
        if std::mem::replace(&mut self.is_leaving, true) {
            return self.log(Level::Notice, "Waiting for cluster to stop resources before exiting");
        }
        self.log(Level::Info, "Sending shutdown request to cluster");
        self.notify(provider, "0", ProxiedBody::ShutdownRequest);
        self.effect(Effect::StopListening);
    }

    /// Forwards the inner executor's outputs.
    fn drain(&mut self) {
        while let Some(output) = self.executor.poll() {
            match output {
                Output::Respond { client, request, mut message } if self.links.contains_key(&client) => {
                    if message.attr("lrmd_op") == Some("register") {
                        message.set_attr_opt("node_start_state", self.config.start_state.as_ref());
                        message.set_attr(SbdState::ATTRIBUTE, self.sbd.state());
                        message.set_attr_opt(
                            SbdState::LIMIT_ATTRIBUTE,
                            self.sbd_limit.map(model::CompatLevel::feature_set),
                        );
                    }
                    self.send(client, "reply", request, message);
                }
                Output::Event { client, message } if self.links.contains_key(&client) => {
                    self.send(client, "notify", 0, message);
                }
                Output::Disconnect { client } if self.links.contains_key(&client) => {
                    self.effect(Effect::Close { on: LinkId(client.0 & !FIRST_REMOTE_ID) });
                }
                other => self.outputs.push_back(other.map(Effect::Agent)),
            }
        }
    }
}

impl Core for Remoted {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        match input {
            Input::ClientConnected { client, channel, credentials } if channel != "lrmd" => {
                self.program_connected(now, client, channel, &credentials);
            }
            Input::ClientMessage { client, request, wants_response, message }
                if self.sessions.contains_key(&client) =>
            {
                self.proxy_request(client, request, wants_response, message);
            }
            Input::ClientGone { client } if self.sessions.contains_key(&client) => self.program_gone(client),
            Input::Shutdown => self.shut_down(now),
            Input::Done { event: Event::Listening { address }, .. } => {
                self.log(Level::Notice, format!("Listening for the cluster on {address}"));
            }
            Input::Done { event: Event::CannotListen { reason }, .. } => {
                let text = format!("Failed to create TLS listener: shutting down and staying down: {reason}");
                self.log(Level::Error, text);
                self.outputs.push_back(Output::Exit { code: ExitCode::FATAL });
            }
            Input::Done { event: Event::SbdInspected(state), .. } if self.is_leaving => {
                if self.sbd.ends_wait(state, now.instant) {
                    self.executor.handle(now, Input::Shutdown);
                }
            }
            Input::Done { event: Event::SbdInspected(state), .. } => {
                let released = self.sbd.inspected(state, now.instant);
                self.announce_sbd(now, released);
            }
            Input::Done { event: Event::Connected { link, from }, .. } => self.connected(now, link, from),
            Input::Done { event: Event::Received { link, message }, .. } => {
                self.remote_message(now, link, message)
            }
            Input::Done { event: Event::Disconnected { link, reason }, .. } => self.gone(now, link, &reason),
            other => {
                let event = |event| if let Event::Agent(event) = event { Some(event) } else { None };
                if let Some(input) = other.try_map(event) {
                    self.executor.handle(now, input);
                }
            }
        }
        let released = self.sbd.expire_hold(now.instant);
        self.announce_sbd(now, released);
        if self.sbd.take_due_inspection(now.instant) {
            self.effect(Effect::InspectSbd);
        }
        self.drain();
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.executor.check_invariants()?;
        self.sbd.check_invariants(|client| self.links.contains_key(&client))?;
        if let Some(provider) = self.providers.iter().find(|provider| !self.links.contains_key(provider)) {
            return Err(format!("IPC provider {provider:?} is not connected"));
        }
        match self.sessions.values().find(|session| !self.providers.contains(&session.provider)) {
            Some(session) => Err(format!("proxied session {} has outlived its provider", session.name)),
            None => Ok(()),
        }
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.executor.next_timeout().into_iter().chain(self.sbd.next_timeout()).min()
    }
}
