// SPDX-License-Identifier: GPL-2.0-or-later
//! The harm that a step has done to a cluster, and its comparison with the other cluster's.

use std::fmt;
use std::time::Duration;

/// An outage may exceed the other's by a half and by this, since the host is shared and the client only samples.
const OUTAGE_SLACK: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Default, PartialEq, PartialOrd)]
pub enum SecondCopy {
    #[default]
    None,
    /// The copy had ended when the cluster settled.
    Passing,
    Lasting,
}

#[derive(Clone, Copy, Default)]
pub struct Harm {
    pub second_copy: SecondCopy,
    pub is_fenced: bool,
    pub is_banned: bool,
    /// The processes that served before the step are gone.
    pub was_stopped: bool,
    /// The client has not been served since the cluster settled.
    pub is_down: bool,
    pub outage: Duration,
}

impl Harm {
    fn flags(&self) -> [(bool, &'static str); 6] {
        [
            (self.second_copy == SecondCopy::Passing, "twice for a while"),
            (self.second_copy == SecondCopy::Lasting, "twice"),
            (self.is_fenced, "fenced"),
            (self.is_banned, "banned"),
            (self.was_stopped, "stopped"),
            (self.is_down, "stays down"),
        ]
    }

    /// Whether any of it may still end.
    pub fn lasts(&self) -> bool {
        self.is_down || self.second_copy == SecondCopy::Lasting
    }

    /// Whether this has any harm that `other` has not.
    pub fn exceeds(&self, other: &Harm) -> bool {
        let is_longer = self.is_down || self.outage > other.outage * 3 / 2 + OUTAGE_SLACK;
        let is_interrupted = is_longer || self.was_stopped && !other.was_stopped;
        self.second_copy > other.second_copy
            || self.is_fenced && !other.is_fenced
            || self.is_banned && !other.is_banned
            || is_interrupted && !other.is_down
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (_, word) in self.flags().into_iter().filter(|(holds, _)| *holds) {
            write!(out, "{word}, ")?;
        }
        write!(out, "out {} s", self.outage.as_secs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_harm_excuses_one_of_another_kind() {
        let none = Harm::default();
        let kinds = [
            Harm { second_copy: SecondCopy::Passing, ..none },
            Harm { is_fenced: true, ..none },
            Harm { is_banned: true, ..none },
            Harm { was_stopped: true, ..none },
            Harm { outage: Duration::from_secs(6), ..none },
        ];
        for (index, ours) in kinds.iter().enumerate() {
            assert!(!none.exceeds(ours), "{ours}");
            for (other, theirs) in kinds.iter().enumerate() {
                assert_eq!(ours.exceeds(theirs), index != other, "{ours} beside {theirs}");
            }
        }
    }

    #[test]
    fn lasting_harm_exceeds_passing_harm() {
        let passing =
            Harm { second_copy: SecondCopy::Passing, outage: Duration::from_secs(60), ..Harm::default() };
        assert!(Harm { second_copy: SecondCopy::Lasting, ..passing }.exceeds(&passing));
        let down = Harm { is_down: true, outage: Duration::from_secs(15), ..passing };
        assert!(down.exceeds(&passing) && !passing.exceeds(&down));
    }
}
