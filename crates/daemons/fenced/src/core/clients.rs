// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's IPC clients: their requests, privileges and notifications.

use super::job::ReplyTo;
use super::{Fencer, devices};
use messages::core::{ClientId, Credentials, Level, Output};
use messages::fencer::{
    ActionResult, Command, Event as News, Fence, FencerMessageError, Reply, Request, Topic, options,
    registered,
};
use model::{ExitCode, Now};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A connected client.
#[derive(Debug)]
pub(super) struct Client {
    /// The cluster-wide ID, returned at registration.
    id: String,
    /// The registered name and the PID, as `NAME.PID`.
    name: String,
    pid: u32,
    /// The user whose ACLs apply; `None` for a privileged client.
    user: Option<String>,
    /// The user's name, also of a privileged client.
    login: String,
    topics: BTreeSet<Topic>,
    /// The IPC request numbers of unanswered calls, by call ID.
    waiting: BTreeMap<i32, i32>,
}

impl Fencer {
    pub(super) fn client_connected(&mut self, client: ClientId, credentials: &Credentials, now: Now) {
        let known = Client {
            id: self.ids.next(now.wall),
            name: format!("unknown.{}", credentials.pid),
            pid: credentials.pid,
            user: (!credentials.privileged).then(|| credentials.user.to_string()),
            login: credentials.user.to_string(),
            topics: BTreeSet::new(),
            waiting: BTreeMap::new(),
        };
        self.clients.insert(client, known);
    }

    pub(super) fn notify_clients(&mut self, topic: Topic, news: &News) {
        let Some(message) = news.to_xml() else { return };
        for (client, known) in &self.clients {
            if known.topics.contains(&topic) {
                let (client, message) = (*client, message.clone());
                self.outputs.push_back(Output::Event { client, message });
            }
        }
    }

    pub(super) fn notify_history_changed(&mut self) {
        self.notify_clients(Topic::History, &News::HistoryChanged);
    }

    /// Answers a request: a client by response or event, according to its call options, and a peer by message.
    pub(super) fn answer(&mut self, reply_to: &ReplyTo, command: &Command, message: Element) {
        match reply_to {
            ReplyTo::Peer(peer) => self.send(Some(&peer.clone()), message),
            ReplyTo::Client(client) => {
                let Some(known) = self.clients.get_mut(client) else { return };
                let waiting = if command.is_sync() { known.waiting.remove(&command.call_id) } else { None };
                let client = *client;
                self.outputs.push_back(match waiting {
                    Some(request) => Output::Respond { client, request, message },
                    None => Output::Event { client, message },
                });
            }
        }
    }

    pub(super) fn reply(&mut self, reply_to: &ReplyTo, command: &Command, result: ActionResult) {
        if command.options & options::DISCARD_REPLY == 0 {
            self.answer(reply_to, command, Reply::to(command, result).to_xml(command));
        }
    }

    pub(super) fn client_message(
        &mut self,
        client: ClientId,
        request: i32,
        wants: bool,
        message: &Element,
        now: Now,
    ) {
        let node = self.local.as_ref().map(|local| local.name.to_string());
        let Some(known) = self.clients.get_mut(&client) else { return };
        let respond = |message| Output::Respond { client, request, message };
        let mut command = match Command::from_xml(message) {
            Ok(command) => command,
            Err(error) => {
                let name = known.name.clone();
                let result = match error {
                    FencerMessageError::LevelIndex(_) => ActionResult::bad_parameter(error.to_string()),
                    _ => ActionResult::bad_request(error.to_string()),
                };
                let mut answer = Element::new("st-reply").with_attr("t", "stonith-ng");
                answer.set_attr_opt("st_op", message.attr("st_op"));
                answer.set_attr_opt("st_callid", message.attr("st_callid"));
                result.write(&mut answer);
                if wants {
                    self.outputs.push_back(respond(answer));
                }
                // Pacemaker's clients also subscribe to notifications that their library generates itself.
                let is_usual = matches!(error, FencerMessageError::UnknownTopic(_));
                let level = if is_usual { Level::Debug } else { Level::Warning };
                self.log(level, format!("Ignoring invalid message from client {name}: {error}"));
                return;
            }
        };
        // The identity comes from the connection, never from the message.
        command.client.id = Some(known.id.clone());
        command.client.name = Some(known.name.clone());
        command.client.node = node;
        let is_controller = known.user.is_none()
            && matches!(known.name.split('.').next(), Some("crmd" | "pacemaker-controld"));
        if matches!(command.request, Request::Fence(_)) && !is_controller {
            let verb = if command.options & options::MANUAL_ACK == 0 { "requested" } else { "confirmed" };
            command.reason = Some(format!("user {} {verb} it", known.login));
        }
        match &command.request {
            Request::Register { client_name } => {
                known.name = format!("{client_name}.{}", known.pid);
                self.outputs.push_back(respond(registered(&known.id)));
            }
            Request::Subscribe { topic, activate } => {
                if *activate {
                    known.topics.insert(*topic);
                } else {
                    known.topics.remove(topic);
                }
                if wants {
                    let ack = messages::controller::ack("fenced", ExitCode::OK);
                    self.outputs.push_back(respond(ack));
                }
            }
            _ => {
                if wants {
                    known.waiting.insert(command.call_id, request);
                }
                let user = known.user.clone();
                self.admit_client(client, user, command, now);
            }
        }
    }

    pub(super) fn carry_out(&mut self, client: ClientId, privileged: bool, command: Command, now: Now) {
        let reply_to = ReplyTo::Client(client);
        match command.request.clone() {
            Request::Fence(fence) => self.fence_for_client(client, command, fence, now),
            Request::Query { target, action } => self.query(reply_to, command, target, action, now),
            Request::Execute { device, action, target } => {
                self.execute(reply_to, command, &device, action, target, now);
            }
            Request::Rehearse { host, device, action, target } => {
                let fence = Fence { target, action, device: Some(device), ..Fence::default() };
                self.rehearse(reply_to, command, &host, fence, now);
            }
            Request::History { target, .. } => {
                let by_number = command.options & options::TARGET_IS_NODE_ID != 0;
                let target = target.map(|target| if by_number { self.name_of(&target) } else { target });
                self.history_for_client(client, &command, target.as_deref());
            }
            Request::RegisterDevice(device) => {
                let (id, topic) = (device.id.clone(), Topic::DeviceRegistered);
                let result = if privileged {
                    let registered = self.register_device(device, devices::Origin::Client, now);
                    registered.map_or_else(|refusal| refusal, |()| ActionResult::ok())
                } else {
                    ActionResult::not_permitted("Unprivileged users must register device via CIB")
                };
                self.configured(&reply_to, &command, topic, id, result);
            }
            Request::RemoveDevice { id } => {
                let topic = Topic::DeviceRemoved;
                let result = if privileged {
                    self.remove_device(&id, devices::Origin::Client, now);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Unprivileged users must delete device via CIB")
                };
                self.configured(&reply_to, &command, topic, id, result);
            }
            Request::AddLevel(level) => {
                let (what, topic) = (format!("{:?}[{}]", level.target, level.index), Topic::LevelAdded);
                let result = if privileged {
                    let refused = |error: rules::PatternError| ActionResult::bad_parameter(error.to_string());
                    self.topology.add(level).map_or_else(refused, |()| ActionResult::ok())
                } else {
                    ActionResult::not_permitted("Unprivileged users must add level via CIB")
                };
                self.configured(&reply_to, &command, topic, what, result);
            }
            Request::RemoveLevel(level) => {
                let (what, topic) = (format!("{:?}[{}]", level.target, level.index), Topic::LevelRemoved);
                let result = if privileged {
                    self.topology.remove(&level);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Unprivileged users must delete level via CIB")
                };
                self.configured(&reply_to, &command, topic, what, result);
            }
            Request::RemoteWatchdog { node, report } => {
                let result = if privileged {
                    self.remote_reported(&node, report, now);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Only the controller reports the watchdogs of remote nodes")
                };
                self.reply(&reply_to, &command, result);
            }
            // Nothing is kept of nodes that the cluster layer does not report any more.
            Request::Other { op } if op == "rm_node_cache" => {
                self.reply(&reply_to, &command, ActionResult::ok());
            }
            Request::Register { .. }
            | Request::Subscribe { .. }
            | Request::Relay(_)
            | Request::TimeoutUpdate
            | Request::Watchdogs(_)
            | Request::Other { .. } => {
                let op = command.request.op().to_owned();
                let name = command.client.name.clone().unwrap_or_default();
                self.log(Level::Error, format!("Unknown IPC request {op} from client {name}"));
                let result = ActionResult::bad_request(format!("Unknown request type '{op}'"));
                self.reply(&reply_to, &command, result);
            }
        }
    }

    fn configured(
        &mut self,
        reply_to: &ReplyTo,
        command: &Command,
        topic: Topic,
        what: String,
        result: ActionResult,
    ) {
        self.reply(reply_to, command, result.clone());
        self.notify_clients(topic, &News::Configuration { topic, what, result });
    }

    pub(super) fn pass_on_timeout(&mut self, command: &Command) {
        let news = News::Timeout { call_id: command.call_id, timeout_s: command.timeout_s };
        let Some(message) = news.to_xml() else { return };
        if let Some(client) = self.client_of(command.client.id.as_deref()) {
            self.outputs.push_back(Output::Event { client, message });
        }
    }

    pub(super) fn client_of(&self, id: Option<&str>) -> Option<ClientId> {
        let id = id?;
        self.clients.iter().find(|(_, known)| known.id == id).map(|(client, _)| *client)
    }
}
