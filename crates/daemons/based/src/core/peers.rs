// SPDX-License-Identifier: GPL-2.0-or-later
//! Messages from CIB managers, including this one's own.

use super::Based;
use super::execute::{Answer, log_upgrade};
use super::replication::digest_check::Repair;
use super::replication::sync;
use ::cib::{CallOptions, Operation, Refusal, Request, upgrade};
use messages::core::{ClusterNode, Level};
use model::{Flaw, Now, flaw};
use xml::Element;

impl Based {
    pub(super) fn peer_message(&mut self, now: Now, from: &ClusterNode, mut message: Element) {
        if self.local.is_none() {
            return self
                .out
                .log(Level::Warning, format!("Discarding message from {}: not joined yet", from.name));
        }
        message.set_attr("src", &from.name);
        if message.attr("cib_clientname").is_none() {
            message.set_attr("cib_clientname", &from.name);
        }
        let request = match Request::from_message(&message) {
            Ok(request) => request,
            Err(refusal) => {
                return self
                    .out
                    .log(Level::Error, format!("Ignoring a message from {}: {refusal}", from.name));
            }
        };
        if request.options.has(CallOptions::TRANSACTION) {
            let text =
                format!("Ignoring part of a transaction from {} outside of any transaction", from.name);
            return self.out.log(Level::Warning, text);
        }
        if request.operation == Operation::Noop {
            let has_new_term = self.replica.noop_received(now.instant, from.id, &message, &mut self.timers);
            if self.set_aside.noop_received(&message) || has_new_term {
                self.persist(None);
            }
        }
        if self.is_local(&from.name) {
            self.set_aside.own_request_received(&message);
        }
        let reply_to = message.attr("cib_isreplyto");
        let is_reply_to_us = reply_to.is_some_and(|node| self.is_local(node));
        match request.operation {
            Operation::Replace
                if flaw::has(Flaw::CopiesIgnored) && request.keeps_version && !self.is_primary => {}
            Operation::Replace => {
                // A sync also answers the client that requested it.
                let delegated = reply_to.or_else(|| message.attr("cib_delegated_from"));
                let is_for_local_client = delegated.is_some_and(|node| self.is_local(node));
                let mut request = request;
                if request.keeps_version && self.is_local(&from.name) {
                    // The current CIB is at least as new as the one that this node sent.
                    (request.input, request.digest) = (Some(self.cib.clone()), None);
                }
                self.peer_request(now, from, &request, &message, is_for_local_client);
            }
            Operation::Ping if is_reply_to_us => self.ping_reply(from, &message),
            Operation::Shutdown => self.peer_shutdown(from, &message),
            Operation::Upgrade if request.schema_max.is_none() => {
                self.upgrade_request(from, &message, is_reply_to_us)
            }
            _ if is_reply_to_us
                && request.operation.modifies()
                && request.operation != Operation::Upgrade => {}
            _ if is_reply_to_us && request.schema_max.is_none() => {
                self.answer_client(&message, Answer::from_peer(&message));
            }
            _ if reply_to.is_some() && !is_reply_to_us && !request.operation.modifies() => {}
            _ => {
                let is_for_local_client =
                    message.attr("cib_delegated_from").is_some_and(|node| self.is_local(node));
                self.peer_request(now, from, &request, &message, is_for_local_client);
            }
        }
    }

    /// Executes a request for all managers or for this one, and answers its client.
    fn peer_request(
        &mut self,
        now: Now,
        from: &ClusterNode,
        request: &Request,
        message: &Element,
        is_for_local_client: bool,
    ) {
        if request.host.as_deref().is_some_and(|host| !self.is_local(host)) {
            return;
        }
        if request.operation.modifies() && !request.keeps_version && request.host.is_none() {
            self.replica.change_received(now.instant, message, &mut self.timers);
        }
        let expects_reply = request.host.is_some() || request.operation == Operation::Ping;
        let Some(answer) = self.process(now, request, message) else { return };
        if request.options.has(CallOptions::DISCARD_REPLY) {
            return;
        }
        if is_for_local_client {
            self.answer_client(message, answer);
        } else if expects_reply && !request.operation.modifies() {
            self.answer_peer(from, message, &answer);
        }
    }

    fn ping_reply(&mut self, from: &ClusterNode, message: &Element) {
        let digest = || self.config.digest_of(&self.cib);
        match self.digest_check.compare(message, &self.cib, digest, &self.replica, &mut self.out) {
            Some(Repair::Push) => self.send_sync(message, Some(&from.name)),
            Some(Repair::Pull) => self.out.send(Some(&from.name), sync::request(&from.name)),
            None => {}
        }
    }

    /// Sends the whole CIB in answer to a request: to one peer, or to all.
    pub(super) fn send_sync(&mut self, request: &Element, to: Option<&str>) {
        let mut message = sync::envelope(request, to.is_none());
        message.set_attr("crm_feature_set", self.config.compat.level().feature_set());
        self.replica.describe_sync(&mut message, to.is_none());
        message.set_attr("digest", self.config.digest_of(&self.cib));
        message.push(Element::new("cib_calldata").with_child(self.cib.clone()));
        self.out.send(to, message);
    }

    fn answer_peer(&mut self, to: &ClusterNode, message: &Element, answer: &Answer) {
        let reply = answer.to_reply(message).with_attr("cib_isreplyto", &to.name);
        self.out.send(Some(&to.name), reply);
    }

    /// Handles a request to upgrade to the newest schema. The primary chooses the schema for all.
    fn upgrade_request(&mut self, from: &ClusterNode, message: &Element, is_reply_to_us: bool) {
        if is_reply_to_us {
            return self.answer_client(message, Answer::from_peer(message));
        }
        if !self.is_primary {
            return;
        }
        let mut verdict = Element::new("cib_process_upgrade_server")
            .with_attr("t", "cib")
            .with_attr("cib_op", Operation::Upgrade)
            .with_attr("cib_delegated_from", &from.name);
        for name in ["cib_clientid", "cib_callopt", "cib_callid"] {
            verdict.set_attr_opt(name, message.attr(name));
        }
        match self.upgraded_schema() {
            Ok(schema) => {
                self.out.log(Level::Notice, format!("Upgrade request from {} verified", from.name));
                self.out.send(None, verdict.with_attr("cib_schema_max", schema));
            }
            Err(refusal) => {
                let text = format!("Rejecting upgrade request from {}: {refusal}", from.name);
                self.out.log(Level::Info, text);
                let verdict = verdict
                    .with_attr("cib_isreplyto", &from.name)
                    .with_attr("cib_upgrade_rc", refusal.rc().value());
                self.out.send(Some(&from.name), verdict);
            }
        }
    }

    /// The newest schema to which the CIB can be upgraded.
    fn upgraded_schema(&mut self) -> Result<String, Refusal> {
        let upgraded = upgrade::upgrade(&self.cib, None, self.config.compat.level());
        log_upgrade(&upgraded.events, &mut self.out);
        match (upgraded.to, upgraded.error) {
            (Some(to), _) if upgraded.to > upgraded.from => Ok(to.to_string()),
            (_, Some(error)) => Err(Refusal::Upgrade { error, events: upgraded.events }),
            (to, None) => {
                Err(Refusal::SchemaUnchanged(to.map_or_else(|| "none".to_owned(), |to| to.to_string())))
            }
        }
    }

    /// Handles a peer's shutdown request, or its acknowledgment of ours.
    fn peer_shutdown(&mut self, from: &ClusterNode, message: &Element) {
        if message.attr("cib_isreplyto").is_some() {
            return self.shutdown.acknowledged(from, &mut self.timers, &mut self.out);
        }
        self.out.log(Level::Info, format!("Peer {} is requesting to shut down", from.name));
        self.answer_peer(from, message, &Answer::only(model::LegacyRc::OK));
    }
}
