// SPDX-License-Identifier: GPL-2.0-or-later
//! Gives a daemon the quorum that the witness of two nodes has decided. Without a witness, all events pass as they are.

mod filter;

pub use filter::{Filter, Item, peer_in};

use crate::{Cluster, ClusterEvent, Pending, SendError};
use model::witness::{PACT_FILE, RULING_FILE, Ruling};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use xml::Element;

/// The times between two looks at the ruling: while the verdict is awaited, while the node is alone, and otherwise.
const WAITING_INTERVAL: Duration = Duration::from_millis(10);
const ALONE_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

/// The changes of the ruling for which a membership is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interest {
    /// Those while the node is alone.
    Quorum,
    /// Also those that only change what would decide a split.
    Basis,
}

/// Returns `None` if the node with this root has no witness. An arbiter that has published nothing has decided nothing.
pub fn read_ruling(root: &Path) -> Option<Ruling> {
    let root = Path::new("/").join(root);
    let published = std::fs::read(root.join(RULING_FILE))
        .ok()
        .map(|bytes| serde_json::from_slice(&bytes).unwrap_or_default());
    published.or_else(|| root.join(PACT_FILE).exists().then(Ruling::default))
}

pub fn arbitrated(inner: Box<dyn Cluster>, root: &Path, interest: Interest) -> Box<dyn Cluster> {
    let now = Instant::now();
    Box::new(Arbitrated {
        inner,
        root: root.to_owned(),
        interest,
        filter: Filter::new(0),
        waits_until: now,
        looked_at: now,
    })
}

struct Arbitrated {
    inner: Box<dyn Cluster>,
    root: PathBuf,
    interest: Interest,
    filter: Filter<ClusterEvent>,
    waits_until: Instant,
    looked_at: Instant,
}

impl Arbitrated {
    fn pop(&mut self) -> Option<Item<ClusterEvent>> {
        let ruling = self.filter.needs_ruling().then(|| read_ruling(&self.root)).flatten();
        let was_waiting = self.filter.is_waiting();
        let item = self.filter.pop(ruling, was_waiting && self.waits_until <= Instant::now());
        if !was_waiting && self.filter.is_waiting() {
            self.waits_until = Instant::now() + ruling.unwrap_or_default().verdict_timeout();
        }
        item
    }

    fn interval(&self) -> Option<Duration> {
        match () {
            () if self.filter.is_waiting() => Some(WAITING_INTERVAL),
            () if self.filter.is_alone() => Some(ALONE_INTERVAL),
            () if self.filter.is_pair() && self.interest == Interest::Basis => Some(IDLE_INTERVAL),
            () => None,
        }
    }

    async fn next_item(&mut self) -> Item<ClusterEvent> {
        loop {
            if let Some(item) = self.pop() {
                return item;
            }
            let look_at = self.interval().map(|interval| self.looked_at + interval);
            tokio::select! {
                event = self.inner.next() => match event {
                    ClusterEvent::Joined { ref local } => {
                        self.filter = Filter::new(local.id);
                        return Item::Other(event);
                    }
                    ClusterEvent::Membership(membership) => self.filter.push(Item::Membership(membership)),
                    ClusterEvent::QuorumUnknown => self.filter.push(Item::QuorumUnknown),
                    ClusterEvent::Lost { .. } | ClusterEvent::Misconfigured { .. } => return Item::Other(event),
                    event => self.filter.push(Item::Other(event)),
                },
                () = sleep_until(look_at.unwrap_or(self.looked_at)), if look_at.is_some() => {
                    self.looked_at = Instant::now();
                    if let Some(item) = self.filter.review(read_ruling(&self.root)) {
                        return item;
                    }
                }
            }
        }
    }
}

impl Cluster for Arbitrated {
    fn next(&mut self) -> Pending<'_, ClusterEvent> {
        Box::pin(async {
            match self.next_item().await {
                Item::Membership(membership) => ClusterEvent::Membership(membership),
                Item::QuorumUnknown => ClusterEvent::QuorumUnknown,
                Item::Other(event) => event,
            }
        })
    }

    fn queue(&mut self, to: Option<&str>, message: &Element) -> Result<(), SendError> {
        self.inner.queue(to, message)
    }

    fn release(&mut self) {
        self.inner.release();
    }

    fn flush(&mut self) -> Pending<'_, ()> {
        self.inner.flush()
    }
}
