// SPDX-License-Identifier: GPL-2.0-or-later
//! The core's pending outputs, and its messages to peers.

use super::Effect;
use super::handlers::Sender;
use messages::attrd::{Body, Message, PROTOCOL_ATTRIBUTE, Update};
use messages::core::{Level, Output};
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Debug, Default)]
pub(super) struct Outbox(VecDeque<Output<Effect>>);

impl Outbox {
    pub fn push(&mut self, output: Output<Effect>) {
        self.0.push_back(output);
    }

    pub fn push_first(&mut self, output: Output<Effect>) {
        self.0.push_front(output);
    }

    pub fn pop(&mut self) -> Option<Output<Effect>> {
        self.0.pop_front()
    }

    pub fn log(&mut self, level: Level, text: String) {
        self.push(Output::Log { level, text });
    }
}

impl Sender<'_> {
    /// Sends a message to one peer or all, adding the protocol version and the writer state.
    pub fn send(&mut self, to: Option<&str>, mut message: Message, origin: &'static str) {
        message.version = Some(messages::attrd::PROTOCOL);
        message.writer = Some(self.writership.writer_state());
        let message = message.to_xml(origin);
        self.outbox.push(Output::Send { to: to.map(Arc::from), message });
    }

    /// Sends this node's protocol version, a private attribute, to one peer or to all.
    pub fn announce_protocol(&mut self, to: Option<&str>) {
        let Some(local) = &self.view.local else { return };
        let update = Update {
            is_private: true,
            host_id: Some(local.id.to_string()),
            ..Update::set(PROTOCOL_ATTRIBUTE, &messages::attrd::PROTOCOL.to_string()).on(&local.name)
        };
        let message = self.view.body(Body::Update(vec![update]));
        self.send(to, message, "attrd_send_protocol");
    }
}
