// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses between incremental status updates, which are immediate, and full updates, which run in the background.

use crate::excerpt::Places;
use crate::fencing::Fencing;
use crate::snapshot::Sight;
use model::WallTime;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use xml::Element;

/// Interval between full updates, for time-dependent state such as failure timeouts and rules.
const AGAIN: Duration = Duration::from_secs(20);
/// Idle time after an incremental update before a full one.
const CALM: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct Follower {
    /// The node that is connected to.
    node: Option<String>,
    places: Places,
    last: Option<Sight>,
    /// Time of the last full update.
    whole_at: Instant,
    /// There has been an incremental update since.
    partly: bool,
    /// The full update in progress.
    looking: Option<oneshot::Receiver<Sight>>,
    /// A newer snapshot was published during the full update.
    told: bool,
}

impl Follower {
    pub fn new(node: Option<String>) -> Follower {
        Follower {
            node,
            places: Places::default(),
            last: None,
            whole_at: Instant::now(),
            partly: false,
            looking: None,
            told: false,
        }
    }

    /// Returns whether the last snapshot was built from these inputs.
    pub fn knows(&self, cib: &Element, fencing: &Fencing) -> bool {
        let same = |last: &Sight| {
            last.cib.as_ref().is_some_and(|known| known.ptr_eq(cib)) && last.fencing == *fencing
        };
        self.last.as_ref().is_some_and(same)
    }

    /// Returns an incrementally updated snapshot if possible. Starts a full update when one is due; [`Follower::seen`]
    /// returns its result.
    pub fn look(&mut self, cib: &Element, fencing: &Fencing, now: WallTime) -> Option<Sight> {
        let is_known = self.knows(cib, fencing);
        let quick =
            self.last.as_ref().filter(|_| !is_known).and_then(|last| {
                last.after(cib, now, self.node.as_deref(), fencing.clone(), &mut self.places)
            });
        let is_old = self.whole_at.elapsed() >= AGAIN;
        if let Some(sight) = &quick {
            self.last = Some(sight.clone());
            (self.partly, self.told) = (true, true);
        }
        let is_enough = quick.is_some() || (is_known && !self.partly);
        if self.looking.is_none() && (is_old || !is_enough) {
            self.look_at_all(cib.clone(), fencing.clone(), now);
        }
        quick
    }

    fn look_at_all(&mut self, cib: Element, fencing: Fencing, now: WallTime) {
        let (done, looking) = oneshot::channel();
        let node = self.node.clone();
        tokio::task::spawn_blocking(move || {
            let (sight, rest) = Sight::with_rest(cib, now, node.as_deref(), fencing);
            // The receiver is gone after a disconnect.
            let _ = done.send(sight);
            drop(rest);
        });
        (self.looking, self.told) = (Some(looking), false);
    }

    /// Waits for the full update. Returns `None` if a newer snapshot was published meanwhile.
    pub async fn seen(&mut self) -> Option<Sight> {
        let Some(looking) = &mut self.looking else { return std::future::pending().await };
        let seen = looking.await;
        self.looking = None;
        let sight = seen.ok()?;
        self.last = Some(sight.clone());
        (self.whole_at, self.partly) = (Instant::now(), false);
        (!self.told).then_some(sight)
    }

    /// Returns the time until the next update if nothing changes.
    pub fn patience(&self) -> Duration {
        if self.partly { CALM } else { AGAIN }
    }
}
