// SPDX-License-Identifier: GPL-2.0-or-later
//! The time of the current input, and the queues of everything that handling it produces.

use super::Effect;
use super::signal::Signal;
use messages::controller::{Envelope, References};
use messages::core::{Level, Output, Service};
use model::{FeatureSet, Now};
use std::collections::VecDeque;
use std::sync::Arc;
use xml::Element;

/// Work that the controller has queued for itself.
pub(super) enum Internal {
    Signal(Signal),
    Message(Box<Envelope>),
}

pub(super) struct Io {
    pub now: Now,
    /// The feature set in outgoing messages: that of the compatibility level.
    pub feature_set: FeatureSet,
    signals: VecDeque<Signal>,
    relays: VecDeque<Envelope>,
    outputs: VecDeque<Output<Effect>>,
    references: References,
    last_call: i32,
    inhibits_respawn: bool,
}

impl Io {
    pub fn new(now: Now, feature_set: FeatureSet) -> Io {
        Io {
            now,
            feature_set,
            signals: VecDeque::new(),
            relays: VecDeque::new(),
            outputs: VecDeque::new(),
            references: References::default(),
            last_call: 0,
            inhibits_respawn: false,
        }
    }

    /// Queues an input for the state machine.
    pub fn raise(&mut self, signal: Signal) {
        self.signals.push_back(signal);
    }

    /// Queues an input for the state machine ahead of all others.
    pub fn raise_first(&mut self, signal: Signal) {
        self.signals.push_front(signal);
    }

    /// Queues a message of this controller for routing.
    pub fn relay(&mut self, message: Envelope) {
        self.relays.push_back(message);
    }

    /// Takes the next signal, or else the next message to route.
    pub fn next_internal(&mut self) -> Option<Internal> {
        let signal = self.signals.pop_front().map(Internal::Signal);
        signal.or_else(|| self.relays.pop_front().map(|message| Internal::Message(Box::new(message))))
    }

    pub fn has_internal(&self) -> bool {
        !self.signals.is_empty() || !self.relays.is_empty()
    }

    pub fn discard_internal(&mut self) {
        self.signals.clear();
        self.relays.clear();
    }

    pub fn push(&mut self, output: Output<Effect>) {
        self.outputs.push_back(output);
    }

    pub fn pop(&mut self) -> Option<Output<Effect>> {
        self.outputs.pop_front()
    }

    pub fn output_count(&self) -> usize {
        self.outputs.len()
    }

    pub fn log(&mut self, level: Level, text: impl Into<String>) {
        self.push(Output::Log { level, text: text.into() });
    }

    /// Calls a local daemon, and returns the call's number.
    pub fn call(&mut self, service: Service, respond: bool, message: Element) -> i32 {
        let call = self.next_call();
        self.call_numbered(service, call, respond, message);
        call
    }

    /// Reserves a call number, for messages that contain it.
    pub fn next_call(&mut self) -> i32 {
        self.last_call = self.last_call.wrapping_add(1).max(1);
        self.last_call
    }

    /// Calls a local daemon under a reserved number.
    pub fn call_numbered(&mut self, service: Service, call: i32, respond: bool, message: Element) {
        self.push(Output::Call { service, call, respond, message });
    }

    /// Creates a request with a new reference.
    pub fn request(&mut self, task: &str, sys_to: &str, sys_from: &str) -> Envelope {
        let reference = self.references.next(task, sys_from, self.now.wall);
        Envelope::request(task, reference, sys_to, sys_from)
    }

    /// Sends a message to the controller that it names, or to all. `origin` is the function name that Pacemaker puts there.
    pub fn send(&mut self, message: &Envelope, origin: &str) {
        let to = message.host_to.as_deref().map(Arc::from);
        self.push(Output::Send { to, message: message.to_xml(origin, self.feature_set) });
    }

    /// Makes the coming exit final: pacemakerd will not respawn the controller.
    pub fn inhibit_respawn(&mut self) {
        self.inhibits_respawn = true;
    }

    pub fn inhibits_respawn(&self) -> bool {
        self.inhibits_respawn
    }
}
