// SPDX-License-Identifier: GPL-2.0-or-later
//! The executor's state machine.
//!
//! [`Executor`] handles client requests and holds the registered resources. `operation` has an operation's states,
//! `queue` their order, and `occupied` the running agents. `instances` has what each resource runs with, and `course` the
//! calls that an operation needs for that. `fencing` handles class stonith, and `alerts` the alert
//! agents. Each resource has a `supervisor`, which watches its service beyond those operations, and `supervision` carries out what that
//! decides. [`remoted`] wraps the executor on remote nodes.

mod alerts;
mod course;
mod fencing;
mod instances;
mod invariants;
mod occupied;
mod operation;
mod output;
mod queue;
mod remote_sbd;
pub mod remoted;
mod supervision;
mod supervisor;

use alerts::{Alerts, ShutdownPhase};
use fencing::Fencer;
pub use instances::Instances;
use messages::core::{ClientId, Core, EffectId, Input, Level, Output, Service};
use messages::execd::{
    ATTRIBUTE_MANAGER, Agent, Alert, Command, ExecdMessageError, KEEPS_INSTANCES, Notify, OPT_DROP_RECURRING,
    PROTOCOL_VERSION, ParameterLists, Parameters, RecurringOp, Reply, ReplyBody, Request, WatchPolicy,
};
use messages::ids::Ids;
use messages::inspection::Answer as CheckAnswer;
use model::{ExecStatus, ExitCode, Instant, LegacyRc, Now, OcfCode, WallTime};
use occupied::Occupant;
use operation::{Op, OpNumber};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use supervision::Supervisors;
use supervisor::Signal;
pub use supervisor::WatchEvent;
use triggers::Target;
use xml::Element;

/// `-EINPROGRESS`: the unregistered resource still has a running operation.
const IN_PROGRESS: LegacyRc = LegacyRc::new(-115);

/// The start-up parameters.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// This node's name, if it is known.
    pub node_name: String,
    /// Agents left running by an earlier executor. They are being killed.
    pub orphans: Vec<Orphan>,
}

/// An agent whose executor has died.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Orphan {
    pub pid: u32,
    pub action: String,
    pub resource: String,
}

/// The I/O that only the executor requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Run a resource agent. Exactly one [`Event::Exited`] follows: when the agent exits, or when all its processes are
    /// gone after a timeout or [`Effect::Kill`]. If they linger, an [`Event::Stuck`] comes first.
    Run(Run),
    /// Ask a service whether it works. Exactly one [`Event::Checked`] follows, also after [`Effect::Kill`].
    Check(Try),
    /// Kill an agent that runs, or end a check.
    Kill {
        /// The effect that started it.
        run: EffectId,
    },
    /// Wait until all processes of an orphan have exited. One [`Event::Exited`] follows.
    AwaitOrphan { pid: u32 },
    /// Keep what a resource runs with for the next executor, before any later effect begins. No event follows.
    Keep { resource: String, instances: Instances },
    /// Let only the cluster start these systemd units, and anyone all others (rule T21). Any number of [`Event::SecondCopies`]
    /// follow, each of which replaces all earlier ones.
    Guard(BTreeSet<String>),
    /// Run an alert agent. One [`Event::Exited`] follows.
    Alert(Alert),
    /// Subscribe to the events of a target. At most one [`Event::Watch`] follows.
    Watch(Target),
    /// End a subscription.
    Unwatch {
        /// The effect that started it.
        watch: EffectId,
    },
}

/// An invocation of a resource agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// The agent; never of class `stonith`.
    pub agent: Agent,
    /// The resource's id.
    pub resource: String,
    /// `start`, `stop`, `monitor`, …
    pub action: String,
    pub parameters: Parameters,
    /// Zero for no timeout.
    pub timeout_ms: u64,
}

/// One try of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Try {
    pub target: model::check::Target,
    pub timeout: Duration,
    /// The time to wait before it.
    pub delay: Duration,
}

impl Try {
    fn of(check: &model::check::Check, delay: Duration) -> Try {
        Try { target: check.target.clone(), timeout: check.timeout, delay }
    }
}

fn milliseconds(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// The result of an [`Effect`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The agent was killed, but one of its processes remains and may still complete its action.
    Stuck {
        pid: Option<u32>,
        /// The reason for the kill: timeout or cancellation.
        status: ExecStatus,
        /// The exit reason, for users.
        reason: Option<String>,
    },
    /// The agent has exited. If it was killed, so have all its processes.
    Exited {
        pid: Option<u32>,
        rc: OcfCode,
        status: ExecStatus,
        /// The exit reason, for users.
        reason: Option<String>,
        stdout: String,
        stderr: String,
        /// The parameter lists from the agent's metadata, if any.
        lists: ParameterLists,
    },
    Checked(CheckAnswer),
    /// A subscription has ended.
    Watch(WatchEvent),
    /// The guarded units that run although the cluster does not run them here.
    SecondCopies(BTreeSet<String>),
}

/// A connected client.
#[derive(Debug)]
struct Client {
    /// The ID returned at registration.
    id: String,
    /// `None` until the client registers. It gets no notifications before that.
    name: Option<String>,
    privileged: bool,
    /// Without a request, as in pacemakerd's checks, a client has no operations to look for among all resources.
    has_sent_request: bool,
}

/// A registered resource.
#[derive(Debug)]
struct Resource {
    agent: Agent,
    /// Whether a client's disconnect cancels its recurring operations.
    drop_recurring: bool,
    /// Operations that wait for their turn.
    queue: VecDeque<OpNumber>,
    /// The running operation.
    active: Option<OpNumber>,
    /// All recurring operations, whether running, queued or between runs.
    recurring: Vec<OpNumber>,
    /// For class stonith: whether the device is registered, as a probe would find it.
    device: fencing::DeviceState,
}

/// The executor.
#[derive(Debug)]
pub struct Executor {
    ids: Ids,
    started: Instant,
    clients: BTreeMap<ClientId, Client>,
    resources: BTreeMap<String, Resource>,
    /// The resources whose queues may have an operation.
    queued: BTreeSet<String>,
    ops: BTreeMap<OpNumber, Op>,
    last_op: u64,
    /// The operations' deadlines.
    timers: BTreeSet<(Instant, OpNumber)>,
    /// Running agents, by resource ID. An entry outlives the resource's registration.
    occupied: BTreeMap<String, Occupant>,
    /// The definitions that the resources run with, by ID. An entry outlives the registration too. An empty one shows
    /// that the resource has ended.
    instances: BTreeMap<String, Instances>,
    last_effect: u64,
    last_call: i32,
    fencer: Fencer,
    alerts: Alerts,
    /// Whether the shell implements [`Effect::Watch`].
    has_watches: bool,
    /// The current policy, and its sender.
    policy: Option<(ClientId, WatchPolicy)>,
    supervisors: Supervisors,
    second_copies: BTreeSet<String>,
    outputs: VecDeque<Output<Effect>>,
}

impl Executor {
    /// Creates an executor without resources or clients.
    pub fn new(config: Config, now: Now) -> Executor {
        let mut executor = Executor {
            ids: Ids::new("execd", &config.node_name),
            started: now.instant,
            clients: BTreeMap::new(),
            resources: BTreeMap::new(),
            queued: BTreeSet::new(),
            ops: BTreeMap::new(),
            last_op: 0,
            timers: BTreeSet::new(),
            occupied: BTreeMap::new(),
            instances: BTreeMap::new(),
            last_effect: 0,
            last_call: 0,
            fencer: Fencer::default(),
            alerts: Alerts::default(),
            has_watches: false,
            policy: None,
            supervisors: Supervisors::default(),
            second_copies: BTreeSet::new(),
            outputs: VecDeque::new(),
        };
        for orphan in config.orphans {
            executor.outlive(orphan);
        }
        executor
    }

    /// Announces to clients that resources can be watched. The shell must implement [`Effect::Watch`] and [`Effect::Check`].
    #[must_use]
    pub fn with_watches(mut self) -> Executor {
        self.has_watches = true;
        self
    }

    /// Takes over what earlier executors have kept with [`Effect::Keep`].
    #[must_use]
    pub fn with_instances(mut self, instances: BTreeMap<String, Instances>) -> Executor {
        self.instances = instances;
        self
    }

    fn log(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log { level, text });
    }

    fn next_effect(&mut self) -> EffectId {
        self.last_effect += 1;
        EffectId(self.last_effect)
    }

    /// Returns the next call ID. IDs wrap to 1, because negative replies are errors.
    fn next_call(&mut self) -> i32 {
        self.last_call = self.last_call.checked_add(1).unwrap_or(1);
        self.last_call
    }

    fn connected(&mut self, client: ClientId, privileged: bool, now: WallTime) {
        let id = self.ids.next(now);
        self.notify_all(&Notify::NewClient);
        self.clients.insert(client, Client { id, name: None, privileged, has_sent_request: false });
    }

    fn gone(&mut self, client: ClientId, now: Now) {
        self.drop_policy_of(client, now);
        if self.clients.remove(&client).is_some_and(|known| known.has_sent_request) {
            self.end_work_for(Some(client), now);
        }
    }

    /// Handles a remote controller's disconnect. Another may have taken over, so recurring operations continue while
    /// any is connected (`lrmd_remote_client_destroy` in Pacemaker's remoted_tls.c).
    fn remote_client_gone(&mut self, client: ClientId, is_last: bool, now: Now) {
        self.drop_policy_of(client, now);
        if self.clients.remove(&client).is_some() && is_last {
            self.end_work_for(None, now);
        }
        self.run_queues(now);
    }

    /// Cancels the recurring operations and queued activations of a client (`None`: of all), for resources with
    /// `drop_recurring`.
    fn end_work_for(&mut self, client: Option<ClientId>, now: Now) {
        for resource in self.supervisors.on_probation(client) {
            self.supervise(&resource, Signal::TakenOver, now);
        }
        let resources: Vec<String> = self
            .resources
            .iter()
            .filter(|(_, resource)| resource.drop_recurring)
            .map(|(id, _)| id.clone())
            .collect();
        for resource in resources {
            self.cancel_recurring(&resource, client, now);
            self.cancel_activations(&resource, client, now);
        }
    }

    fn notify_client(&mut self, client: ClientId, message: Element) {
        let name = self.clients.get(&client).and_then(|known| known.name.as_deref());
        if name.is_some_and(|name| name != ATTRIBUTE_MANAGER) {
            self.outputs.push_back(Output::Event { client, message });
        }
    }

    fn notify_all(&mut self, notify: &Notify) {
        let message = notify.to_xml();
        for client in self.clients.keys().copied().collect::<Vec<_>>() {
            self.notify_client(client, message.clone());
        }
    }

    fn message(&mut self, client: ClientId, request: i32, wants_response: bool, message: &Element, now: Now) {
        let answer = self.answer(client, message, now);
        if wants_response {
            self.outputs.push_back(Output::Respond { client, request, message: answer.xml });
        }
        if let Some(notify) = answer.notify {
            self.notify_all(&notify);
        }
        self.run_queues(now);
    }

    fn answer(&mut self, client: ClientId, message: &Element, now: Now) -> Answer {
        let Some(known) = self.clients.get_mut(&client) else { return Answer::unknown() };
        known.has_sent_request = true;
        let (privileged, id) = (known.privileged, known.id.clone());
        let command = match Command::from_xml(message) {
            Ok(command) => command,
            Err(error) => {
                let who = known.name.clone().unwrap_or_else(|| "an unregistered client".to_owned());
                self.log(Level::Warning, format!("Ignoring invalid message from {who}: {error}"));
                return match error {
                    ExecdMessageError::WrongType(_) => Answer::unknown(),
                    ExecdMessageError::Missing { .. } | ExecdMessageError::NotANumber { .. } => {
                        let call_id = self.next_call();
                        Answer::code(LegacyRc::EINVAL, call_id)
                    }
                };
            }
        };
        let call_id = self.next_call();
        if !privileged && !command.request.allows_unprivileged() {
            let op = command.request.op();
            self.log(Level::Warning, format!("Rejecting IPC request '{op}' from unprivileged client {id}"));
            return Answer::code(LegacyRc::EACCES, call_id);
        }
        self.carry_out(client, &id, &command, call_id, now)
    }

    fn carry_out(&mut self, client: ClientId, id: &str, command: &Command, call_id: i32, now: Now) -> Answer {
        let handled = |rc: LegacyRc| Notify::Handled {
            op: command.request.op().to_owned(),
            rc,
            call_id,
            resource: command.request.resource().map(str::to_owned),
        };
        match &command.request {
            Request::Register { client_name, protocol_version, is_ipc_provider } => {
                if let Some(known) = self.clients.get_mut(&client) {
                    known.name = Some(client_name.clone());
                }
                if !is_supported_protocol(protocol_version) {
                    self.log(
                        Level::Error,
                        format!(
                            "{client_name} uses protocol version {protocol_version}, but at least version \
                             1 is needed (this executor uses {PROTOCOL_VERSION})"
                        ),
                    );
                    return Answer::code(LegacyRc::EPROTO, call_id);
                }
                if *is_ipc_provider {
                    // Only remote executors proxy IPC.
                    return Answer::code(LegacyRc::EPROTONOSUPPORT, call_id);
                }
                let uptime_s = now.instant.since(self.started).as_secs();
                let body = ReplyBody::Registered { client_id: id.to_owned(), uptime_s };
                let mut answer = Answer::reply(Reply { rc: 0, call_id, body });
                answer.xml.set_attr_opt(WatchPolicy::NAME, self.has_watches.then_some(1));
                answer.xml.set_attr(KEEPS_INSTANCES, 1);
                let is_privileged = self.clients.get(&client).is_some_and(|it| it.privileged);
                for (resource, _) in self.instances.iter().filter(|(_, it)| is_privileged && !it.is_empty()) {
                    answer.xml.push(Element::new(KEEPS_INSTANCES).with_attr("id", resource));
                }
                answer
            }
            Request::Poke => Answer::code(LegacyRc::OK, call_id).and_notify(handled(LegacyRc::OK)),
            Request::RegisterResource { resource, agent } => {
                self.register(resource, agent, command.options, now);
                Answer::code(LegacyRc::OK, call_id).and_notify(handled(LegacyRc::OK))
            }
            Request::ResourceInfo { resource } => match self.resources.get(resource) {
                None => Answer::code(LegacyRc::ENODEV, call_id),
                Some(known) => {
                    let body = ReplyBody::Resource { resource: resource.clone(), agent: known.agent.clone() };
                    Answer::reply(Reply { rc: 0, call_id, body })
                }
            },
            Request::UnregisterResource { resource } => {
                let rc = self.unregister(resource, now);
                Answer::code(rc, call_id).and_notify(handled(rc))
            }
            Request::Release { resource } => {
                self.release_instances(resource);
                Answer::code(LegacyRc::OK, call_id)
            }
            Request::Exec(exec) => {
                if !self.resources.contains_key(&exec.resource) {
                    return Answer::code(LegacyRc::ENODEV, call_id);
                }
                self.enqueue(client, command.options, call_id, exec.clone(), now);
                Answer::reply(Reply { rc: call_id, call_id, body: ReplyBody::None })
            }
            Request::Cancel { resource, action, interval } => {
                Answer::code(self.cancel(resource, action, *interval, now), call_id)
            }
            Request::Recurring { resource } => match resource {
                Some(resource) if !self.resources.contains_key(resource) => {
                    Answer::code(LegacyRc::ENODEV, call_id)
                }
                wanted => {
                    let operations = self.recurring(wanted.as_deref());
                    Answer::reply(Reply { rc: 0, call_id, body: ReplyBody::Recurring(operations) })
                }
            },
            Request::Alert(alert) => {
                self.send_alert(client, alert.clone());
                Answer::code(LegacyRc::OK, call_id)
            }
            Request::Watch(policy) if self.has_watches => {
                self.set_policy(client, policy, now);
                Answer::code(LegacyRc::OK, call_id)
            }
            Request::Watch(_) => Answer::code(LegacyRc::EOPNOTSUPP, call_id),
            Request::Other { op } => {
                self.log(Level::Warning, format!("Unknown IPC request '{op}' from client {id}"));
                Answer::unknown()
            }
        }
    }

    fn register(&mut self, id: &str, agent: &Agent, options: u32, now: Now) {
        if self.resources.get(id).is_some_and(|known| known.agent == *agent) {
            self.log(Level::Info, format!("Ignoring duplicate registration of '{id}'"));
            return;
        }
        // Another agent under the same id is another resource.
        self.forget(id, now);
        self.resources.insert(
            id.to_owned(),
            Resource {
                agent: agent.clone(),
                drop_recurring: options & OPT_DROP_RECURRING != 0,
                queue: VecDeque::new(),
                active: None,
                recurring: Vec::new(),
                device: self.fencer.state_of(id, agent),
            },
        );
        self.log(Level::Info, format!("Cached agent information for '{id}'"));
    }

    fn unregister(&mut self, id: &str, now: Now) -> LegacyRc {
        let Some(resource) = self.resources.get(id) else {
            self.log(
                Level::Info,
                format!("Ignoring unregistration of resource '{id}', which is not registered"),
            );
            return LegacyRc::OK;
        };
        // The client would wait for a result, and a start's check has none.
        let active = resource.active.and_then(|number| self.ops.get(&number));
        let rc = if active.is_some_and(|op| !op.is_check) { IN_PROGRESS } else { LegacyRc::OK };
        self.forget(id, now);
        rc
    }

    fn recurring(&self, wanted: Option<&str>) -> Vec<RecurringOp> {
        let resources = self.resources.iter().filter(|(id, _)| wanted.is_none_or(|wanted| wanted == *id));
        let numbers = resources.flat_map(|(_, resource)| &resource.recurring);
        numbers
            .filter_map(|number| self.ops.get(number))
            .map(|op| RecurringOp {
                resource: op.exec.resource.clone(),
                action: op.exec.action.clone(),
                interval: op.exec.interval,
                timeout_ms: op.exec.timeout_ms,
            })
            .collect()
    }
}

/// Whether the major protocol version is at least 1.
fn is_supported_protocol(version: &str) -> bool {
    version.split('.').next().and_then(|major| major.parse::<u32>().ok()).is_some_and(|major| major >= 1)
}

/// A reply to one client, and a notification for all.
struct Answer {
    xml: Element,
    notify: Option<Notify>,
}

impl Answer {
    fn reply(reply: Reply) -> Answer {
        Answer { xml: reply.to_xml(), notify: None }
    }

    fn code(rc: LegacyRc, call_id: i32) -> Answer {
        Answer::reply(Reply { rc: rc.value(), call_id, body: ReplyBody::None })
    }

    fn unknown() -> Answer {
        Answer { xml: messages::controller::ack("execd", ExitCode::PROTOCOL), notify: None }
    }

    fn and_notify(self, notify: Notify) -> Answer {
        Answer { notify: Some(notify), ..self }
    }
}

impl Core for Executor {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        if self.alerts.end != ShutdownPhase::NotRequested {
            match input {
                Input::Done { effect, event } => self.alert_ended(effect, &event),
                Input::ClientConnected { client, .. } => {
                    self.outputs.push_back(Output::Disconnect { client });
                }
                _ => {}
            }
            return self.end_after_alerts(now);
        }
        match input {
            Input::ClientConnected { client, credentials, .. } => {
                self.connected(client, credentials.privileged, now.wall);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                self.message(client, request, wants_response, &message, now);
            }
            Input::ClientGone { client } => self.gone(client, now),
            Input::ServiceUp { service: Service::Fenced } => self.fencer_up(),
            Input::ServiceDown { service: Service::Fenced } => self.fencer_down(now),
            Input::ServiceResponse { service: Service::Fenced, call, message } => {
                self.fencer_response(call, &message, now);
            }
            Input::ServiceEvent { service: Service::Fenced, message } => self.fencer_event(&message, now),
            Input::Done { effect, event: Event::Watch(event) } => {
                if let Some(id) = self.supervisors.awaiting(effect) {
                    self.supervise(&id, Signal::Event(effect, event), now);
                }
            }
            Input::Done { effect, event: Event::Checked(answer) } => {
                if let Some(id) = self.supervisors.awaiting(effect) {
                    self.supervise(&id, Signal::Checked(effect, answer), now);
                } else if let Some((id, ..)) = self.vacate(effect) {
                    self.supervise(&id, Signal::Tried(answer), now);
                }
            }
            Input::Done { event: Event::SecondCopies(units), .. } => {
                self.second_copies = units;
                self.report_second_copies();
            }
            Input::Done { effect, event } => self.exited(effect, event, now),
            Input::Tick => {}
            Input::Shutdown => return self.shut_down(now),
            // The executor is a client of the fencer only, and has no cluster connection.
            Input::ServiceUp { .. }
            | Input::ServiceDown { .. }
            | Input::ServiceResponse { .. }
            | Input::ServiceEvent { .. }
            | Input::ClusterJoined { .. }
            | Input::ClusterNamed { .. }
            | Input::QuorumUnknown
            | Input::Membership(_)
            | Input::ClusterMessage { .. }
            | Input::ClusterLost => {}
        }
        self.fire_timers(now);
        self.wake_supervisors(now);
        self.run_queues(now);
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.check_state()
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    fn next_timeout(&self) -> Option<Instant> {
        match self.alerts.end {
            ShutdownPhase::NotRequested => {
                let first = self.timers.first().map(|(at, _)| *at);
                first.into_iter().chain(self.supervisors.next_timeout()).min()
            }
            ShutdownPhase::Draining(end) => Some(end),
            ShutdownPhase::Complete => None,
        }
    }
}
