// SPDX-License-Identifier: GPL-2.0-or-later
//! The queue of outputs that the shell has not taken yet.

use super::Effect;
use messages::core::{ClientId, EffectId, Level, Output};
use std::collections::VecDeque;
use std::sync::Arc;
use xml::Element;

#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    outputs: VecDeque<Output<Effect>>,
    effects_started: u64,
}

impl Outbox {
    pub fn push(&mut self, output: Output<Effect>) {
        self.outputs.push_back(output);
    }

    pub fn pop(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    pub fn log(&mut self, level: Level, text: String) {
        self.push(Output::Log { level, text });
    }

    /// Sends a message to one peer, or to all CIB managers including this one.
    pub fn send(&mut self, to: Option<&str>, message: Element) {
        self.push(Output::Send { to: to.map(Arc::from), message });
    }

    /// Replies to a client: with a response if it waits for one, otherwise with an event.
    pub fn reply(&mut self, client: ClientId, request: Option<i32>, message: Element) {
        self.push(match request {
            Some(request) => Output::Respond { client, request, message },
            None => Output::Event { client, message },
        });
    }

    pub const fn next_effect(&mut self) -> EffectId {
        self.effects_started += 1;
        EffectId(self.effects_started)
    }

    pub fn start(&mut self, effect: Effect) -> EffectId {
        let id = self.next_effect();
        self.push(Output::Effect { id, effect });
        id
    }
}
