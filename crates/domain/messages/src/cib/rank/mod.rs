// SPDX-License-Identifier: GPL-2.0-or-later
//! The order that picks the winning CIB when nodes meet (rule C3).
//!
//! Every change raises a CIB's version, with or without quorum and in whichever cluster, so the version alone would let
//! an isolated or foreign node revert what a majority has acknowledged. Each [`Stage`] before the epoch
//! overrules it on one kind of evidence.
//!
//! Pacemaker sends no such evidence, and no constant can stand in for it: a low term would let an outdated Systole node
//! revert changes made on Pacemaker nodes, a high one the reverse. A CIB that lacks the evidence of a stage therefore takes the
//! best value among the CIBs with which it competes. That gives each of them a complete key, so the order is total
//! and does not depend on the order of arrival.

#[cfg(test)]
mod tests;

use super::{CibMetadata, Kinship, Provenance, StatusAge};
use model::{Containment, Flaw, flaw};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use xml::Element;

/// A step of the comparison. It orders only *rivals*: the CIBs that tie in all earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Raised only by an administrator who wants a CIB to win.
    AdminEpoch,
    /// A blank CIB loses, although a node with a new disk may have changed it with quorum.
    Resources,
    /// Another cluster's CIB loses. Related CIBs tie.
    Cluster,
    /// A CIB loses if a rival has all its changes, and more.
    Descent,
    /// The term of the last configuration change, if a majority of the nodes has made it.
    Term,
    Epoch,
    /// A CIB loses if a rival has a newer status section.
    Status,
    Updates,
}

impl Stage {
    const ORDER: [Stage; 8] = [
        Stage::AdminEpoch,
        Stage::Resources,
        Stage::Cluster,
        Stage::Descent,
        Stage::Term,
        Stage::Epoch,
        Stage::Status,
        Stage::Updates,
    ];

    /// `None` if the CIB lacks the evidence. `rivals` includes it.
    fn merit(self, cib: &CibSummary, rivals: &[&CibSummary]) -> Option<Merit> {
        Some(match self {
            Stage::AdminEpoch => Merit::AdminEpoch(cib.admin_epoch),
            Stage::Resources => Merit::Passes(cib.is_configured?),
            Stage::Cluster => Merit::Standing(cib.standing(rivals)?),
            Stage::Descent => Merit::Passes(!rivals.iter().any(|rival| cib.is_ancestor_of(rival))),
            Stage::Term => Merit::Term(cib.term(rivals)?),
            Stage::Epoch => Merit::Epochs(cib.epochs(rivals)),
            Stage::Status => Merit::Passes(!rivals.iter().any(|rival| rival.has_newer_status_than(cib))),
            Stage::Updates => Merit::Updates(cib.updates),
        })
    }
}

/// The name in the log and in the protocol.
impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Stage::AdminEpoch => "admin_epoch",
            Stage::Resources => "resources",
            Stage::Cluster => "cluster",
            Stage::Descent => "descent",
            Stage::Term => "term",
            Stage::Epoch => "epoch",
            Stage::Status => "status",
            Stage::Updates => "updates",
        })
    }
}

/// A CIB's result in one stage. The greatest wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Merit {
    AdminEpoch(i64),
    Passes(bool),
    Standing(Standing),
    Term(u64),
    Epochs(Epochs),
    Updates(Updates),
}

/// A CIB's merits in [`Stage::ORDER`]; `None` where no rival has the evidence.
type Rank = Vec<Option<Merit>>;

/// The claim of a set of related CIBs to be those of this cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Standing {
    /// Their best.
    usage: Usage,
    /// Their highest.
    epoch: i64,
}

/// The evidence that a CIB is the one of these nodes, from the weakest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Usage {
    #[default]
    None,
    /// In use with quorum since its manager started, under another node list.
    OtherNodes,
    /// Last in use with quorum under this node list. That is all that can be said of a node that was reinstalled, and
    /// has quorum alone.
    TheseNodes,
    /// See [`Provenance::is_quorum_backed`].
    Majority { has_quorum: bool },
}

impl Usage {
    fn of(cib: &Provenance) -> Usage {
        match (cib.fits_node_list, cib.is_quorum_backed) {
            (true, true) => Usage::Majority { has_quorum: matches!(cib.status, StatusAge::Current(_)) },
            (true, false) => Usage::TheseNodes,
            (false, _) if cib.status == StatusAge::Unconfirmed => Usage::None,
            (false, _) => Usage::OtherNodes,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Epochs {
    /// The `admin_epoch` and `epoch` reached with quorum.
    agreed: (i64, i64),
    /// Keeps changes made without quorum, if the others have made none.
    current: i64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Updates {
    /// Precedes the counts, because a manager that has just started counts its updates too.
    has_full_status: bool,
    /// The `num_updates` reached with quorum.
    agreed: i64,
    current: i64,
}

/// The facts that a node reports about its CIB, by which it is ranked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CibSummary {
    admin_epoch: i64,
    is_configured: Option<bool>,
    config_term: Option<u64>,
    /// See [`CibMetadata::last_term`].
    last_term: u64,
    epochs: Epochs,
    updates: Updates,
    provenance: Option<Provenance>,
}

impl CibSummary {
    /// Summarizes the attributes of a CIB's root element and its metadata.
    pub fn new(cib: &Element, metadata: &CibMetadata) -> CibSummary {
        let number = |name| cib.attr(name).and_then(|text| text.trim().parse().ok()).unwrap_or(-1);
        let version = ["admin_epoch", "epoch", "num_updates"].map(number);
        let [admin_epoch, epoch, num_updates] = version;
        let agreed = metadata.agreed.as_ref().and_then(|text| {
            let mut numbers = text.splitn(3, '.').map(|number| number.parse::<i64>().ok());
            Some([numbers.next()??, numbers.next()??, numbers.next()??])
        });
        let [agreed_admin_epoch, agreed_epoch, agreed_updates] = agreed.unwrap_or(version).min(version);
        // Stores without a lineage have a term for the changes of any quorum, so it counts only from the first recorded change.
        let is_term_inherited = metadata.provenance.as_ref().is_some_and(|it| it.lineage.last().is_none());
        CibSummary {
            admin_epoch,
            is_configured: metadata.is_blank.map(|is_blank| !is_blank),
            config_term: metadata.config_term().filter(|_| !is_term_inherited),
            last_term: metadata.last_term(),
            epochs: Epochs { agreed: (agreed_admin_epoch, agreed_epoch), current: epoch },
            updates: Updates {
                has_full_status: !metadata.is_partial,
                agreed: agreed_updates,
                current: num_updates,
            },
            provenance: metadata.provenance.clone(),
        }
    }

    /// Compares the only two candidates.
    pub fn compare(&self, other: &CibSummary) -> Ordering {
        let ranks = ranks(&[self, other]);
        ranks.first().cmp(&ranks.last())
    }

    /// Whether a partition with quorum is known to have kept this status section after it kept the other.
    pub fn has_newer_status_than(&self, other: &CibSummary) -> bool {
        let Some((ours, theirs)) = self.provenances(other) else { return false };
        !flaw::has(Flaw::MinorityStatusWins)
            && match (ours.status, theirs.status) {
                (StatusAge::Unconfirmed, _) | (_, StatusAge::Current(_)) => false,
                (StatusAge::Current(_), _) => true,
                (StatusAge::Past(term), _) => ours.status > theirs.status && term >= other.last_term,
            }
    }

    pub(super) const fn has_term(&self) -> bool {
        self.config_term.is_some()
    }

    pub(super) fn kinship_with(&self, other: &CibSummary) -> Kinship {
        Kinship::of(self.provenance.as_ref().into(), other.provenance.as_ref().into())
    }

    fn provenances<'a>(&'a self, other: &'a CibSummary) -> Option<(&'a Provenance, &'a Provenance)> {
        self.provenance.as_ref().zip(other.provenance.as_ref())
    }

    /// `None` for a CIB without provenance.
    fn standing(&self, rivals: &[&CibSummary]) -> Option<Standing> {
        if self.provenance.is_none() || flaw::has(Flaw::UnrelatedCibWins) {
            return None;
        }
        let mut standing = Standing::default();
        for rival in rivals.iter().filter(|rival| !rival.kinship_with(self).is_foreign()) {
            if let Some(theirs) = &rival.provenance {
                standing.usage = standing.usage.max(Usage::of(theirs));
                standing.epoch = standing.epoch.max(rival.epochs.current);
            }
        }
        Some(standing)
    }

    fn is_ancestor_of(&self, other: &CibSummary) -> bool {
        self.provenances(other).is_some_and(|(ours, theirs)| ours.lineage.is_ancestor_of(&theirs.lineage))
    }

    /// Whether the other lacks a change that a majority has written. A later quorum implies such changes, so a node of
    /// that majority has lost its disk, or the node list has changed, and that quorum is no evidence against this CIB.
    fn refutes(&self, other: &CibSummary) -> bool {
        !flaw::has(Flaw::DisjointQuorumsCompared)
            && self.provenances(other).is_some_and(|(ours, theirs)| {
                ours.lineage
                    .confirmed()
                    .is_some_and(|it| theirs.lineage.containment(it) == Containment::Absent)
            })
    }

    fn term(&self, rivals: &[&CibSummary]) -> Option<u64> {
        let refuted = rivals.iter().filter(|rival| self.refutes(rival));
        Some(refuted.filter_map(|rival| rival.config_term).fold(self.config_term?, u64::max))
    }

    fn epochs(&self, rivals: &[&CibSummary]) -> Epochs {
        let refuted = rivals.iter().filter(|rival| self.refutes(rival) && !rival.refutes(self));
        Epochs {
            agreed: refuted.map(|rival| rival.epochs.agreed).fold(self.epochs.agreed, Ord::max),
            ..self.epochs
        }
    }
}

/// Takes the candidates through the stages. One that lacks the evidence of a stage gets the best merit among its rivals.
fn ranks(candidates: &[&CibSummary]) -> Vec<Rank> {
    let mut ranks = vec![Rank::new(); candidates.len()];
    for stage in Stage::ORDER {
        let mut ties: BTreeMap<Rank, Vec<(&CibSummary, &mut Rank)>> = BTreeMap::new();
        for (cib, rank) in candidates.iter().zip(&mut ranks) {
            ties.entry(rank.clone()).or_default().push((cib, rank));
        }
        for tie in ties.into_values() {
            let rivals = Vec::from_iter(tie.iter().map(|(cib, _)| *cib));
            let merits = Vec::from_iter(rivals.iter().map(|cib| stage.merit(cib, &rivals)));
            let best = merits.iter().flatten().max().copied();
            tie.into_iter().zip(merits).for_each(|((_, rank), merit)| rank.push(merit.or(best)));
        }
    }
    ranks
}

/// The order among a set of competing CIBs.
#[derive(Clone, Debug)]
pub struct Ranking<'a> {
    candidates: &'a [CibSummary],
    ranks: Vec<Rank>,
}

impl Ranking<'_> {
    pub fn new(candidates: &[CibSummary]) -> Ranking<'_> {
        Ranking { candidates, ranks: ranks(&Vec::from_iter(candidates)) }
    }

    /// Compares the candidates with these indices.
    pub fn compare(&self, one: usize, other: usize) -> Ordering {
        match self.candidates.get(one).zip(self.candidates.get(other)) {
            Some((one, other)) if flaw::has(Flaw::CyclicRank) => one.compare(other),
            _ => self.ranks.get(one).cmp(&self.ranks.get(other)),
        }
    }

    /// The stage in which one candidate beats the other; `None` if it does not.
    pub(super) fn winning_stage(&self, one: usize, other: usize) -> Option<Stage> {
        let merits = self.ranks.get(one)?.iter().zip(self.ranks.get(other)?);
        let ((ours, theirs), stage) = merits.zip(Stage::ORDER).find(|((ours, theirs), _)| ours != theirs)?;
        (ours > theirs).then_some(stage)
    }
}
