// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds back the no-votes for candidates that are about to be outvoted (rule E7).
//!
//! All nodes vote when their leader is lost. If each answered every vote, each would receive the square of their number.

use crate::Vote;
use crate::rank::Rank;
use model::{Instant, NodeName, Now, WallTime};
use std::collections::BTreeMap;
use std::time::Duration;

/// The time that the favourite has to vote again.
const HOLD_TIME: Duration = Duration::from_millis(250);

/// A vote whose answer is held back.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Held {
    pub vote: Vote,
    pub received: WallTime,
    deadline: Instant,
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Concessions {
    /// The best candidate that the local node has just conceded to, or is about to.
    favourite: Option<Rank>,
    /// The worse votes since the favourite's, by sender.
    held: BTreeMap<NodeName, Held>,
}

impl Concessions {
    /// Notes a vote that the local node concedes to. Returns whether its answer is held back.
    pub fn hold(&mut self, now: Now, from: &str, vote: &Vote) -> bool {
        let rank = Rank::of_vote(from, vote);
        if self.favourite.as_ref().is_some_and(|best| rank < *best && rank.name() != best.name()) {
            self.held.insert(
                from.into(),
                Held { vote: vote.clone(), received: now.wall, deadline: now.instant + HOLD_TIME },
            );
            return true;
        }
        *self = Concessions { favourite: Some(rank), held: BTreeMap::new() };
        false
    }

    /// Notes a better vote that needs no answer, because the local one follows it.
    pub fn favour(&mut self, from: &str, vote: &Vote) {
        self.favourite = self.favourite.take().max(Some(Rank::of_vote(from, vote)));
    }

    pub fn forget_favourite(&mut self) {
        self.favourite = None;
    }

    /// Forgets the peers that are gone. A new process numbers its rounds from the start, and must not get an old answer.
    /// Returns the votes to answer, if the favourite is gone.
    pub fn retain(&mut self, remains: impl Fn(&NodeName) -> bool) -> BTreeMap<NodeName, Held> {
        self.held.retain(|name, _| remains(name));
        self.release_if(self.favourite.as_ref().is_some_and(|best| !remains(best.name())))
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.held.values().map(|held| held.deadline).min()
    }

    /// Returns the votes to answer, if the favourite has let its time pass.
    pub fn take_overdue(&mut self, now: Instant) -> BTreeMap<NodeName, Held> {
        self.release_if(self.deadline().is_some_and(|at| at <= now))
    }

    fn release_if(&mut self, is_due: bool) -> BTreeMap<NodeName, Held> {
        if is_due { std::mem::take(self).held } else { BTreeMap::new() }
    }
}
