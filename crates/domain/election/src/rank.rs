// SPDX-License-Identifier: GPL-2.0-or-later
//! Orders candidates by rule E1.

use crate::Vote;
use model::{FeatureSet, NodeName};
use std::cmp::Reverse;
use std::time::Duration;

/// A candidate's rank; the greater one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Rank {
    version: Reverse<FeatureSet>,
    age: Duration,
    name: Reverse<NodeName>,
}

impl Rank {
    pub fn new(version: FeatureSet, age: Duration, name: NodeName) -> Rank {
        Rank { version: Reverse(version), age, name: Reverse(name) }
    }

    pub fn of_vote(from: &str, vote: &Vote) -> Rank {
        Rank::new(vote.version, vote.age.unwrap_or_default(), from.into())
    }

    pub fn name(&self) -> &NodeName {
        &self.name.0
    }

    pub fn deciding_criterion(&self, other: &Rank) -> Criterion {
        if self.version != other.version {
            Criterion::Version
        } else if self.age != other.age {
            Criterion::Uptime
        } else {
            Criterion::HostName
        }
    }
}

/// The criterion that decided a comparison, in Pacemaker's words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Criterion {
    Version,
    Uptime,
    HostName,
}

impl Criterion {
    pub const fn name(self) -> &'static str {
        match self {
            Criterion::Version => "Version",
            Criterion::Uptime => "Uptime",
            Criterion::HostName => "Host name",
        }
    }
}
