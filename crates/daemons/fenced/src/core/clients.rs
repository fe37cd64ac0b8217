// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's IPC clients: their requests, privileges and notifications.

use super::admission::Incoming;
use super::evidence::Requester;
use super::io::{Io, ReplyTo};
use super::nodes::Nodes;
use messages::core::{ClientId, Credentials, Level, Output};
use messages::fencer::{
    ActionResult, Command, Event as News, FencerMessageError, Reply, Request, Topic, options, registered,
};
use model::ExitCode;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A connected client.
#[derive(Clone, Debug)]
struct Client {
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

#[derive(Clone, Debug, Default)]
pub(super) struct Clients(BTreeMap<ClientId, Client>);

impl Clients {
    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub fn remove(&mut self, client: ClientId) {
        self.0.remove(&client);
    }
}

impl Io {
    pub(super) fn client_connected(&mut self, client: ClientId, credentials: &Credentials) {
        let known = Client {
            id: self.next_id(),
            name: format!("unknown.{}", credentials.pid),
            pid: credentials.pid,
            user: (!credentials.privileged).then(|| credentials.user.to_string()),
            login: credentials.user.to_string(),
            topics: BTreeSet::new(),
            waiting: BTreeMap::new(),
        };
        self.clients.0.insert(client, known);
    }

    pub(super) fn notify_clients(&mut self, topic: Topic, news: &News) {
        let Some(message) = news.to_xml() else { return };
        let subscribers = self.clients.0.iter().filter(|(_, known)| known.topics.contains(&topic));
        for client in subscribers.map(|(client, _)| *client).collect::<Vec<_>>() {
            self.push(Output::Event { client, message: message.clone() });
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
                let Some(known) = self.clients.0.get_mut(client) else { return };
                let waiting = if command.is_sync() { known.waiting.remove(&command.call_id) } else { None };
                let client = *client;
                self.push(match waiting {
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

    /// Answers what concerns only the connection, and returns any other request.
    pub(super) fn client_message(
        &mut self,
        client: ClientId,
        request: i32,
        wants: bool,
        message: &Element,
        nodes: &Nodes,
    ) -> Option<Incoming> {
        let node = nodes.has_joined().then(|| nodes.local_name().to_owned());
        let known = self.clients.0.get_mut(&client)?;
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
                    self.push(respond(answer));
                }
                // Pacemaker's clients also subscribe to notifications that their library generates itself.
                let is_usual = matches!(error, FencerMessageError::UnknownTopic(_));
                let level = if is_usual { Level::Debug } else { Level::Warning };
                self.log(level, format!("Ignoring invalid message from client {name}: {error}"));
                return None;
            }
        };
        // The identity comes from the connection, never from the message.
        command.client.id = Some(known.id.clone());
        command.client.name = Some(known.name.clone());
        command.client.node = node;
        let is_controller = known.user.is_none() && Requester::named(&known.name) == Requester::Controller;
        if matches!(command.request, Request::Fence(_)) && !is_controller {
            let verb = if command.options & options::MANUAL_ACK == 0 { "requested" } else { "confirmed" };
            command.reason = Some(format!("user {} {verb} it", known.login));
        }
        match &command.request {
            Request::Register { client_name } => {
                known.name = format!("{client_name}.{}", known.pid);
                let reply = registered(&known.id);
                self.push(respond(reply));
            }
            Request::Subscribe { topic, activate } => {
                if *activate {
                    known.topics.insert(*topic);
                } else {
                    known.topics.remove(topic);
                }
                if wants {
                    let ack = messages::controller::ack("fenced", ExitCode::OK);
                    self.push(respond(ack));
                }
            }
            _ => {
                if wants {
                    known.waiting.insert(command.call_id, request);
                }
                let user = known.user.clone();
                return Some(Incoming { reply_to: ReplyTo::Client(client), command, user });
            }
        }
        None
    }

    pub(super) fn pass_on_timeout(&mut self, command: &Command) {
        let news = News::Timeout { call_id: command.call_id, timeout_s: command.timeout_s };
        let Some(message) = news.to_xml() else { return };
        if let Some(client) = self.client_of(command.client.id.as_deref()) {
            self.push(Output::Event { client, message });
        }
    }

    pub(super) fn client_of(&self, id: Option<&str>) -> Option<ClientId> {
        let id = id?;
        self.clients.0.iter().find(|(_, known)| known.id == id).map(|(client, _)| *client)
    }
}
