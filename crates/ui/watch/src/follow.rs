// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses between incremental status updates, which are immediate, and full updates, which run in the background.

use crate::excerpt::ResourceIndex;
use crate::fencing::Fencing;
use crate::snapshot::Snapshot;
use advice::verdict::Sight;
use model::WallTime;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use xml::Element;

/// Interval between full updates, for time-dependent state such as failure timeouts and rules.
const FULL_UPDATE_INTERVAL: Duration = Duration::from_secs(20);
/// Idle time after an incremental update before a full one.
const SETTLE_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct Follower {
    /// The node that is connected to.
    node: Option<String>,
    places: ResourceIndex,
    last: Option<Snapshot>,
    /// Time of the last full update.
    last_full_update: Instant,
    /// There has been an incremental update since.
    is_incremental: bool,
    /// The full update in progress.
    pending: Option<oneshot::Receiver<Snapshot>>,
    /// A newer snapshot was published during the full update.
    superseded: bool,
}

impl Follower {
    pub fn new(node: Option<String>) -> Follower {
        Follower {
            node,
            places: ResourceIndex::default(),
            last: None,
            last_full_update: Instant::now(),
            is_incremental: false,
            pending: None,
            superseded: false,
        }
    }

    /// Returns whether the last snapshot was built from these inputs.
    pub fn knows(&self, cib: &Element, fencing: &Fencing) -> bool {
        let same = |last: &Snapshot| {
            last.cib.as_ref().is_some_and(|known| known.ptr_eq(cib)) && last.fencing == *fencing
        };
        self.last.as_ref().is_some_and(same)
    }

    /// Returns an incrementally updated snapshot if possible. Starts a full update when one is due;
    /// [`Follower::full_update`] returns its result.
    pub fn update(&mut self, cib: &Element, fencing: &Fencing, now: WallTime) -> Option<Snapshot> {
        let is_known = self.knows(cib, fencing);
        let quick =
            self.last.as_ref().filter(|_| !is_known).and_then(|last| {
                last.after(cib, now, self.node.as_deref(), fencing.clone(), &mut self.places)
            });
        let is_old = self.last_full_update.elapsed() >= FULL_UPDATE_INTERVAL;
        if let Some(snapshot) = &quick {
            self.last = Some(snapshot.clone());
            (self.is_incremental, self.superseded) = (true, true);
        }
        let is_enough = quick.is_some() || (is_known && !self.is_incremental);
        if self.pending.is_none() && (is_old || !is_enough) {
            self.start_full_update(cib.clone(), fencing.clone(), now);
        }
        quick
    }

    fn start_full_update(&mut self, cib: Element, fencing: Fencing, now: WallTime) {
        let (done, pending) = oneshot::channel();
        let node = self.node.clone();
        tokio::task::spawn_blocking(move || {
            let (snapshot, rest) = Snapshot::with_cluster(cib, Sight::Whole, now, node.as_deref(), fencing);
            // The receiver is gone after a disconnect.
            let _ = done.send(snapshot);
            drop(rest);
        });
        (self.pending, self.superseded) = (Some(pending), false);
    }

    /// Waits for the full update. Returns `None` if a newer snapshot was published meanwhile.
    pub async fn full_update(&mut self) -> Option<Snapshot> {
        let Some(pending) = &mut self.pending else { return std::future::pending().await };
        let full_update = pending.await;
        self.pending = None;
        let snapshot = full_update.ok()?;
        self.last = Some(snapshot.clone());
        (self.last_full_update, self.is_incremental) = (Instant::now(), false);
        (!self.superseded).then_some(snapshot)
    }

    /// Returns the time until the next update if nothing changes.
    pub fn idle_interval(&self) -> Duration {
        if self.is_incremental { SETTLE_DELAY } else { FULL_UPDATE_INTERVAL }
    }
}
