// SPDX-License-Identifier: GPL-2.0-or-later
//! The replay log: recent changes, which are applied again to a synced CIB that was sent before them.
//!
//! All CIB managers receive the same messages in the same order, but not at the same time. A manager may send its CIB
//! before it receives a change that precedes the sync message in that order.

use model::{Instant, NodeName};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use xml::Element;

/// The attribute of a sync message that identifies the last change that its CIB includes.
pub const LAST_CHANGE: &str = "cib_last";

/// Upper bound on the time between a change and the arrival of a CIB that was sent before it.
const RETENTION: Duration = Duration::from_secs(10);
const MAX_CHANGES: usize = 1_000;

#[derive(Clone, Debug, Default)]
pub struct ReplayLog {
    changes: VecDeque<Change>,
    /// The number of membership changes that added a peer.
    arrivals: u64,
    /// The value of `arrivals` when each peer last arrived.
    arrived_at: BTreeMap<NodeName, u64>,
    /// The ID of the last change, however old.
    last: Option<String>,
}

#[derive(Clone, Debug)]
struct Change {
    at: Instant,
    /// The value of [`ReplayLog::arrivals`] at that time.
    arrival: u64,
    message: Element,
}

impl ReplayLog {
    /// Records a change that was sent to all.
    pub fn push(&mut self, now: Instant, message: &Element) {
        let is_expired = |change: &Change| change.at + RETENTION <= now;
        while self.changes.len() == MAX_CHANGES || self.changes.front().is_some_and(is_expired) {
            self.changes.pop_front();
        }
        self.changes.push_back(Change { at: now, arrival: self.arrivals, message: message.clone() });
        self.last = Some(change_id(message));
    }

    /// Records the arrival of peers. Earlier changes are not replayed on their CIBs: they were made in another
    /// partition.
    pub fn peers_arrived(&mut self, names: &[NodeName]) {
        self.arrivals += u64::from(!names.is_empty());
        self.arrived_at.extend(names.iter().map(|name| (name.clone(), self.arrivals)));
    }

    /// The value of [`LAST_CHANGE`].
    pub fn last(&self) -> &str {
        self.last.as_deref().unwrap_or_default()
    }

    /// The changes that the CIB in a sync message lacks. None for a Pacemaker node's, which does not identify its last
    /// change.
    pub fn missing_from(&self, sync: &Element) -> Vec<Element> {
        self.overtaking(sync, self.arrival_of_sender(sync))
            .into_iter()
            .map(|change| change.message.clone())
            .collect()
    }

    /// Returns the number of arrivals before the first change that a sync lacks, or else until now.
    pub fn arrivals_before(&self, sync: &Element, is_local: bool) -> u64 {
        let arrived = if is_local { 0 } else { self.arrival_of_sender(sync) };
        self.overtaking(sync, arrived).first().map_or(self.arrivals, |change| change.arrival)
    }

    /// Whether the sender of a message has missed a change since a result of [`ReplayLog::arrivals_before`].
    pub fn has_sender_missed_change(&self, message: &Element, since: u64) -> bool {
        let arrived = self.arrived_at.get(&message.attr("src").unwrap_or_default().into());
        arrived.is_some_and(|&arrived| self.changes.iter().any(|it| (since..arrived).contains(&it.arrival)))
    }

    fn arrival_of_sender(&self, sync: &Element) -> u64 {
        let sender = sync.attr("src").unwrap_or_default();
        self.arrived_at.get(&sender.into()).copied().unwrap_or(self.arrivals)
    }

    /// The changes since an arrival that a sync lacks.
    fn overtaking(&self, sync: &Element, arrived: u64) -> Vec<&Change> {
        let Some(last) = sync.attr(LAST_CHANGE) else { return Vec::new() };
        let mut shared = Vec::from_iter(self.changes.iter().filter(|change| change.arrival >= arrived));
        let included = shared.iter().rposition(|change| change_id(&change.message) == last);
        shared.split_off(included.map_or(0, |index| index + 1))
    }
}

/// Origin node, client ID and call ID.
fn change_id(message: &Element) -> String {
    ["src", "cib_clientid", "cib_callid"].map(|name| message.attr(name).unwrap_or_default()).join("/")
}
