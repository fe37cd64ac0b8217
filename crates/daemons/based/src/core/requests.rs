// SPDX-License-Identifier: GPL-2.0-or-later
//! Client requests: where each is executed, and how its client is answered.

use super::execute::Answer;
use super::groups::{Admission, ClientRequest};
use super::replication::ClientReply;
use super::{Based, MAX_WAITING};
use ::cib::{CallOptions, Operation, Request};
use merge::state::Author;
use messages::cib::{self, Reply};
use messages::core::{ClientId, Credentials, Level, Output};
use model::{ExitCode, Flaw, LegacyRc, Now, flaw};
use xml::Element;

/// The call ID and the options of a request.
pub(super) fn call_of(message: &Element) -> (i32, CallOptions) {
    let number = |name| message.attr(name).and_then(|text| text.trim().parse::<i32>().ok());
    let options = number("cib_callopt").and_then(|bits| u32::try_from(bits).ok()).unwrap_or(0);
    (number("cib_callid").unwrap_or(0), CallOptions::from_bits(options))
}

impl Based {
    pub(super) fn client_connected(
        &mut self,
        now: Now,
        client: ClientId,
        channel: &'static str,
        credentials: Credentials,
    ) {
        if self.shutdown.has_begun() {
            self.out
                .log(Level::Info, format!("Ignoring new IPC client [{}] during shutdown", credentials.pid));
            return self.out.push(Output::Disconnect { client });
        }
        let node = self.node_name().to_owned();
        self.clients.add(client, channel, credentials, &node, now);
    }

    pub(super) fn client_gone(&mut self, client: ClientId) {
        // Two primaries would sync their CIBs to the peers, and to each other, for ever.
        if self.clients.remove(client).is_some_and(|gone| gone.is_controller()) && self.is_primary {
            self.set_primary(false);
        }
    }

    pub(super) fn client_message(
        &mut self,
        now: Now,
        client: ClientId,
        request: Option<i32>,
        mut message: Element,
    ) {
        let Some(known) = self.clients.get_mut(client) else { return };
        known.learn_name(&message);
        match message.attr("cib_op") {
            Some("register") => {
                let answer = cib::registered(known.id(), self.config.compat.level());
                self.out.reply(client, request, answer);
            }
            Some("cib_notify") => {
                let status = known.subscribe(&message, self.config.compat.level());
                self.out.reply(client, request, cib::ack(status));
            }
            Some(_) => {
                known.stamp(&mut message);
                let request = ClientRequest { client, request, message };
                match self.groups.admit(&self.cib, request, now.instant, &mut self.out) {
                    Admission::Ready(request) => self.client_request(now, request),
                    Admission::Held => {}
                    Admission::Overloaded(it) => {
                        self.refuse(it.client, it.request, &it.message, LegacyRc::EAGAIN)
                    }
                }
            }
            None => {
                self.out.log(
                    Level::Warning,
                    format!("Client {client:?} sent <{}>, which has no cib_op", message.name()),
                );
                self.out.reply(client, request, cib::ack(ExitCode::PROTOCOL));
            }
        }
    }

    /// Executes a request locally, or forwards it.
    pub(super) fn client_request(&mut self, now: Now, request: ClientRequest) {
        if request.message.attr("cib_op") == Some(::cib::store::REVISIONS_REQUEST) {
            return self.request_revisions(now, request);
        }
        let ClientRequest { client, request, mut message } = request;
        let (call, options) = call_of(&message);
        if options.has(CallOptions::TRANSACTION) {
            let text = "Ignoring CIB request with cib_transaction flag set outside of any transaction";
            self.out.log(Level::Warning, text.to_owned());
            return self.refuse(client, request, &message, LegacyRc::EINVAL);
        }
        message.set_attr("src", self.node_name());
        let mut parsed = match Request::from_message(&message) {
            Ok(parsed) => parsed,
            Err(refusal) => {
                self.out.log(Level::Error, format!("Pre-processing of command failed: {refusal}"));
                return self.refuse(client, request, &message, refusal.rc());
            }
        };
        if let Some(input) = ::cib::compat::fitted_input(&self.cib, &parsed) {
            let level = self.config.compat.level();
            self.out.log(
                Level::Info,
                format!("Keeping compatibility level {level} in {} request", parsed.operation),
            );
            message =
                message.without_children().with_child(Element::new("cib_calldata").with_child(input.clone()));
            parsed.input = Some(input);
        }
        let Some(known) = self.clients.get_mut(client) else { return };
        if known.is_read_only() && parsed.operation.privileged() {
            return self.refuse(client, request, &message, LegacyRc::EACCES);
        }
        if !options.has(CallOptions::DISCARD_REPLY) && !known.begin_call(call, request) {
            return self.refuse(client, request, &message, LegacyRc::EAGAIN);
        }
        if self.history_request(now, client, &parsed, &message) {
            return;
        }
        let elsewhere = parsed.host.as_deref().is_some_and(|host| !self.is_local(host));
        let is_for_peers = parsed.operation.modifies() || elsewhere;
        if !is_for_peers || parsed.operation.local() || self.config.stand_alone {
            if let Some(reply) = self.process(now, &parsed, &message) {
                self.answer_client(&message, reply);
            }
        } else if let Some(denial) = self.denial(now, &parsed, &message) {
            self.answer_client(&message, denial);
        } else if self.local.is_some() {
            self.forward(now, message);
        } else if self.waiting.len() < MAX_WAITING {
            self.waiting.push(message);
        } else {
            self.answer_client(&message, Answer::only(LegacyRc::EAGAIN));
        }
    }

    /// Forwards a client's request to all CIB managers, or to the one that it names.
    pub(super) fn forward(&mut self, now: Now, mut message: Element) {
        let text = |name, missing: &str| message.attr(name).unwrap_or(missing).to_owned();
        let (op, section, host) =
            (text("cib_op", "invalid"), text("cib_section", "all"), text("cib_host", "all"));
        let (client, call) = (text("cib_clientname", "unspecified"), text("cib_callid", "unspecified"));
        let level = if op == Operation::Noop.as_str() { Level::Debug } else { Level::Info };
        let node = self.node_name().to_owned();
        self.out.log(
            level,
            format!(
                "Forwarding {op} operation for section {section} to {host} (origin={node}/{client}/{call})"
            ),
        );
        self.replica.describe_change(now, &node, &mut message);
        message.set_attr("cib_delegated_from", node);
        if let Some(recording) = &mut self.recording {
            recording.stamp(now, &mut message);
        }
        let host = message.attr("cib_host").filter(|host| !host.is_empty()).map(str::to_owned);
        self.out.send(host.as_deref(), message);
    }

    /// Answers a request with an error, without executing it.
    fn refuse(&mut self, client: ClientId, request: Option<i32>, message: &Element, rc: LegacyRc) {
        let (call_id, options) = call_of(message);
        if options.has(CallOptions::DISCARD_REPLY) {
            return;
        }
        let reply = Reply {
            op: message.attr("cib_op").unwrap_or_default().to_owned(),
            call_id,
            client_id: self.clients.get_mut(client).map(|known| known.id().to_owned()),
            options: options.bits(),
            rc,
            data: None,
        };
        self.out.reply(client, request, reply.to_xml());
    }

    /// Answers the local client that sent a request, if it is still connected and has no answer yet.
    pub(super) fn answer_client(&mut self, message: &Element, answer: Answer) {
        let (call, options) = call_of(message);
        let Some(id) = message.attr("cib_clientid") else { return };
        let Some((client, known)) = self.clients.find_mut(id) else { return };
        let Some(request) = known.end_call(call) else { return };
        let is_daemon = known.is_daemon();
        // A slow disk must not stall the cluster, and daemons repeat their writes after a restart.
        let waits_for_disk = match is_daemon {
            true => flaw::has(Flaw::SyncWaitsForDisk),
            false => !flaw::has(Flaw::AnswerBeforeDisk),
        };
        let author = Author::of_request(message);
        let mut message = answer.to_reply(message);
        // A joining controller queries the root element only.
        let is_for_join = is_daemon && options.has(CallOptions::NO_CHILDREN);
        let metadata = if is_for_join { self.replica.metadata() } else { self.replica.public_metadata() };
        metadata.write(&mut message);
        match answer.write.filter(|_| waits_for_disk) {
            Some(awaited) => {
                self.replica.defer(ClientReply { client, request, message, is_daemon, author }, awaited)
            }
            None => self.out.reply(client, request, message),
        }
    }
}
