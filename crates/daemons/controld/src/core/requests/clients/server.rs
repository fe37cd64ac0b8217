// SPDX-License-Identifier: GPL-2.0-or-later
//! Receives requests, and delivers replies.

use super::Client;
use crate::core::context::IpcServer;
use messages::controller::{Envelope, ack};
use messages::core::{ClientId, Credentials, Level, Output};
use model::{ExitCode, is_privileged};
use xml::Element;

impl IpcServer<'_> {
    pub fn connected(&mut self, client: ClientId, credentials: Credentials) {
        // Unique across nodes, because replies come back through the cluster.
        let address = format!("{}-{:08x}", self.view.config.uuid, client.0);
        self.clients.known.insert(client, Client { address, credentials, name: None });
    }

    /// Acknowledges a message and, if it needs more than that, returns it with its sender and, unless privileged, its `crm_user`.
    pub fn receive(
        &mut self,
        client: ClientId,
        request: i32,
        wants_response: bool,
        message: &Element,
    ) -> Option<Envelope> {
        let known = self.clients.known.get(&client)?.clone();
        let envelope = Envelope::from_xml(message);
        if wants_response {
            let status = if envelope.is_ok() { ExitCode::INDETERMINATE } else { ExitCode::PROTOCOL };
            let message = ack("dispatch_controller_ipc", status);
            self.io.push(Output::Respond { client, request, message });
        }
        let mut envelope = match envelope {
            Ok(envelope) => envelope,
            Err(error) => {
                let text = format!("Ignoring invalid message from client {}: {error}", known.label());
                self.io.log(Level::Warning, text);
                return None;
            }
        };
        if envelope.task == "hello" {
            self.hello(client, &envelope);
            return None;
        }
        envelope.sys_from = known.address;
        envelope.src = None;
        let user = match known.credentials.privileged {
            true => envelope.extra("crm_user").filter(|user| !is_privileged(user)).map(str::to_owned),
            false => Some(known.credentials.user.to_string()),
        };
        envelope.extra.retain(|(name, _)| *name != "crm_user");
        envelope.extra.extend(user.map(|user| ("crm_user", user)));
        Some(envelope)
    }

    fn hello(&mut self, client: ClientId, message: &Envelope) {
        let attr = |name| message.payload.as_ref().and_then(|options| options.attr(name));
        let version = |name| attr(name).and_then(|text| text.parse::<u32>().ok()).is_some();
        let name = attr("client_name").filter(|name| !name.is_empty());
        let valid = version("major_version") && version("minor_version");
        match name.filter(|_| valid).map(str::to_owned) {
            Some(name) => {
                if let Some(known) = self.clients.known.get_mut(&client) {
                    known.name = Some(name);
                }
            }
            None => {
                let text = "Rejected IPC hello: it needs client_name, major_version and minor_version";
                self.io.log(Level::Warning, text);
                self.clients.known.remove(&client);
                self.io.push(Output::Disconnect { client });
            }
        }
    }

    /// Delivers a message to its client. Returns false if that is not connected.
    pub fn deliver(&mut self, mut message: Envelope) -> bool {
        let Some(client) = self.clients.by_address(&message.sys_to) else { return false };
        if message.src.is_none() {
            message.src = Some(self.view.local_name().to_string());
        }
        let message = message.to_xml("send_msg_via_ipc", self.view.feature_set());
        self.io.push(Output::Event { client, message });
        true
    }

    /// Answers a ping while there is no DC. Clients recognize that by the missing sender.
    pub fn deliver_without_dc(&mut self, message: &Envelope) {
        if let Some(client) = self.clients.by_address(&message.sys_to) {
            let message = message.to_xml("create_ping_reply", self.view.feature_set());
            self.io.push(Output::Event { client, message });
        }
    }
}
