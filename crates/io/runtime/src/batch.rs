// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster messages that wait to be sent together; see [`crate::Effects::send_delay`].
//!
//! Even a message without a delay waits for the inputs that are ready. Their messages then share one wake-up of Corosync and of each peer.

use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use xml::Element;

/// The time after its deadline from which a batch waits for no further input.
const GRACE: Duration = Duration::from_millis(2);

/// Messages in their order, each with its destination node; `None` stands for all nodes.
#[derive(Debug, Default)]
pub struct Batch {
    messages: Vec<(Option<Arc<str>>, Element)>,
    deadline: Option<Instant>,
}

impl Batch {
    /// Adds a message. The deadline of the batch is the earliest of its messages.
    pub fn push(&mut self, to: Option<Arc<str>>, message: Element, deadline: Instant) {
        self.messages.push((to, message));
        self.deadline = Some(self.deadline.map_or(deadline, |earlier| earlier.min(deadline)));
    }

    pub fn is_due(&self, now: Instant) -> bool {
        self.deadline.is_some_and(|deadline| deadline <= now)
    }

    /// Whether the batch must be sent even though inputs are ready.
    pub fn is_overdue(&self, now: Instant) -> bool {
        self.deadline.is_some_and(|deadline| deadline + GRACE <= now)
    }

    /// Waits for the deadline; never completes if the batch is empty. In a `select!`, a branch that is ready goes first.
    pub async fn ready(&self) {
        match self.deadline {
            None => std::future::pending().await,
            // A timer would round up to the next millisecond.
            Some(_) if self.is_due(Instant::now()) => tokio::task::yield_now().await,
            Some(deadline) => sleep_until(deadline).await,
        }
    }

    /// Removes all messages.
    pub fn take(&mut self) -> Vec<(Option<Arc<str>>, Element)> {
        std::mem::take(self).messages
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_due_batch_waits_for_ready_inputs_only_briefly() {
        let (mut batch, now) = (Batch::default(), Instant::now());
        for deadline in [now, now + Duration::from_secs(3600)] {
            batch.push(None, Element::new("m"), deadline);
        }
        tokio::select! {
            biased;
            () = batch.ready() => panic!("the batch went before a ready input"),
            () = std::future::ready(()) => {}
        }
        tokio::time::timeout(Duration::from_secs(60), batch.ready()).await.unwrap();
        assert_eq!([now, now + GRACE].map(|time| batch.is_overdue(time)), [false, true]);
        assert_eq!(batch.take().len(), 2);
        assert!(!batch.is_due(now));
    }
}
