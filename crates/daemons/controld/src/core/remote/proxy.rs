// SPDX-License-Identifier: GPL-2.0-or-later
//! Programs on remote nodes that talk with the cluster's daemons: this controller says what they say, to the daemons of its own
//! node, and tells whose word it is.
//!
//! Decides: what a program may do, by the user it has there; whoever has the cluster's key is believed about that. Leaves to others:
//! what is done about it (the daemons).

use super::OURS;
use crate::core::attributes::Attribute;
use crate::core::authorization::is_privileged;
use crate::core::context::Context;
use crate::core::routing::Origin;
use crate::core::{Controld, Effect, Event, RemoteEnd};
use messages::controller::Envelope;
use messages::core::{ClientId, Credentials, EffectId, Level, Output};
use messages::execd::{Proxied, ProxiedWhat, WANTS_RESPONSE};
use std::collections::{BTreeMap, VecDeque};
use xml::Element;

/// So many programs of remote nodes are served at the same time.
const CONVERSATIONS_MAX: usize = 1000;

/// Daemons that remote programs may talk to, and the attribute that says on whose behalf a request is.
const DAEMONS: [(&str, Option<&str>); 5] = [
    ("cib_ro", Some("cib_user")),
    ("cib_rw", Some("cib_user")),
    ("cib_shm", Some("cib_user")),
    ("attrd", Some("attr_user")),
    // It would take this controller's word for anything, so only who may do anything is let through.
    ("stonith-ng", None),
];

#[derive(Clone, Debug)]
struct Conversation {
    /// The remote node, and the connection to its executor.
    node: String,
    by: EffectId,
    session: String,
    server: String,
    /// Said before the daemon has answered the call.
    waiting: VecDeque<(i32, bool, Element)>,
    is_open: bool,
    /// With this controller itself; known from the first request on.
    has_said_who: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Conversations {
    /// By the line to the daemon. One with this controller itself has none, but a number all the same.
    all: BTreeMap<EffectId, Conversation>,
    /// For this controller.
    requests: VecDeque<Envelope>,
}

impl Conversations {
    pub fn has(&self, line: EffectId) -> bool {
        self.all.contains_key(&line)
    }

    fn find(&self, by: EffectId, session: &str) -> Option<EffectId> {
        let is_it = |talk: &Conversation| talk.by == by && talk.session == session;
        self.all.iter().find(|(_, talk)| is_it(talk)).map(|(line, _)| *line)
    }
}

/// Names the user in a request, in place of any that the client has named itself.
fn stamp_user(request: &mut Element, attribute: &'static str, user: &str) {
    // Daemons prefer `acl_target`, and attrd's requests may name a user for each of their updates.
    request.set_attr("acl_target", user);
    request.set_attr(attribute, user);
    for update in request.elements_mut().filter(|child| child.name() == "op") {
        stamp_user(update, attribute, user);
    }
}

impl Context {
    /// An executor passes on what a program there says.
    pub(super) fn program_said(&mut self, node: &str, by: EffectId, Proxied { session, what }: Proxied) {
        let found = self.remotes.conversations.find(by, &session);
        match what {
            ProxiedWhat::New { server } => self.begin_conversation(node, by, session, server),
            ProxiedWhat::Request { user, id, flags, message, .. } => match found {
                Some(line) => self.program_asks(line, &user, id, flags & WANTS_RESPONSE != 0, message),
                None => self.answer_program(by, &session, ProxiedWhat::Destroy),
            },
            ProxiedWhat::Destroy => {
                if let Some(line) = found {
                    self.end_conversation(line);
                }
            }
            ProxiedWhat::ShutdownRequest => self.remote_wants_to_leave(node, by),
            other => self.log(
                Level::Warning,
                format!("Ignoring unexpected message of a program on {node}: {other:?}"),
            ),
        }
    }

    fn begin_conversation(&mut self, node: &str, by: EffectId, session: String, server: String) {
        self.check_unannounced_watchdog(node);
        let with_us = server == "crmd";
        let is_known = with_us || DAEMONS.iter().any(|(name, _)| *name == server);
        if !is_known || self.remotes.conversations.all.len() >= CONVERSATIONS_MAX {
            self.log(Level::Warning, format!("Refused a program on {node} that wants to talk to {server}"));
            return self.answer_program(by, &session, ProxiedWhat::Destroy);
        }
        let line = if with_us {
            self.remotes.last_effect += 1;
            EffectId(OURS | self.remotes.last_effect)
        } else {
            self.open(RemoteEnd::Daemon { name: server.clone() })
        };
        let talk = Conversation {
            node: node.to_owned(),
            by,
            session,
            server,
            waiting: VecDeque::new(),
            is_open: false,
            has_said_who: false,
        };
        self.remotes.conversations.all.insert(line, talk);
    }

    fn program_asks(
        &mut self,
        line: EffectId,
        user: &str,
        id: i32,
        wants_response: bool,
        mut message: Element,
    ) {
        let Some(talk) = self.remotes.conversations.all.get_mut(&line) else { return };
        let node = talk.node.clone();
        if talk.server == "crmd" {
            return self.program_asks_us(line, user, id, wants_response, message);
        }
        if !is_privileged(user) {
            match DAEMONS.iter().find(|(name, _)| *name == talk.server).and_then(|(_, attribute)| *attribute)
            {
                Some(attribute) => stamp_user(&mut message, attribute, user),
                None => {
                    let text =
                        format!("Rejecting request of {user} on {node} to {}: not privileged", talk.server);
                    self.log(Level::Warning, text);
                    return self.end_and_tell(line);
                }
            }
        }
        let is_update = matches!(message.attr("task"), Some("update" | "update-both" | "update-delay"));
        if talk.server == "attrd" && is_update && message.attr("attr_host").is_none() {
            // An update without a node means the client's own; a query without one means all (`lib/lrmd/proxy_common.c`).
            message.set_attr("attr_host", &node);
            message.set_attr("attr_is_remote", 1);
        }
        if talk.is_open {
            self.say(line, id, wants_response, message);
        } else {
            talk.waiting.push_back((id, wants_response, message));
        }
    }

    fn program_asks_us(
        &mut self,
        line: EffectId,
        user: &str,
        id: i32,
        wants_response: bool,
        mut message: Element,
    ) {
        let Some(talk) = self.remotes.conversations.all.get_mut(&line) else { return };
        let (client, node) = (ClientId(line.0), talk.node.clone());
        if !std::mem::replace(&mut talk.has_said_who, true) {
            let privileged = is_privileged(user);
            let credentials =
                Credentials { uid: u32::MAX, gid: u32::MAX, pid: 0, user: user.into(), privileged };
            self.client_connected(client, credentials);
        }
        let asks_who = message.attr("crm_task") == Some("node-info") && message.attr("uname").is_none();
        if asks_who && message.attr("id").is_none_or(|id| id == "0") {
            // Remote nodes do not know what the cluster calls them.
            message.set_attr("uname", node);
        }
        if let Some(request) = self.client_message(client, id, wants_response, &message) {
            self.remotes.conversations.requests.push_back(request);
        }
    }

    fn answer_program(&mut self, by: EffectId, session: &str, what: ProxiedWhat) {
        let call = self.next_call();
        self.remote_say(by, call, Proxied::new(session, what).to_request());
    }

    fn end_conversation(&mut self, line: EffectId) {
        let Some(talk) = self.remotes.conversations.all.remove(&line) else { return };
        if talk.server == "crmd" {
            self.clients.remove(ClientId(line.0));
        } else {
            self.on_line(Effect::Close { on: line });
        }
    }

    fn end_and_tell(&mut self, line: EffectId) {
        if let Some(talk) = self.remotes.conversations.all.get(&line) {
            let (by, session) = (talk.by, talk.session.clone());
            self.answer_program(by, &session, ProxiedWhat::Destroy);
        }
        self.end_conversation(line);
    }

    /// A connection to a remote node ends, and with it all that went by it.
    pub(super) fn end_conversations_by(&mut self, by: EffectId) {
        let gone = self.remotes.conversations.all.iter().filter(|(_, talk)| talk.by == by);
        for line in gone.map(|(line, _)| *line).collect::<Vec<_>>() {
            self.end_conversation(line);
        }
    }

    /// A daemon of this node answers a remote program.
    pub(super) fn daemon_event(&mut self, line: EffectId, event: Event) {
        let Some(talk) = self.remotes.conversations.all.get_mut(&line) else { return };
        let (by, session) = (talk.by, talk.session.clone());
        match event {
            Event::Opened => {
                talk.is_open = true;
                for (id, wants_response, message) in std::mem::take(&mut talk.waiting) {
                    self.say(line, id, wants_response, message);
                }
            }
            Event::Heard { answers: Some(id), message } => {
                self.answer_program(by, &session, ProxiedWhat::Response { id, message });
            }
            Event::Heard { answers: None, message } => {
                self.answer_program(by, &session, ProxiedWhat::Event { message });
            }
            Event::Closed { .. } => self.end_and_tell(line),
            Event::Load(_) => {}
        }
    }

    /// A remote node is to be switched off, say: its resources have to be stopped before.
    fn remote_wants_to_leave(&mut self, node: &str, by: EffectId) {
        self.log(Level::Notice, format!("{node} requested shutdown of its remote connection"));
        let is_managed = self.remotes.get_mut(node).is_some_and(|remote| !remote.agent.is_in_maintenance);
        if is_managed {
            let now = self.now.wall.to_string();
            self.set_attributes(&[Attribute::set(node, "shutdown", &now)]);
            self.answer_program(by, "0", ProxiedWhat::ShutdownAck);
        } else {
            let text = format!("Remote resource for {node} is not managed so no ordered shutdown happening");
            self.log(Level::Notice, text);
            self.answer_program(by, "0", ProxiedWhat::ShutdownNack);
        }
    }

    /// What is said to clients of this controller goes another way if they are on remote nodes.
    pub fn redirected(&mut self, output: Output<Effect>) -> Output<Effect> {
        let (client, what) = match output {
            Output::Respond { client, request, message } if client.0 & OURS != 0 => {
                (client, ProxiedWhat::Response { id: request, message })
            }
            Output::Event { client, message } if client.0 & OURS != 0 => {
                (client, ProxiedWhat::Event { message })
            }
            Output::Disconnect { client } if client.0 & OURS != 0 => (client, ProxiedWhat::Destroy),
            output => return output,
        };
        let Some(talk) = self.remotes.conversations.all.get(&EffectId(client.0)) else {
            return Output::Log {
                level: Level::Debug,
                text: "A program on a remote node is gone".to_owned(),
            };
        };
        let (by, session, call) = (talk.by, talk.session.clone(), self.next_call());
        let effect = super::request(by, call, Proxied::new(&session, what).to_request());
        self.remotes.last_effect += 1;
        Output::Effect { id: EffectId(OURS | self.remotes.last_effect), effect }
    }
}

impl Controld {
    /// Takes in the next thing that came by way of a remote node or its connection's agent; false if there is none.
    pub(in crate::core) fn hear_remotes(&mut self) -> bool {
        if let Some(request) = self.cx.remotes.conversations.requests.pop_front() {
            self.admit(request, Origin::Client);
            return true;
        }
        self.cx.hear_connections()
    }
}
