// SPDX-License-Identifier: GPL-2.0-or-later
//! Client requests. An update is expanded here, broadcast to all attribute managers, and applied on delivery.

use super::handlers::ClientServer;
use super::session::SESSION_ATTRIBUTE;
use super::table::{incremented, is_increment, value_of};
use super::waiting::Answer;
use super::write::Scope;
use super::{HELD_MAX, Held};
use messages::attrd::{
    Body, Message, PROTOCOL_ATTRIBUTE, PROTOCOL_CONFIRM, PROTOCOL_MULTIPLE, QueryReply, SyncPoint, Update,
    UpdateKind, ack,
};
use messages::core::{ClientId, Level, Output};
use model::{ExitCode, Now};
use rules::Pattern;
use xml::Element;

/// An invalid update. The client receives the exit code, and the text is logged.
#[derive(Debug, thiserror::Error)]
pub(super) enum UpdateError {
    #[error("update request names neither an attribute nor a pattern")]
    NoName,
    #[error(transparent)]
    BadPattern(#[from] rules::PatternError),
    #[error("Attribute {0} does not exist")]
    NoSuchAttribute(String),
}

impl UpdateError {
    const fn exit_code(&self) -> ExitCode {
        match self {
            UpdateError::NoName => ExitCode::DATAERR,
            UpdateError::BadPattern(_) => ExitCode::INVALID_PARAM,
            // As in Pacemaker: scripts set the delay of attributes that may not exist yet.
            UpdateError::NoSuchAttribute(_) => ExitCode::INDETERMINATE,
        }
    }
}

/// A client's request, parsed.
#[derive(Debug)]
pub(super) struct Request {
    pub client: ClientId,
    /// `None` if the client does not wait for a response.
    pub answer: Option<Answer>,
    src: Option<String>,
    pub body: Body,
}

impl ClientServer<'_> {
    pub(super) fn client_message(
        &mut self,
        now: Now,
        client: ClientId,
        request: i32,
        wants_response: bool,
        message: &Element,
    ) {
        let answer = wants_response.then_some(Answer { client, request });
        if self.view.is_shutting_down {
            return;
        }
        if !self.view.is_started {
            if self.held.len() < HELD_MAX {
                self.held.push_back(Held { client, request, wants_response, message: message.clone() });
            } else {
                self.acknowledge(answer, ExitCode::TEMPFAIL);
            }
            return;
        }
        let user = self.restricted_user(client, message);
        let message = match Message::from_xml(message) {
            Ok(message) => message,
            Err(error) => {
                let text = format!("Ignoring IPC request from {}: {error}", self.client_name(client, None));
                self.outbox.log(Level::Error, text);
                self.acknowledge(answer, ExitCode::PROTOCOL);
                return;
            }
        };
        let request = Request { client, answer, src: message.src, body: message.body };
        match user {
            Some(user) => self.authorize(now, user, request),
            None => self.execute(now, request),
        }
    }

    /// Executes a request that is authorized.
    pub(super) fn execute(&mut self, now: Now, request: Request) {
        let Request { client, answer, src, body } = request;
        let name = self.client_name(client, src.as_deref());
        match body {
            Body::Update(updates) => self.client_update(now, answer, &name, src, updates),
            Body::ClearFailure(clear) => self.broadcast(now, answer, src, Body::ClearFailure(clear)),
            Body::Query { name: Some(attribute), host } => {
                self.answer_query(client, answer, &self.query(attribute, host));
            }
            Body::Query { name: None, .. } => {
                self.outbox.log(Level::Warning, "Ignoring malformed query (no attribute name given)".into());
                self.acknowledge(answer, ExitCode::DATAERR);
            }
            Body::Refresh => {
                self.outbox.log(Level::Info, "Updating all attributes".into());
                self.acknowledge(answer, ExitCode::INDETERMINATE);
                self.cib_writer().write_all(now, Scope::All, true);
            }
            Body::PeerRemove { host, host_id, reap } => {
                self.acknowledge(answer, ExitCode::INDETERMINATE);
                self.client_peer_remove(&name, src, host, host_id.as_deref(), reap);
            }
            Body::SyncResponse(_) | Body::Confirm => {
                let text = format!("Unknown IPC request {} from client {name}", body.task());
                self.outbox.log(Level::Error, text);
                self.acknowledge(answer, ExitCode::PROTOCOL);
            }
        }
    }

    /// Acknowledges a request with this status, if the client waits for a response.
    pub(super) fn acknowledge(&mut self, answer: Option<Answer>, status: ExitCode) {
        if let Some(answer) = answer {
            self.respond(answer, status);
        }
    }

    pub(super) fn respond(&mut self, answer: Answer, status: ExitCode) {
        let message = ack("attrd_send_ack", status);
        let Answer { client, request } = answer;
        self.outbox.push(Output::Respond { client, request, message });
    }

    /// Notifies a client that its sync point has been reached.
    pub(super) fn reached(&mut self, answer: Option<Answer>, point: SyncPoint) {
        let Some(answer) = answer else { return };
        let name = self.client_name(answer.client, None);
        let point = match point {
            SyncPoint::Local => "local",
            SyncPoint::Cluster => "cluster",
        };
        self.outbox.log(Level::Notice, format!("Alerting client {name} for reached {point} sync point"));
        self.respond(answer, ExitCode::INDETERMINATE);
    }

    fn client_name(&self, client: ClientId, src: Option<&str>) -> String {
        let pid = self.clients.get(&client).map_or(0, |credentials| credentials.pid);
        format!("{}.{pid}", src.unwrap_or("client"))
    }

    fn client_update(
        &mut self,
        now: Now,
        answer: Option<Answer>,
        client: &str,
        src: Option<String>,
        updates: Vec<Update>,
    ) {
        let mut complete = Vec::with_capacity(updates.len());
        for update in updates {
            if let Err(error) = self.complete(update, &mut complete) {
                let text = match &error {
                    UpdateError::NoSuchAttribute(_) => {
                        format!("Processed update-delay request from client {client}: Error ({error})")
                    }
                    _ => format!("Ignoring update from client {client}: {error}"),
                };
                self.outbox.log(Level::Warning, text);
                self.acknowledge(answer, error.exit_code());
                return;
            }
        }
        if complete.is_empty() {
            // A pattern without matches is no error.
            self.acknowledge(answer, ExitCode::INDETERMINATE);
            return;
        }
        let by_level = self.view.config.compat.level().has_multiple_attribute_updates();
        let takes_several = |peer| self.protocol_of(peer).map_or(by_level, |v| v >= PROTOCOL_MULTIPLE);
        if complete.len() > 1 && !self.view.peers.keys().all(|peer| takes_several(peer)) {
            // Older peers accept one update per message, and no sync point that spans several.
            self.acknowledge(answer, ExitCode::INDETERMINATE);
            for update in complete {
                let update = Update { sync_point: None, ..update };
                self.broadcast(now, None, src.clone(), Body::Update(vec![update]));
            }
            return;
        }
        self.broadcast(now, answer, src, Body::Update(complete));
    }

    /// Expands a client's update into `complete`: one for each matching attribute, with a host and a literal value.
    pub(super) fn complete(&self, update: Update, complete: &mut Vec<Update>) -> Result<(), UpdateError> {
        let names = match (&update.name, &update.pattern) {
            (Some(name), _) => vec![name.clone()],
            (None, Some(pattern)) => {
                let matcher = Pattern::parse(pattern)?;
                self.attributes.keys().filter(|name| matcher.is_match(name)).cloned().collect()
            }
            (None, None) => return Err(UpdateError::NoName),
        };
        for name in names.into_iter().filter(|name| name != SESSION_ATTRIBUTE) {
            let mut update = Update { name: Some(name.clone()), pattern: None, ..update.clone() };
            if let (None, Some(local)) = (&update.host, &self.view.local) {
                update.host = Some(local.name.to_string());
                update.host_id = Some(local.id.to_string());
            }
            let attribute = self.attributes.get(&name);
            if attribute.is_none() && update.kind == UpdateKind::Delay {
                return Err(UpdateError::NoSuchAttribute(name));
            }
            if let Some(value) = update.value.as_deref().filter(|value| is_increment(value)) {
                let old = update.host.as_deref().and_then(|host| attribute?.value(host));
                update.value = Some(incremented(value, old).to_string());
            }
            complete.push(update);
        }
        Ok(())
    }

    fn protocol_of(&self, node: &str) -> Option<u32> {
        value_of(self.attributes, PROTOCOL_ATTRIBUTE, node)?.parse().ok()
    }

    /// Whether to wait for a node's confirmations. An unknown version is no reason to report success without them (rule A7).
    pub(super) fn may_confirm(&self, node: &str) -> bool {
        self.view.is_local(node) || self.protocol_of(node).is_none_or(|version| version >= PROTOCOL_CONFIRM)
    }

    /// Broadcasts a request, and answers the client at once or at its sync point.
    fn broadcast(&mut self, now: Now, answer: Option<Answer>, src: Option<String>, body: Body) {
        let point = body.sync_point();
        let call_id = match (answer, point) {
            (Some(answer), Some(SyncPoint::Local)) => Some(self.waiting.for_local(answer)),
            (Some(answer), Some(SyncPoint::Cluster)) => {
                let nodes = self.view.peers.keys().chain(self.view.local.iter().map(|local| &local.name));
                let confirming = nodes.filter(|node| self.may_confirm(node)).cloned().collect();
                Some(self.waiting.for_cluster(answer, confirming, now.instant))
            }
            (answer, _) => {
                self.acknowledge(answer, ExitCode::INDETERMINATE);
                None
            }
        };
        let confirm = call_id.is_some() && point == Some(SyncPoint::Cluster);
        let message = Message { src, body, version: None, writer: None, confirm, call_id };
        self.sender().send(None, message, "attrd_client_update");
    }

    /// Returns an attribute's value on one node, or on all.
    pub(super) fn query(&self, name: String, host: Option<String>) -> QueryReply {
        let host = host.map(|host| match &self.view.local {
            Some(local) if host.eq_ignore_ascii_case("localhost") => local.name.to_string(),
            _ => host,
        });
        match (self.attributes.get(&name), host) {
            (None, _) => QueryReply { name: None, values: Vec::new() },
            (Some(attribute), Some(host)) => {
                let value = attribute.value(&host).map(str::to_owned);
                QueryReply { name: Some(name), values: vec![(host, value)] }
            }
            (Some(attribute), None) => {
                let values =
                    attribute.values.values().map(|value| (value.node.clone(), value.current.clone()));
                QueryReply { name: Some(name), values: values.collect() }
            }
        }
    }

    pub(super) fn answer_query(&mut self, client: ClientId, answer: Option<Answer>, reply: &QueryReply) {
        let message = reply.to_xml();
        self.outbox.push(match answer {
            Some(Answer { client, request }) => Output::Respond { client, request, message },
            None => Output::Event { client, message },
        });
    }

    fn client_peer_remove(
        &mut self,
        client: &str,
        src: Option<String>,
        host: Option<String>,
        host_id: Option<&str>,
        reap: Option<bool>,
    ) {
        let Some(host) = self.view.node_to_remove(host, host_id) else {
            let text = format!(
                "Ignoring request by client {client} to remove all peer values without specifying peer"
            );
            self.outbox.log(Level::Info, text);
            return;
        };
        self.outbox
            .log(Level::Info, format!("Client {client} is requesting all values for {host} be removed"));
        let body = Body::PeerRemove { host: Some(host), host_id: None, reap };
        let message = Message { src, body, version: None, writer: None, confirm: false, call_id: None };
        self.sender().send(None, message, "attrd_client_peer_remove");
    }
}
