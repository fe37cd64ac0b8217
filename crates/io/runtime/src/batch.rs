// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster messages that wait to be sent together; see [`crate::Effects::send_delay`].

use std::sync::Arc;
use tokio::time::Instant;
use xml::Element;

/// Messages in their order, each with its destination node; `None` stands for all nodes.
#[derive(Debug, Default)]
pub struct Batch {
    messages: Vec<(Option<Arc<str>>, Element)>,
    deadline: Option<Instant>,
}

impl Batch {
    /// Adds a message, and returns the deadline of the batch: the earliest of its messages.
    pub fn push(&mut self, to: Option<Arc<str>>, message: Element, deadline: Instant) -> Instant {
        self.messages.push((to, message));
        *self.deadline.insert(self.deadline.map_or(deadline, |earlier| earlier.min(deadline)))
    }

    /// The time at which to send the batch; `None` if it is empty.
    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// Removes all messages.
    pub fn take(&mut self) -> Vec<(Option<Arc<str>>, Element)> {
        std::mem::take(self).messages
    }
}
