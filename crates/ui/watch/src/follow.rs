// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeping up with a cluster, however large: what a change is about is looked at at once, and all of it when there is time.
//!
//! Decides: when all is looked at. Given: the CIB after each change. Leaves to others: what is seen (`sight`), and who is told
//! (`look`).

use crate::excerpt::Places;
use crate::fencing::Fencing;
use crate::snapshot::Sight;
use model::WallTime;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use xml::Element;

/// Some things change only with time (failures that are forgotten, rules): then all is looked at again.
const AGAIN: Duration = Duration::from_secs(20);
/// So long after the last change, all is looked at.
const CALM: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct Follower {
    /// Through which node it is seen.
    node: Option<String>,
    places: Places,
    last: Option<Sight>,
    /// When all was looked at last.
    whole_at: Instant,
    /// Only a part was since.
    partly: bool,
    /// Somebody looks at all of it.
    looking: Option<oneshot::Receiver<Sight>>,
    /// Something was told since that began.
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

    /// Whether this is how it was last.
    pub fn knows(&self, cib: &Element, fencing: &Fencing) -> bool {
        let same = |last: &Sight| {
            last.cib.as_ref().is_some_and(|known| known.ptr_eq(cib)) && last.fencing == *fencing
        };
        self.last.as_ref().is_some_and(same)
    }

    /// How it is now, if that can be said at once; else it is worked out, and [`Follower::seen`] has it.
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
            // Nobody waits for it any more if the node was left.
            let _ = done.send(sight);
            drop(rest);
        });
        (self.looking, self.told) = (Some(looking), false);
    }

    /// Waits until all was looked at: how it was then, unless something newer was told.
    pub async fn seen(&mut self) -> Option<Sight> {
        let Some(looking) = &mut self.looking else { return std::future::pending().await };
        let seen = looking.await;
        self.looking = None;
        let sight = seen.ok()?;
        self.last = Some(sight.clone());
        (self.whole_at, self.partly) = (Instant::now(), false);
        (!self.told).then_some(sight)
    }

    /// How long it may take until it is looked at again if nothing happens.
    pub fn patience(&self) -> Duration {
        if self.partly { CALM } else { AGAIN }
    }
}
