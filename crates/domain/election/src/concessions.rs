// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds back the no-votes for candidates that are about to be outvoted (rule E7).
//!
//! All nodes vote when their leader is lost. If each answered every vote, each would receive the square of their number.

use crate::Vote;
use model::{FeatureSet, Instant, NodeName};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time that the favourite has to vote again.
const HOLD_TIME: Duration = Duration::from_millis(250);

/// A candidate's rank by rule E1; the greater one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Rank {
    version: Reverse<FeatureSet>,
    age: Option<Duration>,
    name: Reverse<NodeName>,
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Concessions {
    /// The best candidate that the local node has just conceded to.
    favourite: Option<Rank>,
    /// The worse votes since the favourite's, by sender, each with the time at which to answer it after all.
    held: BTreeMap<NodeName, (Instant, Vote)>,
}

impl Concessions {
    /// Notes a vote that the local node concedes to. Returns whether its answer is held back.
    pub fn hold(&mut self, now: Instant, from: &str, vote: &Vote) -> bool {
        let rank = Rank { version: Reverse(vote.version), age: vote.age, name: Reverse(from.into()) };
        if self.favourite.as_ref().is_some_and(|best| rank < *best && rank.name != best.name) {
            self.held.insert(from.into(), (now + HOLD_TIME, vote.clone()));
            return true;
        }
        *self = Concessions { favourite: Some(rank), held: BTreeMap::new() };
        false
    }

    pub fn forget_favourite(&mut self) {
        self.favourite = None;
    }

    /// Forgets the peers that are gone. A new process numbers its rounds from the start, and must not get an old answer.
    pub fn retain(&mut self, remains: impl Fn(&NodeName) -> bool) {
        self.held.retain(|name, _| remains(name));
        self.favourite.take_if(|best| !remains(&best.name.0));
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.held.values().map(|(at, _)| *at).min()
    }

    /// Returns the votes to answer, if the favourite has let its time pass.
    pub fn take_overdue(&mut self, now: Instant) -> Vec<(NodeName, Vote)> {
        if self.deadline().is_none_or(|at| now < at) {
            return Vec::new();
        }
        std::mem::take(self).held.into_iter().map(|(name, (_, vote))| (name, vote)).collect()
    }
}
