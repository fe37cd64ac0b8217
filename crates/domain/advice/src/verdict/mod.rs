// SPDX-License-Identifier: GPL-2.0-or-later
//! The one verdict on a cluster: whether everything runs ([`crate::health`]), and whether anything is known that would
//! hinder the next recovery ([`crate::risks`]). Only [`Verdict::with_stranded`] runs the scheduler.

mod bans;
mod failing;
mod kind;
mod nodes;
mod probes;
mod resources;
mod sight;
mod stranded;
#[cfg(test)]
mod tests;
mod tickets;

pub use crate::health::Subject;
pub(crate) use bans::Bans;
pub use kind::{Kind, Level};
pub use probes::{DeadLink, Links, Probes, QuorumRule, SPARE_LINK};
pub use sight::Sight;

use crate::health::Health;
use crate::lint::Agents;
use crate::replicated::Question;
use crate::risks::{self, Hazard, Risk};
use scheduler::Cluster;
use std::fmt;

/// One reason for a verdict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Concern {
    pub kind: Kind,
    pub subject: Subject,
    /// A clause that names the subject.
    pub title: String,
    /// The evidence or the consequence, as a clause.
    pub detail: Option<String>,
    /// The command to run once the cause is fixed.
    pub command: Option<String>,
    /// `None` for a part of the present state.
    pub(crate) risk: Option<Risk>,
    /// The subjects that are left [unchecked](Kind::Unchecked).
    question: Option<Question>,
}

impl Concern {
    pub fn new(kind: Kind, subject: Subject, title: impl Into<String>) -> Concern {
        Concern {
            kind,
            subject,
            title: title.into(),
            detail: None,
            command: None,
            risk: None,
            question: None,
        }
    }

    /// Returns `None` for a risk that the verdict does not have.
    pub(crate) fn of(Hazard { risk, subject, title, detail, .. }: Hazard) -> Option<Concern> {
        Some(Concern { detail, risk: Some(risk), ..Concern::new(risk.answers().status?, subject, title) })
    }

    /// Whether it follows from the configuration as a whole, so that an excerpt neither shows nor refutes it.
    pub fn needs_whole_configuration(&self) -> bool {
        self.subject == Subject::Cluster && self.risk.is_some_and(|risk| risk.answers().lint.is_some())
    }

    #[must_use]
    pub fn with_detail(self, detail: impl Into<String>) -> Concern {
        Concern { detail: Some(detail.into()), ..self }
    }

    /// Whether it says no more than that a resource does not run as usual, which every list of resources shows.
    pub const fn is_resource_state(&self) -> bool {
        use Kind::{Disabled, Failed, InTransition, Incomplete, Stopped, Unprobed, Unpromoted};
        matches!(self.subject, Subject::Resource(_))
            && matches!(
                self.kind,
                Failed | Stopped | Unpromoted | InTransition | Incomplete | Disabled | Unprobed
            )
    }
}

impl fmt::Display for Concern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.title)?;
        self.detail.iter().try_for_each(|detail| write!(f, ": {detail}"))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Most severe first.
    concerns: Vec<Concern>,
}

impl Verdict {
    /// Judges what the CIB shows. `health` is that of `cluster`, without absent nodes. `agents` needs only
    /// those of the provider `systole`.
    pub fn of(cluster: &Cluster, health: &Health, sight: Sight, agents: &Agents) -> Verdict {
        let found = nodes::concerns(cluster, health).into_iter().chain(resources::concerns(cluster, health));
        let risks = risks::find(cluster, agents).into_iter().filter_map(Concern::of);
        sight.limit(cluster, found.chain(risks).chain(probes::unchecked(Question::all(cluster)))).collect()
    }

    /// The verdict on a cluster whose CIB cannot be read.
    pub fn unreachable(why: impl Into<String>) -> Verdict {
        let concern = Concern::new(Kind::Unreachable, Subject::Cluster, "the cluster's state cannot be read");
        Verdict { concerns: vec![concern.with_detail(why)] }
    }

    pub fn level(&self) -> Level {
        self.concerns.first().map_or(Level::Ok, |concern| concern.kind.level())
    }

    pub fn concerns(&self) -> &[Concern] {
        &self.concerns
    }

    #[must_use]
    pub fn with(self, more: impl IntoIterator<Item = Concern>) -> Verdict {
        self.concerns.into_iter().chain(more).collect()
    }

    #[must_use]
    pub fn without(mut self, is_dropped: impl Fn(&Concern) -> bool) -> Verdict {
        self.concerns.retain(|concern| !is_dropped(concern));
        self
    }
}

impl FromIterator<Concern> for Verdict {
    fn from_iter<T: IntoIterator<Item = Concern>>(concerns: T) -> Verdict {
        let mut concerns = Vec::from_iter(concerns);
        concerns.sort();
        concerns.dedup();
        Verdict { concerns }
    }
}
